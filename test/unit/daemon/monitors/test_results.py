"""Which results lead to recovery: combinations, suspended monitors, comparison with other nodes, and host monitors."""

import asyncio
from dataclasses import replace

import pytest

from sundog.config.model import Monitor, Steps, Watch
from sundog.core.ledger.maintenance import MaintenanceRecord, record_key
from sundog.core.messages.check_result import CheckResult, failed_check
from sundog.core.messages.events import ResourceHealthy, ResourceUnhealthy
from sundog.daemon.groups.state_machine import ACTIVE
from sundog.daemon.monitors.host_monitors import HostMonitors
from sundog.daemon.monitors.peer_comparison import compare_with_peers
from unit.daemon.monitors import test_health
from virtual.process import run_in_virtual_time

QUICK = Monitor("disk", "disk", (), "", Watch(True, 0, 0), start_wait_s=0)
WHY = MaintenanceRecord("load", "ann", 0, 1)


def world_with(monkeypatch, kind):
    monkeypatch.setattr(
        test_health,
        "GROUPS",
        test_health.GROUPS + f"      port: {{type: tcp, port: 80}}\n      both: {{type: {kind}, of: [page, port]}}\n",
    )
    world = test_health.World()
    world.phase(ACTIVE)
    return world


def test_any_is_bad_when_its_last_member_is_and_members_do_not_act(monkeypatch):
    world = world_with(monkeypatch, "any")
    assert list(world.watched.check_list()["groups"]["web"]["monitors"]) == ["page", "port"]
    world.found("page", "bad", "503")
    world.found("port", "unknown")
    assert world.happened == []
    world.found("port", "bad", "refused")
    world.found("page", "good")
    assert world.happened == [
        ResourceUnhealthy("web", "db", failed_check("page: 503; port: refused", "restart"), "both"),
        ResourceHealthy("web", "db"),
    ]


@pytest.mark.parametrize("frozen", ["web.page", "web.both"])
def test_all_is_bad_with_one_bad_member_once_nothing_is_suspended(monkeypatch, frozen):
    world = world_with(monkeypatch, "all")
    before = world.ledger
    world.ledger = replace(world.ledger, maintenance={record_key(frozen): WHY})
    world.phase(ACTIVE)
    world.found("port", "good")
    world.found("page", "bad", "503")
    assert world.happened == []
    world.ledger = before
    world.phase(ACTIVE)
    assert world.happened == [ResourceUnhealthy("web", "db", failed_check("page: 503", "restart"), "both")]


@pytest.mark.parametrize(
    ("here", "there", "moves"),
    [
        ("bad", "good", True),
        ("bad", "bad", False),
        ("good", "good", False),
        ("bad", "unknown", False),
        ("bad", None, False),
    ],
)
def test_a_silent_target_counts_only_while_another_host_reaches_it(here, there, moves):
    states = {"n1": here, "n2": there}
    reported = []

    async def try_on(group, monitor, nodes):
        return {node: {"state": states[node], "warning": ""} for node in nodes if states[node]}

    def report(found):
        reported.append(found.state)
        return len(reported) < 5

    run_in_virtual_time(compare_with_peers(try_on, "web", QUICK, "n1", ["n2"], CheckResult("bad", "no answer"), report))
    assert ("bad" in reported) == moves


def host_monitor_steps(verdicts, script="", suspended=(), journal=()):
    """Return the steps that a host monitor with `final: reset-host` causes."""

    async def scene():
        told = []
        tasks = []
        reset = asyncio.Event()
        own = HostMonitors(
            asyncio.get_running_loop(),
            lambda: dict.fromkeys(suspended, WHY),
            lambda code, *_, **__: told.append(code),
            lambda work: tasks.append(asyncio.create_task(work)),
            lambda: (told.append("reset"), own.forget(), reset.set()),
        )
        own.recall(journal)
        own.configure((replace(QUICK, steps=Steps(final="reset-host", script=script)),))
        for state in verdicts:
            own.record_result("disk", CheckResult(state, "I/O error"))
        if script:
            await asyncio.wait_for(reset.wait(), 60)
        for _ in range(10):
            await asyncio.sleep(0)  # QUICK has no pause, so each turn of the loop may bring another step
        own.close()
        return [code.removeprefix("HOST-MONITOR-") for code in told]

    return run_in_virtual_time(scene())


def test_bad_host_monitor_runs_its_script_twice_and_then_resets_the_host(tmp_path):
    (tmp_path / "mend").write_text(f"#!/bin/sh\necho $SUNDOG_STEP >> {tmp_path}/steps\n")
    (tmp_path / "mend").chmod(0o755)
    assert host_monitor_steps(["good", "bad"], str(tmp_path / "mend")) == [
        "BAD",
        "SCRIPT",
        "SCRIPT",
        "HOST-RESET",
        "reset",
    ]
    assert (tmp_path / "steps").read_text().split() == ["restart", "restart", "final"]


def test_host_monitor_resets_nothing_if_unverified_or_suspended():
    assert host_monitor_steps(["good", "bad"])[-1] == "reset"
    assert host_monitor_steps(["bad"]) == host_monitor_steps(["good", "bad"], suspended=[record_key()]) == ["BAD"]
    assert host_monitor_steps(["good", "bad"], suspended=[record_key(".disk")]) == []


def test_host_monitor_recovery_is_logged_after_a_coordinator_restart():
    assert host_monitor_steps(["good"], journal=[{"code": "HOST-MONITOR-BAD", "text": "monitor disk: hung"}]) == [
        "GOOD"
    ]


def test_host_monitor_counts_as_bad_until_it_has_a_good_result():
    own = HostMonitors(asyncio.new_event_loop(), dict, lambda *_, **__: None, lambda work: work.close(), lambda: None)
    own.recall([{"code": "HOST-MONITOR-BAD", "text": "monitor disk: hung"}])
    own.configure((QUICK,))
    own.record_result("disk", CheckResult("unknown", "no answer"))
    assert own.failed_monitors == ("disk",)
    own.record_result("disk", CheckResult("good", ""))
    assert own.failed_monitors == ()
    own._loop.close()
