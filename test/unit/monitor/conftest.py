"""Fixtures for monitor tests, mostly those with real servers."""

import os
from contextlib import ExitStack
from pathlib import Path

import pytest

from sundog.monitor.parts import zone_shell
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.connection_pool import ConnectionPool
from unit.monitor.real_servers import running, zlogin


@pytest.fixture
def start():
    """Start a real server for this test, and wait until its check is good or satisfies a given predicate."""
    with ExitStack() as stack:

        def started(real, *claim):
            if os.geteuid() != 0 or not Path(real.program).exists():
                pytest.skip(f"needs root and {real.program}")
            server = stack.enter_context(running(real))
            server.until(*claim)
            return server

        yield started


@pytest.fixture
def entered_zone(tmp_path, monkeypatch):
    """Provide a zone name whose fake zlogin runs commands on this host."""
    monkeypatch.setattr(zone_shell, "ZLOGIN", zlogin(tmp_path))
    return "web1"


@pytest.fixture
def reserve():
    kept = ConnectionPool()
    yield kept
    kept.release()


class CallFromFirstAnswer(CheckContext):
    """Waits long for the first bytes. After them, only silence counts against the timeout."""

    def __init__(self, within_s, zone=""):
        super().__init__(within_s, zone, clock=lambda: 0.0)
        self.is_answered = False

    def progress(self):
        super().progress()
        self.is_answered = True

    def left_s(self, where, heard):
        return super().left_s(where, heard) if self.is_answered else 60.0


@pytest.fixture
def timed_from_first_answer(monkeypatch):
    """Keep a short timeout from expiring before a server or zlogin on a loaded machine has sent anything."""
    monkeypatch.setattr("sundog.monitor.CheckContext", CallFromFirstAnswer)
