"""What the tests with real servers share."""

import os
from contextlib import ExitStack
from pathlib import Path

import pytest

from sundog.monitor.parts import inside
from sundog.monitor.parts.reserve import Reserve
from sundog.monitor.parts.talk import Call
from unit.monitor.real_servers import running, zlogin


@pytest.fixture
def start():
    """Starts a real server for this test, and waits until its monitor finds it good, or as a claim says."""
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
    """The name of a zone that is this host."""
    monkeypatch.setattr(inside, "ZLOGIN", zlogin(tmp_path))
    return "web1"


@pytest.fixture
def reserve():
    kept = Reserve()
    yield kept
    kept.release()


class CallFromFirstAnswer(Call):
    """Waits long for the first bytes. After those, only silence uses up its time."""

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
    """For a short timeout that must not run out before a server or zlogin on a loaded machine has said anything."""
    monkeypatch.setattr("sundog.monitor.Call", CallFromFirstAnswer)
