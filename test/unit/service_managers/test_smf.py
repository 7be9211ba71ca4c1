"""SMF as a service manager: the names and states of units, and the commands behind the requests."""

import os
import signal
import subprocess
from pathlib import Path
from typing import Any

import pytest

from sundog.platforms.service_manager import StartRecord
from sundog.service_managers import smf
from sundog.service_managers.smf import SmfServiceManager
from sundog.units import DEGRADED, FAILED, RUNNING, STOPPED, WAITING, Unit, UnitStatus
from unit import scripted

SERVER = Unit("web", "server", "exec")
APP = "svc:/system/sundog/resource/exec:web,server"
DOTTED_APP = "svc:/system/sundog/resource/exec:web.server"


def make_manager(**outputs: str) -> "tuple[SmfServiceManager, scripted.Script]":
    answers = {command: (0, out, "") for command, out in {"svcadm": "", "ctstat": "", **outputs}.items()}
    host, script = scripted.host(**answers)
    return SmfServiceManager(host.run), script


@pytest.mark.parametrize(
    ("columns", "status"),
    [
        ("disabled -", UnitStatus(STOPPED)),
        ("uninitialized -", UnitStatus(STOPPED)),
        ("incomplete -", UnitStatus(STOPPED)),
        ("- -", UnitStatus(STOPPED)),
        ("offline -", UnitStatus(WAITING)),
        ("offline* online", UnitStatus(WAITING, in_transition=True)),
        ("online* disabled", UnitStatus(RUNNING, in_transition=True)),
        ("degraded -", UnitStatus(DEGRADED)),
        ("maintenance -", UnitStatus(FAILED)),
    ],
)
def test_states_of_smf_become_states_of_units(columns: str, status: UnitStatus) -> None:
    manager, _ = make_manager(svcs=f"{columns} {APP}\nonline - svc:/system/sundog/group:web\n")
    assert manager.states() == {SERVER: status, Unit("web"): UnitStatus(RUNNING)}


@pytest.mark.parametrize("name", ["", "svc:/network/ssh:default", "svc:/system/sundog/coordinator:default", DOTTED_APP])
def test_other_names_are_no_units(name: str) -> None:
    assert make_manager()[0].unit_of(name) is None


def test_host_keeps_the_dotted_names_of_the_first_release_even_while_it_has_no_instances(tmp_path: Path) -> None:
    for listed in (f"online - {DOTTED_APP}\ndisabled - {APP}\n", ""):
        manager, script = make_manager(svcs=listed)
        manager.open(str(tmp_path))
        manager.start([SERVER])
        assert script.asked[-1] == f"svcadm enable -t {DOTTED_APP}"
        assert manager.unit_of(DOTTED_APP) == SERVER


def test_running_instance_with_the_other_separator_is_not_hidden() -> None:
    manager, _ = make_manager(svcs=f"online - {DOTTED_APP}\ndisabled - {APP}\n")
    states = dict(manager.states())
    assert states.pop(SERVER) == UnitStatus(STOPPED)
    assert list(states.values()) == [UnitStatus(RUNNING)]


def test_start_record_comes_from_the_restarter() -> None:
    properties = {
        "state": "offline",
        "next_state": "online",
        "auxiliary_state": "restart_request",
        "state_timestamp": "1700000000.5",
        "start_pid": "312",
    }
    listed = "".join(f"{APP}/:properties/restarter/{name} astring {value}\n" for name, value in properties.items())
    assert make_manager(svcprop=listed)[0].read_starts([APP, "svc:/absent:default"]) == {
        APP: StartRecord(
            UnitStatus(WAITING, in_transition=True),
            "312",
            "1700000000.5",
            is_operators_request=True,
            stop_command="restart",
        )
    }


def test_stopped_process_is_continued_if_it_does_not_exit_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """A stop that finishes at once is not delayed by an extra command."""
    monkeypatch.setattr(smf, "_CONTINUE_DELAY_S", 0.1)
    server = subprocess.Popen(["sleep", "1000"])
    manager, script = make_manager(ctstat=scripted.contract(71, APP, server.pid))
    os.kill(server.pid, signal.SIGSTOP)
    os.kill(server.pid, signal.SIGTERM)
    manager.stop((SERVER,))
    assert [line.split()[0] for line in script.asked] == ["svcadm"]
    assert server.wait(10) == -signal.SIGTERM


def test_the_process_of_the_next_start_gets_no_signal(monkeypatch: pytest.MonkeyPatch) -> None:
    timers = []
    monkeypatch.setattr("threading.Timer.start", lambda timer: timers.append(timer))
    monkeypatch.setattr(smf, "_CONTINUE_DELAY_S", 0.0)
    manager, script = make_manager()
    manager.stop((SERVER,))
    manager.start((SERVER,))
    timers.pop().run()
    assert [line.split()[0] for line in script.asked] == ["svcadm", "svcadm"]


ABSENT = (
    1,
    "",
    "svcprop: Couldn't find property group `options_ovr' for instance `svc:/system/svc/restarter:default'.\n",
)


@pytest.mark.parametrize(
    ("for_now", "lasting", "ends"),
    [
        (ABSENT, ABSENT, False),
        ((0, "all\n", ""), (0, "none\n", ""), False),
        ((0, "none\n", ""), ABSENT, True),
        (ABSENT, (0, "svc:/milestone/single-user:default\n", ""), True),
    ],
)
def test_milestone_change_counts_as_disabling_the_coordinator(for_now: Any, lasting: Any, ends: bool) -> None:
    """svc.startd disables the coordinator only after all its dependents have stopped."""
    manager = SmfServiceManager(
        scripted.Script(
            {
                "svcprop -c -p general_ovr/enabled": (0, "true\n", ""),
                "svcprop -c -p options_ovr/milestone": for_now,
                "svcprop -c -p options/milestone": lasting,
            }
        )
    )
    assert manager.is_coordinator_disabled() is ends
