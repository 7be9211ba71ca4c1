"""Records which group has cost a host, times the pauses that follow, and ends the record.

core/recovery/_host_losses.py has the rule. Times are seconds on the leader's clock. A new leader begins the present
pause again, which can only make it longer.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.truncation import truncate_reason
from sundog.core.lead import cluster_stop
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger import failure_causes
from sundog.core.ledger._host_loss import ALONE, IDLE_HOST, PAUSED, UNRESTRAINED, HostLoss
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, Failure, GroupEntry, Ledger
from sundog.core.member import join
from sundog.core.placement import constraints, state_transitions
from sundog.core.recovery import _host_losses
from sundog.messages import msg

_MAX_DETAIL_LENGTH = 100
#: A group that is suspected of panics is no longer restrained once it has been online for this long.
_TRIAL_S = 600.0


def release_groups(draft: PlanDraft, owned: Mapping[str, GroupEntry], cause: Cause) -> None:
    """Take these groups from a boot that has ended, and record the loss for those that may have caused it."""
    ledger = draft.ledger
    losses = _blame_groups(owned, ledger)
    is_explained = any(loss.by_stop or loss.by_panic for loss in losses.values())
    for name, entry in owned.items():
        released = state_transitions.release_from_owner(entry, cause)
        if name in losses:
            released = replace(released, host_loss=losses[name])
        elif entry.state == ONLINE and not is_explained:
            released = replace(released, lost_hosts=tuple(sorted({*entry.lost_hosts, entry.owner or ""})))
        draft.put(name, released)
    # Other groups may have been suspected of an earlier loss together with these. They were not on this host, so they
    # are no longer suspected.
    narrowed = {_host_losses.identify_suspicion(owned[name]) for name in losses} - {None}
    for name, entry in draft.ledger.groups.items() if narrowed else ():
        if _host_losses.identify_suspicion(entry) in narrowed:
            draft.put(name, replace(entry, host_loss=None))


def _blame_groups(owned: Mapping[str, GroupEntry], ledger: Ledger) -> dict[str, HostLoss]:
    """Return the new records. A group that ran undisturbed, as in a power cut, gets none."""
    certain = {
        name: entry
        for name, entry in owned.items()
        if entry.stops_by_reset or (entry.state == STOP_FAILED and entry.cause.code != codes.STOP_UNPROVEN)
    }
    if certain:
        # A group that an operator has stopped can still serve, so it is not kept down.
        return {
            name: _add_loss(entry, PAUSED if _find_failure(entry) else UNRESTRAINED) for name, entry in certain.items()
        }
    return _blame_likeliest({name: entry for name, entry in owned.items() if _is_suspect(entry)}, ledger)


def _blame_likeliest(suspects: Mapping[str, GroupEntry], ledger: Ledger) -> dict[str, HostLoss]:
    """Return the new records of those suspects that have cost the most hosts, if possible of restrained ones."""
    ranks = {
        name: (_count_losses(entry), bool(entry.host_loss and entry.host_loss.restraint))
        for name, entry in suspects.items()
    }
    count, is_restrained = max(ranks.values(), default=(0, False))
    likeliest = {name: entry for name, entry in suspects.items() if ranks[name] == (count, is_restrained)}
    # Two power cuts may hit two starts in a row, so a start is the culprit only if it has had another chance.
    is_stop = all(entry.state == STOPPING for entry in likeliest.values())
    is_clear = len(likeliest) == 1 and (count >= 2 or is_stop)
    if is_restrained and count > 2:  # the second panic is reported too late to divide the start that follows it
        # Suspects of panics that have all shared another host cannot be divided, as with affinity partners.
        suspicions = {_host_losses.identify_suspicion(entry) for entry in likeliest.values()} - {None}
        sharers = {
            name for name, entry in ledger.groups.items() if _host_losses.identify_suspicion(entry) in suspicions
        }
        is_clear = is_clear or sharers == likeliest.keys()
    return {name: _add_loss(entry, PAUSED if is_clear else ALONE) for name, entry in likeliest.items()}


def _count_panic(draft: PlanDraft, node: str) -> None:
    """Record the loss of a host that has panicked. Its next panic in a row says more about it than about its groups."""
    present = {name: entry for name, entry in draft.ledger.groups.items() if node in entry.lost_hosts}
    losses = _blame_likeliest(
        {
            name: replace(entry, state=ONLINE, owner=node)  # as it was then
            for name, entry in present.items()
            if entry.host_loss is None or not (entry.host_loss.by_stop or entry.host_loss.node == node)
        },
        draft.ledger,
    )
    for name, entry in present.items():
        others = tuple(other for other in entry.lost_hosts if other != node)
        draft.put(name, replace(entry, lost_hosts=others, host_loss=losses.get(name, entry.host_loss)))


def _count_losses(entry: GroupEntry) -> int:
    return 0 if entry.host_loss is None else entry.host_loss.count


def _find_failure(entry: GroupEntry) -> Failure | None:
    """Return the failure for which the group is being stopped, if there is one."""
    return next(
        (failure for failure in entry.failures if (failure.node, failure.epoch) == (entry.owner, entry.epoch)), None
    )


def _is_suspect(entry: GroupEntry) -> bool:
    """Return whether the group was starting, or stopping after a failure that no outside fault explains.

    After two panics, an online group is a suspect too, because the next host is lost before this one can report.
    """
    if entry.state == ONLINE:
        return _host_losses.identify_suspicion(entry) is not None
    failure = _find_failure(entry) if entry.state == STOPPING else None
    return entry.state == STARTING or (failure is not None and failure.cause not in failure_causes.EXPLAINED)


def _describe_error(entry: GroupEntry) -> str:
    """Return the error of the failed stop, or else that of the failure which has led to the stop.

    A leader may reset itself before the other voters have stored its failed stop.
    """
    if entry.cause.code in (codes.STOP_FAILED, codes.STOP_FAILED_RESET):
        return entry.cause.detail
    failure = _find_failure(entry)
    return "" if failure is None else msg("it was being stopped after this failure: {reason}", reason=failure.reason)


def _add_loss(entry: GroupEntry, restraint: str) -> HostLoss:
    """Return the group's record after one more loss. The restraint applies from the second loss on."""
    earlier = entry.host_loss
    by_stop = entry.state not in (STARTING, ONLINE)
    return HostLoss(
        entry.owner or "",
        entry.epoch,
        _count_losses(entry) + 1,
        by_stop=by_stop,
        restraint=UNRESTRAINED if earlier is None else restraint,
        pauses=0 if earlier is None else earlier.pauses,
        detail=truncate_reason(_describe_error(entry), _MAX_DETAIL_LENGTH) if by_stop else "",
        by_panic=entry.state == ONLINE or (not by_stop and earlier is not None and earlier.by_panic),
    )


def may_reset_owner(view: LeaderView, draft: PlanDraft, name: str) -> bool:
    """Return whether a failed stop of the group resets its owner now (rule 10)."""
    group = view.cluster.groups.get(name)
    is_spared = group is not None and _host_losses.must_spare_owner(group, draft.ledger)
    return state_transitions.should_self_fence(view.cluster.recovery.on_stop_failed) and not is_spared


def update_losses(view: LeaderView, draft: PlanDraft) -> None:
    """Count the reported panics, end the pauses that are over, and drop the records that no longer apply."""
    for node, peer in view.peers.peers.items():
        if peer.beat is not None and peer.beat.has_panicked and join.is_member(node, peer.beat.boot_id, draft.ledger):
            _count_panic(draft, node)
    for name, entry in draft.ledger.groups.items():
        if not (entry.host_loss or entry.lost_hosts) or name not in view.cluster.groups:
            continue
        is_well = cluster_stop.is_in_wanted_state(entry) and not entry.awaits_recovery
        if is_well and view.evidence.age_s(view.now, ("well", name, entry.epoch)) >= view.cluster.recovery.window_s:
            draft.put(name, replace(entry, host_loss=None, lost_hosts=()))
        elif entry.host_loss is not None:
            draft.put(name, _update_loss(view, draft, name, entry, entry.host_loss))


def _update_loss(view: LeaderView, draft: PlanDraft, name: str, entry: GroupEntry, loss: HostLoss) -> GroupEntry:
    def has_lasted(condition: str, seconds: float) -> bool:
        return view.evidence.age_s(view.now, (condition, name, entry.epoch, loss.pauses)) >= seconds

    has_host_survived = entry.epoch > loss.epoch and entry.state in (ONLINE, OFFLINE)
    if loss.by_panic:
        has_host_survived = entry.state == ONLINE and has_lasted("online", _TRIAL_S)
    elif has_host_survived and not loss.by_stop:
        return replace(entry, host_loss=None)
    if has_host_survived and loss.restraint:
        return replace(entry, host_loss=replace(loss, restraint=UNRESTRAINED))
    if loss.restraint == PAUSED and has_lasted("paused", _host_losses.pause_s(loss)):
        return replace(entry, host_loss=replace(loss, restraint=IDLE_HOST, pauses=loss.pauses + 1))
    if _is_stop_retried(view, draft, entry):
        if may_reset_owner(view, draft, name):
            return replace(entry, state=STOPPING)  # the other groups have left, so another failure resets the host
        if has_lasted("blocked", _host_losses.pause_s(loss)):
            return replace(entry, state=STOPPING, host_loss=replace(loss, pauses=loss.pauses + 1))
    return entry


def _is_stop_retried(view: LeaderView, draft: PlanDraft, entry: GroupEntry) -> bool:
    """Return whether the group is blocked by this rule alone. With `on_stop_failed: block`, an operator must act."""
    return (
        _host_losses.is_reset_withheld(entry)
        and entry.cause.code != codes.STOP_UNPROVEN
        and state_transitions.should_self_fence(view.cluster.recovery.on_stop_failed)
        and not constraints.is_owner_lost(entry, draft.ledger)
    )
