"""Warns of a replicated tree that is so large that its rounds may not meet `max_loss`."""

import math

from sundog.config.host_review import ReviewFinding
from sundog.config.model import ReplicaSpec, Timing
from sundog.config.validation_errors import WARNING
from sundog.messages import msg
from sundog.solaris.os_release import UNAME
from sundog.solaris.storage import zfs
from sundog.system.run import CommandNotRun, Run

#: Rules of thumb for a round that carries little data: each dataset is sent, and each snapshot is listed on both hosts.
DATASET_COST_S = 0.05
SNAPSHOT_COST_S = 0.001


def review_size(run: Run, spec: ReplicaSpec, timing: Timing) -> list[ReviewFinding]:
    """Return the warning for `sundog check`. A machine without a copy, such as a workstation, finds nothing."""
    routes = [route for route in (spec.default_route, *spec.routes.values()) if route.max_loss_s]
    counts = _count_tree(run, spec.dataset) if routes else None
    if counts is None:
        return []
    datasets, snapshots = counts
    round_s = datasets * DATASET_COST_S + snapshots * SNAPSHOT_COST_S
    route = min(routes, key=lambda each: each.max_loss_s - timing.smallest_max_loss_s(each.every_s, round_s))
    needed_s = timing.smallest_max_loss_s(route.every_s, round_s)
    if needed_s <= route.max_loss_s:
        return []
    return [
        ReviewFinding(
            "",
            msg(
                "{dataset} has {datasets} datasets and {snapshots} snapshots, so a round may take "
                "{round_s:.1f} s, which is too long for max_loss {max_loss_s:g}s; a standby that lags does not "
                "take over",
                dataset=spec.dataset,
                datasets=datasets,
                snapshots=snapshots,
                round_s=round_s,
                max_loss_s=route.max_loss_s,
            ),
            msg(
                "set max_loss to {needed_s}s or more, destroy old snapshots, "
                "or divide the datasets among several groups",
                needed_s=math.ceil(needed_s),
            ),
            WARNING,
        )
    ]


def _count_tree(run: Run, dataset: str) -> tuple[int, int] | None:
    """Return the numbers of datasets and snapshots in this host's copy."""
    try:
        if run([UNAME, "-s"], timeout_s=zfs.QUERY_TIMEOUT_S).out.strip() != "SunOS":
            return None
        argv = [zfs.ZFS, "list", "-H", "-r", "-t", "filesystem,volume,snapshot", "-o", "name", dataset]
        names = run(argv, timeout_s=zfs.QUERY_TIMEOUT_S).out.splitlines()  # a snapshot may be pruned meanwhile
    except CommandNotRun:
        return None
    snapshots = sum("@" in name for name in names)
    return (len(names) - snapshots, snapshots) if names else None
