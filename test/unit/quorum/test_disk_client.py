"""The quorum disk client: the newest intact block is used, and foreign data is never overwritten."""

import hashlib
import hmac
import json
import os
import random
import struct
from dataclasses import replace

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from sundog.config.model import Group, Resource
from sundog.core.cause.codes import NO_NODE, RESOURCE_FAILED, Cause
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.core.messages.frames import Block, DiskNote, Grant, GroupReport, Heartbeat, NoteSection, Told
from sundog.core.placement import group_placement
from sundog.core.recovery import failure_records
from sundog.net.frame import cluster_id
from sundog.quorum.device import QuorumDeviceRefused
from sundog.quorum.disk.client import _SLOT_HEAD, IO_UNIT_BYTES, SLOT_BYTES, DiskFailed, DiskUnusable, QuorumDiskClient

KEY = bytes(range(32))
OTHER_KEY = bytes(32)
NODES = ("n1", "n2", "n3")
SIZE = IO_UNIT_BYTES + 8 * SLOT_BYTES


@pytest.fixture
def partition(tmp_path):
    path = tmp_path / "c0t5d0s6"
    path.write_bytes(bytes(SIZE))
    return path


def disk(path, name="n1", nodes=NODES, cluster="shop", key=KEY) -> QuorumDiskClient:
    return QuorumDiskClient(str(path), cluster, nodes, name, key)


def block(writer: str, counter: int, version: int = 0) -> Block:
    ledger = Ledger(version, groups={"web": GroupEntry("online", writer, 4)})
    return Block(writer, (1, writer), (1, writer), ledger, version, counter)


def test_each_node_reads_what_every_node_wrote_last(partition):
    one = disk(partition)
    two = disk(partition, "n2")
    one.exchange(block("n1", 1))
    assert two.exchange(block("n2", 1)) == (block("n1", 1), block("n2", 1))
    assert one.exchange(block("n1", 2)) == (block("n1", 2), block("n2", 1))
    assert two.exchange(block("n2", 2)) == (block("n1", 2), block("n2", 2))


def test_note_is_stored_with_the_block_unless_it_overfills_the_slot(partition):
    contacts = {"192.0.2.0/24": {"192.0.2.254": (1.0, 60.0, True, 15.0)}}
    note = DiskNote(("boot", 1), 5.0, None, 0.0, True, True, False, contacts)
    small = replace(note, grants=(Grant(1, 2.0, (1, "n1"), 3),), heartbeats=(Heartbeat(1, 2.0, 3, "hostid"),))
    filler = random.Random(0).randbytes(SLOT_BYTES).hex()
    for written, read in [
        (small, small),
        (replace(small, replies=(Told("n2:1", True, filler),)), small),
        (replace(small, contacts={filler: {}}), replace(small, contacts={})),
        (replace(small, changes={filler: {}}), replace(small, contacts={})),
        (replace(small, heartbeats=(Heartbeat(1, 2.0, 3, filler),)), None),
    ]:
        disk(partition).exchange(replace(block("n1", 1), note=written))
        assert disk(partition, "n2").exchange(None) == (replace(block("n1", 1), note=read),)


def crowded_block(counter: int, version: int = 1, groups: int = 500) -> Block:
    """Return a block whose ledger fills a slot, and whose note has the heartbeat of a node with that many groups."""
    source = random.Random(version)
    reports = tuple(GroupReport(source.randbytes(6).hex(), source.randrange(50), "online") for _ in range(groups))
    sections = {"n2": NoteSection(heartbeats=(Heartbeat(counter, 2.0, 3, "hostid", reports),))}
    note = DiskNote(("boot", 1), counter, None, 0.0, False, False, True, {}, sections=sections)
    ledger = Ledger(version, config_digest=random.Random(-version).randbytes(30_500).hex())
    return replace(block("n1", counter, version), ledger=ledger, note=note)


def test_heartbeat_of_500_groups_arrives_beside_a_full_ledger(partition):
    one = disk(partition)
    two = disk(partition, "n2")
    one.exchange(block("n1", 0))
    life = one.store_id
    source = random.Random(1)
    for counter in range(1, 60):
        written = crowded_block(counter, 1 + counter // 20, source.choice((0, 500, 500)))
        one = disk(partition) if source.random() < 0.1 else one
        assert one.exchange(written) == two.exchange(None) == (written,)
    assert one.store_id == life


@pytest.mark.parametrize("version", [1, 2], ids=["same vote", "new vote"])
@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("whole_writes", [0, 1])
def test_power_loss_during_a_write_beside_a_full_ledger_loses_no_vote(
    partition, monkeypatch, version, restarts, whole_writes
):
    """The disk keeps what was flushed, and a torn part of the last write."""
    flushed = []
    monkeypatch.setattr(os, "fsync", lambda fd: flushed.append(partition.read_bytes()))
    one = disk(partition)
    for counter, groups in enumerate((0, 0, 500, 500)):
        one.exchange(crowded_block(counter, groups=groups))
    one = disk(partition) if restarts else one
    pwrite = one._pwrite
    writes = iter(range(2))

    def lose_power(raw: bytes, at: int) -> None:
        if next(writes) < whole_writes:
            return pwrite(raw, at)
        partition.write_bytes(flushed[-1])
        pwrite(raw[:100], at)
        raise OSError("no power")

    monkeypatch.setattr(one, "_pwrite", lose_power)
    with pytest.raises(DiskFailed):
        for counter in (4, 5):
            one.exchange(crowded_block(counter, version))
    (seen,) = disk(partition, "n2").exchange(None)
    assert seen.ledger == crowded_block(0, version if whole_writes else 1).ledger


def test_vote_whose_ledger_is_damaged_fails_the_read(partition):
    disk(partition).exchange(crowded_block(1))
    raw = bytearray(partition.read_bytes())
    raw[IO_UNIT_BYTES + 40 : IO_UNIT_BYTES + 60] = bytes(20)
    partition.write_bytes(bytes(raw))
    with pytest.raises(DiskFailed, match="lack their ledger"):
        disk(partition, "n2").exchange(None)


def test_read_that_overlaps_the_writes_to_both_slots_does_not_miss_the_vote(partition, monkeypatch):
    """A leader writes its slots in a row, so a read can meet the first write at its start and the second at its end."""
    one = disk(partition)
    two = disk(partition, "n2")
    one.exchange(replace(crowded_block(1), leads=True))
    two.exchange(None)
    start = one._slot_offset("n1", 0)
    before = partition.read_bytes()[start : start + 2 * SLOT_BYTES]
    one.exchange(replace(crowded_block(2), leads=True))  # the vote goes to slot B, and then the note to slot A
    after = partition.read_bytes()[start : start + 2 * SLOT_BYTES]
    torn_a = after[:IO_UNIT_BYTES] + before[IO_UNIT_BYTES:SLOT_BYTES]
    torn_b = after[SLOT_BYTES : SLOT_BYTES + IO_UNIT_BYTES] + before[SLOT_BYTES + IO_UNIT_BYTES :]
    reads = iter([before[:SLOT_BYTES] + torn_b, torn_a + torn_b])
    pread = two._pread
    monkeypatch.setattr(two, "_pread", lambda size, at: next(reads, after) if at == start else pread(size, at))
    with pytest.raises(DiskFailed):
        two.exchange(None)
    assert [seen.counter for seen in two.exchange(None)] == [2]


def test_older_copy_is_recognised_beside_a_full_ledger(partition):
    one = disk(partition)
    one.exchange(crowded_block(1))
    copy = partition.read_bytes()
    for counter in range(2, 12):
        one.exchange(crowded_block(counter))
    partition.write_bytes(copy)
    with pytest.raises(DiskFailed, match="older copy"):
        one.exchange(crowded_block(12))


@pytest.mark.parametrize("writes", [2, 3])
def test_leader_recognises_an_older_copy_although_it_writes_both_slots(partition, writes):
    one = disk(partition)
    one.exchange(replace(crowded_block(0), leads=True))
    copy = partition.read_bytes()
    for counter in range(1, writes + 1):
        one.exchange(replace(crowded_block(counter), leads=True))
    partition.write_bytes(copy)
    with pytest.raises(DiskFailed, match="older copy"):
        one.exchange(replace(crowded_block(writes + 1), leads=True))


def test_older_slot_is_used_when_the_newer_is_torn(partition):
    one = disk(partition)
    two = disk(partition, "n2")
    for counter in (1, 2, 3):
        one.exchange(block("n1", counter))
    raw = bytearray(partition.read_bytes())
    newest = IO_UNIT_BYTES + (1 - 3 % 2) * SLOT_BYTES
    raw[newest + 40 : newest + 60] = bytes(20)
    partition.write_bytes(bytes(raw))
    assert two.exchange(block("n2", 1))[0] == block("n1", 2)


def test_acknowledged_block_is_seen_despite_two_writes_during_the_read(partition, monkeypatch):
    """One slot is read before both writes, and the other while the second write is in progress."""
    leader = disk(partition, "n2")
    candidate = disk(partition)
    for version in range(1, 5):
        leader.exchange(block("n2", version, version))
    candidate.exchange(None)
    pread = QuorumDiskClient._pread
    pwrite = QuorumDiskClient._pwrite

    def slowly(self: QuorumDiskClient, size: int, at: int) -> bytes:
        if self is not candidate or (size, at) != (2 * SLOT_BYTES, self._slot_offset("n2", 0)):
            return pread(self, size, at)
        monkeypatch.setattr(QuorumDiskClient, "_pread", pread)
        first = pread(self, SLOT_BYTES, at)
        leader.exchange(block("n2", 5, 5))
        monkeypatch.setattr(QuorumDiskClient, "_pwrite", lambda self, raw, at: pwrite(self, raw[:100], at))
        leader._write(block("n2", 6, 6))
        return first + pread(self, SLOT_BYTES, at + SLOT_BYTES)

    monkeypatch.setattr(QuorumDiskClient, "_pread", slowly)
    assert candidate.exchange(None)[-1].version == 5


def test_after_a_torn_write_the_next_run_writes_over_the_torn_slot(partition):
    disk(partition).exchange(block("n1", 1))
    first = disk(partition)
    first.exchange(block("n1", 2))
    raw = bytearray(partition.read_bytes())
    raw[IO_UNIT_BYTES + SLOT_BYTES + 30] ^= 0xFF
    partition.write_bytes(bytes(raw))
    assert disk(partition).exchange(block("n1", 3)) == (block("n1", 3),)
    raw = bytearray(partition.read_bytes())
    raw[IO_UNIT_BYTES + SLOT_BYTES + 30] ^= 0xFF
    partition.write_bytes(bytes(raw))
    assert disk(partition, "n2").exchange(block("n2", 1))[0] == block("n1", 1)


@given(st.binary(min_size=1, max_size=200), st.integers(0, 2 * SLOT_BYTES - 200))
@settings(max_examples=40, suppress_health_check=[HealthCheck.function_scoped_fixture])
def test_garbage_in_a_slot_never_shows_as_a_block(partition, noise, at):
    partition.write_bytes(bytes(SIZE))
    one = disk(partition)
    one.exchange(block("n1", 1))
    one.exchange(block("n1", 2))
    raw = bytearray(partition.read_bytes())
    raw[IO_UNIT_BYTES + at : IO_UNIT_BYTES + at + len(noise)] = noise
    partition.write_bytes(bytes(raw))
    seen = disk(partition, "n2").exchange(block("n2", 1))
    assert all(found in (block("n1", 1), block("n1", 2), block("n2", 1)) for found in seen)


def test_label_of_another_key_is_refused_with_a_remedy_and_nothing_is_written(partition):
    """With two keys, neither side would see the other's blocks, and the disk would give its vote to both."""
    disk(partition).exchange(block("n1", 1))
    raw = partition.read_bytes()
    with pytest.raises(
        QuorumDeviceRefused, match="labelled with another key.*same key_file.*init-disk .* --force sundog$"
    ):
        disk(partition, "n2", key=OTHER_KEY).exchange(block("n2", 1))
    assert partition.read_bytes() == raw


def test_node_with_another_key_adds_no_slots(partition):
    disk(partition).exchange(block("n1", 1))
    raw = partition.read_bytes()
    with pytest.raises(QuorumDeviceRefused, match="another key"):
        disk(partition, "n4", nodes=("n4", *NODES), key=OTHER_KEY).exchange(None)
    assert partition.read_bytes() == raw


def test_slot_signed_with_another_key_is_ignored(partition):
    one = disk(partition)
    one.exchange(block("n1", 1))
    forged = partition.with_name("forged")
    forged.write_bytes(bytes(SIZE))
    disk(forged, "n2", key=OTHER_KEY).exchange(block("n2", 9))
    at = IO_UNIT_BYTES + NODES.index("n2") * 2 * SLOT_BYTES
    raw = bytearray(partition.read_bytes())
    raw[at : at + 2 * SLOT_BYTES] = forged.read_bytes()[at : at + 2 * SLOT_BYTES]
    partition.write_bytes(bytes(raw))
    assert one.exchange(block("n1", 2)) == (block("n1", 2),)


def test_disk_relabelled_with_another_key_is_refused_by_its_open_client(partition):
    one = disk(partition)
    one.exchange(block("n1", 1))
    partition.write_bytes(bytes(SIZE))
    disk(partition, "n2", key=OTHER_KEY).exchange(block("n2", 1))
    with pytest.raises(QuorumDeviceRefused, match="another key"):
        one.exchange(block("n1", 2))


def before_next_call(monkeypatch, method, callback):
    """Run a callback once, before the next call of the named method on any disk client."""
    original = getattr(QuorumDiskClient, method)

    def other(self, *args):
        monkeypatch.setattr(QuorumDiskClient, method, original)
        callback()
        return original(self, *args)

    monkeypatch.setattr(QuorumDiskClient, method, other)


def test_a_label_that_is_replaced_during_an_exchange_makes_it_fail(partition, monkeypatch):
    """Acknowledged writes may have been lost before the read, so the result must not count for the old store ID."""
    one = disk(partition)
    two = disk(partition, "n2")
    one.exchange(block("n1", 1))
    life = one.store_id

    def anew():
        partition.write_bytes(bytes(SIZE))
        two.exchange(block("n2", 1))

    before_next_call(monkeypatch, "_read_newest", anew)
    with pytest.raises(DiskFailed, match="relabelled during the exchange"):
        one.exchange(block("n1", 2))
    one.exchange(block("n1", 3))
    assert one.store_id == two.store_id != life


@pytest.mark.parametrize("key", [KEY, OTHER_KEY])
def test_two_nodes_that_label_a_blank_disk_at_once_both_use_the_last_label(partition, monkeypatch, key):
    """n2 saw a blank disk and is slower, so its label replaces that of n1, whatever n1 has written since."""
    one = disk(partition)
    two = disk(partition, "n2", key=key)
    before_next_call(monkeypatch, "_write_label", lambda: one.exchange(block("n1", 1)))
    two.exchange(block("n2", 1))
    if key == KEY:
        assert one.exchange(block("n1", 2)) == two.exchange(None) == (block("n1", 2), block("n2", 1))
        assert one.store_id == two.store_id
    else:
        with pytest.raises(QuorumDeviceRefused, match="another key"):
            one.exchange(block("n1", 2))


@pytest.mark.parametrize("key", [KEY, OTHER_KEY])
def test_a_label_that_is_replaced_before_it_is_read_back_is_not_taken_for_ones_own(partition, monkeypatch, key):
    one = disk(partition)
    two = disk(partition, "n2", key=key)

    def anew():
        partition.write_bytes(bytes(SIZE))
        two.exchange(block("n2", 1))

    before_next_call(monkeypatch, "_read_back", anew)
    if key == KEY:
        assert one.exchange(block("n1", 1)) == (block("n1", 1), block("n2", 1))
        assert one.store_id == two.store_id
    else:
        with pytest.raises(QuorumDeviceRefused, match="another key"):
            one.exchange(block("n1", 1))


def test_torn_label_is_rewritten_with_a_new_store_id(partition):
    one = disk(partition)
    one.exchange(block("n1", 1))
    life = one.store_id
    raw = bytearray(partition.read_bytes())
    raw[70:90] = bytes(20)
    partition.write_bytes(bytes(raw))
    assert one.exchange(block("n1", 2)) == (block("n1", 2),)
    assert one.store_id != life


def test_label_of_the_previous_format_is_refused_with_a_remedy(partition):
    text = json.dumps({"cluster": "shop", "slots": NODES, "life": "0123456789abcdef"}).encode()
    head = struct.pack(">8s8sI32s", b"SUNDOGL1", cluster_id("shop"), len(text), hashlib.sha256(text).digest())
    raw = (head + text).ljust(SIZE, b"\0")
    partition.write_bytes(raw)
    with pytest.raises(
        DiskUnusable, match="label was written by another version.* --force sundog; .* stops all groups$"
    ):
        disk(partition).exchange(block("n1", 1))
    with pytest.raises(DiskUnusable, match="belongs to the Sundog cluster shop.* --force sundog:shop$"):
        disk(partition, cluster="bank").exchange(block("n1", 1))
    assert partition.read_bytes() == raw


def test_slot_copied_over_another_nodes_slot_is_ignored(partition):
    disk(partition).exchange(block("n1", 1))
    raw = bytearray(partition.read_bytes())
    raw[IO_UNIT_BYTES + 2 * SLOT_BYTES : IO_UNIT_BYTES + 4 * SLOT_BYTES] = raw[
        IO_UNIT_BYTES : IO_UNIT_BYTES + 2 * SLOT_BYTES
    ]
    partition.write_bytes(bytes(raw))
    assert disk(partition, "n3").exchange(block("n3", 1)) == (block("n1", 1), block("n3", 1))


@pytest.mark.parametrize("at", [0, 300, IO_UNIT_BYTES + 5, 20 * IO_UNIT_BYTES])
def test_a_partition_that_holds_something_else_is_refused_and_left_alone(partition, at):
    raw = bytearray(SIZE)
    raw[at : at + 4] = b"UFS!"
    partition.write_bytes(bytes(raw))
    with pytest.raises(DiskUnusable, match="init-disk"):
        disk(partition).exchange(block("n1", 1))
    assert partition.read_bytes() == bytes(raw)


def test_a_partition_with_only_the_last_labels_of_a_pool_left_is_refused_and_left_alone(partition):
    raw = bytearray(1 << 20)
    raw[-(128 << 10) : 8 - (128 << 10)] = struct.pack("<Q", 0x00BAB10C)
    partition.write_bytes(bytes(raw))
    with pytest.raises(DiskUnusable, match="holds a device of a ZFS pool.* --force zfs$"):
        disk(partition).exchange(block("n1", 1))
    assert partition.read_bytes() == bytes(raw)


def test_label_written_during_the_blank_check_is_not_taken_for_foreign_data(partition, monkeypatch):
    one = disk(partition)
    two = disk(partition, "n2")
    before_next_call(monkeypatch, "_require_blank", lambda: one.exchange(block("n1", 1)))
    with pytest.raises(DiskFailed, match="several nodes are labelling it at the same time"):
        two.exchange(block("n2", 1))
    assert two.exchange(block("n2", 1)) == (block("n1", 1), block("n2", 1))


def test_a_slot_of_a_newer_format_is_refused_and_never_overwritten(partition):
    """This holds for the node's own slot and for another's: an unreadable slot may hold the chosen ledger."""
    disk(partition).exchange(block("n1", 1))
    raw = bytearray(partition.read_bytes())
    end = IO_UNIT_BYTES + _SLOT_HEAD.size + _SLOT_HEAD.unpack_from(raw, IO_UNIT_BYTES)[3]
    raw[IO_UNIT_BYTES + 7] = ord("2")
    raw[end : end + 32] = hmac.digest(KEY, b"slot n1\0" + raw[IO_UNIT_BYTES:end], "sha256")
    partition.write_bytes(bytes(raw))
    with pytest.raises(DiskUnusable, match="slot of n1 was written by another version"):
        disk(partition).exchange(block("n1", 2))
    with pytest.raises(DiskUnusable, match="slot of n1 was written by another version"):
        disk(partition, "n2").exchange(block("n2", 1))
    assert partition.read_bytes()[IO_UNIT_BYTES : IO_UNIT_BYTES + 2 * SLOT_BYTES] == bytes(
        raw[IO_UNIT_BYTES : IO_UNIT_BYTES + 2 * SLOT_BYTES]
    )


def test_all_nodes_read_the_same_store_id(partition):
    one = disk(partition)
    two = disk(partition, "n2")
    one.exchange(block("n1", 1))
    two.exchange(block("n2", 1))
    one.exchange(block("n1", 2))
    assert one.store_id == two.store_id != ""


def test_writer_that_lost_its_state_does_not_erase_the_stored_ledger(partition):
    disk(partition).exchange(block("n1", 1, version=7))
    seen = disk(partition).exchange(Block("n1", (2, "n1")))
    assert seen[0].version == 7 and seen[0].mbal == (2, "n1") and seen[0].bal == (1, "n1")


def test_older_copy_restored_under_a_running_node_gets_a_new_store_id(partition):
    one = disk(partition)
    one.exchange(block("n1", 1))
    copy = partition.read_bytes()
    life = one.store_id
    for counter in range(2, 5):
        one.exchange(block("n1", counter, version=counter))
    partition.write_bytes(copy)
    with pytest.raises(DiskFailed, match="older copy"):
        one.exchange(block("n1", 5))
    one.exchange(block("n1", 6))
    assert one.store_id != life


@pytest.fixture
def flushes(monkeypatch):
    """Record each flush of a disk's cache."""
    done = []
    fsync = os.fsync
    monkeypatch.setattr(os, "fsync", lambda fd: done.append(fd) or fsync(fd))
    return done


def test_leader_writes_and_new_ballots_are_always_flushed_and_heartbeats_periodically(partition, flushes):
    one = disk(partition)
    one.exchange(block("n1", 1))
    assert len(flushes) == 2  # the label, and the first block
    for counter in range(2, 5):
        one.exchange(replace(block("n1", counter), leads=True))
    assert len(flushes) == 5
    one.exchange(block("n1", 5, version=1))
    one.exchange(replace(block("n1", 6, version=1), mbal=(2, "n1")))
    assert len(flushes) == 7
    for counter in range(7, 27):
        one.exchange(replace(block("n1", counter, version=1), mbal=(2, "n1")))
    assert len(flushes) == 9


def test_power_loss_that_drops_only_heartbeats_keeps_the_store_id(partition):
    one = disk(partition)
    for counter in range(1, 4):
        one.exchange(replace(block("n1", counter), leads=True))
    copy = partition.read_bytes()
    life = one.store_id
    for counter in range(4, 10):
        one.exchange(block("n1", counter))
        pulses = partition.read_bytes()
        partition.write_bytes(copy)
        assert one.exchange(None) is not None and one.store_id == life
        partition.write_bytes(pulses)


def test_another_clusters_partition_is_refused_by_name(partition):
    disk(partition).exchange(block("n1", 1))
    with pytest.raises(DiskUnusable, match="shop"):
        disk(partition, cluster="bank").exchange(block("n1", 1))


def test_new_node_gets_slots_after_the_existing_ones(partition):
    disk(partition).exchange(block("n1", 1))
    assert disk(partition, "n0", nodes=("n0", *NODES)).exchange(block("n0", 1)) == (block("n1", 1), block("n0", 1))


def test_a_partition_that_is_too_small_says_how_large_it_must_be(partition):
    partition.write_bytes(bytes(3 * SLOT_BYTES))
    with pytest.raises(DiskUnusable, match=str(IO_UNIT_BYTES + 6 * SLOT_BYTES)):
        disk(partition).exchange(block("n1", 1))


def test_a_block_too_large_for_its_slot_is_refused(partition):
    noise = "".join(chr(0x4E00 + (n * 7919 + n * n) % 20000) for n in range(40_000))
    huge = Block("n1", ledger=Ledger(groups={"web": GroupEntry(reason=noise)}))
    with pytest.raises(DiskFailed, match="does not fit"):
        disk(partition).exchange(huge)


def test_a_hundred_groups_that_have_failed_on_all_of_32_nodes_fit_into_a_slot(partition):
    seeds = random.Random(1)
    nodes = tuple(f"node{n:02}.example.com" for n in range(32))
    ledger = Ledger(
        9,
        1,
        "d" * 64,
        {node: Member(f"{seeds.getrandbits(128):032x}", 1, f"{seeds.getrandbits(32):08x}") for node in nodes},
    )
    for n in range(100):
        group = Group(f"group{n}", nodes, (Resource("pool", "zpool", (), ()),))
        entry = GroupEntry(epoch=32)
        for node in seeds.sample(nodes, len(nodes)):
            said = (
                f"method of process {seeds.randrange(99999)} on {node} ended with status 1: "
                f"cannot import 'tank{n}': one or more devices is unavailable"
            )
            entry = failure_records.add_failure(entry, node, Cause(RESOURCE_FAILED, resource="pool", detail=said))
        ledger = ledger.with_group(group.name, entry)
        why = group_placement.place_group(group, group_placement.NodeConditions(), ledger).reasons
        ledger = ledger.with_group(group.name, replace(entry, owner=nodes[0]).with_causes(Cause(NO_NODE, detail=why)))
    whole = Block("n1", (9, "n1"), (9, "n1"), ledger, 9, 1)
    assert disk(partition).exchange(whole) == (whole,)


def test_a_disk_that_is_gone_fails_and_works_again_when_it_is_back(partition):
    one = disk(partition)
    hidden = partition.rename(partition.with_name("hidden"))
    with pytest.raises(DiskFailed, match="No such file"):
        one.exchange(block("n1", 1))
    hidden.rename(partition)
    assert one.exchange(block("n1", 2)) == (block("n1", 2),)
