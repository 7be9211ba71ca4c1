"""The guards of frames and requests that travel through another node or a quorum disk."""

from mutants.mutant import Mutant

LINKS = "net/heartbeat_links"
RELAY = "core/disk_relay"
SECTIONS = "core/_note_sections"
FRAMES = "net/test_forwarding.py::"
NOTES = "core/test_disk_relay.py::"
REQUESTS = "control/test_forwarded_requests.py::"

MUTANTS = (
    Mutant(
        LINKS,
        "if new and not carrier else",
        "if new else",
        FRAMES + "test_envelope_that_makes_no_sense_goes_no_further",
    ),
    Mutant(
        LINKS,
        "if new and not carrier else",
        "if not carrier else",
        FRAMES + "test_envelope_that_comes_on_two_links_is_forwarded_once",
    ),
    Mutant(
        LINKS,
        "measure_payload_room(routes)",
        "measure_payload_room(())",
        FRAMES + "test_fragments_leave_room_for_their_envelopes",
    ),
    Mutant(LINKS, ".items() if link in self._sockets]", ".items()]", FRAMES + "test_serial_line_carries_no_envelope"),
    Mutant(
        LINKS,
        "frame.sender, None, datagram",
        "frame.sender, frame.sender, datagram",
        FRAMES + "test_two_hosts_of_one_name_stay_two_runs_behind_one_forwarder",
    ),
    Mutant(
        "net/_forwarding",
        "if name in self._nodes and name != peer",
        "",
        FRAMES + "test_note_names_neither_its_sender_nor_a_stranger_as_a_forwarder",
    ),
    Mutant(
        "net/_forwarding",
        "or len(set(stops)) < len(stops)",
        "",
        FRAMES + "test_envelope_that_makes_no_sense_goes_no_further",
    ),
    Mutant(
        "net/_forwarding",
        "if datagram in self._passed_searches:",
        "if False:",
        FRAMES + "test_search_for_a_dead_node_passes_each_node_once_and_ends",
    ),
    Mutant(
        "peer_requests",
        "request.pop(FORWARD_KEY)",
        "request[FORWARD_KEY]",
        REQUESTS + "test_request_arrives_with_its_user_and_goes_no_further",
    ),
    Mutant(
        "daemon/rpc/peer_relay",
        "elif refusal := self._refusal_reason(request):",
        "elif peer_requests.FORWARD_KEY not in request and (refusal := self._refusal_reason(request)):",
        REQUESTS + "test_operation_for_local_clients_is_not_forwarded",
    ),
    Mutant(RELAY, "other.outbox.clear()", "pass", NOTES + "test_vote_for_an_earlier_run_is_not_passed_to_a_later_one"),
    Mutant(
        RELAY,
        "note.written_at <= other.note.written_at",
        "False",
        NOTES + "test_older_note_on_a_slower_disk_is_skipped",
    ),
    Mutant(RELAY, "and _find_number(body) != 0", "", NOTES + "test_blocks_that_answer_no_write_displace_no_vote"),
    Mutant(
        SECTIONS,
        "if is_complete(write.block):",
        "if True:",
        NOTES + "test_write_whose_ledger_has_left_the_disk_is_dropped",
    ),
    Mutant(
        SECTIONS,
        "all(map(is_complete, vote.blocks))",
        "True",
        NOTES + "test_omitted_ledger_comes_only_from_a_block_with_its_ballot_and_version",
    ),
)
