"""Node removal and size limits, against three complete daemons. A change completes as one version, or is refused."""

import asyncio

import pytest

from sundog.config import size_limits
from sundog.config.membership_edits import without_node
from sundog.core.ledger import formats
from sundog.daemon.config_changes import node_removal
from unit.core.earlier_leader import forget_requests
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


@pytest.fixture
def earlier_leader(monkeypatch):
    monkeypatch.setattr(formats, "NEWEST", formats.SECOND)
    forget_requests(monkeypatch, "depart", "stay")


def test_under_an_earlier_leader_one_request_removes_a_node_although_its_client_has_gone(play, earlier_leader):  # noqa: F811
    async def scene(cluster, ann):
        await cluster.until(lambda: len(ledger(cluster).voters) == 3 and all(ledger(cluster).voters.values()), 30)
        request = asyncio.ensure_future(cluster["n3"].ask(op="apply", source=without_node(cluster.text(), "n1")))
        await cluster.until(lambda: ledger(cluster).config_version > 1, 30)
        request.cancel()
        await cluster.until(lambda: cluster["n3"].run.daemon.rollout.version == 3, 60)
        assert set(ledger(cluster).members) == set(ledger(cluster).voters) == {"n2", "n3"}

    play(scene)


def test_a_client_that_repeats_its_request_while_a_node_is_leaving_removes_it(play, earlier_leader, monkeypatch):  # noqa: F811
    monkeypatch.setattr(node_removal.RemovalDeadline, "has_passed", lambda self: True)

    async def scene(cluster, ann):
        request = {"op": "apply", "source": without_node(cluster.text(), "n1")}
        answer = await cluster["n3"].ask(**request, base_version=1)
        assert list(answer["leaving"]) == ["n1"] and answer["version"] == 2
        while answer.get("leaving"):
            await asyncio.sleep(0.2)
            answer = await cluster["n3"].ask(**request, base_version=answer["version"])
        assert answer["ok"] and answer["version"] == 3 and set(ledger(cluster).members) == {"n2", "n3"}

    play(lambda cluster, ann: asyncio.wait_for(scene(cluster, ann), 90))


def test_under_an_earlier_leader_a_rollback_skips_the_step_of_a_removal(play, earlier_leader):  # noqa: F811
    async def scene(cluster, ann):
        status, text = await ann.run_command("apply", ann.file(without_node(cluster.text(), "n1")), "--yes")
        assert status == 0 and "no tie-breaker: if n2 or n3 fails" in text and ledger(cluster).config_version == 3
        assert "only a step of the removal of n1" in (await ann.run_json("rollback", 2, "--yes"))["error"]
        assert "earlier version" in (await ann.run_json("node", "replace", "n2", "--no-invite"))["error"]
        assert (await ann.run_json("rollback", "--yes"))["restored"] == 1

    play(scene)


@pytest.mark.parametrize("newest, limit", [(formats.SECOND, "256 KiB"), (formats.NEWEST, "4 MiB")])
def test_coordinator_refuses_configuration_too_large_for_a_node(play, monkeypatch, newest, limit):  # noqa: F811
    monkeypatch.setattr(formats, "NEWEST", newest)
    size = size_limits.EARLIER_FILE_BYTES if newest == formats.SECOND else size_limits.MAX_FILE_BYTES

    async def scene(cluster, ann):
        answer = await cluster["n3"].ask(op="apply", source=cluster.text().ljust(size, "#") + "\n")
        assert not answer["ok"] and f"larger than {limit}" in answer["error"]
        assert ledger(cluster).config_version == 1

    play(scene)
