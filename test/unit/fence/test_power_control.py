"""A power change counts only once the device reports the new state."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.config.sections.fence_agents import Agent
from sundog.fence.manual import Params as Manual
from sundog.fence.parts.device import (
    OFF,
    ON,
    UNKNOWN,
    Device,
    FenceFailed,
    LoginRefused,
    NoAnswer,
)
from sundog.fence.parts.power_control import read_power_state, switch_off, switch_on
from sundog.system.run import CommandNotRun, CommandResult
from unit.fence.test_devices import FakeTool, agent_with


class ScriptedDevice(Device):
    """A node whose power goes off some readings after the request."""

    def __init__(self, states: list[Any], timeout_s: float = 20.0) -> None:
        super().__init__(FenceLevel("manual", Manual(), timeout_s), "n1")
        self.states = states
        self.offs = 0
        self.now = 0.0

    def status(self, patience_s: float) -> str:
        state = self.states.pop(0) if len(self.states) > 1 else self.states[0]
        if isinstance(state, Exception):
            raise state
        return str(state)

    def off(self, patience_s: float) -> None:
        self.offs += 1

    def switch_off(self) -> Any:
        def sleep(for_s: float) -> None:
            self.now += for_s

        return switch_off(self, lambda: self.now, sleep)


def test_a_node_that_is_off_is_left_alone() -> None:
    board = ScriptedDevice([OFF])
    assert not board.switch_off().acted and board.offs == 0


def test_off_proves_nothing_from_a_device_that_reported_a_running_node_as_off() -> None:
    """An agent reports "off" for an outlet that its PDU does not have (fence_apc_snmp)."""
    board = ScriptedDevice([OFF])
    with pytest.raises(FenceFailed, match="n1 as 'off', but also did so while n1 was sending heartbeats; check that"):
        switch_off(board, doubted=True)
    assert board.offs == 0
    assert switch_off(ScriptedDevice([ON, OFF]), doubted=True).acted


class Machine(FakeTool):
    """A virtual machine behind an agent that knows only on and off."""

    def __init__(self, state: str, wakes: bool = True) -> None:
        super().__init__(0)
        self.state = state
        self.wakes = wakes

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        super().__call__(argv, timeout_s=timeout_s, input=input)
        action = (input or "").splitlines()[0].partition("=")[2]
        on = self.state == "running"
        if action == "status":
            return CommandResult(tuple(argv), 0 if on else 2, f"Status: {'ON' if on else 'OFF'}\n", "", False, 0.0)
        if action == "off" and on:  # else: Success: Already OFF
            self.state = "off"
        elif action == "on" and self.wakes:
            self.state = "running"
        return CommandResult(tuple(argv), 0, "", "", False, 0.0)


@pytest.mark.parametrize(
    "agent", ["fence_vmware_rest", "fence_ovm", "fence_nutanix_ahv", "fence_redfish", "fence_cisco_ucs", "fence_amt"]
)
@pytest.mark.parametrize("state", ["suspended", "off"])
def test_a_machine_that_may_be_suspended_is_switched_on_first_and_left_off(
    state: str, agent: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = Machine(state)
    off = switch_off(agent_with(tmp_path, monkeypatch, machine, Agent(agent)))
    assert machine.state == "off" and not off.acted
    asleep = agent_with(tmp_path, monkeypatch, Machine(state, wakes=False), Agent(agent), 0.1)
    pauses: list[float] = []
    with pytest.raises(NoAnswer, match="does not read back 'on'"):
        switch_off(asleep, clock=lambda: sum(pauses), sleep=pauses.append)


def test_power_off_succeeds_when_it_is_read_back() -> None:
    board = ScriptedDevice([ON, ON, UNKNOWN, NoAnswer("busy"), ON, OFF])
    assert board.switch_off().acted and board.offs == 1 and board.now > 0.5


def test_power_off_with_a_lost_reply_may_still_succeed() -> None:
    board = ScriptedDevice([ON, ON, OFF])
    board.off = lambda patience_s: (_ for _ in ()).throw(NoAnswer("reset by peer"))  # type: ignore[method-assign]
    assert board.switch_off().acted
    with pytest.raises(NoAnswer, match="reset by peer"):
        board = ScriptedDevice([ON])
        board.off = lambda patience_s: (_ for _ in ()).throw(NoAnswer("reset by peer"))  # type: ignore[method-assign]
        board.switch_off()


class Cloud(ScriptedDevice):
    """A device that needs most of the timeout for each action."""

    resumes = True

    def __init__(self) -> None:
        super().__init__([OFF])
        self.wanted = OFF
        self.ready_at = 0.0

    def status(self, patience_s: float) -> str:
        return self.wanted if self.now >= self.ready_at else UNKNOWN

    def on(self, patience_s: float) -> None:
        if self.wanted != ON:
            self.wanted, self.ready_at = ON, self.now + 15

    def off(self, patience_s: float) -> None:
        self.wanted, self.ready_at = OFF, self.now + 15


def test_power_on_before_power_off_gets_its_own_timeout() -> None:
    cloud = Cloud()
    assert not cloud.switch_off().acted and cloud.status(1) == OFF and cloud.now >= 30


def test_reading_that_fails_locally_is_repeated() -> None:
    board = ScriptedDevice([ON, CommandNotRun("ipmitool cannot be run: Resource temporarily unavailable"), OFF])
    assert board.switch_off().acted and board.offs == 1


@pytest.mark.parametrize("states", [[ON], [UNKNOWN], [ON, ON, UNKNOWN]])
def test_power_off_fails_if_it_is_never_read_back(states: list[Any]) -> None:
    board = ScriptedDevice(states, 5.0)
    with pytest.raises(NoAnswer, match="'off' within 5 s"):
        board.switch_off()


def test_unreadable_device_gets_no_power_off_request() -> None:
    board = ScriptedDevice([NoAnswer("no route")])
    with pytest.raises(NoAnswer):
        board.switch_off()
    assert board.offs == 0


class ReluctantDevice(ScriptedDevice):
    """A node that is off, and whose BMC refuses or ignores the first power-on requests."""

    def __init__(self, answers: list[Any]) -> None:
        super().__init__([OFF], 5.0)
        self.answers = answers

    def on(self, patience_s: float) -> None:
        answer = self.answers.pop(0) if len(self.answers) > 1 else self.answers[0]
        self.states = [ON if answer == ON else OFF]
        if isinstance(answer, Exception):
            raise answer

    def switch_on(self) -> None:
        def sleep(for_s: float) -> None:
            self.now += for_s

        switch_on(self, lambda: self.now, sleep)


def test_power_on_is_repeated_until_it_is_read_back() -> None:
    board = ReluctantDevice([FenceFailed("not in this state"), "taken", ON])
    board.switch_on()
    assert board.states == [ON] and 0 < board.now < 5


@pytest.mark.parametrize(
    ("answer", "said"), [(FenceFailed("not in this state"), "not in this state"), ("taken", "'on' within 5 s")]
)
def test_power_on_timeout_is_reported_with_the_reason(answer: Any, said: str) -> None:
    board = ReluctantDevice([answer])
    with pytest.raises(FenceFailed, match=said):
        board.switch_on()
    assert 5 <= board.now < 7


def test_refusal_is_ignored_if_the_power_is_already_on() -> None:
    board = ReluctantDevice([FenceFailed("it is on")])
    board.status = lambda patience_s: ON  # type: ignore[method-assign]
    board.switch_on()
    assert board.now == 0


def test_readings_become_rarer() -> None:
    pauses: list[float] = []
    with pytest.raises(NoAnswer):
        switch_off(ScriptedDevice([ON]), lambda: sum(pauses), pauses.append)
    assert pauses[:6] == [0.2, 0.4, 0.8, 1.6, 2, 2] and len(pauses) < 16 and sum(pauses) == pytest.approx(20)


def test_polling_ends_at_a_refused_login() -> None:
    refusal = LoginRefused("wrong password")
    unreadable = ScriptedDevice([refusal, ON])
    unreadable.on = lambda patience_s: None  # type: ignore[method-assign]
    for call in (
        ScriptedDevice([ON, refusal, OFF]).switch_off,
        ReluctantDevice([refusal, ON]).switch_on,
        lambda: switch_on(unreadable),
    ):
        with pytest.raises(LoginRefused):
            call()


@pytest.mark.parametrize(("wait_s", "tested", "acted"), [(30, OFF, True), (3600, OFF, False), (30, ON, False)])
def test_a_retry_remembers_a_recent_power_off_once(wait_s: float, tested: str, acted: bool) -> None:
    board = ScriptedDevice([ON, NoAnswer("busy")])
    with pytest.raises(NoAnswer):
        board.switch_off()
    board.now += wait_s
    board.states = [tested, OFF]
    read_power_state(board)
    assert [board.switch_off().acted, board.switch_off().acted] == [acted, False]


@pytest.mark.parametrize(
    ("agent", "groups_wait"),
    [
        ("fence_virsh", True),
        ("fence_xvm", True),
        ("fence_vbox", True),
        ("fence_vmware_soap", True),
        ("fence_pve", False),
    ],
)
def test_a_guest_is_not_started_if_it_or_its_groups_may_run_elsewhere(
    agent: str, groups_wait: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = Machine("off")
    device = agent_with(tmp_path, monkeypatch, machine, Agent(agent))
    with pytest.raises(FenceFailed, match="suspended or running elsewhere"):
        switch_off(device, groups_wait=groups_wait)
    assert machine.inputs == ["action=status\n"]
    machine.state = "running"
    assert switch_off(device, groups_wait=groups_wait).acted


@pytest.mark.parametrize("reply", [FakeTool(0, "Success: Already OFF\n"), FakeTool(-9, timed_out=True)])
def test_a_guest_that_leaves_before_the_power_off_is_not_fenced(
    reply: FakeTool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    replies = [FakeTool(0, "Status: ON\n"), reply, FakeTool(2, "Status: OFF\n")]
    device = agent_with(
        tmp_path, monkeypatch, lambda *args, **keys: replies.pop(0)(*args, **keys), Agent("fence_virsh")
    )
    for _ in range(2):
        with pytest.raises(FenceFailed):
            switch_off(device)
