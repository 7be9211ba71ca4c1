"""Prepares nodes for their removal from the cluster, without an intermediate configuration.

The coordinator that removes a node repeats the request PrepareRemoval until the reply is empty, and then applies the
configuration without the node. The leader first checks everything that could prevent the removal. Then it moves the
node's groups, waits until they are online elsewhere, and takes the node's vote last.

The leader keeps a departure in memory only, and only while the request is repeated. If the removal is refused or its
coordinator dies, the node takes groups and votes again, because the configuration still says so.
"""

from collections.abc import Sequence
from dataclasses import replace

from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.core.lead import forgotten_copies, maintenance, operator_requests
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import Departure, LeaderView, PlanDraft
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOP_FAILED, Ledger, truncate_reason
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.messages.requests import ApplyConfiguration, PrepareRemoval
from sundog.core.placement import group_placement
from sundog.core.placement.constraints import assume_consent, assume_down, assume_switchover
from sundog.core.vote import site_votes, voter_changes
from sundog.messages import msg

#: Stands for the configuration without the nodes, whose digest is not known before it is applied.
_PENDING_DIGEST = "pending"
_EXPIRES_AFTER_S = 15.0
_REMOVAL_REASON = msg("it is being removed from the cluster")


def current_departures(view: LeaderView, ledger: Ledger) -> dict[str, Departure]:
    """Return the departures that are still being requested, by node."""
    return {
        node: departure
        for node, departure in view.departures.items()
        if departure.config_version == ledger.config_version and view.now < departure.asked_at + _EXPIRES_AFTER_S
    }


def unavailable_nodes(view: LeaderView, ledger: Ledger) -> dict[str, str]:
    """Return the departing nodes, each with the reason why placement must skip it."""
    return dict.fromkeys(current_departures(view, ledger), _REMOVAL_REASON)


def wanted_voters(view: LeaderView, ledger: Ledger) -> tuple[str, ...]:
    """Return the wanted voters, without the departing nodes that are empty."""
    empty = [node for node, departure in current_departures(view, ledger).items() if departure.empty]
    return site_votes.wanted_names(view.cluster, ledger, empty)


def cancel(nodes: tuple[str, ...], view: LeaderView) -> None:
    """Forget the departures of these nodes."""
    for node in nodes:
        view.departures.pop(node, None)


def prepare_removal(
    request: PrepareRemoval,
    base_digest: str,
    view: LeaderView,
    draft: PlanDraft,
    nodes: group_placement.NodeConditions,
    present: voter_changes.VoterPresence,
    refused: RequestOutcome | None,
) -> RequestOutcome:
    """Take the next step of a removal. The reply's text says what the nodes still have; it is empty when they can be
    removed.

    `refused` is the caller's refusal of the configuration without these nodes, if there is one.
    """
    ledger = draft.ledger
    going = [node for node in request.leaving if node]
    before = next((known for node, known in current_departures(view, ledger).items() if node in going), None)
    cancel(request.leaving, view)
    if not going:
        return RequestOutcome(ledger, True, "")
    dead = refuse_if_unfenced(going, ledger)
    if dead is not None:
        return dead
    held = [name for name, entry in ledger.groups.items() if entry.owner in going and entry.state != OFFLINE]
    stopped = set(request.stopped_groups)
    groups = tuple(name for name in dict.fromkeys((*(before.groups if before else ()), *held)) if name not in stopped)
    moving = [
        name
        for name in groups
        if name in held or ledger.groups[name].wanted == ONLINE and ledger.groups[name].state != ONLINE
    ]
    staying = assume_switchover(assume_down(nodes, dict.fromkeys(going, _REMOVAL_REASON)))
    obstacle = (
        refused
        or _check_votes(request, base_digest, going, view, ledger, present)
        or _check_groups(moving, view, staying, ledger)
        or _check_replicas(going, moving, ledger)
    )
    departure = Departure(ledger.config_version, view.now, groups)
    if obstacle is not None:
        # Allow one timeout before refusing: a node may be silent briefly, or a new leader may not have heard every
        # node.
        since = view.now if before is None or before.blocked_at is None else before.blocked_at
        if view.now >= since + view.cluster.timing.timeout_s:
            return replace(obstacle, ledger=ledger)
        view.departures.update(dict.fromkeys(going, replace(departure, blocked_at=since)))
        return RequestOutcome(ledger, True, obstacle.text)
    view.departures.update(dict.fromkeys(going, replace(departure, empty=not moving)))
    if moving:
        draft.vacated.update(going)
        maintenance.shorten_removal_backoff(view, draft)
        entry = ledger.groups[moving[0]]
        return RequestOutcome(
            ledger,
            True,
            msg(
                "group {group} is {state} on {owner}: {reason}",
                group=moving[0],
                state=describe_group_state(entry.state),
                owner=entry.owner,
                reason=entry.reason,
            ),
        )
    voting = [node for node in going if node in ledger.voter_names]
    waits = ": " + present.waits if present.waits else ""
    return RequestOutcome(ledger, True, msg("{node} votes", node=", ".join(voting)) + waits if voting else "")


def refuse_if_unfenced(going: Sequence[str], ledger: Ledger) -> RequestOutcome | None:
    """Return a refusal if one of the nodes is down and may still run groups, else None.

    Waiting would not resolve that.
    """
    for node in going:
        member = ledger.members.get(node)
        groups = [name for name, entry in ledger.groups.items() if entry.owner == node and entry.state != OFFLINE]
        if member is None or not groups:
            continue
        names = truncate_reason(", ".join(groups))
        if ledger.is_detached(node, member.boot_id):
            return RequestOutcome(
                ledger,
                False,
                msg("group {names} may still run on {node}, whose coordinator is stopped", names=names, node=node),
                msg("start that coordinator; or switch {node} off and run 'sundog fence confirm {node}'", node=node),
            )
        if not member.joined and any(ledger.groups[name].cause.code == codes.WAITS_FOR_FENCE for name in groups):
            return RequestOutcome(
                ledger,
                False,
                msg("{node} is down but not fenced, and group {names} waits for that", node=node, names=names),
                msg(
                    "let its fence device finish, or switch {node} off and run 'sundog fence confirm {node}'; "
                    "then repeat this command",
                    node=node,
                ),
            )
    return None


def _check_votes(
    request: PrepareRemoval,
    base_digest: str,
    going: Sequence[str],
    view: LeaderView,
    ledger: Ledger,
    present: voter_changes.VoterPresence,
) -> RequestOutcome | None:
    """Check the remaining voters, and the final request as it will be judged when the nodes are empty."""
    left = site_votes.wanted_names(view.cluster, ledger, going)
    reason = voter_changes.check_configuration(ledger, left, present.answering)
    if reason is not None:
        return RequestOutcome(
            ledger,
            False,
            msg("without {nodes} the cluster would have no quorum: {reason}", nodes=", ".join(going), reason=reason),
            msg("see 'sundog quorum status'; bring the silent voters back, or add others first"),
        )
    staying = voter_changes.without_voters(ledger.admitted_voters, going)
    emptied = replace(ledger, groups={}, voters=staying, next_voters={}, set_aside={})
    apply = ApplyConfiguration(_PENDING_DIGEST, nodes=request.remaining, voters=request.voters, changes_members=True)
    final = operator_requests.apply_configuration(apply, base_digest, emptied, present)
    return None if final.ok else final


def _check_replicas(going: Sequence[str], moving: Sequence[str], ledger: Ledger) -> RequestOutcome | None:
    """Return a refusal if the last writes of an offline group would leave the cluster with one of the nodes."""
    for node in going:
        for name in forgotten_copies.sole_source_groups(node, ledger):
            if name not in moving:
                return RequestOutcome(
                    ledger,
                    False,
                    msg("only {node} has the last writes of group {group}", node=node, group=name),
                    msg(
                        "let {node} replicate them; if it will not return, first start the group on another "
                        "node with 'sundog group online {name} --node NODE --accept-loss'",
                        node=node,
                        name=name,
                    ),
                )
    return None


def _check_groups(
    moving: list[str], view: LeaderView, staying: group_placement.NodeConditions, ledger: Ledger
) -> RequestOutcome | None:
    """Return a refusal if one of the groups cannot move to a remaining node, else None."""
    for name in moving:
        entry = ledger.groups[name]
        group = view.cluster.groups.get(name)
        if entry.state == STOP_FAILED:
            return RequestOutcome(
                ledger,
                False,
                msg(
                    "group {group} is blocked on {owner}: {reason}", group=name, owner=entry.owner, reason=entry.reason
                ),
                msg("remove the cause, and run 'sundog group clear {name}'", name=name),
            )
        if find_suspension(ledger.maintenance, name) is not None:
            return RequestOutcome(
                ledger,
                False,
                msg("group {group} is suspended on {owner}, and cannot move", group=name, owner=entry.owner),
                msg("resume it, or run 'sundog group offline {name}'", name=name),
            )
        if group is None or entry.wanted != ONLINE or entry.state != OFFLINE and entry.owner not in staying.down:
            continue
        placed = group_placement.place_group(group, staying, ledger)
        if placed.node is None:
            remedy = msg("see 'sundog explain {group}', or run 'sundog group offline {group}'", group=name)
            if group_placement.place_group(group, assume_consent(staying), ledger).node is not None:
                command = f"sundog node drain {entry.owner} --accept-outage --reason removal"
                remedy = msg("to go on without that repair, first run '{command}'", command=command)
            return RequestOutcome(
                ledger,
                False,
                truncate_reason(
                    msg("no other node can run group {group}: {reasons}", group=name, reasons=placed.reasons)
                ),
                remedy,
            )
    return None
