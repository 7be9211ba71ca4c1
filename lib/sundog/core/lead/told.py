"""Describes a change of the ledger as journal entries. docs/reference/events.md lists the codes.

Earlier versions take a group's reason from the text after the first ": ", so no text before the reason may contain that
separator.
"""

from dataclasses import replace
from typing import Mapping, Optional

from sundog.core.cause import codes
from sundog.core.ledger import timeouts
from sundog.core.ledger.effects import Journal
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger, Member
from sundog.core.ledger.upkeep import done, held, subject

_SAID: Mapping[str, tuple[str, str, str]] = {
    STARTING: ("ASSIGNED", "notice", "goes to {owner}"),
    STOPPING: ("STOPPING", "notice", "is stopping on {owner}"),
    OFFLINE: ("OFFLINE", "notice", "is offline"),
    STOP_FAILED: ("BLOCKED", "error", "stays with {owner}"),
}


def lines(old: Ledger, new: Ledger) -> list[Journal]:
    """Return the journal entries for the differences between two ledgers."""
    entries = [
        _joined(name, new)
        for name, member in new.members.items()
        if member.joined and _whole(member) != _whole(old.members.get(name))
    ]
    for name, entry in new.groups.items():
        before = old.groups.get(name, NEW)
        entries += _health(name, before, entry)
        entries += _among_groups(name, before, entry)
        on_its_way = entry.state == OFFLINE and bool(entry.waits_for) and before.state != ONLINE
        quiet = on_its_way or (entry.state == ONLINE and entry.cause.code != codes.WAITS_FOR_FENCE)
        if quiet or (entry.state, entry.epoch, entry.causes) == (before.state, before.epoch, before.causes):
            continue
        entries.append(_group(name, entry))
    entries += _voters(old, new) + _upkeep(old, new) + _timeouts(old, new) + _detached(old, new)
    if new.config_version != old.config_version:
        entries.append(Journal("CONFIG-VERSION", "notice", f"configuration {new.config_version} is active"))
    if new.format != old.format:
        entries.append(
            Journal(
                "FORMAT",
                "notice",
                f"all nodes support ledger format {new.format}, which is used from now on: earlier versions of Sundog "
                "can no longer join",
            )
        )
    return entries


def _health(name: str, before: GroupEntry, entry: GroupEntry) -> list[Journal]:
    """Return the entry for a group that stays on its node: its stop was aborted, it became unhealthy, or it
    recovered.
    """
    if entry.state == ONLINE and before.state == STOPPING:
        return [_line("STAYS", "warning", f"group {name} stays on {entry.owner}: {entry.why}", name, entry)]
    if entry.is_unhealthy and entry.cause != before.cause:
        return [_line("GROUP-ILL", "error", f"group {name} is {entry.why}", name, entry)]
    if (
        entry.state == ONLINE
        and before.is_unhealthy
        and not entry.is_unhealthy
        and entry.cause.code != codes.WAITS_FOR_FENCE
    ):
        return [_line("GROUP-WELL", "notice", f"group {name} is healthy again on {entry.owner}", name, entry)]
    return []


def _among_groups(name: str, before: GroupEntry, entry: GroupEntry) -> list[Journal]:
    entries = []
    if entry.state == STOPPING != before.state and entry.cause.code == codes.DISPLACED:
        text = f"group {name} is displaced from {entry.owner}: {entry.why}"
        entries.append(_line("DISPLACED", "warning", text, name, entry))
    if entry.waits_for and (entry.state != before.state or not before.waits_for):
        step = "start" if entry.state == OFFLINE else "stop"
        text = f"the {step} of group {name} waits for {', '.join(entry.waits_for)}: {entry.why}"
        entries.append(_line("GROUP-WAITS", "notice", text, name, entry))
    return entries


def _line(code: str, severity: str, text: str, name: str, entry: GroupEntry) -> Journal:
    return Journal(code, severity, text, name, entry.owner or "", entry.cause)


def _whole(member: Optional[Member]) -> Optional[Member]:
    """Return the member without its incarnation, so that a coordinator restart is not logged as a join."""
    return None if member is None else replace(member, incarnation=0)


def _voters(old: Ledger, new: Ledger) -> list[Journal]:
    # Only the replacement of a node creates a new version with the same digest.
    replaced = new.config_version == old.config_version + 1 and new.config_digest == old.config_digest
    entries = [
        Journal(
            "NODE-REPLACED",
            "notice",
            f"{name} is being replaced: its vote is revoked until the reinstalled host has joined",
            "",
            name,
        )
        if replaced
        else Journal(
            "VOTE-DISTRUSTED",
            "error",
            f"{name} does not vote: its store has lost acknowledged writes; remove /var/sundog/ledger there and "
            "restart its coordinator, or re-initialise the quorum disk",
            "",
            name,
        )
        for name, store_id in new.distrusted.items()
        if old.distrusted.get(name) != store_id
    ]
    if new.next_voters and new.next_voters != old.next_voters:
        entries.append(
            Journal(
                "VOTERS-CHANGE",
                "notice",
                f"the voters change from {_names(old.voters)} to {_names(new.next_voters)}",
            )
        )
    elif new.voters != old.voters:
        entries.append(Journal("VOTERS", "notice", f"the voters are {_names(new.voters)}"))
    return entries


def _upkeep(old: Ledger, new: Ledger) -> list[Journal]:
    if new.upkeep == old.upkeep:
        return []
    return [
        Journal("MAINTENANCE", "warning", f"{subject(name)} is {done(name)}: {record}")
        for name, record in new.upkeep.items()
        if old.upkeep.get(name) != record
    ] + [
        Journal("MAINTENANCE-OVER", "notice", f"{subject(name)} is in service again, after: {record}")
        for name, record in old.upkeep.items()
        if name not in new.upkeep
    ]


def _timeouts(old: Ledger, new: Ledger) -> list[Journal]:
    entries = [
        Journal(
            "STRETCHED",
            "warning",
            f"{timeouts.subject(name)} is multiplied by {multiplier.factor:g}: {multiplier.reason} ({multiplier.by})",
            name,
        )
        for name, multiplier in new.stretches.items()
        if old.stretches.get(name) != multiplier
    ]
    entries += [
        Journal("STRETCH-OVER", "notice", f"the multiplier for {timeouts.subject(name)} has ended", name)
        for name in old.stretches
        if name not in new.stretches
    ]
    if old.timeouts is not None and new.timeouts is not None and old.timeouts.wait_s != new.timeouts.wait_s:
        entries.append(
            Journal(
                "TIMEOUT-CHANGED",
                "notice",
                f"the groups of a silent node now fail over after {new.timeouts.wait_s:g} s; it was "
                f"{old.timeouts.wait_s:g} s",
            )
        )
    return entries


def _detached(old: Ledger, new: Ledger) -> list[Journal]:
    entries = [
        Journal("DETACHED-OVER", "notice", f"no group runs without a coordinator on {node} any more", "", node)
        for node in old.detached
        if node not in new.detached
    ]
    for node, record in new.detached.items():
        groups = sorted(new.held(node, record.boot_id))
        if node not in old.detached:
            entries.append(
                Journal(
                    "DETACHED",
                    "warning",
                    f"the coordinator of {node} may now exit; these groups keep running there without it: "
                    f"{', '.join(groups)}",
                    "",
                    node,
                )
            )
        entries += [
            Journal(
                "STILL-DETACHED",
                "error",
                f"group {name} is no longer suspended, but the coordinator of {node} is still stopped: the group has "
                "no health checks and no failover",
                name,
                node,
            )
            for name in groups
            if held(old.upkeep, name) and not held(new.upkeep, name)
        ]
    return entries


def _names(voters: Mapping[str, str]) -> str:
    return ", ".join(
        f"{name} ({store_id})" if store_id else f"{name} (not heard yet)" for name, store_id in sorted(voters.items())
    )


def _joined(name: str, ledger: Ledger) -> Journal:
    member = ledger.members[name]
    return Journal("JOINED", "notice", f"{name} is in the cluster, boot {member.boot_id[:8]}", "", name)


def _group(name: str, entry: GroupEntry) -> Journal:
    if entry.cause.code == codes.WAITS_FOR_FENCE:
        return _line("WAITS-FOR-FENCE", "warning", f"group {name} stays with {entry.owner}: {entry.why}", name, entry)
    if entry.state == OFFLINE and entry.cause.code == codes.SUSPENDED:
        return _line("SUSPENDED-DOWN", "error", f"group {name} is down and stays down: {entry.why}", name, entry)
    code, severity, text = _SAID[entry.state]
    if entry.state == STARTING and entry.force:
        code = "TAKEOVER"
        severity = "warning"
    if entry.state == STOPPING and entry.target:
        code = "MOVE"
        text = "moves from {owner} to {target}"
    said = text.format(owner=entry.owner, target=entry.target)
    return _line(code, severity, f"group {name} {said}: {entry.why}", name, entry)
