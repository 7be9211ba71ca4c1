"""Checks invariant H1: health is `ok` only if every wanted group serves, and would survive any one further failure that
it is designed to survive.

The reported health comes from the product's model (sundog/health), with evidence that `observe` reads from the nodes'
cores. The real health comes from power, links, disks and resources alone. A group is designed to survive a failure if
it would do so with all hardware working.

A world is settled when nothing has changed for as long as the slowest detector takes, which is that for a lost link.
Each settled state is checked once, two heartbeats later.

The simulator has no daemons that exchange reports, so the leader gets them directly, and fence tests are always
current.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from simulation.checks.placement_rules import automatic_nodes
from simulation.hardware.health_checks import CHECK_INTERVAL_S
from sundog.core.cause.codes import RESOURCE_FAILED, RESOURCES_CHANGING, Cause
from sundog.core.group.service_verdict import CheckEvidence, Stoppage, Verdict, assess_service
from sundog.core.ledger.ledger import ONLINE, Ledger
from sundog.core.ledger.maintenance import find_drain
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.vote import site_votes, voters
from sundog.health import assessment, core_evidence
from sundog.health.evidence import Evidence, FenceTest, NodeReport
from sundog.health.problem import Problem, overall_health
from sundog.health.problem_codes import OK

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_POLLS_PER_TIMEOUT = 2
_SLOWEST_CLOCK = 0.95


class Hardware(NamedTuple):
    """The hardware that works. Hosts are identified by their node names."""

    hosts: frozenset[str]
    electorate: frozenset[str]
    votes: frozenset[str]  # the voters that still have the store ID in the ledger
    cuts: frozenset[tuple[str, str, str]] = frozenset()  # link, from, to
    no_path: frozenset[tuple[str, str]] = frozenset()  # quorum device, host
    no_fence: frozenset[tuple[str, str]] = frozenset()  # host to be fenced, host that cannot do it
    not_ready: frozenset[tuple[str, str]] = frozenset()  # group, host


class HealthChecker:
    """Checks H1 in each settled state. `verdicts` counts the checks by reported health."""

    def __init__(self, world: "World") -> None:
        self.world = world
        self.verdicts: dict[str, int] = {}
        self._state: object = None
        self._changed_at: float | None = None  # None if this state has been checked
        self._every_s = world.cluster.timing.timeout_s / _POLLS_PER_TIMEOUT
        world.timeline.at(world.now, self._poll)

    def _poll(self) -> None:
        world = self.world
        state = self._present_state()
        if state != self._state:
            self._state = state
            self._changed_at = world.now
        elif self._changed_at is not None:
            due_at = self._changed_at + self._settling_s()
            if due_at < world.now + self._every_s:
                self._changed_at = None
                world.timeline.at(max(due_at, world.now), self._check, state)
        world.timeline.at(world.now + self._every_s, self._poll)

    def _present_state(self) -> object:
        """Return a value that changes with the world.

        Most changes add a line to the trace; the rest are in the hardware.
        """
        world = self.world
        return (
            world.note_count,
            frozenset(world.wire.cuts),
            world.pings and frozenset(world.pings.unreached),
            [(disk.hung, disk.failing, frozenset(disk.unreachable)) for disk in world.partitions.values()],
            [
                (machine.disturbed_at, machine.preflight_changed_at, machine.stalled)
                for machine in world.machines.values()
            ],
        )

    def _settling_s(self) -> float:
        nodes = [machine.node for machine in self.world.machines.values() if machine.node is not None]
        return max(
            (
                max(node.links.patience_s, 1.5 * node.cluster.timing.timeout_s, CHECK_INTERVAL_S) / _SLOWEST_CLOCK
                + 2 * node.cluster.timing.beat_s
                for node in nodes
            ),
            default=0.0,
        )

    def _check(self, state: object) -> None:
        world = self.world
        if self._present_state() != state:
            return
        # A node without a leader never reports ok, and followers report the leader's result.
        for machine in world.machines.values():
            if world.is_up(machine.key) and machine.leads:
                health = overall_health(problems_of(world, machine))
                self.verdicts[health] = self.verdicts.get(health, 0) + 1
                weakness = next(weaknesses(world), "") if health == OK else ""
                if weakness:
                    world.invariants.fail("H1", f"{machine.key} reports health ok, but {weakness}")


# ---- the reported health


def problems_of(world: "World", leader: "Machine") -> list[Problem]:
    node = leader.node
    now = leader.clock.read()
    assert node is not None
    reports = {
        machine.name: _report(world, machine)
        for machine in world.machines.values()
        if world.is_up(machine.key) and machine.node is not None and machine.node.leader == leader.name
    }
    return assessment.assess_health(
        Evidence(
            node.cluster,
            _with_stale_pools(world, node.ledger),
            node.leader,
            core_evidence.has_quorum(node, now),
            core_evidence.cluster_view(node, now),
            reports,
            observer=leader.name,
            relayed_nodes=tuple(node.list_relayed_nodes(now)),
        )
    )


def _with_stale_pools(world: "World", ledger: Ledger) -> Ledger:
    """Mark degraded pools as stale, as a real owner does. The simulated owner records only the current devices."""
    stale = {
        name: replace(entry, devices={f"pool {name}": PoolDevices((), stale_since=1)})
        for name, entry in ledger.groups.items()
        if entry.state == ONLINE and world.mirrors.is_degraded(name)
    }
    return replace(ledger, groups={**ledger.groups, **stale}) if stale else ledger


def _report(world: "World", machine: "Machine") -> NodeReport:
    """Build a node's report as daemon/health_reports/local_report.py does."""
    node = machine.node
    name = machine.name
    assert node is not None and machine.smf is not None
    report = core_evidence.core_report(node, machine.clock.read())
    problems = (
        [Problem("host-unhealthy", name, name, "its key is not on its disks", "")] if machine.is_disk_fenced else []
    )
    held = node.ledger.groups_assigned_to(name, machine.boot_id)
    running = held.keys() & node.cluster.groups.keys() & machine.smf.groups.keys()
    verdicts = {group: _assess_group(machine, group, node.ledger.groups[group].epoch) for group in running}
    tests = tuple(
        FenceTest(target, levels[0].type, "" if _can_fence(world, name, target) else "no answer")
        for target, levels in node.cluster.fence.items()
        if target != name
    )
    if world.pings is not None and machine.key in world.pings.unreached:
        report = report._replace(unreached=(*report.unreached, voters.ARBITER))
    return report._replace(problems=tuple(problems), fence_tests=tests, verdicts=verdicts)


def _assess_group(machine: "Machine", group: str, epoch: int) -> Verdict:
    assert machine.smf is not None
    states = machine.smf.groups[group].states
    code = RESOURCE_FAILED if machine.smf.groups[group].is_settled else RESOURCES_CHANGING
    stoppages = [Stoppage(Cause(code, resource=name)) for name, state in states.items() if state != "on"]
    failed = [
        CheckEvidence(name, is_confirmed_bad=True) for name in states if machine.monitor.is_unhealthy(group, name)
    ]
    found = assess_service(ServiceAssessment(), stoppages, failed)
    return Verdict(found.state, found.cause, epoch)


def _can_fence(world: "World", host: str, target: str) -> bool:
    device = world.devices.get(target)
    return device is None or not (device.failing or device.hanging or host in device.unreachable)


# ---- the real health


def weaknesses(world: "World") -> Iterator[str]:
    """Yield each reason why the cluster is not ok."""
    wanted = [group for group in world.cluster.groups if world.entry(group).wanted == ONLINE]
    for group in wanted:
        if not _is_serving(world, group):
            yield f"{group} does not serve"
        if world.mirrors.is_degraded(group):
            yield f"the pool of {group} has lost a half"
    real = _real_hardware(world)
    intact = _intact_hardware(world)
    links = tuple(world.wire.qualities)
    # No cluster is meant to survive the loss of its only link, though the side with a quorum disk may.
    for failure in (*world.cluster.nodes, *(intact.electorate - intact.hosts), *(links if len(links) > 1 else ())):
        lost = _surviving_groups(world, intact, failure, wanted) - _surviving_groups(world, real, failure, wanted)
        if lost:
            yield f"{', '.join(sorted(lost))} would not survive the failure of {failure}"


def _is_serving(world: "World", group: str) -> bool:
    owner = world.online(group)
    if owner is None or set(world.smf(owner).groups[group].states.values()) != {"on"}:
        return False
    faults = (
        world.resource_faults.find(owner, group, resource.name) for resource in world.cluster.groups[group].resources
    )
    return all(fault is None or fault.is_false_alarm for fault in faults)


def _intact_hardware(world: "World") -> Hardware:
    electorate = frozenset(site_votes.wanted_names(world.cluster, world.invariants.latest))
    return Hardware(frozenset(world.cluster.nodes), electorate, electorate)


def _real_hardware(world: "World") -> Hardware:
    """Return the hardware that works now. A link or disk that fails intermittently counts as working."""
    latest = world.invariants.latest
    machines = [world.machines[key] for key in world.members if world.is_up(key) and world.joined(key)]
    hosts = frozenset(machine.name for machine in machines)
    store_ids = {
        voters.ARBITER: voters.PING,
        **{machine.name: machine.stored.store_id for machine in machines if not machine.distrusted},
        **{name: disk.store_id for name, disk in world.partitions.items() if not disk.hung and disk.failing < 1},
    }
    no_path = {(name, host) for name, disk in world.partitions.items() for host in disk.unreachable}
    no_path |= {(voters.ARBITER, host) for host in (world.pings.unreached if world.pings is not None else ())}
    not_ready = {
        (group, machine.name)
        for group in world.cluster.groups
        for machine in machines
        if group in machine.unfit or machine.is_disk_fenced or find_drain(latest.maintenance, machine.name) is not None
    }
    return Hardware(
        hosts,
        frozenset(latest.voters),
        frozenset(name for name, life in latest.voters.items() if store_ids.get(name) == life),
        frozenset(world.wire.cuts),
        frozenset(no_path),
        frozenset(
            (target, host)
            for target in world.cluster.fence
            for host in hosts
            if world.cluster.recovery.fencing == "required" and not _can_fence(world, host, target)
        ),
        frozenset(not_ready),
    )


def _surviving_groups(world: "World", hardware: Hardware, failure: str, groups: list[str]) -> set[str]:
    """Return the groups that some host with a majority could keep serving after that host, device or link fails."""
    hosts = hardware.hosts - {failure}
    links = [link for link in world.wire.qualities if link != failure]
    surviving: set[str] = set()
    for leader in sorted(hosts):
        heard = {
            host
            for host in hosts
            if host == leader
            or any(hardware.cuts.isdisjoint({(link, host, leader), (link, leader, host)}) for link in links)
        }
        votes = [
            name
            for name in hardware.votes - {failure}
            if (name in heard if name in world.cluster.nodes else (name, leader) not in hardware.no_path)
        ]
        if 2 * len(votes) <= len(hardware.electorate):
            continue
        for group in groups:
            owner = world.owner(group) or ""
            has_standby = any(
                host in heard and (group, host) not in hardware.not_ready
                for host in automatic_nodes(world.cluster, world.invariants.latest, group)
            )
            if owner in heard or (has_standby and (owner, leader) not in hardware.no_fence):
                surviving.add(group)
        if len(surviving) == len(groups):
            break
    return surviving
