"""Simulated shared storage: quorum devices, and pools that two hosts must never write at once.

A quorum device has two slots for each writer, and the older one is overwritten, so a write torn by a power cut loses
only itself. As in ZFS, a pool counts as imported by the host in its label until it is exported (zpool(8)).
"""

from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING

from simulation.timeline import Timeline
from sundog.core.messages.effects import WriteDisk
from sundog.core.messages.events import DiskReplied
from sundog.core.messages.frames import Block
from sundog.core.vote import paxos

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine


class SimulatedQuorumDevice:
    """One quorum device, shared by all machines. Disks, witnesses and ensembles differ only in their timing."""

    def __init__(
        self,
        name: str,
        timeline: Timeline,
        random: Random,
        read_back: Callable[["SimulatedQuorumDevice", Block, tuple[Block, ...]], None],
        usual_s: float = 0.01,
    ) -> None:
        self.name = name
        self.timeline = timeline
        self.random = random
        self.read_back = read_back
        self.slots: dict[str, Block] = {}
        self.labels = 1  # how often the device was initialised
        self.slowest_s = self.usual_s = usual_s
        self.failing = 0.0  # probability that an exchange fails
        self.unreachable: set[str] = set()  # keys of machines that have lost their path
        self.hung = False  # accepts requests but does nothing until `release`
        self.late_s = float("inf")  # a longer exchange counts as a fault
        self.delayed_until: dict[str, float] = {}  # machine -> end of its last slow or failed exchange
        self._hanging: list[Callable[[], None]] = []
        self._count = 0
        self._landed: dict[str, int] = {}  # writer -> number of its newest stored write
        self._busy: dict[tuple[str, int], WriteDisk | None] = {}  # (machine, run) -> the newest waiting request

    @property
    def store_id(self) -> str:
        return f"{self.name}.{self.labels}"

    def reinitialise(self) -> None:
        """Erase the device, as `sundog quorum init-disk --force` does."""
        self.labels += 1
        self.slots = {}

    def exchange(self, machine: "Machine", order: WriteDisk) -> None:
        """Write and read back, one request at a time like the daemon. Only the newest waiting request is kept."""
        at = (machine.key, machine.run)
        if at in self._busy:
            late = self._busy[at]
            self._busy[at] = order
            if late is not None:
                machine.daemon_later(0.0, machine.handle_event, DiskReplied(self.name, late.request, None, "overtaken"))
            return
        self._busy[at] = None
        if self.hung:
            self._record_delay(machine, 0.0)
            self._hanging.append(lambda: self._begin(machine, machine.boot, at, order))
        else:
            self._begin(machine, machine.boot, at, order)

    def release(self) -> None:
        """End a hang, and begin the requests that were waiting."""
        self.hung = False
        hanging = self._hanging
        self._hanging = []
        for begin in hanging:
            begin()

    def _record_delay(self, machine: "Machine", for_s: float) -> None:
        self.delayed_until[machine.key] = max(self.timeline.now + for_s, self.delayed_until.get(machine.key, 0.0))

    def _begin(self, machine: "Machine", boot: int, at: tuple[str, int], order: WriteDisk) -> None:
        if machine.boot != boot or machine.run != at[1]:
            return
        written_in = 0.0005 + self.slowest_s * self.random.random()
        fails = machine.key in self.unreachable or self.random.random() < self.failing
        lands = not fails or (machine.key not in self.unreachable and self.random.random() < 0.5)
        # The write lands even if the host freezes meanwhile. A power cut before it leaves a torn slot, which is
        # ignored. A failed write may still land late, because a command is aborted only after it has timed out.
        late_s = self.random.choice((0.0, 0.1, 1.0)) if fails else 0.0
        self._count += 1
        self.timeline.at(
            self.timeline.now + written_in + late_s, self._write, machine, at, boot, order, lands, self._count
        )
        read_in = written_in + 0.0005 + self.slowest_s * self.random.random()
        if fails or read_in > self.late_s:
            self._record_delay(machine, read_in)
        machine.daemon_later(read_in, self._read, machine, at, order, fails)

    def _write(
        self, machine: "Machine", at: tuple[str, int], boot: int, order: WriteDisk, lands: bool, count: int
    ) -> None:
        """Store a block. A coordinator does not exit during its own write, and of two overlapping writes the newer one
        stays.
        """
        if order.block is None or not lands or machine.boot != boot or count < self._landed.get(machine.name, 0):
            return
        if machine.run == at[1] or machine.node is None:
            self._landed[machine.name] = count
            kept = None if order.replaces else self.slots.get(machine.name)
            self.slots[machine.name] = paxos.merge_blocks(kept, order.block)

    def _read(self, machine: "Machine", at: tuple[str, int], order: WriteDisk, fails: bool) -> None:
        waiting = self._busy.pop(at, None)
        if waiting is not None:
            self.exchange(machine, waiting)
        if fails:
            machine.handle_event(DiskReplied(self.name, order.request, None, "I/O error"))
            return
        blocks = tuple(self.slots[name] for name in sorted(self.slots))
        if order.block is not None:
            self.read_back(self, order.block, blocks)
        machine.handle_event(DiskReplied(self.name, order.request, blocks, store_id=self.store_id))


class Pool:
    """A ZFS pool on shared disks."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.exported = True
        self.importer: Machine | None = None
        self.importer_boot = 0

    def refusal(self, machine: "Machine", force: bool) -> str | None:
        """Return why `zpool import` refuses, or None.

        It refuses if the label names another host and -f is not given.
        """
        if self.exported or force or self.importer is None or self.importer.hostid == machine.hostid:
            return None
        return "pool may be in use from other system"

    def open_elsewhere(self, machine: "Machine") -> "Machine | None":
        """Return another machine that has this pool imported and could write to it, or None."""
        other = self.importer
        if self.exported or other is None or other is machine or other.boot != self.importer_boot:
            return None
        return other if other.can_write else None

    def imported(self, machine: "Machine") -> None:
        self.importer = machine
        self.importer_boot = machine.boot
        self.exported = False

    def export(self) -> None:
        self.exported = True


class Pools(dict[str, Pool]):
    """All pools by name, regardless of their groups."""

    def __missing__(self, name: str) -> Pool:
        self[name] = Pool(name)
        return self[name]
