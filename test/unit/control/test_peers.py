"""Requests between coordinators over authenticated connections."""

import pytest

from sundog import peer_requests
from sundog.config.sections.heartbeat_links import lan_endpoints
from sundog.control.client import Refused
from virtual.three_nodes import run_on_three_nodes

STATUS = {"op": "status"}


def test_coordinator_queries_its_peers_and_learns_why_one_does_not_reply(tmp_path):
    async def scene(cluster):
        await cluster.until(lambda: cluster.owner() == "n1", 30)
        own = cluster["n1"].run.daemon.peers
        answers = await own.ask_all(STATUS, within_s=30)
        assert {node: one["status"]["node"] for node, one in answers.items()} == {"n2": "n2", "n3": "n3"}
        assert (await own.ask_any(STATUS, lambda one: one["status"]["node"] == "n3", 30))[0] == "n3"
        with pytest.raises(Refused, match="n2: there is no group"):
            await own.ask("n2", {"op": "explain", "group": "x"}, 30)
        for local in ("permit", "watch"):
            with pytest.raises(Refused, match="only for local clients"):
                await own.ask("n2", {"op": local, "group": "web"}, 30)
        with pytest.raises(peer_requests.Unreachable, match="another key"):
            await peer_requests.PeerClient.without_heartbeats(own.cluster, "n1", bytes(32), message_ids=False).ask(
                "n2", STATUS, 30
            )

        own._idle.clear()
        cluster["n2"].run.daemon.rollout.server.key = bytes(32)
        cluster["n3"].kill()
        answers = await own.ask_all(STATUS, within_s=30)
        assert [(one["ok"], one["unreachable"]) for one in answers.values()] == [(False, False), (False, True)]
        dead_link_first = [lan_endpoints(own.cluster(), node)["public"] for node in ("n3", "n1")]
        assert (await peer_requests.exchange("n1", dead_link_first, cluster["n1"].run.key, STATUS, 30))["ok"]

    run_on_three_nodes(tmp_path, scene)
