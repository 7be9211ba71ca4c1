"""When the coordinator starts the method server."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from sundog import resource
from sundog._compat.method_server import starter
from sundog._compat.method_server.control import MethodServerControl
from sundog.config.load import parse
from sundog.core.ledger.ledger import ONLINE, STARTING, STOPPING, GroupEntry
from sundog.daemon.timestamps.node_state_times import NodeTimestamps

CONFIGURATION = """
cluster: c
key_file: /etc/sundog/key
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  web:
    nodes: [n1, n2, n3]
    resources: {data: {type: zpool, pool: tank}, ip: {type: floating-ip, address: 10.0.0.100/24}}
  address: {nodes: [n1, n2], resources: {ip: {type: floating-ip, address: 10.0.0.101/24}}}
  script: {nodes: [n1, n2], resources: {app: {type: exec, start: /opt/start}}}
  far: {nodes: [n2, n3], resources: {data: {type: zpool, pool: far}}}
"""
CLUSTER = parse(CONFIGURATION, name="cluster.yaml", types=resource.parameters(), files={})
NO_GROUPS = SimpleNamespace(groups={})


class Node:
    """The coordinator of n1, which has last heard the other nodes at time 0."""

    def __init__(self, leader: str = "n1", **groups: GroupEntry) -> None:
        self.name = "n1"
        self.cluster = CLUSTER
        self.node = SimpleNamespace(leader=leader, ledger=SimpleNamespace(groups=groups, format=6))
        self.peers = AsyncMock()
        self.now = 0.0
        self.loop = SimpleNamespace(time=lambda: self.now)
        self.node_timestamps = NodeTimestamps(CLUSTER.timing.timeout_s, 0.0)
        for name in "n2", "n3":
            self.node_timestamps.record_heartbeat(name, 0.0)
        self.starts = 0
        self.control = MethodServerControl(self)

    def start_task(self, work) -> None:
        work.close()
        self.starts += 1


@pytest.fixture(autouse=True)
def solaris_host(monkeypatch):
    monkeypatch.setattr(starter, "is_available", lambda: True)
    monkeypatch.setattr(starter, "keep_running", lambda seconds: False)


@pytest.mark.parametrize(
    "group, entry, starts",
    [
        ("web", GroupEntry(STARTING, "n1"), 1),
        ("web", GroupEntry(STOPPING, "n1"), 1),
        ("web", GroupEntry(ONLINE, "n1"), 0),
        ("web", GroupEntry(STARTING, "n2"), 0),
        ("address", GroupEntry(STARTING, "n1"), 0),
        ("address", GroupEntry(STOPPING, "n2", target="n1"), 1),
        ("script", GroupEntry(STOPPING, "n2", target="n1"), 0),
    ],
)
def test_a_ledger_change_starts_a_server_only_where_it_saves_time(group, entry, starts):
    node = Node(**{group: entry})
    node.control.handle_ledger_change(NO_GROUPS)
    assert node.starts == starts


@pytest.mark.parametrize(
    "leader, group, owner, starts",
    [("n1", "web", "n2", 1), ("n2", "web", "n2", 1), ("n3", "web", "n2", 0), ("n1", "far", "n2", 0)],
)
def test_a_silent_owner_starts_one_server_on_its_standby(leader, group, owner, starts):
    node = Node(leader, **{group: GroupEntry(ONLINE, owner)})
    node.control.check_silence(CLUSTER.timing.beat_s)
    assert node.starts == 0
    for node.now in 0.5, 1.9, 60.0:
        node.control.check_silence(node.now)
    assert node.starts == starts


@pytest.mark.parametrize(
    "leader, group, ledger_format, told",
    [("n1", "far", 7, ["n3"]), ("n1", "far", 6, []), ("n2", "far", 7, []), ("n1", "script", 7, [])],
)
def test_the_leader_tells_the_other_standbys_of_a_silent_owner(leader, group, ledger_format, told):
    node = Node(leader, **{group: GroupEntry(ONLINE, "n2")})
    node.node.ledger.format = ledger_format
    node.start_task = asyncio.run
    node.node_timestamps.record_heartbeat("n3", 1.9)
    for _ in range(2):
        node.control.check_silence(1.9)
    request = {"op": "expect-failover", "node": "n2"}
    assert [call.args[:2] for call in node.peers.ask_all.call_args_list] == ([(request, told)] if told else [])


def test_a_standby_that_is_told_of_a_silent_owner_starts_a_server():
    node = Node("n3", web=GroupEntry(ONLINE, "n2"))
    node.control.expect_failover("n3")
    assert node.starts == 0
    node.control.expect_failover("n2")
    assert node.starts == 1


def test_no_server_is_started_while_it_is_turned_off(monkeypatch, tmp_path):
    monkeypatch.setattr(starter, "TURNED_OFF", str(tmp_path / "off"))
    (tmp_path / "off").touch()
    node = Node(web=GroupEntry())
    node.control.handle_request("online", "web")
    assert node.starts == 0
    (tmp_path / "off").unlink()
    node.control.handle_request("online", "web")
    assert node.starts == 1


def test_no_second_server_is_started(monkeypatch):
    node = Node(web=GroupEntry())
    node.control.handle_request("online", "web")
    node.control.handle_request("online", "web")
    assert node.starts == 1
    node.now = 3.0
    monkeypatch.setattr(starter, "keep_running", lambda seconds: True)
    node.control.handle_request("online", "web")
    assert node.starts == 1


@pytest.mark.parametrize("outcome", [GroupEntry(ONLINE, "n2"), GroupEntry(STOPPING, "n2", target="n3"), None])
def test_the_server_stays_only_while_a_group_is_on_its_way(monkeypatch, outcome):
    node = Node(web=GroupEntry(STOPPING, "n2", target="n1"))
    node.control.handle_ledger_change(NO_GROUPS)
    stays = []
    monkeypatch.setattr(starter, "keep_running", stays.append)
    for tick in range(100):
        node.now = tick / 10
        node.control.keep_for_arrivals()
    assert stays == [10.0, 10.0]
    node.now = 20.0
    node.node.ledger.groups = {"web": outcome} if outcome else {}
    node.control.keep_for_arrivals()
    assert len(stays) == 2 and node.starts == 1


def test_the_server_outlasts_slow_checks_before_a_stop(monkeypatch):
    node = Node(web=GroupEntry(STOPPING, "n1"))
    node.control.handle_ledger_change(NO_GROUPS)
    stays = []
    monkeypatch.setattr(starter, "keep_running", stays.append)
    for node.now in 1.0, 6.0, 11.0:
        node.control.keep_for_arrivals()
    assert stays == [10.0] * 3
