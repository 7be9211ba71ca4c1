"""Checks that run through the modules of the types, and the command results that they share."""

import threading
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog import fmris
from sundog.errors import SundogError
from sundog.kinds import Condition, State
from sundog.monitord import hang_inspection
from sundog.monitord.check_order import CheckOrder, CheckSpec
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, GOOD, PROBE, SECONDARY, UNKNOWN
from sundog.monitord.probe import KeepRunner, run_check
from sundog.resource import exec as exec_
from sundog.resource import nfs_share, zfs_replica, zpool
from sundog.resource.parts._pool import pool_keys
from sundog.solaris.storage import pool_disk_cache
from sundog.system.run import CommandResult


class Commands:
    """Counts the commands, and answers each with the same text after a delay."""

    def __init__(self, out: str = "", timed_out: bool = False) -> None:
        self.out = out
        self.timed_out = timed_out
        self.asked = 0
        self.limits: list[float] = []

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: Any = None) -> CommandResult:
        self.asked += 1
        self.limits.append(timeout_s)
        time.sleep(0.02)
        return CommandResult(tuple(argv), 0, self.out, "", self.timed_out, 0.02)


def order(type_name: str = "zpool", how: str = PROBE, within_s: float = 30.0, **params: str) -> CheckOrder:
    spec = CheckSpec(type_name, params, 10.0, within_s, (), unit=fmris.resource_fmri(type_name, "web", "it", fmris.DOT))
    return CheckOrder("web", "it", spec, how, 0.0, 0.0, True)


def test_identical_commands_in_a_round_run_once() -> None:
    commands = Commands()
    answers = CommandCache(commands)
    began_at = time.monotonic()
    asking = [
        threading.Thread(target=answers.get_or_run, args=(["/usr/sbin/ipadm"], began_at, 30.0, None)) for _ in range(50)
    ]
    for one in asking:
        one.start()
    for one in asking:
        one.join()
    assert commands.asked == 1
    _, newest = answers.get_or_run(["/usr/sbin/ipadm"], began_at, 30.0, None)
    assert commands.asked == 1
    answers.get_or_run(["/usr/sbin/ipadm"], newest, 30.0, None)  # a confirming check needs a fresh result
    assert commands.asked == 2


def test_command_that_cannot_run_fails_for_all_callers() -> None:
    def refuse(*_: Any, **__: Any) -> CommandResult:
        raise SundogError("no process")

    answers = CommandCache(refuse)
    for after in (0.0, 0.0):
        with pytest.raises(SundogError, match="no process"):
            answers.get_or_run(["/usr/bin/svcs"], after, 30.0, None)


@pytest.mark.parametrize(
    ("state", "answer"),
    [
        (State(Condition.ONLINE, "fine"), GOOD),
        (State(Condition.OFFLINE, "away"), BAD),
        (State(Condition.FAILED, "broken"), BAD),
        (State(Condition.UNKNOWN, "moving"), UNKNOWN),
    ],
)
def test_check_result_is_the_state_that_the_type_reports(
    state: State, answer: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(zpool, "probe", lambda host, p: state)
    monkeypatch.setattr(zpool, "read_identities", lambda host, p: {f"pool {p.pool}": "17"}, raising=False)
    found = run_check(CommandCache(Commands()), order(pool="tank"))
    assert (found.result.state, found.result.text) == (answer, state.detail)
    assert found.identity == ({"pool tank": "17"} if answer == GOOD else None)


def test_keep_hook_runs_after_good_checks_and_never_fails_them(monkeypatch: pytest.MonkeyPatch) -> None:
    kept: list[str] = []

    def keep(host: Any, p: Any) -> None:
        kept.append(p.pool)
        raise SundogError("the disk is full")

    monkeypatch.setattr(zpool, "maintain_resource", keep, raising=False)
    keeping = KeepRunner()
    for state, answer in ((Condition.ONLINE, GOOD), (Condition.OFFLINE, BAD), (Condition.ONLINE, GOOD)):
        monkeypatch.setattr(zpool, "probe", lambda host, p, state=state: State(state))
        looked = run_check(CommandCache(Commands()), order(pool="tank"))
        assert looked.result.state == answer
        keeping.run_after_check(order(pool="tank"), looked)
    assert kept == ["tank", "tank"]


def test_hung_pool_blocks_one_process_and_no_check_of_its_share(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(nfs_share, "probe", lambda host, p: State(Condition.ONLINE))
    begun = threading.Event()
    back = threading.Event()
    limits: list[float] = []

    def hangs(argv: Sequence[str], *, timeout_s: float, input: Any = None) -> CommandResult:
        limits.append(timeout_s)
        begun.set()
        assert back.wait(60)
        return CommandResult(tuple(argv), 1, "", "No space left on device", False, 0.0)

    keeping = KeepRunner(hangs)
    share = order("nfs-share", path="/shop")
    looked = run_check(CommandCache(hangs), share)
    assert looked.result.state == GOOD and not limits
    first = threading.Thread(target=keeping.run_after_check, args=(share, looked))
    first.start()
    assert begun.wait(60)
    keeping.run_after_check(share, looked)
    assert limits == [float("inf")]
    back.set()
    first.join()
    keeping.run_after_check(share, looked)
    assert len(limits) == 2


def test_missing_output_of_a_killed_command_is_not_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    def hasty(host: Any, p: Any) -> State:
        done = host.run(["/usr/sbin/zpool"], timeout_s=60.0)
        return State(Condition.ONLINE if done.out else Condition.FAILED, "nothing is listed")

    monkeypatch.setattr(zpool, "probe", hasty)
    commands = Commands(timed_out=True)
    assert run_check(CommandCache(commands), order(pool="tank", within_s=5.0)).result.state == UNKNOWN
    assert commands.limits == [5.0]  # the check's timeout applies, whatever the type asks for


def test_check_reports_the_startup_time_of_a_command() -> None:
    def settles_s(**params: str) -> float:
        return run_check(CommandCache(Commands()), order("exec", start="/opt/run &", **params)).result.settles_s

    assert (settles_s(), settles_s(timeout="5m")) == (60.0, 300.0)


def test_server_stopped_before_its_first_response_gets_no_startup_time(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(hang_inspection, "MIN_STOPPED_S", 0.01)
    monkeypatch.setattr(exec_, "stopped_pids", lambda run, fmri: (4711,))
    found = run_check(
        CommandCache(Commands()), order("exec", how=SECONDARY, start="/opt/run &", probe="/opt/ask")
    ).result
    assert (found.state, found.settles_s) == (BAD, 0.0)


def test_defect_in_a_type_gives_an_unknown_result(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zpool, "probe", lambda host, p: 1 // 0)
    found = run_check(CommandCache(Commands()), order(pool="tank")).result
    assert found.state == UNKNOWN and "ZeroDivisionError" in found.text
    assert "do not fit the type" in run_check(CommandCache(Commands()), order(pol="tank")).result.text


def test_type_without_a_secondary_check_gives_an_unknown_result(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(zpool, "run_secondary_check", raising=False)
    assert run_check(CommandCache(Commands()), order(pool="tank", how=SECONDARY)).result.state == UNKNOWN


def test_a_pool_that_has_another_guid_is_identified_at_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pool_disk_cache, "CACHE_DIRECTORY", str(tmp_path))

    def commands(argv: Sequence[str], **options: Any) -> CommandResult:
        return Commands("tank\tONLINE\t22\n" if argv[0].endswith("/zpool") else "")(argv, **options)

    for known, found in (("22", None), ("11", {"pool tank": "22"})):
        again = order(pool="tank")._replace(identify=False, identity={"pool tank": known})
        assert run_check(CommandCache(commands), again).identity == found


def test_probe_command_gets_the_timeout_of_the_check(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exec_, "SHELL", "/bin/sh")
    began_at = time.monotonic()
    found = run_check(
        CommandCache(Commands()), order("exec", within_s=4.0, start="true", probe="echo begun; sleep 60")
    ).result
    assert found.state == UNKNOWN and "begun" in found.text
    assert time.monotonic() - began_at < 20


@pytest.mark.parametrize(
    ("kind", "check"), [(zpool, order(pool="tank")), (zfs_replica, order("zfs-replica", dataset="tank/a"))]
)
def test_key_files_are_read_again_when_a_new_file_system_is_mounted(
    monkeypatch: pytest.MonkeyPatch, kind: Any, check: CheckOrder
) -> None:
    monkeypatch.setattr(pool_keys, "_seen_mounts", {})
    monkeypatch.setattr(kind, "probe", lambda *_: State(Condition.ONLINE, "fine"))
    monkeypatch.setattr(kind, "has_other_identity", lambda *_: False)
    monkeypatch.setattr(kind, "read_identities", lambda *_: {"keys": "/etc/b.key"})

    def is_read(*mounted: str) -> bool:
        table = Commands("".join(f"{name} - /{name} zfs - no rw\n" for name in mounted))
        outcome = run_check(CommandCache(table), check._replace(identify=False))
        assert outcome.result.state == GOOD
        return outcome.identity is not None

    assert not is_read("tank/a")
    assert not is_read("tank/a", "tank2/a")
    assert is_read("tank/a", "tank/a/b")
    assert not is_read("tank/a", "tank/a/b")
    assert not is_read("tank/a")
