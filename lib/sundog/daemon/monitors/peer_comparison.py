"""Compares a failed monitor with its results on other nodes, before the failure counts.

A ping target or switch that is down for all nodes must not cause a failover. This applies to types with the trait
IS_COMPARED_WITH_PEERS. Standbys are not marked as not ready, so the group still fails over if its host dies.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence

from sundog.config.model import Monitor
from sundog.core.messages.check_result import BAD, GOOD, UNKNOWN, CheckResult
from sundog.json_types import Plain
from sundog.messages import msg

#: Tests a monitor once on some nodes. Takes the group, monitor and nodes, and returns the results of those that
#: replied.
MonitorTester = Callable[[str, Monitor, Sequence[str]], Awaitable[Mapping[str, Plain]]]


def is_better(result: Plain) -> bool:
    """Return whether another node's result is better than a failure.

    An unknown result with a warning counts as better, because the monitor cannot be tested there: a VNIC exists only
    where its group runs.
    """
    return bool(result["state"] == GOOD or (result["state"] == UNKNOWN and result["warning"]))


def _counts_timeouts(monitor: Monitor) -> bool:
    return monitor.watch.on_timeout in ("retry", "recover")


def _is_failure(monitor: Monitor, result: Plain) -> bool:
    if result.get("state") == UNKNOWN and _counts_timeouts(monitor):
        return bool(result.get("took_s", 0.0) >= monitor.watch.within_s)
    return bool(result.get("state") == BAD)


async def compare_with_peers(
    try_on: MonitorTester,
    group: str,
    monitor: Monitor,
    node: str,
    others: Sequence[str],
    failure: CheckResult,
    report: Callable[[CheckResult], bool],
) -> None:
    """Report the failure once another node has a better result, and a warning until then.

    `report` returns whether to continue.
    """
    interim = failure._replace(state=UNKNOWN)
    # Where a timeout counts, a repeated check that hangs would delay recovery beyond the configured time.
    is_confirmed = _counts_timeouts(monitor)
    while report(interim):
        if any(map(is_better, (await try_on(group, monitor, others)).values())):
            # The target may have recovered for all nodes since the last check here.
            if is_confirmed or _is_failure(monitor, (await try_on(group, monitor, [node])).get(node, {})):
                report(failure)
                return
        else:
            interim = interim._replace(
                warning=msg(
                    "{failure}; no other node has a better result, so there is no failover", failure=failure.message
                ),
            )
            report(interim)
        is_confirmed = False
        await asyncio.sleep(monitor.watch.every_s)
