"""Node removal and size limits, against three complete daemons. A change completes as one version, or is refused."""

import asyncio

import pytest

from sundog.config import size_limits
from sundog.config.membership_edits import without_node
from unit.daemon.config_changes.operator import play  # noqa: F401

pytestmark = pytest.mark.slow


def ledger(cluster):
    return cluster["n3"].run.node.ledger


async def versions(ann):
    return [(one["version"], one["comment"]) for one in (await ann.run_json("rollback", "--list"))["versions"]]


def test_the_coordinator_finishes_a_removal_whose_client_has_gone(play):  # noqa: F811
    async def scene(cluster, ann):
        await cluster.until(lambda: len(ledger(cluster).voters) == 3 and all(ledger(cluster).voters.values()), 30)
        request = asyncio.ensure_future(
            cluster["n3"].ask(op="apply", source=without_node(cluster.text(), "n1"), comment="old")
        )
        await cluster.until(lambda: cluster.owner() != "n1", 30)
        request.cancel()
        await cluster.until(lambda: cluster["n3"].run.daemon.rollout.version == 2, 60)
        assert set(ledger(cluster).members) == set(ledger(cluster).voters) == {"n2", "n3"}
        assert {(one.state, one.owner) for one in ledger(cluster).groups.values()} == {("online", "n2")}
        await cluster.until(lambda: cluster["n3"].run.daemon.rollout.history.versions(2)[-1]["original"], 30)
        assert await versions(ann) == [(1, ""), (2, "old")]
        assert (await ann.run_json("rollback", "--yes"))["restored"] == 1

    play(scene)


def test_a_removal_that_cannot_finish_is_refused_before_anything_moves(play):  # noqa: F811
    async def scene(cluster, ann):
        async def refused(reason):
            before = ledger(cluster).groups
            answer = await cluster["n3"].ask(op="apply", source=without_node(cluster.text(), "n2"))
            assert not answer["ok"] and reason in answer["error"] and answer["remedy"]
            assert ledger(cluster).config_version == 1 and "n2" in ledger(cluster).voters
            assert ledger(cluster).groups == before

        assert (await ann.run_command("node", "drain", "n1", "--reason", "test"))[0] == 0
        await cluster.until(
            lambda: [(one.state, one.owner) for one in ledger(cluster).groups.values()] == [("online", "n2")] * 2, 30
        )
        await refused("no other node can run group web2")
        assert (await ann.run_command("node", "resume", "n1"))[0] == 0
        assert (await ann.run_command("group", "suspend", "web2", "--reason", "test", "--for", "1h"))[0] == 0
        await refused("group web2 is suspended")

    play(scene)


def test_coordinator_refuses_configuration_too_large_for_a_node(play):  # noqa: F811
    size = size_limits.MAX_FILE_BYTES

    async def scene(cluster, ann):
        answer = await cluster["n3"].ask(op="apply", source=cluster.text().ljust(size, "#") + "\n")
        assert not answer["ok"] and "larger than 4 MiB" in answer["error"]
        assert ledger(cluster).config_version == 1

    play(scene)
