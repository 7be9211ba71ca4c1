"""Applies config/lease_doubts.py to a ledger, for the leader and for the forecasts of a failover."""

from dataclasses import replace

from sundog.config import lease_doubts
from sundog.config.model import Cluster, Group
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.messages import msg


def list_doubts(cluster: Cluster, ledger: Ledger, name: str, node: str) -> list[str]:
    """Return why the end of the node's lease does not free this group."""
    if not supports(ledger.format, Feature.CONSENT):
        return []
    if cluster.arbiter is None and ledger.locations.arbiter is not None:
        cluster = replace(cluster, arbiter=ledger.locations.arbiter)  # it votes until both nodes have removed it
    # This node's configuration may be outdated, or the group may still run with an earlier one.
    group = cluster.groups.get(name) or Group(name, tuple(cluster.nodes), ())
    held = ledger.groups.get(name, NEW_ENTRY).exclusive_resources
    traits = ledger.members[node].traits if node in ledger.members else ()
    return lease_doubts.list_lease_doubts(cluster, group, node, traits, held)


def is_fencing_required(cluster: Cluster, ledger: Ledger, name: str, node: str) -> bool:
    """Return whether the group starts elsewhere only after proof that the node is off."""
    return lease_doubts.is_fencing_required(cluster, node) or bool(list_doubts(cluster, ledger, name, node))


def describe_operator_wait(cluster: Cluster, ledger: Ledger, name: str, node: str) -> str:
    """Return why only an operator or a new boot frees the group from this node, or ""."""
    doubts = [] if node in cluster.fence else list_doubts(cluster, ledger, name, node)
    if not doubts:
        return ""
    return msg(
        "{node} has no fence device, and {doubt}; once it is off, run 'sundog fence confirm {node}'",
        node=node,
        doubt=lease_doubts.DESCRIPTIONS[doubts[0]],
    )
