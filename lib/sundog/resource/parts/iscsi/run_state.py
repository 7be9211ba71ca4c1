"""The state that the methods and health checks of one target share on this host. A reboot clears it."""

import contextlib
import json
import os
import time
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager

from sundog import atomic_files
from sundog.system import lock

DIRECTORY = "/var/run/sundog"


class RunState:
    """The attributes are stored by name.

    A target without a stored state was started by an earlier release, or is left over from a crash.
    """

    def __init__(self, is_started: bool) -> None:
        self.is_started = is_started  # the start has succeeded, so the views are those that initiators know
        self.view_counts: dict[str, int] = {}  # by GUID, for the units that are served and recorded
        self.unnumbered: list[str] = []  # volumes that the group has served before, but that have lost their record
        self.findings: list[list[str]] = []  # subject, code and detail; see findings.py
        self.chap_stamp = ""  # changes when the secret's file or its initiators do
        self.saved_at = 0.0  # by the monotonic clock, which all processes share


def _path(target: str) -> str:
    return f"{DIRECTORY}/iscsi-{target}"


def hold_lock(target: str) -> AbstractContextManager[bool]:
    """Keep the start, the stop and the work after a health check apart. Yields False if /var/run is full."""
    return lock.exclusive_lock(f"{_path(target)}.lock", wait=True)


def import_lock_path(pool: str) -> str:
    return f"{DIRECTORY}/iscsi-pool-{pool}.lock"


@contextlib.contextmanager
def hold_import_locks(pools: Iterable[str]) -> Iterator[None]:
    """Keep the imports of a pool's targets apart. A clone holds its origin's GUID until it is recognised."""
    with contextlib.ExitStack() as locks:
        for pool in sorted(pools):
            locks.enter_context(lock.exclusive_lock(import_lock_path(pool), wait=True))
        yield


def load(target: str) -> RunState | None:
    state = RunState(False)
    try:
        with open(_path(target), encoding="utf-8") as file:
            vars(state).update(json.load(file))
    except (OSError, ValueError):
        return None
    return state


def save(target: str, state: RunState) -> None:
    """Store the state. A full /var/run must not keep a target from starting, and the health check notices it."""
    state.saved_at = time.monotonic()
    with contextlib.suppress(OSError):
        atomic_files.write_atomically(_path(target), json.dumps(vars(state)).encode(), sync=False)


def remove(target: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(_path(target))
