"""Mutations of the guards that ensure one ledger, and one leader at a time."""

from simulation.mutations.mutation import Mutation, of

MUTATIONS: tuple[Mutation, ...] = (
    *of(
        "vote/leader_time_limits",
        ("(0.0 if same_leader else promise_s)", "0.0"),
        ("(0.0 if same_leader else promise_s)", "(0.0 if same_leader else promise_s / 2)"),
        ("max(0.0, last.timeout_s - timeout_s)", "0.0"),
        ("return moved_at + promise_s", "return moved_at"),
        ("return sent_at + authority_s", "return sent_at + 2 * authority_s"),
        ("default=0) + 1, node)", "default=0), node)"),
    ),
    *of(
        "vote/acceptor",
        ("if highest > block.mbal:", "if False:"),
        (
            "self.acknowledged_at = now\nself._ballot_before_start",
            'self.acknowledged_at = float("-inf")\nself._ballot_before_start',
        ),
        (
            "self.acknowledged_at + self._extra_lease_s[timeout_s]",
            "self.acknowledged_at",
        ),
        ("(block.bal, block.version) < (known.bal, known.version):", "False:"),
        ("() if best is None else (best,)", "()"),
        ("leader_age_s=age_s", "leader_age_s=age_s + 5.0"),
        ("self._ballot_before_start != NO_BALLOT and ballot[1] == self._ballot_before_start[1]", "True"),
        (
            "if known is None or not same:",
            "if known is None:",
            "defence in depth: a write omits the ledger only for a voter that has durably acknowledged exactly "
            "that version",
        ),
        ("paxos.merge_blocks(known, block)", "block"),
    ),
    *of(
        "vote/paxos",
        (
            "key=lambda block: (block.bal, block.version)",
            "key=lambda block: (block.version, block.bal)",
            "equivalent: a ballot proposes only one version beyond the chosen one, so the higher version extends the "
            "chosen ledger",
        ),
        ("max(written, key", "min(written, key"),
        ("if (kept.bal, kept.version) > (block.bal, block.version):", "if False:"),
        (
            "return replace(block, mbal=kept.mbal, begun_timeout_s=kept.begun_timeout_s) if kept.mbal > "
            "block.mbal else",
            "return block if True else",
        ),
        ("return voters.active_sets(block.ledger if block is not None else None, before)", "return (before,)"),
        ("sets = required_sets(blocks, self.configured)", "sets = (self.configured,)"),
        (
            "if newest_block(blocks) is None and not promises.keys() >= self.configured.keys() - {voters.ARBITER}:",
            "if False:",
        ),
        ("return voters.active_sets(self.own.ledger, self.configured)", "return (self.configured,)"),
        ("max(promise.led_at for promise", "min(promise.led_at for promise"),
        ("any(block.writer != self.name and block.bal > self.confirmed", "any(False"),
        (
            "block.writer != self.name and block.bal > self.confirmed",
            "block.bal > self.confirmed",
            "availability: after a new ballot that failed, the leader would wait for leases that it granted itself",
        ),
        ("and self.phase != IDLE and sent.mbal == self.ballot", ""),
        ("or self.own.version != self.committed", ""),
        ("or self.confirmed != self.ballot", ""),
        (
            "if known is None or known.store_id != store_id:",
            "if known is None:",
            "equivalent: a new store ID gets its vote from a later version than the old store acknowledged, and must "
            "acknowledge that version",
        ),
        ("self.acknowledged = {}", "pass"),
        ("self.promises = {}", "pass"),
    ),
    *of(
        "vote/lost_vote_store_detection",
        (
            'self.suspects.get(voter) == store_id != ""',
            "False",
            "blind spot: the coordinator's incarnation reveals an outdated store before a leader detects it",
        ),
        (
            "self.suspects[voter] = store_id",
            "pass",
            "blind spot: the coordinator's incarnation reveals an outdated store before a leader detects it",
        ),
    ),
    *of(
        "vote/voters",
        (
            "return (ledger.voters, ledger.next_voters) if ledger.next_voters else (ledger.voters,)",
            "return (ledger.next_voters or ledger.voters,)",
        ),
        (
            "return (ledger.voters, ledger.next_voters) if ledger.next_voters else (ledger.voters,)",
            "return (ledger.voters,)",
        ),
        ("not store_id.endswith(AFTER_LOSS_SUFFIX) if named == ANY_STORE", "True if named == ANY_STORE"),
        ("named == store_id != NO_STORE", "True"),
        (
            "named == store_id != NO_STORE",
            "named == store_id",
            "equivalent: a store ID is never empty, because it is created with the store",
        ),
        ("len(voters) // 2 + 1", "len(voters) // 2"),
        ("len(voters) // 2 + 1", "(len(voters) + 1) // 2"),
        ("counted[majority(voters) - 1]", "counted[0]"),
        ("min(lowest, value)", "max(lowest, value)"),
        ("and is_valid_store(voters[voter], store_id)", ""),
        ("len(set(voters) - out) >= majority(voters)", "True"),
        (
            'return f"{node}/{store_id}"',
            "return node",
            "defence in depth: a voter does not answer a write that is older than its block of the same writer "
            "and ballot",
        ),
    ),
    *of(
        "vote/voter_changes",
        ("or _check_arbiter_change(admitted, goal, present.answering)", ""),
        (
            "for name in wanted}))",
            "for name in wanted if name in present.answering}))",
            "choice: a voter that has not answered yet would be added later, and until then a majority of fewer voters "
            "would suffice",
        ),
        ("replace(ledger, next_voters=voting,", "replace(ledger, voters=voting,"),
        ("if awaited:", "if False:"),
        (
            "if goal != admitted and not present.agreed:",
            "if False:",
            "availability: a node that does not have the new configuration yet cannot reach a new voter",
        ),
        (
            "if reason is not None:",
            "if False:",
            "availability: the cluster would stop if no majority of the next voter set responds",
        ),
        ("if new else ledger", "if False else ledger"),
        ("if store_id is not None and ledger.distrusted.get(name) != store_id:", "if store_id is not None:"),
        ("if goal.keys() != admitted.keys() else None", "if False else None"),
    ),
    *of(
        "vote/election_staggering",
        ("if place >= len(voting) and needed:", "if False:"),
        ("WATCHERS = 2", "WATCHERS = 0"),
        ("self.ready_at = max(self.ready_at, now + _YIELD_BEATS * self._beat_s)", "pass"),
        (
            "elif was_alone and stagger_s > self._timeout_s:",
            "elif False:",
            "blind spot: it needs a node without a vote that was cut off for the timeout, and returns during an "
            "election",
        ),
        (
            "self.attempts = 1 if leader_seen_at > self._gave_up_at else self.attempts + 1",
            "self.attempts += 1",
            "speed: a candidate that was outbid once may wait up to four heartbeat intervals, in which an owner's "
            "lease can expire",
        ),
    ),
    *of(
        "vote/voting",
        ("or self.roll.is_removed or self.writer.phase", "or self.writer.phase"),
        ("if self.leads and self.roll.is_removed:", "if False:"),
        (
            "not writer.has_majority_with(Promise(paxos.newest_block(self.blocks.values()), now, self.store_id))",
            "not writer.has_majority_with(Promise(None, now, self.store_id))",
        ),
        (
            "writer.next_block(self.leads))\nif answer is None or not answer.accepted:",
            "writer.next_block(self.leads))\nif answer is None:",
            "defence in depth: phase 2 begins with a write to the same voter, which refuses for the same reason",
        ),
        (
            "self._write_locally(now, writer.own)\nif answer is None or not answer.accepted:",
            "self._write_locally(now, writer.own)\nif False:",
            "defence in depth: a candidate's own voter is bound to it for the authority time, and the candidate gives "
            "up by then",
        ),
        (
            "if writer.inherited_ledger().version < self.roll.ledger.version:",
            "if False:",
            "defence in depth: a voter that has lost its data has a different store ID than the ledger names, so its "
            "promise does not count",
        ),
        ("if self.leads and now >= self.leads_until:", "if False:"),
        ("if answer.accepted and body.block.mbal != body.block.bal:", "if False:"),
        ("if above > self.writer.ballot or (sent.bal", "if (sent.bal"),
        ("or (sent.bal != sent.mbal and refused_for_s > 0):", ":"),
        ("refused_for_s = max(refused_for_s, self.disks.refusal_remaining_s(now, event.device))", "pass"),
        (
            "elif disk not in writer.promises:",
            "elif False:",
            "speed: a candidate would see that the counter of a dead leader has stopped only after it abandons its "
            "ballot and polls the device again",
        ),
        (
            "elif disk not in writer.promises:",
            "elif self.disks.by_name[disk].read_at is None:",
            "speed: a candidate would see that the counter of a dead leader has stopped only after it abandons its "
            "ballot and polls the device again",
        ),
        ("led_at = now - (body.leader_age_s or 0.0)", 'led_at = float("-inf")'),
        ("self.disks.led_at(now, event.device), event.store_id)", 'float("-inf"), event.store_id)'),
        ("self.led_at = writer.led_at()", "pass"),
        ("if writer.chosen_version() == writer.own.version:", "if True:"),
        (
            "if writer.phase == PREPARING and sent.bal != sent.mbal:",
            "if writer.phase == PREPARING:",
            "equivalent: a ballot is never prepared again after it was used for a write",
        ),
        (
            "self._seen, self.highest)",
            "self._seen)",
            "equivalent: the highest ballot seen is never below the highest ballot begun",
        ),
        (
            "self.leads, self.sends_disk_heartbeat) self._send_to_device(",
            "self.leads)\nself._send_to_device(",
            "speed: a node without a lease keeps sending disk heartbeats, so the failover waits until its host "
            "is reset",
        ),
        (
            "or body.block.writer != sender",
            "",
            "defence in depth: the link layer authenticates the sender, and each node writes only its own block",
        ),
        ("or self.roll.distrust or body.block.writer", "or body.block.writer"),
        ("if self.roll.distrust or self._acceptor is None or", "if self._acceptor is None or"),
        ("and body.request >= known.known_from:", ":"),
        (
            "elif lost or (writer.phase == PREPARING and (self._overtaken or is_leader_back)):",
            "elif lost or self._overtaken:",
            "speed: a candidate that the other voters could still elect tries again a turn later, and an owner may be "
            "reset meanwhile",
        ),
        ("if self._overtaken and writer.phase == WRITING and not self.leads:", "if False:"),
        (
            "if lost and above > writer.ballot and for_s <= 0 and writer.phase == WRITING:",
            "if False:",
            "speed: with disks that take 0.1 s, an owner may be reset while a candidate that was outbid waits for its "
            "next turn",
        ),
        (
            "self.store_id)\nself._turn.ready_at = now",
            "self.store_id)",
            "blind spot: it needs a former leader that has lost its vote, and whose coordinator starts during an "
            "election",
        ),
        (
            "if self.writer.phase == WRITING:\n    self._abandon_ballot(now, 0.0)",
            "pass",
            "speed: the write in progress is abandoned after three heartbeat intervals instead of at once",
        ),
    ),
    *of(
        "vote/quorum_devices",
        ("return max(others,", "return min(others,"),
        ("if before is None or block.led != before.led:", "if before is None:"),
        (
            "return self._promise_s if self",
            "return 0.0 if self",
            "defence in depth: a candidate first sees the leader in the reply to its own write, and waits from then on",
        ),
        ("top = max(leading", "top = min(leading"),
        ("or (own is not None and own.bal > top.mbal) else", "else"),
        ("and name not in leaders", ""),
        ("if content == before and now < asked_at + patience_s:", "if False:"),
        ("and now < asked_at + patience_s:", "and True:"),
        ("own.bal > top.mbal", "own.mbal > top.mbal"),
        ("disk.extra_lease_s = leader_time_limits.extra_lease_s(disk.last_blocks.values(), self._timeout_s)", "pass"),
        ("disk.read_at) + disk.extra_lease_s", "disk.read_at)"),
        ("if disk.extra_lease_s:", "if False:"),
        (
            "if disk.store_id != store_id:",
            "if False:",
            "defence in depth: a disk with a new store ID has no vote until a leader has added it",
        ),
    ),
)
