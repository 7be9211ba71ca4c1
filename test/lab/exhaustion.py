"""Exhausts the process table or the memory of a lab host, using the limits of cgroups version 1."""

import os
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import pytest

from sunlab.lab import Lab

_EXIT_WITHIN_S = 10.0  # time for a process to exit while all CPUs are busy


def hierarchy(controller: str) -> Path:
    """Return the mount point of a cgroup version 1 controller. Skip the test if the machine has none."""
    for line in Path("/proc/mounts").read_text().splitlines():
        _, where, kind, options = line.split(" ")[:4]
        if kind == "cgroup" and controller in options.split(","):
            return Path(where)
    pytest.skip(f"this machine has no {controller} controller of cgroups version 1")


def processes(lab: Lab, node: str) -> list[int]:
    """Return the lab machine's pids of all processes of the node."""
    pids: list[int] = []
    for folder, _, _ in os.walk(lab.places.cgroup(node)):
        with suppress(OSError):  # the contract has ended meanwhile
            pids += map(int, Path(folder, "cgroup.procs").read_text().split())
    return pids


def command_line(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().replace(b"\0", b" ").decode()
    except OSError:
        return ""


class ResourceLimit:
    """A context that puts the processes of `node`, except those in `free`, under a limit. New processes inherit it."""

    def __init__(self, lab: Lab, node: str, controller: str, free: Iterable[int] = ()) -> None:
        self.top = hierarchy(controller)
        self.group = self.top / f"sunlabtest{os.getpid()}"
        self.lab = lab
        self.node = node
        self.free = set(free)

    def __enter__(self) -> "ResourceLimit":
        self.group.mkdir()
        for pid in processes(self.lab, self.node):
            if pid not in self.free:
                self._move(pid, self.group)
        return self

    def set(self, name: str, value: str) -> None:
        (self.group / name).write_text(value)

    def __exit__(self, *_: object) -> None:
        deadline = time.monotonic() + _EXIT_WITHIN_S
        while True:
            # Retry: a process may have forked before it was moved, and another may still be exiting.
            for pid in (self.group / "cgroup.procs").read_text().split():
                self._move(int(pid), self.top)
            try:
                self.group.rmdir()
                return
            except OSError:
                if time.monotonic() > deadline:
                    raise
                os.sched_yield()

    @staticmethod
    def _move(pid: int, group: Path) -> None:
        try:
            (group / "cgroup.procs").write_text(str(pid))
        except ProcessLookupError:
            pass


def child_of(pid: int, pids: Iterable[int]) -> int | None:
    """Return the process in `pids` whose parent is `pid`, or None."""
    for one in pids:
        try:
            stat = Path(f"/proc/{one}/stat").read_text()
        except OSError:
            continue
        if int(stat.rpartition(")")[2].split()[1]) == pid:
            return one
    return None
