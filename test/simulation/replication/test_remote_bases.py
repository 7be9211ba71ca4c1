"""Every copy keeps the bases of a standby that gets few rounds. ReplicaHosts fails on any needless full copy."""

import pytest

from simulation.replication.memory_pool import PLATFORMS
from simulation.replication.replica_hosts import ROOT, ReplicaHosts


def run_rounds(hosts, standby, count):
    for _ in range(count):
        hosts.source.pool.write(f"{ROOT}/db")
        hosts.sync(standby)


@pytest.mark.parametrize("platform", PLATFORMS)
@pytest.mark.parametrize("local_rounds", [0, 5])
@pytest.mark.parametrize("local_failovers", [0, 1, 2])
@pytest.mark.parametrize("has_remote_takeover", [False, True])
def test_no_failover_during_an_outage_costs_a_full_copy(platform, local_rounds, local_failovers, has_remote_takeover):
    hosts = ReplicaHosts(platform, count=3)
    owner, local, remote = hosts.hosts
    for child in ("db", "idle"):
        owner.pool.create(f"{ROOT}/{child}")
    hosts.sync()
    run_rounds(hosts, local, 3)
    run_rounds(hosts, remote, 1)
    run_rounds(hosts, local, local_rounds)
    for _ in range(local_failovers):
        hosts.fail_over(local)
        owner, local = local, owner
        run_rounds(hosts, local, 4)
    if has_remote_takeover:
        hosts.fail_over(remote)
    for standby in hosts.standbys:
        run_rounds(hosts, standby, 3)
    hosts.sync()
    hosts.check_copies_are_equal()
    hosts.check_nothing_is_lost()
