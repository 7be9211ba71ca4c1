"""The one queue of events that drives all virtual hosts, and the clocks of those hosts."""

import gc
import heapq
import itertools
import random

#: The wall clock at the start of every run: Monday, 5 January 2026, 12:00 UTC.
EPOCH = 1_767_614_400.0
_EVENTS_PER_COLLECTION = 20_000


class Scheduler:
    """Runs one event at a time, and then jumps to the next. `now` is the true time since the start, in seconds."""

    def __init__(self, seed):
        self.now = 0.0
        self.random = random.Random(seed)
        self.numbers = itertools.count(1)
        self.processes = []
        self.failure = None
        self._queue = []

    def call_later(self, delay_s, action, process=None):
        """Queue an action. That of a process waits while the process is stopped, and is dropped if it has ended."""
        heapq.heappush(self._queue, (self.now + delay_s, next(self.numbers), action, process))

    def draw_latency(self):
        """Return the time until a host runs a thread that has become ready. It decides the order in a race."""
        return 0.00002 + 0.0003 * self.random.random() ** 3

    def fail(self, error):
        """End the run with this error. Code under test might swallow an error that is only raised."""
        self.failure = self.failure or error

    def run(self, is_done, within_s):
        count = 0
        while not is_done():
            assert self._queue, "everything waits, and no timer is set"
            self.now, _, action, process = heapq.heappop(self._queue)
            assert self.now < within_s, f"the scene has not ended after {within_s:g} virtual seconds"
            if process is None:
                action()
            else:
                process.dispatch(action)
            if self.failure is not None:
                raise self.failure
            count += 1
            if count % _EVENTS_PER_COLLECTION == 0:
                gc.collect(0)  # finalisers close sockets, so they must run at the same point in every run


class Clock:
    """The clocks of one host. Without faults, those of all hosts agree."""

    def __init__(self, scheduler):
        self._scheduler = scheduler
        self.rate = 1.0  # set it before the host boots
        self.offset_s = 1000.0
        self.wall_offset_s = EPOCH

    def monotonic(self):
        return self._scheduler.now * self.rate + self.offset_s

    def wall(self):
        return self._scheduler.now * self.rate + self.wall_offset_s

    def step(self, seconds):
        """Set the wall clock forward or back."""
        self.wall_offset_s += seconds

    def delay_until(self, monotonic):
        """Return the true time that passes until the monotonic clock has this reading."""
        return max(monotonic - self.monotonic(), 0.0) / self.rate
