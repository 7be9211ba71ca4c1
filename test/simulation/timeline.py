"""Virtual time: what happens when, in one order that depends on nothing but the seed."""

from typing import Any, Callable


class Timeline:
    """Seconds of true time; no node ever sees them, only its own clock (see Clock)."""

    def __init__(self) -> None:
        self.now = 0.0
        # The last first. Under PyPy a third of what a heap takes.
        self._due: list[float] = []
        self._calls: list[tuple[Callable[..., None], tuple[Any, ...]]] = []

    def at(self, when: float, call: Callable[..., None], *args: Any) -> None:
        due = self._due
        place = len(self._due)
        while place and due[place - 1] <= when:  # most of what is new is due soon
            place -= 1
        due.insert(place, when)
        self._calls.insert(place, (call, args))

    def advance(self, until: float) -> bool:
        """Let the next thing happen if it is due by `until`; False when there is none."""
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
    """A host's monotonic clock: its own zero, another one after each boot, and its own rate."""

    def __init__(self, timeline: Timeline, offset: float, rate: float) -> None:
        self.timeline = timeline
        self.offset = offset
        self.rate = rate
        self._stopped_at = float("inf")  # true time

    def read(self) -> float:
        now = self.timeline.now
        return self.offset + self.rate * (now if now < self._stopped_at else self._stopped_at)

    @property
    def stands(self) -> bool:
        return self._stopped_at < self.timeline.now

    def stop(self) -> None:
        """Stand still, as a virtual machine's clock while it is suspended."""
        self._stopped_at = self.timeline.now

    def go_on(self) -> float:
        """From just after where it stood, so that what was read before and after can be told apart.

        Returns for how many true seconds it stood.
        """
        stood_s = max(0.0, self.timeline.now - self._stopped_at)
        if stood_s:
            self.offset -= self.rate * stood_s - 1e-6
        self._stopped_at = float("inf")
        return stood_s

    def true(self, local: float) -> float:
        """The true instant at which this clock shows `local`."""
        return (local - self.offset) / self.rate
