"""Faults of the two arrays under mirrored pools, and operators who accept data loss."""

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.hardware.mirrors import Half, Mirror


class MirrorFaults(FaultMixin):
    """The mirror faults of `Storm`."""

    def mirror_kinds(self) -> list[FaultKind]:
        weight = 4 if self.world.mirrors.are_used else 0
        return [("half lost", weight, self.half_lost), ("half lost, then the site", weight, self.half_then_site)]

    def half_lost(self) -> bool:
        mirror = self.world.mirrors.of_group(self._pick_group())
        if mirror is None or len(mirror.serving) < 2:
            return False
        half = mirror.halves[self.random.choice((0, 1))]
        mirror.fail(half)
        self.later(self.random_duration() * 4, lambda: mirror.repair(half))
        return True

    def half_then_site(self) -> bool:
        """Fail one half while the owner keeps writing.

        Then fail the owner with the other half, and bring the first half back.
        """
        group = self._pick_group()
        mirror = self.world.mirrors.of_group(group)
        if mirror is None or len(mirror.serving) < 2:
            return False
        first = self.random.choice((0, 1))
        stale = mirror.halves[first]
        newer = mirror.halves[1 - first]
        mirror.fail(stale)
        self.later(self.random_duration() * 6, lambda: self._site_lost(group, mirror, stale, newer))
        return True

    def _site_lost(self, group: str, mirror: Mirror, stale: Half, newer: Half) -> None:
        owner = mirror.owner
        if owner is not None:
            owner.power_off()
            self.later(self.random.uniform(3.0, 23.0), owner.power_on)
        mirror.fail(newer)
        mirror.repair(stale)
        self.later(self.random_duration() * 8, lambda: mirror.repair(newer))
        if self.random.random() < 0.5:
            self.later(self.random_duration() * 4, lambda: self._accept_loss(group, mirror))

    def _accept_loss(self, group: str, mirror: Mirror) -> None:
        machine = self.pick_machine()
        if machine is not None:
            mirror.accept_loss(group, machine.name, machine.key)
