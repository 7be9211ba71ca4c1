"""Has this process had a processor when it wanted one? Told by how late its own timers were. Pure; in seconds."""

from collections import deque

KEPT_S = 1300.0  # longer than two looks may take
#: So much in all, or this part of a look's time, makes what it saw no witness against a resource.
STARVED_S = 0.5
STARVED_PART = 0.05


class Lateness:
    """`late` is told of each timer when it has gone off; there is one at least each second."""

    def __init__(self) -> None:
        self._late: deque[tuple[float, float]] = deque()

    def late(self, now: float, by_s: float) -> None:
        if by_s > 0.001:
            self._late.append((now, by_s))
        while self._late and self._late[0][0] < now - KEPT_S:
            self._late.popleft()

    def starved(self, since: float, now: float) -> bool:
        """Did it stand still for a part that matters of what has passed since then?"""
        stood_s = sum(min(by_s, at - since) for at, by_s in self._late if at > since)
        return stood_s >= max(STARVED_S, STARVED_PART * (now - since))
