"""Computes the next ledger from the chosen ledger and the leader's view.

The steps run in a fixed order. The leader admits nodes, changes the voters, evicts silent nodes and fences them. It
then records the owners' reports and carries out operator requests. Last, it places offline groups, and begins
failovers, failbacks and drains. Each step changes a draft, and all changes of one plan are proposed as one ledger
version. This module keeps no state.
"""

from dataclasses import replace
from typing import Mapping

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import holdings, mirrors, moves, placement, recovery
from sundog.core.group.load import Load
from sundog.core.lead import (
    consent,
    departure,
    detaching,
    failback,
    fencing,
    forcing,
    fork,
    parting,
    placing,
    probation,
    relief,
    repairs,
    request_handlers,
    requests,
    retiming,
    strays,
    upkeep,
    whole,
)
from sundog.core.lead.draft import Draft, View
from sundog.core.ledger import formats
from sundog.core.ledger.effects import Effect, Journal, Send
from sundog.core.ledger.findings import Findings
from sundog.core.ledger.frames import Refused, Told
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STARTING, STOPPING, Ledger, Member
from sundog.core.ledger.requests import RequestEnvelope
from sundog.core.ledger.upkeep import suspended
from sundog.core.member import join, takeover
from sundog.core.place import manual, restarts, stops
from sundog.core.vote import arbiter, electorate, voters

#: A node that has been silent for this fraction of the timeout gets no group. A new leader waits _SETTLE_BEATS
#: heartbeat intervals before it places any group.
_QUIET = 0.5
_SETTLE_BEATS = 2
_AT_REST = 0.5  # fraction of the timeout between two plans while nothing is pending
_REMEMBERED = 16  # IDs of completed requests that the ledger keeps
_UPGRADES = 30  # timeouts after which the leader logs the nodes that hold back the ledger format


def make(
    view: View,
    ledger: Ledger,
    asks: Mapping[str, tuple[str, RequestEnvelope]],
    learned: recovery.Learned,
    present: electorate.Present,
) -> Draft:
    """Return the draft of the next ledger. Its version is unchanged if there is nothing to change."""
    draft = Draft(ledger)
    if not ledger.config_version:
        draft.ledger = replace(ledger, config_version=1, config_digest=view.cluster.digest)
    interrupted = view.cold_start.interrupted(view.cluster, ledger, view.peers)
    _admit(view, draft)
    draft.ledger = forcing.followed(draft.ledger)
    present = _vote(view, draft, present)
    _depose(view, draft)
    fencing.follow(view, draft)
    _follow_reports(view, draft)
    # An absent node may return with an older configuration, so changed groups stay marked until all nodes are back.
    away = any(node not in ledger.members or not ledger.members[node].joined for node in view.cluster.nodes)
    draft.ledger = holdings.followed(view.cluster, draft.ledger, present.agreed and not away)
    _forget_failures(view, draft, learned)
    repairs.follow(view, draft, ledger)
    _forget_removed(view, draft)
    draft.ledger = upkeep.followed(view.cluster, draft.ledger)
    draft.ledger = fork.settled(draft.ledger, view.me, view.fork)
    _raise_format(view, draft)
    _note_releases(view, draft)
    strays.follow(view, draft, ledger)
    draft.ledger = manual.held_back(view.cluster, draft.ledger, set())
    nodes = nodes_seen(view, draft.ledger)
    before = draft.ledger
    for origin, envelope in asks.values():
        outcome = request_handlers.carry_out(envelope, view, draft, nodes, present)
        if outcome.ledger is not draft.ledger:
            request_ids = (*draft.ledger.carried_out, envelope.id)[-_REMEMBERED:]
            outcome = replace(outcome, ledger=replace(outcome.ledger, carried_out=request_ids))
        draft.ledger = stops.taken_along(view.cluster.groups, draft.ledger, outcome.ledger)
        reply = Told(envelope.id, outcome.ok, outcome.text, outcome.remedy, outcome.findings, outcome.code)
        draft.answers.append((origin, reply if ledger.format >= formats.THIRD else replace(reply, code="")))
    if draft.ledger.config_version != before.config_version:
        draft.ledger = failback.reconfigured(view.cluster, draft.ledger)
        view.chosen.clear()
    if draft.ledger.members is not before.members or draft.ledger.upkeep is not before.upkeep:
        nodes = nodes_seen(view, draft.ledger)
    if draft.confirmed:
        fencing.follow(view, draft)
    draft.ledger = probation.followed(ledger, draft.ledger)
    draft.ledger = restarts.followed(view.cluster.groups, ledger, draft.ledger)
    draft.ledger = whole.followed(view.cluster, draft.ledger)
    draft.ledger = detaching.followed(draft.ledger)
    retiming.follow(view, draft, ledger, present.agreed, away)
    settled_at = _settled_at(view, draft.ledger)
    if view.now < settled_at:
        draft.wake_at = min(draft.wake_at, settled_at)
    else:
        draft.ledger = manual.held_back(view.cluster, draft.ledger, interrupted)
        placing.place(view, draft, consent.without_preflight(nodes, draft.ledger))
        _move_groups(view, draft, nodes)
    draft.ledger = stops.in_order(view.cluster.groups, ledger, draft.ledger)
    draft.wake_at = min(draft.wake_at, view.now + _look_again_after(view, draft))
    if draft.ledger.groups is not ledger.groups:
        draft.ledger = recovery.within_room(draft.ledger)
    draft.ledger = draft.ledger.allowed()
    if draft.ledger is not ledger and draft.ledger != ledger:
        draft.ledger = replace(draft.ledger, version=ledger.version + 1)
    return draft


def standbys(view: View, ledger: Ledger, envelope: RequestEnvelope) -> Told:
    """Report the groups that have no standby.

    Every `sundog status` asks this, so the reply uses the chosen ledger without a plan.
    """
    alone = placement.alone(view.cluster.groups.values(), nodes_seen(view, ledger), ledger)
    outcome = requests.answered(envelope.request, ledger, Findings(alone))
    return Told(envelope.id, True, outcome.text, findings=outcome.findings)


def _settled_at(view: View, ledger: Ledger) -> float:
    """Return when a new leader may place groups: once it has heard the live nodes, and no earlier leader's changes can
    be unknown.
    """
    settled_at = view.elected_at + _SETTLE_BEATS * view.cluster.timing.beat_s
    if view.cluster.arbiter is not None or any(
        voters.ARBITER in voter_set for voter_set in voters.in_force(ledger, {})
    ):
        # Changes that another leader made with the arbiter's vote are unknown here, so its leases must expire first.
        settled_at = max(settled_at, view.led_at + ledger.wait_s(view.cluster.timing))
    own = view.peers.peers[view.me].beat
    if (
        own is not None
        and ledger.format >= formats.THIRD
        and any(peer.beat is None for peer in view.peers.peers.values())
    ):
        started_at = view.peers.since(view.me, own.boot_id)
        settled_at = max(settled_at, forcing.listens_until(started_at, view.cluster.timing.timeout_s))
    return settled_at


def _look_again_after(view: View, draft: Draft) -> float:
    """Return the seconds until the next plan: one heartbeat interval while anything is pending, otherwise longer.

    Reports and known deadlines trigger a plan sooner.
    """
    ledger = draft.ledger
    at_rest = (
        not (draft.waits or ledger.next_voters or view.cluster.arbiter)
        and all(member.joined for member in ledger.members.values())
        and all(
            whole.at_rest(entry)
            for name, entry in ledger.groups.items()
            if entry.state != OFFLINE or name in view.cluster.groups
        )
    )
    return _AT_REST * view.cluster.timing.timeout_s if at_rest else view.cluster.timing.beat_s


def nodes_seen(view: View, ledger: Ledger) -> placement.Nodes:
    """Return which nodes could take a group, as the leader sees them."""
    timeout_s = view.cluster.timing.timeout_s
    down: dict[str, str] = {}
    unfit: dict[str, Mapping[str, str]] = {}
    for node, peer in view.peers.peers.items():
        member = ledger.members.get(node)
        if member is None or not member.joined:
            down[node] = "it is not in the cluster now"
        elif view.proofs.barred_at(node, member.boot_id) is not None:
            down[node] = "it is fenced from its disks until it reboots"
        elif node != view.me and (
            peer.beat is None or view.peers.heard_at(node, member.boot_id) < view.now - _QUIET * timeout_s
        ):
            down[node] = "the leader does not hear it"
        elif node != view.me and view.now >= view.peers.deaf_at(node, member.boot_id) - (1 - _QUIET) * timeout_s:
            down[node] = "it does not hear the leader"
        elif peer.beat is not None and peer.beat.unfit:
            unfit[node] = peer.beat.unfit
    waits = {
        **_active_elsewhere(view, ledger),
        **fork.held(view.cluster, view.me, view.fork),
        **upkeep.keeps(ledger, view.cluster.groups),
    }
    down.update(upkeep.away(ledger, view.cluster.nodes))
    down.update(departure.away(view, ledger))
    return placement.Nodes(down, unfit, view.now < view.elected_at + timeout_s, waits, view.load or Load(view.cluster))


def _active_elsewhere(view: View, ledger: Ledger) -> dict[str, str]:
    """Return the groups that must not start because a live node reports them as active, or may do so, each with the
    reason.
    """
    waits: dict[str, str] = {}
    for node, peer in view.peers.peers.items():
        beat = peer.beat
        if node != view.me and join.has_yet_to_say(view.now, node, ledger, view.peers, view.cluster.timing):
            waits.update(dict.fromkeys(view.cluster.groups, f"{node} has not reported its active groups yet"))
        if (
            beat is not None
            and not view.proofs.over(node, beat.boot_id)
            and view.now < view.peers.spoke_at(node, beat.boot_id) + view.cluster.timing.timeout_s
        ):
            waits.update(
                {
                    name: f"{node} reports it as {report.state}"
                    for name, report in beat.groups.items()
                    if report.state != "stopped" and ledger.groups.get(name, NEW).state == OFFLINE
                }
            )
    return waits


def _admit(view: View, draft: Draft) -> None:
    """Admit the boots that may join, refuse the others, and free the groups of the boots that they replace."""
    beat_s = view.cluster.timing.beat_s
    for node, peer in view.peers.peers.items():
        beat = peer.beat
        member = draft.ledger.members.get(node)
        if (
            beat is not None
            and member is not None
            and join.is_member(node, beat.boot_id, draft.ledger)
            and beat.incarnation > member.incarnation
        ):
            draft.ledger = draft.ledger.with_member(node, replace(member, incarnation=beat.incarnation))
        if member is None and view.cluster.digest != draft.ledger.config_digest:
            continue  # the node may have been removed from the active configuration
        if (
            beat is None
            or (node != view.me and beat.vote in arbiter.FORKED)
            or join.is_member(node, beat.boot_id, draft.ledger)
            or view.now > view.peers.spoke_at(node, beat.boot_id) + join.SILENT_BEATS * beat_s
        ):
            continue
        decision = fencing.verdict(view, draft.ledger, node, beat) or join.verdict(
            view.now, node, beat, draft.ledger, view.peers, view.cluster.timing
        )
        if isinstance(decision, Refused):
            draft.said += _refuse(view, draft.ledger, node, decision)
        elif decision is None and view.now < view.peers.deaf_at(node, beat.boot_id):
            if join.is_restored(node, beat.boot_id, beat.incarnation, draft.ledger):
                draft.ledger = electorate.distrusting(draft.ledger, {node: draft.ledger.voters.get(node, "")})
            draft.ledger = draft.ledger.with_member(node, Member(beat.boot_id, beat.incarnation, beat.hostid))
            for group, entry in draft.ledger.groups.items():
                if entry.owner == node and entry.state != OFFLINE and entry.boot_id != beat.boot_id:
                    draft.put(group, moves.free(entry, Cause(codes.NODE_REBOOTED, node)))


def _refuse(view: View, ledger: Ledger, node: str, refused: Refused) -> list[Effect]:
    # A node that is refused permanently exits and takes its vote along. Admit the other voters first, so that quorum
    # remains.
    if refused.fatal and view.now < _settled_at(view, ledger):
        return []
    if node != view.me:
        return [Send(node, refused)]
    return join.left_for(node, refused) if refused.fatal else []


def _vote(view: View, draft: Draft, present: electorate.Present) -> electorate.Present:
    present = replace(
        present,
        leaving=frozenset(view.leaving),
        parting=parting.passing(view, draft.ledger),
        passive=frozenset(view.cluster.holders),
        nodes=frozenset(view.cluster.nodes),
    )
    step = electorate.step(draft.ledger, departure.wanted_voters(view, draft.ledger), present)
    draft.said += parting.told(draft.ledger, step.ledger, present.parting)
    draft.ledger = step.ledger
    draft.waits = step.waits
    return replace(present, waits=step.waits)


def _raise_format(view: View, draft: Draft) -> None:
    """Raise the ledger format to the newest that all nodes support.

    This needs the active configuration, because a node that ours does not name might support less.
    """
    if draft.ledger.format < formats.NEWEST and view.cluster.digest == draft.ledger.config_digest:
        known = view.shown_formats()
        draft.ledger = replace(draft.ledger, format=formats.agreed(draft.ledger.format, known.values()))
        if view.now >= view.elected_at + _UPGRADES * view.cluster.timing.timeout_s:
            draft.behind = ", ".join(sorted(node for node, newest in known.items() if newest < formats.NEWEST))


def _note_releases(view: View, draft: Draft) -> None:
    """Record each node's release in the ledger.

    Only the leader hears all of them, but every node's status shows them.
    """
    known = draft.ledger.releases
    releases = {
        node: known.get(node, "") if peer.beat is None else peer.beat.unfit.get(formats.RELEASE, "")
        for node, peer in view.peers.peers.items()
        if node in draft.ledger.members
    }
    if draft.ledger.format >= formats.SECOND and releases != known:
        draft.ledger = replace(draft.ledger, releases=releases)


def _depose(view: View, draft: Draft) -> None:
    """Evict the members whose leases have expired (rule 5)."""
    timeout_s = draft.ledger.wait_s(view.cluster.timing)
    for node, member in draft.ledger.members.items():
        if not member.joined or fencing.is_this(view, node, member):
            continue
        barred_at = view.proofs.barred_at(node, member.boot_id)
        heard_at = view.peers.heard_at(node, member.boot_id)
        deaf_at = view.peers.deaf_at(node, member.boot_id)
        if barred_at is not None or view.now >= deaf_at:
            # None of its heartbeats since that time has earned a lease.
            heard_at = min(heard_at, deaf_at, float("inf") if barred_at is None else barred_at)
        if takeover.objection(view.now, heard_at, view.led_at, timeout_s) is not None:
            draft.wake_at = min(draft.wake_at, takeover.due(heard_at, view.led_at, timeout_s))
            continue
        if barred_at is not None:
            reason = f"{node} is fenced from its disks, and its lease has run out"
        elif view.now >= deaf_at:
            reason = f"{node} no longer hears the leader, and its lease has run out"
        else:
            reason = f"{node} has been silent on all links for {timeout_s:g} s: its lease has run out"
        # Incident reports of all versions parse "last heard N s ago" (core/cause/legacy.py).
        since = (
            f"last heard {view.now - heard_at:.3f} s ago"
            if heard_at > view.elected_at - timeout_s
            else "not heard since this leader was elected"
        )
        if not draft.ledger.is_detached(node, member.boot_id):
            draft.said.append(Journal("NODE-DOWN", "warning", f"{reason}; {since}", "", node))
        draft.ledger = draft.ledger.with_member(node, replace(member, joined=False))


def _follow_reports(view: View, draft: Draft) -> None:
    """Update each active group from its owner's newest heartbeat."""
    for group, entry in draft.ledger.groups.items():
        peer = view.peers.peers.get(entry.owner) if entry.owner is not None else None
        if peer is None or peer.beat is None or entry.state == OFFLINE or peer.beat.boot_id != entry.boot_id:
            continue
        report = peer.beat.groups.get(group)
        current = peer.beat.version == draft.ledger.version
        if report is not None:
            entry = mirrors.recorded(entry, report, draft.ledger) if report.devices else entry
            resets = moves.fences(view.cluster.recovery.on_stop_failed)
            draft.put(group, moves.after_report(entry, report, current, resets))
            if entry.state == STOPPING and draft.entry(group).state == ONLINE:
                draft.held_up.add(group)
            if (report.state, report.epoch) == ("online", entry.epoch):
                draft.put(group, holdings.released(group, peer.beat, view.cluster, draft.ledger))
        elif current and entry.state == STARTING and group in peer.beat.unfit:
            # The owner knows of the assignment but cannot start the group, which would otherwise stay in this state for
            # ever.
            cause = Cause(codes.CANNOT_START, entry.owner or "", detail=peer.beat.unfit[group])
            draft.put(group, moves.stop(entry, cause))


def _forget_failures(view: View, draft: Draft, learned: recovery.Learned) -> None:
    for group, entry in draft.ledger.groups.items():
        if entry.failures or learned:
            draft.put(group, recovery.forget(view.now, group, entry, learned, view.cluster.recovery.window_s))


def _forget_removed(view: View, draft: Draft) -> None:
    """Reset the groups that were removed from the configuration, in case they are added again.

    Their epochs continue.
    """
    if view.cluster.digest == draft.ledger.config_digest:
        for group, entry in draft.ledger.groups.items():
            if group not in view.cluster.groups and entry.state == OFFLINE:
                removed = replace(entry, wanted=whole.wanted(draft.ledger), failures=(), target=None)
                draft.put(group, removed.because(Cause(codes.REMOVED)))


def _move_groups(view: View, draft: Draft, nodes: placement.Nodes) -> None:
    """Begin the failovers, node removals, failbacks and drains that are due for running groups."""
    groups = view.cluster.groups
    for group in groups.values():
        before = draft.ledger
        if before.upkeep and suspended(before.upkeep, group.name) is not None:
            continue
        relief.relieve(view, draft, group, nodes)
        if draft.entry(group.name).state == STARTING:
            view.holdups.forget([group.name])  # the group did stop, so it is no longer in use
        if not view.holdups.waits(view.now, group.name):
            _send_off(draft, group, nodes)
            failback.send_home(view, draft, group, nodes)
        draft.ledger = stops.taken_along(groups, before, draft.ledger)
    before = draft.ledger
    upkeep.empty(view, draft, nodes)
    draft.ledger = stops.taken_along(groups, before, draft.ledger)


def _send_off(draft: Draft, group: Group, nodes: placement.Nodes) -> None:
    """Move a group off a node that is being removed, as soon as another node can run it."""
    entry = draft.entry(group.name)
    if entry.state == ONLINE and entry.owner in draft.vacated:
        staying = replace(
            nodes, down={**nodes.down, **dict.fromkeys(draft.vacated, "it is being removed from the cluster")}
        )
        target = placement.place(group, staying, draft.ledger).node
        if target is not None:
            draft.put(group.name, moves.stop(entry, Cause(codes.NODE_REMOVED, entry.owner or ""), target, True))
