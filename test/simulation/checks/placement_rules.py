"""Checks the placement rules against the ledger, independently of the product's placement code.

P1: No group starts beyond a node's capacity, or against an anti-affinity, affinity or ordering rule.
"""

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, GroupEntry, Ledger


def is_blocked(cluster: Cluster, ledger: Ledger, name: str) -> bool:
    """Return whether the group waits for an operator after a failed stop: its own, or one on its shared pool."""
    if cluster.recovery.on_stop_failed != "block":
        return False
    pool = cluster.groups[cluster.groups[name].pool_group or name]
    entries = {tied: ledger.groups.get(tied, GroupEntry()) for tied in (pool.name, *pool.pool_users)}
    return any(entry.state == STOP_FAILED and entry.owner == entries[name].owner for entry in entries.values())


def violated_rule(cluster: Cluster, ledger: Ledger, name: str, node: str) -> str:
    """Return the rule that the group would violate on this node, or ""."""
    rules = cluster.groups[name].rules
    if node in cluster.groups[name].pool_nodes:
        pool = ledger.groups.get(cluster.groups[name].pool_group, GroupEntry())
        if pool.owner != node or pool.state in (OFFLINE, STARTING):
            return "shared pool"
    if rules.is_independent:
        return ""
    hosts = {other: entry.owner for other, entry in ledger.groups.items() if entry.state != OFFLINE and other != name}
    here = [name, *(other for other, host in hosts.items() if host == node)]
    for unit, limit in cluster.nodes[node].capacity.items():
        if unit in rules.uses and sum(cluster.groups[other].rules.uses.get(unit, 0) for other in here) > limit:
            return f"capacity of {unit}"
    partners = [hosts[other] for other in rules.together if other in hosts]
    if set(rules.apart) & set(here):
        return "apart"
    return "together" if partners and node not in partners else ""


def is_waiting_for_order(cluster: Cluster, ledger: Ledger, name: str) -> bool:
    return any(ledger.groups.get(other, GroupEntry()).state != ONLINE for other in cluster.groups[name].rules.after)


def placement_violations(cluster: Cluster, before: Ledger, after: Ledger) -> list[str]:
    """Describe each start that violates P1. A group's predecessor may begin to stop in the same ledger change."""
    violations = []
    for name, entry in after.groups.items():
        if (
            entry.state == STARTING
            and name in cluster.groups
            and entry.owner is not None
            and entry.epoch != before.groups.get(name, GroupEntry()).epoch
        ):
            early = any(after.groups[other].state in (OFFLINE, STARTING) for other in cluster.groups[name].rules.after)
            rule = "after" if early else violated_rule(cluster, after, name, entry.owner)
            violations += [f"{name} starts on {entry.owner} against the rule: {rule}"] if rule else []
    return violations


def needs_request(cluster: Cluster, name: str, home: str, node: str) -> bool:
    """Return whether a group that last ran on `home` may start on the node only on request."""
    if node == home:
        return False
    is_across = any((node in nodes) != (home in nodes) for nodes in cluster.sites.values())
    return node in cluster.groups[name].manual_nodes or (is_across and cluster.site_failover == "manual")


def automatic_nodes(cluster: Cluster, ledger: Ledger, name: str) -> list[str]:
    """Return the nodes on which the group must start without a request, for the checks of liveness."""
    nodes = cluster.groups[name].nodes
    entry = ledger.groups.get(name, GroupEntry())
    return [node for node in nodes if not needs_request(cluster, name, entry.origin or entry.owner or nodes[0], node)]


def allowed_nodes(cluster: Cluster, ledger: Ledger, name: str) -> list[str]:
    """Return the nodes on which the rules allow the group to run now."""
    early = is_waiting_for_order(cluster, ledger, name)
    return [
        node
        for node in automatic_nodes(cluster, ledger, name)
        if not early and not violated_rule(cluster, ledger, name, node)
    ]
