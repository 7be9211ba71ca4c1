"""How the leader stretches time-outs, or brings in another `timing.timeout`, while leases are alive. Pure.

One value changes with each ledger. The wait grows before the leases do, and shrinks after the long ones are over.
"""

from dataclasses import replace
from typing import Optional

from sundog.config.model import Cluster
from sundog.core.lead.draft import Draft, View
from sundog.core.lead.requests import Outcome
from sundog.core.lead.upkeep import TOO_EARLY
from sundog.core.ledger import formats
from sundog.core.ledger.frames import Ask
from sundog.core.ledger.ledger import Ledger, shortened
from sundog.core.ledger.timeouts import Stretch, Timeouts, factor, subject

STRETCH = "stretch"
UNSTRETCH = "unstretch"
OPS = (STRETCH, UNSTRETCH)
_LONGEST = 100  # characters of a reason


def words(stretch: Stretch) -> tuple[str, ...]:
    """As a request carries it."""
    return (
        str(stretch.factor),
        shortened(stretch.reason, _LONGEST),
        shortened(stretch.by, _LONGEST // 2),
        str(stretch.since),
        str(stretch.until),
    )


def carry_out(ask: Ask, cluster: Cluster, ledger: Ledger) -> Outcome:
    if ask.group and ask.group not in cluster.groups:
        return Outcome(ledger, False, f"there is no group {ask.group}", "sundog status lists the groups")
    if ask.op == UNSTRETCH:
        return _end(ask, ledger)
    if ledger.format < formats.SECOND:
        return Outcome(ledger, False, *TOO_EARLY)
    if ledger.alone and not ask.group:
        return Outcome(
            ledger,
            False,
            f"{ledger.alone} carries on alone, and the other host would not know of longer leases",
            "bring the other host back first, or stretch the time-outs of one group",
        )
    if not ask.voters:
        return Outcome(ledger, False, "the request names no factor", "sundog timeouts stretch --help")
    times, reason, by, since, until = ask.voters
    new = Stretch(float(times), reason, by, int(since), int(until))
    return Outcome(
        replace(ledger, stretches={**ledger.stretches, ask.group: new}),
        True,
        f"{subject(ask.group)} is stretched {new.factor:g} times",
    )


def _end(ask: Ask, ledger: Ledger) -> Outcome:
    """`digest`: the end that has passed; a stretch that was ordered since does not end with it."""
    old = ledger.stretches.get(ask.group)
    what = f"group {ask.group}" if ask.group else "the cluster"
    if old is None or ask.digest not in ("", str(old.until)):
        return Outcome(ledger, True, f"no stretch is set for {what}")
    left = {name: one for name, one in ledger.stretches.items() if name != ask.group}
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
