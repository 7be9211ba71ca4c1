"""Orders journal entries although wall clocks are set back and differ between hosts.

An entry has the wall clock (`time`), the host's monotonic clock (`at`) and its number in the host's journal (`seq`).
The wall clock was set back between two entries if it has advanced less than the monotonic clock.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, NamedTuple

Entry = Mapping[str, Any]

#: A host's two clocks may differ by this many seconds, and drift by this fraction, without either having been set.
_TOLERANCE_S = 5.0
_DRIFT = 0.001
#: A clock that was further ahead than this was simply wrong, and its time is not carried forward.
LARGEST_STEP_S = 25 * 3600.0
#: Entries whose numbers differ by more than this come from different journals that were joined in one file.
_LARGEST_GAP = 50
_MAX_HOSTS = 100
_EPOCH = datetime(1970, 1, 1)


class HostClockReading(NamedTuple):
    """A host's clocks at one entry. `peak_s` is the latest time that the wall clock had shown by then."""

    seq: int
    at: float
    wall_s: float
    peak_s: float


def parse_entry_time(time: str) -> float:
    """Return an entry's time as seconds since the epoch, or 0 if the time is invalid."""
    try:
        return (datetime.fromisoformat(time[:-1]) - _EPOCH).total_seconds()
    except (ValueError, TypeError):
        return 0.0


def format_entry_time(wall_s: float) -> str:
    return datetime.fromtimestamp(max(wall_s, 0), UTC).isoformat(timespec="milliseconds")[:-6] + "Z"


def seq_of(entry: Entry) -> int:
    """Return the entry's number; 0 for an entry of an earlier version."""
    seq = entry.get("seq")
    return seq if type(seq) is int else 0


def with_peak_times(entries: Iterable[Entry]) -> Iterator[tuple[float, Entry]]:
    """Yield each entry with the latest time that its host's clock had shown when it was written.

    That is the entry's own time, except after the clock was set back. `entries` are in the order of their writing.
    """
    last: dict[object, HostClockReading] = {}
    for entry in entries:
        host = entry.get("host")
        wall_s = parse_entry_time(entry.get("time", ""))
        seq = seq_of(entry)
        at = entry.get("at") or 0.0
        peak_s = wall_s
        before = last.get(host)
        if before is not None and 0 < seq - before.seq <= _LARGEST_GAP:
            # After a reboot the monotonic clock has restarted, and the wall clock may still have been set back.
            elapsed_s = max(at - before.at, 0)
            expected_s = before.wall_s + elapsed_s
            is_set_back = expected_s - wall_s > _TOLERANCE_S + _DRIFT * elapsed_s
            earlier_s = max(before.peak_s, expected_s if is_set_back else before.wall_s)
            if wall_s < earlier_s <= wall_s + LARGEST_STEP_S:
                peak_s = earlier_s
        if seq and (before is not None or len(last) < _MAX_HOSTS):
            last[host] = HostClockReading(seq, at, wall_s, peak_s)
        yield peak_s, entry


def adjust_to_current_clock(entries: Sequence[Entry], now_s: float, now_at: float) -> list[float]:
    """Return the times of one host's entries, oldest first, by its clock as it is set now. They never decrease."""
    times: list[float] = []
    later_s = now_s
    later_at = now_at
    step_s = 0.0
    for entry in reversed(entries):
        wall_s = parse_entry_time(entry.get("time", ""))
        at = entry.get("at") or later_at
        if wall_s <= later_s:
            step_s = 0.0
        elif wall_s - step_s > later_s:
            step_s = wall_s - later_s + max(later_at - at, 0)
        later_s = wall_s - step_s
        later_at = at
        times.append(later_s)
    return times[::-1]
