"""The chaos test finds the daemons that it kills, and counts only faults that it has injected."""

import random
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lab import chaos, chaos_site
from lab.chaos_site import DAEMONS, NODES

TOP = Path(__file__).parents[3]


class Running:
    """A fake lab whose hosts are all running."""

    def init_pids(self) -> tuple[str, ...]:
        return NODES


@pytest.fixture
def daemon() -> Iterator["subprocess.Popen[bytes]"]:
    process = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(60)"])
    yield process
    process.kill()
    process.wait()


def inject_daemon_fault(monkeypatch: pytest.MonkeyPatch, found: list[int]) -> tuple[dict[str, int], list[str]]:
    """Inject a daemon fault when the daemon has the pids `found`. Return the fault counts and the log lines."""
    monkeypatch.setattr(chaos_site, "pids", lambda lab, node, word: found)
    count: dict[str, int] = {}
    log_lines: list[str] = []
    lab: Any = Running()
    chaos.Storm(lab, random.Random(1), log_lines.append, count).daemon()
    return count, log_lines


@pytest.mark.parametrize(("name", "command"), [("sundogd", "sundogd"), ("failfast", "sundog-failfast")])
def test_daemon_is_identified_by_the_module_that_its_command_runs(name: str, command: str) -> None:
    assert f"-m {DAEMONS[name]} " in (TOP / "pkg/bin" / command).read_text()


def test_a_daemon_that_was_killed_is_counted(
    monkeypatch: pytest.MonkeyPatch, daemon: "subprocess.Popen[bytes]"
) -> None:
    count, log_lines = inject_daemon_fault(monkeypatch, [daemon.pid])
    assert daemon.wait(20) == -9 and count == {"daemon": 1} and len(log_lines) == 1


def test_a_daemon_that_was_not_found_is_not_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    assert inject_daemon_fault(monkeypatch, []) == ({}, [])
