"""Shared disks that keep a node's writes out: SCSI-3 persistent reservations, Write Exclusive - Registrants Only.

Every node has its key on every disk (claim.py). A node is barred when its key is on none of its disks, each of which is
reserved for who has one: whoever lost its key has each write refused by the disk itself, whenever it goes on.
"""

import os
import time

from sundog.config.model import FenceLevel
from sundog.config.sections import scsi
from sundog.fence.parts.device import OFF, ON, Device, FenceFailed
from sundog.fence.parts.disks import all_of, left, refuse_strangers, translated
from sundog.solaris.run import Run, run
from sundog.solaris.sgpersist import Disk, tool

TITLE = "SCSI-3 persistent reservations"
EXAMPLE = "{type: scsi, disks: [/dev/rdsk/c0t3d0s2]}"
BARS = True
Params = scsi.Scsi
KEYS = scsi.KEYS
build = scsi.level_of


def label(p: scsi.Scsi) -> str:
    return f"scsi {', '.join(map(scsi.whole, p.disks or p.devices[0][1]))}"


def device(level: FenceLevel, node: str, me: str) -> Device:
    return ScsiDevice(level, node, me)


class ScsiDevice(Device):
    bars = True
    found = "has no key of it on any disk"
    done = "took its key off every disk"

    def __init__(self, level: FenceLevel, node: str, me: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, scsi.Scsi)
        self.params = level.params
        self.me = me
        self.victim, self.own = scsi.key(self.params.cluster, node), scsi.key(self.params.cluster, me)
        self.disks = [Disk(path, run) for path in self.params.on(me)]

    def ready(self) -> None:
        translated(tool)
        self._must_have_disks()
        away = [disk.path for disk in self.disks if not os.path.exists(disk.path)]
        if away:
            raise FenceFailed(f"disk {', '.join(away)} is not on this host", "list its disks: format")

    def status(self, patience_s: float) -> str:
        """ON: its key is on a disk. OFF: on none, and all are reserved for keys of this cluster, ours among them."""
        self._must_have_disks()
        until = time.monotonic() + patience_s
        keyed = all_of(self.disks, lambda disk: self._has_key(disk, until), until)
        return ON if any(keyed) else OFF

    def off(self, patience_s: float) -> None:
        self._must_have_disks()
        until = time.monotonic() + patience_s
        all_of(self.disks, lambda disk: self._bar(disk, until), until)

    def _must_have_disks(self) -> None:
        """No disk at all would be no key on any."""
        if not self.disks:
            raise FenceFailed(
                f"the fence of type scsi has no devices for this host, {self.me or 'which is no node'}",
                "add them to its devices in the configuration",
            )

    def _has_key(self, disk: Disk, until: float) -> bool:
        keys = disk.keys(left(until))
        held = disk.reservation(left(until))
        refuse_strangers(disk, self.params.cluster, keys, held)
        if self.own not in keys:
            raise FenceFailed(
                f"disk {disk.path} has no key of this node, {self.me} ({self.own:#x})",
                "it gets there when nothing runs here: sundog log tells what it waits for",
            )
        if held is None:
            raise FenceFailed(
                f"disk {disk.path} is not reserved: who has no key can write to it",
                "it is reserved when every node of the cluster has its key there",
            )
        return self.victim in keys

    def _bar(self, disk: Disk, until: float) -> None:
        if self.victim in disk.keys(left(until)):
            disk.preempt(self.own, self.victim, self.params.method == scsi.PREEMPT_ABORT, left(until))
