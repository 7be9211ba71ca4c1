"""The operation that stretches time-outs."""

import time

from sundog.control.operations import BadRequest
from sundog.core.lead.upkeep import TOO_EARLY
from sundog.core.ledger import formats
from sundog.core.ledger.requests import ResetTimeouts, StretchTimeouts
from sundog.core.ledger.timeouts import MOST_STRETCH, Stretch
from sundog.daemon.answers.status import UnknownGroup
from sundog.daemon.operations import Answer, Call, one_line
from sundog.errors import NotPermitted

_LONGEST_S = 366 * 86400


async def stretch(call: Call, factor: float, for_s: int, group: str, reason: str, by: str) -> Answer:
    if not 1 <= factor <= MOST_STRETCH:
        raise BadRequest(f"factor is from 1 to {MOST_STRETCH}")
    if factor > 1 and not 1 <= for_s <= _LONGEST_S:
        raise BadRequest("for_s is from one second to a year")
    if group and group not in call.daemon.cluster.groups:
        raise UnknownGroup(f"there is no group {one_line(group)}", "sundog status lists the groups")
    if call.daemon.node.ledger.format < formats.SECOND:
        raise NotPermitted(*TOO_EARLY)
    what = f"time-outs of {group}" if group else "time-outs"
    call.asked(by, f"reset {what}" if factor == 1 else f"stretch {what} {factor:g} times", group)
    if factor == 1:
        return await call.daemon.request(ResetTimeouts(group))
    now = int(time.time())
    order = Stretch(float(factor), one_line(reason) or "no reason given", one_line(by) or "a program", now, now + for_s)
    return await call.daemon.request(StretchTimeouts(order, group))


HANDLERS = {"stretch": stretch}
