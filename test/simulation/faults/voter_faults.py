"""Voter faults: changes of the voter set during a storm, and vote files that are lost or restored.

A voter loses its storage only while a majority of every set that may be active keeps theirs. No cluster survives more.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from simulation.hardware.machine import Machine
from simulation.world import World
from sundog.config.model import DiskHolder

if TYPE_CHECKING:
    from simulation.faults.storm import Storm

_DISKS = ("disk1", "disk2")
_MIN_GAP_S = 3.0  # between a voter change and the loss of a voter's storage


class VoterFaults:
    """The voter faults of `Storm`. Each fault's method returns whether it found anything to break."""

    def __init__(self, storm: "Storm") -> None:
        self.storm = storm
        self.world: World = storm.world
        self.random = storm.random
        self._applied_at = self._lost_at = float("-inf")

    def kinds(self) -> list[tuple[str, int, Callable[[], bool]]]:
        return [
            ("other voters", 4, self.change_voters),
            ("lost vote file", 3, self.lost_vote_file),
            ("older vote file", 2, self.older_vote_file),
            ("new label", 2, self.new_label),
        ]

    def change_voters(self) -> bool:
        """Apply another voter set: some of the nodes, and up to two disks."""
        machine = self.storm.pick_machine()
        if machine is None or self.world.now < self._lost_at + _MIN_GAP_S:
            return False
        self._applied_at = self.world.now
        cluster = self.world.cluster
        names = sorted(cluster.nodes)
        voting = set(self.random.sample(names, self.random.randint(1, len(names))))
        disks = self.random.sample(_DISKS, self.random.choice((0, 0, 1, 1, 2)))
        nodes = {name: replace(spec, votes=int(name in voting)) for name, spec in cluster.nodes.items()}
        self.world.apply(
            replace(
                cluster, nodes=nodes, holders={name: DiskHolder(name, f"/dev/rdsk/{name}") for name in sorted(disks)}
            ),
            machine.key,
        )
        return True

    def lost_vote_file(self) -> bool:
        return self._change_random_host(Machine.lose_vote_file)

    def older_vote_file(self) -> bool:
        """Restore an old copy of a vote file, and remove it later, as an operator would after reading the journal."""
        machine = self.storm.pick_machine()
        if machine is None:
            return False
        copy = machine.stored

        def restore() -> None:
            if (
                machine.stored.store_id == copy.store_id
                and machine.stored.blocks is not copy.blocks
                and not machine.distrusted
            ):
                self._change(machine, lambda host: host.restore_vote_file(copy))
                self.storm.later(self.storm.random_duration() * 3, lambda: self.repair(machine))

        self.storm.later(self.storm.random_duration() * 2, restore)
        return True

    def new_label(self) -> bool:
        if not self.world.partitions:
            return False
        partition = self.world.partitions[self.random.choice(sorted(self.world.partitions))]
        if not self._try_reserve_loss(partition.name):
            return False
        partition.reinitialise()
        self.world.note(partition.name, "labelled anew")
        return True

    def repair(self, machine: Machine) -> None:
        """Follow the journal's advice for an outdated vote file: remove it, and start the coordinator."""
        if machine.distrusted:
            machine.kill_daemon()
            machine.lose_vote_file()
            machine.start_daemon()

    def _try_reserve_loss(self, holder: str) -> bool:
        """Return whether the voter may lose its storage now, and if so record the time.

        It may not during a voter change, because the next set may depend on that store ID.
        """
        world = self.world
        if (
            not (world.has_all_voters() and world.invariants.ballots.can_lose_voter(holder))
            or world.now < self._applied_at + _MIN_GAP_S
        ):
            return False
        self._lost_at = world.now
        return True

    def _change_random_host(self, change: Callable[[Machine], None]) -> bool:
        machine = self.storm.pick_machine()
        return machine is not None and self._change(machine, change)

    def _change(self, machine: Machine, change: Callable[[Machine], None]) -> bool:
        """Apply `change` to the host's files between two runs of its coordinator."""
        if machine.key != machine.name or not self._try_reserve_loss(machine.name):
            return False
        if self.random.random() < 0.5:
            machine.power_off()
            back: Callable[[], object | None] = machine.power_on
        else:
            machine.kill_daemon()
            back = machine.start_daemon
        change(machine)
        self.storm.later(self.storm.random_duration(), back)
        return True
