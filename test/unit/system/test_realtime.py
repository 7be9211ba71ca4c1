"""The coordinator runs in the real-time class, and its children do not."""

import os
import subprocess
import sys

import pytest

from sundog.system import realtime

TELL = "import os; print(os.sched_getscheduler(0))"
RUN = f"""
import os, sys
from sundog.system.run import run
from sundog.system.realtime import enter_realtime_class, restore_child_class
refused = enter_realtime_class()
print(refused or os.sched_getscheduler(0) == os.SCHED_RR)
print(run([sys.executable, "-c", {TELL!r}], timeout_s=30).out, end="")
import subprocess
with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
    restore_child_class(other.pid)
    print(os.sched_getscheduler(other.pid))
"""


def test_child_gets_the_previous_scheduling_class() -> None:
    before = subprocess.run([sys.executable, "-c", TELL], stdout=subprocess.PIPE, text=True, check=True).stdout
    told = subprocess.run([sys.executable, "-c", RUN], stdout=subprocess.PIPE, text=True, check=True).stdout
    own, child, other = told.splitlines()
    assert own == "True" or "not permitted" in own
    assert child == other == before.strip()


def test_a_daemon_can_return_to_its_previous_class() -> None:
    script = f"{TELL}; from sundog.system.realtime import *; enter_realtime_class(); leave_realtime_class(); {TELL}"
    before, after = subprocess.check_output([sys.executable, "-c", script]).split()
    assert before == after


def test_a_child_that_has_ended_already_needs_no_class(monkeypatch: pytest.MonkeyPatch) -> None:
    """On illumos, unlike Linux, priocntl(2) does not know a process that has exited but is not yet reaped."""

    def ended(pid: int, *more: object) -> None:
        raise ProcessLookupError(3, "No such process")

    monkeypatch.setitem(realtime._child_options, "scheduler", (0, os.sched_param(0)))
    monkeypatch.setattr(os, "sched_setscheduler", ended)
    realtime.restore_child_class(1234)
