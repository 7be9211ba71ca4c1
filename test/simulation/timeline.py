"""Virtual time: an event queue whose order depends only on the seed, and the hosts' clocks."""

from collections.abc import Callable
from typing import Any


class Timeline:
    """The event queue, in seconds of true time. A node never sees true time, only its own `Clock`."""

    def __init__(self) -> None:
        self.now = 0.0
        # Sorted with the latest first.
        self._due: list[float] = []
        self._calls: list[tuple[Callable[..., None], tuple[Any, ...]]] = []

    def at(self, when: float, call: Callable[..., None], *args: Any) -> None:
        due = self._due
        place = len(self._due)
        while place and due[place - 1] <= when:  # most new events are due soon
            place -= 1
        due.insert(place, when)
        self._calls.insert(place, (call, args))

    def advance(self, until: float) -> bool:
        """Run the next event if it is due by `until`. Return False if there is none."""
        if not self._due or self._due[-1] > until:
            self.now = max(self.now, until)
            return False
        due = self._due.pop()
        if due > self.now:
            self.now = due
        call, args = self._calls.pop()
        call(*args)
        return True


class Clock:
    """A host's monotonic clock, with its own rate and an origin that changes at each boot."""

    def __init__(self, timeline: Timeline, offset: float, rate: float) -> None:
        self.timeline = timeline
        self.offset = offset
        self.rate = rate
        self._stopped_at = float("inf")  # true time

    def read(self) -> float:
        now = self.timeline.now
        return self.offset + self.rate * (now if now < self._stopped_at else self._stopped_at)

    @property
    def is_stopped(self) -> bool:
        return self._stopped_at < self.timeline.now

    def stop(self) -> None:
        """Stop the clock, as happens in a suspended virtual machine."""
        self._stopped_at = self.timeline.now

    def restart(self) -> float:
        """Restart the clock just after the time at which it stopped, so that earlier and later readings differ.

        Return for how many true seconds it was stopped.
        """
        stood_s = max(0.0, self.timeline.now - self._stopped_at)
        if stood_s:
            self.offset -= self.rate * stood_s - 1e-6
        self._stopped_at = float("inf")
        return stood_s

    def true_time(self, local: float) -> float:
        """Return the true time at which this clock shows `local`."""
        return (local - self.offset) / self.rate
