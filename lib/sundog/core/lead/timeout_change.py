"""Applies a timeout multiplier or a new `timing.timeout` while leases are valid (rule 5).

During a change the ledger holds three values: the length of a lease, the wait before a failover, and the timeout that
paces heartbeats and elections. No valid lease may be longer than the wait. So only one value changes with each ledger.
The wait grows before the leases do, and shrinks only after the long leases have expired. docs/safety.md has the
argument.
"""

from dataclasses import replace
from typing import Optional, Union

from sundog.config.model import Cluster
from sundog.core.lead.maintenance import VERSION_REFUSAL
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.timeouts import Timeouts, describe_subject, effective_factor
from sundog.core.messages.requests import ResetTimeouts, StretchTimeouts
from sundog.messages import msg


def change_multiplier(
    request: Union[StretchTimeouts, ResetTimeouts], cluster: Cluster, ledger: Ledger
) -> RequestOutcome:
    """Set or end the timeout multiplier of a group or of the cluster, or refuse."""
    if request.group and request.group not in cluster.groups:
        return RequestOutcome(
            ledger, False, msg("there is no group {group}", group=request.group), msg("sundog status lists the groups")
        )
    if isinstance(request, ResetTimeouts):
        return _end_multiplier(request, ledger)
    if ledger.format < formats.SECOND:
        return RequestOutcome(ledger, False, *VERSION_REFUSAL)
    if ledger.chosen_alone_by and not request.group:
        return RequestOutcome(
            ledger,
            False,
            msg(
                "{node} is running alone, and the other node would not learn of the longer leases",
                node=ledger.chosen_alone_by,
            ),
            msg("bring the other node back first, or extend the timeouts of a single group"),
        )
    new = request.stretch
    if new is None:
        return RequestOutcome(ledger, False, msg("the request names no factor"), "sundog timeouts stretch --help")
    return RequestOutcome(
        replace(ledger, stretches={**ledger.stretches, request.group: new}),
        True,
        msg("{subject} is multiplied by {factor:g}", subject=describe_subject(request.group), factor=new.factor),
    )


def _end_multiplier(request: ResetTimeouts, ledger: Ledger) -> RequestOutcome:
    """End a multiplier. If the request has `expired_at`, a multiplier that was set later with another end stays."""
    old = ledger.stretches.get(request.group)
    scope = msg("group {group}", group=request.group) if request.group else msg("the cluster")
    if old is None or request.expired_at not in (None, old.until):
        return RequestOutcome(ledger, True, msg("no timeout multiplier is set for {scope}", scope=scope))
    remaining = {name: multiplier for name, multiplier in ledger.stretches.items() if name != request.group}
    return RequestOutcome(
        replace(ledger, stretches=remaining), True, msg("the timeout multiplier for {scope} has ended", scope=scope)
    )


def update_timeouts(view: LeaderView, draft: PlanDraft, chosen: Ledger, agreed: bool, away: bool) -> None:
    """Take the next step of a change of timeouts.

    `agreed` means that every member has the chosen configuration, and `away` that some node is not a member.
    """
    ledger = draft.ledger
    own_s = view.configured_s
    current = view.cluster.digest == ledger.config_digest
    if current and ledger.stretches:
        ledger = replace(
            ledger,
            stretches={
                name: multiplier
                for name, multiplier in ledger.stretches.items()
                if not name or name in view.cluster.groups
            },
        )
    timeouts: Optional[Timeouts] = ledger.timeouts
    applied = bool(chosen.config_version) and ledger.config_digest != chosen.config_digest
    if timeouts is None:
        # Any new configuration may have a different timeout, and the nodes activate it one by one.
        if ledger.format >= formats.SECOND and (applied or "" in ledger.stretches):
            timeouts = Timeouts(own_s, own_s, own_s)
    elif is_known_to_both(chosen, ledger):
        agreed = agreed and current and not ledger.detached
        # A node keeps its slower heartbeat until it has the configuration, and needs long leases until then.
        wanted_s = own_s if agreed or (current and own_s > timeouts.timeout_s) else timeouts.timeout_s
        timeouts = next_timeouts(timeouts, wanted_s, effective_factor(ledger.stretches), view.now - view.retimed_at)
        if agreed and not away and timeouts == ledger.timeouts == Timeouts(own_s, own_s, own_s):
            timeouts = None
    draft.ledger = ledger if timeouts == ledger.timeouts else replace(ledger, timeouts=timeouts)


def is_known_to_both(chosen: Ledger, coming: Ledger) -> bool:
    """Return whether neither ledger was made alone (rule 9).

    With a ping tie-breaker, a node may be at most one step behind.
    """
    return not (chosen.chosen_alone_by or coming.chosen_alone_by)


def next_timeouts(old: Timeouts, timeout_s: float, times: float, age_s: float) -> Timeouts:
    """Change one value towards `timeout_s`, with leases multiplied by `times`.

    `age_s` is how long this leader has known that `old` is chosen.
    """
    lease_s = max(old.timeout_s, timeout_s) * times
    if old.wait_s < lease_s:
        return replace(old, wait_s=lease_s)
    if old.lease_s < lease_s:
        return replace(old, lease_s=lease_s)
    if age_s < old.timeout_s:
        return old  # every member must first learn of the last step, and renew its lease under it
    if old.timeout_s != timeout_s:
        return replace(old, timeout_s=timeout_s)
    if old.lease_s > lease_s:
        return replace(old, lease_s=lease_s)
    return replace(old, wait_s=lease_s) if age_s >= old.wait_s else old
