"""Storms find nothing wrong with the planner, and they do find each safety rule that is taken out of it."""

import pytest

from simulation.replication.memory_pool import MemoryPool
from simulation.replication.replica_hosts import Violation
from simulation.replication.replica_storm import ReplicaStorm
from sundog.replication.model import Plan, Round, SetProperties
from sundog.replication.planning import arrangement, keeping, names, retention, source, takeover, transfer


@pytest.mark.parametrize("seed", range(36))
def test_no_invariant_is_broken(seed):
    """Every 18 seeds cover each platform with two and three hosts, and with and without encryption."""
    ReplicaStorm(seed).run()


def test_the_standbys_follow_a_destruction_that_promotes_kept_data():
    ReplicaStorm(771181).run()


def serve_whatever_has_arrived(patch):
    def arrange_only_properties(inventory, record, is_takeover):
        plan = arrangement.plan_arrangement(inventory, record, is_takeover=is_takeover)
        return plan if plan.is_last else Plan(is_last=True)

    patch(takeover, "plan_arrangement", arrange_only_properties)


def overwrite_diverged_data(patch):
    patch(transfer, "keep_aside", lambda *arguments: [])


def ignore_snapshots_taken_on_the_standby(patch):
    patch(transfer.RoundTransfer, "_is_foreign", lambda self, snapshot: False)


def order_rounds_by_the_clock(patch):
    def latest_by_clock(view):
        snapshots = filter(names.is_round_snapshot, reversed(view.live.datasets[0].snapshots))
        return max(snapshots, key=lambda each: each.created, default=None)

    build_manifest = source.build_manifest
    patch(source, "latest_round_snapshot", latest_by_clock)
    patch(source, "build_manifest", lambda view, needed, token, holds: build_manifest(view, needed))


def compare_rounds_without_ancestry(patch):
    patch(transfer, "is_proven_ancestor", lambda earlier, manifest: isinstance(earlier, Round))


def mount_at_boot(patch):
    patch(MemoryPool, "reboot", MemoryPool.mount_all)


def leave_kept_data_mountable(patch):
    patch(keeping, "_make_inert", lambda inventory, top: [SetProperties(top, {names.KEPT_PROPERTY: "on"})])


def prune_the_bases_of_standbys(patch):
    patch(retention.SnapshotNeeds, "needed", frozenset())


def prune_users_snapshots(patch):
    patch(source, "is_round_snapshot", lambda snapshot: True)


@pytest.mark.parametrize(
    ("rule", "mutate", "invariants"),
    [
        (1, serve_whatever_has_arrived, {"serves a complete round"}),
        (6, overwrite_diverged_data, {"keeps unsent data", "keeps users' snapshots"}),
        (6, ignore_snapshots_taken_on_the_standby, {"keeps users' snapshots"}),
        (7, order_rounds_by_the_clock, {"converges", "serves a complete round", "a move loses nothing"}),
        (7, compare_rounds_without_ancestry, {"keeps unsent data", "keeps users' snapshots"}),
        (8, mount_at_boot, {"nothing mounts"}),
        (8, leave_kept_data_mountable, {"nothing mounts"}),
        (9, prune_the_bases_of_standbys, {"no needless full copy"}),
        (9, prune_users_snapshots, {"keeps users' snapshots"}),
    ],
)
def test_a_storm_catches_the_mutant_of_a_rule(rule, mutate, invariants, monkeypatch):
    mutate(monkeypatch.setattr)
    with pytest.raises(Violation) as caught:
        for seed in range(18):
            ReplicaStorm(seed).run()
    assert caught.value.invariant in invariants
