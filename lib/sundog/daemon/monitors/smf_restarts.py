"""Handles resources that SMF restarts on its own: finds the check results that are now stale, and logs the restart."""

from collections.abc import Callable
from typing import Any

from sundog import platforms
from sundog.config.model import Group
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.incident.entry_fields import check_result_fields
from sundog.messages import msg

LOG_INTERVAL_S = 600.0


def affected_checks(group: Group, resource: str) -> set[str]:
    """Return the names of the resource, the dependents that SMF restarts with it, and their monitors."""
    resources = with_dependents(group, resource)
    return resources | {
        name for monitor in group.monitors if monitor.resource in resources for name in (monitor.name, *monitor.members)
    }


class SmfRestartLog:
    """Logs SMF's restarts, at most once in `LOG_INTERVAL_S` for each resource. `log` writes a journal entry."""

    def __init__(self, clock: Callable[[], float], log: Callable[..., Any]) -> None:
        self._clock = clock
        self._log = log
        self._logged: dict[tuple[str, str], tuple[float, int]] = {}  # time of the last entry, and the restarts since
        self._following: dict[
            str, tuple[int, set[str]]
        ] = {}  # by group: its run, and the dependents that will start next

    def record_start(self, group: Group, run: int, resource: str) -> None:
        """Log a restart. A resource that only follows the restart of a dependency has not failed itself, and is not
        logged.
        """
        previous_run, following = self._following.get(group.name, (run, set()))
        following = following if previous_run == run else set()
        self._following[group.name] = run, (following | with_dependents(group, resource)) - {resource}
        if resource in following:
            return
        key = (group.name, resource)
        now = self._clock()
        logged_at, skipped = self._logged.get(key, (float("-inf"), 0))
        if now < logged_at + LOG_INTERVAL_S:
            self._logged[key] = logged_at, skipped + 1
            return
        self._logged[key] = now, 0
        template = (
            msg("{manager_name} is restarting it, {count} times since the last report")
            if skipped
            else msg("{manager_name} is restarting it")
        )
        text = template.format(manager_name=platforms.current().manager_name, count=skipped + 1)
        self._log(
            "STARTED-AGAIN",
            "warning",
            msg("{resource}: {text}", resource=resource, text=text),
            group=group.name,
            fields=check_result_fields(text, resource=resource),
        )
