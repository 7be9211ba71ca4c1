"""The rule for retries: limits protect a service that runs, and never keep a dead one down.

`recovery.restarts` and `recovery.moves` decide when recovery escalates. Whatever is attempted beyond them is a retry.
A limit of 0 forbids its retries, and a written `final` forbids both kinds.

The owner retries each failed resource (core/recovery/_resource_history.py). The further steps depend on whether a
move would interrupt anybody (`has_working_part`):

* While an application serves, the group moves once, and then stays (core/lead/_used_moves.py).
* While nothing serves, the leader tries every node in rounds (core/recovery/_rounds.py).

The pauses double from FIRST_PAUSE_S to LONGEST_PAUSE_S. A pause counts from the beginning of an attempt, so a slow
attempt does not lengthen the time until the next. Only a server that runs but fails its check gets longer pauses,
because it may be slow, or the check may be wrong, unless it is known to start quickly (start_speed.py).

The pauses are in memory, and times are seconds on one node's clock. A new leader or coordinator begins with the
shortest pause.
"""

from collections.abc import Collection

from sundog.config.model import Group, Resource, Steps

FIRST_PAUSE_S = 5.0
#: This leaves a third of a minute for the start, and for the groups that wait for it.
LONGEST_PAUSE_S = 40.0
#: The longest pause between retries that harm other groups, or that stop a server which still runs.
DAY_S = 86400.0
#: A resource or group that has worked for this long has recovered, so its next failure is a new one.
STABLE_S = 60.0
NEVER = float("-inf")

#: The values of `GroupReport.outage`. Local recovery has failed, and either no application of the group runs, or one
#: may still serve.
DOWN = "down"
IMPAIRED = "impaired"
_FORGET_S = 300.0


class Pauses:
    """The pauses between the retries of one resource or group. Each retry doubles the pause, up to `longest_s`."""

    def __init__(self, first_s: float = FIRST_PAUSE_S, longest_s: float = LONGEST_PAUSE_S, retries: int = 0) -> None:
        self._first_s = first_s
        self._longest_s = longest_s
        self._retries = retries
        self._began_at = NEVER

    @property
    def length_s(self) -> float:
        return min(self._first_s * 2.0 ** min(self._retries, 20), self._longest_s)

    def record_retry(self, now: float) -> None:
        """Count a retry. The pauses begin anew if the last one was long ago."""
        is_consecutive = now < self._began_at + max(_FORGET_S, 2 * self._longest_s)
        self._retries = self._retries + 1 if is_consecutive else 1
        self._began_at = now

    def is_due(self, now: float, failed_at: float = NEVER) -> bool:
        """The rest after a failure lets the leader move the group first, and lets commands report the failure."""
        return now >= max(self._began_at + self.length_s, failed_at + FIRST_PAUSE_S)


def pause_s(retries: int, longest_s: float = LONGEST_PAUSE_S) -> float:
    """Return the pause that follows this many retries, for a caller that counts them itself."""
    return Pauses(FIRST_PAUSE_S, longest_s, retries).length_s


def can_retry_restart(steps: Steps) -> bool:
    return steps.restarts > 0 and not _has_strict_limits(steps)


def can_retry_move(steps: Steps) -> bool:
    return steps.moves > 0 and not _has_strict_limits(steps)


def _has_strict_limits(steps: Steps) -> bool:
    return steps.forbids_retries or steps.final != "nothing"


def transitive_dependencies(group: Group, resource: Resource) -> set[str]:
    """Return the names of the resources that this one depends on, directly or indirectly."""
    return group.with_dependencies(resource.needs)


def has_working_part(group: Group, stopped: Collection[str]) -> bool:
    """Return whether an application of the group can serve clients without these resources.

    A zone or a one-shot command that one of them needs only prepares for it. If the group has lost all its addresses,
    clients reach only its zones, which may have addresses of their own.
    """
    needed = {name for resource in group.resources if resource.name in stopped for name in resource.needs}
    addresses = [resource for resource in group.resources if resource.exclusive_names("address")]
    is_cut_off = bool(addresses) and all(resource.name in stopped for resource in addresses)
    return any(
        resource.recovery_role in (("container",) if is_cut_off else ("application", "container"))
        and not (resource.name in needed and _may_only_prepare(resource))
        and transitive_dependencies(group, resource).union([resource.name]).isdisjoint(stopped)
        for resource in group.resources
    )


def _may_only_prepare(resource: Resource) -> bool:
    return resource.recovery_role == "container" or getattr(resource.params, "oneshot", None) == "true"
