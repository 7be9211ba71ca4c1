"""Fences a node from shared disks with SCSI-3 persistent reservations of type Write Exclusive - Registrants Only.

Every node registers its key on every disk (fence/parts/scsi_registration.py). A node is fenced when all its disks are
reserved and none has its key. The disks themselves then refuse each of its writes, whenever the node resumes.
"""

import os

from sundog import runtime
from sundog.config.model import FenceLevel
from sundog.config.sections import scsi_fencing
from sundog.fence.parts.device import OFF, ON, Device, FenceFailed
from sundog.fence.parts.scsi_disks import call_on_all_disks, check_no_foreign_keys, seconds_until, with_fence_errors
from sundog.messages import msg
from sundog.solaris.sg_persist import ScsiDisk, find_sg_persist
from sundog.system.run import Run, run

TITLE = "SCSI-3 persistent reservations"
EXAMPLE = "{type: scsi, disks: [/dev/rdsk/c0t3d0s2]}"
BLOCKS_DISK_ACCESS = True
Params = scsi_fencing.Scsi
KEYS = scsi_fencing.KEYS
read_params = scsi_fencing.build_params


def describe_device(params: scsi_fencing.Scsi) -> str:
    return f"scsi {', '.join(map(scsi_fencing.whole_disk, params.disks or params.devices[0][1]))}"


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return ScsiDevice(level, node, me)


class ScsiDevice(Device):
    bars = True
    found = msg("has no key of the node on any disk")
    done = msg("removed the node's key from every disk")

    def __init__(self, level: FenceLevel, node: str, me: str, run: Run = run) -> None:
        super().__init__(level, node)
        assert isinstance(level.params, scsi_fencing.Scsi)
        self.params = level.params
        self.me = me
        self.victim_key = scsi_fencing.reservation_key(self.params.cluster, node)
        self.own_key = scsi_fencing.reservation_key(self.params.cluster, me)
        self.disks = [ScsiDisk(path, run) for path in self.params.on(me)]

    def ready(self) -> None:
        with_fence_errors(find_sg_persist)
        self._require_disks()
        missing = [disk.path for disk in self.disks if not os.path.exists(disk.path)]
        if missing:
            raise FenceFailed(
                msg("disk {disks} is not on this host", disks=", ".join(missing)), msg("list its disks: format")
            )

    def status(self, timeout_s: float) -> str:
        """Return ON if any disk has the node's key, else OFF.

        Every disk must be reserved, have this node's key, and have no key from outside the cluster.
        """
        self._require_disks()
        deadline = runtime.current().monotonic() + timeout_s
        has_key = call_on_all_disks(self.disks, lambda disk: self._has_victim_key(disk, deadline), deadline)
        return ON if any(has_key) else OFF

    def off(self, timeout_s: float) -> None:
        self._require_disks()
        deadline = runtime.current().monotonic() + timeout_s
        call_on_all_disks(self.disks, lambda disk: self._preempt_victim(disk, deadline), deadline)

    def _require_disks(self) -> None:
        """Raise FenceFailed if there are no disks, because an empty list would look like a fenced node."""
        if not self.disks:
            raise FenceFailed(
                msg("the fence of type scsi has no devices for this host, {node}", node=self.me)
                if self.me
                else msg("the fence of type scsi has no devices for this host, which is not a node"),
                msg("add them to its devices in the configuration"),
            )

    def _has_victim_key(self, disk: ScsiDisk, deadline: float) -> bool:
        keys = disk.keys(seconds_until(deadline))
        reservation = disk.read_reservation(seconds_until(deadline))
        check_no_foreign_keys(disk, self.params.cluster, keys, reservation)
        if self.own_key not in keys:
            raise FenceFailed(
                msg(
                    "disk {path} has no key of this node, {node} ({key:#x})",
                    path=disk.path,
                    node=self.me,
                    key=self.own_key,
                ),
                msg("the key is registered when no group runs here; 'sundog log' shows what it waits for"),
            )
        if reservation is None:
            raise FenceFailed(
                msg("disk {path} is not reserved: a node without a key can write to it", path=disk.path),
                msg("the disk is reserved once every node of the cluster has registered its key"),
            )
        return self.victim_key in keys

    def _preempt_victim(self, disk: ScsiDisk, deadline: float) -> None:
        if self.victim_key in disk.keys(seconds_until(deadline)):
            disk.preempt(
                self.own_key, self.victim_key, self.params.method == scsi_fencing.PREEMPT_ABORT, seconds_until(deadline)
            )
