"""The latest run of bad results of each health check, confirmed or not. Times are on the loop's clock."""

from typing import NamedTuple

#: Two reports of one instant differ by the delays of their requests.
_SAME_INSTANT_S = 0.1


class BadRun(NamedTuple):
    """Consecutive bad results. `since` is the last good result, or the check's start unless it `has_passed`."""

    since: float
    has_passed: bool
    first_at: float
    last_at: float
    #: The last good result and the first bad one after it, even if the check was reset since, as by an aborted stop.
    onset: tuple[float, float] | None
    is_over: bool = False
    message: str = ""  # of its first result


class BadResults:
    def __init__(self) -> None:
        self._runs: dict[tuple[str, str], BadRun] = {}

    def find(self, group: str, check: str) -> BadRun | None:
        return self._runs.get((group, check))

    def add(self, group: str, check: str, now: float, since: float, has_passed: bool, message: str = "") -> bool:
        """Record a bad result, and return whether it begins a run."""
        run = self.find(group, check)
        if run is not None and abs(run.since - since) < _SAME_INSTANT_S:
            self._runs[group, check] = run._replace(last_at=now, is_over=False)
            return False
        earlier = None if run is None or run.is_over else run.onset
        onset = (since, now) if has_passed else earlier
        self._runs[group, check] = BadRun(since, has_passed, now, now, onset, message=message)
        return True

    def end(self, group: str, check: str) -> None:
        run = self.find(group, check)
        if run is not None:
            self._runs[group, check] = run._replace(is_over=True)
