"""Runs one seed: a random cluster, a storm of faults, and then a calm period in which the cluster must
recover fully.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from simulation.checks.invariants import InvariantViolation
from simulation.checks.liveness import LivenessChecker
from simulation.checks.placement_rules import automatic_nodes
from simulation.checks.reported_health import HealthChecker
from simulation.checks.unaided_recovery import await_recovery
from simulation.fault_script import Fault, Script
from simulation.faults import profiles
from simulation.faults.profiles import random_world
from simulation.faults.storm import Storm
from simulation.world import World
from sundog.config.model import DiskHolder, Recovery, Steps
from sundog.core.messages.requests import PauseReplica

#: The time for a change of voters or of the timeout.
_CHANGE_S = 120.0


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
    exemptions: dict[str, int] = field(default_factory=dict, repr=False)


def run_seed(
    seed: int, storm_s: float = 120.0, every_s: float | None = None, timeout_s: float = 2.0, profile: str = "mixed"
) -> Result:
    """Run one seed. Raise `InvariantViolation` if an invariant is violated, or if the cluster does not recover after
    the storm.

    The exception has the script of the faults so far, with which `replay` reproduces the violation.
    """
    name = profiles.profile_for_seed(profile, seed).name  # a script must not depend on the list that "nightly" has
    return _run(Script(seed, name, timeout_s, storm_s), every_s, None, False)


def replay(script: Script, lanes: bool = False) -> Result:
    """Run the faults of a script instead of random ones. With `lanes`, a violation carries the full trace."""
    return _run(script, None, script.faults, lanes)


def _run(script: Script, every_s: float | None, faults: Sequence[Fault] | None, lanes: bool) -> Result:
    world = random_world(script.seed, script.timeout_s, script.profile)
    if profiles.random_for_seed(script.seed + 3).random() < 0.5:
        use_default_windows(world)
    if lanes:
        world.lanes = []
    storm: Storm | None = None
    try:
        world.settle()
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
        dict(world.exemptions),
    )


def use_default_windows(world: World) -> None:
    """Let failures and restarts count for as long as by default. Short windows would end a needless wait in time."""
    steps = Steps()
    groups = {
        name: replace(group, resources=tuple(replace(one, steps=steps) for one in group.resources))
        for name, group in world.cluster.groups.items()
    }
    recovery = replace(world.cluster.recovery, window_s=Recovery().window_s)
    world.cluster = replace(world.cluster, groups=groups, recovery=recovery)


def run_storm_and_recover(world: World, storm: Storm, storm_s: float) -> None:
    """Run the storm, end it, and check that the cluster recovers fully."""
    world.run(storm_s)
    storm.end()
    await_recovery(world)
    timing = world.cluster.timing
    world.run(until=lambda: world.invariants.latest.wait_s(timing) == timing.timeout_s, within_s=_CHANGE_S)
    restore_voters(world)
    await_recovery(world)
    await_replicas(world)
    world.forget_failovers()  # those of the storm
    # A split brain may lose the record of a pool's last importer, and zpool(8) then needs an operator.
    if world.pings is None or world.pings.honest:
        check_clean_failover(world)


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
    world.run(until=world.has_all_voters, within_s=_CHANGE_S)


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
    world.power_off(owner)
    world.run(until=lambda: world.online(group) not in (None, owner), within_s=20)
