"""The key `drill`, its schedule, the rights to drills, and the pipes to a real child process."""

import asyncio
import sys
from datetime import datetime
from pathlib import Path

import pytest

from sundog.config.load import load
from sundog.config.model import DrillSettings
from sundog.control.rights import Denied, Rights, check_permission
from sundog.daemon.drills import child
from sundog.daemon.drills.schedule import is_drill_due
from sundog.errors import ConfigProblem
from sundog.resource import parameters

SOURCE = """
cluster: demo
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}, n3: {addresses: [10.0.0.3]}}
links: {lan: {type: lan, network: 10.0.0.0/24}}
groups:
  shop:
    nodes: [n1, n2]
    resources: {data: {type: %s, dataset: tank/shop}}
    drill: %s
"""


def load_with(folder: Path, drill, kind="zfs-replica"):
    (folder / "cluster.yaml").write_text(SOURCE % (kind, drill))
    return load(str(folder / "cluster.yaml"), parameters())


@pytest.mark.parametrize("drill", ["{}", "{every: 7d, window: 23:00-01:00}"])
def test_key_needs_a_replica(tmp_path, drill):
    load_with(tmp_path, drill)
    with pytest.raises(ConfigProblem, match="zfs-replica"):
        load_with(tmp_path, drill, "dataset")


@pytest.mark.parametrize(
    "drill", ["daily", "{every: 1s}", "{window: 02:00-04:00}", "{every: 1d, window: 2}", "{space: 1K}"]
)
def test_bad_settings_are_refused(tmp_path, drill):
    with pytest.raises(ConfigProblem, match="drill"):
        load_with(tmp_path, drill)


def test_daily_drill_runs_once_in_each_window_across_midnight():
    settings = DrillSettings(86400, "23:00-01:00")
    last = datetime(2026, 1, 1, 23, 50).timestamp()
    due = [hour for hour in range(24) if is_drill_due(settings, last, datetime(2026, 1, 2, hour).timestamp())]
    assert due == [23]


@pytest.mark.parametrize("operation", ["drill", "drill-abort", "drill-clear"])
def test_drill_needs_the_right_to_manage_its_group(operation):
    rights = Rights(read=True, groups=frozenset({"shop"}))
    check_permission("ann", rights, operation, {"group": "shop"})
    with pytest.raises(Denied):
        check_permission("ann", rights, operation, {"group": "mail"})


def abort_at_first_line(monkeypatch, code):
    monkeypatch.setattr(child, "COMMAND", (sys.executable, "-uISc", code))
    lines = []

    async def scene():
        aborted = asyncio.Event()
        return await child.run_drill_program([], 600, lambda line: (lines.append(line), aborted.set()), aborted)

    return asyncio.run(scene()), lines


def test_abort_ends_the_input_of_the_program(monkeypatch):
    code = "import sys; print(1); sys.stdin.read(); print(2); sys.exit('busy')"
    assert abort_at_first_line(monkeypatch, code) == ("busy", [b"1", b"2"])


def test_program_that_ignores_the_abort_is_killed(monkeypatch):
    monkeypatch.setattr(child, "CLEANUP_TIMEOUT_S", 0.01)
    assert "killed" in abort_at_first_line(monkeypatch, "import time; print(1); time.sleep(600)")[0]
