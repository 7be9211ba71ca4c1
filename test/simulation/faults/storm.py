"""A storm of random faults. Each fault breaks something, and repairs it after a while."""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from random import Random

from simulation.fault_script import Fault, FaultNotApplicable, RecordingRandom, prepare_replay
from simulation.faults.config_faults import ConfigFaults
from simulation.faults.device_faults import DeviceFaults
from simulation.faults.link_faults import LinkFaults
from simulation.faults.member_faults import MemberFaults
from simulation.faults.mirror_faults import MirrorFaults
from simulation.faults.replica_faults import ReplicaFaults
from simulation.faults.resource_faults import ResourceFaults
from simulation.faults.shutdown_faults import ShutdownFaults
from simulation.faults.site_faults import SiteFaults
from simulation.faults.stray_faults import StrayFaults
from simulation.faults.timing_faults import TimingFaults
from simulation.faults.voter_faults import VoterFaults
from simulation.faults.wan_faults import WanFaults
from simulation.hardware.machine import Machine
from simulation.world import World
from sundog.core.messages.events import PreflightChecked


class Storm(
    TimingFaults,
    LinkFaults,
    DeviceFaults,
    ConfigFaults,
    ResourceFaults,
    ShutdownFaults,
    MemberFaults,
    StrayFaults,
    MirrorFaults,
    SiteFaults,
    ReplicaFaults,
    WanFaults,
):
    """Injects faults until `end()`: those of a script, or random ones every `every_s` seconds on average.

    `faults` records the injected faults with their random values. `factors` multiply the weights of the fault kinds,
    and `weights` replace them all. A fault must draw only from `random`, so that it can be replayed. Each fault's
    method returns whether it found anything to break.
    """

    def __init__(
        self,
        world: World,
        every_s: float = 4.0,
        factors: Mapping[str, float] | None = None,
        script: Sequence[Fault] | None = None,
        weights: Mapping[str, float] | None = None,
    ) -> None:
        self.world = world
        self.every_s = every_s
        self.random = RecordingRandom(Random(world.seed ^ 0x570))
        self.faults: list[Fault] = []
        self.has_ended = False
        self.voter_faults = VoterFaults(self)
        self.kinds: list[tuple[str, int, Callable[[], bool]]] = [
            ("power cut", 6, self.power_cut),
            ("power cut in a step", 3, self.power_cut_in_a_step),
            ("freeze", 4, self.freeze),
            ("freeze in a step", 2, self.freeze_in_a_step),
            ("stall", 4, self.stall),
            ("daemon crash", 5, self.daemon_crash),
            ("daemon crash in a step", 3, self.daemon_crash_in_a_step),
            ("daemon stays down", 1, self.daemon_stays_down),
            ("cut off", 5, self.cut_off),
            ("cut pair", 5, self.cut_pair),
            ("cut one link", 3, self.cut_one_link),
            ("bad link", 5, self.bad_link),
            ("method fails", 3, self.method_fails),
            ("slow methods", 2, self.slow_methods),
            ("resource dies", 4, self.resource_dies),
            ("svcadm", 3, self.svcadm),
            ("start astray", 6, self.start_without_order),
            ("operator", 10, self.operator),
            ("unfit", 2, self.unfit),
            ("all power cut", 1, self.all_power_cut),
            ("slow disk", 3, self.slow_disk),
            ("failing disk", 3, self.failing_disk),
            ("lost path", 2, self.lost_path),
            ("hung disk", 2, self.hung_disk),
        ]
        self.kinds += [
            *self.config_kinds(),
            *self.link_kinds(),
            *self.device_kinds(),
            *self.voter_faults.kinds(),
            *self.resource_kinds(),
            *self.shutdown_kinds(),
            *self.member_kinds(),
            *self.timing_kinds(),
        ]
        self.kinds += self.stray_kinds()
        self.kinds += self.mirror_kinds()
        self.kinds += self.site_kinds()
        self.kinds += self.replica_kinds()
        self.kinds += self.wan_kinds()
        factor = (factors or {}).get
        self._names = [name for name, _, _ in self.kinds]
        self._weights = [
            weight * factor(name, 1.0) if weights is None else weights.get(name, 0) for name, weight, _ in self.kinds
        ]
        self._calls = {name: call for name, _, call in self.kinds}
        if script is None:
            self._schedule_next()
        else:
            for fault in script:
                self.world.timeline.at(fault.at, self._unless_ended, partial(self._inject, *prepare_replay(fault)))

    @property
    def counts(self) -> dict[str, int]:
        """The number of injected faults of each kind."""
        counts: dict[str, int] = {}
        for fault in self.faults:
            counts[fault.kind] = counts.get(fault.kind, 0) + 1
        return counts

    def end(self) -> None:
        """Stop injecting faults, repair everything, and power all hosts on."""
        self.has_ended = True
        world = self.world
        world.heal()
        for machine in world.machines.values():
            machine.unfit = {}
            machine.power_on()
            self.restore_timeout(machine)
            self.voter_faults.repair(machine)
            machine.start_daemon()
            machine.handle_event(_preflight())

    def _schedule_next(self) -> None:
        chance = self.random.unrecorded
        self.world.timeline.at(
            self.world.now + chance.expovariate(1 / self.every_s), self._unless_ended, self._inject_random
        )

    def _inject_random(self) -> None:
        kind = self.random.unrecorded.choices(self._names, self._weights)[0]
        self._inject(Fault(self.world.now, kind), None)
        self._schedule_next()

    def _inject(self, fault: Fault, script: deque[object] | None) -> None:
        """Inject a fault, and record it unless it found nothing to break."""
        notes_before = self.world.note_count
        try:
            had_effect = self.random.call_for_fault(fault, script, self._calls[fault.kind])
        except FaultNotApplicable:
            return
        if self.world.liveness is not None:
            self.world.liveness.record_link_faults()
        if had_effect:
            self.faults.append(
                replace(fault, said=self.world.last_note if self.world.note_count > notes_before else "")
            )
            self.world.note("fault", f"{fault.kind}: {' '.join(map(str, fault.drawn))}")

    def later(self, delay_s: float, call: Callable[[], object]) -> None:
        self.world.timeline.at(self.world.now + delay_s, self._unless_ended, self.random.bind_to_fault(call))

    def _unless_ended(self, call: Callable[[], object]) -> None:
        if not self.has_ended:
            if self.world.liveness is not None:
                self.world.liveness.record_link_faults()  # the links may be about to be repaired
            with suppress(FaultNotApplicable):  # an object that the script names may no longer exist
                call()

    # ---- random choices

    def pick_machine(self) -> Machine | None:
        up = [machine for machine in self.world.machines.values() if self.world.is_up(machine.key)]
        # Faults of the leader and of owners matter most, so half of the picks are among them.
        critical = [m for m in up if m.leads or (m.smf is not None and m.smf.active)]
        chance = self.random.unrecorded
        if not up:
            return None
        return self.random.pick(
            lambda: chance.choice(critical if critical and chance.random() < 0.5 else up),
            lambda key: _find_machine(key, up),
        )

    def _pick_group(self) -> str:
        return self.random.choice(sorted(self.world.cluster.groups))

    def random_duration(self) -> float:
        """Return a duration that is usually close to the timeout, and sometimes much shorter or longer."""
        return (
            self.world.cluster.timing.timeout_s
            * self.random.choice((0.1, 0.4, 0.5, 0.9, 1.0, 1.1, 1.5, 3.0, 8.0))
            * self.random.uniform(0.8, 1.2)
        )

    def _on_a_machine(self, do: Callable[[Machine], object]) -> bool:
        machine = self.pick_machine()
        if machine is None:
            return False
        do(machine)
        return True

    # ---- hosts

    def power_cut(self) -> bool:
        return self._on_a_machine(self._cut_power)

    def _cut_power(self, machine: Machine) -> None:
        machine.power_off()
        self.later(
            self.random_duration() if self.random.random() < 0.3 else self.random.uniform(3.0, 23.0), machine.power_on
        )

    def all_power_cut(self) -> bool:
        for machine in self.world.machines.values():
            if machine.power:
                self._cut_power(machine)
        return True

    def _interrupt_step(self, machine: Machine, fault: Callable[[Machine], None]) -> None:
        machine.fuse = (self.random.randint(1, 12), self.random.bind_to_fault(fault))

    def power_cut_in_a_step(self) -> bool:
        return self._on_a_machine(lambda machine: self._interrupt_step(machine, self._cut_power))

    def freeze(self) -> bool:
        return self._on_a_machine(self._freeze)

    def _freeze(self, machine: Machine) -> None:
        machine.freeze()
        self.later(self.random_duration(), machine.thaw)

    def freeze_in_a_step(self) -> bool:
        return self._on_a_machine(lambda machine: self._interrupt_step(machine, self._freeze))

    # ---- coordinators

    def stall(self) -> bool:
        return self._on_a_machine(self._stall)

    def _stall(self, machine: Machine) -> None:
        machine.stall()
        self.later(self.random_duration(), machine.resume)

    def daemon_crash(self) -> bool:
        return self._on_a_machine(self._crash)

    def _crash(self, machine: Machine) -> None:
        machine.kill_daemon()
        machine.later(self.random.uniform(0.2, 0.8), machine.start_daemon)

    def daemon_crash_in_a_step(self) -> bool:
        return self._on_a_machine(lambda machine: self._interrupt_step(machine, self._crash))

    def daemon_stays_down(self) -> bool:
        def down(machine: Machine) -> None:
            machine.kill_daemon()
            self.later(self.random_duration() * 2, machine.start_daemon)

        return self._on_a_machine(down)

    # ---- groups

    def method_fails(self) -> bool:
        def fails(machine: Machine) -> None:
            what = (machine.key, self._pick_group(), self.random.choice(("start", "start", "stop")))
            self.world.failing.add(what)
            self.later(self.random_duration() * 2, lambda: self.world.failing.discard(what))

        return self._on_a_machine(fails)

    def slow_methods(self) -> bool:
        self.world.slowness = self.random.choice((5.0, 20.0))

        def repair() -> None:
            self.world.slowness = 1.0

        self.later(self.random_duration() * 2, repair)
        return True

    def resource_dies(self) -> bool:
        group = self._pick_group()
        for machine in self.world.active_on(group):
            if not machine.frozen and machine.smf is not None:
                machine.smf.fail(group)
                return True
        return False

    def svcadm(self) -> bool:
        def run(machine: Machine) -> None:
            assert machine.smf is not None
            if self.random.random() < 0.3:
                machine.smf.operator_disables(self.random.choice(sorted(machine.smf.groups)))
            else:
                machine.smf.operator_enables(self.random.choice(sorted(machine.smf.groups)))

        return self._on_a_machine(run)

    def start_without_order(self) -> bool:
        def run(machine: Machine) -> None:
            assert machine.smf is not None
            machine.smf.start_without_order(self.random.choice(sorted(machine.smf.groups)))

        return self._on_a_machine(run)

    def unfit(self) -> bool:
        def run(machine: Machine) -> None:
            machine.unfit = {self._pick_group(): "a device of the pool is not visible"}
            machine.handle_event(_preflight(machine.unfit))

            def repair() -> None:
                machine.unfit = {}
                machine.handle_event(_preflight())

            self.later(self.random_duration() * 4, repair)

        return self._on_a_machine(run)

    def operator(self) -> bool:
        machine = self.pick_machine()
        if machine is None:
            return False
        group = self._pick_group()
        op = self.random.choice(("move", "move", "move", "offline", "online", "online", "online", "clear"))
        node = ""
        if op in ("move", "online") and self.random.random() < 0.6:
            node = self.random.choice(sorted(self.world.cluster.nodes))
        if op == "clear":
            # An operator who clears a failed stop has first stopped the remaining resources by hand.
            for host in self.world.machines.values():
                if host.smf is not None and not host.frozen:
                    host.smf.clean_up_by_hand(group)
        self.world.ask(op, group, node, at=machine.key)
        return True

    # ---- shared disks

    def slow_disk(self) -> bool:
        return self._on_a_partition("slowest_s", self.random.choice((0.1, 0.5, 2.0)), 0.01)

    def failing_disk(self) -> bool:
        return self._on_a_partition("failing", self.random.choice((0.3, 1.0)), 0.0)

    def _on_a_partition(self, what: str, bad: float, good: float) -> bool:
        if not self.world.partitions:
            return False
        partition = self.random.choice(list(self.world.partitions.values()))
        setattr(partition, what, bad)
        self.later(self.random_duration(), lambda: setattr(partition, what, good))
        return True

    def hung_disk(self) -> bool:
        if not self.world.partitions:
            return False
        partition = self.random.choice(list(self.world.partitions.values()))
        partition.hung = True
        self.later(self.random_duration(), partition.release)
        return True

    def lost_path(self) -> bool:
        if not self.world.partitions:
            return False
        partition = self.random.choice(list(self.world.partitions.values()))
        key = self.random.choice(sorted(self.world.machines))
        partition.unreachable.add(key)
        self.later(self.random_duration() * 2, lambda: partition.unreachable.discard(key))
        return True


def _preflight(unfit: dict[str, str] | None = None) -> PreflightChecked:
    return PreflightChecked(dict(unfit or {}))


def _find_machine(key: str, up: list[Machine]) -> Machine:
    machine = next((machine for machine in up if machine.key == key), None)
    if machine is None:
        raise FaultNotApplicable(key)
    return machine
