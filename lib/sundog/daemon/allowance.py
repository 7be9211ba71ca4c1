"""Limits how often a user may write a note or ask for a change, since each of them fills the journal."""

import math
from typing import Callable, NamedTuple

from sundog.control.rights import Rights
from sundog.errors import SundogError


class RateLimited(SundogError):
    """The user has to wait."""

    code = "rate-limited"


class Rate(NamedTuple):
    """`burst` requests may come at once, and then one every `every_s` seconds."""

    what: str
    burst: int
    every_s: float


NOTES = Rate("notes", 60, 10.0)
CHANGES_OF_GROUPS = Rate("requests for changes", 200, 5.0)
#: For a user who manages the whole cluster, and may go through 500 groups in a loop.
CHANGES = Rate("requests for changes", 2000, 1.0)


class Allowances:
    """A token bucket for each user and rate. `clock` is monotonic."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._full_at: dict[tuple[str, Rate], float] = {}

    def take(self, user: str, rights: Rights, operation: str) -> None:
        """Count one request that needs the right to manage. Root has no limit. Raises RateLimited."""
        if rights.root:
            return
        changes = CHANGES if rights.manage else CHANGES_OF_GROUPS
        rate = NOTES if operation == "note" else changes
        now = self._clock()
        self._full_at = {key: at for key, at in self._full_at.items() if at > now}
        owed_s = self._full_at.get((user, rate), now) - now
        wait_s = math.ceil(round(owed_s - (rate.burst - 1) * rate.every_s, 3))
        if wait_s > 0:
            raise RateLimited(
                f"{user} has sent too many {rate.what}: the limit is {rate.burst} at once, then one "
                f"every {rate.every_s:g} s",
                f"try again in {wait_s} s",
                fields={"wait_s": wait_s},
            )
        self._full_at[user, rate] = now + owed_s + rate.every_s
