"""Finds the processes of a systemd unit in its control group (cgroups(7)). It reads files, and runs no command.

systemd names the group after the unit, and puts it below the unit's slices. It keeps the group for as long as any
process is in it, also after the unit has failed.
"""

import os
from collections.abc import Collection, Iterator, Mapping, Sequence

from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.platforms.processes import ProcessTracker
from sundog.system.run import Run

CGROUP_ROOT = "/sys/fs/cgroup"
PROC = "/proc"


class CgroupTracker(ProcessTracker):
    def list_members(self, run: Run, name: str) -> list[int]:
        if not name:
            return []
        try:
            # systemd puts "_" before a name that the kernel could use for a file (cg_escape).
            found = (path for unit, path in _walk_units(_find_root()) if unit in (name, f"_{name}"))
            return [pid for directory in found for pid in _read_members(directory)]
        except OSError as error:
            raise _describe_error(error) from None

    def services_by_pid(self, run: Run) -> dict[int, str]:
        try:
            return {pid: unit for unit, directory in _walk_units(_find_root()) for pid in _read_members(directory)}
        except OSError as error:
            raise _describe_error(error) from None

    def stopped_pids(self, run: Run, name: str) -> tuple[int, ...]:
        stopped = []
        for pid in self.list_members(run, name):
            state = _read_state(pid)
            if state in ("T", "t"):
                stopped.append(pid)
            elif state not in ("", "Z", "X"):
                return ()
        return tuple(sorted(stopped))

    def is_stopped(self, run: Run, pid: int) -> bool:
        return _read_state(pid) in ("T", "t")

    def list_lingering(self, run: Run, names: Collection[str]) -> Mapping[str, Sequence[int]]:
        return {name: [pid for pid in self.list_members(run, name) if not _is_of_stop_command(pid)] for name in names}

    def name_processes(self, run: Run, pids: Sequence[int]) -> Mapping[int, str]:
        return {pid: name for pid in pids if (name := _read_process_file(pid, "comm").strip())}


def _find_root() -> str:
    """Return the directory that has systemd's slices. In a container, it may be below the top of the hierarchy."""
    is_unified = os.path.exists(f"{CGROUP_ROOT}/cgroup.controllers")
    mount_point, controllers = (CGROUP_ROOT, "") if is_unified else (f"{CGROUP_ROOT}/systemd", "name=systemd")
    rows = (line.split(":", 2) for line in _read_process_file(1, "cgroup").splitlines())
    path = next((row[2] for row in rows if row[1] == controllers), "")
    root = mount_point + path.removesuffix("/init.scope").rstrip("/")
    os.stat(f"{root}/system.slice")  # without it, every unit would seem to have no processes
    return root


def _walk_units(directory: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the directory of each unit below a slice."""
    try:
        entries = [entry for entry in os.scandir(directory) if entry.is_dir()]
    except FileNotFoundError:
        return
    for entry in entries:
        if entry.name.endswith(".slice"):
            yield from _walk_units(entry.path)
        else:
            yield entry.name, entry.path


def _read_members(directory: str) -> Iterator[int]:
    """Yield the pids in a control group and those below it. A process of another pid namespace is listed as 0."""
    for path, _, _ in os.walk(directory):
        try:
            with open(f"{path}/cgroup.procs", encoding="ascii") as file:
                listed = file.read().split()
        except OSError:
            if os.path.isdir(path) and not _is_threaded(path):
                raise
            continue
        yield from filter(None, map(int, listed))


def _is_threaded(directory: str) -> bool:
    """Return whether the group has threads only. Its parent lists their processes."""
    try:
        with open(f"{directory}/cgroup.type", encoding="ascii") as file:
            return file.read().strip() == "threaded"
    except OSError:
        return False


def _is_of_stop_command(pid: int) -> bool:
    """systemd gives this variable only to the commands that stop a service (systemd.exec(5))."""
    return "\0SERVICE_RESULT=" in "\0" + _read_process_file(pid, "environ")


def _read_state(pid: int) -> str:
    """Return the letter of a process's state, or "" if it does not exist."""
    # The command's name is in parentheses, and may contain anything.
    return _read_process_file(pid, "stat").rpartition(") ")[2][:1]


def _read_process_file(pid: int, name: str) -> str:
    """Return a file of a process, or "" if the process has exited or is hidden from this user."""
    try:
        with open(f"{PROC}/{pid}/{name}", encoding="utf-8", errors="replace") as file:
            return file.read()
    except (FileNotFoundError, ProcessLookupError, PermissionError):
        return ""


def _describe_error(error: OSError) -> SundogError:
    return SundogError(
        msg("cannot read the control group {path}: {error}", path=error.filename, error=strerror(error)),
        "systemd-cgls",
    )
