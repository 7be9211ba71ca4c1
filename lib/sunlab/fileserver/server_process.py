"""Starts a file server's daemon, and waits for it to act."""

from __future__ import annotations

import contextlib
import os
import time
from collections.abc import Callable

from sunlab.commands.pkill import signal_contract

POLL_INTERVAL_S = 0.02
TIMEOUT_S = 50.0


class ServerFailed(Exception):
    """A file server has not done what it was asked. The message names its log."""


def wait_until(is_done: Callable[[], bool], failure: str) -> None:
    """Wait for a condition. Raises ServerFailed with the text `failure` after a timeout."""
    deadline = time.monotonic() + TIMEOUT_S
    while not is_done():
        if time.monotonic() > deadline:
            raise ServerFailed(failure)
        time.sleep(POLL_INTERVAL_S)


def read_text(path: str) -> str:
    """Return the contents of a file, or "" if it does not exist."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def write_text(path: str, text: str) -> None:
    """Replace a file in one step, because a daemon may read it at any time."""
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(f"{path}.new", path)


def find_processes(name: str) -> list[int]:
    """Return the live processes whose command name begins with `name`."""
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            command, _, rest = read_text(f"/proc/{pid}/stat").partition("(")[2].rpartition(") ")
            if command.startswith(name) and not rest.startswith("Z"):
                found.append(int(pid))
    return found


def kill_contract(contract: str) -> None:
    """End the processes of a service's contract at once, and wait until they are gone. Raises ServerFailed."""
    wait_until(lambda: signal_contract(["-KILL", "-c", contract]) != 0, f"contract {contract} does not become empty")


def wait_for_release(name: str, directory: str, log: str) -> None:
    """Wait until the processes of that name no longer use `directory`. Raises ServerFailed."""
    wait_until(lambda: not _has_open_files(name, directory), f"{name} does not release {directory}; see {log}")


def _has_open_files(name: str, directory: str) -> bool:
    """Return whether a process of that name has a file or its working directory in `directory`."""
    for pid in find_processes(name):
        with contextlib.suppress(OSError):
            for link in ("cwd", *(f"fd/{number}" for number in os.listdir(f"/proc/{pid}/fd"))):
                with contextlib.suppress(OSError):
                    if is_within(os.readlink(f"/proc/{pid}/{link}"), directory):
                        return True
    return False


def is_within(path: str, directory: str) -> bool:
    return f"{path}/".startswith(f"{directory.rstrip('/')}/")
