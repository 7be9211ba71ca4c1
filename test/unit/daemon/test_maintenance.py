"""Maintenance on complete daemons: all nodes obey a request to any one of them, and maintenance expires by itself."""

import asyncio
from typing import Any

import pytest

from sundog.core.messages.frames import LedgerIs
from sundog.daemon.handover import move_groups_at_shutdown
from sundog.net.heartbeat_links import HeartbeatLinks
from virtual.three_nodes import ThreeNodes, run_on_three_nodes, wait_until_online

pytestmark = pytest.mark.slow

AUTHOR_FIELDS = {"reason": "patching", "by": "ann"}


def test_drain_ends_when_its_time_expires(tmp_path: Any) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        await wait_until_online(cluster, "n1")
        three = cluster["n3"]
        await cluster.until(lambda: len(three.run.node.ledger.members) == len(cluster.machines))
        assert (await three.ask(op="maintain", request="suspend", node="n1", for_s=300, **AUTHOR_FIELDS))["ok"]
        await cluster.until(lambda: cluster.owner() == "n2")
        rows = (await cluster["n1"].ask(op="status"))["status"]["maintenance"]
        assert [(row["what"], row["done"], row["by"]) for row in rows] == [("node n1", "drained", "ann")]
        for machine in cluster.machines:
            machine.clock.step(300)
        await cluster.until(lambda: not three.run.node.ledger.maintenance)
        assert cluster.owner() == "n2"

    run_on_three_nodes(tmp_path, scene)


def test_disabled_coordinator_keeps_running_for_a_suspended_group_that_may_fail_over(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(move_groups_at_shutdown, "_FIRST_RETRY_S", 0.3)

    async def scene(cluster: ThreeNodes) -> None:
        one = await wait_until_online(cluster, "n1")
        await cluster.until(lambda: len(cluster["n3"].run.node.ledger.members) == len(cluster.machines))
        assert (await cluster["n3"].ask(op="maintain", request="suspend", for_s=300, fail_over=True, **AUTHOR_FIELDS))[
            "ok"
        ]
        await cluster.until(lambda: bool(one.run.node.ledger.maintenance))
        one.smf.disabled = [True]
        one.terminate()
        await cluster.until(lambda: "END-WAITS" in {entry["code"] for entry in one.run.journal.last(100)})
        assert "web: it is suspended: patching" in (await one.ask(op="status"))["status"]["host"]["coordinator"]
        assert cluster.owner() == "n1" and one.deadline.lease.at is not None
        assert (await cluster["n3"].ask(op="maintain", request="resume"))["ok"]
        await cluster.until(lambda: one.task is not None and one.task.done())
        await cluster.until(lambda: cluster.owner() == "n2")

    run_on_three_nodes(tmp_path, scene)


def test_coordinator_that_has_not_yet_received_a_suspension_does_not_stop_the_group(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As in a script that runs `sundog suspend` on one node, and at once `svcadm disable` on another."""

    async def scene(cluster: ThreeNodes) -> None:
        await wait_until_online(cluster, "n1")
        await cluster.until(lambda: len(cluster["n3"].run.node.ledger.members) == len(cluster.machines))
        leader = cluster[cluster["n3"].run.node.leader]
        owner = cluster["n2" if leader.name == "n1" else "n1"]
        await leader.ask(op="request", request="move", group="web", node=owner.name)
        await cluster.until(
            lambda: (
                cluster.entry(owner.name).is_assigned_to(owner.name, owner.run.boot.boot_id)
                and cluster.entry(owner.name).state == "online"
            )
        )
        send = HeartbeatLinks.send

        def lose_ledgers(lan: HeartbeatLinks, to: str, body: Any) -> None:
            if to != owner.name or not isinstance(body, LedgerIs) or delivers.is_set():
                send(lan, to, body)

        delivers = asyncio.Event()
        monkeypatch.setattr(HeartbeatLinks, "send", lose_ledgers)
        # as if the wait for the owner had timed out
        monkeypatch.setattr("sundog.daemon.operations.suspension_wait._MAX_HEARTBEATS", 0)
        assert (await leader.ask(op="maintain", request="suspend", for_s=300, **AUTHOR_FIELDS))["ok"]
        assert not owner.run.node.ledger.maintenance
        delivers.set()
        owner.smf.disabled = [True]
        owner.terminate()
        await cluster.until(lambda: owner.task is not None and owner.task.done())
        assert owner.runs() and owner.name in leader.run.node.ledger.detached

    run_on_three_nodes(tmp_path, scene)
