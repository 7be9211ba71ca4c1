"""Runs one seed: a random cluster, a storm of faults, and then a calm period in which the cluster must
recover fully.
"""

from dataclasses import dataclass, field, replace
from typing import Optional, Sequence

from simulation.checks.invariants import InvariantViolation
from simulation.checks.liveness import LivenessChecker
from simulation.checks.placement_rules import automatic_nodes
from simulation.checks.reported_health import HealthChecker
from simulation.fault_script import Fault, Script
from simulation.faults import profiles
from simulation.faults.profiles import random_world
from simulation.faults.storm import Storm
from simulation.world import World
from sundog.config.model import DiskHolder
from sundog.core.ledger.ledger import OFFLINE
from sundog.core.messages.requests import EndMaintenance, PauseReplica, ResetTimeouts

#: Time to recover after the last fault: reboots (23 s), an election, placement, and slow methods (20 x 0.3 s each).
CALM_S = 120.0
_CALM_ATTEMPTS = 5


@dataclass
class Result:
    """The statistics of one run.

    `takeovers` has the seconds beyond L from a power cut after the storm to online elsewhere.
    """

    seed: int
    virtual_s: float
    steps: int
    frames: int
    faults: dict[str, int]
    resets: int
    takeovers: list[float] = field(default_factory=list)
    codes: dict[str, int] = field(default_factory=dict)
    script: tuple[Fault, ...] = ()
    verdicts: dict[str, int] = field(default_factory=dict, repr=False)  # checked by H1; not in the fingerprint


def run_seed(
    seed: int, storm_s: float = 120.0, every_s: Optional[float] = None, timeout_s: float = 2.0, profile: str = "mixed"
) -> Result:
    """Run one seed. Raise `InvariantViolation` if an invariant is violated, or if the cluster does not recover after
    the storm.

    The exception has the script of the faults so far, with which `replay` reproduces the violation.
    """
    return _run(Script(seed, profile, timeout_s, storm_s), every_s, None, False)


def replay(script: Script, lanes: bool = False) -> Result:
    """Run the faults of a script instead of random ones. With `lanes`, a violation carries the full trace."""
    return _run(script, None, script.faults, lanes)


def _run(script: Script, every_s: Optional[float], faults: Optional[Sequence[Fault]], lanes: bool) -> Result:
    world = random_world(script.seed, script.timeout_s, script.profile)
    if lanes:
        world.lanes = []
    storm: Optional[Storm] = None
    try:
        world.settle()
        if world.pings is None:
            LivenessChecker(world)
        health_checker = HealthChecker(world)
        profile = profiles.profile_for_seed(script.profile, script.seed)
        storm = Storm(
            world,
            every_s or profiles.random_for_seed(script.seed + 1).choice(profile.every_s),
            profile.factors,
            faults,
            profile.weights,
        )
        run_storm_and_recover(world, storm, script.storm_s)
    except InvariantViolation as broken:
        injected = storm.faults if storm is not None else []
        broken.script = replace(script, faults=tuple(injected))
        broken.at = world.now
        broken.lanes = world.lanes or []
        raise
    return Result(
        script.seed,
        world.now,
        world.steps,
        world.wire.frames,
        storm.counts,
        world.resets,
        [took - script.timeout_s for took in world.takeovers],
        world.codes,
        tuple(storm.faults),
        health_checker.verdicts,
    )


def run_storm_and_recover(world: World, storm: Storm, storm_s: float) -> None:
    """Run the storm, end it, and check that the cluster recovers fully."""
    world.run(storm_s)
    storm.end()
    resume_all(world)
    await_recovery(world)
    reset_timeouts(world)
    restore_voters(world)
    clear_all(world)
    await_recovery(world)
    await_replicas(world)
    if world.pings is None or world.pings.honest:
        check_clean_failover(world)
    else:
        # A split brain may lose the record of a pool's last importer, and zpool(8) then needs an operator.
        world.forget_failovers()


def resume_all(world: World) -> None:
    """End every suspension and drain of the storm, as soon as there is a leader."""
    for _ in range(_CALM_ATTEMPTS):
        for name in world.invariants.latest.maintenance:
            kind, _, which = name.partition(" ")
            world.submit(EndMaintenance(which if kind == "group" else "", which if kind == "node" else ""))
        if not world.invariants.latest.maintenance:
            return
        world.run(
            until=lambda: not world.invariants.latest.maintenance or all(map(world.is_up, world.machines)),
            within_s=CALM_S,
        )
        world.run(5 * world.cluster.timing.timeout_s)


def reset_timeouts(world: World) -> None:
    """Reset the timeout multiplier, and wait until the configured timeout applies."""
    if world.invariants.latest.stretches:
        world.await_reply(world.submit(ResetTimeouts()))
    timing = world.cluster.timing
    world.run(until=lambda: world.invariants.latest.wait_s(timing) == timing.timeout_s, within_s=CALM_S)


def await_recovery(world: World) -> None:
    """Wait until every host is up and every wanted group is online, and check that this lasts."""

    def is_healthy() -> bool:
        return all(map(world.is_up, world.members)) and not world.invariants.unmet_expectations()

    def is_any_fenced() -> bool:
        return any(machine.is_disk_fenced for machine in world.machines.values())

    for _ in range(_CALM_ATTEMPTS):
        # An action that was ordered during the storm may take effect only now.
        world.reboot_fenced_hosts()
        world.run(
            until=lambda: is_healthy() or is_any_fenced() or bool(world.invariants.latest.maintenance), within_s=CALM_S
        )
        resume_all(world)  # the other side of a split brain may bring a suspension back
        # Some leases may have expired already, with their hosts about to be reset.
        world.run(5 * world.cluster.timing.timeout_s)
        if is_healthy() and not is_any_fenced():
            return
    world.fail(f"not healthy for {5 * world.cluster.timing.timeout_s:g} s", *world.invariants.unmet_expectations())


def restore_voters(world: World) -> None:
    """Configure the original voters again, and wait until the ledger names each with its current store ID."""
    first = world.first
    holders = world.first.holders
    nodes = {
        name: replace(spec, votes=first.nodes[name].votes if name in first.nodes else 1)
        for name, spec in world.cluster.nodes.items()
    }
    if nodes.keys() != first.nodes.keys() and sum(node.votes for node in nodes.values()) + len(holders) in (2, 4):
        holders = {**holders, "disk9": DiskHolder("disk9", "/dev/rdsk/disk9")}
    world.apply(replace(world.cluster, nodes=nodes, holders=holders), next(iter(world.members)))
    world.run(until=world.has_all_voters, within_s=CALM_S)


def clear_all(world: World) -> None:
    """Clear all failures, and bring every group online."""
    for group in world.cluster.groups:
        for op in ("clear", "online"):
            ask = world.ask(op, group)
            world.await_reply(ask)
    choose_sources(world)
    take_over_stranded_groups(world)
    world.run(
        until=lambda: not world.invariants.unmet_expectations() and all(map(world.online, world.cluster.groups)),
        within_s=CALM_S,
    )


def choose_sources(world: World) -> None:
    """Accept a loss for each replicated group whose newest copy the cluster cannot determine."""
    replication = world.replication
    if replication.groups_without_source():
        world.run(2 * world.cluster.timing.timeout_s)
    for group in replication.groups_without_source():
        if replication.restore_if_no_node_has_data(group):
            world.run(2 * world.cluster.timing.timeout_s)
    for group in replication.groups_without_source():
        any(world.await_reply(replication.accept_loss(group, node)).ok for node in world.cluster.groups[group].nodes)


def take_over_stranded_groups(world: World) -> None:
    """Request each group that is down on the manual standby that has its data or its partner."""
    if not any(group.has_manual_standbys for group in world.cluster.groups.values()):
        return
    for name, group in world.cluster.groups.items():
        world.run(2 * world.cluster.timing.timeout_s)
        entry = world.entry(name)
        node = next(filter(None, map(world.online, group.rules.together)), entry.replica and entry.replica.source)
        if (
            entry.state == OFFLINE
            and node
            and node not in automatic_nodes(world.cluster, world.invariants.latest, name)
        ):
            world.await_reply(world.ask("online", name, node))


def await_replicas(world: World) -> None:
    """Resume replication, and wait until every standby is in step."""
    if not world.replication.histories:
        return
    for group in world.cluster.groups:
        world.await_reply(world.submit(PauseReplica(group, paused=False)))
    world.run(until=lambda: not world.replication.lagging_standbys(), within_s=20)


def check_clean_failover(world: World) -> None:
    """Cut the power of an owner in a healthy cluster, and wait for the failover."""
    group = world.random.choice(sorted(world.cluster.groups))
    owner = world.online(group)
    if owner is None or not world.replication.can_fail_over(group):
        return
    if world.cluster.groups[group].has_manual_standbys and automatic_nodes(
        world.cluster, world.invariants.latest, group
    ) == [owner]:
        return
    if world.pings is not None:
        # A split brain may have lost the record of the pool's last importer, which would block the import.
        world.await_reply(world.ask("clear", group))
    world.forget_failovers()
    world.power_off(owner)
    world.run(until=lambda: world.online(group) not in (None, owner), within_s=20)
