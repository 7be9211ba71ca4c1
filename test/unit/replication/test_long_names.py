"""Names within the manual's limits still fit ZFS while data is kept aside, which lengthens them."""

import re
from pathlib import Path

from simulation.replication.memory_pool import MemoryPool
from simulation.replication.replica_hosts import ROOT, ReplicaHosts

MANUAL = Path(__file__).parents[3] / "docs/reference/replicas.md"
#: ZFS_MAX_DATASET_NAME_LEN, without the terminator.
MAX_LENGTH = 255


def test_the_longest_names_that_the_manual_allows_can_be_kept_aside(monkeypatch):
    limits = re.search(r"datasets under (\d+) characters, .* snapshots under (\d+)", MANUAL.read_text(encoding="utf-8"))
    dataset_limit, snapshot_limit = map(int, limits.groups())
    hosts = ReplicaHosts("illumos")
    first, second = hosts.hosts
    name = f"{ROOT}/".ljust(dataset_limit - 1, "d")
    first.pool.create(name)
    first.pool.snapshot(f"{name}@".ljust(snapshot_limit - 1, "s"))
    lengths = []
    view = MemoryPool.view

    def measure(pool, *arguments):
        lengths.extend(len(f"{each.name}@{one.name}") for each in pool.subtree("tank") for one in each.snapshots)
        return view(pool, *arguments)

    monkeypatch.setattr(MemoryPool, "view", measure)
    hosts.sync()
    first.pool.write(name)
    hosts.fail_over(second)
    hosts.sync()
    assert first.copy.kept
    assert max(lengths) <= MAX_LENGTH
