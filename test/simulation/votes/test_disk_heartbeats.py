"""Disk heartbeats: a peer's loss and return are logged once, and a node's own disk failure is not blamed on
its peers.
"""

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

from simulation.world import World
from sundog.core.messages.requests import LeaderRequest
from sundog.daemon.status.disk_heartbeats import DiskHeartbeatWatch
from sundog.daemon.status.link_matrix import build_link_matrix
from sundog.errors import NotPermitted


class DiskHeartbeatWorld:
    """A world whose nodes check the disk heartbeats as their coordinators do."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.logged: list[tuple[str, str, str]] = []  # code, reporting node, reported node
        self._pulses: dict[str, DiskHeartbeatWatch] = {}

    def run(self, for_s: float) -> "DiskHeartbeatWorld":
        for _ in range(int(for_s * 10)):
            self.world.run(0.1)
            for key, machine in self.world.machines.items():
                if machine.node is not None:
                    known = self._pulses.get(key)
                    if known is None or known.node is not machine.node:
                        known = self._pulses[key] = DiskHeartbeatWatch(machine.node, self._logger(key))
                    known.check_heartbeats(machine.clock.read(), machine.node.cluster)
        return self

    def _logger(self, key: str):
        def tell(code: str, severity: str, text: str, group: str, node: str) -> None:
            assert "disk:disk1" in text and node in text
            self.logged.append((code, key, node))

        return tell

    def state(self, node: str, peer: str, link: str = "disk:disk1") -> str:
        machine = self.world.machines[node]
        assert machine.node is not None
        return machine.node.link_states(machine.clock.read(), peer).get(link, "")

    def silent(self, node: str) -> dict[str, float]:
        """Return the disk links that the node's heartbeats report as lost."""
        machine = self.world.machines[node]
        assert machine.node is not None
        said = machine.node.links.silent_links(machine.clock.read())
        return {way: for_s for way, for_s in said.items() if "disk:" in way}

    def rows(self, node: str, link: str = "disk:disk1") -> dict[str, tuple[str, int | None]]:
        """Return the rows of `sundog link list` on this node: "TO FROM" -> state, and whole seconds of silence."""
        machine = self.world.machines[node]
        known = machine.node
        assert known is not None

        async def request(query: LeaderRequest) -> Any:
            if known.leader is None:
                raise NotPermitted("no quorum")
            return vars(self.world.await_reply(machine.request(query)).findings)

        daemon: Any = SimpleNamespace(
            node=known,
            name=node,
            cluster=known.cluster,
            request=request,
            loop=SimpleNamespace(time=machine.clock.read),
            members=lambda: [name for name, member in known.ledger.members.items() if member.joined],
        )
        told = asyncio.run(build_link_matrix(daemon))["links"]
        return {
            f"{one['to']} {one['from']}": (one["state"], one["for_s"] and int(one["for_s"]))
            for one in told
            if one["link"] == link
        }


def two(seed: int = 3) -> DiskHeartbeatWorld:
    watched = DiskHeartbeatWorld(World(seed=seed).nodes("n1", "n2").disk("disk1").group("web", on="n1").settle())
    return watched.run(10)


def without_a_leader() -> DiskHeartbeatWorld:
    """Return a cluster in which two of five nodes are up and reach the partition."""
    watched = DiskHeartbeatWorld(World(seed=4).nodes("n1", "n2", "n3", "n4", "n5").disk("disk1").settle().run(10)).run(
        10
    )
    for key in ("n3", "n4", "n5"):
        watched.world.power_off(key)
    return watched.run(30)


def never_seen() -> DiskHeartbeatWorld:
    """Return a cluster in which n2 has had no path to the partition since it was switched on."""
    world = World(seed=5).nodes("n1", "n2").disk("disk1").group("web", on="n1").build()
    world.partitions["disk1"].unreachable.add("n2")
    return DiskHeartbeatWorld(world.settle()).run(30)


def test_nothing_is_logged_in_a_healthy_cluster() -> None:
    watched = two().run(60)
    assert watched.logged == []
    assert (watched.state("n1", "n2"), watched.state("n2", "n1")) == ("up", "up")
    assert watched.silent("n1") == watched.silent("n2") == {}


def test_peer_logs_a_nodes_loss_of_its_disk_and_the_return_once_each() -> None:
    watched = two()
    watched.world.partitions["disk1"].unreachable.add("n1")
    watched.run(30)
    assert watched.logged == [("LINK-LOST", "n2", "n1")]
    assert watched.state("n2", "n1") == "lost"
    assert watched.silent("n2")["n1/disk:disk1"] > 20
    watched.world.heal()
    watched.run(20)
    assert watched.logged[1:] == [("LINK-BACK", "n2", "n1")]
    assert (watched.state("n1", "n2"), watched.silent("n1"), watched.silent("n2")) == ("up", {}, {})


def test_node_that_lost_its_own_disk_shows_peers_as_lost_but_logs_none() -> None:
    watched = two()
    watched.world.partitions["disk1"].unreachable.add("n1")
    watched.run(30)
    assert not any(who == "n1" for _, who, _ in watched.logged)
    assert watched.state("n1", "n2") == "lost"
    assert watched.silent("n1")["n2/disk:disk1"] > 20


def test_disk_that_fails_or_hangs_for_all_nodes_is_not_logged_as_a_lost_peer() -> None:
    for fault in ("failing", "hung"):
        watched = two()
        setattr(watched.world.partitions["disk1"], fault, 1.0)
        watched.run(30)
        watched.world.heal()
        watched.run(30)
        assert watched.logged == [], fault
        assert watched.state("n1", "n2") == watched.state("n2", "n1") == "up"


def test_node_that_dies_and_returns_is_not_logged_as_a_lost_disk_heartbeat() -> None:
    watched = two()
    watched.world.power_off("n2")
    watched.run(20)
    assert watched.logged == []
    assert watched.state("n1", "n2") == "down"
    watched.world.boot("n2")
    watched.run(60)
    assert watched.logged == []
    assert watched.state("n1", "n2") == "up"


def test_node_that_never_wrote_a_disk_heartbeat_is_logged_as_never_heard() -> None:
    watched = never_seen()
    assert watched.logged == [("LINK-LOST", "n1", "n2")]
    assert watched.silent("n1") == {"n2/disk:disk1": -1.0}


def test_no_disk_heartbeat_is_missed_without_quorum_and_leases() -> None:
    watched = without_a_leader()
    assert all(one.node is None or one.node.leader is None for one in watched.world.machines.values())
    assert watched.state("n1", "n2", "link0") == "up"
    assert watched.logged == []


def test_partition_removed_from_the_configuration_is_no_longer_checked() -> None:
    watched = two()
    watched.world.partitions["disk1"].unreachable.add("n1")
    watched.run(20)
    machine = watched.world.machines["n2"]
    assert machine.node is not None
    watched._pulses["n2"].check_heartbeats(machine.clock.read() + 10, replace(machine.node.cluster, holders={}))
    assert watched.silent("n2") == {}


def test_the_matrix_has_every_partition_as_each_node_sees_it() -> None:
    world = World(seed=6).nodes("n1", "n2", "n3").disk("disk1").group("web", on="n1").settle()
    watched = DiskHeartbeatWorld(world).run(10)
    ways = [f"{to} {peer}" for to in world.machines for peer in world.machines if to != peer]
    for node in world.machines:
        assert watched.rows(node) == dict.fromkeys(ways, ("up", None))
        assert set(watched.rows(node, "link0")) == set(ways)
    world.partitions["disk1"].unreachable.add("n3")
    watched.run(20)
    for node in world.machines:
        rows = watched.rows(node)
        assert {way for way, (state, _) in rows.items() if state == "lost"} == {way for way in ways if "n3" in way}
        assert all((for_s or 0) >= 15 for state, for_s in rows.values() if state == "lost")
    world.heal()
    watched.run(20)
    world.power_off("n2")
    watched.run(20)
    for node in ("n1", "n3"):
        rows = watched.rows(node)
        assert rows[f"{node} n2"][0] == "down"
        assert rows["n2 n1"] == rows["n2 n3"] == ("unknown", None)
        assert rows["n1 n3"] == rows["n3 n1"] == ("up", None)


def test_matrix_shows_disk_heartbeats_as_unknown_without_quorum() -> None:
    watched = without_a_leader()
    assert watched.rows("n1", "link0")["n1 n2"] == ("up", None)
    assert watched.rows("n1")["n1 n2"] == ("unknown", None)


def test_disk_heartbeat_that_was_never_seen_is_shown_as_never_on_every_node() -> None:
    watched = never_seen()
    for node in ("n1", "n2"):
        assert watched.rows(node)["n1 n2"] == ("never", None)
