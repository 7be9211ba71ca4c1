"""Forecasts come true, and the judge in test/virtual/forecast notices a product whose forecasts do not."""

from unittest.mock import AsyncMock, Mock

import pytest

from virtual.forecast import faults
from virtual.forecast.sequence import ForecastSequence

pytestmark = pytest.mark.slow

MISSING = [(faults.missing_program, "n2", "db")]
CHECKS = "daemon.config_changes.target_checks."
#: For each claim: the arguments of a sequence, a defect as a name and its replacement, and the judge's finding.
CASES = {
    "a missing prerequisite ends the promise": (
        ("a disk and fencing", MISSING, "cut_power"),
        ("resource.parts.preflight.run_hook", Mock(return_value=[])),
        "broken promise",
    ),
    "a dead fence device ends the promise": (
        ("three nodes and fencing", [(faults.dead_fence_device, "n2", "db")], "cut_power"),
        ("core.placement.survivor_forecast.find_fence_obstacle", Mock(return_value="")),
        "broken promise|disagreement",
    ),
    "a sound cluster gets the promise": (
        ("after", [], "cut_power"),
        ("core.placement.survivor_forecast.voters", Mock(majority=len, configured_names=Mock(return_value=()))),
        "no promise|health is ok",
    ),
    "a group is stranded with its dependency": (
        ("after", MISSING, "cut_power"),
        ("core.placement.standby_forecast.StandbyForecast._place_without", Mock(return_value={})),
        "disagreement",
    ),
    "a hanging check ends the promise": (
        ("after", [(faults.hanging_check, "n2", "db")], "cut_power"),
        ("daemon.standby_readiness._summarize", Mock(return_value={})),
        "disagreement",
    ),
    "an unchecked node is the last resort": (
        ("after", [(faults.slow_check, "n2", "db")], "cut_power"),
        ("core.placement.constraints.assume_last_resort", lambda group, nodes: nodes),
        "kept down",
    ),
    "a move meets a new fault before the stop": (
        ("after", [], "move", "fault"),
        (CHECKS + "check_before_request", AsyncMock()),
        "needless stop|broken promise",
    ),
    "a failback meets a new fault before the stop": (
        ("failback", [], "fail_back", "fault"),
        (CHECKS + "_UNATTENDED", ()),
        "needless stop",
    ),
    "a drain sees a repair at once": (
        ("after", MISSING, "drain", "repair"),
        (CHECKS + "check_before_drain", AsyncMock()),
        "false refusal|broken promise",
    ),
}


@pytest.mark.parametrize("seed", [4, 5, 6, 7, 9])
def test_random_sequence(tmp_path, seed):
    ForecastSequence(seed).run(tmp_path)


@pytest.mark.parametrize("claim", CASES)
def test_claim_holds(tmp_path, claim):
    ForecastSequence(0, *CASES[claim][0]).run(tmp_path)


@pytest.mark.parametrize("claim", CASES)
def test_defective_product_fails_the_judge(tmp_path, monkeypatch, claim):
    arguments, (name, replacement), finding = CASES[claim]
    monkeypatch.setattr(f"sundog.{name}", replacement)
    with pytest.raises(AssertionError, match=finding):
        ForecastSequence(0, *arguments).run(tmp_path)
