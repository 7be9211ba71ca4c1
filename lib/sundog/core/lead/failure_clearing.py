"""Finds the cause of each recorded failure, and clears the failure when that cause is gone (rule 13).

A failure keeps a group off a node for `recovery.window`. It ends earlier on evidence that fits its cause
(core/ledger/failure_causes.py): the node's preflight passes after a host fault, a failed preflight or a reboot; a host
monitor is healthy again; the group that it depends on is serving again; or the resource's configuration has changed. A
preflight that never failed is no evidence.

Evidence can mislead, and a link can flap. So the ledger counts the repairs on each node (`GroupEntry.repairs`). The
first repair counts at once. Each later one counts only when the evidence has lasted four times as long as for the one
before. That soon exceeds the window, and the failure then expires like any other. Times are seconds on the leader's
clock.
"""

from collections.abc import Mapping
from dataclasses import replace
from zlib import crc32

from sundog.config.model import Cluster, Group
from sundog.core.group import dependencies, failure_rechecks
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import failure_causes
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger
from sundog.core.messages.effects import JournalMessage
from sundog.core.recovery import _host_losses, failure_records
from sundog.core.recovery._rounds import Rounds
from sundog.messages import msg

_SECOND_REPAIR_S = 30.0
_GROWTH = 4
_MOST_REPAIRS = 8  # the wait is several days by then
_ENDED_BY_BOOT = (failure_causes.UNCHECKED, failure_causes.UNEXPLAINED, failure_causes.HOST_MONITOR)


def update_failures(view: LeaderView, draft: PlanDraft, chosen: Ledger) -> None:
    """Update the failures of all groups. `chosen` is the ledger that the draft was made from."""
    for name, entry in draft.ledger.groups.items():
        if (entry.failures or entry.repairs) and name in view.cluster.groups:
            for failure in entry.failures:
                _update_failure(view, draft, chosen, view.cluster.groups[name], failure)
            draft.put(name, _without_old_repairs(view, name, draft.entry(name)))
    view.evidence.sweep()
    view.repaired.sweep()


def end_backoffs(groups: tuple[str, ...], view: LeaderView) -> None:
    """End the backoffs that the groups' failures have caused, because an operator clears those failures."""
    for name in groups:
        view.retries[name] = Rounds(cleared_at=view.now)


def required_evidence_s(repairs: int) -> float:
    """Return how long the evidence must last on a node that has had this many recent repairs."""
    return _SECOND_REPAIR_S * _GROWTH ** (repairs - 1) if repairs else 0.0


def find_evidence(
    failure: Failure, recheck: Recheck | None, group: Group, ledger: Ledger, groups: Mapping[str, Group] = {}
) -> str | None:
    """Return the evidence that the cause of the failure is gone, as text for the journal, or None if there is none."""
    if failure.cause == failure_causes.DEPENDENCY:
        failing = dependencies.first_failing(group, ledger, groups)
        return None if failing else msg("the groups that it depends on are serving again")
    if recheck is None or not recheck.passed:
        return None
    if failure.cause in (failure_causes.HOST_FAULT, failure_causes.PREFLIGHT):
        return msg("its preflight passes there again")
    if failure.cause == failure_causes.REBOOTED:
        return msg("the node has booted since, and its preflight passes")
    good = [name for name in failure.bad_monitors if name not in recheck.bad_monitors]
    return (
        msg("host monitor {monitor} is healthy again", monitor=good[0])
        if failure.cause == failure_causes.HOST_MONITOR and good
        else None
    )


def definition_checksum(cluster: Cluster, group: Group, resource: str) -> int:
    """Return a checksum of the configuration of a resource, of the resources that it needs, and of their
    health checks.
    """
    resources = sorted(failure_rechecks.resources_to_recheck(group, resource), key=lambda item: item.name)
    names = {item.name for item in resources}
    monitors = sorted((item for item in group.monitors if item.resource in names), key=lambda item: item.name)
    files = [cluster.files.get(word) for item in resources for word in item.param_values if isinstance(word, str)]
    described = (
        [(item.name, item.type, item.needs, item.site_params or item.params, item.watch) for item in resources],
        files,
        [
            (item.type, item.site_params or item.params, item.watch, item.tries, item.start_wait_s, item.zone)
            for item in monitors
        ],
    )
    watches = [item.watch for item in resources] + [item.watch for item in monitors]
    retries = [watch.retry_settings for watch in watches]
    # Without these settings, the checksum is the one that earlier versions have stored.
    return crc32(repr((described, retries) if any(retries) else described).encode(errors="replace"))


def _update_failure(view: LeaderView, draft: PlanDraft, chosen: Ledger, group: Group, old: Failure) -> None:
    recheck = _recheck_since_failure(view, draft.ledger, group.name, old)
    failure = _with_cause(
        old, recheck, group, draft.ledger, view.cluster.groups, _has_booted(old.node, chosen, draft.ledger)
    )
    if view.cluster.digest == draft.ledger.config_digest and failure.config_version != draft.ledger.config_version:
        present = definition_checksum(view.cluster, group, failure.resource)
        if failure.config_version and present != failure.definition:
            _clear_failure(view, draft, group.name, failure, msg("its configuration has changed"), repairs=0)
            return
        failure = replace(failure, config_version=draft.ledger.config_version, definition=present)
    entry = draft.entry(group.name)
    if failure != old:
        failures = tuple(failure if other is old else other for other in entry.failures)
        draft.put(group.name, replace(entry, failures=failures))
    proof = find_evidence(failure, recheck, group, draft.ledger, view.cluster.groups)
    repairs = entry.repairs.get(failure.node, 0)
    required_s = required_evidence_s(repairs)
    if entry.is_unhealthy and failure.cause == failure_causes.PREFLIGHT:
        required_s = min(required_s, _SECOND_REPAIR_S)  # a node that may flap is better than one that fails now
    if proof and view.evidence.age_s(view.now, (group.name, failure.node, failure.epoch)) >= required_s:
        _clear_failure(view, draft, group.name, failure, proof, min(repairs + 1, _MOST_REPAIRS))


def _recheck_since_failure(view: LeaderView, ledger: Ledger, group: str, failure: Failure) -> Recheck | None:
    """Return the result of the check that the node's current boot ran after this failure, if there is one."""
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


def _with_cause(
    failure: Failure,
    recheck: Recheck | None,
    group: Group,
    ledger: Ledger,
    groups: Mapping[str, Group],
    booted: bool,
) -> Failure:
    """Return the failure with its cause.

    Only the first check after a failure can explain it, since later faults did not cause it.
    """
    if booted and failure.cause in _ENDED_BY_BOOT:
        return replace(failure, cause=failure_causes.REBOOTED, bad_monitors=())
    if (
        failure.cause == failure_causes.UNCHECKED
        and not failure.was_online
        and dependencies.first_failing(group, ledger, groups)
    ):
        return replace(failure, cause=failure_causes.DEPENDENCY)
    if recheck is None or failure.cause not in (failure_causes.UNCHECKED, failure_causes.HOST_FAULT):
        return failure
    if not recheck.passed:
        return replace(failure, cause=failure_causes.PREFLIGHT)
    if failure.cause == failure_causes.HOST_FAULT:
        return failure
    cause = failure_causes.HOST_MONITOR if recheck.bad_monitors else failure_causes.UNEXPLAINED
    return replace(failure, cause=cause, bad_monitors=recheck.bad_monitors)


def _clear_failure(view: LeaderView, draft: PlanDraft, group: str, failure: Failure, reason: str, repairs: int) -> None:
    entry = failure_records.clear_failures(draft.entry(group), failure.node)
    if failure.cause == failure_causes.PREFLIGHT or not repairs:
        # A preflight that had failed passes, or the configuration is new. Other evidence may be only the reset itself.
        entry = _host_losses.after_repair(entry, failure.node)
    draft.put(group, replace(entry, repairs={**entry.repairs, failure.node: repairs}) if repairs else entry)
    draft.effects.append(
        JournalMessage(
            "FAILURE-CLEARED",
            "notice",
            msg("group {group} may run on {node} again: {reason}", group=group, node=failure.node, reason=reason),
            group,
            failure.node,
        )
    )


def _without_old_repairs(view: LeaderView, group: str, entry: GroupEntry) -> GroupEntry:
    """Reset the repair count of each node that has had no failure for a whole `recovery.window`."""
    failed = {failure.node for failure in entry.failures}
    kept: dict[str, int] = {
        node: count
        for node, count in entry.repairs.items()
        if node in failed or view.repaired.age_s(view.now, (group, node)) < view.cluster.recovery.window_s
    }
    return entry if len(kept) == len(entry.repairs) else replace(entry, repairs=kept)
