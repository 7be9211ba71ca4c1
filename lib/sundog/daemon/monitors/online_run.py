"""One period in which a group is online on this node, as its health checks see it. Times are on the loop's clock."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from sundog.config.model import Group
from sundog.json_types import Plain

#: The run of a group whose checks do not run. No result belongs to it.
NO_RUN = 0


class OnlineRun(NamedTuple):
    """A group that is online here. `run` distinguishes successive online periods within one epoch."""

    group: Group
    epoch: int
    run: int
    since: float
    restart_runs: Mapping[str, int] = {}  # by resource or monitor: the run number of its last restart by SMF
    reset_at: Mapping[str, float] = {}  # by resource or monitor: when its check was last added, changed or restarted
    paused: frozenset[str] = frozenset()  # the resources and monitors whose checks await a start

    def with_reset_checks(self, names: Iterable[str], now: float) -> "OnlineRun":
        return self._replace(reset_at={**self.reset_at, **dict.fromkeys(names, now)})

    def waiting_since(self, name: str) -> float:
        """Return the time from which a check without a result has been waiting for its first one."""
        return self.reset_at.get(name, self.since)


def check_names(group: Group) -> set[str]:
    """Return the names of the group's monitors and of its resources with a health check. The two never share a name."""
    checked = {resource.name for resource in group.resources if resource.watch.on}
    return checked | {monitor.name for monitor in group.monitors}


def decisive_checks(group: Group) -> set[str]:
    """Return the checks whose bad result counts by itself, without those of other monitors or other nodes."""
    members = {name for monitor in group.monitors for name in monitor.members}
    return check_names(group) - members - {monitor.name for monitor in group.monitors if monitor.compared}


def run_fields(online: OnlineRun) -> Plain:
    """Return the run numbers of a group.

    `run` is the highest. After an SMF restart, `first_run` is that of the group and `again` has those of the resources.
    """
    fields: dict[str, object] = {"run": max([online.run, *online.restart_runs.values()])}
    if online.restart_runs:
        fields.update(first_run=online.run, again=dict(online.restart_runs))
    return fields
