"""What the coordinator makes of the service's reports and of removed replicas, without a cluster."""

import json
from concurrent.futures import Future
from dataclasses import replace
from unittest import mock

import pytest

from sundog.core.ledger.ledger import ONLINE, GroupEntry, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.daemon.replication.service_bridge import ReplicationBridge
from sundog.replication import duties
from sundog.replication.duties import ReleaseStage
from unit.config.test_replicas import SHOP, config, read

DATASET = "tank/shop"


def build_bridge(tmp_path, name):
    daemon = mock.MagicMock()
    daemon.name = name
    daemon.node.ledger = Ledger()
    daemon.loop.time.return_value = 0.0

    bridge = ReplicationBridge(daemon, lambda _: None, str(tmp_path / name))
    bridge.set_orders(mock.Mock(orders=()))
    return daemon, bridge


def test_a_full_copy_is_in_the_journal_once(tmp_path):
    daemon, bridge = build_bridge(tmp_path, "n1")
    for copied in ("", f"{DATASET}/db", f"{DATASET}/db", ""):
        standbys = (duties.StandbyReport("n2", recopied=copied),)
        report = duties.ReplicaReport("shop", DATASET, duties.ReplicaRole.SOURCE, "n1", 4, standbys=standbys)
        bridge.receive_report(json.dumps(duties.encode_message(duties.ServiceReport((report,)))))
    (call,) = daemon.log.call_args_list
    assert call.args[0] == "REPLICA-FULL-COPY" and f"{DATASET}/db" in call.args[2]


def list_stages(daemon, bridge, groups, pool_owner):
    """Let the bridge follow this configuration, and return the stages of the releases that it has begun."""
    daemon.cluster.groups = groups
    entries = {"storage": GroupEntry(state=ONLINE, owner=pool_owner)}
    if "shop" in groups:
        sharer = "n2" if pool_owner == "n1" else "n1"
        entries["shop"] = GroupEntry(replica=ReplicaRecord(DATASET, 5.0, pool_owner, sharers={sharer: pool_owner}))
    daemon.node.ledger = Ledger(groups=entries, config_digest=daemon.cluster.digest)
    bridge._recently_watched.clear()
    bridge._remember_datasets()
    bridge._release_removed()
    return [task.stage for task in bridge.duty_list().tasks]


def test_a_removed_replica_on_a_shared_pool_is_released_wherever_that_pool_is(tmp_path):
    shop = replace(read(config(SHOP)).cluster.groups["shop"], pool_group="storage", pool_nodes=("n1", "n2"))
    storage = mock.Mock(replica=None, pools=("tank",), nodes=("n1", "n2"))
    daemon, bridge = build_bridge(tmp_path, "n2")
    assert list_stages(daemon, bridge, {"storage": storage, "shop": shop}, "n1") == []
    assert list_stages(daemon, bridge, {"storage": storage}, "n1") == []
    assert list_stages(daemon, bridge, {"storage": storage}, "n2") == [ReleaseStage.WATCH]


@pytest.mark.parametrize("name", ["n1", "n2"])
def test_the_release_of_a_replica_on_a_shared_pool_ends(tmp_path, name):
    shop = replace(read(config(SHOP)).cluster.groups["shop"], pool_group="storage", pool_nodes=("n1", "n2"))
    storage = mock.Mock(replica=None, pools=("tank",), nodes=("n1", "n2"))
    daemon, bridge = build_bridge(tmp_path, name)
    daemon.loop.create_future = Future
    list_stages(daemon, bridge, {"storage": storage, "shop": shop}, "n1")
    assert list_stages(daemon, bridge, {"storage": storage}, name)
    results = tuple(duties.TaskResult(task.id) for task in bridge.duty_list().tasks)
    bridge.receive_report(json.dumps(duties.encode_message(duties.ServiceReport(results=results))))
    assert daemon.log.call_args.args[0] == "REPLICA-RELEASED"
    assert list_stages(daemon, bridge, {"storage": storage}, name) == []


def test_a_node_that_leaves_a_group_releases_nothing_on_the_pool_that_the_group_still_uses(tmp_path):
    shop = replace(read(config(SHOP)).cluster.groups["shop"], pool_group="storage", pool_nodes=("n1", "n2"))
    storage = mock.Mock(replica=None, pools=("tank",), nodes=("n1", "n2"))
    daemon, bridge = build_bridge(tmp_path, "n2")
    list_stages(daemon, bridge, {"storage": storage, "shop": shop}, "n1")
    smaller = {"storage": storage, "shop": replace(shop, nodes=("n1",), pool_nodes=("n1",))}
    assert list_stages(daemon, bridge, smaller, "n1") == list_stages(daemon, bridge, smaller, "n2") == []


@pytest.mark.parametrize(("name", "elsewhere"), [("n2", ()), ("n3", (DATASET,))])
def test_the_service_learns_that_other_nodes_share_a_pool_of_the_same_name(tmp_path, name, elsewhere):
    shop = replace(read(config(SHOP)).cluster.groups["shop"], pool_group="storage", pool_nodes=("n1", "n2"))
    daemon, bridge = build_bridge(tmp_path, name)
    daemon.cluster.groups = {"shop": shop}
    assert bridge.duty_list().shared_elsewhere == elsewhere
