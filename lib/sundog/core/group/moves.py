"""A group's way through the ledger: stop, confirmed by the owner, then start (rules 6 and 10). Pure."""

from dataclasses import replace
from typing import Mapping, Optional

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause, Causes
from sundog.core.group import recovery
from sundog.core.ledger import whys
from sundog.core.ledger.frames import GroupReport
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger


def confirmed(entry: GroupEntry, report: GroupReport) -> bool:
    """Rule 6: has the owner confirmed that nothing of the group is active there any more?"""
    return report.epoch == entry.epoch and report.state == "stopped"


def fences(on_stop_failed: str) -> bool:
    """Rule 10: does the owner of a group that does not stop reset itself, or wait for a human?"""
    return on_stop_failed == "fence"


def stop(entry: GroupEntry, cause: Cause, target: Optional[str] = None, gentle: bool = False) -> GroupEntry:
    """Begin an orderly stop of what is starting or online; anything else stays as it is, with the new target.

    `gentle`: nobody needs it elsewhere, so it goes on here if somebody uses it.
    """
    if entry.state in (STARTING, ONLINE):
        return replace(entry, state=STOPPING, target=target, gentle=gentle and entry.state == ONLINE).because(cause)
    return replace(entry, target=target)


def start(entry: GroupEntry, node: str, boot_id: str, causes: Causes, holds: tuple[str, ...]) -> GroupEntry:
    """Assign an offline group to a node, under a new epoch."""
    return replace(
        entry, state=STARTING, owner=node, epoch=entry.epoch + 1, boot_id=boot_id, target=None, holds=holds
    ).because(*causes)


def taken(group: Group, ledger: Ledger) -> Optional[str]:
    """What of the group another one has now; None: nothing.

    Things change their group from one configuration to another, and a node that plans or starts may have missed that.
    """
    own = set(group.holds)
    for name, other in ledger.groups.items():
        both = own.intersection(other.holds)
        # A pool that died with its host is with the group that it died with, until a leader hands it over by name.
        if both and name != group.name and (other.state != OFFLINE or other.force):
            return f"{min(both)} is with group {name}, which is {other.state} on {other.owner}"
    return None


def free(entry: GroupEntry, loss: Cause) -> GroupEntry:
    """Take a group from an owner that cannot write any more: the next start may use force."""
    return replace(entry, state=OFFLINE, force=True).because(*whys.after_loss(entry, loss))


def news(entry: GroupEntry, known: Mapping[str, str]) -> dict[str, str]:
    """What of `known` the ledger lacks. Of a zone it is what it needs of a host, which changes with its updates; of a
    program where it is, which changes when somebody moves it; of a pool its GUID, which `zpool reguid` changes where it
    is online, and nothing else does: a start takes no pool of another."""
    changes = ("zone ", "program ", "pool ") if entry.state == ONLINE else ("zone ", "program ")
    return {
        thing: told
        for thing, told in known.items()
        if (thing in entry.holds or thing.startswith("program "))
        and entry.known.get(thing) != told
        and (thing not in entry.known or thing.startswith(changes))
    }


def after_report(entry: GroupEntry, report: GroupReport, current: bool, resets: bool = False) -> GroupEntry:
    """What the owner's report of its own epoch makes of the entry. `resets`: it ends with what it cannot stop.

    `current`: the report was made in knowledge of this ledger; one made before a stop was tried again does not count.
    """
    if confirmed(entry, report):
        return _stopped(entry, report)
    if report.epoch != entry.epoch:
        return entry
    if entry.state in (STARTING, ONLINE) and report.state == "online":
        new = news(entry, report.known)
        entry = replace(entry, known={**entry.known, **new}) if new else entry
    if entry.state == STARTING and report.state == "online":
        return replace(entry, state=ONLINE, force=False)
    if entry.state in (STARTING, ONLINE) and report.state in ("failed", "stop-failed"):
        return _failed(replace(entry, state=STOPPING), report, entry.state == ONLINE)
    if current and entry.state == STOPPING and entry.gentle and report.state == "kept":
        aborted = Cause(codes.STOP_ABORTED, detail=report.reason)
        return replace(entry, state=ONLINE, wanted=ONLINE, target=None).because(aborted)
    if entry.state == STOPPING and report.state == "stop-failed" and current:
        code = codes.STOP_FAILED_RESET if resets else codes.STOP_FAILED
        return replace(entry, state=STOP_FAILED).because(Cause(code, entry.owner or "", detail=report.reason))
    return entry


def _failed(entry: GroupEntry, report: GroupReport, ran: bool) -> GroupEntry:
    assert entry.owner is not None
    failed = recovery.failed(entry, entry.owner, report.finding, ran, report.cause)
    return replace(failed, target=None).because(report.finding.recoded(codes.FAILED, entry.owner))


def _stopped(entry: GroupEntry, report: GroupReport) -> GroupEntry:
    if entry.state in (STARTING, ONLINE):
        return replace(_failed(entry, report, entry.state == ONLINE), state=OFFLINE)
    if entry.state in (STOPPING, STOP_FAILED):
        return replace(entry, state=OFFLINE).because(*whys.after_stop(entry))
    return entry
