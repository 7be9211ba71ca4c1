"""Observes the processes, the load and the network of a Linux host, without starting a command."""

import os
from collections.abc import Callable, Collection
from contextlib import suppress

from sundog import platforms
from sundog.linux import host_statistics, network_links
from sundog.platforms.host_activity import IDLE_LOAD, HostActivity, ProcessActivity
from sundog.system.process_usage import read_usage
from sundog.system.run import Run

#: The state of a process that a tracer has stopped. After SIGSTOP it is "T".
_TRACED = "t"


class LinuxHostActivity(HostActivity):
    def list_pids(self, run: Run, name: str, zone: str) -> list[int]:
        return platforms.LINUX.processes.list_members(run, name)

    def read_activity(self, run: Run, pids: Collection[int]) -> dict[int, ProcessActivity]:
        wanted = set(pids)
        found = {}
        for process in host_statistics.list_processes():
            usage = read_usage(process.pid) if process.pid in wanted and not process.is_zombie else None
            if usage is not None:
                found[process.pid] = ProcessActivity(process.parent, process.state, process.has_terminal, usage)
        return found

    def is_any_process_examined(self, run: Run) -> bool:
        return bool(self.list_examined(run))

    def list_examined(self, run: Run) -> list[int]:
        return [process.pid for process in host_statistics.list_processes() if process.state == _TRACED]

    def is_idle(self, run: Run) -> bool:
        return os.getloadavg()[0] < IDLE_LOAD * (os.cpu_count() or 1) and host_statistics.has_idle_disks()

    def read_memory(self, run: Run) -> tuple[int, int] | None:
        memory = host_statistics.read_memory()
        return memory["MemTotal"], memory["MemAvailable"] + host_statistics.read_releasable_zfs_cache()

    def read_os_release(self, run: Run) -> str:
        names = []
        with suppress(OSError), open("/etc/os-release", encoding="utf-8", errors="replace") as file:
            names = [line.partition("=")[2].strip("\"'\n") for line in file if line.startswith("PRETTY_NAME=")]
        return ", ".join([*names, f"Linux {os.uname().release}"])

    def read_obtainable_memory(self) -> int | None:
        return host_statistics.read_obtainable_memory()

    def prepare_network_listener(self, changed: Callable[[], None]) -> Callable[[], None] | None:
        return network_links.prepare_listener(changed)
