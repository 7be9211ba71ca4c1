"""The operation that sets or resets a timeout multiplier."""

from sundog import runtime
from sundog.control.operation_table import BadRequest
from sundog.core.ledger.timeouts import MAX_MULTIPLIER, TimeoutMultiplier
from sundog.core.messages.requests import ResetTimeouts, StretchTimeouts
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.messages import msg


async def set_timeout_multiplier(
    call: ClientCall, factor: float, for_s: int, group: str, reason: str, by: str
) -> Answer:
    if not 1 <= factor <= MAX_MULTIPLIER:
        raise BadRequest(msg("factor must be from 1 to {max_multiplier}", max_multiplier=MAX_MULTIPLIER))
    if factor > 1 and not for_s:
        raise BadRequest(msg("for_s must be from one second to one year"))
    if group and group not in call.daemon.cluster.groups:
        raise UnknownGroup(msg("there is no group {group}", group=one_line(group)), msg("see 'sundog group list'"))
    subject = msg("timeouts of {group}", group=group) if group else msg("timeouts")
    call.log_request(
        by,
        msg("reset {subject}", subject=subject)
        if factor == 1
        else msg("stretch {subject} {factor:g} times", subject=subject, factor=factor),
        group,
    )
    if factor == 1:
        return await call.daemon.request(ResetTimeouts(group))
    now = int(runtime.current().time())
    multiplier = TimeoutMultiplier(
        float(factor), one_line(reason) or msg("no reason given"), one_line(by) or msg("a program"), now, now + for_s
    )
    return await call.daemon.request(StretchTimeouts(multiplier, group))


HANDLERS = {"stretch": set_timeout_multiplier}
