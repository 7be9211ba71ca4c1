"""Is a group healthy, by its owner's status? Pure."""

from typing import Any, Iterator, Mapping, NamedTuple

from sundog.config.model import Group
from sundog.core.cause.legacy import is_unverified
from sundog.core.group import recovery
from sundog.core.ledger.check_result import BAD, GOOD, UNKNOWN
from sundog.daemon.groups.findings import MAINTENANCE, ONLINE
from sundog.daemon.monitors.verdicts import OFF, WAITING

#: What a server may take to come up unless its resource says more, and the longest wait for a check's first turn.
COMES_UP_S = 60.0
#: A new monitor fails when it has had its tries, or has found nothing good for so long.
_NEW_MONITOR_S = 20.0

#: A group in the status of its owner.
Seen = Mapping[str, Any]


class Health(NamedTuple):
    """`failure`: why it is not healthy. `pending`: what has yet to show that it is. Both empty: it is healthy."""

    failure: str = ""
    pending: str = ""


def is_healthy(seen: Seen) -> bool:
    """Before a change: all of it runs, and no check has failed."""
    return all(state == ONLINE for state in seen.get("resources", {}).values()) and all(
        row["state"] != BAD for _, row in _checks(seen)
    )


def inconclusive(seen: Seen) -> set[str]:
    """The checks that cannot tell. If they could not before a change, that says nothing of the change."""
    return {name for name, row in _checks(seen) if row["state"] == UNKNOWN}


def judge(group: Group, seen: Seen, online_s: float, has_started: bool, ignored: set[str]) -> Health:
    """After a change. `online_s`: since all its resources are online. `has_started`: some of them for this change."""
    states = seen.get("resources", {})
    broken = [name for name, state in states.items() if state == MAINTENANCE]
    if broken:
        return Health(failure=f"{', '.join(broken)} does not start")
    found = [
        _judge_check(group, name, row, online_s, has_started)
        for name, row in _checks(seen)
        if row["state"] == BAD or row["state"] not in (GOOD, OFF) and name not in ignored
    ]
    pending: list[str] = [f"{name} is {state}" for name, state in states.items() if state != ONLINE]
    pending += [one.pending for one in found if one.pending]
    return Health("; ".join(one.failure for one in found if one.failure), ", ".join(pending))


def _checks(seen: Seen) -> Iterator[tuple[str, Seen]]:
    """Those whose verdict counts."""
    yield from seen.get("watch", {}).items()
    yield from ((name, row) for name, row in seen.get("monitors", {}).items() if row.get("acts", True))


def _judge_check(group: Group, name: str, row: Seen, online_s: float, has_started: bool) -> Health:
    monitor = next((one for one in group.monitors if one.name == name), None)
    resource = next((one for one in group.resources if one.name == (monitor.resource if monitor else name)), None)
    if resource is None:
        return Health()  # of a later configuration
    check = f"monitor {name}" if monitor else f"the health check of {name}"
    failed = Health(failure=f"{check} fails: {row['said'] or 'it has no result'}")
    if row["state"] == BAD:
        return failed
    if row["state"] == WAITING:
        # With a remark no sundog-monitord runs. A check that is made rarely must not hold up the command.
        is_rare = (monitor or resource).watch.every_s > COMES_UP_S
        if row["said"] or is_rare and online_s >= COMES_UP_S:
            return Health()
    if monitor is not None and is_unverified(row):
        tries_s = min((monitor.tries - 1) * monitor.watch.every_s, _NEW_MONITOR_S)
        if row["for_s"] >= tries_s and (not has_started or online_s >= monitor.start_wait_s):
            return failed
    if online_s >= COMES_UP_S + recovery.shown_within_s(group, resource):
        return failed
    return Health(pending=f"{check} has no good result yet")
