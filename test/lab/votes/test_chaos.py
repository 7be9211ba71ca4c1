"""A short storm of random faults. test/lab/chaos.py runs the long test."""

from pathlib import Path

import pytest

from lab.chaos import run

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
SEED = 1
STORM_S = 25


def test_no_group_is_ever_active_twice_and_no_acknowledged_write_is_lost_in_a_storm(tmp_path: Path) -> None:
    report = run(tmp_path, STORM_S / 60, SEED, STORM_S)
    evidence = tmp_path / "timeline"
    tail = evidence.read_text()[-6000:] if evidence.exists() else ""
    assert not report.violations, "\n".join([*report.lines(), tail])
    assert set(report.faults) == {"kill", "freeze", "cut", "disk", "daemon"} and sum(report.faults.values()) > 8
