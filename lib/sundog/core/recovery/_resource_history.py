"""Follows one resource on its owner, and decides when it is retried there (core/recovery/retries.py)."""

from sundog.config.model import Steps
from sundog.core.recovery.retries import LONGEST_PAUSE_S, NEVER, STABLE_S, Pauses, can_retry_restart, pause_s
from sundog.core.recovery.start_speed import StartSpeed

#: A failure that no restart addresses must last this long before it moves a group beyond its limit.
_LASTING_S = 20.0


class ResourceHistory:
    """The results of one resource's starts since its group came online on this node.

    `started_at` is NEVER if the group was adopted. `has_returned` means that the resource also started in vain during
    the group's last stay on this node.
    """

    def __init__(self, started_at: float = NEVER, has_returned: bool = False, quick_until: float = NEVER) -> None:
        self.speed = StartSpeed(started_at != NEVER, quick_until)
        self.is_stopped = False  # it is known not to run
        self.has_served = False  # it has worked here, so failures on other nodes belong to an earlier outage
        self.has_never_started = False  # the group went online without it
        self.has_failed_start = False  # the service manager has given up on it, or its restart has failed
        # It was unhealthy when an outside fault seemed to end. If that fault returns, restarts would only interrupt it.
        self.has_outlasted_fault = False
        self.worked_until = NEVER  # when it last ceased to work here
        self.suspended_until = NEVER
        self._pauses = Pauses()
        self._started_at = started_at
        self._failed_at: float | None = None  # None while it is healthy, or a restart may still help
        self._has_failed_only_monitors = False
        self._has_failed_restart = False
        self._restarts_in_vain = 0
        self._has_returned = has_returned

    @property
    def has_started_in_vain(self) -> bool:
        """Whether it has been restarted on this node since its last good result."""
        return self._has_returned or self._restarts_in_vain > 0

    def record_failure(self, now: float, has_passed: bool, by_monitor: bool = False) -> None:
        """Record that the resource is unhealthy. `has_passed` means that the failed check was once good here."""
        if has_passed:
            self._has_returned = False
        if self.is_stopped:
            self.speed.record_crash()
        elif self._failed_at is None and not self._restarts_in_vain:
            self.speed.record_first_failure(now, has_passed)
        if self._failed_at is None:
            if (has_passed or self.is_stopped) and not self.has_failed_start:
                self._end_work(now)
            self._failed_at = now
            self._has_failed_only_monitors = by_monitor
        elif self._has_failed_only_monitors and not by_monitor:
            # A monitor's failure may have waited for a required group, so the leader can move the group only now.
            self._failed_at = now
            self._has_failed_only_monitors = False

    def _end_work(self, now: float) -> None:
        if self._failed_at is None and not self._restarts_in_vain:
            self.worked_until = now
            self.has_served |= now >= self._started_at + STABLE_S

    def record_suspension(self, now: float) -> None:
        """Record that it is suspended. An operator may be repairing it, so its retries begin anew."""
        self.suspended_until = now
        self._pauses = Pauses()

    def record_retry(self, now: float) -> None:
        self._pauses.record_retry(now)

    def record_start(self, now: float) -> None:
        self._record_running()
        self._started_at = now
        self._restarts_in_vain += 1

    def record_automatic_restart(self, now: float) -> None:
        """Record that the resource has exited, and that the service manager starts it again."""
        self._end_work(now)
        self._started_at = now
        self.record_healthy()
        self.speed.record_crash()

    def record_unit_failure(self, now: float, at_start: bool) -> None:
        """Record that the service manager has given up. The time that it has spent on starts was no service."""
        has_exited = self.worked_until == self._started_at != NEVER
        if not (at_start or has_exited):
            self._end_work(now)
        self.is_stopped = True
        self.has_failed_start = True
        self.has_never_started |= at_start

    def record_failed_restart(self, now: float) -> None:
        self.is_stopped = True
        self.has_failed_start = True
        self._has_failed_restart = True
        self._failed_at = now
        self._restarts_in_vain = 0
        self._has_returned = False

    def record_healthy(self) -> None:
        if self.has_started_in_vain:
            self.speed.record_first_pass(is_in_time=self._failed_at is None)
        self._record_running()
        self.has_outlasted_fault = False
        self._restarts_in_vain = 0
        self._has_returned = False

    def _record_running(self) -> None:
        self.is_stopped = False
        self.has_never_started = False
        self.has_failed_start = False
        self._has_failed_restart = False
        self._failed_at = None

    def is_due(self, now: float, steps: Steps) -> bool:
        """Return whether the resource is restarted now, although it has reached its limit.

        The limits are about restarts, so they do not keep a resource down that has never started.
        """
        if self._failed_at is None or not (can_retry_restart(steps) or self.has_never_started):
            return False
        # The rounds restart a group that has returned. More restarts would not leave a slow server its time.
        window_s = steps.restart_window_s
        patience_s = window_s if self._has_returned else pause_s(self._restarts_in_vain, window_s)
        if now < self.speed.quick_until:
            patience_s = min(patience_s, LONGEST_PAUSE_S)
        if not self.is_stopped and now < self._started_at + patience_s:
            return False
        return self._pauses.is_due(now, self._failed_at)

    def needs_other_node(self, now: float, is_restartable: bool) -> bool:
        """Return whether recovery on this node has failed."""
        if self._failed_at is None:
            return False
        if not is_restartable:
            return self.is_stopped or now >= self._failed_at + _LASTING_S
        if self.is_stopped:
            return self._has_failed_restart or self.has_never_started or self._failed_at < self._started_at + STABLE_S
        return self.has_started_in_vain
