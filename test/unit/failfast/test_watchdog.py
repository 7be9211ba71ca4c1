"""Failfast drives the BMC watchdog, and keepalives never delay a deadline."""

import os
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from sundog.failfast import server
from sundog.failfast.server import BmcWatchdog, FailfastState, _wait_ms, listen, serve
from unit.failfast.test_failfast import Clock, kept

__all__ = ["kept"]  # fixtures


class FakeIpmitool:
    """A fake ipmitool that logs one line per call, and fails while the file `down` exists."""

    def __init__(self, folder: Path) -> None:
        self.calls = folder / "calls"
        self.down = folder / "down"
        self.program = folder / "ipmitool"
        self.program.write_text(f"#!/bin/sh\ntest -e {self.down} && exit 1\necho $* >> {self.calls}\n")
        self.program.chmod(0o755)

    def run(self, watchdog: BmcWatchdog, at: float, held: bool) -> "list[str]":
        """Step the watchdog at the time `at` until nothing more is due, and return the calls."""
        before = len(self.lines())
        watchdog.step(at, held)
        until = time.monotonic() + 10
        while watchdog.is_busy and time.monotonic() < until:
            watchdog.step(at, held)
        return self.lines()[before:]

    def lines(self) -> "list[str]":
        return self.calls.read_text().splitlines() if self.calls.exists() else []


SET = "raw 0x06 0x24 0x04 1 0 0x10 44 1"
NONE = "raw 0x06 0x24 0x04 0 0 0x10 44 1"
STROKE = "raw 0x06 0x22"


def test_watchdog_counts_while_a_deadline_is_armed_and_gets_four_keepalives_per_period(tmp_path):
    controller = FakeIpmitool(tmp_path)
    watchdog = BmcWatchdog()
    watchdog.configure(30.0, 0, [str(controller.program)])
    assert controller.run(watchdog, 90.0, False) == [NONE]
    assert controller.run(watchdog, 99.0, False) == []
    assert controller.run(watchdog, 101.0, True) == [SET, STROKE]
    assert watchdog.state == "counting"
    assert controller.run(watchdog, 108.0, True) == []
    assert controller.run(watchdog, 108.5, True) == [STROKE]
    assert controller.run(watchdog, 116.0, False) == [NONE]
    assert watchdog.state == "stopped"
    assert controller.run(watchdog, 200.0, False) == []


def test_timer_is_set_again_when_the_bmc_responds_again(tmp_path):
    controller = FakeIpmitool(tmp_path)
    watchdog = BmcWatchdog()
    watchdog.configure(30.0, 0, [str(controller.program)])
    controller.run(watchdog, 100.0, True)
    controller.down.touch()
    assert controller.run(watchdog, 108.0, True) == []
    assert watchdog.state == "failing"
    controller.down.unlink()
    assert controller.run(watchdog, 109.0, True) == []
    assert controller.run(watchdog, 111.0, True) == [SET, STROKE]
    assert watchdog.state == "counting"


def test_stop_of_a_removed_watchdog_is_retried_until_it_succeeds(tmp_path):
    controller = FakeIpmitool(tmp_path)
    watchdog = BmcWatchdog()
    watchdog.configure(30.0, 0, [str(controller.program)])
    controller.run(watchdog, 100.0, True)
    controller.down.touch()
    watchdog.configure(0.0, 0, [])
    controller.run(watchdog, 101.0, True)
    controller.down.unlink()
    assert controller.run(watchdog, 104.0, True) == [NONE]
    assert controller.run(watchdog, 200.0, True) == [] and watchdog.state == "off"


def test_pretimeout_interrupt_is_set_with_the_countdown(tmp_path):
    controller = FakeIpmitool(tmp_path)
    keeper = FailfastState(str(tmp_path / "kept"))
    assert keeper.handle_request(b"watchdog x1 30.0\0" + b"3\0" + str(controller.program).encode()) == b"ok x1"
    assert controller.run(keeper.watchdog, 101.0, True) == ["raw 0x06 0x24 0x04 49 1 0x10 44 1", STROKE]


@pytest.mark.parametrize(
    ("left_s", "busy", "wait_ms"),
    [(0.05, True, 51), (0.05, False, 51), (5.0, True, 101), (5.0, False, 1001), (-0.02, True, 1), (-0.02, False, 1)],
)
def test_wait_ends_at_the_deadline_or_at_the_next_child_poll(kept, left_s, busy, wait_ms):
    keeper = FailfastState(kept)
    keeper.lease.set(4096.0)
    keeper.watchdog._pending = ["stroke"] if busy else []
    assert _wait_ms(keeper, 4096.0 - left_s) in (wait_ms - 1, wait_ms)


def test_wait_is_unlimited_without_a_deadline_or_a_child(kept):
    keeper = FailfastState(kept)
    assert _wait_ms(keeper, 100.0) is None
    keeper.watchdog._pending = ["stop"]
    assert _wait_ms(keeper, 100.0) == 100


def test_time_spent_starting_a_child_is_deducted_from_the_wait(tmp_path, kept, monkeypatch):
    sock = listen(str(tmp_path / "failfast"))
    keeper = FailfastState(kept)
    waits = []
    keeper.lease.set(100.0)
    monkeypatch.setattr(server, "_wait_ms", lambda keeper, instant: waits.append(instant) or 0)
    keeper.watchdog.step = lambda instant, held: waits.append(-instant)
    serve(sock, keeper, lambda how: None, Clock(99.0, 99.5, 100.0), once=True)
    assert waits == [-99.0, 99.5]
    sock.close()


def test_host_is_reset_in_time_while_ipmitool_hangs(tmp_path, kept, monkeypatch):
    """The clock advances by the waits that failfast asks for, so a busy machine adds nothing."""
    waits_s = []

    def now():
        return 100.0 + sum(waits_s)

    poller = SimpleNamespace(register=lambda *_: None, poll=lambda wait_ms: waits_s.append(wait_ms / 1000))
    monkeypatch.setattr(server, "select", SimpleNamespace(poll=lambda: poller, POLLIN=1))
    monkeypatch.setattr(server, "time", SimpleNamespace(sleep=waits_s.append))
    sock = listen(str(tmp_path / "failfast"))
    keeper = FailfastState(kept)
    late_s = []
    keeper.watchdog.configure(20.0, 0, ["sh", "-c", "exec sleep 300"])
    at = now() + 0.23
    keeper.lease.set(at)
    serve(sock, keeper, lambda how: late_s.append(now() - at), now, once=True)
    os.kill(keeper.watchdog._pid, 9)
    os.waitpid(keeper.watchdog._pid, 0)
    # A regression would delay the reset by the rest of a 100 ms poll, here 70 ms.
    assert 0 <= late_s[0] < 0.002
    sock.close()


CLASS = """
import os, time
from sundog.failfast.server import BmcWatchdog
try:
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
except OSError:
    pass
watchdog = BmcWatchdog()
watchdog.configure(20.0, 0, ["sh", "-c", "exec sleep 5"])
watchdog.step(100.0, True)
until = time.monotonic() + 5
while os.sched_getscheduler(watchdog._pid) == os.SCHED_RR and time.monotonic() < until:
    time.sleep(0.001)
print(os.sched_getscheduler(watchdog._pid))
os.kill(watchdog._pid, 9)
"""


def test_ipmitool_is_in_no_real_time_class():
    library = str(Path(server.__file__).parents[2])
    told = subprocess.run(
        [sys.executable, "-c", CLASS],
        env={**os.environ, "PYTHONPATH": library},
        text=True,
        stdout=subprocess.PIPE,
        check=True,
    )
    assert told.stdout.split() == [str(os.SCHED_OTHER)]
