"""How the leader stretches time-outs, or brings in another `timing.timeout`, while leases are alive. Pure.

One value changes with each ledger. The wait grows before the leases do, and shrinks after the long ones are over.
"""

from dataclasses import replace
from typing import Optional, Union

from sundog.config.model import Cluster
from sundog.core.lead.draft import Draft, View
from sundog.core.lead.requests import Outcome
from sundog.core.lead.upkeep import TOO_EARLY
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.requests import ResetTimeouts, StretchTimeouts
from sundog.core.ledger.timeouts import Timeouts, factor, subject


def carry_out(request: Union[StretchTimeouts, ResetTimeouts], cluster: Cluster, ledger: Ledger) -> Outcome:
    if request.group and request.group not in cluster.groups:
        return Outcome(ledger, False, f"there is no group {request.group}", "sundog status lists the groups")
    if isinstance(request, ResetTimeouts):
        return _end(request, ledger)
    if ledger.format < formats.SECOND:
        return Outcome(ledger, False, *TOO_EARLY)
    if ledger.alone and not request.group:
        return Outcome(
            ledger,
            False,
            f"{ledger.alone} carries on alone, and the other host would not know of longer leases",
            "bring the other host back first, or stretch the time-outs of one group",
        )
    new = request.stretch
    if new is None:
        return Outcome(ledger, False, "the request names no factor", "sundog timeouts stretch --help")
    return Outcome(
        replace(ledger, stretches={**ledger.stretches, request.group: new}),
        True,
        f"{subject(request.group)} is stretched {new.factor:g} times",
    )


def _end(request: ResetTimeouts, ledger: Ledger) -> Outcome:
    """`expired_at`: the end that has passed; a stretch that was ordered since does not end with it."""
    old = ledger.stretches.get(request.group)
    what = f"group {request.group}" if request.group else "the cluster"
    if old is None or request.expired_at not in (None, old.until):
        return Outcome(ledger, True, f"no stretch is set for {what}")
    left = {name: one for name, one in ledger.stretches.items() if name != request.group}
    return Outcome(replace(ledger, stretches=left), True, f"the stretch for {what} is over")


def follow(view: View, draft: Draft, chosen: Ledger, agreed: bool, away: bool) -> None:
    """Take the next step. `agreed`: every member has the chosen configuration; `away`: some node is no member."""
    ledger = draft.ledger
    own_s = view.configured_s
    current = view.cluster.digest == ledger.config_digest
    if current and ledger.stretches:
        ledger = replace(
            ledger,
            stretches={name: one for name, one in ledger.stretches.items() if not name or name in view.cluster.groups},
        )
    timeouts: Optional[Timeouts] = ledger.timeouts
    applied = bool(chosen.config_version) and ledger.config_digest != chosen.config_digest
    if timeouts is None:
        # Any new configuration may have another timeout, and the nodes take it one by one.
        if ledger.format >= formats.SECOND and (applied or "" in ledger.stretches):
            timeouts = Timeouts(own_s, own_s, own_s)
    elif is_known_to_both(chosen, ledger):
        agreed = agreed and current and not ledger.detached
        # A node keeps its slower beat until it has the configuration, and needs long leases until then.
        wanted_s = own_s if agreed or (current and own_s > timeouts.timeout_s) else timeouts.timeout_s
        timeouts = step(timeouts, wanted_s, factor(ledger.stretches), view.now - view.retimed_at)
        if agreed and not away and timeouts == ledger.timeouts == Timeouts(own_s, own_s, own_s):
            timeouts = None
    draft.ledger = ledger if timeouts == ledger.timeouts else replace(ledger, timeouts=timeouts)


def is_known_to_both(chosen: Ledger, coming: Ledger) -> bool:
    """Rule 9: of two nodes with a ping arbiter neither may be more than one step behind."""
    return not (chosen.alone or coming.alone)


def step(old: Timeouts, timeout_s: float, times: float, age_s: float) -> Timeouts:
    """One change towards `timeout_s`, stretched. `age_s`: for so long this leader has known `old` to be chosen."""
    lease_s = max(old.timeout_s, timeout_s) * times
    if old.wait_s < lease_s:
        return replace(old, wait_s=lease_s)
    if old.lease_s < lease_s:
        return replace(old, lease_s=lease_s)
    if age_s < old.timeout_s:
        return old  # every member learns of the last step first, and renews its lease by it
    if old.timeout_s != timeout_s:
        return replace(old, timeout_s=timeout_s)
    if old.lease_s > lease_s:
        return replace(old, lease_s=lease_s)
    return replace(old, wait_s=lease_s) if age_s >= old.wait_s else old
