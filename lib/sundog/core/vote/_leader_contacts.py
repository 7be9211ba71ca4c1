"""The last contacts with a leader, which a coordinator leaves to its next run (claim 121 of docs/developer/timing.md).

Without them, the next run must assume that a leader was at work until its own start. If the leader has just failed,
the election then comes a whole promise later, and too late for the leases. Times are seconds on the clock of one boot.
"""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.core.messages.events import Boot


class Sighting(NamedTuple):
    """Since when a quorum device has shown this value of a leader's `led` counter."""

    store_id: str
    writer: str
    led: int
    at: float


class LeaderContacts(NamedTuple):
    """One run's record. It must be saved before any effect of the step that has changed it."""

    boot_id: str
    incarnation: int
    store_id: str
    acknowledged_at: float  # when the voter last acknowledged a leader, or may have
    sightings: Mapping[str, Sighting]  # by device

    def is_from_previous_run(self, boot: Boot, store_id: str) -> bool:
        """Return whether no other run lies in between, which may have acknowledged a leader without a record."""
        return (self.boot_id, self.incarnation + 1, self.store_id) == (boot.boot_id, boot.incarnation, store_id)
