"""Finds and signals the processes of a service, whichever session or process group they have created.

A `name` is the host's name of one of Sundog's units, or of a service of the host. An implementation only lists
processes; signalling and waiting are the same on all platforms.
"""

import os
import signal
import time
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from sundog import polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import Run

#: The code of a resource's State while a signal or a debugger has stopped its processes.
STOPPED = "halted"
KILL_TIMEOUT_S = 5.0
_POLL_INTERVAL_S = 0.05
_RELIST_INTERVAL_S = 5.0


class StoppedProcesses(NamedTuple):
    """The stopped processes that keep a server from answering."""

    pids: tuple[int, ...]
    description: str


class ProcessStuck(SundogError):
    """A process does not react to signals because it is blocked in the kernel."""


class ProcessTracker:
    """The processes of this host by service. Each call blocks, and raises SundogError if it cannot list them."""

    #: The command that shows an operator where a process is blocked.
    stack_command = "ps -l -p {pid}"

    def list_members(self, run: Run, name: str) -> list[int]:
        """Return the pids of all processes that the service's methods have started, and of those methods.

        The list includes the processes that remain after the service manager has given the service up. It may include
        processes that have just exited. It is empty if the service has no process or does not exist.
        """
        raise NotImplementedError

    def services_by_pid(self, run: Run) -> dict[int, str]:
        """Map each pid to the name of its service, or to "" if it runs in a zone or container."""
        raise NotImplementedError

    def stopped_pids(self, run: Run, name: str) -> tuple[int, ...]:
        """Return the sorted pids of a service if a signal or a debugger has stopped all of them, zombies aside."""
        raise NotImplementedError

    def is_stopped(self, run: Run, pid: int) -> bool:
        """Return whether a signal or a debugger has stopped this process."""
        raise NotImplementedError

    def list_lingering(self, run: Run, names: Collection[str]) -> Mapping[str, Sequence[int]]:
        """Return, by service, the processes that a stop waits for: its members without those of its stop method."""
        raise NotImplementedError

    def name_processes(self, run: Run, pids: Sequence[int]) -> Mapping[int, str]:
        """Return the command name of each of these processes that still exists. Other processes may be included."""
        raise NotImplementedError

    def continue_stopped(self, run: Run, names: Collection[str]) -> None:
        """Send SIGCONT to the processes of these services, because a stopped process does not act on SIGTERM."""
        for name in names:
            self.signal_members(run, name, signal.SIGCONT)

    def signal_members(self, run: Run, name: str, signal_number: int = 0) -> list[int]:
        """Send a signal (0: none) to the service's processes, except this one. Return those that still exist."""
        return [pid for pid in self.list_members(run, name) if pid != os.getpid() and send_signal(pid, signal_number)]

    def kill_all(self, run: Run, name: str) -> None:
        """Kill the service's processes, except this one, and wait until they have exited. Raises ProcessStuck."""
        for _ in polling.attempts(KILL_TIMEOUT_S, _POLL_INTERVAL_S):
            remaining = self.signal_members(run, name, signal.SIGKILL)
            if not remaining:
                return
        raise ProcessStuck(
            msg("process {pid} does not exit", pid=remaining[0]),
            msg("'{command}' shows where it is blocked", command=self.stack_command.format(pid=remaining[0])),
        )

    def terminate(self, run: Run, name: str, term_at: float, kill_at: float) -> None:
        """Terminate the service's processes, except this one: SIGTERM at `term_at`, SIGKILL at `kill_at`.

        Both are times of the monotonic clock. Returns as soon as no process is left. Raises ProcessStuck.
        """
        if self._wait_until_gone(run, name, min(term_at, kill_at)):
            return
        for pid in self.signal_members(run, name, signal.SIGTERM):
            send_signal(pid, signal.SIGCONT)
        if not self._wait_until_gone(run, name, kill_at):
            self.kill_all(run, name)

    def _wait_until_gone(self, run: Run, name: str, deadline: float) -> bool:
        """Wait until the service has no processes, at most until `deadline`. Return whether all have exited."""
        while True:
            pids = self.signal_members(run, name)
            if not pids or time.monotonic() >= deadline:
                return not pids
            wait_for_exit(pids, min(deadline, time.monotonic() + _RELIST_INTERVAL_S))


def describe_stopped(pids: Sequence[int]) -> str:
    return msg("all its processes are stopped, by a signal or a debugger: {pids}", pids=" ".join(map(str, pids)))


def as_all_stopped(pids: Sequence[int]) -> StoppedProcesses | None:
    """Describe the result of `stopped_pids`."""
    return StoppedProcesses(tuple(pids), describe_stopped(pids)) if pids else None


def wait_for_exit(pids: Sequence[int], deadline: float) -> None:
    """Wait until these processes have exited, at most until the monotonic time `deadline`."""
    polling.wait_until(lambda: not any(map(is_process_alive, pids)), deadline - time.monotonic(), _POLL_INTERVAL_S)


def is_process_alive(pid: int) -> bool:
    try:
        return send_signal(pid, 0)
    except PermissionError:
        return True


def send_signal(pid: int, signal_number: int) -> bool:
    """Send a signal, and return whether the process exists."""
    try:
        os.kill(pid, signal_number)
    except ProcessLookupError:
        return False
    return True
