"""What the cases need from the hosts on which they run.

cluster.py provides that for two lab hosts, and one_host/ for a real host. A real host has neither the lab nor any
library but Python's own, so the modules that one_host/ uses import none of those.
"""

import os
import subprocess
import threading
import time
from abc import ABC, abstractmethod
from typing import Any

from lab.claims.subject import RUN, Fault, Subject

#: The limit of every wait. Several groups move at once, on a machine that may be busy.
PATIENCE_S = 180.0
JOURNAL = "/var/sundog/journal"
_WRAPPER = """#!/bin/sh
real={real}
for fault in {faults}.*.fault; do [ ! -f "$fault" ] || . "$fault"; done
exec "$real" "$@"
"""


class Hosts(ABC):
    """The methods that are not abstract describe a single host."""

    nodes: tuple[str, ...]
    #: The factor for every limit and interval.
    slowness = 1.0
    #: The fact in /var/sundog/probe-trust from which on an operator's probe finds strays.
    probe_trust_fact = "first-no"

    def __init__(self) -> None:
        self._status_lock = threading.Lock()
        self._statuses: dict[str, tuple[float, dict[str, Any]]] = {}

    @abstractmethod
    def execute(self, where: str, argv: list[str], text: str | None = None) -> "subprocess.CompletedProcess[str]":
        """Run a program with `text` as its input, whatever its exit status is."""

    @abstractmethod
    def status(self, node: str) -> dict[str, Any]:
        """Return the node's status, or {} if it does not answer."""

    @abstractmethod
    def read_file(self, node: str, path: str) -> str: ...

    @abstractmethod
    def was_hit(self, node: str, subject: Subject) -> bool:
        """Return whether the subject's fault has occurred since it was armed."""

    def run(self, where: str, line: str, *arguments: str) -> "subprocess.CompletedProcess[str]":
        """Run a shell command on a node or client. Its errors are part of its output."""
        return self.execute(where, ["/bin/sh", "-c", f"exec 2>&1; cd /; {line}", "sh", *arguments])

    def must(self, where: str, line: str) -> str:
        result = self.run(where, line)
        assert result.returncode == 0, f"{where}# {line}\n{result.stdout}exit status {result.returncode}"
        return result.stdout.strip()

    def write(self, node: str, path: str, text: str, mode: str = "755") -> None:
        line = (
            f"mkdir -p {os.path.dirname(path)} && cat > {path}.new && chmod {mode} {path}.new && mv {path}.new {path}"
        )
        result = self.execute(node, ["/bin/sh", "-c", line], text)
        assert result.returncode == 0, f"cannot write {path} on {node}: {result.stderr}"

    def read_status(self, node: str) -> dict[str, Any]:
        """Return a status that was requested after this call began. Threads that ask at the same time share it."""
        called_at = time.monotonic()
        with self._status_lock:
            if self._statuses.get(node, (0.0, {}))[0] < called_at:
                self._statuses[node] = (time.monotonic(), self.status(node))
            return self._statuses[node][1]

    # ---- faults of programs

    def wrap(self, node: str, program: str, real: str) -> None:
        """Replace a program by a script that applies its armed faults, and otherwise runs `real`."""
        self.write(node, program, _WRAPPER.format(real=real, faults=_name_faults(program)))

    def arm(self, node: str, subject: Subject, fault: Fault) -> None:
        hit = f"{RUN}/{subject.name}.hit"
        self.must(node, f"rm -f {hit}")
        text = f'hit() {{ [ -e {hit} ] || : > {hit}; }}\ncase "$*" in {fault.arguments}) {fault.action} ;; esac\n'
        self.write(node, f"{_name_faults(fault.program)}.{subject.name}.fault", text)

    def disarm(self, node: str, subject: Subject) -> None:
        self.must(node, f"rm -f {RUN}/*.{subject.name}.fault")

    # ---- what needs a second host, or an observer outside the hosts

    @property
    def live_nodes(self) -> list[str]:
        """The nodes whose power the suite has not cut."""
        return list(self.nodes)

    def list_reset_nodes(self) -> list[str]:
        return []

    def power_on(self) -> None:
        """Boot the nodes whose power was cut, and wait until all are members."""
        return

    def observe(self, node: str, subject: Subject) -> list[str]:
        """Return the traces of the subject that are visible from outside the host."""
        return []

    def take_double_runs(self, group: str) -> list[str]:
        return []

    def is_ready(self, node: str, group: str) -> bool:
        """Return whether the leader would move the group to the node."""
        return True

    def use(self, node: str, subject: Subject) -> bool:
        """Return whether the resource works on the node, with the right data."""
        return self.run(node, subject.use.line).returncode == 0


def _name_faults(program: str) -> str:
    """Return the beginning of the paths of the files that hold a program's faults."""
    return f"{RUN}/{program[1:].replace('/', '_')}"
