"""When a node is fenced, and what waits for that. test/lab/votes/test_fencing.py tests the devices themselves."""

import json

import pytest

from lab.manual import commands
from lab.reusable_site import PATIENCE_S
from sundog.fence.parts.device import Device, NoAnswer
from virtual import threads
from virtual.devices import PowerSwitch
from virtual.site import NET, VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
PASSWORD = "/etc/sundog/bmc"
OTHER = "  other: {nodes: [n2, n3], resources: {server: {type: exec, start: /usr/bin/sleep 100000 &}}}"


def boot_site(folder, fence):
    return VirtualSite(folder, NODES, more=f"{OTHER}\nfence: {json.dumps(fence)}").boot()


def bmc(node):
    return f"172.31.{NET}.{node[1:]}"


def ipmi(node):
    return {
        "type": "ipmi",
        "address": bmc(node),
        "user": "admin",
        "password_file": PASSWORD,
        "cipher": 3,
        "timeout": "10s",
    }


def redfish(node):
    return {
        "type": "redfish",
        "address": bmc(node),
        "user": "admin",
        "password_file": PASSWORD,
        "certificate": "unchecked",
    }


def manual(_):
    return {"type": "manual"}


def fence_section(*levels):
    """Return the section `fence`, with these levels for every node."""
    return {node: [level(node) for level in levels] for node in NODES}


def group_status(site, name):
    """Return the group's status according to n2, or {} if n2 does not answer."""
    return dict(site.status("n2").get("groups", {}).get(name, {}))


def wait_for_failover(site):
    site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n2", "n3"), PATIENCE_S)


def assert_power_cycled(site):
    wait_for_failover(site)
    assert site.lab.init_pids().get("n1") != site.inits["n1"]
    assert [text.endswith(Device.done) for text in site.said("FENCED", "n2", "n3")] == [True], site.said("FENCED")
    site.until("n1 is on again", lambda: site.was_reset("n1"), PATIENCE_S)


@scenario
def test_hanging_bmc_delays_no_other_group_and_the_next_level_fences_the_node(tmp_path, monkeypatch):
    """n1's BMC accepts connections and never responds.

    The group of the frozen n1 waits, while other groups can move.
    """
    disconnected = threads.Event()
    read_status = PowerSwitch.status

    def hang_on_redfish(device, timeout_s):
        if device.level.type == "redfish":
            disconnected.wait(timeout_s)
            raise NoAnswer("the connection was closed", "")
        return read_status(device, timeout_s)

    monkeypatch.setattr(PowerSwitch, "status", hang_on_redfish)
    site = boot_site(tmp_path, {**fence_section(ipmi), "n1": [{**redfish("n1"), "timeout": "5m"}, ipmi("n1")]})
    site.until("the other group is online", lambda: group_status(site, "other").get("state") == "online", PATIENCE_S)
    site.lab.freeze("n1")
    site.until("the fencing of n1 has begun", lambda: site.said("FENCING", "n2", "n3"), PATIENCE_S)
    before = group_status(site, "other")["owner"]
    for _ in range(3):
        site.sh("n3", "sundog group move other")
    assert group_status(site, "other")["owner"] != before
    assert site.status("n2")["lease_s"] and site.status("n3")["lease_s"]
    assert group_status(site, "tcp")["owner"] == "n1" and not site.said("FENCED")
    disconnected.set()
    assert_power_cycled(site)


@scenario
def test_operator_fences_a_node(tmp_path):
    site = boot_site(tmp_path, fence_section(lambda node: {**ipmi(node), "after": "stay-off"}))
    site.led_by_others()
    assert "is being fenced" in site.sh("n3", "sundog fence n1 --yes")
    wait_for_failover(site)
    threads.sleep(2 * site["n1"].reboot_s)
    assert "n1" not in site.lab.init_pids()
    assert site["n2"].is_running and not site["n2"].resets


@scenario
def test_groups_of_an_unplugged_node_wait_until_an_operator_confirms_the_fencing(tmp_path):
    site = boot_site(tmp_path, fence_section(ipmi, manual))
    confirm, remove = (line.replace("n2", "n1") for line in commands("Replace a failed node"))
    assert "still sending heartbeats" in site.run("n2", f"{confirm} --yes").err
    site.lab.kill("n1", plug=True)
    waits = "waits for fencing of n1: ipmi"
    site.until(
        "the status gives the reason for the wait",
        lambda: waits in group_status(site, "tcp").get("why", ""),
        PATIENCE_S,
    )
    assert confirm in site.sh("n2", "sundog explain tcp")
    assert group_status(site, "tcp")["owner"] == "n1"
    # Other groups can still move meanwhile.
    site.sh("n3", "sundog group move other")
    site.sh("n2", f"{confirm} --yes")
    wait_for_failover(site)
    assert "an operator confirmed it" in group_status(site, "tcp")["why"]
    assert site.run("n2", "sundog fence test n1").status == 1
    assert "does not answer" in site.status("n2")["fence"]["n1"][0]["error"]
    assert "nodes removed: n1" in site.sh("n2", remove)
    site.until(
        "n1 is gone from the fence section and from all groups",
        lambda: "n1" not in site.configuration("n2").replace(str(tmp_path), ""),
        PATIENCE_S,
    )
