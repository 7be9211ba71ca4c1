"""Moves a group back to a preferred node, either at once (`failback: automatic`) or in its daily failback window.

The core has no wall clock. While a window is open, the leader's coordinator sends the request OpenFailbackWindow
(daemon/failback_windows.py).
"""

from collections.abc import Sequence
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead.planning_types import LeaderView, PlanDraft
from sundog.core.ledger._patch_run import find_running
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger, Member
from sundog.core.member.membership import NEVER
from sundog.core.placement import constraints, group_placement, ranking, state_transitions
from sundog.core.recovery import _host_losses

_STABLE_TIMEOUTS = 10  # number of timeouts for which a preferred node must be up before a failback


def preferred_nodes(group: Group, owner: str | None) -> tuple[str, ...]:
    """Return the nodes to which the group would fail back from `owner`."""
    return group.nodes[: group.nodes.index(owner)] if group.failback != "manual" and owner in group.nodes else ()


def mark_reconfigured(old: Cluster, ledger: Ledger) -> Ledger:
    """Mark every group when a configuration is accepted, so that only failbacks that were already due take place."""
    return ledger.with_groups(
        {
            name: replace(entry, reconfigured=True, failback_nodes=preferred_nodes(old.groups[name], entry.owner))
            for name, entry in ledger.groups.items()
            if name in old.groups
            and not entry.reconfigured
            and (entry.state != OFFLINE or entry.cause.code in codes.UNPLACED)
        }
    )


def fail_back(view: LeaderView, draft: PlanDraft, group: Group, nodes: group_placement.NodeConditions) -> None:
    """Begin a failback if a preferred node is ready and this leader has heard it for long enough without a gap.

    A group that an operator or a new configuration has left on another node stays there until the preferred node has
    gone down and returned.
    """
    entry = draft.entry(group.name)
    homes = preferred_nodes(group, entry.owner) if entry.state == ONLINE else ()
    if not homes or _host_losses.must_stay(entry):
        return
    is_placed = _is_placed_by_operator(group, draft.ledger)
    if (is_placed or entry.reconfigured) and view.operator_placed.get(group.name, (0, 0.0))[0] != entry.epoch:
        view.operator_placed[group.name] = entry.epoch, view.now
    if group.failback != "automatic" and group.name not in draft.windows:
        return
    if find_running(draft.ledger.patch):  # the run may drain the preferred node, and would move the group again
        return
    stable = [
        node
        for node in homes
        if node in draft.ledger.members
        and not _is_freshly_repaired(view, group, entry, node)
        and (_pinned_at(view, group, entry) if is_placed or node not in entry.failback_nodes else NEVER)
        < _up_since(view, node, draft.ledger.members[node])
        <= view.now - _required_uptime_s(view, node)
    ]
    target = choose_home(group, nodes, draft.ledger, stable)
    if target is not None:
        draft.put(group.name, state_transitions.begin_stop(entry, Cause(codes.FAILBACK, target), target, True))


def choose_home(group: Group, nodes: constraints.NodeConditions, ledger: Ledger, homes: Sequence[str]) -> str | None:
    """Return the best of these preferred nodes that can take the group now, or None."""
    if not homes:
        return None
    return next(ranking.find_able_nodes(group, constraints.assume_switchover(nodes), ledger, homes), None)


def _is_placed_by_operator(group: Group, ledger: Ledger) -> bool:
    """Return whether the group is on the node where an operator has put it, or a running partner."""
    entries = (ledger.groups.get(name, NEW_ENTRY) for name in (group.name, *group.rules.together))
    return any(entry.state == ONLINE and entry.cause.code in codes.OPERATOR_PLACED for entry in entries)


def _is_freshly_repaired(view: LeaderView, group: Group, entry: GroupEntry, node: str) -> bool:
    """Return whether the node's failure was cleared too recently.

    It must stay healthy as long as a node that has returned.
    """
    return (
        node in entry.repairs
        and all(failure.node != node for failure in entry.failures)
        and view.repaired.age_s(view.now, (group.name, node)) < _required_uptime_s(view, node)
    )


def _pinned_at(view: LeaderView, group: Group, entry: GroupEntry) -> float:
    """Return when the group was deliberately left on its node. The preferred node must have come up after that time."""
    epoch, chosen_at = view.operator_placed.get(group.name, (0, 0.0))
    return chosen_at if epoch == entry.epoch else NEVER


def _required_uptime_s(view: LeaderView, node: str) -> float:
    """Return the seconds for which a node must be up.

    The time doubles with each return within `recovery.window` (rule 13).
    """
    window_s = view.cluster.recovery.window_s
    again = max(0, view.peers.count_returns(node, view.now - window_s) - 1)
    least_s = _STABLE_TIMEOUTS * view.cluster.timing.timeout_s
    return max(least_s, min(window_s, least_s * (1 << again)))


def _up_since(view: LeaderView, node: str, member: Member) -> float:
    since = view.elected_at if node == view.me else view.peers.heard_since(node, member.boot_id)
    return max(since, view.elected_at)
