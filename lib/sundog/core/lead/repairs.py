"""The leader finds the cause of each remembered failure, and clears the failure when that cause is gone (rule 13).

A failure keeps a group off a node for `recovery.window`. It ends earlier on evidence that fits its cause (causes.py):
the node's preflight passes after a host fault, a failed preflight or a boot; a host monitor is good again; the group
that it needs serves again; the resource is configured differently. A preflight that never failed is no evidence.

Evidence can mislead, and a link can flap. So the ledger counts the repairs on each node (`GroupEntry.repairs`). The
first counts at once. Each later one counts only when the evidence has lasted four times as long as for the one before.
That soon exceeds the window, and the failure then ages like any other. Instants are seconds of the leader's clock.
"""

from dataclasses import replace
from typing import Optional
from zlib import crc32

from sundog.config.model import Cluster, Group
from sundog.core.group import dependencies, rechecks, recovery
from sundog.core.lead import relief
from sundog.core.lead.draft import Draft, View
from sundog.core.ledger import causes, formats
from sundog.core.ledger.causes import Recheck
from sundog.core.ledger.effects import Journal
from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger

_SECOND_REPAIR_S = 30.0
_GROWTH = 4
_MOST_REPAIRS = 8  # their wait is several days
_ENDED_BY_BOOT = (causes.UNCHECKED, causes.UNEXPLAINED, causes.HOST_MONITOR)


def follow(view: View, draft: Draft, chosen: Ledger) -> None:
    """Bring the failures of all groups up to date. `chosen` is the ledger that the draft was made from."""
    if draft.ledger.format < formats.THIRD:
        return
    for name, entry in draft.ledger.groups.items():
        if (entry.failures or entry.repairs) and name in view.cluster.groups:
            for failure in entry.failures:
                _follow_failure(view, draft, chosen, view.cluster.groups[name], failure)
            draft.put(name, _without_old_repairs(view, name, draft.entry(name)))
    view.evidence.sweep()
    view.repaired.sweep()


def end_pauses(groups: tuple[str, ...], view: View) -> None:
    """An operator who clears a group's failures also ends the pauses that they have caused."""
    for name in groups:
        view.tours.forget((relief.tour(name, host_fault=False), relief.tour(name, host_fault=True)))
        view.retries.forget((name,))


def wait_s(repairs: int) -> float:
    """How long evidence has to last on a node that has had so many repairs lately."""
    return _SECOND_REPAIR_S * _GROWTH ** (repairs - 1) if repairs else 0.0


def evidence(failure: Failure, recheck: Optional[Recheck], group: Group, ledger: Ledger) -> Optional[str]:
    """What shows that the cause of the failure is gone, for the journal; None if nothing does."""
    if failure.cause == causes.DEPENDENCY:
        return None if dependencies.first_failing(group, ledger) else "the groups that it needs serve again"
    if recheck is None or not recheck.passed:
        return None
    if failure.cause in (causes.HOST_FAULT, causes.PREFLIGHT):
        return "its preflight passes there again"
    if failure.cause == causes.REBOOTED:
        return "the node has booted since, and its preflight passes"
    good = [name for name in failure.bad_monitors if name not in recheck.bad_monitors]
    return f"host monitor {good[0]} is good again" if failure.cause == causes.HOST_MONITOR and good else None


def definition(cluster: Cluster, group: Group, resource: str) -> int:
    """A checksum of what the configuration says of a resource, of those that it needs, and of their health checks."""
    resources = sorted(rechecks.covered(group, resource), key=lambda one: one.name)
    names = {one.name for one in resources}
    monitors = sorted((one for one in group.monitors if one.resource in names), key=lambda one: one.name)
    files = [cluster.files.get(word) for one in resources for word in one.words if isinstance(word, str)]
    described = (
        [(one.name, one.type, one.needs, one.params, one.watch) for one in resources],
        files,
        [(one.type, one.params, one.watch, one.tries, one.start_wait_s, one.zone) for one in monitors],
    )
    return crc32(repr(described).encode(errors="replace"))


def _follow_failure(view: View, draft: Draft, chosen: Ledger, group: Group, old: Failure) -> None:
    recheck = _recheck(view, draft.ledger, group.name, old)
    failure = _with_cause(old, recheck, group, draft.ledger, _has_booted(old.node, chosen, draft.ledger))
    if view.cluster.digest == draft.ledger.config_digest and failure.config_version != draft.ledger.config_version:
        present = definition(view.cluster, group, failure.resource)
        if failure.config_version and present != failure.definition:
            _clear(view, draft, group.name, failure, "its configuration has changed", repairs=0)
            return
        failure = replace(failure, config_version=draft.ledger.config_version, definition=present)
    entry = draft.entry(group.name)
    if failure != old:
        failures = tuple(failure if one is old else one for one in entry.failures)
        draft.put(group.name, replace(entry, failures=failures))
    if failure.cause == causes.PREFLIGHT != old.cause:
        # Preflight sees this fault, so a node that passes it is worth a move.
        view.tours.forget((relief.tour(group.name, host_fault=True),))
    shown = evidence(failure, recheck, group, draft.ledger)
    repairs = entry.repairs.get(failure.node, 0)
    if shown and view.evidence.age_s(view.now, (group.name, failure.node, failure.epoch)) >= wait_s(repairs):
        _clear(view, draft, group.name, failure, shown, min(repairs + 1, _MOST_REPAIRS))


def _recheck(view: View, ledger: Ledger, group: str, failure: Failure) -> Optional[Recheck]:
    """What the present boot of the node has found since this very failure."""
    peer = view.peers.peers.get(failure.node)
    member = ledger.members.get(failure.node)
    if peer is None or peer.beat is None or member is None or not member.joined or peer.beat.boot_id != member.boot_id:
        return None
    recheck = peer.beat.rechecks.get(group)
    return recheck if recheck is not None and recheck.epoch == failure.epoch else None


def _has_booted(node: str, before: Ledger, after: Ledger) -> bool:
    old = before.members.get(node)
    new = after.members.get(node)
    return new is not None and (old is None or old.boot_id != new.boot_id)


def _with_cause(failure: Failure, recheck: Optional[Recheck], group: Group, ledger: Ledger, booted: bool) -> Failure:
    """Only the first check after a failure can explain it: what goes wrong later was not its cause."""
    if booted and failure.cause in _ENDED_BY_BOOT:
        return replace(failure, cause=causes.REBOOTED, bad_monitors=())
    if failure.cause == causes.UNCHECKED and not failure.ran and dependencies.first_failing(group, ledger):
        return replace(failure, cause=causes.DEPENDENCY)
    if recheck is None or failure.cause not in (causes.UNCHECKED, causes.HOST_FAULT):
        return failure
    if not recheck.passed:
        return replace(failure, cause=causes.PREFLIGHT)
    if failure.cause == causes.HOST_FAULT:
        return failure
    cause = causes.HOST_MONITOR if recheck.bad_monitors else causes.UNEXPLAINED
    return replace(failure, cause=cause, bad_monitors=recheck.bad_monitors)


def _clear(view: View, draft: Draft, group: str, failure: Failure, because: str, repairs: int) -> None:
    entry = recovery.cleared(draft.entry(group), failure.node)
    draft.put(group, replace(entry, repairs={**entry.repairs, failure.node: repairs}) if repairs else entry)
    view.tours.shorten(view.now, (relief.tour(group, failure.cause in causes.EXPLAINED),))
    draft.said.append(
        Journal(
            "FAILURE-CLEARED",
            "notice",
            f"group {group} may run on {failure.node} again: {because}",
            group,
            failure.node,
        )
    )


def _without_old_repairs(view: View, group: str, entry: GroupEntry) -> GroupEntry:
    """The count of a node begins anew after a whole window in which no failure was held against it."""
    failed = {one.node for one in entry.failures}
    kept: dict[str, int] = {
        node: count
        for node, count in entry.repairs.items()
        if node in failed or view.repaired.age_s(view.now, (group, node)) < view.cluster.recovery.window_s
    }
    return entry if len(kept) == len(entry.repairs) else replace(entry, repairs=kept)
