"""The everyday tasks of docs/tasks.md, and common mistakes in them, run against three complete daemons."""

import pytest

from sundog.cli.main import run
from unit.daemon.changes.test_commands import play  # noqa: F401  (fixture)
from unit.daemon.test_upkeep import task

pytestmark = pytest.mark.slow


def lines(heading):
    return [words[1:] for words in task(heading) if words[0] == "sundog"]


async def typed(operator, *words, status=0):
    """Run a command, wait until every node has the resulting ledger, and return the output."""
    code, text = await operator.types(*words)
    assert code == status, (words, text)
    nodes = [one.run.node for one in operator.cluster.machines]
    version = max(node.ledger.version for node in nodes)
    await operator.cluster.until(lambda: all(node.ledger.version >= version for node in nodes), 60)
    return " ".join(text.split())


async def done(operator, heading):
    return [await typed(operator, *words) for words in lines(heading)]


async def hosts_are_emptied(cluster, ann):
    for heading in ("Drain a node", "Patch the operating system"):
        await typed(ann, "group", "online", "web", "--node", "n1")
        *previews, drain, resume = lines(heading)
        for preview in previews:
            assert "web would move from n1 to n2" in await typed(ann, *preview)
        assert "n1 is empty" in await typed(ann, *drain) and cluster.owner() == "n2"
        assert "'sundog node resume n1'" in await typed(ann, "group", "move", "web", "--node", "n1", status=1)
        assert "note: node n1 is drained" in await typed(ann, "preflight")
        assert "in service again" in await typed(ann, *resume)


async def groups_are_operated(cluster, ann):
    assert "write --node n2" in await typed(ann, "group", "move", "web", "n2", status=1)
    for heading in ("Switch a group over", "Force a group to stop"):
        await typed(ann, "group", "online", "web", "--node", "n1")
        await done(ann, heading)
        assert cluster.owner() == "n2"
    assert "are cleared" in (await done(ann, "Clear a group's failures"))[0]
    assert "accepts the resource identities" in (await done(ann, "Accept a replaced pool"))[0]
    explained, logged = await done(ann, "Find out why a group is offline")
    assert "n3" in explained and "GROUP-ONLINE" in logged


async def groups_are_paused(cluster, ann):
    for heading in ("Put the cluster into maintenance mode", "Put a group into maintenance mode"):
        suspend, resume = lines(heading)
        await typed(ann, *suspend)
        for refused in ("group move web", "group restart web", "node drain n2 --reason early"):
            text = await typed(ann, *refused.split(), status=1)
            assert f"'sundog {' '.join(resume)}'" in text and "--force" not in text and "--force" not in text
        assert "still on n2, which is drained" in await typed(ann, "status")
        assert suspend[-1] in await typed(ann, "balance")
        await typed(ann, "node", "resume", "n2")
        await typed(ann, *resume)
    await typed(ann, "timeouts", "stretch", 2, "--for", "1h", "web")
    assert "of group web is stretched" in await typed(ann, "timeouts", "reset")
    assert "note" not in await typed(ann, "timeouts", "reset", "web")


async def rules_change(cluster, ann):
    await typed(ann, "group", "online", "web*", "--node", "n2")
    file = cluster.tmp_path / "cluster.yaml"
    file.write_text(cluster.text() + "    apart: [web]\n    after: [web]\n")
    assert "no running group stops" in await typed(ann, "diff", cluster.tmp_path)
    apply, balance = lines("Keep two groups on different nodes")
    await typed(ann, *apply)
    await ann.settled(2)
    assert cluster.owner() == cluster.owner("web2")
    await typed(ann, *balance)
    assert cluster.owner() != cluster.owner("web2")
    epoch = cluster.entry("n3").epoch
    assert "web2 went offline" in (await done(ann, "Stop, start or restart a group"))[0]
    assert cluster.entry("n3").epoch == epoch + 2
    await ann.settled(2)
    assert "copy of configuration 1" in await typed(ann, "rollback")
    await ann.settled(3)
    file.write_text(cluster.text().replace("cluster: ", "cluster: other").replace("n3", "m3"))
    assert "the file is for cluster other" in await typed(ann, *apply, status=1)


async def the_log_tells(cluster, ann):
    asked = (await done(ann, "Review a failover or switchover"))[1]
    assert all(f"asks: {what}" in asked for what in ("drain node n1", "suspend the cluster", "reset timeouts of web"))
    assert "the last 20 matching entries" in await typed(ann, "log", "--code", "ASKED") and "the last" not in asked
    assert "did you mean GROUP-BACK?" in await typed(ann, "log", "--code", "GROUP-BAK")
    assert "written into the journal" in await typed(ann, "log", "web")


async def all_is_shut_down(cluster, ann):
    stop, start = lines("Shut down and restart the cluster")
    await typed(ann, *stop)
    assert not cluster.owner()
    await typed(ann, *start)
    assert cluster.owner()


def test_a_day_of_tasks(play, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sundog.cli.parts.maintenance.QUIET_S", 0.0)

    async def scene(cluster, ann):
        for part in (
            hosts_are_emptied,
            groups_are_operated,
            groups_are_paused,
            rules_change,
            the_log_tells,
            all_is_shut_down,
        ):
            await part(cluster, ann)

    play(166, scene)


@pytest.mark.parametrize(
    "line, said",
    [
        ("drain n1", "'sundog node drain'?"),
        ("move web", "'sundog group move'?"),
        ("stauts", "'sundog status'?"),
        ("node drain n1", "Missing option '--reason'"),
        ("suspend --for 1h30m --reason x", "one number with one unit"),
    ],
)
def test_a_slip_is_answered_with_what_to_type(line, said, tmp_path, capsys):
    assert run(["--control", str(tmp_path / "control"), *line.split()]) == 2
    assert said in capsys.readouterr().err
