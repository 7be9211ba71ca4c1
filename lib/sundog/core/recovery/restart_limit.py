"""The restart limit: `recovery.restarts` restarts within `recovery.restart_window`, then recovery escalates."""

from dataclasses import replace

from sundog.config.model import Steps, Watch


def extend_window(steps: Steps, watch: Watch, tries: int) -> Steps:
    """Add to the restart window the time in which `retry_every` tolerates errors between the restarts.

    Otherwise a server that works only briefly after each restart might never reach the limit.
    """
    added_s = steps.restarts * watch.tolerance_s(tries)
    return replace(steps, restart_window_s=steps.restart_window_s + added_s) if added_s else steps


class RestartBudget:
    """The recent restarts of one resource or host monitor. Times are seconds on one clock.

    The window slides: each restart counts until it is older than the window. The limits are passed to each call,
    because they depend on the monitor that found the failure, and on the active configuration.
    """

    def __init__(self) -> None:
        self._restarted_at: list[float] = []
        self._made_at: list[float] = []  # without those that `exhaust` adds
        self._window_s = 0.0  # as last given

    def has_restart(self, now: float, steps: Steps) -> bool:
        """Return whether another restart is allowed now."""
        return self._count_remaining(now, steps) > 0

    def record_restart(self, now: float) -> None:
        self._restarted_at.append(now)
        self._made_at = [*(at for at in self._made_at if now < at + self._window_s), now]

    def count_restarts(self, now: float) -> int:
        """Return the number of restarts that were made within the window."""
        return sum(now < at + self._window_s for at in self._made_at)

    def take_restart(self, now: float, steps: Steps) -> bool:
        """Record a restart if one is allowed, and return whether it was."""
        is_allowed = self.has_restart(now, steps)
        if is_allowed:
            self.record_restart(now)
        return is_allowed

    def exhaust(self, now: float, steps: Steps) -> None:
        """Use up the remaining restarts, as if they were all made now."""
        remaining = self._count_remaining(now, steps)
        self._restarted_at += [now] * remaining

    def _count_remaining(self, now: float, steps: Steps) -> int:
        """Forget the restarts that have left the window, and return how many more are allowed."""
        self._window_s = steps.restart_window_s
        self._restarted_at = [at for at in self._restarted_at if now < at + steps.restart_window_s]
        return max(0, steps.restarts - len(self._restarted_at))
