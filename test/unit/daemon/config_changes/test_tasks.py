"""The everyday tasks of the guides, and common mistakes in them, run against three complete daemons."""

import pytest

from sundog.cli.main import run
from unit.daemon.config_changes.operator import play  # noqa: F401  (fixture)
from unit.daemon.test_live_changes import documented_commands

pytestmark = pytest.mark.slow


def task_commands(heading):
    return [words[1:] for words in documented_commands(heading) if words[0] == "sundog"]


async def run_and_sync(operator, *words, status=0):
    """Run a command, wait until every node has the resulting ledger, and return the output."""
    code, text = await operator.run_command(*words)
    assert code == status, (words, text)
    nodes = [one.run.node for one in operator.cluster.machines]
    version = max(node.ledger.version for node in nodes)
    await operator.cluster.until(lambda: all(node.ledger.version >= version for node in nodes), 60)
    return " ".join(text.split())


async def run_task(operator, heading):
    return [await run_and_sync(operator, *words) for words in task_commands(heading)]


async def drain_nodes(cluster, ann):
    await run_and_sync(ann, "group", "online", "web", "--node", "n1")
    *previews, drain, resume = task_commands("Drain a node")
    for preview in previews:
        assert "web would move from n1 to n2" in await run_and_sync(ann, *preview)
    text = await run_and_sync(ann, *drain)
    assert "n1 is empty" in text and "n1 is safe to switch off" in text and cluster.owner() == "n2"
    assert "'sundog node resume n1'" in await run_and_sync(ann, "group", "move", "web", "--node", "n1", status=1)
    assert "note: node n1 is drained" in await run_and_sync(ann, "preflight")
    assert "in service again" in await run_and_sync(ann, *resume)


async def operate_groups(cluster, ann):
    assert "write --node n2" in await run_and_sync(ann, "group", "move", "web", "n2", status=1)
    for heading in ("Switch a group over", "Force a group to stop"):
        await run_and_sync(ann, "group", "online", "web", "--node", "n1")
        await run_task(ann, heading)
        assert cluster.owner() == "n2"
    assert "are cleared" in (await run_task(ann, "Clear a group's failures"))[0]
    assert "accepts the resource identities" in (await run_task(ann, "Accept a replaced pool"))[0]
    explained, logged = await run_task(ann, "A group stays offline")
    assert "n3" in explained and "GROUP-ONLINE" in logged


async def suspend_groups(cluster, ann):
    for heading in ("Put the cluster into maintenance mode", "Put a group into maintenance mode"):
        suspend, resume = task_commands(heading)
        await run_and_sync(ann, *suspend)
        for refused in ("group move web", "group restart web", "node drain n2 --reason early"):
            text = await run_and_sync(ann, *refused.split(), status=1)
            assert f"'sundog {' '.join(resume)}'" in text and "--force" not in text and "--force" not in text
        text = await run_and_sync(ann, "status")
        assert "still on n2, which is being drained" in text and "node n2 is being drained" in text
        # After a few seconds, the status also gives the reason why n2 is no standby for web2.
        assert "is drained" not in text.replace("no ready standby: n2 (it is drained:", "")
        assert suspend[-1] in await run_and_sync(ann, "balance")
        await run_and_sync(ann, "node", "resume", "n2")
        await run_and_sync(ann, *resume)
    await run_and_sync(ann, "timeouts", "stretch", 2, "--for", "1h", "web")
    assert "of group web is multiplied by 2" in await run_and_sync(ann, "timeouts", "reset")
    assert "note" not in await run_and_sync(ann, "timeouts", "reset", "web")


async def change_placement_rules(cluster, ann):
    await run_and_sync(ann, "group", "online", "web*", "--node", "n2")
    file = cluster.tmp_path / "cluster.yaml"
    file.write_text(cluster.text() + "    apart: [web]\n    after: [web]\n")
    assert "no running group stops" in await run_and_sync(ann, "diff", cluster.tmp_path)
    apply, balance = task_commands("Keep two groups on different nodes")
    await run_and_sync(ann, *apply)
    await ann.wait_for_version(2)
    assert cluster.owner() == cluster.owner("web2")
    await run_and_sync(ann, *balance)
    assert cluster.owner() != cluster.owner("web2")
    epoch = cluster.entry("n3").epoch
    assert "web2 went offline" in (await run_task(ann, "Stop, start or restart a group"))[0]
    assert cluster.entry("n3").epoch == epoch + 2
    await ann.wait_for_version(2)
    assert "copy of configuration 1" in await run_and_sync(ann, "rollback")
    await ann.wait_for_version(3)
    file.write_text(cluster.text().replace("cluster: ", "cluster: other").replace("n3", "m3"))
    assert "the file is for cluster other" in await run_and_sync(ann, *apply, status=1)


async def read_log(cluster, ann):
    asked = (await run_task(ann, "Review a failover or switchover"))[1]
    assert all(f"asks: {what}" in asked for what in ("drain node n1", "suspend the cluster", "reset timeouts of web"))
    assert (
        "the last 20 matching entries" in await run_and_sync(ann, "log", "--code", "ASKED") and "the last" not in asked
    )
    assert "did you mean GROUP-BACK?" in await run_and_sync(ann, "log", "--code", "GROUP-BAK")
    assert "written into the journal" in await run_and_sync(ann, "log", "web")


async def stop_and_start_cluster(cluster, ann):
    stop, start = task_commands("Shut down and restart the cluster")
    await run_and_sync(ann, *stop)
    assert not cluster.owner()
    await run_and_sync(ann, *start)
    assert cluster.owner()


def test_documented_tasks_work_in_sequence(play, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sundog.cli.parts.maintenance.QUIET_S", 0.0)

    async def scene(cluster, ann):
        for part in (
            drain_nodes,
            operate_groups,
            suspend_groups,
            change_placement_rules,
            read_log,
            stop_and_start_cluster,
        ):
            await part(cluster, ann)

    play(scene)


@pytest.mark.parametrize(
    "line, said",
    [
        ("drain n1", "'sundog node drain'?"),
        ("move web", "'sundog group move'?"),
        ("stauts", "'sundog status'?"),
        ("node drain n1", "--reason"),
        ("suspend --for 1h30m --reason x", "one number with one unit"),
    ],
)
def test_mistyped_command_gets_suggestion(line, said, tmp_path, capsys):
    assert run(["--control", str(tmp_path / "control"), *line.split()]) == 2
    assert said in capsys.readouterr().err
