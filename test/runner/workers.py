"""Gives interrupted xdist workers the time to remove their labs and servers. test/conftest.py registers this plugin.

xdist would close their connections at once. A worker then interrupts itself again after 5 s, and is killed after 10 s.
"""

import contextlib
import time
from typing import Any

import pytest

from runner.stages import CLEANUP_S

_workers: list[Any] = []


@pytest.hookimpl(optionalhook=True)
def pytest_testnodeready(node: Any) -> None:
    _workers.append(node)


def pytest_keyboard_interrupt() -> None:
    deadline = time.monotonic() + CLEANUP_S
    for worker in _workers:
        worker.shutdown()
    for worker in _workers:
        with contextlib.suppress(OSError, EOFError, worker.channel.RemoteError):
            worker.channel.waitclose(max(deadline - time.monotonic(), 0))
