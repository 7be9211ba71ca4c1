"""Limits the rate at which the streams of one replica are sent."""

import threading
import time
from collections.abc import Callable

#: Time without traffic is credited up to this length, so that a small round is not slowed down.
BURST_S = 0.1
#: A frame takes at most this long at the limit, so that parallel streams still send well within the idle timeout.
_FRAME_S = 0.05
_MIN_FRAME_BYTES = 64


class StreamRateLimiter:
    """A token bucket that the parallel streams share. `limit` is in bytes a second, and 0 means no limit."""

    def __init__(self, limit: int = 0, clock: Callable[[], float] = time.monotonic) -> None:
        self.limit = limit
        self.shares_with: StreamRateLimiter | None = None  # the limiter whose bucket is used instead
        self._clock = clock
        self._lock = threading.Lock()
        self._paid_until = float("-inf")

    def frame_bytes(self, largest: int) -> int:
        """Return how many bytes a stream should send at once."""
        limit = self.limit
        return min(largest, max(int(limit * _FRAME_S), _MIN_FRAME_BYTES)) if limit else largest

    def reserve(self, size: int) -> float:
        """Account for `size` bytes, and return how many seconds to wait before sending them."""
        limit = self.limit
        if not limit:
            return 0.0
        return (self.shares_with or self).reserve_time(size / limit)

    def reserve_time(self, duration_s: float) -> float:
        """Account for a transfer of this duration in this limiter's own bucket, and return how long to wait."""
        with self._lock:
            now = self._clock()
            self._paid_until = max(self._paid_until, now - BURST_S) + duration_s
            return max(self._paid_until - now, 0.0)
