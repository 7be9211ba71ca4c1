"""Logs when this node is not ready to take over a group, so that the operator knows before a failover."""

from typing import Callable, Mapping

Tell = Callable[[str, str, str, str], None]


class Standby:
    """Logs the problems that two consecutive checks find.

    A node that a group has just left may briefly appear not ready.
    """

    def __init__(self, log: Tell) -> None:
        """`log` takes the code, severity, text and group of a journal entry."""
        self._tell = log
        self._before: Mapping[str, str] = {}
        self._told: dict[str, str] = {}

    def found(self, unready: Mapping[str, str], groups: Mapping[str, object]) -> None:
        """Record a check. `unready` gives the reason for each group that cannot run here; `groups` are the configured
        groups.
        """
        for name, reason in unready.items():
            # A new reason is logged only once it is stable, because some reasons contain a number that changes.
            if name in self._before and (name not in self._told or reason == self._before[name] != self._told[name]):
                self._told[name] = reason
                self._tell("STANDBY-UNFIT", "warning", f"this node is not ready to run group {name}: {reason}", name)
        for name in [name for name in self._told if name not in unready]:
            del self._told[name]
            if name in groups:
                self._tell("STANDBY-FIT", "notice", f"this node is ready to run group {name} again", name)
        self._before = dict(unready)
