"""Network faults: one-way and two-way cuts, partitions, rings, lossy links and unreachable ping targets."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.hardware.network import LinkQuality

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine


class LinkFaults(FaultMixin):
    """The network faults of `Storm`."""

    def link_kinds(self) -> list[FaultKind]:
        return [
            ("cut off", 5, self.cut_off),
            ("cut pair", 5, self.cut_pair),
            ("cut one link", 3, self.cut_one_link),
            ("bad link", 5, self.bad_link),
            ("bad way", 3, self.bad_direction),
            ("halves", 2, self.halves),
            ("ring", 1, self.ring),
            ("heard by some", 2, self.heard_by_some),
            ("forwarded pair", 0, self.forwarded_pair),
            ("switches reboot", 0, self.switches_reboot),
            ("unplugged", 0, self.unplugged),
            ("targets lost", 0, self.targets_lost),
        ]

    def _undo_new_cuts(self, before: set[tuple[str, str, str]]) -> Callable[[], None]:
        new = self.world.wire.cuts - before
        return lambda: self.world.wire.cuts.difference_update(new)

    def cut_off(self) -> bool:
        def off(machine: "Machine") -> None:
            before = set(self.world.wire.cuts)
            self.world.cut(machine.key, one_way=self.random.random() < 0.3)
            self.later(self.random_duration(), self._undo_new_cuts(before))

        return self._on_a_machine(off)

    def unplugged(self) -> bool:
        """Cut a host off from the others, in one direction or both, and from its router."""

        def unplug(machine: "Machine") -> None:
            before = set(self.world.wire.cuts)
            direction = self.random.choice(("in", "out", "both"))
            self.world.unplug(machine.key, direction)
            seconds = self.random_duration()
            self.later(seconds, self._undo_new_cuts(before))
            self.later(seconds, lambda: self.world.unplugged.discard(machine.key))

        return self._on_a_machine(unplug)

    def cut_pair(self) -> bool:
        if len(self.world.machines) < 2:
            return False
        one, other = self.random.sample(sorted(self.world.machines), 2)
        before = set(self.world.wire.cuts)
        self.world.cut(one, other, one_way=self.random.random() < 0.5)
        self.later(self.random_duration(), self._undo_new_cuts(before))
        return True

    def forwarded_pair(self) -> bool:
        """Cut two nodes from each other, and let a third carry their frames."""
        if len(self.world.machines) < 3:
            return False
        first, second, third = self.random.sample(sorted(self.world.machines), 3)
        wire = self.world.wire
        before = set(wire.cuts)
        self.world.cut(first, second, one_way=self.random.random() < 0.3)
        self.world.note(third, f"forwards between {first} and {second}")
        directions = ((first, second), (second, first))
        wire.forwarders.update(dict.fromkeys(directions, self.world.machines[third]))
        undo_cuts = self._undo_new_cuts(before)

        def repair() -> None:
            undo_cuts()
            for direction in directions:
                wire.forwarders.pop(direction, None)

        self.later(3 * self.random_duration(), repair)
        return True

    def cut_one_link(self) -> bool:
        def off(machine: "Machine") -> None:
            before = set(self.world.wire.cuts)
            link = self.random.choice(sorted(self.world.wire.qualities))
            self.world.cut(machine.key, links=(link,), one_way=self.random.random() < 0.3)
            self.later(self.random_duration(), self._undo_new_cuts(before))

        return self._on_a_machine(off)

    def bad_link(self) -> bool:
        link = self.random.choice(sorted(self.world.wire.qualities))
        bad = self._bad_quality()
        self.world.wire.qualities[link] = bad

        def repair() -> None:
            if self.world.wire.qualities[link] is bad:
                self.world.wire.qualities[link] = LinkQuality()

        self.later(self.random_duration(), repair)
        return True

    def _heal_later(self, before: set[tuple[str, str, str]]) -> bool:
        self.later(self.random_duration(), self._undo_new_cuts(before))
        return True

    def halves(self) -> bool:
        """Split the cluster in two. Sometimes one side still receives the other's frames."""
        keys = sorted(self.world.machines)
        if len(keys) < 3:
            return False
        side = self.random.sample(keys, self.random.randint(1, len(keys) - 1))
        others = tuple(key for key in keys if key not in side)
        one_way = self.random.random() < 0.2
        before = set(self.world.wire.cuts)
        for key in side:
            self.world.cut(key, *others, one_way=one_way)
        return self._heal_later(before)

    def switches_reboot(self) -> bool:
        """Cut every link between all nodes."""
        before = set(self.world.wire.cuts)
        for key in self.world.machines:
            self.world.cut(key)
        return self._heal_later(before)

    def ring(self) -> bool:
        """Let each node reach only its two neighbours."""
        keys = sorted(self.world.machines)
        if len(keys) < 4:
            return False
        ring = self.random.sample(keys, len(keys))
        before = set(self.world.wire.cuts)
        for at, key in enumerate(ring):
            near = (ring[at - 1], ring[(at + 1) % len(ring)], key)
            self.world.cut(key, *(other for other in keys if other not in near))
        return self._heal_later(before)

    def heard_by_some(self) -> bool:
        """Cut one node from some of the others, in one direction only."""

        def some(machine: "Machine") -> None:
            others = sorted(key for key in self.world.machines if key != machine.key)
            cut_off = self.random.sample(others, self.random.randint(1, len(others)))
            before = set(self.world.wire.cuts)
            if self.random.random() < 0.5:
                self.world.cut(machine.key, *cut_off, one_way=True)
            else:
                for key in cut_off:
                    self.world.cut(key, machine.key, one_way=True)
            self._heal_later(before)

        return len(self.world.machines) > 1 and self._on_a_machine(some)

    def targets_lost(self) -> bool:
        """Cut one of two nodes from the ping targets, regardless of its links to the other node."""
        pings = self.world.pings
        if pings is None:
            return False
        key = self.random.choice(sorted(self.world.machines))
        pings.unreached.add(key)
        self.world.note(key, "does not reach the ping targets")
        self.later(2 * self.random_duration(), lambda: pings.unreached.discard(key))
        return True

    def bad_direction(self) -> bool:
        """Degrade one link in one direction between two nodes."""
        if len(self.world.machines) < 2:
            return False
        one, other = self.random.sample(sorted(self.world.machines), 2)
        link = self.random.choice(sorted(self.world.wire.qualities))
        bad = self._bad_quality()
        ways: dict[tuple[str, str, str], LinkQuality] = self.world.wire.ways
        ways[link, one, other] = bad
        self.world.note(
            one,
            f"to {other} on {link}: up to {bad.spread_s:.2g} s late, {bad.loss:.0%} lost, {bad.duplicate:.0%} twice",
        )

        def repair() -> None:
            if ways.get((link, one, other)) is bad:
                del ways[link, one, other]

        self.later(self.random_duration(), repair)
        return True

    def _bad_quality(self) -> LinkQuality:
        return LinkQuality(
            0.0005,
            self.random.choice((0.002, 0.05, 0.3, 1.0)) * self.world.cluster.timing.timeout_s,
            self.random.choice((0.0, 0.05, 0.3)),
            self.random.choice((0.0, 0.1)),
        )
