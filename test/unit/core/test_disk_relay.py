"""A frame leaves a note as it went in, once, and only at its receiver. Old notes have no lasting effect."""

from dataclasses import fields, replace
from random import Random
from types import SimpleNamespace
from uuid import UUID

import pytest

from sundog.config.model import Timing
from sundog.core._linked_quorum import LinkedQuorum
from sundog.core._note_sections import fill_section
from sundog.core.disk_relay import DiskRelay
from sundog.core.lead import ledger_size
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages import frames as bodies
from sundog.core.messages.effects import Send, WriteDisk
from sundog.core.messages.events import FrameReceived
from sundog.core.messages.frames import Block, Blocks, DiskNote, Elected, Grant, Heartbeat, NoteSection, Write
from sundog.core.vote.device_polling import PULSE
from sundog.core.vote.quorum_devices import DeviceView
from sundog.net.codec import measure_ledger, pack, unpack
from sundog.quorum.disk.client import IO_UNIT_BYTES, SLOT_BYTES, QuorumDiskClient

THIS_RUN = ("boot1", 2)
EARLIER_RUN = ("boot1", 1)
THREE = ("n1", "n2", "n3")
BALLOT = (3, "n3/store")
LEDGER = Ledger(version=7, format=formats.NEWEST)
LEADER_BLOCK = Block("n3", BALLOT, BALLOT, LEDGER, 7)


def create_relay(name, nodes=THREE, run=THIS_RUN, on_disk=(), leadership=None):
    """Return the relay of a node that has no links."""
    view = DeviceView({block.writer: block for block in on_disk})
    state = SimpleNamespace(
        boot=SimpleNamespace(boot_id=run[0], incarnation=run[1]),
        peers=SimpleNamespace(
            peers=nodes,
            last_heard_by_link=lambda node: {},
            relayed_nodes=frozenset(),
            outside_nodes=frozenset(),
            nodes_denied_long_lease=frozenset(),
        ),
        linked_quorum=LinkedQuorum(name, SimpleNamespace(outside_until=0.0, leads_until=0.0), []),
        name=name,
        voting=SimpleNamespace(
            roll=SimpleNamespace(idle={"disk1": PULSE}), disks=SimpleNamespace(by_name={"disk1": view})
        ),
        ledger=Ledger(format=formats.NEWEST),
        timing=Timing(10.0),
        leader=None,
        leadership=leadership,
        is_standby_falling_behind=lambda node, heartbeat: False,
    )
    relay = DiskRelay(state)
    relay.update_relaying(99.0)
    return relay


def read_note(echo_run, echo_at, timeout_s=10.0):
    """Return the relay of a node that has read a note at time 100, and the frames that it took."""
    relay = create_relay("n1", ("n1", "n2"))
    section = NoteSection(echo_run, echo_at, False, heartbeats=(Heartbeat(1, 2.0, 3, "hostid"),))
    note = DiskNote(("boot2", 1), 5.0, None, 0.0, False, False, True, {}, timeout_s=timeout_s, sections={"n1": section})
    return relay, relay.read_notes(100.0, "disk1", [Block("n2", note=note)])


def write(relay, now, block, *sends):
    """Return the block with its note, as another node reads it."""
    effects = [*sends, WriteDisk("disk1", 1, block)]
    relay.attach_notes(now, effects)
    return unpack(Block, pack(effects[-1].block))


def send_from_n2(body, own=Block("n2"), on_disk=()):  # noqa: B008 (it is frozen)
    """Return the relay of n1, and the block in which n2 sends it the frame."""
    reader = create_relay("n1")
    writer = create_relay("n2", run=("boot2", 1), on_disk=on_disk)
    writer.read_notes(99.6, "disk1", [write(reader, 99.5, Block("n1"))])
    return reader, write(writer, 99.7, own, Send("n1", body))


def take(relay, *blocks):
    return [frame.body for frame in relay.read_notes(100.0, "disk1", blocks)]


@pytest.mark.parametrize(
    "echo_run, echo_at, count", [(THIS_RUN, 99.0, 1), (THIS_RUN, 90.0, 0), (THIS_RUN, 500.0, 0), (EARLIER_RUN, 99.0, 0)]
)
def test_frames_count_only_with_an_echo_from_the_last_timeout(echo_run, echo_at, count):
    _, frames = read_note(echo_run, echo_at)
    assert len(frames) == count


def test_note_in_the_fields_of_a_pair_is_decoded_and_ignored():
    heartbeats = (Heartbeat(1, 2.0, 3, "hostid"),)
    note = DiskNote(("boot2", 1), 5.0, THIS_RUN, 99.0, False, True, False, {}, heartbeats=heartbeats)
    assert take(create_relay("n1", ("n1", "n2")), unpack(Block, pack(Block("n2", note=note)))) == []


@pytest.mark.parametrize("timeout_s, count", [(10.0, 1), (0.0, 1), (20.0, 0)])
def test_frames_of_a_node_with_another_timeout_are_dropped(timeout_s, count):
    _, frames = read_note(THIS_RUN, 99.0, timeout_s)
    assert len(frames) == count


@pytest.mark.parametrize(
    "kind, carried", [(Block, bodies.CarriedBlock), (Write, bodies.CarriedWrite), (Blocks, bodies.CarriedVote)]
)
def test_note_carries_every_field_of_a_write_and_its_reply(kind, carried):
    assert {field.name for field in fields(kind)} - {"note"} <= {field.name for field in fields(carried)}


def test_frame_reaches_only_its_receiver():
    vote = Blocks(5, True, ())
    reader, block = send_from_n2(vote)
    assert take(reader, block) == [vote]
    assert take(create_relay("n3"), block) == []  # although the echo fits this run too


def test_frame_is_taken_once_and_not_after_a_link_has_brought_it():
    vote = Blocks(5, True, ())
    reader, block = send_from_n2(vote)
    assert take(reader, block) == [vote]
    assert take(reader, replace(block, note=replace(block.note, written_at=99.8))) == []
    reader, block = send_from_n2(vote)
    reader.record_link_frame(99.8, FrameReceived("lan", "n2", "boot2", 1, vote))
    assert take(reader, block) == []


def test_blocks_that_answer_no_write_displace_no_vote():
    vote = Blocks(5, True, ())
    reader = create_relay("n1")
    writer = create_relay("n2", run=("boot2", 1))
    writer.read_notes(99.6, "disk1", [write(reader, 99.5, Block("n1"))])
    assert take(reader, write(writer, 99.7, Block("n2"), Send("n1", vote), Send("n1", Blocks(0, True, ())))) == [vote]


def test_older_note_on_a_slower_disk_is_skipped():
    reader, block = send_from_n2(Blocks(5, True, ()))
    take(reader, replace(block, note=replace(block.note, written_at=99.8, sections={})))
    assert reader.read_notes(100.0, "disk2", [block]) == []


def test_vote_for_an_earlier_run_is_not_passed_to_a_later_one():
    writer = create_relay("n2", run=("boot2", 1))
    writer.read_notes(99.1, "disk1", [write(create_relay("n1", run=EARLIER_RUN), 99.0, Block("n1"))])
    assert write(writer, 99.2, Block("n2"), Send("n1", Blocks(5, True, ()))).note.sections["n1"].votes
    reader = create_relay("n1")
    writer.read_notes(99.6, "disk1", [write(reader, 99.5, Block("n1"))])
    assert take(reader, write(writer, 99.7, Block("n2"))) == []


@pytest.mark.parametrize("ledger", (LEDGER, None), ids=("with its ledger", "without"))
def test_write_arrives_as_it_was_sent(ledger):
    own = replace(LEADER_BLOCK, writer="n2")
    sent = Write(5, own.with_ledger(ledger))
    reader, block = send_from_n2(sent, own)
    assert block.note.sections["n1"].writes[0].block.ledger is None
    assert take(reader, block) == [sent]


@pytest.mark.parametrize("change", ({}, {"version": 8}, {"bal": (4, "n3/store")}), ids=str)
def test_omitted_ledger_comes_only_from_a_block_with_its_ballot_and_version(change):
    promise = Blocks(5, True, (LEADER_BLOCK,))
    reader, block = send_from_n2(promise, on_disk=[LEADER_BLOCK])
    assert take(reader, block, replace(LEADER_BLOCK, **change)) == ([] if change else [promise])


def test_write_whose_ledger_has_left_the_disk_is_dropped():
    own = replace(LEADER_BLOCK, writer="n2")
    reader, block = send_from_n2(Write(5, own), replace(own, version=8))
    assert take(reader, block) == []


def test_promise_carries_a_ledger_that_the_disk_lacks():
    promise = Blocks(5, True, (LEADER_BLOCK,))
    reader, block = send_from_n2(promise)
    assert take(reader, block) == [promise]


def build_full_ledger():
    random = Random(1)
    groups = {f"group{number}": GroupEntry(identities={"pool": random.randbytes(45).hex()}) for number in range(700)}
    ledger = replace(LEDGER, groups=groups)
    while (excess := measure_ledger(ledger) - ledger_size.MAX_BYTES) > 0:
        ledger = replace(ledger, groups=dict(list(ledger.groups.items())[1 + excess // 70 :]))
    assert excess > -140
    return ledger


def exchange(tmp_path, block):
    (tmp_path / "disk").write_bytes(bytes(IO_UNIT_BYTES + 2 * SLOT_BYTES))
    disk = QuorumDiskClient(str(tmp_path / "disk"), "shop", (block.writer,), block.writer, bytes(32))
    try:
        return disk.exchange(block)[0]
    finally:
        disk.close()


def test_leader_of_eight_has_room_for_its_writes_and_grants_beside_the_largest_ledger(tmp_path):
    random = Random(1)
    leader, *members = nodes = [f"database-server-{number}" for number in range(8)]
    runs = {node: (str(UUID(int=random.getrandbits(128))), random.getrandbits(24)) for node in nodes}
    ballot = (random.getrandbits(16), f"{leader}/{random.randbytes(8).hex()}")
    relay = create_relay(leader, nodes, runs[leader], leadership=SimpleNamespace(ballot=ballot))
    notes = [write(create_relay(node, nodes, runs[node]), 1e7 * random.random(), Block(node)) for node in members]
    relay.read_notes(99.5, "disk1", notes)
    count = random.getrandbits(50)
    block = Block(leader, ballot, ballot, build_full_ledger(), 7, count, 7, True, count, 10.0, 10.0)
    sends = [Send(node, Write(count, block)) for node in members]
    sends += [Send(node, Grant(random.getrandbits(24), 1e7 * random.random(), ballot, 7, 50.0)) for node in members]
    written = write(relay, 100.0, block, *sends)
    assert [type(body) for body in written.note.frames] == [Elected, Grant] * 7
    assert all(section.writes for section in written.note.sections.values())
    assert exchange(tmp_path, written) == written


def test_promise_that_does_not_fit_gives_way_to_the_heartbeat(tmp_path):
    own = replace(LEADER_BLOCK, ledger=build_full_ledger())
    section = NoteSection(heartbeats=(Heartbeat(1, 2.0, 3, Random(1).randbytes(3000).hex()),))
    sections = {"n1": fill_section(section, [*section.heartbeats, Blocks(5, True, (own,))], lambda block: False)}
    note = DiskNote(THIS_RUN, 5.0, None, 0.0, False, False, True, {}, sections=sections)
    assert exchange(tmp_path, replace(own, note=note)).note.sections == {"n1": section}
