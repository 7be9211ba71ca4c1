"""Sees what runs on the lab's hosts, by reading their kernels' tables from outside. It uses none of Sundog's code."""

import os
import re
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from sunlab.lab import Lab

SAMPLE_EVERY_S = 0.25
#: The processes of a namesake have this group ID, by which the observer alone tells them from the resource's.
NAMESAKE_GID = 4999
_LOCAL_ADDRESS = re.compile(r"\|-- (\S+)\n\s+/32 host LOCAL")
_STATUS = re.compile(r"^PPid:\t(\d+)$.*^Uid:\t(\d+).*^Gid:\t(\d+)", re.MULTILINE | re.DOTALL)


class Process(NamedTuple):
    pid: int
    parent: int
    uid: int
    gid: int
    command: str


class HostView:
    """One sample of a host. Each table is read when it is first used. A host that is off has empty tables."""

    def __init__(self, init_pid: int) -> None:
        self._init = Path(f"/proc/{init_pid}")

    def _read(self, path: str) -> str:
        try:
            return (self._init / path).read_text(errors="replace")
        except OSError:
            return ""

    def read_file(self, path: str) -> str:
        """Return the text of a file, or "". The path must not lead through an absolute link, such as /var/run."""
        return self._read(f"root{path}")

    def has_file(self, path: str) -> bool:
        return os.path.exists(self._init / f"root{path}")

    @cached_property
    def _mounts(self) -> list[list[str]]:
        return [line.split() for line in self._read("mounts").splitlines()]

    @cached_property
    def _addresses(self) -> set[str]:
        return set(_LOCAL_ADDRESS.findall(self._read("net/fib_trie")))

    @cached_property
    def _processes(self) -> list[Process]:
        processes = []
        with suppress(OSError):
            for pid in [entry.name for entry in (self._init / "root/proc").iterdir() if entry.name.isdigit()]:
                status = _STATUS.search(self.read_file(f"/proc/{pid}/status"))
                if status and status[2] != "0":
                    command = self.read_file(f"/proc/{pid}/cmdline").replace("\0", " ").strip()
                    processes.append(Process(int(pid), int(status[1]), int(status[2]), int(status[3]), command))
        return processes

    def find_mounts(self, mountpoint: str) -> list[str]:
        return [f"mount on {row[1]}" for row in self._mounts if row[1] == mountpoint]

    def find_address(self, address: str) -> list[str]:
        return [f"address {address}"] if address in self._addresses else []

    def has_link(self, name: str) -> bool:
        return f" {name}:" in self._read("net/dev")

    def find_shares(self, protocol: str, path: str) -> list[str]:
        rows = [line.split("\t") for line in self.read_file("/etc/dfs/sharetab").splitlines()]
        return [f"{protocol} share of {path} with {row[3]}" for row in rows if (row[0], row[2]) == (path, protocol)]

    def find_processes(self, uid: int, pattern: str) -> list[str]:
        """Return the user's processes whose commands match, except the children of such a process."""
        own = [process for process in self._processes if process.uid == uid and process.gid != NAMESAKE_GID]
        matching = {process.pid: process for process in own if re.search(pattern, process.command)}
        return [f"process {pid}" for pid, process in matching.items() if process.parent not in matching]


class Watcher:
    """Samples all hosts in the background, and records where each subject has been active."""

    def __init__(self, lab: "Lab", finders: Mapping[str, Callable[[HostView], list[str]]]) -> None:
        self._lab = lab
        self._finders = finders
        self._lock = threading.Lock()
        self._hosts: dict[str, set[str]] = {name: set() for name in finders}
        self._double_runs: dict[str, list[str]] = {name: [] for name in finders}

    def take_hosts(self, name: str) -> set[str]:
        """Return the hosts that have had a trace of the subject since the last call."""
        with self._lock:
            hosts = self._hosts[name]
            self._hosts[name] = set()
        return hosts

    def take_double_runs(self, name: str) -> list[str]:
        """Describe the samples since the last call in which several hosts had a trace of the subject."""
        with self._lock:
            double_runs = self._double_runs[name]
            self._double_runs[name] = []
        return double_runs

    def _sample(self) -> dict[str, dict[str, list[str]]]:
        views = {node: HostView(pid) for node, pid in self._lab.init_pids().items()}
        return {
            name: {node: traces for node, view in views.items() if (traces := find(view))}
            for name, find in self._finders.items()
        }

    def _watch(self, is_over: threading.Event) -> None:
        while not is_over.wait(SAMPLE_EVERY_S):
            with self._lock:
                for name, traces in self._sample().items():
                    self._hosts[name].update(traces)
                    # A sample reads the hosts in turn, so it can see both ends of a move.
                    if len(traces) > 1 and len(self._sample()[name]) > 1:
                        self._double_runs[name].append(f"{time.strftime('%T')} {traces}")

    @contextmanager
    def run(self) -> Iterator["Watcher"]:
        is_over = threading.Event()
        thread = threading.Thread(target=self._watch, args=(is_over,))
        thread.start()
        try:
            yield self
            assert thread.is_alive(), "the observer has failed"
        finally:
            is_over.set()
            thread.join()
