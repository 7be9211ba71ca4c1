"""Detects a pool that is mounted, or an address that is up, on two nodes at once.

Every few milliseconds the observer reads the kernel's view of each node (mounts and net/fib_trie under /proc/PID of the
node's init). It does not query the cluster, so the result does not depend on what the cluster reports.
"""

import re
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

LOCAL = re.compile(r"\|-- (\S+)\n\s+/32 host LOCAL")
ActiveResources = frozenset[str]


def active_resources(pid: int, watched: set[str]) -> ActiveResources | None:
    """Return the watched mount points and addresses that are active on this init's node, or None if the node is not
    running.
    """
    try:
        mounts = Path(f"/proc/{pid}/mounts").read_text()
        routes = Path(f"/proc/{pid}/net/fib_trie").read_text()
    except (OSError, ValueError):
        return None
    mounted = {line.split(" ")[1] for line in mounts.splitlines()}
    return frozenset(watched & (mounted | set(LOCAL.findall(routes))))


@dataclass
class Observer:
    """Samples every `every_s` seconds in a thread of its own, from start() to stop()."""

    pids: Callable[[], Mapping[str, int]]  # node -> pid of its init, for the nodes that are up
    watched: set[str]  # mount points and IPv4 addresses
    every_s: float = 0.01
    doubles: list[tuple[float, str, list[str]]] = field(default_factory=list)  # time, resource, nodes
    changes: list[tuple[float, str, str, bool]] = field(default_factory=list)  # time, node, resource, became active
    samples: int = 0
    stopping: threading.Event = field(default_factory=threading.Event)
    thread: threading.Thread | None = None

    def start(self) -> None:
        self.thread = threading.Thread(target=self.watch, name="observer", daemon=True)
        self.thread.start()

    def stop(self) -> None:
        self.stopping.set()
        if self.thread:
            self.thread.join()

    def watch(self) -> None:
        last: dict[str, ActiveResources] = {}
        while not self.stopping.wait(self.every_s):
            now = time.time()
            seen: dict[str, ActiveResources] = {}
            for node, pid in self.pids().items():
                held = active_resources(pid, self.watched)
                if held is not None:
                    seen[node] = held
            self.record_sample(now, last, seen)
            last = seen
            self.samples += 1

    def record_sample(
        self, now: float, last: Mapping[str, ActiveResources], seen: Mapping[str, ActiveResources]
    ) -> None:
        for what in self.watched:
            nodes = sorted(node for node, held in seen.items() if what in held)
            if len(nodes) > 1:
                self.doubles.append((now, what, nodes))
        for node in set(last) | set(seen):
            before = last.get(node, frozenset())
            after = seen.get(node, frozenset())
            self.changes += [(now, node, what, True) for what in after - before]
            self.changes += [(now, node, what, False) for what in before - after]

    def first_active_time(self, node: str, what: str, after: float) -> float | None:
        """Return the first time after `after` at which the resource was seen to become active on `node`."""
        return next(
            (
                at
                for at, changed_node, changed, gain in self.changes
                if gain and changed_node == node and changed == what and at > after
            ),
            None,
        )
