"""Applies the invariants of test/simulation to whole coordinators: I1 to I8, I10, I11, M1 and P1.

The views in this module give a virtual cluster the attributes that those checks read. They assume that no clock stands
still, that no vote file is lost and that quorum is not forced.
"""

from types import SimpleNamespace

from simulation.checks import invariants as simulator
from simulation.checks.invariants import list_grants
from sundog.core.ledger.ledger import OFFLINE
from sundog.core.messages import effects
from sundog.core.vote import voters
from virtual.invariants import Invariants


class _Unchecked:
    """Stands for the simulator's checkers that need its own model of resources."""

    def __getattr__(self, name):
        return lambda *arguments: []


class MachineView:
    woke_at = simulator.NEVER
    distrusted = ""
    is_paused_past_lease = False
    is_pause_undetected = False
    is_expiry_undetected = False

    def __init__(self, machine):
        self._machine = machine
        self.key = machine.name
        self.name = machine.name
        clock = machine.clock
        self.clock = SimpleNamespace(read=clock.monotonic, true_time=lambda at: (at - clock.offset_s) / clock.rate)
        self.stored = None

    node = property(lambda self: self._machine.run.node if self._machine.is_running else None)
    boot_id = property(lambda self: self._machine.run.boot.boot_id)
    deadline = property(lambda self: self._machine.deadline.lease.at)
    timing = property(lambda self: self._machine.run.node.cluster.timing)
    pace = timing
    is_on = property(lambda self: self._machine.is_on)
    frozen = property(lambda self: self._machine.is_paused)
    stalled = property(lambda self: self._machine.coordinator.is_stopped)
    can_write = property(lambda self: self._machine.is_on and not self._machine.failfast.has_expired)
    smf = property(lambda self: SimpleNamespace(active=self._machine.active_groups(), holds={}))


class WorldView:
    pings = None
    liveness = None
    recovery_checker = _Unchecked()
    strays = _Unchecked()

    def __init__(self, cluster):
        self._virtual = cluster
        self.cluster = cluster.config
        self.machines = {one.name: MachineView(one) for one in cluster.machines}
        self.partitions = cluster.devices
        self.note = cluster.note

    @property
    def now(self):
        return self._virtual.scheduler.now

    def active_on(self, group):
        return [one for one in self.machines.values() if group in one.smf.active]

    def format_trace(self):
        return ""

    def on_ledger_chosen(self, before, after):
        pass


class _Checker(simulator.Invariants):
    def _check_fenced(self, name, old, new, after):
        """Check I10 by the power of the machine, because real boot IDs have no order."""
        config = self.world.cluster
        is_forced = new.force and not old.force and old.state != OFFLINE
        if is_forced and old.owner in config.fence and config.recovery.fencing == "required":
            owner = self.world.machines[old.owner]
            if owner.is_on and owner.boot_id == old.boot_id:
                self.fail("I10", f"the ledger takes {name} from {old.owner} ({new.reason}), which is still on")


class SimulatorInvariants(Invariants):
    def __init__(self, cluster):
        super().__init__(cluster)
        self._world = WorldView(cluster)
        self._checker = _Checker(self._world, voters.configured_names(cluster.config))
        self._checker.fail = self.fail
        self._deadlines = {}

    @property
    def latest(self):
        return self._checker.latest

    def watch(self, machine):
        view = self._world.machines[machine.name]
        view.stored = machine.run.store.load()
        self._checker.daemon_started(view)
        node = machine.run.node
        step = node.step
        save = machine.run.store.save

        def checked_step(now, event):
            self._checker.check_step(view, now)  # of the previous step, whose effects have been carried out
            for leader, grant in list_grants(machine.name, event):
                self._checker.check_grant(view, leader, grant)
            ordered = step(now, event)
            self._checker.check_leadership(view, now, node.leads_until)
            for effect in ordered:
                if isinstance(effect, effects.Activate):
                    self._checker.check_epoch(view, effect)
            return ordered

        def checked_save(stored):
            save(stored)
            before = view.stored
            view.stored = stored
            self._checker.check_store(view, before)

        node.step = checked_step
        machine.run.store.save = checked_save

    def check_resource_start(self, machine, unit, permit):
        held = SimpleNamespace(group=unit.group, node=machine.name, epoch=permit.epoch, force=permit.force)
        self._checker.check_resource_start(self._world.machines[machine.name], unit.group, held)

    def check_deadline(self, machine):
        view = self._world.machines[machine.name]
        if view.deadline != self._deadlines.get(view.boot_id):
            self._deadlines[view.boot_id] = view.deadline
            self._checker.check_deadline(view)

    def check_device_read(self, device, block, blocks):
        self._checker.check_device_read(device, block, blocks)
