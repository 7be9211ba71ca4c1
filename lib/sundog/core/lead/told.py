"""A change of the ledger, told to an operator. Codes: docs/reference/events.md."""

from dataclasses import replace
from typing import Mapping, Optional

from sundog.core.cause import codes
from sundog.core.ledger import timeouts
from sundog.core.ledger.effects import Journal
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger, Member
from sundog.core.ledger.upkeep import done, held, subject

_SAID: Mapping[str, tuple[str, str, str]] = {
    STARTING: ("ASSIGNED", "notice", "goes to {owner}"),
    STOPPING: ("STOPPING", "notice", "is to stop on {owner}"),
    OFFLINE: ("OFFLINE", "notice", "is offline"),
    STOP_FAILED: ("BLOCKED", "error", "stays with {owner}"),
}


def lines(old: Ledger, new: Ledger) -> list[Journal]:
    """What changed between two ledgers, one line for each member and group."""
    told = [
        _joined(name, new)
        for name, member in new.members.items()
        if member.joined and _whole(member) != _whole(old.members.get(name))
    ]
    for name, entry in new.groups.items():
        before = old.groups.get(name, NEW)
        told += _health(name, before, entry)
        told += _among_groups(name, before, entry)
        on_its_way = entry.state == OFFLINE and bool(entry.waits_for) and before.state != ONLINE
        quiet = on_its_way or (entry.state == ONLINE and entry.cause.code != codes.WAITS_FOR_FENCE)
        if quiet or (entry.state, entry.epoch, entry.causes) == (before.state, before.epoch, before.causes):
            continue
        told.append(_group(name, entry))
    told += _voters(old, new) + _upkeep(old, new) + _timeouts(old, new) + _detached(old, new)
    if new.config_version != old.config_version:
        told.append(Journal("CONFIG-VERSION", "notice", f"configuration {new.config_version} is in force"))
    if new.format != old.format:
        told.append(
            Journal(
                "FORMAT",
                "notice",
                f"every node knows format {new.format} of the ledger, which is in use "
                "from now on: no earlier version of Sundog can join any more",
            )
        )
    return told


def _health(name: str, before: GroupEntry, entry: GroupEntry) -> list[Journal]:
    """Of a group that goes on where it is: why, where it was to stop; what is ill, once; and that it serves again."""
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
        return [_line("GROUP-WELL", "notice", f"group {name} serves again on {entry.owner}", name, entry)]
    return []


def _among_groups(name: str, before: GroupEntry, entry: GroupEntry) -> list[Journal]:
    told = []
    if entry.state == STOPPING != before.state and entry.cause.code == codes.DISPLACED:
        said = f"group {name} loses its place on {entry.owner}: {entry.why}"
        told.append(_line("DISPLACED", "warning", said, name, entry))
    if entry.waits_for and (entry.state != before.state or not before.waits_for):
        step = "start" if entry.state == OFFLINE else "stop"
        said = f"the {step} of group {name} waits for {', '.join(entry.waits_for)}: {entry.why}"
        told.append(_line("GROUP-WAITS", "notice", said, name, entry))
    return told


def _line(code: str, severity: str, text: str, name: str, entry: GroupEntry) -> Journal:
    return Journal(code, severity, text, name, entry.owner or "", entry.cause)


def _whole(member: Optional[Member]) -> Optional[Member]:
    """What makes a member another one: not that its daemon was started again."""
    return None if member is None else replace(member, incarnation=0)


def _voters(old: Ledger, new: Ledger) -> list[Journal]:
    # Only the replacement of a node makes a version with the same texts.
    replaced = new.config_version == old.config_version + 1 and new.config_digest == old.config_digest
    told = [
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
            f"{name} does not vote: it has forgotten what it acknowledged; "
            "remove /var/sundog/ledger there and restart its coordinator, or label a disk anew",
            "",
            name,
        )
        for name, life in new.distrusted.items()
        if old.distrusted.get(name) != life
    ]
    if new.next_voters and new.next_voters != old.next_voters:
        told.append(
            Journal(
                "VOTERS-CHANGE",
                "notice",
                f"the vote holders change from {_names(old.voters)} to {_names(new.next_voters)}",
            )
        )
    elif new.voters != old.voters:
        told.append(Journal("VOTERS", "notice", f"the vote holders are {_names(new.voters)}"))
    return told


def _upkeep(old: Ledger, new: Ledger) -> list[Journal]:
    if new.upkeep == old.upkeep:
        return []
    return [
        Journal("MAINTENANCE", "warning", f"{subject(name)} is {done(name)}: {one}")
        for name, one in new.upkeep.items()
        if old.upkeep.get(name) != one
    ] + [
        Journal("MAINTENANCE-OVER", "notice", f"{subject(name)} is in service again, after: {one}")
        for name, one in old.upkeep.items()
        if name not in new.upkeep
    ]


def _timeouts(old: Ledger, new: Ledger) -> list[Journal]:
    told = [
        Journal(
            "STRETCHED",
            "warning",
            f"{timeouts.subject(name)} is stretched {one.factor:g} times: {one.reason} ({one.by})",
            name,
        )
        for name, one in new.stretches.items()
        if old.stretches.get(name) != one
    ]
    told += [
        Journal("STRETCH-OVER", "notice", f"the stretch of {timeouts.subject(name)} is over", name)
        for name in old.stretches
        if name not in new.stretches
    ]
    if old.timeouts is not None and new.timeouts is not None and old.timeouts.wait_s != new.timeouts.wait_s:
        told.append(
            Journal(
                "TIMEOUT-CHANGED",
                "notice",
                f"a silent host loses its groups after {new.timeouts.wait_s:g} s now; it was {old.timeouts.wait_s:g} s",
            )
        )
    return told


def _detached(old: Ledger, new: Ledger) -> list[Journal]:
    told = [
        Journal("DETACHED-OVER", "notice", f"no group runs without a coordinator on {node} any more", "", node)
        for node in old.detached
        if node not in new.detached
    ]
    for node, one in new.detached.items():
        groups = sorted(new.held(node, one.boot_id))
        if node not in old.detached:
            told.append(
                Journal(
                    "DETACHED",
                    "warning",
                    f"the coordinator of {node} may end; running on there without it: {', '.join(groups)}",
                    "",
                    node,
                )
            )
        told += [
            Journal(
                "STILL-DETACHED",
                "error",
                f"group {name} is no longer suspended, but the coordinator of "
                f"{node} is still stopped: nothing watches or moves it",
                name,
                node,
            )
            for name in groups
            if held(old.upkeep, name) and not held(new.upkeep, name)
        ]
    return told


def _names(voters: Mapping[str, str]) -> str:
    return ", ".join(f"{name} ({life})" if life else f"{name} (not heard yet)" for name, life in sorted(voters.items()))


def _joined(name: str, ledger: Ledger) -> Journal:
    member = ledger.members[name]
    return Journal("JOINED", "notice", f"{name} is in the cluster, boot {member.boot_id[:8]}", "", name)


def _group(name: str, entry: GroupEntry) -> Journal:
    if entry.cause.code == codes.WAITS_FOR_FENCE:
        return _line("WAITS-FOR-FENCE", "warning", f"group {name} stays with {entry.owner}: {entry.why}", name, entry)
    if entry.state == OFFLINE and entry.cause.code == codes.SUSPENDED:
        return _line("SUSPENDED-DOWN", "error", f"group {name} is down, and stays so: {entry.why}", name, entry)
    code, severity, text = _SAID[entry.state]
    if entry.state == STARTING and entry.force:
        code = "TAKEOVER"
        severity = "warning"
    if entry.state == STOPPING and entry.target:
        code = "MOVE"
        text = "moves from {owner} to {target}"
    said = text.format(owner=entry.owner, target=entry.target)
    return _line(code, severity, f"group {name} {said}: {entry.why}", name, entry)
