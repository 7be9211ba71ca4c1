"""Decides whether a resource that fails its check after a restart is more likely hung than slow.

It is if its previous start passed the check within the startup time, and it has neither crashed nor been killed since.
That is only a presumption, so it expires, and a server that has become slow then gets its time.
"""

#: Pauses that double from the first failure would by then allow a start of the same length.
_PRESUMED_S = 300.0
#: A longer restart may have had to kill the server, which then recovers its data.
_CLEAN_RESTART_S = 10.0
_NEVER = float("-inf")


class StartSpeed:
    """The evidence about one resource on this node. `has_seen_start` is False if its group was adopted."""

    def __init__(self, has_seen_start: bool, quick_until: float = _NEVER) -> None:
        self.quick_until = quick_until
        self._was_quick = has_seen_start  # unless a failure shows that the check has never passed

    def record_first_failure(self, now: float, has_passed: bool) -> None:
        """Record a failure that does not follow a restart."""
        if has_passed:
            self.quick_until = now + _PRESUMED_S if self._was_quick else _NEVER
        else:
            self._was_quick = False

    def record_restart(self, took_s: float) -> None:
        if took_s >= _CLEAN_RESTART_S:
            self.record_crash()

    def record_first_pass(self, is_in_time: bool) -> None:
        """Record the first good result after a restart."""
        self._was_quick = is_in_time
        self.quick_until = _NEVER

    def record_crash(self) -> None:
        self._was_quick = False
        self.quick_until = _NEVER
