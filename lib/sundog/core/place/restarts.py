"""Groups that are offline for a restart. The ledger marks them, so they come back whoever dies meanwhile. Pure.

`GroupEntry.restarter` is the node whose coordinator will ask for the start, after it has applied a configuration.
"""

from dataclasses import replace
from typing import Mapping

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import moves
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, GroupEntry, Ledger

#: In place of a node: the leader starts the group as soon as it has stopped.
LEADER = "/"


def begun(entry: GroupEntry, restarter: str) -> GroupEntry:
    return replace(moves.stop(entry, Cause(codes.RESTART_REQUESTED), None, True), wanted=OFFLINE, restarter=restarter)


def due(entry: GroupEntry) -> GroupEntry:
    """The group has stopped, and is asked for where it ran."""
    return replace(entry, state=OFFLINE, wanted=ONLINE, target=entry.owner, restarter="", reconfigured=False).because(
        Cause(codes.ONLINE_REQUESTED)
    )


def followed(groups: Mapping[str, Group], before: Ledger, ledger: Ledger) -> Ledger:
    """The leader takes over the restarts of a coordinator that is gone, and finishes its own."""
    names = [name for name, entry in ledger.groups.items() if entry.restarter and name in groups]
    for name in sorted(names, key=lambda name: groups[name].rules.depth):
        entry = ledger.groups[name]
        member = ledger.members.get(entry.restarter)
        if member is not None and member.joined and member == before.members.get(entry.restarter):
            continue
        early = entry.state != OFFLINE or any(ledger.groups.get(one, NEW).restarter for one in groups[name].rules.after)
        new = replace(entry, restarter=LEADER) if early else due(entry)
        if new != entry:
            ledger = ledger.with_group(name, new)
    return ledger
