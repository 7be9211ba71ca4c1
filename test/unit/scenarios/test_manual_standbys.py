"""What an operator sees of a standby that takes over only on request."""

import asyncio
import json

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.config.membership_edits import without_node
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.placement import manual_standbys
from sundog.daemon.replication.accept_replica_loss import without_manual_standbys
from sundog.errors import ConfigProblem, NotPermitted
from sundog.replication.duties import CopyReport, CopyState
from virtual.cluster import run_cluster
from virtual.shapes import SHAPES

pytestmark = pytest.mark.slow

SOURCE = SHAPES["three nodes"].replace("nodes: [n1, n2, n3]", "nodes: [n1, n3]\n    manual_nodes: [n3]")
MOVE = "sundog group move web --node n3"
ONLINE = "sundog group online web --node n3"


def read(source):
    return parse(source, name="cluster.yaml", types=resource.parameters(), files={})


async def settle(cluster):
    await cluster.until(lambda: cluster.is_online("web", "n1"))
    await asyncio.sleep(15)


async def say(cluster, line):
    ran = await cluster["n2"].sundog(*line.split())
    return " ".join((ran.out + ran.err).split())


async def problems(cluster):
    return {one["code"]: one for one in json.loads((await cluster["n2"].sundog("status", "--json")).out)["problems"]}


def test_commands_leave_the_group_and_name_the_request(tmp_path):
    async def scene(cluster):
        await settle(cluster)
        assert not await problems(cluster)
        assert ONLINE in await say(cluster, "simulate --fail n1")
        for line in ("explain web", "group move web", "node drain n1 --reason disk"):
            assert MOVE in await say(cluster, line)
        assert (await cluster["n2"].sundog(*MOVE.split()[1:], "--dry-run")).status == 0
        assert cluster.is_online("web", "n1")
        assert (await cluster["n2"].sundog(*MOVE.split()[1:])).status == 0
        await say(cluster, "group restart web")
        assert cluster.is_online("web", "n3")

    run_cluster(tmp_path, SOURCE, scene)


@pytest.mark.parametrize("end", ["power_off", "disable"])
def test_the_problem_of_a_down_group_names_the_request(tmp_path, end):
    async def scene(cluster):
        await settle(cluster)
        getattr(cluster["n1"], end)()
        await asyncio.sleep(20)
        assert ONLINE in (await problems(cluster))["group-down"]["remedy"]
        assert ONLINE in await say(cluster, "group online web")
        assert (await cluster["n2"].sundog(*ONLINE.split()[1:])).status == 0
        assert cluster.is_online("web", "n3")

    run_cluster(tmp_path, SOURCE, scene)


def test_every_node_knows_the_code_of_a_verdict_whatever_its_wording(tmp_path, monkeypatch):
    monkeypatch.setattr(manual_standbys, "request_objection", lambda _, __, node: "reworded" if node == "n3" else "")

    async def read_codes(machine):
        return (await machine.ask(op="explain", group="web"))["explain"]["verdict_codes"]

    async def scene(cluster):
        await settle(cluster)
        for machine in cluster.machines:
            assert await read_codes(machine) == {"n1": "chosen", "n3": "on-request"}
        cluster["n3"].power_off()
        await asyncio.sleep(20)
        assert await read_codes(cluster["n2"]) == {"n1": "chosen", "n3": "excluded"}

    run_cluster(tmp_path, SOURCE, scene)


def test_the_loss_of_a_manual_standby_is_an_unplanned_problem(tmp_path):
    async def scene(cluster):
        await settle(cluster)
        cluster["n3"].power_off()
        await asyncio.sleep(20)
        found = await problems(cluster)
        assert not found["node-down"]["planned"] and not found["no-standby"]["planned"]

    run_cluster(tmp_path, SOURCE, scene)


def test_a_removed_node_leaves_manual_nodes():
    assert "manual_nodes" not in without_node(SOURCE, "n3")


@pytest.mark.parametrize(("nodes", "problem"), [("[n2]", "n2 is not among"), ("[n1, n3]", "every node of group")])
def test_manual_nodes_are_some_of_the_nodes(nodes, problem):
    with pytest.raises(ConfigProblem, match=problem):
        read(SOURCE.replace("manual_nodes: [n3]", f"manual_nodes: {nodes}"))


def test_a_consent_without_a_node_chooses_no_manual_standby():
    copies = {"n3": CopyReport(CopyState.COMPLETE)}
    with pytest.raises(NotPermitted) as refused:
        without_manual_standbys(read(SOURCE).groups["web"], GroupEntry(owner="n1"), copies)
    assert f"{ONLINE} --accept-loss" in refused.value.remedy


def test_no_remedy_chooses_between_copies_that_may_differ():
    source = SOURCE.replace("nodes: [n1, n3]", "nodes: [n1, n2, n3]").replace("nodes: [n3]", "nodes: [n2, n3]")
    group = read(source).groups["web"]
    copies = {node: CopyReport(CopyState.COMPLETE, int(node[1]), was_source=True) for node in ("n2", "n3")}
    with pytest.raises(NotPermitted) as refused:
        without_manual_standbys(group, GroupEntry(owner="n1"), copies)
    assert "--node NODE --accept-loss" in refused.value.remedy
    for in_step, choice in (((), "--node NODE --accept-loss'"), (("n3",), "--node n3'")):
        entry = GroupEntry(owner="n1", replica=ReplicaRecord("tank/web", 30.0, "n1", in_step=in_step))
        assert manual_standbys.takeover_remedy(group, entry, ["n2", "n3"]).endswith(choice)
