"""Derives the exemptions for a group that is down, under the rule of exemptions.py."""

from typing import TYPE_CHECKING

from simulation.checks import exemptions
from simulation.checks.exemptions import Exemption
from simulation.checks.placement_rules import allowed_nodes, automatic_nodes, is_blocked
from sundog.core.ledger.ledger import OFFLINE, ONLINE
from sundog.core.ledger.maintenance import find_drain, find_failover_block

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World


def find_present_cause(world: "World", group: str, stable: set[str]) -> Exemption | None:
    """Return the exemption for an order or a fault that keeps the stable hosts from running the group now."""
    ledger = world.invariants.latest
    owner = world.entry(group).owner
    if world.orders.is_offline_on_request(group):
        return exemptions.OFFLINE_ON_REQUEST
    if world.orders.has_begun_maintenance and find_failover_block(ledger.maintenance, group) is not None:
        return exemptions.MAINTENANCE
    if owner in world.orders.detached_nodes and owner in ledger.detached and owner not in stable:
        return exemptions.DETACHED_OWNER
    if world.mirrors.is_degraded(group):
        return exemptions.DEGRADED_MIRROR
    if world.strays.may_block(group, stable):
        return exemptions.STRAY
    machines = list_fit_hosts(world, group, stable)
    if not machines:
        return exemptions.NO_FIT_HOST
    if _is_data_missing(world, group, machines):
        return exemptions.MISSING_DATA
    if not list_able_hosts(world, group, stable):
        return exemptions.FAILING_METHOD
    return find_need_for_operator(world, group)


def list_fit_hosts(world: "World", group: str, stable: set[str]) -> list["Machine"]:
    """Return the stable hosts on which neither a fault, a drain nor a placement rule forbids the group."""
    ledger = world.invariants.latest
    nodes = allowed_nodes(world.cluster, ledger, group)
    return [
        machine
        for machine in (world.machines[key] for key in sorted(stable))
        if machine.name in nodes
        and group not in machine.unfit
        and not machine.is_disk_fenced
        and not (world.orders.has_begun_maintenance and find_drain(ledger.maintenance, machine.name))
    ]


def list_able_hosts(world: "World", group: str, stable: set[str]) -> list["Machine"]:
    """Return the fit hosts that have the group's data, and on which no fault makes its start fail."""
    fit = list_fit_hosts(world, group, stable)
    machines = list_hosts_with_data(world, group, fit) or fit
    return [one for one in machines if (one.key, group, "start") not in world.failing]


def has_slow_method(world: "World", group: str) -> bool:
    """Return whether a start or stop method of the group is running, and is slowed by a fault."""
    instances = (one.smf.groups.get(group) for one in world.machines.values() if one.smf is not None)
    return world.slowness != 1 and any(one is not None and one.busy for one in instances)


def list_hosts_with_data(world: "World", group: str, machines: list["Machine"]) -> list["Machine"]:
    nodes = world.replication.with_data(group, [one.name for one in machines])
    return [one for one in machines if one.name in nodes]


def _is_data_missing(world: "World", group: str, machines: list["Machine"]) -> bool:
    """Return whether the newest copy of a replicated group may be on a host or pool that is out of reach."""
    configured = world.cluster.groups[group]
    if configured.replica is None:
        return False
    replication = world.replication
    pools = replication.pools
    faulty = {*pools.dead, *pools.hung, *pools.damaged, *replication.full, *replication.hung}
    sound = [one for one in machines if one.key not in faulty]
    nodes = {*configured.nodes, replication.history_of(group).tenures[-1].node} - {""}
    return len(sound) < len(nodes) and not list_hosts_with_data(world, group, sound)


def find_need_for_operator(world: "World", group: str) -> Exemption | None:
    """Return the exemption for a group that safety or the configuration keeps down even without any fault."""
    entry = world.entry(group)
    owner = world.machines.get(entry.owner or "")
    if owner is not None and owner.has_failed_stop and is_blocked(world.cluster, world.invariants.latest, group):
        return exemptions.BLOCKED_STOP
    if list_held_groups(world, group):
        return exemptions.COSTLY_GROUP
    if group in world.replication.groups_without_source() and _may_have_lost_source(world, group):
        return exemptions.UNKNOWN_NEWEST_COPY
    if find_required_manual_standby(world, group):
        return exemptions.MANUAL_STANDBY
    if world.pings is not None and not world.pings.honest and entry.wanted == OFFLINE:
        return exemptions.SPLIT_BRAIN
    return None


def list_held_groups(world: "World", group: str) -> list[str]:
    """Return the groups that wait because they have cost hosts: this one, and those that share its pool."""
    pool = world.cluster.groups[world.cluster.groups[group].pool_group or group]
    return [name for name in (pool.name, *pool.pool_users) if world.cost_checker.is_held(name)]


def _may_have_lost_source(world: "World", group: str) -> bool:
    """Return whether an operator has forced quorum, or has given the dataset another group or other nodes."""
    versions = [one.groups.get(group) for one in (world.first, *world.configurations.values())]
    now = world.cluster.groups[group]
    is_changed = any(one is None or (one.nodes, one.replica) != (now.nodes, now.replica) for one in versions)
    return is_changed or len(world.invariants.generations.chains) > 1


def find_required_manual_standby(world: "World", group: str) -> str:
    """Return the manual standby that has the partner or the newest data of an offline group, or ""."""
    entry = world.entry(group)
    configured = world.cluster.groups[group]
    source = "" if entry.replica is None else entry.replica.source
    node = next(filter(None, map(world.online, configured.rules.together)), source)
    is_manual = node in configured.nodes and node not in automatic_nodes(world.cluster, world.invariants.latest, group)
    return node if entry.state == OFFLINE and is_manual else ""


def has_failed_on_all(world: "World", group: str, machines: list["Machine"]) -> bool:
    """Return whether the group's last start has really failed on each of these hosts, or its restart on its owner."""
    entry = world.entry(group)
    recorded = {failure.node for failure in entry.failures}
    if entry.state == ONLINE:
        recorded.add(entry.owner or "")
    return all(
        one.name in recorded and one.start_failed_at.get(group, float("-inf")) > world.started(one.key, group)
        for one in machines
    )
