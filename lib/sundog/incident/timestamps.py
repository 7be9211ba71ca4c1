"""Converts the times of entries: to and from UTC text, and to one scale that gives correct durations when clocks differ
or are set.
"""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, NamedTuple

Entry = Mapping[str, Any]
#: A follower may record a change this much later than the leader.
_LEDGER_DELAY_S = 1.0


class ClusterClockReading(NamedTuple):
    """A reading of the cluster's monotonic clock (cluster_clock.py). Readings with different IDs cannot be compared."""

    id: str
    seconds: float


def parse_timestamp(instant: str) -> float:
    """Return a UTC timestamp as seconds since 1970, or 0 if it is invalid."""
    try:
        return datetime.fromisoformat(instant).timestamp()
    except ValueError:
        return 0.0


def format_timestamp(at: float) -> str:
    return datetime.fromtimestamp(max(at, 0.0), UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


class Stopwatch:
    """Gives each entry of a history, read in order, a number of seconds that can be subtracted from any other.

    Entries with a reading of the same monotonic clock are as far apart as the readings. Where a new clock begins, or
    an entry of an earlier version has no reading, the wall clock bridges the gap, but never backwards.

    A node that boots with an old ledger writes entries that come before the changes which it has missed. The bridge
    therefore ignores a node's own entries on a clock that no change of the ledger has used.

    A leader that has just booted begins a new clock, and its time of day may be wrong. If another node has recorded the
    same version of the ledger on the old clock, those two entries are a better bridge.

    A clock begins at the time of day, so an entry shows how far the wall clock has been set since. A reboot may or may
    not undo that, which leaves the length of a bridge in doubt.
    """

    def __init__(self) -> None:
        self._offsets: dict[str, float] = {}  # clock ID -> the offset from its readings to the common scale
        self._last_at: float | None = None
        self._last_wall = 0.0
        self._last_set_s = 0.0
        #: By clock ID: how far the bridge to that clock may be wrong, if that matters.
        self.doubts_s: dict[str, float] = {}
        self._shared_clocks: set[str] = set()
        self._last_change: Entry | None = None
        self._leaderless: set[str] = set()  # the nodes that have reported a loss of quorum since the last change
        self._last_with_quorum = 0.0, 0.0  # the instant and the time of day of the last entry of any other node

    def read(self, entry: Entry) -> float:
        wall = parse_timestamp(str(entry["time"]))
        self._follow_quorum(entry, wall)
        at = self._by_wall_clock(wall)
        if "clock" in entry:
            clock, shown = entry["clock"]
            set_s = abs(wall - shown)
            if clock not in self._offsets:
                self._offsets[clock] = at - shown
                doubt_s = max(self._last_set_s + set_s, self._last_wall - wall)
                if doubt_s > _LEDGER_DELAY_S and self._last_at is not None:
                    self.doubts_s[clock] = doubt_s
            if "ledger" in entry and not (entry.get("own") or entry.get("late") or entry.get("skipped")):
                self._align_clocks(entry)
            at = shown + self._offsets[clock]
            if not entry.get("own"):
                self._shared_clocks.add(clock)
            elif self._shared_clocks and clock not in self._shared_clocks:
                return float(at)
            self._last_set_s = set_s
        self._last_at = at
        self._last_wall = wall
        if entry.get("by") not in self._leaderless:
            self._last_with_quorum = at, wall
        return at

    def _follow_quorum(self, entry: Entry, wall: float) -> None:
        """A node that is cut off goes on writing under the old version, while the others elect a leader."""
        if entry.get("own"):
            if entry.get("code") in ("QUORUM-LOST", "NO-LEADER"):
                self._leaderless.add(entry.get("by", ""))
            return
        at, earlier_wall = self._last_with_quorum
        if self._leaderless and 0 < earlier_wall <= wall < self._last_wall:
            self._last_at = at
            self._last_wall = earlier_wall
        self._leaderless.clear()

    def _align_clocks(self, change: Entry) -> None:
        """Give two entries about one version of the ledger the same instant, by moving the newer of their clocks."""
        other = self._last_change or change
        self._last_change = change
        is_same_version = all(change.get(key) == other.get(key) for key in ("generation", "ledger"))
        if is_same_version and change["clock"][0] != other["clock"][0]:
            readings = dict([change["clock"], other["clock"]])
            old, new = (clock for clock in self._offsets if clock in readings)
            offset = self._offsets[old] + readings[old] - readings[new]
            self.doubts_s.pop(new, None)
            if abs(offset - self._offsets[new]) > _LEDGER_DELAY_S:
                self._offsets[new] = offset

    def now(self, wall: float, reading: ClusterClockReading | None) -> float:
        """Return the current time on the same scale."""
        if reading is not None and reading.id in self._offsets:
            return reading.seconds + self._offsets[reading.id]
        return self._by_wall_clock(wall)

    def _by_wall_clock(self, wall: float) -> float:
        return wall if self._last_at is None else self._last_at + max(wall - self._last_wall, 0.0)
