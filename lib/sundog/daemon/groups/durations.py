"""Measures how long each resource takes to start or stop, for the group's journal entry."""

from collections.abc import Callable
from typing import Any

from sundog.units import Unit

_BEGIN_CODES = ("GROUP-STARTING", "GROUP-STOPPING")
_END_CODES = ("GROUP-ONLINE", "GROUP-STOPPED")


class MethodDurations:
    """The start and end times of the methods of each group.

    A start begins when its permit is granted. A stop needs no permit, so it is timed from the end of the previous
    method.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._begun: dict[tuple[str, str], float] = {}
        self._types: dict[tuple[str, str], str] = {}
        self._last: dict[str, float] = {}
        self._ended: dict[str, dict[str, tuple[float, float]]] = {}

    def record_begin(self, group: str, resource: str, type_name: str = "") -> None:
        self._begun[group, resource] = self._clock()
        self._types[group, resource] = type_name

    def record_end(self, group: str, unit: Unit) -> None:
        """Record that a method has finished."""
        name = unit.resource
        begun = self._begun.pop((group, name), None)
        if name and group in self._ended:
            now = self._clock()
            self._ended[group][f"{unit.type} {name}"] = self._last[group] if begun is None else begun, now
            self._last[group] = now

    def extra_fields(self, code: str, group: str) -> dict[str, Any]:
        """Return the extra fields for a journal entry with this code.

        `steps` maps a resource, such as "zpool data", to the seconds since its method began and since it ended. A
        start that has not ended has a key such as "starting zone www".
        """
        now = self._clock()
        if code in _BEGIN_CODES:
            self._ended[group] = {}
            self._last[group] = now
            self._begun = {key: at for key, at in self._begun.items() if key[0] != group}  # killed methods
        ended = self._ended.pop(group, {}) if code in _END_CODES else {}
        for (of_group, name), begun in self._begun.items() if code == "GROUP-ONLINE" else ():
            if of_group == group and name:  # a group goes online without waiting for a slow application
                ended[f"starting {self._types[group, name]} {name}"] = begun, now
        return (
            {"steps": {name: [round(now - begin, 3), round(now - end, 3)] for name, (begin, end) in ended.items()}}
            if ended
            else {}
        )
