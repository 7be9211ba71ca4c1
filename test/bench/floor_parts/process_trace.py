"""Turns the records of trace.c into the profile of one start: each method and host command with its cost."""

import os
from collections.abc import Iterator
from dataclasses import dataclass, field


@dataclass
class Process:
    parent: int
    began_at: float
    command: str
    ended_at: float = 0.0
    cpu_s: float = 0.0  # with that of its children
    children: list["Process"] = field(default_factory=list)

    @property
    def is_method(self) -> bool:
        return "sundog-resource" in self.command


def read_processes(trace: str) -> dict[int, Process]:
    """Return the processes by pid, each with the first command that it ran."""
    processes: dict[int, Process] = {}
    subshells: dict[int, int] = {}  # the parent of each; their commands belong to that script
    for line in trace.splitlines():
        event, pid, parent, at, cpu_s, command = line.split(" ", 5)
        if event == "exec":
            processes.setdefault(int(pid), Process(int(parent), float(at), command))
        elif int(pid) in processes:
            processes[int(pid)].ended_at = float(at)
            processes[int(pid)].cpu_s = float(cpu_s)
        else:
            subshells[int(pid)] = int(parent)
    for process in processes.values():
        while process.parent in subshells:
            process.parent = subshells[process.parent]
        if process.parent in processes:
            processes[process.parent].children.append(process)
    return processes


def short_command(command: str) -> str:
    """Return a command without its interpreter, environment and directories."""
    words = [os.path.basename(word) for word in command.split() if not word.startswith("PKG_")]
    while words[1:] and words[0].startswith(("python", "-", "sh", "exec", "env", "launch.py")):
        del words[0]
    return " ".join(words)[:100]


def format_row(process: Process, began_at: float, indent: str = "") -> str:
    elapsed_ms = (process.ended_at - process.began_at) * 1000
    return (
        f"{(process.began_at - began_at) * 1000:8.0f} {elapsed_ms:8.0f} {process.cpu_s * 1000:8.0f}  "
        f"{indent}{short_command(process.command)}"
    )


def list_top_processes(trace: str, began_at: float, ended_at: float) -> Iterator[Process]:
    """Yield the processes that began in this period, and whose parents began before it."""
    processes = read_processes(trace)
    for process in processes.values():
        parent = processes.get(process.parent)
        is_top = parent is None or parent.began_at < began_at
        if is_top and process.ended_at and began_at <= process.began_at < ended_at:
            yield process


def format_profile(trace: str, began_at: float, ended_at: float) -> Iterator[str]:
    """Yield a line for each process that began in this period, except those that a host command has started."""
    yield f"{'at ms':>8} {'took ms':>8} {'CPU ms':>8}  command"
    for process in list_top_processes(trace, began_at, ended_at):
        yield format_row(process, began_at)
        if process.is_method:
            own_ms = (process.cpu_s - sum(child.cpu_s for child in process.children)) * 1000
            yield f"{'':17} {own_ms:8.0f}    (the shell, and its interpreter unless it was served)"
            yield from (format_row(child, began_at, "  ") for child in process.children if child.ended_at)
