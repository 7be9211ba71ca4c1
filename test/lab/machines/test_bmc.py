"""The lab's management controller, used with real tools: ipmitool over RMCP+, the watchdog, Redfish over HTTPS."""

import json
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from lab.two_hosts import plan, until
from sunlab import bmc
from sunlab.lab import Lab
from sunlab.zones.registry import is_alive

pytestmark = [pytest.mark.lab, pytest.mark.xdist_group("bmc")]
#: A watchdog timeout that leaves enough time to switch the watchdog off, even on a busy machine.
COUNTDOWN_S = 5
IPMI = ["ipmitool", "-I", "lanplus", "-C", "3", "-U", "admin"]


@pytest.fixture(scope="module")
def lab() -> Iterator[Lab]:
    wanted = plan("bmc")
    for number in (1, 2):
        address = {"private": f"192.168.7.10{number}/24"}
        wanted["nodes"][f"n{number}"]["bmc"] = {"address": address, "password": "s3cret"}
    with Lab.up(wanted) as made:
        yield made


def ipmi(lab: Lab, *words: str, password: str = "s3cret", check: bool = True) -> str:
    """Run ipmitool on n1 against the controller of n2, and return its output."""
    result = lab.exec("n1", [*IPMI, "-P", password, "-H", "192.168.7.102", *words], check=check)
    return result.stdout + result.stderr


def redfish(lab: Lab, path: str, *options: str, login: str = "admin:s3cret") -> list[str]:
    """Send a Redfish request from n1 with curl, and return the HTTP status and the body."""
    result = lab.exec(
        "n1", ["curl", "-sk", "-u", login, "-w", "\n%{http_code}", *options, f"https://192.168.7.102{path}"]
    )
    body, _, status = result.stdout.rpartition("\n")
    return [status, body]


def reset(lab: Lab, kind: str) -> list[str]:
    return redfish(
        lab,
        "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset",
        "-H",
        "Content-Type: application/json",
        "-d",
        json.dumps({"ResetType": kind}),
    )


def test_power_off_cuts_the_power_and_the_controller_keeps_running(lab: Lab) -> None:
    assert "System Power         : on" in ipmi(lab, "chassis", "status")
    assert "Down/Off" in ipmi(lab, "chassis", "power", "off")
    assert "n2" not in lab.init_pids()
    assert "Chassis Power is off" in ipmi(lab, "chassis", "power", "status")
    assert "Up/On" in ipmi(lab, "chassis", "power", "on")
    lab.wait_booted("n2")
    assert "Chassis Power is on" in ipmi(lab, "chassis", "power", "status")


@pytest.mark.parametrize("verb", ["reset", "cycle"])
def test_reset_and_cycle_reboot_the_node(lab: Lab, verb: str) -> None:
    before = lab.init_pids()["n2"]
    ipmi(lab, "chassis", "power", verb)
    until(lambda: lab.init_pids().get("n2", before) != before, "the next boot")
    lab.wait_booted("n2")


def test_power_soft_shuts_the_node_down(lab: Lab) -> None:
    ipmi(lab, "chassis", "power", "soft")
    until(lambda: "n2" not in lab.init_pids(), "the node's end", 60)
    lab.boot("n2")
    lab.wait_booted("n2")


@pytest.mark.parametrize(("action", "boots"), [("reset", True), ("poweroff", False), ("cycle", True)])
def test_watchdog_without_keepalives_takes_its_action(lab: Lab, action: str, boots: bool) -> None:
    before = lab.init_pids()["n2"]
    ipmi(lab, "mc", "watchdog", "set", "timeout=1", f"action={action}", "use=sms")
    ipmi(lab, "mc", "watchdog", "reset")
    until(lambda: lab.init_pids().get("n2") != before, "the watchdog")
    if boots:
        until(lambda: "n2" in lab.init_pids(), "the next boot")
    else:
        assert "Chassis Power is off" in ipmi(lab, "chassis", "power", "status")
    assert "Watchdog2" in ipmi(lab, "sel", "list")


def test_a_watchdog_that_is_switched_off_does_nothing(lab: Lab) -> None:
    before = lab.init_pids()["n2"]
    ipmi(lab, "mc", "watchdog", "set", f"timeout={COUNTDOWN_S}", "action=poweroff", "use=sms")
    ipmi(lab, "mc", "watchdog", "reset")
    assert "stopped" in ipmi(lab, "mc", "watchdog", "off")
    time.sleep(COUNTDOWN_S + 1)  # no event is expected, so there is none to wait for
    ipmi(lab, "mc", "watchdog", "set", "timeout=1", "action=none", "use=sms", "nolog")
    assert "No action" in ipmi(lab, "mc", "watchdog", "get")
    assert lab.init_pids()["n2"] == before


def test_a_wrong_password_and_a_pulled_cable_do_nothing(lab: Lab) -> None:
    output = ipmi(lab, "chassis", "power", "off", password="guess", check=False)
    assert "Unable to establish" in output and "n2" in lab.init_pids()
    lab.unplug("n2", "bmc")
    try:
        assert "Unable to establish" in ipmi(lab, "-N", "1", "-R", "1", "chassis", "power", "off", check=False)
    finally:
        lab.plug("n2", "bmc")
    assert "n2" in lab.init_pids()
    assert "on" in ipmi(lab, "chassis", "power", "status")


def test_controller_is_off_when_the_power_cord_is_pulled(lab: Lab) -> None:
    lab.kill("n2", plug=True)
    assert "Unable to establish" in ipmi(lab, "-N", "1", "-R", "1", "chassis", "power", "status", check=False)
    lab.boot("n2")
    assert "Chassis Power is on" in ipmi(lab, "chassis", "power", "status")


def test_redfish_reports_the_power_state_and_resets(lab: Lab) -> None:
    status, body = redfish(lab, "/redfish/v1/Systems")
    member = json.loads(body)["Members"][0]["@odata.id"]
    system = json.loads(redfish(lab, member)[1])
    assert (status, system["PowerState"]) == ("200", "On")
    kinds = system["Actions"]["#ComputerSystem.Reset"]["ResetType@Redfish.AllowableValues"]
    assert {"On", "ForceOff", "ForceRestart", "GracefulShutdown"} <= set(kinds)
    assert reset(lab, "ForceOff")[0] == "204"
    assert "n2" not in lab.init_pids()
    assert json.loads(redfish(lab, member)[1])["PowerState"] == "Off"
    status, body = reset(lab, "ForceRestart")
    assert status == "409" and "the node is off" in body
    assert reset(lab, "On")[0] == "204"
    lab.wait_booted("n2")
    before = lab.init_pids()["n2"]
    assert reset(lab, "ForceRestart")[0] == "204"
    assert lab.init_pids()["n2"] != before


def test_redfish_refuses_wrong_credentials_and_invalid_requests(lab: Lab) -> None:
    assert redfish(lab, "/redfish/v1/Systems/1", login="admin:guess")[0] == "401"
    assert redfish(lab, "/redfish/v1/", login="nobody:x")[0] == "200"
    assert redfish(lab, "/redfish/v1/Systems/2")[0] == "404"
    status, body = reset(lab, "Explode")
    assert status == "400" and "ForceRestart" in body
    assert "n2" in lab.init_pids()


def test_taking_the_lab_down_stops_its_controllers() -> None:
    wanted = {**plan("bmcend"), "nodes": {"n1": {"addresses": {}, "bmc": {"address": {"private": "192.168.7.101/24"}}}}}
    with Lab.up(wanted) as short:
        board = bmc.pid_of(short.places.node("n1"))
        simulators = (short.places.client_cgroup("n1.b") / "cgroup.procs").read_text().split()
        assert board and simulators
    assert not [pid for pid in (board, *simulators) if Path(f"/proc/{pid}/cmdline").exists() and is_alive(int(pid))]
