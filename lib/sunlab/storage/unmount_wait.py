"""Waits for zfs-fuse to finish an unmount, which it has done when it closes the file system's /dev/fuse descriptor."""

from __future__ import annotations

import os
import time

POLL_INTERVAL_S = 0.002
# zfs-fuse first flushes pending writes, which takes long on a slow disk, and the whole timeout on a hung disk.
TIMEOUT_S = 60.0
_CONNECTION = "fuse_connection:"


class ZfsFuseMounts:
    """Counts the file systems that the node's zfs-fuse serves. `before` is the count when the object was created."""

    def __init__(self) -> None:
        self.pid = _find_zfs_fuse_pid()
        self._open = self._list_connections()
        self.before = len(self._open)
        self.names_connections = any(_CONNECTION in details for _, details in self._open)

    def count(self) -> int:
        return len(self._list_connections())

    def _list_connections(self) -> set[tuple[str, str]]:
        """Return each descriptor of /dev/fuse with its details, in which a recent kernel names the connection."""
        connections = set()
        try:
            for name in os.listdir(f"/proc/{self.pid}/fd"):
                try:
                    if os.readlink(f"/proc/{self.pid}/fd/{name}") == "/dev/fuse":
                        with open(f"/proc/{self.pid}/fdinfo/{name}", encoding="ascii") as file:
                            connections.add((name, file.read()))
                except OSError:
                    continue
        except OSError:
            return set()
        return connections

    def wait_for_devices(self, devices: list[int]) -> None:
        """Wait until zfs-fuse has flushed and closed the file systems with these device numbers.

        A kernel that does not name the connections leaves only a count, which another command's unmount can fulfil.
        """
        if not self.names_connections:
            self.wait_for_unmounts(len(devices))
            return
        deadline = time.monotonic() + TIMEOUT_S
        for device in devices:
            while self._is_closing(device) and time.monotonic() < deadline:
                time.sleep(POLL_INTERVAL_S)

    def _is_closing(self, device: int) -> bool:
        """Return whether zfs-fuse still has the unmounted file system open.

        A new mount may get its device number at once, and after the close also the number of its descriptor.
        """
        with open("/proc/self/mountinfo", encoding="utf-8") as file:
            is_reused = any(f" 0:{os.minor(device)} " in line and " - fuse.zfs " in line for line in file)
        wanted = f"{_CONNECTION}\t{os.minor(device)}\n"
        connections = {entry for entry in self._list_connections() if wanted in entry[1]}
        return bool(connections & self._open) and len(connections) > (1 if is_reused else 0)

    def wait_for_unmounts(self, unmounted: int, timeout_s: float = TIMEOUT_S) -> None:
        """Wait until zfs-fuse has flushed and closed `unmounted` file systems, or until the timeout expires.

        File systems that another command mounts meanwhile do not count.
        """
        deadline = time.monotonic() + timeout_s
        while True:
            self._open &= self._list_connections()
            if len(self._open) <= self.before - unmounted or time.monotonic() >= deadline:
                return
            time.sleep(POLL_INTERVAL_S)


def _find_zfs_fuse_pid() -> int:
    for name in os.listdir("/proc"):
        if name.isdigit():
            try:
                with open(f"/proc/{name}/comm", encoding="ascii") as file:
                    if file.read() == "zfs-fuse\n":
                        return int(name)
            except OSError:
                continue
    return 0
