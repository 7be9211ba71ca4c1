"""Formats durations for people, as messages. Pure."""

from __future__ import annotations

from sundog.messages import msg

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable


def format_duration(seconds: float, *, smallest_count: int = 2, rounding: Callable[[float], object] = int) -> str:
    """Format a duration in the largest unit of which it has `smallest_count`: 90 s, 12 min, 3 h, 9 d."""
    if seconds >= smallest_count * 86400:
        return msg("{days} d", days=rounding(seconds / 86400))
    if seconds >= smallest_count * 3600:
        return msg("{hours} h", hours=rounding(seconds / 3600))
    if seconds >= smallest_count * 60:
        return msg("{minutes} min", minutes=rounding(seconds / 60))
    return msg("{seconds} s", seconds=rounding(seconds))


def format_downtime(seconds: float) -> str:
    """Format a duration more exactly: 2.5 s, 90 s, 2 min 57 s, 50 h 20 min."""
    if seconds < 10:
        return format_seconds(seconds, 1)
    whole_s = int(seconds + 0.5)  # halves are rounded up, as in the console
    if whole_s >= 2 * 3600:
        hours, minutes = divmod((whole_s + 30) // 60, 60)
        return msg("{hours} h {minutes} min", hours=hours, minutes=minutes)
    minutes, rest_s = divmod(whole_s, 60)
    if minutes < 2 or not rest_s:
        return format_duration(whole_s)
    return msg("{minutes} min {seconds} s", minutes=minutes, seconds=rest_s)


def format_latency(seconds: float) -> str:
    """Format a duration that is usually below a second: 12 ms, 2.5 s."""
    if seconds < 1:
        return msg("{milliseconds:.0f} ms", milliseconds=seconds * 1000)
    return format_seconds(seconds, 1)


def format_seconds(seconds: float, decimals: int | None = None) -> str:
    """Format a duration in seconds, by default without trailing zeros: 0.5 s, 300 s."""
    return msg("{seconds} s", seconds=f"{seconds:g}" if decimals is None else f"{seconds:.{decimals}f}")
