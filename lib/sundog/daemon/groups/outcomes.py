"""What the methods of one group have reported on this host, and what they may have left behind. Pure."""

from typing import Iterable, Mapping

from sundog.daemon.groups.leftovers import LEFT


class Outcomes:
    """Everything is by FMRI."""

    def __init__(self, fmris: Iterable[str]) -> None:
        # Instances whose start has had a permit, with no good stop since; perhaps from an earlier run of the daemon.
        self.permitted: set[str] = set(fmris)
        self.refusals: dict[str, str] = {}  # of starts without a permit, which have left nothing
        self.start_errors: dict[str, str] = {}
        self.stop_errors: dict[str, str] = {}

    def begin(self, left: Mapping[str, str]) -> None:
        """A new order forgets all errors except `left`."""
        self.start_errors = dict(left)
        self.stop_errors = {}

    def permit(self, fmri: str) -> None:
        self.permitted.add(fmri)
        self.refusals.pop(fmri, None)

    def started(self, fmri: str, ok: bool, error: str, refused: bool) -> None:
        if refused and fmri not in self.permitted:
            self.refusals[fmri] = error
            self.start_errors.pop(fmri, None)
        elif ok:
            self.start_errors.pop(fmri, None)
        elif self.start_errors.get(fmri) != LEFT:
            self.start_errors[fmri] = error

    def stopped(self, fmri: str, ok: bool, error: str) -> None:
        if not ok:
            self.stop_errors[fmri] = error
            return
        self.permitted.discard(fmri)
        self.start_errors.pop(fmri, None)
        self.stop_errors.pop(fmri, None)

    def of_starts(self) -> dict[str, str]:
        return {**self.refusals, **self.start_errors}

    def left(self) -> dict[str, str]:
        """What may be here though it is disabled, and why: what a start method said, or a reason of leftovers.py."""
        return {**self.start_errors, **dict.fromkeys(self.stop_errors, LEFT)}
