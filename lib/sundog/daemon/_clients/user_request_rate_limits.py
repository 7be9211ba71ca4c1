"""Rate limits on users' notes and change requests, each of which adds an entry to the journal."""

import math
from collections.abc import Callable
from typing import NamedTuple

from sundog.control.rights import Rights
from sundog.errors import SundogError
from sundog.messages import msg


class RateLimited(SundogError):
    """The user has exceeded a rate limit, and must wait."""

    code = "rate-limited"


class RateLimit(NamedTuple):
    """A limit that allows a burst of requests, and then one request per interval."""

    subject: str
    burst: int
    interval_s: float


NOTE_LIMIT = RateLimit(msg("notes"), 60, 10.0)
GROUP_CHANGE_LIMIT = RateLimit(msg("requests for changes"), 200, 5.0)
#: A user who manages the whole cluster may loop over 500 groups.
CLUSTER_CHANGE_LIMIT = RateLimit(msg("requests for changes"), 2000, 1.0)


class RateLimiter:
    """A token bucket for each user and rate. `clock` is monotonic."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._full_at: dict[tuple[str, RateLimit], float] = {}

    def count_request(self, user: str, rights: Rights, operation: str) -> None:
        """Count one request that needs the right to manage. Root has no limit. Raises RateLimited."""
        if rights.root:
            return
        change_limit = CLUSTER_CHANGE_LIMIT if rights.manage else GROUP_CHANGE_LIMIT
        limit = NOTE_LIMIT if operation == "note" else change_limit
        now = self._clock()
        self._full_at = {key: at for key, at in self._full_at.items() if at > now}
        refill_s = self._full_at.get((user, limit), now) - now
        wait_s = math.ceil(round(refill_s - (limit.burst - 1) * limit.interval_s, 3))
        if wait_s > 0:
            raise RateLimited(
                msg(
                    "{user} has sent too many {subject}: the limit is {burst} at once, then one every {interval_s:g} s",
                    user=user,
                    subject=limit.subject,
                    burst=limit.burst,
                    interval_s=limit.interval_s,
                ),
                msg("try again in {wait_s} s", wait_s=wait_s),
                fields={"wait_s": wait_s},
            )
        self._full_at[user, limit] = now + refill_s + limit.interval_s
