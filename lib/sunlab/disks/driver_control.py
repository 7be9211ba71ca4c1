"""Controls a node's disk driver from the host: starts it with the node, and sets the faults of its disks."""

import contextlib
import os
import time

from sunlab.disks import array, disk_driver
from sunlab.paths import LabPaths
from sunlab.spec import NodeSpec, Spec
from sunlab.zones.registry import is_alive

_DRIVER_TIMEOUT_S = 10.0
_RETRY_INTERVAL_S = 0.02


class DriverFailed(RuntimeError):
    """The node's disk driver rejected a request. The message contains its reply."""


def start(spec: Spec, places: LabPaths, node: NodeSpec, root: str) -> None:
    """Start the node's disk driver, unless the node has no disks.

    The node's first process calls this in its namespaces.
    """
    if node.disks:
        disk_driver.start(
            root,
            {node.local_disk_name(name): str(places.disks / name) for name in node.disks},
            {node.local_disk_name(name): fault for name, fault in read_faults(places, node.name).items()},
            tuple(node.local_disk_name(name) for name in node.disks if name in spec.faulty),
            places.driver_cgroup(node.name),
            {node.local_disk_name(name): unit for name, unit in array.luns_of_node(spec, node.name).items()},
            tuple(node.local_disk_name(name) for name in node.disks if name in spec.iscsi_disks),
        )


def read_faults(places: LabPaths, node: str) -> dict[str, str]:
    """Return the fault of each of the node's disks that has one."""
    by_disk = {}
    for path in sorted(places.faults(node).glob("*")):
        with contextlib.suppress(FileNotFoundError):  # the fault has just been cleared
            by_disk[path.name] = path.read_text()
    return by_disk


def set_fault(places: LabPaths, node: str, disk: str, fault: str, pid: int, seen: str = "") -> None:
    """Set the fault of a disk for one node. The fault takes effect at once and survives a reboot.

    `pid` is the node's init, or 0 if the node is off. `seen` is the disk's name on that node. Raise `DriverFailed` or
    OSError on failure.
    """
    fault_file = places.faults(node) / disk
    fault_file.parent.mkdir(exist_ok=True)
    if fault == "ok":
        fault_file.unlink(missing_ok=True)
    else:
        temp_path = fault_file.parent.with_name(f"fault.{os.getpid()}")
        temp_path.write_text(fault)
        os.replace(temp_path, fault_file)  # atomic, because a booting node must not read a partial file
    error = _send_to_driver(pid, f"fault {seen or disk} {fault}") if pid else ""
    if error:
        raise DriverFailed(f"node {node}: {error}")


def _send_to_driver(pid: int, message: str) -> str:
    """Send a message to the driver of the node whose init is `pid`. Return the error message, or "".

    It is not an error if the node goes down in the meantime. Raise OSError if the driver of a booting node does not
    start.
    """
    deadline = time.monotonic() + _DRIVER_TIMEOUT_S
    while True:
        try:
            return disk_driver.send_message(f"/proc/{pid}/root{disk_driver.SOCKET}", message)
        except (FileNotFoundError, ConnectionError, NotADirectoryError):
            if not is_alive(pid):
                return ""
            if time.monotonic() > deadline:
                raise
            time.sleep(_RETRY_INTERVAL_S)
