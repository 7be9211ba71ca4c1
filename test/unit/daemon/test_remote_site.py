"""A node at another site sees neither the main site's disks nor its fence devices."""

import asyncio

import pytest

from sundog.fence.parts.device import NoAnswer
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

pytestmark = pytest.mark.slow

SOURCE = """cluster: shop
nodes:
  n1: {addresses: [192.0.2.1, 203.0.113.1], site: east}
  n2: {addresses: [192.0.2.2, 203.0.113.2], site: east}
  n3: {addresses: [198.51.100.3], site: west, votes: 0}
  n4: {addresses: [198.51.100.4], site: west, votes: 0}
links:
  public: {type: lan, network: [192.0.2.0/24, 198.51.100.0/24]}
  private: {type: lan, network: 203.0.113.0/25}
  pulse: {type: disk, device: /dev/rdsk/c0t6d0s6}
quorum: {holders: {q1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}
groups:
  web: {nodes: [n3, n4], resources: {app: {type: exec, start: /opt/app 0, stop: /opt/app stop}}}
"""
DEVICE = "type: ipmi, user: sundog, password_file: /etc/sundog/bmc"
FENCED = SOURCE + "fence:\n" + "".join(f"  n{n}: [{{address: 203.0.113.20{n}, {DEVICE}}}]\n" for n in range(1, 5))
EAST = ("n1", "n2")
WEST = ("n3", "n4")


def hide_devices_of_other_site(fencer):
    open_device = fencer.open_device

    def open_local_device(level, node):
        if (node in EAST) != (fencer.name in EAST):
            raise NoAnswer("no route to the controller", "")
        return open_device(level, node)

    fencer.open_device = open_local_device


def test_each_site_uses_only_its_own_devices_and_still_fails_over(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n3"))
        for machine in cluster.machines:
            hide_devices_of_other_site(machine.run.daemon.fencer)
        await asyncio.sleep(30)
        assert set(cluster.device("q1").blocks) == set(cluster.device("pulse").blocks) == set(EAST)
        status = cluster["n3"].run.daemon.status()
        assert status["nodes"]["n1"]["site"] == "east" and status["leader"] in EAST
        assert [problem["code"] for problem in status["problems"]] == ["wan-dependent"]  # all votes are in the east
        assert {row["state"] for row in (await cluster["n3"].ask(op="links"))["links"]["links"]} == {"up"}

        stale = {"op": "fence-for-leader", "node": "n3", "boot_id": status["nodes"]["n3"]["boot_id"], "reason": "test"}
        for leader, is_member in ((status["leader"], False), ("n3", True)):
            assert not (await cluster["n4"].ask(**stale, leader=leader, is_member=is_member))["fenced"]
        assert cluster["n3"].has_power

        cluster["n3"].pause()
        await cluster.until(lambda: cluster.entry("n4").owner == "n4")
        assert not any("FENCE-FAILED" in machine.codes() for machine in cluster.machines)

    run_cluster(tmp_path, FENCED, scene)


@pytest.mark.parametrize("device", ["disk, device: /dev/rdsk/c0t5d0s6", "witness, address: 192.0.2.9"])
def test_the_main_site_leads_and_votes_again_after_the_failback(tmp_path, device):
    async def scene(cluster):
        cluster.partition(WEST, ["q1"] if "disk" in device else [])
        await cluster.until(lambda: cluster.is_online("web", "n3") and cluster.is_online("db", "n3"))
        for name in EAST:
            cluster[name].power_off()
        cluster.device("q1").error = "no power"
        await asyncio.sleep(20)
        await cluster["n3"].sundog("quorum", "force", "--yes")
        await cluster.until(lambda: cluster.is_online("web") and cluster["n3"].run.daemon.node.leader)
        resets = [len(cluster[name].resets) for name in WEST]
        cluster.device("q1").repair()
        for name in EAST:
            cluster[name].boot()
        node = cluster["n3"].run.daemon.node
        await cluster.until(lambda: all(node.ledger.members[name].joined for name in EAST))
        await asyncio.sleep(4)
        assert set(WEST) <= set(node.ledger.voters)
        assert (await cluster["n3"].sundog("group", "move", "db", "--node", "n1")).status == 0
        await cluster.until(lambda: node.leader in EAST and set(node.ledger.voters) == {*EAST, "q1"})
        await asyncio.sleep(4)
        assert cluster.is_online("web") and [len(cluster[name].resets) for name in WEST] == resets

    movable = "  db: {nodes: [n3, n1], resources: {app: {type: exec, start: /opt/db, stop: /opt/db stop}}}\n"
    run_cluster(tmp_path, SOURCE.replace("disk, device: /dev/rdsk/c0t5d0s6", device) + movable, scene)


def test_a_site_is_added_while_the_groups_keep_running(tmp_path, monkeypatch):
    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("web") and cluster.is_online("db"))
        monkeypatch.setattr("sundog.cli.local.config_file.DIRECTORY", cluster["n1"].paths.etc)
        before = cluster.entry("n1").epoch
        await cluster["n1"].sundog(
            "node", "add", "n3", "--address", "172.16.1.3/24", "--site", "west", "--link", "public"
        )
        await asyncio.sleep(10)
        assert cluster["n2"].run.daemon.cluster.sites == {"main": EAST, "west": ("n3",)}
        assert cluster.is_online("web") and cluster.entry("n1").epoch == before
        assert not any(machine.resets for machine in cluster.machines)
        assert (await cluster["n2"].ask(op="quorum"))["quorum"]["holders"]["disk1"]["answers"]

    run_cluster(tmp_path, SHAPES["two nodes, a disk and fencing"], scene)
