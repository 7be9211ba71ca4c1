"""What SMF's methods have begun, by the process contracts (contract(5)) that svc.startd made for them.

ctstat(1) knows the instance of each, whatever session or process group its members have made for themselves, and also
when svc.startd has given it up, which it does with a start that failed and on svcadm mark -I maintenance.
"""

import os
import signal
import time
from functools import lru_cache
from typing import Collection, NamedTuple, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run

CTSTAT = "/usr/bin/ctstat"
PS = "/usr/bin/ps"
LOOK_S = 20.0
ENDED_WITHIN_S = 5.0
_PAUSE_S = 0.05
_LIST_AGAIN_S = 5.0


class NotEnded(SundogError):
    """A process takes no signal: it waits in the kernel."""


class Contract(NamedTuple):
    zone: bool  # is it of another zone?
    fmri: str
    members: tuple[int, ...]
    method: str = ""  # which one has begun it: "start", "stop"


def end_all(run: Run, fmri: str) -> None:
    """Kill what is left of all that methods of this instance have begun, but this process. Returns when nobody is.

    Raises CommandFailed, NotEnded.
    """
    deadline = time.monotonic() + ENDED_WITHIN_S
    while True:
        there = left(run, fmri, signal.SIGKILL)
        if not there:
            return
        if time.monotonic() >= deadline:
            raise NotEnded(f"process {there[0]} does not end", f"pstack {there[0]} tells what it waits for")
        time.sleep(_PAUSE_S)


def terminate(run: Run, fmri: str, term_at: float, kill_at: float) -> None:
    """End the processes of an instance, but this one: SIGTERM at one monotonic instant, SIGKILL at the other.

    Returns as soon as none is left. Raises CommandFailed, NotEnded.
    """
    if _are_gone_by(run, fmri, min(term_at, kill_at)):
        return
    for pid in left(run, fmri, signal.SIGTERM):
        _signal(pid, signal.SIGCONT)
    if not _are_gone_by(run, fmri, kill_at):
        end_all(run, fmri)


def _are_gone_by(run: Run, fmri: str, deadline: float) -> bool:
    while True:
        pids = left(run, fmri)
        if not pids or time.monotonic() >= deadline:
            return not pids
        wait_for_exit(pids, min(deadline, time.monotonic() + _LIST_AGAIN_S))


def wait_for_exit(pids: Sequence[int], deadline: float) -> None:
    """Until these processes have ended, or until that monotonic instant."""
    while any(map(exists, pids)) and time.monotonic() < deadline:
        time.sleep(_PAUSE_S)


def exists(pid: int) -> bool:
    try:
        return _signal(pid, 0)
    except PermissionError:
        return True


def left(run: Run, fmri: str, number: int = 0) -> list[int]:
    """The pids of those that run yet of all that methods of this instance have begun, but this process.

    Each gets the signal `number`; 0 is none. Raises CommandFailed.
    """
    return [pid for pid in members(run, fmri) if pid != os.getpid() and _signal(pid, number)]


def go_on(run: Run, fmris: Collection[str]) -> None:
    """Let the processes of these instances go on that a signal has stopped: they take none that ends them before.

    Raises CommandFailed.
    """
    for one in contracts(run):
        if one.fmri in fmris and not one.zone:
            for pid in one.members:
                _signal(pid, signal.SIGCONT)


def members(run: Run, fmri: str) -> list[int]:
    """The pids of all that is in contracts of an instance. Raises CommandFailed."""
    return [pid for one in contracts(run) if one.fmri == fmri and not one.zone for pid in one.members]


def owners(run: Run) -> dict[int, str]:
    """Pid -> the instance of this zone whose methods have begun it; "" for others. Raises CommandFailed."""
    return {pid: "" if one.zone else one.fmri for one in contracts(run) for pid in one.members}


def stopped(run: Run, fmri: str) -> tuple[int, ...]:
    """The processes of an instance, if each one is stopped, by a signal or a debugger. Raises CommandFailed."""
    pids = members(run, fmri)
    if not pids:
        return ()
    done = run([PS, "-e", "-o", "pid=", "-o", "s="], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    rows = _states(done.out)
    states = {pid: rows[str(pid)] for pid in pids if rows.get(str(pid), "Z")[0] != "Z"}
    return tuple(sorted(states)) if all(state[0] in "Tt" for state in states.values()) else ()


@lru_cache(2)  # a monitor reads one answer for each of hundreds of instances
def _states(text: str) -> dict[str, str]:
    return dict(line.split()[:2] for line in text.splitlines() if len(line.split()) > 1)


def halted(pids: Sequence[int]) -> str:
    return f"all its processes are stopped, by a signal or a debugger: {' '.join(map(str, pids))}"


def contracts(run: Run) -> list[Contract]:
    """All process contracts, those of the zones too. Raises CommandFailed."""
    done = run([CTSTAT, "-v", "-t", "process"], timeout_s=LOOK_S)
    if not done.ok:
        raise CommandFailed(done)
    return list(_listed(done.out))


@lru_cache(2)
def _listed(text: str) -> list[Contract]:
    found: list[Contract] = []
    for line in text.splitlines():
        key, _, value = line.strip().partition(":")
        row = line.split()
        if line[:1].isdigit() and len(row) > 1:  # CTID ZONEID TYPE …
            found.append(Contract(row[1] != "0", "", ()))
        elif found and key == "member processes":
            found[-1] = found[-1]._replace(members=tuple(int(word) for word in value.split() if word.isdigit()))
        elif found and key == "service fmri":
            found[-1] = found[-1]._replace(fmri=value.strip())
        elif found and key == "aux":
            found[-1] = found[-1]._replace(method=value.strip())
    return found


def _signal(pid: int, number: int) -> bool:
    """Was it there? ctstat lists itself as well, and has ended."""
    try:
        os.kill(pid, number)
    except ProcessLookupError:
        return False
    return True
