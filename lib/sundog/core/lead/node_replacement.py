"""Lets a reinstalled host take the place of a node.

The node stays in the configuration and in the ledger, so a host that returns from an old backup is still recognised.
The vote of the old installation is revoked, because the new one does not remember what the old one acknowledged. The
new installation has a new store ID, which core/vote/voter_changes.py adds by an ordinary change of the voters.
"""

from dataclasses import replace

from sundog.core.lead import fence_requests, forgotten_copies, node_removal
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import LeaderView
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import ReplaceNode
from sundog.core.recovery import failure_records
from sundog.core.vote import voter_changes, voters
from sundog.messages import msg


def replace_node(request: ReplaceNode, base_digest: str, view: LeaderView, ledger: Ledger) -> RequestOutcome:
    """Revoke the node's vote and clear its failures, or refuse.

    A replacement gets a new configuration version with the same files, so that the history shows it.
    """
    node = request.node
    refused = _check_replacement(node, view, ledger)
    if refused is not None or request.dry_run:
        return refused or RequestOutcome(ledger, True, msg("{node} can be replaced", node=node))
    if (base_digest, request.config_version) != (ledger.config_digest, ledger.config_version):
        return RequestOutcome(
            ledger,
            False,
            msg("this node does not have configuration {config_version} yet", config_version=ledger.config_version),
            msg("repeat the command in a moment"),
        )
    if voters.ARBITER not in ledger.voters:
        # The ping tie-breaker needs both nodes among the voters. With it, the old store ID is revoked when the new host
        # joins.
        ledger = voter_changes.with_distrusted(ledger, {node: ledger.admitted_voters.get(node, voters.NO_STORE)})
    ledger = forgotten_copies.without_copies_of(node, ledger).without_fence_record(node)
    ledger = ledger.with_groups(
        {name: failure_records.clear_failures(entry, node) for name, entry in ledger.groups.items() if entry.failures}
    )
    return RequestOutcome(
        replace(ledger, config_version=ledger.config_version + 1), True, msg("node {node} is replaced", node=node)
    )


def _check_replacement(node: str, view: LeaderView, ledger: Ledger) -> RequestOutcome | None:
    if node not in view.cluster.nodes:
        return RequestOutcome(
            ledger,
            False,
            msg("there is no node {node}", node=node),
            msg("'sundog node list' shows the nodes; 'sundog invite' adds a new one"),
        )
    member = ledger.members.get(node)
    if node == view.me or fence_requests.is_heard(view, node) or (member is not None and member.joined):
        return RequestOutcome(
            ledger,
            False,
            msg("{node} is up, or was until a few seconds ago", node=node),
            msg("only a node that is down can be replaced; see 'sundog node list'"),
        )
    if member is None or not ledger.groups_assigned_to(node, member.boot_id):
        return None
    return node_removal.refuse_if_unfenced((node,), ledger) or RequestOutcome(
        ledger,
        False,
        msg("the groups of {node} have not failed over yet", node=node),
        msg("repeat this command in a few seconds"),
    )
