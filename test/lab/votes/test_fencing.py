"""Power fencing through the lab's BMCs with ipmitool, Redfish and a ClusterLabs agent."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from lab.chaos_site import journal
from lab.reusable_site import PATIENCE_S, LabCache, ReusableSite
from lab.site import layout
from sundog.fence.parts.device import Device
from sunlab.host_python import DISTRIBUTION_PYTHON

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("fencing")]

NODES = ("n1", "n2", "n3")
NET = 87
PASSWORD = "/etc/sundog/bmc"
INTERFACES = ("net0", "net1", "net2")
#: The group tcp fails to stop on a node that has this file. A reboot removes it.
STUCK = "/tmp/stuck"
AGENT = "/usr/sbin/fence_ipmilan"
DEBIAN_LIBRARIES = Path("/usr/lib/python3/dist-packages")


def bmc(node: str) -> str:
    return f"172.31.{NET}.{node[1:]}"


def ipmi(node: str) -> dict[str, Any]:
    return {
        "type": "ipmi",
        "address": bmc(node),
        "user": "admin",
        "password_file": PASSWORD,
        "cipher": 3,
        "timeout": "10s",
    }


def redfish(node: str) -> dict[str, Any]:
    return {
        "type": "redfish",
        "address": bmc(node),
        "user": "admin",
        "password_file": PASSWORD,
        "certificate": "unchecked",
    }


def agent(node: str) -> dict[str, Any]:
    options = {"ip": bmc(node), "username": "admin", "lanplus": "1", "cipher": "3"}
    return {"type": "agent", "agent": "fence_ipmilan", "options": options, "password_file": PASSWORD, "timeout": "30s"}


def manual(_: str) -> dict[str, Any]:
    return {"type": "manual"}


def fence_section(*levels: Any) -> dict[str, list[dict[str, Any]]]:
    """Return the section `fence`, with these levels for every node."""
    return {node: [level(node) for level in levels] for node in NODES}


def write_lab_files(folder: Path) -> Path:
    """Write the files of a lab of three nodes with BMCs on a separate network, and a second group."""
    file = layout(folder, "fen", NET, NODES)
    lab = json.loads(file.read_text())
    lab["networks"]["admin"] = {"subnet": f"172.31.{NET}.0/24"}
    for node in NODES:
        lab["nodes"][node]["addresses"]["admin"] = f"172.31.{NET}.10{node[1:]}/24"
        lab["nodes"][node]["bmc"] = {"address": {"admin": f"{bmc(node)}/24"}, "password": "s3cret"}
    lab["nodes"]["n3"]["bmc"]["driver"] = True  # only n3's device can be verified; the others' leases are awaited
    (folder / "bmc").write_text("s3cret\n")
    lab["files"][PASSWORD] = {"from": "bmc", "mode": "0600"}
    # Nodes do not have Debian's Python libraries, so the agents get the ones they import in their own directory.
    for pattern in ("pexpect/*.py", "ptyprocess/*.py", "pycurl.*.so"):
        for path in DEBIAN_LIBRARIES.glob(pattern):
            lab["files"][f"/usr/share/fence/{path.relative_to(DEBIAN_LIBRARIES)}"] = str(path)
    script = Path(AGENT).read_text().replace("/usr/bin/python3", DISTRIBUTION_PYTHON, 1)  # pycurl is built for that
    (folder / "agent").write_text(script)
    lab["files"][AGENT] = {"from": "agent", "mode": "0755"}
    file.write_text(json.dumps(lab))
    cluster = yaml.safe_load((folder / "cluster.yaml").read_text())
    cluster["fence"] = fence_section(ipmi, manual)
    cluster["groups"]["tcp"]["resources"]["latch"] = {
        "type": "exec",
        "oneshot": True,
        "start": "/usr/bin/true",
        "stop": f"/usr/bin/test ! -f {STUCK}",
        "on_unproven_stop": "reset",
    }
    cluster["groups"]["other"] = {
        "nodes": ["n2", "n3"],
        "resources": {"server": {"type": "exec", "start": "/usr/bin/sleep 100000 &"}},
    }
    # JSON is YAML too.
    (folder / "cluster.yaml").write_text(json.dumps(cluster))
    return file


@pytest.fixture
def site(keeper: LabCache) -> ReusableSite:
    return keeper.site(write_lab_files, ReusableSite)


def wait_for_failover(site: ReusableSite) -> None:
    site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n2", "n3"), PATIENCE_S)


def assert_power_cycled(site: ReusableSite, proofs: tuple[str, ...] = (Device.done,)) -> None:
    wait_for_failover(site)
    assert site.lab.init_pids().get("n1") != site.inits["n1"]
    assert [text.endswith(proofs) for text in site.said("FENCED", "n2", "n3")] == [True], site.said("FENCED")
    site.until("n1 is on again", lambda: site.was_reset("n1"), PATIENCE_S)


def fence_device_states(site: ReusableSite) -> list[str]:
    return [one["state"] for one in json.loads(site.sh("n2", "sundog fence test n1 --json"))["n1"]]


def test_password_file_that_others_can_read_is_refused_with_a_syslog_warning(site: ReusableSite) -> None:
    site.configure(fence=fence_section(ipmi, manual))
    site.sh("n2", f"chmod 644 {PASSWORD}")
    assert f"chmod 600 {PASSWORD}" in site.sh("n2", "sundog fence test n1; true")
    find_warning = r"grep 'sundog: \[ID 702911 daemon\.warning\] FENCE-UNREACHABLE .*chmod 600' /var/adm/messages"
    site.until("syslog has the warning", lambda: site.sh("n2", find_warning, check=False))
    assert f"chmod 600 {PASSWORD}" in site.sh("n2", "sundog check /etc/sundog/cluster.yaml --here; true")
    site.sh("n2", f"chmod 600 {PASSWORD}")
    assert fence_device_states(site) == ["on", "operator"]


@pytest.mark.parametrize("level", [redfish, agent], ids=["redfish", "agent"])
def test_hanging_node_is_fenced_by_its_peer_and_its_groups_fail_over(site: ReusableSite, level: Any) -> None:
    site.configure(fence=fence_section(level, manual))
    assert fence_device_states(site) == ["on", "operator"]
    # A frozen host cannot reset itself, so only its BMC can stop it.
    site.lab.freeze("n1")
    assert_power_cycled(site)


def test_a_node_without_networks_is_off_before_its_groups_start(site: ReusableSite) -> None:
    site.configure(fence=fence_section(ipmi))
    for interface in INTERFACES:
        site.lab.unplug("n1", interface)
    # The node also resets itself. If the BMC is queried during the reset, it reports that the power is off.
    assert_power_cycled(site, (Device.done, Device.found))
    for interface in INTERFACES:
        site.lab.plug("n1", interface)


def test_groups_of_a_host_that_reads_off_do_not_wait_for_its_lease(site: ReusableSite) -> None:
    """The lease is made long, so that a busy machine reads the power well within it."""
    site.configure(fence=fence_section(lambda node: {**ipmi(node), "timeout": "30s", "early_failover": True}))
    for node in ("n1", "n2"):
        site.until(f"{node} has verified n3's device", lambda node=node: site.said("FENCE-VERIFIED", node), PATIENCE_S)
    assert all(" of n3 " in text for text in site.said("FENCE-VERIFIED"))
    notes = site.sh("n2", "sundog fence list 2>&1")
    assert "of n3 need not wait for its lease" in notes and "of n1 will wait for its lease" in notes
    site.sh("n2", "sundog group move tcp --node n3")
    site.sh("n2", "sundog timeouts stretch 4 --for 10m")
    try:
        site.lab.kill("n3")
        site.until("the group is online elsewhere", lambda: site.owner("n2") in ("n1", "n2"), PATIENCE_S)
        proof = f"ipmi {bmc('n3')} reports that the power is off"
        assert [proof in text for text in site.said("NODE-DOWN", "n1", "n2")] == [True]
        assert proof in site.sh("n2", "sundog explain tcp")
        lost = site.status(site.status("n2")["leader"])["nodes"]["n3"]
        assert lost["state"] == "out" and "up" not in lost["links"].values()
        assert not site.said("FENCING") and "n3" not in site.lab.init_pids()
    finally:
        site.sh("n2", "sundog timeouts reset")


def test_a_node_that_announces_its_reset_is_down_before_its_lease_ends(site: ReusableSite) -> None:
    """n1 has no fence device, which the leader would use at once after a failed stop."""
    site.configure(fence={node: [ipmi(node)] for node in ("n2", "n3")})
    site.led_by_others()
    leader = site.status("n2")["leader"]
    site.sh("n1", f"touch {STUCK}")
    site.sh("n2", "sundog group move tcp --force --no-wait")
    wait_for_failover(site)
    assert ["n1 announced that it resets itself" in text for text in site.said("NODE-DOWN", leader)] == [True]
    steps = ["SELF-FENCING", "NODE-DOWN", "TAKEOVER"]
    entries = [entry for node in ("n1", leader) for entry in journal(site.lab, node) if entry["at"] >= site.began_at]
    codes = [entry["code"] for entry in sorted(entries, key=lambda entry: entry["at"]) if entry["code"] in steps]
    assert list(dict.fromkeys(codes)) == steps
    assert site.lab.init_pids().get("n1") != site.inits["n1"]


def test_bmc_that_does_not_answer_fails_its_test(site: ReusableSite) -> None:
    site.configure(fence=fence_section(ipmi, manual))
    site.lab.unplug("n1", "bmc")
    site.sh("n2", "sundog fence test n1; test $? = 1")
    assert " not answer " in site.status("n2")["fence"]["n1"][0]["error"]
    site.lab.plug("n1", "bmc")
