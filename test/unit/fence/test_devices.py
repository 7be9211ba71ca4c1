"""Fence devices interpret the output of the real tools."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.config.sections.fence_agents import Agent
from sundog.fence import agent as agents
from sundog.fence.agent import AgentDevice
from sundog.fence.ipmi import IpmiDevice
from sundog.fence.ipmi import Params as Ipmi
from sundog.fence.manual import ManualDevice
from sundog.fence.manual import Params as Manual
from sundog.fence.parts.device import (
    OFF,
    ON,
    UNKNOWN,
    FenceFailed,
    LoginRefused,
    NoAnswer,
    OperatorNeeded,
    read_password,
)
from sundog.fence.parts.power_control import create_device, read_power_state, switch_off
from sundog.fence.redfish import Params as Redfish
from sundog.fence.redfish import RedfishDevice
from sundog.system.run import CommandResult


class FakeTool:
    """Returns the same result for every call, and records the calls."""

    def __init__(self, rc: int, out: str = "", err: str = "", timed_out: bool = False) -> None:
        self.answer = (rc, out, err)
        self.timed_out = timed_out
        self.asked: list[Sequence[str]] = []
        self.inputs: list[str | None] = []

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        self.asked.append(argv)
        self.inputs.append(input)
        return CommandResult(tuple(argv), *self.answer, self.timed_out, timeout_s)


@pytest.fixture
def password(tmp_path: Path) -> str:
    file = tmp_path / "bmc"
    file.touch(0o600)
    file.write_text("s3cret\n")
    return str(file)


@pytest.fixture
def ipmi(password: str, monkeypatch: pytest.MonkeyPatch) -> Callable[[FakeTool], IpmiDevice]:
    monkeypatch.setattr("sundog.solaris.ipmitool._IPMITOOL_PATHS", ("/bin/sh",))
    return lambda tool: IpmiDevice(FenceLevel("ipmi", Ipmi("10.9.0.1", "sundog", password, 3)), "n1", tool)


@pytest.mark.parametrize(
    ("out", "state"),
    [("Chassis Power is on\n", ON), ("Chassis Power is off\n", OFF), ("Chassis Power is unknown\n", UNKNOWN)],
)
def test_ipmi_reads_the_power_state(ipmi: Any, out: str, state: str) -> None:
    assert ipmi(FakeTool(0, out)).status(5) == state


def test_password_is_not_on_the_command_line(ipmi: Any, password: str) -> None:
    tool = FakeTool(0)
    ipmi(tool).off(5)
    assert "s3cret" not in " ".join(tool.asked[0])
    words = list(tool.asked[0])
    assert words[words.index("-f") + 1] == password and words[words.index("-C") + 1] == "3"
    assert words[-3:] == ["chassis", "power", "off"]


@pytest.mark.parametrize(
    ("err", "kind"),
    [
        ("Error: Unable to establish IPMI v2 / RMCP+ session\n", NoAnswer),
        ("> RAKP 2 HMAC is invalid\nError: Unable to establish IPMI v2 / RMCP+ session\n", LoginRefused),
        ("Set Chassis Power Control to Down/Off failed: Command not supported in present state\n", FenceFailed),
    ],
)
def test_ipmitool_failure_becomes_an_error_with_a_remedy(ipmi: Any, err: str, kind: type) -> None:
    with pytest.raises(kind) as raised:
        ipmi(FakeTool(1, "", err)).off(5)
    assert "10.9.0.1" in raised.value.what and raised.value.remedy and raised.value.said


@pytest.mark.parametrize(
    ("err", "what"),
    [
        ("Get Auth Capabilities error\nError: Unable to establish IPMI v2 / RMCP+ session\n", r"does not answer \("),
        ("Error: Unable to establish IPMI v2 / RMCP+ session\n", "does not answer, or refuses the login of sundog "),
        ("Error in open session response message : insufficient resources for session\n", "has no free session"),
        ("RAKP 2 message indicates an error : insufficient resources for session\n", "has no free session"),
        (
            "RAKP 2 message indicates an error : unauthorized name\nError: Unable to establish IPMI v2 / RMCP+ "
            "session\n",
            r"rejects user sundog .* \(output: RAKP 2 message indicates an error : unauthorized name",
        ),
    ],
)
def test_refused_login_is_distinguished_from_no_response(ipmi: Any, err: str, what: str) -> None:
    """ipmitool 1.8.19 with -v, against ipmi_sim. The lines about resources follow its source."""
    tool = FakeTool(1, "", "Loading IANA PEN Registry...\n" + err)
    with pytest.raises(FenceFailed, match=what):
        ipmi(tool).status(5)
    words = list(tool.asked[0])
    assert "-v" in words and words[words.index("-L") + 1] == "OPERATOR"


@pytest.mark.parametrize(
    ("text", "why"),
    [
        (b"a password that is too long\n", "27 bytes, and IPMI takes 20"),
        (b"\xef\xbb\xbfs3cret\r\n", "byte order mark"),
        (b"s3\tcret\n", "has a tab"),
    ],
)
def test_password_that_ipmitool_would_misread_is_reported(ipmi: Any, password: str, text: bytes, why: str) -> None:
    Path(password).write_bytes(text)
    tool = FakeTool(0, "Chassis Power is on\n")
    with pytest.raises(FenceFailed, match=why) as raised:
        ipmi(tool).ready()
    assert "cret" not in str(raised.value) and not tool.asked
    Path(password).write_bytes(b"exactly twenty bytes\r\n")
    assert ipmi(tool).status(5) == ON


def test_hung_tool_counts_as_no_answer(ipmi: Any) -> None:
    with pytest.raises(NoAnswer, match="within 5 s"):
        ipmi(FakeTool(-9, timed_out=True)).status(5)


def test_agent_gets_its_options_on_standard_input(
    password: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "fence_x").touch(0o755)
    monkeypatch.setattr(agents, "AGENT_DIRECTORIES", (str(tmp_path),))
    level = FenceLevel("agent", Agent("fence_x", (("ip", "10.9.0.1"),), password))
    tool = FakeTool(2, "Status: OFF\n")
    assert AgentDevice(level, "n1", tool).status(5) == OFF
    assert list(tool.asked[0]) == [str(tmp_path / "fence_x")]
    assert tool.inputs[0] == "action=status\nip=10.9.0.1\npassword=s3cret\n"
    assert AgentDevice(level, "n1", FakeTool(0)).status(5) == ON
    with pytest.raises(FenceFailed, match="status 1"):
        AgentDevice(level, "n1", FakeTool(1, "", "Failed: no route")).status(5)
    # Exit status 2 means "off" only for the action status. For other actions it is a failure.
    with pytest.raises(FenceFailed):
        AgentDevice(level, "n1", FakeTool(2)).off(5)


@pytest.mark.parametrize(
    ("out", "err"),
    [
        ("", "Failed: Cannot open file /etc/sundog/ibm.key\n"),
        ("usage: fence_x [status|off|on]\n", ""),
        ("Status: ON\n", ""),
    ],
)
def test_agent_that_fails_with_status_2_does_not_count_as_off(
    out: str, err: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "fence_x").touch(0o755)
    monkeypatch.setattr(agents, "AGENT_DIRECTORIES", (str(tmp_path),))
    with pytest.raises(FenceFailed, match="status 2 without 'Status: OFF'") as raised:
        switch_off(AgentDevice(FenceLevel("agent", Agent("fence_x")), "n1", FakeTool(2, out, err)))
    assert raised.value.said == (err or out).strip()


def agent_with(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, tool: Any, agent: Agent, timeout_s: float = 20.0
) -> AgentDevice:
    (tmp_path / agent.agent).touch(0o755)
    monkeypatch.setattr(agents, "AGENT_DIRECTORIES", (str(tmp_path),))
    return AgentDevice(FenceLevel("agent", agent, timeout_s), "n1", tool)


def test_agent_gets_its_secrets_and_its_timeout(password: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tool = FakeTool(0)
    named = Agent("fence_apc_snmp", (("ip", "10.9.0.9"),), secrets=(("community", password),))
    agent_with(tmp_path, monkeypatch, tool, named, 45.0).status(5)
    Path(password).write_text(" s3cret \n")
    agent_with(tmp_path, monkeypatch, tool, named).off(5)
    agent_with(tmp_path, monkeypatch, tool, Agent("fence_apc", (("power-timeout", "30"),)), 45.0).off(5)
    assert tool.inputs == [
        "action=status\nip=10.9.0.9\ncommunity=s3cret\npower_timeout=45\n",
        'action=off\nip=10.9.0.9\ncommunity=" s3cret "\n',
        "action=off\npower-timeout=30\n",
    ]


@pytest.mark.parametrize("agent", [Agent("fence_crosslink"), Agent("fence_azure_arm", (("network-fencing", "1"),))])
def test_unreliable_agent_is_not_run(agent: Agent, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An earlier version accepted the agent, so it may still be in a stored configuration."""
    tool = FakeTool(2, "Status: OFF\n")
    device = agent_with(tmp_path, monkeypatch, tool, agent)
    for call in (device.ready, lambda: switch_off(device), lambda: read_power_state(device)):
        with pytest.raises(FenceFailed, match="replace it with a fence device that cuts the power"):
            call()
    assert not tool.asked


def test_missing_agent_error_lists_the_searched_directories() -> None:
    with pytest.raises(FenceFailed, match="/usr/sbin"):
        AgentDevice(FenceLevel("agent", Agent("fence_nowhere")), "n1").status(5)


def test_unreachable_redfish_service_counts_as_no_answer(password: str) -> None:
    level = FenceLevel("redfish", Redfish("127.0.0.1", "sundog", password, "unchecked", port=1))
    with pytest.raises(NoAnswer, match="127.0.0.1"):
        RedfishDevice(level, "n1").status(2)


@pytest.mark.parametrize(
    ("status", "text", "kind", "word"),
    [
        (401, b"", LoginRefused, "user sundog"),
        (409, b'{"error": "off"}', FenceFailed, "status 409"),
        (200, b"<html>", FenceFailed, "not a JSON object"),
        (200, b"[1]", FenceFailed, "not a JSON object"),
    ],
)
def test_redfish_error_response_becomes_an_error(
    password: str, status: int, text: bytes, kind: type, word: str
) -> None:
    device = RedfishDevice(FenceLevel("redfish", Redfish("10.9.0.1", "sundog", password, "unchecked")), "n1")
    with pytest.raises(kind) as raised:
        device._parse_response("GET", "/redfish/v1/Systems/1", status, text)
    assert word in str(raised.value)


@pytest.mark.parametrize(
    ("said", "state"),
    [
        ({"PowerState": "On"}, ON),
        ({"PowerState": "PoweringOn"}, ON),
        ({"PowerState": "PoweringOff"}, ON),
        ({"PowerState": "Paused"}, ON),
        ({"PowerState": "Off"}, OFF),
        ({"PowerState": None}, UNKNOWN),
        ({}, UNKNOWN),
    ],
)
def test_only_the_redfish_state_off_counts_as_off(
    password: str, monkeypatch: pytest.MonkeyPatch, said: dict[str, Any], state: str
) -> None:
    level = FenceLevel("redfish", Redfish("10.9.0.1", "sundog", password, "unchecked", "/redfish/v1/Systems/1"))
    device = RedfishDevice(level, "n1")
    monkeypatch.setattr(device, "_get", lambda path, until: said)
    assert device.status(5) == state
    if state == UNKNOWN:
        with pytest.raises(FenceFailed, match="redfish 10.9.0.1 does not report whether n1 is on or off; .*'system'"):
            read_power_state(device)
    else:
        assert read_power_state(device) == state


def test_a_password_may_be_saved_with_a_byte_order_mark(password: str) -> None:
    Path(password).write_bytes("\ufeffs3cret\r\n".encode())
    assert read_password(password) == "s3cret"


def test_unusable_password_is_a_device_failure(password: str) -> None:
    assert read_password(password) == "s3cret"
    with pytest.raises(FenceFailed, match="No such file or directory; write the password into it"):
        read_password(password + ".not")


def test_manual_fencing_needs_an_operator_and_never_reports_off() -> None:
    device = create_device(FenceLevel("manual", Manual()), "n1")
    assert isinstance(device, ManualDevice)
    with pytest.raises(OperatorNeeded, match="sundog fence confirm n1"):
        switch_off(device)


def test_each_type_has_its_device(password: str) -> None:
    kinds: dict[str, Any] = {
        "ipmi": Ipmi("10.9.0.1", "x", password),
        "agent": Agent("fence_x"),
        "manual": Manual(),
        "redfish": Redfish("10.9.0.1", "x", password, "unchecked"),
    }
    for kind, params in kinds.items():
        assert create_device(FenceLevel(kind, params), "n1").level.type == kind


def test_the_cipher_that_ipmitool_chose_is_kept(ipmi: Any) -> None:
    tool = FakeTool(0, "Chassis Power is on\n", "Using best available cipher suite 17\n")
    device = ipmi(tool)
    device.params = device.params._replace(cipher=None)
    device.status(5)
    device.status(5)
    assert ["-C 17" in " ".join(argv) for argv in tool.asked] == [False, True]


def test_a_late_reply_is_not_a_refused_login(ipmi: Any) -> None:
    with pytest.raises(NoAnswer):
        ipmi(FakeTool(1, "", "> Error: no response from RAKP 1 message\n> RAKP 2 HMAC is invalid\n")).status(5)
