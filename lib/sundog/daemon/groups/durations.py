"""How long each resource of a group took to start or to stop, for the journal's line about the group."""

from typing import Any, Callable

from sundog import fmris

_BEGIN = ("GROUP-STARTING", "GROUP-STOPPING")
_END = ("GROUP-ONLINE", "GROUP-STOPPED")


class Durations:
    """A start begins with its permit. A stop asks for nothing: it begins where the one before it has ended."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._begun: dict[tuple[str, str], float] = {}
        self._last: dict[str, float] = {}
        self._ended: dict[str, dict[str, tuple[float, float]]] = {}

    def begins(self, group: str, resource: str) -> None:
        self._begun[group, resource] = self._clock()

    def ends(self, group: str, fmri: str) -> None:
        """A method has come to its end."""
        kind, _, name = fmris.parts(fmri)
        if name and group in self._ended:
            now = self._clock()
            self._ended[group][f"{kind} {name}"] = self._begun.pop((group, name), self._last[group]), now
            self._last[group] = now

    def beside(self, code: str, group: str) -> dict[str, Any]:
        """What the line with this code has besides: "zpool data" -> how many seconds ago that began, and ended."""
        now = self._clock()
        if code in _BEGIN:
            self._ended[group] = {}
            self._last[group] = now
        ended = self._ended.pop(group, {}) if code in _END else {}
        return (
            {"steps": {name: [round(now - begin, 3), round(now - end, 3)] for name, (begin, end) in ended.items()}}
            if ended
            else {}
        )
