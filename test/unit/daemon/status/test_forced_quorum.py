"""`sundog quorum force` on three complete daemons."""

import re
from types import SimpleNamespace

import pytest

from sundog.cli.parts import forced_quorum
from sundog.config.model import Group, ReplicaSpec
from sundog.control.rights import Denied, Rights, check_permission
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.operations import forced_quorum as operation_forced_quorum
from sundog.errors import NotPermitted
from unit.daemon.config_changes.operator import play  # noqa: F401  (fixture)


def codes(machine):
    return [entry["code"] for entry in machine.run.journal.last(1000)]


async def boot(machine):
    machine.boot()
    await machine.ask(op="status")


@pytest.mark.parametrize(("lost", "outcome"), [("n1", "needs-consent"), ("n3", "starts")])
def test_replicated_group_needs_consent_if_one_of_its_nodes_is_lost(lost, outcome):
    group = Group("db", ("n1", "n2"), (), replica=ReplicaSpec("data", "tank/db", 1.0, 5.0))
    daemon = SimpleNamespace(cluster=SimpleNamespace(groups={"db": group}))
    assert operation_forced_quorum._group_outcomes(daemon, Ledger(), [lost])["db"]["outcome"] == outcome


@pytest.mark.slow
def test_one_node_continues_and_the_majority_returns_with_a_newer_ledger(play):  # noqa: F811
    async def scene(cluster, ann):
        n3 = cluster["n3"]
        status, output = await ann.run_command("quorum", "force", "--yes")
        assert status == 1 and "the cluster has quorum" in output
        assert (await ann.run_command("group", "offline", "web2"))[0] == 0
        n3.power_off()
        assert (await ann.run_command("apply", ann.file(cluster.text() + "# newer\n"), on="n1"))[0] == 0
        for request in ("offline", "online") * 2:
            status, output = await ann.run_command("group", request, "web", on="n1")
            assert status == 0, output
        for name in ("n1", "n2"):
            cluster[name].power_off()
        await boot(n3)

        before = n3.run.node.ledger
        plan = await ann.run_json("quorum", "force", "--dry-run")
        assert (plan["changed"], plan["survivors"], plan["lost_nodes"]) == (False, ["n3"], ["n1", "n2"])
        assert {name: one["outcome"] for name, one in plan["groups"].items()} == {"web": "starts", "web2": "offline"}
        status, output = await ann.run_command("quorum", "force")
        assert status == 1 and "--yes" in output
        assert "but you confirmed" in (await n3.ask(op="quorum-force", lost=["n1"]))["error"]
        assert n3.run.node.ledger is before

        done = await ann.run_json("quorum", "force", "--yes")
        assert (done["ok"], done["changed"], done["leader"]) == (True, True, "n3") and done["risks"]
        await cluster.until(lambda: cluster.owner() == "n3", 60)
        assert {"ASKED", "QUORUM-FORCED"} <= set(codes(n3))
        assert (await ann.run_json("quorum", "status"))["forced"]["absent"] == ["n1", "n2"]

        # The survivor uses the number that the lost side has given to "# newer".
        for text in (cluster.text() + "# forced\n", cluster.text()):
            assert (await ann.run_command("apply", ann.file(text)))[0] == 0
        epoch = cluster.entry("n3").epoch
        cluster["n1"].boot()
        cluster["n2"].boot()
        await cluster.until(
            lambda: (
                len(n3.run.node.ledger.voters) == 3
                and all(one.run.node.cluster.digest == before.config_digest for one in cluster.machines)
            ),
            60,
        )
        assert (cluster.owner(), cluster.entry("n3").epoch, cluster.owner("web2")) == ("n3", epoch, "")
        assert all("QUORUM-SUPERSEDED" in codes(cluster[name]) for name in ("n1", "n2"))
        assert (await cluster["n1"].ask(op="export", version=2))["source"] == cluster.text() + "# forced\n"
        theirs, ours = [(await cluster[name].ask(op="versions"))["versions"] for name in ("n1", "n3")]
        assert [one["digest"] for one in theirs] == [one["digest"] for one in ours]
        (discarded,) = (cluster.tmp_path / "n1/var/configurations").glob("superseded.*/2")
        assert "# newer" in discarded.read_text()

    play(scene)


@pytest.mark.slow
def test_one_command_serves_several_survivors_and_a_lost_node_can_be_removed(play):  # noqa: F811
    async def scene(cluster, ann):
        await cluster.until(
            lambda: (
                all(cluster["n2"].run.node.ledger.voters.values()) and not cluster["n2"].run.node.ledger.next_voters
            ),
            60,
        )
        for machine in cluster.machines:
            machine.power_off()
        (cluster.tmp_path / "n3/var/ledger").unlink()
        for name in ("n2", "n3"):
            await boot(cluster[name])
        done = await ann.run_json("quorum", "force", "--yes")
        assert (done["voters"], done["ledger_of"], done["lost_nodes"]) == (["n2", "n3"], "n2", ["n1"])
        await cluster.until(lambda: cluster.owner() and cluster.owner("web2"), 60)
        assert all("QUORUM-FORCED" in codes(cluster[name]) for name in ("n2", "n3"))
        without = re.sub(r"  n1: .*\n|n1, |, n1", "", cluster.text())
        status, output = await ann.run_command("apply", ann.file(without), "--yes")
        assert status == 0, output
        await cluster.until(lambda: "n1" not in cluster["n3"].run.node.ledger.members, 60)

    play(scene)


@pytest.mark.parametrize(
    "answer",
    [
        {"ok": False, "unreachable": False},
        {"ok": True, "survivor": "ag=="},
    ],
)
def test_survivor_without_a_readable_report_is_refused(answer):
    with pytest.raises(NotPermitted, match="n2 responds, but cannot take part"):
        operation_forced_quorum._unpack_report("n2", answer)


def test_forcing_quorum_requires_the_right_to_configure():
    check_permission("ann", Rights(True, True, True), "quorum-force", {})
    with pytest.raises(Denied):
        check_permission("ann", Rights(True, True), "quorum-force", {})


def test_each_further_risk_is_stated():
    plan = {
        "lost_nodes": ["n1"],
        "detached": [],
        "ledger": 7,
        "config_replaced": False,
        "config_version": 3,
        "redundant_pools": [],
    }
    assert len(forced_quorum.describe_risks(plan)) == 2
    assert "without its coordinator" in forced_quorum.describe_risks({**plan, "detached": ["n1"]})[1]
    assert (
        "mirrors or raidz: data, logs."
        in forced_quorum.describe_risks({**plan, "redundant_pools": ["data", "logs"]})[-1]
    )
    assert "configuration 3" in forced_quorum.describe_risks({**plan, "config_replaced": True})[-1]
    assert "version of Sundog on n1 is unknown" in forced_quorum.describe_risks({**plan, "ledger": 0})[-1]
