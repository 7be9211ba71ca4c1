"""Tells when this host could not take a group that runs elsewhere, so that nobody learns it from a failover."""

from typing import Callable, Mapping

Tell = Callable[[str, str, str, str], None]


class Standby:
    """A host that a group has just left may look unfit for a moment: only what two looks in a row find is told."""

    def __init__(self, tell: Tell) -> None:
        """`tell`: code, severity, text, group."""
        self._tell = tell
        self._before: Mapping[str, str] = {}
        self._told: dict[str, str] = {}

    def found(self, unfit: Mapping[str, str], groups: Mapping[str, object]) -> None:
        """`unfit`: group -> what a look has against it here; `groups`: those that the configuration has."""
        for name, why in unfit.items():
            # Another reason is told once it stays: some have a number in them that changes.
            if name in self._before and (name not in self._told or why == self._before[name] != self._told[name]):
                self._told[name] = why
                self._tell("STANDBY-UNFIT", "warning", f"group {name} could not come to this host: {why}", name)
        for name in [name for name in self._told if name not in unfit]:
            del self._told[name]
            if name in groups:
                self._tell("STANDBY-FIT", "notice", f"group {name} could come to this host again", name)
        self._before = dict(unfit)
