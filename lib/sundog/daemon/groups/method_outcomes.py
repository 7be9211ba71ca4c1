"""The outcomes that one group's methods have reported on this host, and their possible leftovers. Pure."""

from typing import Iterable, Mapping

from sundog.daemon.groups.leftover_resources import METHOD_FAILED


class MethodOutcomes:
    """The permits, refusals and errors of a group's methods, all by FMRI."""

    def __init__(self, fmris: Iterable[str]) -> None:
        # Instances that had a start permit, possibly from an earlier run of the daemon, and have not stopped cleanly
        # since.
        self.permitted: set[str] = set(fmris)
        self.refusals: dict[str, str] = {}  # starts without a permit, which have left nothing behind
        self.start_errors: dict[str, str] = {}
        self.stop_errors: dict[str, str] = {}

    def reset_errors(self, left: Mapping[str, str]) -> None:
        """Forget all errors except `left`, because a new order begins."""
        self.start_errors = dict(left)
        self.stop_errors = {}

    def record_permit(self, fmri: str) -> None:
        self.permitted.add(fmri)
        self.refusals.pop(fmri, None)

    def record_start(self, fmri: str, ok: bool, error: str, refused: bool) -> None:
        if refused and fmri not in self.permitted:
            self.refusals[fmri] = error
            self.start_errors.pop(fmri, None)
        elif ok:
            self.start_errors.pop(fmri, None)
        elif self.start_errors.get(fmri) != METHOD_FAILED:
            self.start_errors[fmri] = error

    def record_stop(self, fmri: str, ok: bool, error: str) -> None:
        if not ok:
            self.stop_errors[fmri] = error
            return
        self.permitted.discard(fmri)
        self.start_errors.pop(fmri, None)
        self.stop_errors.pop(fmri, None)

    def start_failures(self) -> dict[str, str]:
        return {**self.refusals, **self.start_errors}

    def leftovers(self) -> dict[str, str]:
        """Return the instances that may be active although disabled.

        Each value is the start method's error, or a reason from daemon/groups/leftover_resources.py.
        """
        return {**self.start_errors, **dict.fromkeys(self.stop_errors, METHOD_FAILED)}
