"""Finds and signals the processes of an SMF instance through its process contracts (contract(5)).

ctstat(1) reports the instance of each contract, whichever session or process group its members have created. It does so
even after svc.startd has abandoned the contract, which happens after a failed start and on `svcadm mark -I
maintenance`.
"""

import os
import signal
import time
from functools import lru_cache
from typing import Collection, NamedTuple, Sequence

from sundog.errors import SundogError
from sundog.system.run import CommandFailed, Run

CTSTAT = "/usr/bin/ctstat"
PS = "/usr/bin/ps"
#: The code of a resource's State while a signal or a debugger has stopped its processes.
STOPPED = "halted"
QUERY_TIMEOUT_S = 20.0
KILL_TIMEOUT_S = 5.0
_POLL_INTERVAL_S = 0.05
_RELIST_INTERVAL_S = 5.0


class ProcessStuck(SundogError):
    """A process does not react to signals because it is blocked in the kernel."""


class Contract(NamedTuple):
    in_other_zone: bool  # True if the contract belongs to another zone
    fmri: str
    members: tuple[int, ...]
    method: str = ""  # the method that created the contract: "start", "stop"


def kill_all(run: Run, fmri: str) -> None:
    """Kill all processes that the instance's methods have started, except this one, and wait until they have exited.

    Raises CommandFailed, `ProcessStuck`.
    """
    deadline = time.monotonic() + KILL_TIMEOUT_S
    while True:
        remaining = signal_members(run, fmri, signal.SIGKILL)
        if not remaining:
            return
        if time.monotonic() >= deadline:
            raise ProcessStuck(
                f"process {remaining[0]} does not exit", f"'pstack {remaining[0]}' shows where it is blocked"
            )
        time.sleep(_POLL_INTERVAL_S)


def terminate(run: Run, fmri: str, term_at: float, kill_at: float) -> None:
    """Terminate the processes of an instance, except this one: SIGTERM at `term_at`, SIGKILL at `kill_at`.

    Both are times of the monotonic clock. Returns as soon as no process is left. Raises CommandFailed, `ProcessStuck`.
    """
    if _wait_until_gone(run, fmri, min(term_at, kill_at)):
        return
    for pid in signal_members(run, fmri, signal.SIGTERM):
        _send_signal(pid, signal.SIGCONT)
    if not _wait_until_gone(run, fmri, kill_at):
        kill_all(run, fmri)


def _wait_until_gone(run: Run, fmri: str, deadline: float) -> bool:
    """Wait until the instance has no processes, at most until `deadline`. Return whether all have exited."""
    while True:
        pids = signal_members(run, fmri)
        if not pids or time.monotonic() >= deadline:
            return not pids
        wait_for_exit(pids, min(deadline, time.monotonic() + _RELIST_INTERVAL_S))


def wait_for_exit(pids: Sequence[int], deadline: float) -> None:
    """Wait until these processes have exited, at most until the monotonic time `deadline`."""
    while any(map(is_process_alive, pids)) and time.monotonic() < deadline:
        time.sleep(_POLL_INTERVAL_S)


def is_process_alive(pid: int) -> bool:
    try:
        return _send_signal(pid, 0)
    except PermissionError:
        return True


def signal_members(run: Run, fmri: str, signal_number: int = 0) -> list[int]:
    """Send the signal `signal_number` (0: none) to the instance's processes, except this one.

    Returns the pids of those that still exist. Raises CommandFailed.
    """
    return [pid for pid in list_members(run, fmri) if pid != os.getpid() and _send_signal(pid, signal_number)]


def continue_stopped(run: Run, fmris: Collection[str]) -> None:
    """Send SIGCONT to the processes of these instances, because a stopped process does not act on SIGTERM.

    Raises CommandFailed.
    """
    for contract in list_contracts(run):
        if contract.fmri in fmris and not contract.in_other_zone:
            for pid in contract.members:
                _send_signal(pid, signal.SIGCONT)


def list_members(run: Run, fmri: str) -> list[int]:
    """Return the pids in all contracts of an instance. Raises CommandFailed."""
    return [
        pid
        for contract in list_contracts(run)
        if contract.fmri == fmri and not contract.in_other_zone
        for pid in contract.members
    ]


def instances_by_pid(run: Run) -> dict[int, str]:
    """Map each pid to the instance whose methods started it, or to "" in another zone. Raises CommandFailed."""
    return {
        pid: "" if contract.in_other_zone else contract.fmri
        for contract in list_contracts(run)
        for pid in contract.members
    }


def stopped_pids(run: Run, fmri: str) -> tuple[int, ...]:
    """Return the pids of an instance if a signal or a debugger has stopped all of them. Raises CommandFailed."""
    pids = list_members(run, fmri)
    if not pids:
        return ()
    result = run([PS, "-e", "-o", "pid=", "-o", "s="], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    rows = _parse_states(result.out)
    states = {pid: rows[str(pid)] for pid in pids if rows.get(str(pid), "Z")[0] != "Z"}
    return tuple(sorted(states)) if all(state[0] in "Tt" for state in states.values()) else ()


@lru_cache(2)  # a monitor parses the same output for each of hundreds of instances
def _parse_states(text: str) -> dict[str, str]:
    return dict(line.split()[:2] for line in text.splitlines() if len(line.split()) > 1)


def describe_stopped(pids: Sequence[int]) -> str:
    return f"all its processes are stopped, by a signal or a debugger: {' '.join(map(str, pids))}"


def list_contracts(run: Run) -> list[Contract]:
    """Return all process contracts, including those of other zones. Raises CommandFailed."""
    result = run([CTSTAT, "-v", "-t", "process"], timeout_s=QUERY_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)
    return list(_parse_contracts(result.out))


@lru_cache(2)
def _parse_contracts(text: str) -> list[Contract]:
    parsed: list[Contract] = []
    for line in text.splitlines():
        key, _, value = line.strip().partition(":")
        row = line.split()
        if line[:1].isdigit() and len(row) > 1:  # CTID ZONEID TYPE …
            parsed.append(Contract(row[1] != "0", "", ()))
        elif parsed and key == "member processes":
            parsed[-1] = parsed[-1]._replace(members=tuple(int(word) for word in value.split() if word.isdigit()))
        elif parsed and key == "service fmri":
            parsed[-1] = parsed[-1]._replace(fmri=value.strip())
        elif parsed and key == "aux":
            parsed[-1] = parsed[-1]._replace(method=value.strip())
    return parsed


def _send_signal(pid: int, signal_number: int) -> bool:
    """Send a signal, and return whether the process exists. ctstat also lists itself, and has exited by now."""
    try:
        os.kill(pid, signal_number)
    except ProcessLookupError:
        return False
    return True
