"""SCSI-3 persistent reservations: parsing sg_persist, the proof of fencing, and key registration."""

import os
import re
import signal
import threading
import time
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.config.sections.scsi_fencing import PREEMPT, Scsi, is_cluster_key, reservation_key, whole_disk
from sundog.errors import SundogError
from sundog.fence.parts.device import OFF, ON, FenceFailed, NoAnswer
from sundog.fence.parts.power_control import create_device, switch_off
from sundog.fence.parts.scsi_registration import (
    BARRED,
    HELD,
    KEYLESS,
    OPEN,
    DiskRegistration,
    Registrant,
    register_on_disks,
)
from sundog.fence.scsi import ScsiDevice
from sundog.solaris import sg_persist
from sundog.solaris.sg_persist import Reservation, ReservationsNotSupported, ScsiDisk
from sundog.system import stuck_processes
from sundog.system.run import CommandNotRun, CommandResult
from unit.fence.fake_disk_array import FakeDiskArray

A = "/dev/rdsk/c0t3d0s2"
B = "/dev/rdsk/c0t4d0s2"
CAPTURES = Path(__file__).parents[2] / "data/sg_persist"


@pytest.fixture(autouse=True)
def tool(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sg_persist, "PATHS", ("/bin/sh",))


@pytest.fixture
def array() -> FakeDiskArray:
    """Return two disks with the keys of n1, n2 and n3, reserved by n1."""
    made = FakeDiskArray(A, B)
    for node in ("n1", "n2", "n3"):
        made.disks[A][node] = made.disks[B][node] = reservation_key("shop", node)
    made.held = {A: "n1", B: "n1"}
    made.types = {A: "5", B: "5"}
    return made


def device(array: FakeDiskArray, me: str = "n2", **more: Any) -> ScsiDevice:
    return ScsiDevice(FenceLevel("scsi", Scsi((A, B), "shop", **more), 5.0), "n1", me, array.run_on(me))


def register_keys(
    array: FakeDiskArray, me: str, may: bool = True, members: Any = ("n1", "n2", "n3"), known: Any = ()
) -> dict[str, Any]:
    by = Registrant(
        "shop",
        reservation_key("shop", me),
        {node: reservation_key("shop", node) for node in members},
        lambda: may,
        frozenset(known),
    )
    return dict(register_on_disks((A, B), by, 5.0, array.run_on(me)))


# ---- keys and sg_persist output


def test_key_is_stable_and_identifies_cluster_and_node() -> None:
    assert reservation_key("shop", "n1") == 0xAC6A4CA2EB7954EC
    assert len({reservation_key(cluster, node) for cluster in ("shop", "bank") for node in ("n1", "n2")}) == 4
    assert 0 < reservation_key("shop", "n1") < 1 << 64
    assert is_cluster_key("shop", reservation_key("shop", "n1")) and not is_cluster_key(
        "bank", reservation_key("shop", "n1")
    )


@pytest.mark.parametrize(
    ("path", "disk"),
    [
        ("/dev/rdsk/c0t3d0s2", "c0t3d0"),
        ("/dev/dsk/c0t600144F0A1d0p0", "c0t600144F0A1d0"),
        ("/dev/rdsk/c3t50060160d12", "c3t50060160d12"),
        ("/dev/rdsk/emcp", "emcp"),
    ],
)
def test_all_slices_of_a_disk_have_one_reservation(path: str, disk: str) -> None:
    assert whole_disk(path) == disk


def replay_capture(name: str, rc: int = 0) -> Any:
    """Answer every command with captured output of a real disk."""
    text = (CAPTURES / name).read_text()
    return lambda argv, timeout_s: CommandResult(
        tuple(argv), rc, "" if rc else text, text if rc else "", False, timeout_s
    )


def test_output_of_a_real_disk_is_parsed() -> None:
    assert ScsiDisk(A, replay_capture("no-keys")).keys(5) == frozenset()
    assert ScsiDisk(A, replay_capture("one-key")).keys(5) == {reservation_key("shop", "n1")}
    assert ScsiDisk(A, replay_capture("two-keys")).keys(5) == {
        reservation_key("shop", "n1"),
        reservation_key("shop", "n2"),
    }
    assert ScsiDisk(A, replay_capture("no-reservation")).read_reservation(5) is None
    assert ScsiDisk(A, replay_capture("reservation")).read_reservation(5) == Reservation(
        reservation_key("shop", "n1"), sg_persist.REGISTRANTS_ONLY
    )
    held = ScsiDisk(A, replay_capture("other-reservation")).read_reservation(5)
    assert held == Reservation(reservation_key("shop", "n1"), "Write Exclusive")
    able = ScsiDisk(A, replay_capture("capabilities")).read_capabilities(5)
    assert able.registrants_only and not able.persists_through_power_loss


@pytest.mark.parametrize(
    ("name", "rc", "kind", "word"),
    [
        ("conflict", 24, sg_persist.ReservationConflict, "reservation conflict"),
        ("unsupported", 5, ReservationsNotSupported, "does not support"),
        ("no-device", 52, sg_persist.DiskNotResponding, "cannot be opened"),
    ],
)
def test_refusal_of_a_real_disk_becomes_an_error_with_a_remedy(name: str, rc: int, kind: type, word: str) -> None:
    with pytest.raises(kind) as raised:
        ScsiDisk(A, replay_capture(name, rc)).preempt(1, 2, True, 5)
    assert A in raised.value.what and word in raised.value.what  # type: ignore[attr-defined]
    assert raised.value.remedy and raised.value.said  # type: ignore[attr-defined]


def test_reservation_conflict_is_recognised_on_illumos() -> None:
    """The driver returns EACCES, and sg_persist adds 50. A disk that may not be opened gives the same status."""
    text = "Persistent reservation out: pass-through os error: Permission denied\nPR out (Reserve): Permission denied\n"
    with pytest.raises(sg_persist.ReservationConflict):
        ScsiDisk(A, lambda argv, timeout_s: CommandResult(tuple(argv), 63, "", text, False, 0.1)).reserve(1, 5)
    refused = f"sg_persist: error opening file {A} (rw): Permission denied\n"
    with pytest.raises(sg_persist.DiskNotResponding, match="cannot be opened"):
        ScsiDisk(A, lambda argv, timeout_s: CommandResult(tuple(argv), 63, "", refused, False, 0.1)).reserve(1, 5)


def test_command_is_repeated_after_a_unit_attention(array: FakeDiskArray) -> None:
    array.attentions = 2
    assert len(ScsiDisk(A, array.run_on("n1")).keys(5)) == 3
    array.attentions = 9
    with pytest.raises(SundogError, match="status 6"):
        ScsiDisk(A, array.run_on("n1")).keys(5)


def test_unparsable_output_is_an_error() -> None:
    blank = ScsiDisk(A, lambda argv, timeout_s: CommandResult(tuple(argv), 0, "what?\n", "", False, timeout_s))
    for ask in (blank.keys, blank.read_reservation):
        with pytest.raises(SundogError):
            ask(5)


def test_missing_sg_persist_error_names_the_package(array: FakeDiskArray, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sg_persist, "PATHS", ())
    with pytest.raises(FenceFailed, match="no sg_persist; pkg install sg3_utils"):
        device(array).ready()
    with pytest.raises(FenceFailed, match="no sg_persist"):
        device(array).status(5)


# ---- fencing


def test_fenced_node_cannot_write_and_the_others_can(array: FakeDiskArray) -> None:
    off = switch_off(device(array))
    assert (off.acted, off.barred) == (
        True,
        True,
    ) and off.message == "scsi c0t3d0, c0t4d0 removed the node's key from every disk"
    assert not array.may_write("n1", A) and not array.may_write("n1", B)
    assert array.may_write("n2", A) and array.may_write("n3", B)
    assert array.held == {A: "n2", B: "n2"}
    assert any("--preempt-abort" in words and "--prout-type=5" in words for words in array.asked)
    again = switch_off(device(array, "n3"))
    assert not again.acted and again.barred


def test_disk_without_preempt_abort_fails_unless_preempt_is_configured(array: FakeDiskArray) -> None:
    array.knows_abort = False
    with pytest.raises(FenceFailed, match="does not support preempt-abort"):
        switch_off(device(array))
    assert array.may_write("n1", A)
    assert switch_off(device(array, method=PREEMPT)).acted
    assert not array.may_write("n1", A)


def test_one_unreachable_disk_makes_fencing_fail(array: FakeDiskArray) -> None:
    array.silent = [B]
    with pytest.raises(NoAnswer, match=f"{B} cannot be opened"):
        switch_off(device(array))
    assert array.may_write("n1", A)


def test_node_without_its_own_key_cannot_prove_fencing(array: FakeDiskArray) -> None:
    del array.disks[B]["n2"]
    with pytest.raises(FenceFailed, match=f"{B} has no key of this node, n2"):
        switch_off(device(array))


def test_missing_key_proves_nothing_on_an_unreserved_disk(array: FakeDiskArray) -> None:
    del array.disks[A]["n1"], array.disks[B]["n1"], array.held[B]
    with pytest.raises(FenceFailed, match=f"{B} is not reserved"):
        switch_off(device(array))


def test_foreign_keys_and_other_reservation_types_are_reported(array: FakeDiskArray) -> None:
    array.types[A] = "1"
    with pytest.raises(FenceFailed, match="of another type: Write Exclusive; if no other host uses the disk"):
        device(array).status(5)
    array.types[A] = "5"
    array.disks[A]["stranger"] = 0xABC123
    with pytest.raises(FenceFailed, match="key 0xabc123, which does not belong to this cluster"):
        device(array).status(5)


def test_device_test_only_reads(array: FakeDiskArray) -> None:
    assert device(array).status(5) == ON
    del array.disks[A]["n1"]
    assert device(array).status(5) == ON, "on one disk it is still there"
    del array.disks[B]["n1"]
    array.held = {A: "n2", B: "n3"}
    assert device(array).status(5) == OFF
    assert not [words for words in array.asked if "--out" in words]


def test_every_disk_that_fails_is_named(array: FakeDiskArray) -> None:
    array.silent = [A, B]
    with pytest.raises(NoAnswer) as raised:
        device(array).status(5)
    assert A in raised.value.what and B in raised.value.what


def test_a_level_of_type_scsi_has_this_device() -> None:
    assert isinstance(create_device(FenceLevel("scsi", Scsi((A,), "shop")), "n1", "n2"), ScsiDevice)


# ---- key registration


def test_last_node_to_register_reserves_the_disks() -> None:
    array = FakeDiskArray(A, B)
    first = register_keys(array, "n1")
    assert first[A].state == OPEN and "waits for the key of n2, n3" in first[A].text
    register_keys(array, "n2")
    assert not array.held
    assert register_keys(array, "n3")[A].state == register_keys(array, "n1")[B].state == HELD
    assert array.held == {A: "n3", B: "n3"} and array.types[A] == "5"


def test_a_node_that_has_its_key_changes_nothing(array: FakeDiskArray) -> None:
    assert register_keys(array, "n2", known=(A, B))[A] == DiskRegistration(HELD)
    assert register_keys(array, "n2", may=False)[A] == DiskRegistration(HELD)
    assert not [words for words in array.asked if "--out" in words]


def test_existing_key_is_registered_again_because_it_may_belong_to_another_port(array: FakeDiskArray) -> None:
    array.disks[A] = {
        "n1, before": reservation_key("shop", "n1"),
        "n2": reservation_key("shop", "n2"),
        "n3": reservation_key("shop", "n3"),
    }
    assert not array.may_write("n1", A)
    assert register_keys(array, "n1")[A] == DiskRegistration(HELD, "", True)
    assert array.may_write("n1", A)


def test_a_node_that_boots_again_gets_its_key_back(array: FakeDiskArray) -> None:
    switch_off(device(array))
    assert register_keys(array, "n1")[A].state == HELD
    assert array.may_write("n1", A) and array.may_write("n1", B)


def test_node_that_may_not_register_gets_no_key_and_detects_that_it_was_fenced(array: FakeDiskArray) -> None:
    switch_off(device(array))
    assert register_keys(array, "n1", may=False)[A].state == BARRED
    assert not array.may_write("n1", A)


def test_disk_that_lost_all_keys_fences_no_node() -> None:
    assert register_keys(FakeDiskArray(A, B), "n1", may=False)[A].state == KEYLESS


def test_keys_survive_a_power_loss_if_the_disk_supports_it() -> None:
    array = FakeDiskArray(A, B)
    register_keys(array, "n1")
    assert not any("--param-aptpl" in words for words in array.asked)
    array = FakeDiskArray(A, B)
    array.lasting = True
    register_keys(array, "n1")
    assert any("--param-aptpl" in words for words in array.asked)


def test_a_disk_that_another_cluster_uses_is_left_alone(array: FakeDiskArray) -> None:
    array.disks[A] = {"x": reservation_key("bank", "n1")}
    found = register_keys(array, "n2")
    assert isinstance(found[A], FenceFailed) and "does not belong to this cluster" in str(found[A])
    assert found[B].state == HELD
    assert array.disks[A] == {"x": reservation_key("bank", "n1")}


def test_unreachable_disk_is_reported_and_the_others_are_registered() -> None:
    array = FakeDiskArray(A, B)
    array.silent = [A]
    found = register_keys(array, "n1", members=("n1",))
    assert "cannot be opened" in str(found[A]) and found[B].state == HELD


def test_tool_that_cannot_start_is_not_reported_as_a_disk_timeout(
    array: FakeDiskArray, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A disk that does not respond does not block a start, but a disk that was never queried does."""

    def run(argv: Any, **_: Any) -> Any:
        raise CommandNotRun("sg_persist cannot be run: Resource temporarily unavailable", "swap -s")

    def no_thread(thread: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    by = Registrant("shop", reservation_key("shop", "n1"), {}, lambda: True)
    for one in register_on_disks([A, B], by, 5.0, run).values():
        assert type(one) is FenceFailed and "sg_persist cannot be run" in str(one)
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", no_thread)
        for one in register_on_disks([A, B], by, 5.0, array.run_on("n1")).values():
            assert type(one) is FenceFailed and "cannot start a thread" in str(one)
        with pytest.raises(FenceFailed, match="cannot start a thread"):
            device(array).status(5.0)


# ---- disks that hang


def wait_until_it_hangs(disk: str, begun: Path, count: int) -> None:
    """On a loaded machine the command may start, and be killed, after the registration has timed out."""
    end = time.monotonic() + 60
    while not (stuck_processes.pids_using_path(disk) and len(begun.read_text().split()) >= count):
        assert time.monotonic() < end
        time.sleep(0.01)


def kill_stuck_commands(disk: str, pid: str) -> None:
    """Leave no process blocked on the disk for the next test."""
    os.kill(int(pid), signal.SIGKILL)
    end = time.monotonic() + 10
    while stuck_processes.pids_using_path(disk):
        assert time.monotonic() < end


def test_hung_disk_gets_no_further_command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    begun = tmp_path / "begun"
    begun.touch()
    monkeypatch.setattr("sundog.fence.parts.scsi_registration.seconds_until", lambda until: 0.3)
    tool = tmp_path / "sg_persist"
    tool.write_text(f"#!/bin/sh\necho $$ >> {begun}\nexec sleep 77\n")
    tool.chmod(0o755)
    monkeypatch.setattr(sg_persist, "PATHS", (str(tool),))
    monkeypatch.setattr(os, "killpg", lambda pid, number: None)
    by = Registrant("shop", reservation_key("shop", "n1"), {"n1": reservation_key("shop", "n1")}, lambda: True)
    first = register_on_disks((A,), by, 0.3)[A]
    wait_until_it_hangs(A, begun, 1)
    again = register_on_disks((A,), by, 30.0)[A]
    assert isinstance(first, NoAnswer) and isinstance(again, NoAnswer)
    pids = begun.read_text().split()
    assert len(pids) == 1 and f"ps -fp {pids[0]}" in str(again)
    kill_stuck_commands(A, pids[0])
    register_on_disks((A,), by, 0.3)
    wait_until_it_hangs(A, begun, 2)
    later = begun.read_text().split()[1:]
    assert len(later) == 1, "it is asked again when that has ended"
    kill_stuck_commands(A, later[0])


def test_local_error_is_not_reported_as_a_disk_timeout() -> None:
    def broken(argv: Any, timeout_s: float) -> CommandResult:
        raise OSError(24, "Too many open files")

    def full(argv: Any, timeout_s: float) -> CommandResult:
        raise CommandNotRun("sg_persist cannot be run: Too many open files", "pfiles 1")

    by = Registrant("shop", reservation_key("shop", "n1"), {}, lambda: True)
    for run, said in ((broken, "not be queried: OSError.*Too many open files"), (full, "cannot be run.*; pfiles 1")):
        found = register_on_disks((A,), by, 5.0, run)[A]
        assert isinstance(found, FenceFailed) and not isinstance(found, NoAnswer)
        assert re.search(said, str(found))
