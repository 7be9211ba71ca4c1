"""The start method and the service pass `may_downgrade` on to the planner, whose steps run on pools in memory."""

from unittest.mock import MagicMock, Mock

import pytest

from simulation.replication.replica_hosts import ROOT, STORE, finish
from simulation.replication.test_replica_troubles import Shop
from simulation.replication.test_standby_snapshots import run_tool
from sundog.config.replica_fields import ReplicatedDataset
from sundog.kinds import Permit
from sundog.replicad.incoming_round import IncomingRound
from sundog.replication import execution, takeover
from sundog.replication.duties import DutyList, decode_message, encode_message
from sundog.resource import zfs_replica


def adapt(host):
    """Return a ZFS adapter that reads the host's pool."""
    zfs = Mock(capabilities=host.view, find_unlisted_clones=host.pool.find_unlisted_clones)
    zfs.read_tree = lambda name: host.view.live if name == ROOT else host.view.store
    return zfs


@pytest.mark.parametrize(
    ("terms", "place"),
    [({"may_downgrade": False}, ROOT), ({"may_downgrade": True}, STORE), ({}, STORE)],
    ids=["upgraded", "mixed", "coordinator of 0.5.0"],
)
def test_takeover_follows_its_permit(monkeypatch, terms, place):
    standby = Shop("illumos").second
    taken = run_tool(standby, "hourly")
    monkeypatch.setattr(takeover, "open_zfs", lambda: adapt(standby))
    monkeypatch.setattr(execution.StepRunner, "run", lambda _, step: standby.pool.apply(step))
    monkeypatch.setattr(execution, "run_step", lambda _, step: standby.pool.apply(step))
    monkeypatch.setattr(takeover, "SpaceReserve", lambda *_: Mock(run=lambda work: work()))
    for name in ("ReceiveGuard", "IntentLogs", "mount_ancestors"):
        monkeypatch.setattr(takeover, name, MagicMock())
    for name in ("replica_inheritance", "replica_pool", "blocked_mounts", "pool_mounting"):
        monkeypatch.setattr(zfs_replica, name, MagicMock())
    monkeypatch.setattr(zfs_replica.zpool, "has_encryption", lambda *_: False)
    terms = {"dataset": ROOT, "was_source": False, "is_original": False, "basis": "", **terms}
    zfs_replica.start(Mock(), zfs_replica.Params(ReplicatedDataset(ROOT)), Permit(2, True, "", {}, terms))
    assert standby.copy.is_source and taken <= standby.guids(place)


@pytest.mark.parametrize(("may_downgrade", "place"), [(False, ROOT), (True, STORE)])
def test_round_follows_the_duty_list(may_downgrade, place):
    shop = Shop("illumos")
    taken = run_tool(shop.second, "hourly")
    finish(shop.take_round())
    duties = decode_message(DutyList, encode_message(DutyList(may_downgrade=may_downgrade)))
    context = Mock(zfs=adapt(shop.second), duties=duties)
    incoming = IncomingRound(context, Mock(dataset=ROOT), Mock(), Mock(), shop.manifest, lambda: False)
    finish(shop.run_plans(shop.second, lambda view, _: incoming._plan_stage(view), shop.manifest))
    assert shop.second.copy.round.guid == shop.manifest.round.guid and taken <= shop.second.guids(place)
