"""A ping target or a switch that is down for all hosts must move nothing: the owner asks the others first.

This holds for types with COMPARED. Standbys are not marked unfit, so the group still fails over if its host dies.
"""

import asyncio
from dataclasses import replace
from typing import Awaitable, Callable, Mapping, Sequence

from sundog.config.model import Monitor
from sundog.core.ledger.check_result import BAD, GOOD, UNKNOWN, CheckResult
from sundog.json_types import Plain

#: Tries a monitor once on these hosts: group, monitor, nodes -> the answers of those that gave one.
Try = Callable[[str, Monitor, Sequence[str]], Awaitable[Mapping[str, Plain]]]


def is_better(answer: Plain) -> bool:
    """An unknown with a warning cannot be tried on a standby: a VNIC exists only where its group runs."""
    return bool(answer["state"] == GOOD or (answer["state"] == UNKNOWN and answer["warning"]))


async def compare(
    try_on: Try,
    group: str,
    monitor: Monitor,
    node: str,
    others: Sequence[str],
    found: CheckResult,
    report: Callable[[CheckResult], bool],
) -> None:
    """Report a bad verdict once another host fares better, and a warning until then. `report` says whether to go on."""
    verdict = replace(found, state=UNKNOWN)
    while report(verdict):
        if any(map(is_better, (await try_on(group, monitor, others)).values())):
            # The target may have come back for everybody since the last look here.
            if (await try_on(group, monitor, [node])).get(node, {}).get("state") == BAD:
                report(found)
                return
        else:
            verdict = replace(verdict, warning=f"{found.said}; no other host fares better, so nothing is moved")
            report(verdict)
        await asyncio.sleep(monitor.watch.every_s)
