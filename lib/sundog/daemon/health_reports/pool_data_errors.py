"""Monitors this host's shared pools and pools of replicas for permanent data errors, and a standby's for lost disks.

The errors are only reported. A failover would take a shared pool's damage along, and most of its data is still served.
The preflight of a replica keeps its group off a damaged standby.
"""

import asyncio
import contextlib
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import partial

from sundog.config.model import Cluster
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.health.problem import Problem
from sundog.messages import msg
from sundog.replication.damage import is_damage_accepted, is_damaged_standby, rebuild_command
from sundog.solaris.storage.data_errors import list_errors
from sundog.solaris.storage.pool_status import PoolStatus, read_unhealthy_pools
from sundog.solaris.storage.zpool import QUERY_TIMEOUT_S
from sundog.system.run import Run

CHECK_INTERVAL_S = 30.0
#: The groups whose standby copies on a pool may be affected, and for each whether an operator has accepted that.
DamagedStandbys = Mapping[str, bool]


class DataErrorMonitor:
    """`active` returns the groups that run on this node."""

    def __init__(self, node: str, cluster: Callable[[], Cluster], active: Callable[[], Collection[str]]) -> None:
        self._node = node
        self._cluster = cluster
        self._active = active
        self._damaged: dict[str, DamagedStandbys] = {}
        self._degraded: set[str] = set()

    async def watch(self, run: Run | None) -> None:
        """Run one command at a time for all pools. If it fails or hangs, the last result stays.

        `run` is None on a host without ZFS.
        """
        while run is not None:
            await sleep_aligned(CHECK_INTERVAL_S)
            if not self._groups_by_pool():
                self._damaged = {}
                continue
            with contextlib.suppress(SundogError, OSError, MemoryError):
                find = partial(examine_pools, run, self._local_replicas(), self._damaged)
                self._damaged, self._degraded = await in_thread(asyncio.get_running_loop(), find)

    def _groups_by_pool(self) -> dict[str, str]:
        active = self._active()
        groups: dict[str, str] = {}
        for group in self._cluster().groups.values():
            if group.name in active:
                groups.update(dict.fromkeys(group.pools, group.name))
            if group.replica is not None and self._node in group.nodes:
                groups.setdefault(group.replica.dataset.partition("/")[0], group.name)
        return groups

    def _local_replicas(self) -> dict[str, str]:
        groups = self._cluster().groups.values()
        return {each.name: each.replica.dataset for each in groups if each.replica and self._node in each.nodes}

    def unready_groups(self) -> tuple[str, ...]:
        """Return the groups that a damaged copy keeps off this node."""
        return tuple(
            group for found in self._damaged.values() for group, is_accepted in found.items() if not is_accepted
        )

    def problems(self) -> Iterator[Problem]:
        groups = self._groups_by_pool() if self._damaged or self._degraded else {}
        for pool, group in groups.items():
            if pool in self._damaged:
                yield describe_damage(self._node, pool, group, self._damaged[pool])
            if pool in self._degraded and group not in self._active():  # an owner's health check reports it
                yield Problem(
                    "standby-pool-degraded",
                    pool,
                    self._node,
                    msg("pool {pool} on standby {node} has a disk that does not work", pool=pool, node=self._node),
                    msg("reconnect or replace the device; see 'zpool status {pool}'", pool=pool),
                    group,
                )


def examine_pools(
    run: Run, replicas: Mapping[str, str], last: Mapping[str, DamagedStandbys]
) -> tuple[dict[str, DamagedStandbys], set[str]]:
    """Return the result of `find_damage`, and the pools with a disk that does not work."""
    pools = read_unhealthy_pools(run, QUERY_TIMEOUT_S)
    degraded = {pool for pool, status in pools.items() if any(row.state != "ONLINE" for row in status.devices)}
    return _select_damaged(run, pools, replicas, last), degraded


def _select_damaged(
    run: Run, pools: Mapping[str, PoolStatus], replicas: Mapping[str, str], last: Mapping[str, DamagedStandbys]
) -> dict[str, DamagedStandbys]:
    return {
        pool: _find_standbys(
            run, pool, {group: top for group, top in replicas.items() if top.startswith(f"{pool}/")}, last.get(pool, {})
        )
        for pool, status in pools.items()
        if status.has_data_errors
    }


def _find_standbys(run: Run, pool: str, replicas: Mapping[str, str], last: DamagedStandbys) -> DamagedStandbys:
    try:
        errors = list_errors(run, pool) if replicas else []
        return {
            group: is_damage_accepted(run, top)
            for group, top in replicas.items()
            if is_damaged_standby(run, top, errors)
        }
    except SundogError:
        # Without a last result, the pool's errors are still reported, with the general advice.
        return {group: is_accepted for group, is_accepted in last.items() if group in replicas}


def describe_damage(node: str, pool: str, group: str, standby_groups: Collection[str]) -> Problem:
    commands = " && ".join(rebuild_command(each, node) for each in standby_groups)
    return Problem(
        "pool-data-errors",
        pool,
        node,
        msg("pool {pool} of group {group} has permanent data errors on {node}", pool=pool, group=group, node=node),
        msg(
            "run '{commands}', then let 'zpool scrub {pool}' finish twice on {node}",
            commands=commands,
            pool=pool,
            node=node,
        )
        if commands
        else msg(
            "restore or remove what 'zpool status -v {pool}' lists on {node}, then let 'zpool scrub {pool}' "
            "finish twice",
            pool=pool,
            node=node,
        ),
        group,
    )
