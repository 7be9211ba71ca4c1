"""Lets a reinstalled host take the place of a node.

The node stays in the configuration and in the ledger, so a host that returns from an old backup is still recognised.
The vote of the old installation is revoked, because the new one does not remember what the old one acknowledged. The
new installation has a new store ID, which core/vote/electorate.py adds by an ordinary change of the voters.
"""

from dataclasses import replace
from typing import Optional

from sundog.core.group import recovery
from sundog.core.lead import departure, fence_requests
from sundog.core.lead.draft import View
from sundog.core.lead.requests import Outcome
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.requests import ReplaceNode
from sundog.core.vote import electorate, voters


def carry_out(request: ReplaceNode, base_digest: str, view: View, ledger: Ledger) -> Outcome:
    """Revoke the node's vote and clear its failures, or refuse.

    A replacement gets a new configuration version with the same files, so that the history shows it.
    """
    node = request.node
    refused = _refusal(node, view, ledger)
    if refused is not None or request.dry_run:
        return refused or Outcome(ledger, True, f"{node} can be replaced")
    if (base_digest, request.config_version) != (ledger.config_digest, ledger.config_version):
        return Outcome(
            ledger,
            False,
            f"this node does not have configuration {ledger.config_version} yet",
            "repeat the command in a moment",
        )
    if voters.ARBITER not in ledger.voters:
        # The ping arbiter needs both nodes among the voters. With it, the old store ID is revoked when the new host
        # joins.
        ledger = electorate.distrusting(ledger, {node: ledger.voters.get(node, voters.NOBODY)})
    ledger = ledger.with_groups(
        {name: recovery.cleared(entry, node) for name, entry in ledger.groups.items() if entry.failures}
    )
    return Outcome(replace(ledger, config_version=ledger.config_version + 1), True, f"node {node} is replaced")


def _refusal(node: str, view: View, ledger: Ledger) -> Optional[Outcome]:
    if node not in view.cluster.nodes:
        return Outcome(
            ledger,
            False,
            f"there is no node {node}",
            "'sundog node list' shows the nodes; 'sundog invite' adds a new one",
        )
    member = ledger.members.get(node)
    if node == view.me or fence_requests.hears(view, node) or (member is not None and member.joined):
        return Outcome(
            ledger,
            False,
            f"{node} is up, or was until a few seconds ago",
            "only a node that is down can be replaced; see 'sundog node list'",
        )
    if member is None or not ledger.held(node, member.boot_id):
        return None
    return departure.unfenced((node,), ledger) or Outcome(
        ledger, False, f"the groups of {node} have not failed over yet", "repeat this command in a few seconds"
    )
