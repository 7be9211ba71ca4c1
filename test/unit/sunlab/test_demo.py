"""The demo measures the outage correctly, and judges the loss truthfully."""

import json
import time
from dataclasses import replace
from pathlib import Path
from typing import Any, cast

import pytest

from sunlab.demo.main import Demo
from sunlab.demo.replicated_report import ReplicatedReport


class DyingHost:
    """A lab whose node answers one more poll while its power is being cut. Another node answers a second later."""

    init_pids = dict

    def __init__(self, polls: Path) -> None:
        self.polls = polls

    def kill(self, _node: str) -> None:
        now = time.time()
        rows = [
            {"at": at, "done": at + 0.001, "service": "web", "n": None, "ok": True, "by": "web1"}
            for at in (now, now + 1.0)
        ]
        self.polls.write_text("".join(json.dumps(row) + "\n" for row in rows))
        while time.time() <= now:
            pass


def test_last_response_of_the_failing_owner_does_not_end_the_outage(tmp_path: Path) -> None:
    demo = Demo(cast(Any, DyingHost(tmp_path / "polls")), tmp_path)
    cut, answered = demo.measure_outage("n1")
    assert answered - cut >= 1.0


GOOD_RUN = ReplicatedReport(5.0, 1.0, 0, 2.5, 12, 0.6, "tank/shop.sundog/kept-1", 12, True, 0, 400, 900)


def test_replicated_demo_states_a_loss_within_max_loss_and_passes() -> None:
    assert GOOD_RUN.failed_checks() == []
    assert "acknowledged writes lost: 12 of 400" in GOOD_RUN.lines()
    assert json.loads(GOOD_RUN.json())["lost_writes"] == 12


@pytest.mark.parametrize(
    "change",
    [
        {"lost_s": 5.1},
        {"lost_s": None},
        {"lost_in_switchover": 1},
        {"kept_writes": 11},
        {"double_active": 1},
        {"rejoined": False},
        {"acknowledged": 0},
    ],
    ids=str,
)
def test_replicated_demo_fails_if_a_promise_is_broken(change: dict[str, Any]) -> None:
    assert len(replace(GOOD_RUN, **change).failed_checks()) == 1


def test_replicated_demo_that_ended_early_claims_no_result() -> None:
    report = ReplicatedReport()
    assert report.failed_checks() and "acknowledged writes lost: - of 0" in report.lines()
