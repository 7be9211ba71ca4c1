"""Tracks groups that are offline for a restart. The ledger marks them, so they start again even if a node fails
meanwhile.

`GroupEntry.restarter` is the node whose coordinator will request the start after it has applied a configuration.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.placement import state_transitions

#: Used in place of a node name: the leader starts the group as soon as it has stopped.
LEADER = "/"


def begin_restart(entry: GroupEntry, restarter: str, applied_on: str = "") -> GroupEntry:
    """Begin a graceful stop of the group, and record which node will start it again.

    `applied_on` is the node that applies a configuration, for a group that only follows the restart of another.
    """
    cause = Cause(codes.RESTART_REQUESTED, applied_on if restarter == LEADER else restarter)
    return replace(
        state_transitions.begin_stop(entry, cause, None, True),
        wanted=OFFLINE,
        restarter=restarter,
    )


def request_start(entry: GroupEntry) -> GroupEntry:
    """Return the entry of a group that has stopped for a restart, with a start requested on the same node."""
    return replace(
        entry, state=OFFLINE, wanted=ONLINE, target=entry.owner, restarter="", reconfigured=False
    ).with_causes(Cause(codes.ONLINE_REQUESTED))


def advance_restarts(
    groups: Mapping[str, Group],
    before: Ledger,
    ledger: Ledger,
    describe_loss: Callable[[str], Cause] | None = None,
) -> Ledger:
    """Make the leader take over the restarts of a coordinator that is gone, and finish the leader's own restarts.

    A group that has waited for a lost host gets that loss as its cause, because its downtime is no longer planned.
    `describe_loss` returns why a node counts as down.
    """
    names = [name for name, entry in ledger.groups.items() if entry.restarter and name in groups]
    for name in sorted(names, key=lambda name: groups[name].rules.depth):
        entry = ledger.groups[name]
        member = ledger.members.get(entry.restarter)
        if member is not None and member.joined and member == before.members.get(entry.restarter):
            continue
        must_wait = entry.state != OFFLINE or any(
            ledger.groups.get(dependency, NEW_ENTRY).restarter for dependency in groups[name].rules.after
        )
        new = replace(entry, restarter=LEADER) if must_wait else request_start(entry)
        if not must_wait and member is not None:
            if member.boot_id != before.members.get(entry.restarter, member).boot_id:
                new = new.with_causes(Cause(codes.NODE_REBOOTED, entry.restarter))
            elif not member.joined and describe_loss is not None:
                new = new.with_causes(describe_loss(entry.restarter))
        if new != entry:
            ledger = ledger.with_group(name, new)
    return ledger
