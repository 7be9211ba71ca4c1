"""Logs when this node is not ready to take over a group, so that the operator knows before a failover."""

from collections.abc import Callable, Mapping

from sundog.messages import msg

LogFunction = Callable[[str, str, str, str], None]


class StandbyWarnings:
    """Logs the problems that two consecutive checks find.

    A node that a group has just left may briefly appear not ready.
    """

    def __init__(self, log: LogFunction) -> None:
        """`log` takes the code, severity, text and group of a journal entry."""
        self._log = log
        self._previous: Mapping[str, str] = {}
        self._logged: dict[str, str] = {}

    def record_check(self, unready: Mapping[str, str], groups: Mapping[str, object]) -> None:
        """Record a check. `unready` gives the reason for each group that cannot run here; `groups` are the configured
        groups.
        """
        for name, reason in unready.items():
            # A new reason is logged only once it is stable, because some reasons contain a number that changes.
            if name in self._previous and (
                name not in self._logged or reason == self._previous[name] != self._logged[name]
            ):
                self._logged[name] = reason
                self._log(
                    "STANDBY-UNFIT",
                    "warning",
                    msg("this node is not ready to run group {name}: {reason}", name=name, reason=reason),
                    name,
                )
        for name in [name for name in self._logged if name not in unready]:
            del self._logged[name]
            if name in groups:
                self._log("STANDBY-FIT", "notice", msg("this node is ready to run group {name} again", name=name), name)
        self._previous = dict(unready)
