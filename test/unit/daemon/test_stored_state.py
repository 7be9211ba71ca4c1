"""The daemon's stored state: vote file, incarnation, boot ID and journal."""

import errno
import json
import os
import resource

import pytest

from sundog.core.ledger import incarnation
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import VoteState
from sundog.core.messages.frames import Block
from sundog.daemon._vote_file.boot_identity import load_boot_id, load_stored_state, set_aside_cloned_vote_file
from sundog.daemon._vote_file.vote_store import _HEADER, _MAGIC, SLOT_BYTES, StoreFailed, VoteStore, _digest
from sundog.errors import ConfigProblem, SundogError
from sundog.journal.writer import JournalWriter
from sundog.net.codec import pack


def test_write_failure_is_reported_with_a_remedy(tmp_path, monkeypatch):
    with pytest.raises(StoreFailed) as failed:
        VoteStore(str(tmp_path / "gone" / "ledger"))
    assert str(failed.value) == (
        f"{tmp_path}/gone/ledger: No such file or directory; check 'df -h {tmp_path}/gone' and 'ls -ld {tmp_path}/gone'"
    )
    store = VoteStore(str(tmp_path / "ledger"))
    monkeypatch.setattr("sundog.daemon._vote_file.vote_store.os.pwrite", raise_disk_full)
    with pytest.raises(StoreFailed, match=f"ledger: No space left on device; check 'df -h {tmp_path}'"):
        store.save(make_record(1))
    store.close()
    monkeypatch.setattr("sundog.daemon._vote_file.vote_store.SLOT_BYTES", 100)
    with pytest.raises(StoreFailed, match="fewer groups in one cluster"):
        VoteStore(str(tmp_path / "ledger")).save(make_record(1))


def raise_disk_full(*_):
    raise OSError(errno.ENOSPC, "No space left on device")


def make_record(number: int) -> VoteState:
    return VoteState({"n1": Block("n1", (number, "n1"))}, (number, "n1"), Ledger(version=number))


@pytest.fixture
def path(tmp_path):
    return tmp_path / "ledger"


def load_record(path) -> VoteState:
    store = VoteStore(str(path))
    try:
        return store.load()
    finally:
        store.close()


def save_records(path, *numbers: int) -> None:
    store = VoteStore(str(path))
    store.load()
    for number in numbers:
        store.save(make_record(number))
    store.close()


def test_a_new_node_has_an_empty_record(path):
    assert load_record(path) == VoteState()


def test_last_saved_record_is_loaded(path):
    save_records(path, 1, 2, 3)
    assert load_record(path) == make_record(3)
    save_records(path, 4)
    assert load_record(path) == make_record(4)


@pytest.mark.parametrize("cut", [0, 5, 20, 60])
def test_torn_write_leaves_the_previous_record(path, cut):
    save_records(path, 1, 2)
    raw = bytearray(path.read_bytes())
    raw[SLOT_BYTES * 0 + cut] ^= 0x55
    path.write_bytes(bytes(raw))
    assert load_record(path) == make_record(1)


def test_two_damaged_copies_are_refused_and_not_taken_for_a_new_node(path):
    save_records(path, 1, 2)
    raw = bytearray(path.read_bytes())
    raw[30] ^= 1
    raw[SLOT_BYTES + 30] ^= 1
    path.write_bytes(bytes(raw))
    with pytest.raises(ConfigProblem, match="damaged"):
        load_record(path)


def test_a_record_of_another_version_is_refused_and_not_overwritten(path):
    save_records(path, 1, 2)
    raw = bytearray(path.read_bytes())
    raw[SLOT_BYTES + 7] = ord("9")
    path.write_bytes(bytes(raw))
    with pytest.raises(ConfigProblem, match="another version"):
        load_record(path)
    assert path.read_bytes() == bytes(raw)


def test_intact_record_that_cannot_be_decoded_is_from_another_version(path):
    text = pack(Block("n1"))
    path.write_bytes(_HEADER.pack(_MAGIC, 7, len(text), _digest(7, text)) + text)
    with pytest.raises(ConfigProblem, match="another version"):
        load_record(path)


@pytest.fixture
def room():
    """Limit the file size, as on a full file system: a longer write is first cut short, and then refused."""
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    yield lambda size: resource.setrlimit(resource.RLIMIT_FSIZE, (size, before[1]))
    resource.setrlimit(resource.RLIMIT_FSIZE, before)


@pytest.mark.parametrize("left", [0, 1, 100])
def test_partly_written_record_is_not_acknowledged(path, room, left):
    save_records(path, 1, 2)
    store = VoteStore(str(path))
    store.load()
    room(SLOT_BYTES + left)
    with pytest.raises(StoreFailed, match="ledger: "):
        store.save(make_record(3))
    assert load_record(path) == make_record(2)
    room(resource.RLIM_INFINITY)
    store.save(make_record(4))
    store.close()
    assert load_record(path) == make_record(4)


class IncarnationFiles:
    """The three files in which a host counts the starts of its daemon."""

    def __init__(self, place):
        self.ledger, self.lasting, self.this_boot = (place / name for name in ("ledger", "incarnation", "run"))

    def start(self) -> VoteState:
        store = VoteStore(str(self.ledger))
        try:
            return load_stored_state(store, str(self.lasting), str(self.this_boot))
        finally:
            store.close()


@pytest.fixture
def host(tmp_path):
    return IncarnationFiles(tmp_path)


def test_each_start_has_a_higher_incarnation_and_the_same_store_id(host):
    starts = [host.start() for _ in range(3)]
    host.this_boot.unlink()  # as at a boot
    starts += [host.start() for _ in range(2)]
    assert [incarnation.total_starts(one.incarnation) for one in starts] == [1, 2, 3, 4, 5]
    assert [incarnation.first_start_of_boot(one.incarnation) for one in starts] == [1, 1, 1, 4, 4]
    assert starts == sorted(starts, key=lambda one: one.incarnation)
    assert len({one.store_id for one in starts}) == 1 and len(starts[0].store_id) == 16
    assert not starts[-1].distrust


def test_lost_vote_file_gets_a_new_store_id_that_marks_the_loss(host):
    first = host.start()
    host.ledger.unlink()
    second = host.start()
    assert (
        second.store_id != first.store_id
        and second.store_id.endswith("+")
        and incarnation.total_starts(second.incarnation) == 2
    )
    assert host.start().store_id == second.store_id


def test_older_vote_file_stays_distrusted_across_restarts(host):
    host.start()
    copy = host.ledger.read_bytes()
    host.start()
    host.ledger.write_bytes(copy)
    assert "older" in host.start().distrust
    assert "older" in host.start().distrust
    host.ledger.unlink()
    assert not host.start().distrust


def test_a_copy_of_the_vote_file_made_during_the_same_start_is_not_trusted(host):
    first = host.start()
    store = VoteStore(str(host.ledger))
    store.load()
    store.save(first)
    copy = host.ledger.read_bytes()
    store.save(first)
    store.close()
    assert not host.start().distrust
    host.ledger.write_bytes(copy)
    host.lasting.write_text(str(first.incarnation))  # so that the incarnation does not reveal the copy
    host.this_boot.unlink()
    assert "an older copy: the last 2 records are missing" in host.start().distrust
    assert "an older copy" in host.start().distrust
    host.ledger.unlink()
    assert not host.start().distrust


def test_restore_of_all_persistent_files_within_one_boot_is_detected(host):
    host.start()
    copies = host.ledger.read_bytes(), host.lasting.read_bytes()
    host.start()
    host.ledger.write_bytes(copies[0])
    host.lasting.write_bytes(copies[1])
    assert "older" in host.start().distrust


def test_crash_between_vote_file_and_incarnation_is_harmless(host):
    host.start()
    before = host.lasting.read_bytes(), host.this_boot.read_bytes()
    host.start()
    host.lasting.write_bytes(before[0])
    host.this_boot.write_bytes(before[1])
    assert not host.start().distrust


def test_the_boot_id_stays_until_the_next_boot(tmp_path):
    path = tmp_path / "boot_id"
    first = load_boot_id(str(path))
    assert load_boot_id(str(path)) == first
    path.unlink()
    assert load_boot_id(str(path)) != first


def test_journal_is_readable_after_a_restart_despite_a_torn_last_line(tmp_path):
    path = tmp_path / "journal"
    journal = JournalWriter(str(path), lambda text: None)
    journal.add("JOINED", "info", "n1 joined", node="n1")
    journal.close()
    with path.open("a") as file:
        file.write('{"time": "2026')
    again = JournalWriter(str(path), lambda text: None)
    assert [entry["code"] for entry in again.last(10)] == ["JOINED"]
    again.add("LEFT", "info", "n1 left", node="n1")
    again.close()
    assert [entry["code"] for entry in JournalWriter(str(path), lambda text: None).last(10)] == ["JOINED", "LEFT"]


def test_journal_size_is_limited(tmp_path):
    path = tmp_path / "journal"
    journal = JournalWriter(str(path), lambda text: None, largest=2000)
    for number in range(100):
        journal.add("TICK", "info", f"entry {number}")
    journal.close()
    assert path.stat().st_size < 2200
    assert (tmp_path / "journal.1").stat().st_size < 2200
    assert json.loads((path.read_text() or "{}\n").splitlines()[-1] or "{}").get("text", "entry 99") == "entry 99"


def test_a_follower_gets_every_new_entry_until_it_stops(tmp_path):
    journal = JournalWriter(str(tmp_path / "journal"), lambda text: None)
    got = []
    stop = journal.follow(lambda entry: got.append(entry["text"]))
    journal.add("A", "info", "one", group="web")
    stop()
    journal.add("A", "info", "two")
    assert got == ["one"]


def test_a_vote_file_whose_file_system_is_a_clone_is_set_aside_once(tmp_path):
    ledger = tmp_path / "ledger"
    ledger.write_bytes(b"votes")
    assert set_aside_cloned_vote_file(str(tmp_path), "") == ""  # not on ZFS
    assert set_aside_cloned_vote_file(str(tmp_path), "1700000000") == ""  # the first start that sees it
    assert set_aside_cloned_vote_file(str(tmp_path), "1700000000") == ""
    with pytest.raises(SundogError, match="zfs"):  # zfs did not respond, so this may be a clone
        set_aside_cloned_vote_file(str(tmp_path), "")
    assert set_aside_cloned_vote_file(str(tmp_path), "1800000000") == f"{ledger}.copied"
    assert not ledger.exists() and (tmp_path / "ledger.copied").read_bytes() == b"votes"
    ledger.write_bytes(b"new")
    assert set_aside_cloned_vote_file(str(tmp_path), "1800000000") == "" and ledger.exists()


def test_start_on_a_full_disk_releases_reserved_space_and_is_counted(tmp_path, monkeypatch):
    """The disk accepts the record once two pieces of the reserve are gone, but accepts no new file."""
    counts = [str(tmp_path / name) for name in ("incarnation", "this_boot")]
    first = VoteStore(str(tmp_path / "ledger"))
    before = load_stored_state(first, *counts).incarnation
    first.reserve.fill()
    first.close()
    pwrite = os.pwrite
    monkeypatch.setattr(
        os, "pwrite", lambda *what: raise_disk_full() if len(list(tmp_path.glob("reserve.*"))) > 2 else pwrite(*what)
    )
    monkeypatch.setattr("sundog.daemon._vote_file.boot_identity.write_atomically", raise_disk_full)
    monkeypatch.setattr("sundog.system.reserve_files._PAUSE_S", 0)
    store = VoteStore(str(tmp_path / "ledger"))
    after = load_stored_state(store, *counts)
    assert after.incarnation > before and not after.distrust and load_record(tmp_path / "ledger") == after
    assert int((tmp_path / "incarnation").read_text()) == after.incarnation
    assert len(list(tmp_path.glob("reserve.*"))) == 2
    store.reserve.fill()
    assert len(list(tmp_path.glob("reserve.*"))) == 4
    store.close()
