"""Strays: an operator starts a group's resources by hand on a node that does not own the group."""

from simulation.faults.fault_mixin import FaultKind, FaultMixin


class StrayFaults(FaultMixin):
    def stray_kinds(self) -> list[FaultKind]:
        return [("started by hand", 3, self.started_by_hand)]

    def started_by_hand(self) -> bool:
        """Start a stray. Half of the time the group is then taken offline and online, so that it must be
        placed again.
        """
        world = self.world
        machine = self.pick_machine()
        group = self._pick_group()
        if (
            machine is None
            or machine.smf is None
            or machine.smf.is_active(group)
            or any(other is machine for other, _ in world.strays.of(group))
        ):
            return False
        names = tuple(resource.name for resource in world.cluster.groups[group].resources)
        chance = self.random.random()
        world.strays.start(
            machine.key, group, chance < 0.5, self.random.uniform(0.0, 2.0), names if 0.2 < chance < 0.8 else names[-1:]
        )
        self.later(self.random_duration() * 6, lambda: world.strays.stop(machine.key, group))
        if self.random.random() < 0.5:
            self.later(self.random_duration() * 2, lambda: self._take_offline_and_online(group))
        return True

    def _take_offline_and_online(self, group: str) -> None:
        self._on_a_machine(lambda machine: self.world.ask("offline", group, at=machine.key))
        self.later(
            self.random_duration(),
            lambda: self._on_a_machine(lambda machine: self.world.ask("online", group, at=machine.key)),
        )
