"""An operator's commands and alerts while two nodes reach each other only through their quorum device."""

import asyncio

import pytest

from sundog.config.site_loss import forecast_site_losses
from sundog.monitord.health_state import BAD, ProbeResult
from virtual import shapes
from virtual.alerts import ALERTS
from virtual.cluster import run_cluster
from virtual.two_sites import run_on_sites

pytestmark = pytest.mark.slow

NODES = ("n1", "n2")
CAUSE = "only through a quorum device"
PROMPT_S = 10.0
#: Each node is a site, and the witness is at a third.
SITES = """
cluster: shop
timing: {timeout: 4s}
nodes:
  n1: {addresses: [192.0.2.1], site: east}
  n2: {addresses: [198.51.100.2], site: west}
links:
  lan: {type: lan, network: [192.0.2.0/24, 198.51.100.0/24]}
quorum: {holders: {w1: {type: witness, address: 203.0.113.9, site: north}}}
groups:
  web: {nodes: [n1, n2], after: [db], resources: {app: {type: exec, start: /opt/web, stop: /opt/stop}}}
  db: {nodes: [n1, n2], resources: {app: {type: zfs-replica, dataset: tank/db, max_loss: 10s}}}
"""


def play(tmp_path, scene, more="", has_fencing=False):
    """Run the scene after a split. n1 leads and runs web, and n2 runs db."""

    async def split(cluster):
        await cluster.until(lambda: cluster.is_online("web", "n1") and cluster.is_online("db", "n2"), 60)
        await asyncio.sleep(6)
        assert (await cluster["n2"].status())["leader"] == "n1"
        cluster.isolate("n1")
        await asyncio.sleep(4)
        await scene(cluster)
        assert not any(machine.resets for machine in cluster.machines)

    source = shapes.build_source(2, shapes.DISK, has_fencing).replace("    failback: automatic\n", "")
    run_cluster(tmp_path, more + source, split)


async def run(cluster, node, line, status=0):
    """Return the output of a command, which must end promptly."""
    began_at = cluster.scheduler.now
    ran = await cluster[node].sundog(*line.split())
    assert (ran.status, cluster.scheduler.now < began_at + PROMPT_S) == (status, True), (node, line, ran)
    return ran.out + ran.err


async def list_root_causes(machine):
    return [one["code"] for one in (await machine.status())["problems"] if not one["caused_by"]]


def test_both_nodes_report_the_split_as_one_problem(tmp_path):
    async def scene(cluster):
        for wait_s in (0, 35):  # the last reports have expired in the end
            await asyncio.sleep(wait_s)
            for node, other, theirs in (("n1", "n2", "db"), ("n2", "n1", "web")):
                status = await cluster[node].status()
                assert await list_root_causes(cluster[node]) == ["all-links-lost"]
                assert (status["votes"]["missing"], status.get("notices")) == ([], None)  # the votes pass too
                assert status["groups"][theirs]["service"]["state"] == "unknown"
                assert CAUSE in await run(cluster, node, "health", 1)
                assert CAUSE in await run(cluster, node, "quorum status")
                await run(cluster, node, f"simulate --fail {other}")
                await run(cluster, node, "simulate --fail disk1", 1)
        for node in NODES:
            assert cluster[node].codes().count("LINK-LOST") == 2
            assert not any("another link" in entry["text"] for entry in cluster[node].entries)
            rows = (await cluster[node].sundog("link", "list", "--json")).json()["links"]
            assert {row["state"] for row in rows if row["link"] != "disk:disk1"} == {"lost"}
            for line in ("explain web", "explain db", "timeline web", "log", "resource list"):
                await run(cluster, node, line)
        cluster.heal()
        await asyncio.sleep(6)
        assert [await list_root_causes(cluster[node]) for node in NODES] == [[], []]

    play(tmp_path, scene)


@pytest.mark.parametrize("unplugged, sender", (NODES, NODES[::-1]))
def test_node_with_a_network_sends_one_mail(tmp_path, unplugged, sender):
    async def scene(cluster):
        cluster.mailbox.unanswered.add(unplugged)
        await asyncio.sleep(110)
        assert [(mail.sender, CAUSE in mail.message.subject) for mail in cluster.mailbox] == [(sender, True)]

    play(tmp_path, scene, ALERTS)


def test_requests_that_need_the_other_node_are_refused_with_the_cause(tmp_path):
    async def scene(cluster):
        path = tmp_path / "new.yaml"
        path.write_text(cluster.source.replace("/opt/app 0", "/opt/app 1"))
        for node in NODES:
            for line in (f"apply {path} --yes", "group move web", "group move db", "preflight"):
                assert CAUSE in await run(cluster, node, line, 1)
        assert cluster["n1"].run.node.ledger.config_version == 1
        assert [cluster.entry("n1", group).epoch for group in ("web", "db")] == [1, 1]

    play(tmp_path, scene)


def test_requests_that_need_only_the_leader_work_on_both_nodes(tmp_path):
    async def scene(cluster):
        for node, group, other in (("n1", "db", "n2"), ("n2", "web", "n1")):
            await run(cluster, node, f"group restart {group}")
            await run(cluster, node, f"group offline {group}")
            assert not cluster.owner(group)
            await run(cluster, node, f"group online {group} --node {other}")
            await run(cluster, node, f"group move {group} --force")
            assert cluster.owner(group) == node

    play(tmp_path, scene)


def test_drain_stops_nothing_for_a_node_that_cannot_be_checked(tmp_path):
    async def scene(cluster):
        assert CAUSE in await run(cluster, "n2", "node drain n1 --reason test", 1)
        assert (cluster.owner("web"), cluster.entry("n1").epoch) == ("n1", 1)

    play(tmp_path, scene)


def test_operator_fences_the_other_node(tmp_path):
    async def scene(cluster):
        cluster["n2"].reboot_s = 120
        await run(cluster, "n1", "fence off n2 --yes --force")
        await asyncio.sleep(8)
        assert await list_root_causes(cluster["n1"]) == ["node-down"]
        await cluster.until(lambda: cluster.owner("db") == "n1", 40)  # after its long lease

    play(tmp_path, scene, has_fencing=True)


def test_group_that_has_failed_over_to_the_other_node_is_not_called_failed(tmp_path):
    async def scene(cluster):
        cluster["n1"].resource("web", "app").start_error = "it is broken"
        cluster["n1"].check_results["web.page"] = ProbeResult(BAD, "it hangs")
        await cluster.until(lambda: cluster.is_online("web", "n2"), 60)
        status = await cluster["n1"].status()
        assert (status["health"], status["groups"]["web"]["service"]["state"]) == ("degraded", "unknown")
        await asyncio.sleep(20)
        message = [mail.message for mail in cluster.mailbox if mail.sender == "n1" and mail.message.groups][-1]
        assert message.level == "unknown" and "not confirmed to serve: web" in message.subject, message.subject
        cluster.heal()
        await asyncio.sleep(30)
        assert "error" not in {mail.message.severity for mail in cluster.mailbox}
        assert [mail.message for mail in cluster.mailbox if mail.message.key == message.key][-1].resolved

    play(tmp_path, scene, ALERTS)


@pytest.mark.parametrize("node, other", (NODES, NODES[::-1]))
def test_reboot_hands_the_groups_over_and_the_node_joins_again(tmp_path, node, other):
    async def scene(cluster):
        cluster[node].shut_down(is_reboot=True)
        await cluster.until(lambda: cluster.owner("web") == cluster.owner("db") == other, 20)
        await cluster.until(lambda: not cluster[node].is_on, 20)
        await asyncio.sleep(8)
        causes = await list_root_causes(cluster[other])
        assert "node-down" in causes and "all-links-lost" not in causes
        await asyncio.sleep(20)
        assert [(await list_root_causes(cluster[name]))[0] for name in NODES] == ["all-links-lost"] * 2
        cluster.heal()
        await asyncio.sleep(8)
        assert [await list_root_causes(cluster[name]) for name in NODES] == [[], []]
        assert cluster.owner("web") == cluster.owner("db") == other

    play(tmp_path, scene)


def test_cut_wan_with_a_witness_at_a_third_site(tmp_path):
    async def scene(cluster):
        assert "both nodes continue" in forecast_site_losses(cluster.config).wan.text
        await asyncio.sleep(12)
        cluster.isolate("n1")
        await asyncio.sleep(25)
        for node in NODES:
            assert set(await list_root_causes(cluster[node])) - {"monitord-down"} == {"all-links-lost"}
            for line in ("site takeover west --dry-run", "site switchover west --dry-run"):
                assert CAUSE in await run(cluster, node, line, 1)
            assert "no complete copy" not in await run(cluster, node, "health --all", 1)
        assert cluster.owners() == ["n1", "n1"]
        cluster.heal()
        await cluster.until(cluster.is_in_step, 20)

    run_on_sites(tmp_path, scene, SITES)


@pytest.mark.parametrize("quorum", [shapes.DISK, shapes.WITNESS], ids=["disk", "witness"])
def test_split_after_a_forced_quorum_resets_nobody(tmp_path, quorum):
    """The member has begun no ballot since then, so its block is still of the earlier generation."""

    async def scene(cluster):
        await cluster.until(lambda: cluster.is_online("db", "n2"), 60)
        device = cluster.device(next(iter(cluster.config.holders)))
        for machine in cluster.machines:
            machine.power_off()
        device.error = "no such device"
        cluster["n1"].boot()
        await asyncio.sleep(15)
        await run(cluster, "n1", "quorum force --yes")
        device.error = ""
        await cluster.until(lambda: cluster.is_online("web", "n1"), 60)
        cluster["n2"].boot()
        await cluster.until(lambda: cluster.is_online("db", "n2"), 60)
        await asyncio.sleep(6)
        cluster.isolate("n1")
        await asyncio.sleep(12)
        assert not any(machine.resets for machine in cluster.machines)
        assert await list_root_causes(cluster["n2"]) == ["all-links-lost"]

    run_cluster(tmp_path, shapes.build_source(2, quorum), scene)
