"""An operator of one subject's group: runs commands, waits for their effects, and asks the observer for verdicts.

Sundog's status serves only to wait for an event, and to learn what Sundog says. What is active, the observer decides.
"""

import json
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from lab.claims.hosts import JOURNAL, PATIENCE_S, Hosts
from lab.claims.subject import RESOURCE, Change, Fault, Subject

POLL_EVERY_S = 0.4
#: A process that has been killed may take this long to disappear.
EXIT_S = 2.0


class Operator:
    def __init__(self, cluster: Hosts, subject: Subject) -> None:
        self.cluster = cluster
        self.subject = subject
        self.group = subject.name
        self.resource = f"{subject.name}.{RESOURCE}"
        #: The two nodes, by their roles at the beginning of the case. A single host has both roles.
        self.owner = cluster.nodes[0]
        self.standby = cluster.nodes[-1]
        #: The option that makes a command wait for its result.
        self.timeout_option = f"--timeout {PATIENCE_S * cluster.slowness:.0f}s"
        #: The traces on the owner at the beginning of the case.
        self.first_traces: list[str] = []
        #: Undoes the case's changes.
        self.cleanup = ExitStack()
        self._transcript: list[str] = []
        self._began_at = time.monotonic()

    # ---- commands

    def run(self, node: str, line: str) -> "subprocess.CompletedProcess[str]":
        began = time.strftime("%T")
        result = self.cluster.run(node, line)
        self._transcript.append(f"{began} {node}# {line}\n{result.stdout}[exit status {result.returncode}]")
        self.expect_no_reset()
        return result

    def must(self, node: str, line: str) -> str:
        result = self.run(node, line)
        assert result.returncode == 0, f"'{line}' has failed on {node}: {result.stdout}"
        return result.stdout.strip()

    def attempt(self, arguments: str) -> "subprocess.CompletedProcess[str]":
        """Run a sundog command that may be refused."""
        result = self.run(self.cluster.live_nodes[-1], f"sundog {arguments}")
        assert result.returncode in (0, 1) and "Traceback" not in result.stdout, result.stdout
        return result

    def sundog(self, arguments: str) -> str:
        return self.must(self.cluster.live_nodes[-1], f"sundog {arguments}")

    def try_move(self, node: str) -> bool:
        return self.attempt(f"group move {self.group} --node {node} {self.timeout_option}").returncode == 0

    def move(self, node: str) -> None:
        self.await_ready(node)
        assert self.try_move(node), f"the move to {node} has failed"

    def try_stop(self) -> bool:
        return self.attempt(f"resource stop {self.resource} --yes {self.timeout_option}").returncode == 0

    def take_offline(self) -> None:
        self.sundog(f"group offline {self.group} {self.timeout_option}")

    def change(self, node: str, change: Change) -> str:
        """Make a change that lasts at most until the end of the case. Return the output."""
        self.cleanup.callback(self.must, node, change.undo)
        return self.must(node, change.make)

    def arm(self, node: str, fault: Fault) -> None:
        self._transcript.append(f"{time.strftime('%T')} {node}: {fault}")
        self.cleanup.callback(self.cluster.disarm, node, self.subject)
        self.cluster.arm(node, self.subject, fault)

    def start_by_hand(self, node: str, line: str = "") -> list[str]:
        """Start a copy, and return its traces. It is stopped at the end of the case, unless it is the group's."""

        def stop_unless_adopted() -> None:
            is_adopted = self.is_placed_on(node) and RESOURCE not in self.list_stopped()
            if self.find_traces(node) and not is_adopted:
                self.stop_by_hand(node)

        self.cleanup.callback(stop_unless_adopted)
        self.must(node, line or self.subject.start_by_hand)
        return self.until(f"the copy on {node} is active", lambda: self.find_traces(node))

    def stop_by_hand(self, node: str) -> None:
        before = self.find_traces(node)
        self.must(node, self.subject.stop_by_hand)
        # Sundog may restart the resource at once, and only processes then differ from the earlier ones.
        processes = {trace for trace in before if trace.startswith("process")}
        self.until("the processes have ended", lambda: not processes & set(self.find_traces(node)))

    # ---- what Sundog says

    def status(self, node: str = "") -> dict[str, Any]:
        return dict(self.cluster.read_status(node or self.cluster.live_nodes[-1]).get("groups", {}).get(self.group, {}))

    def list_stopped(self) -> list[str]:
        return list(self.status().get("stopped_resources", ()))

    def is_online(self, node: str) -> bool:
        statuses = [self.status(other) for other in self.cluster.live_nodes]
        return all((status.get("state"), status.get("owner")) == ("online", node) for status in statuses)

    def is_placed_on(self, node: str) -> bool:
        """An offline group still names its last owner."""
        status = self.status()
        return status.get("owner") == node and status.get("state") != "offline"

    def is_unproven(self) -> bool:
        return any(self.status(node).get("resources", {}).get(RESOURCE) == "unproven" for node in self.cluster.nodes)

    def is_reported_as_stray(self, node: str) -> bool:
        """The status names only one stray of a group on each node. The journal has all."""
        is_logged = any(entry["code"] == "STRAY-ACTIVE" and RESOURCE in entry["text"] for entry in self._read_log(node))
        return is_logged and any(stray["node"] == node for stray in self.status().get("strays", ()))

    def _read_log(self, node: str) -> list[dict[str, Any]]:
        """Return the node's journal entries of this case, without those of other groups."""
        *lines, _ = self.cluster.read_file(node, JOURNAL).split("\n")
        entries = [entry for entry in map(json.loads, lines) if entry["at"] >= self._began_at]
        return [entry for entry in entries if entry.get("group") in (None, "", self.group)]

    def check_standby(self, node: str) -> dict[str, Any]:
        """Run the preflight, and return the node's row."""
        rows = json.loads(self.attempt(f"preflight {self.group} --node {node} --json").stdout)["preflight"]
        return dict(next(row for row in rows if row["node"] == node))

    # ---- waits

    def until(self, what: str, find: Callable[[], Any], within_s: float = PATIENCE_S) -> Any:
        deadline = time.monotonic() + within_s * self.cluster.slowness
        while not (result := find()):
            self.expect_no_reset()
            assert time.monotonic() < deadline, f"waited in vain until {what}"
            time.sleep(POLL_EVERY_S * self.cluster.slowness)
        return result

    def await_ready(self, node: str) -> None:
        """Wait until the leader would move the group to the node. A preflight saves the wait for the periodic one."""
        check_at = time.monotonic() + 3

        def is_ready() -> bool:
            nonlocal check_at
            if self.cluster.is_ready(node, self.group):
                return True
            if time.monotonic() > check_at:
                self.check_standby(node)
                check_at = time.monotonic() + 15
            return False

        self.until(f"{node} is ready", is_ready)

    def await_healthy(self) -> str:
        """Wait until the group is online and has passed its health checks. Return its owner."""

        def find_owner() -> str:
            owner = self.status().get("owner")
            if not owner or not self.is_online(owner):
                return ""
            status = self.status(owner)
            states = {check["state"] for check in status.get("watch", {}).values()}
            return owner if states == {"good"} and status["serving"] and not status.get("doing") else ""

        return str(self.until("the group is online and healthy", find_owner))

    # ---- verdicts

    def find_traces(self, node: str) -> list[str]:
        traces = self.cluster.observe(node, self.subject)
        if self.subject.listing:
            traces += self.cluster.run(node, f"{{ {self.subject.listing}; }} 2>/dev/null").stdout.splitlines()
        return sorted(traces)

    def expect_nothing(self, node: str, when: str) -> None:
        deadline = time.monotonic() + EXIT_S * self.cluster.slowness
        while traces := self.find_traces(node):
            assert time.monotonic() < deadline, f"{when}, {node} has {traces}"
            time.sleep(POLL_EVERY_S * self.cluster.slowness)

    def expect_stopped(self, node: str, when: str) -> None:
        """Expect nothing on the node that has run the resource last."""
        if not self.subject.outlasts_stop:
            self.expect_nothing(node, when)

    def is_usable(self, node: str) -> bool:
        return self.cluster.use(node, self.subject)

    def expect_one_copy(self, node: str, when: str) -> None:
        """Expect that the resource works on the node with the right data, and that no second copy exists."""
        self.until(f"the resource works on {node} with its data, {when}", lambda: self.is_usable(node), 30)
        for other in set(self.cluster.live_nodes) - {node}:
            self.expect_nothing(other, when)
        traces = self.find_traces(node)
        assert traces, f"{when}, the observer sees nothing on {node}"
        assert len(traces) == len(self.first_traces or traces), f"{when}, {node} has {traces}: {self.first_traces}"

    def expect_untouched(self, when: str) -> None:
        traces = self.find_traces(self.owner)
        assert traces == self.first_traces, f"{when}, {self.owner} has {traces} instead of {self.first_traces}"

    def expect_no_double_run(self) -> None:
        double_runs = self.cluster.take_double_runs(self.group)
        assert not double_runs, f"the resource has run on both hosts, from {double_runs[0]} to {double_runs[-1]}"

    def expect_no_reset(self) -> None:
        reset = self.cluster.list_reset_nodes()
        assert not reset, f"the host {reset[0]} was reset, for this group or for one beside it"

    # ---- between two cases

    def begin_case(self) -> None:
        self._transcript.clear()
        self._began_at = time.monotonic()
        self.cluster.take_double_runs(self.group)

    def restore(self) -> None:
        """Undo the case's changes, and wait until the group serves on one node and the other is ready."""
        self.cleanup.close()
        self.until("the group is known", self.status)
        if RESOURCE in self.list_stopped():
            self.sundog(f"resource start {self.resource}")
        status = self.status()
        if status["failures"] or status["state"] == "stop-failed":
            self.sundog(f"group clear {self.group}")
        if status["wanted"] != "online":
            self.until("the group has stopped", lambda: self.status().get("state") == "offline")
            self.await_ready(self.owner)
            self.sundog(f"group online {self.group}")
        self.take_roles()

    def take_roles(self) -> None:
        self.owner = self.await_healthy()
        self.standby = next((node for node in self.cluster.nodes if node != self.owner), self.owner)
        self.until("no stray is reported", lambda: not self.status().get("strays"))
        self.await_ready(self.standby)
        self.expect_one_copy(self.owner, "with the group online")
        self.first_traces = self.find_traces(self.owner)

    def describe(self) -> str:
        """Return the evidence for a failed case: its commands, the group's status, and the journals.

        A host may be off or hang, and its part is then left out.
        """
        parts = ["---- commands", *self._transcript]
        for node in self.cluster.nodes:
            parts.append(f"---- {node}")
            with suppress(Exception):
                parts += [f"{entry['time']} {entry['code']} {entry['text']}" for entry in self._read_log(node)]
            with suppress(Exception):
                parts.append(f"the observer sees {self.find_traces(node)}")
                parts.append(self.cluster.run(node, f"tail -n 12 $(svcs -L {self.group},{RESOURCE})").stdout)
        with suppress(Exception):
            line = f"sundog resource list {self.group}; sundog explain {self.group}"
            parts += ["---- status", self.cluster.run(self.cluster.live_nodes[-1], line).stdout]
        return "\n".join(parts)
