"""Groups keep running through a restart of failfast, and through a failure to create SMF instances."""

import os
from typing import Any

import pytest

from sundog.daemon.config import rollout
from sundog.errors import SundogError
from virtual.three_nodes import ThreeNodes, run_on_three_nodes

pytestmark = pytest.mark.slow

GROUP = "  {name}:\n    nodes: [{nodes}]\n    resources:\n      app: {{type: task, start: /bin/true}}\n"


def test_a_group_that_starts_while_failfast_is_restarted_comes_online(tmp_path: Any) -> None:
    async def scene(cluster: ThreeNodes) -> None:
        one = cluster["n1"]
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n2").state == "online")
        enable = one.smf.start

        away: list[str] = []
        one.failfast.ignores = lambda datagram: bool(away)

        def enabled(units: Any) -> None:
            if units[0].group == "solo":
                away.append("n1")
                cluster.scheduler.call_later(1.3, away.clear)
            enable(units)

        one.smf.start = enabled
        new = cluster.text() + GROUP.format(name="solo", nodes="n1")
        assert (await one.ask(op="apply", source=new, files={}))["ok"]
        await cluster.until(lambda: cluster.owner("solo") == "n1", 10)

    run_on_three_nodes(tmp_path, scene)


def test_group_whose_instances_cannot_be_created_fails_over_to_another_node(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The coordinator restarts in the middle of an apply while another group runs, and svccfg keeps failing."""
    monkeypatch.setattr(rollout, "_MAX_START_DELAY_S", 1.0)

    def fails(_: Any) -> None:
        raise SundogError("svccfg: repository server unavailable")

    async def scene(cluster: ThreeNodes) -> None:
        one, two, three = cluster.machines
        await cluster.until(lambda: cluster.owner() == "n1" and cluster.entry("n2").state == "online")
        new = cluster.text() + GROUP.format(name="db", nodes="n3, n1, n2")
        assert (await one.ask(op="apply", source=new, files={}))["ok"]
        await cluster.until(lambda: cluster.owner("db") == "n3" and one.run.node.ledger.groups["db"].state == "online")
        one.kill()
        os.unlink(os.path.join(one.paths.run, "laid_out"))
        one.smf.define_units = fails
        one.start()
        await cluster.until(lambda: one.run.node.lease_until is not None and two.run.node.leader is not None)
        three.power_off()
        await cluster.until(lambda: cluster.owner("db") == "n2", 15)
        assert cluster.owner() == "n1"

    run_on_three_nodes(tmp_path, scene)
