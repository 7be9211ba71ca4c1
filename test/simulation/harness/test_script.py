"""A fault script reproduces its run, and can be shrunk to the faults that matter."""

from collections import deque
from pathlib import Path
from random import Random

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.fault_script import FaultNotApplicable, RecordingRandom, Script
from simulation.faults import profiles
from simulation.faults.storm import Storm
from simulation.scenarios import stored_script
from simulation.seed_run import replay, run_seed
from simulation.shrink import shortest
from sundog.core.member import lease_expiry


@pytest.mark.parametrize("profile", ["mixed", "partitions", "disks", "pings", "forks"])
def test_replayed_script_gives_the_same_run(profile: str, tmp_path: Path) -> None:
    result = run_seed(3, storm_s=60.0, profile=profile)
    Script(3, profile, 2.0, 60.0, result.script).save(tmp_path / "script")
    again = replay(Script.load(tmp_path / "script"))
    assert (again.steps, again.frames, again.virtual_s) == (result.steps, result.frames, result.virtual_s)
    assert again.faults == result.faults and result.faults


def test_another_list_of_faults_changes_the_run_of_a_seed_but_not_of_its_script(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    result = run_seed(3, storm_s=30.0)
    list_kinds = Storm.link_kinds
    monkeypatch.setattr(Storm, "link_kinds", lambda storm: [("new", 50, lambda: True), *reversed(list_kinds(storm))])
    assert run_seed(3, storm_s=30.0).faults != result.faults
    assert replay(Script(3, "mixed", 2.0, 30.0, result.script)) == result


def test_script_of_a_nightly_seed_names_the_profile_that_it_had(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("simulation.seed_run.await_recovery", lambda world: world.fail("liveness", "injected"))
    with pytest.raises(InvariantViolation) as failure:
        run_seed(3, storm_s=1.0, profile="nightly")
    assert failure.value.script is not None and failure.value.script.profile == profiles.NIGHTLY[3]


def first_violation_after(faults: int) -> InvariantViolation:
    """Return the violation of the first seed that fails after more than `faults` faults."""
    for seed in range(10, 100):
        try:
            run_seed(seed, storm_s=120.0)
        except InvariantViolation as broken:
            if broken.script is not None and len(broken.script.faults) > faults:
                return broken
    raise AssertionError("no seed fails after that many faults")


def test_a_failure_is_shrunk_to_the_few_faults_that_it_needs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        lease_expiry, "check_leases_expired", lambda now, heard, led, timeout_s: "" if now < heard + 0.5 else None
    )
    first = first_violation_after(10)
    script, again = shortest(first, within_s=30.0)
    assert again.rule == first.rule and len(script.faults) <= 3
    assert any("fault" in line[2] for line in again.lanes)


def test_invalid_script_line_is_reported_with_its_number(tmp_path: Path) -> None:
    path = tmp_path / "script"
    Script(1, "mixed", 2.0, 60.0).save(path)
    path.write_text(path.read_text() + '{"kind": "freeze"}\n')
    with pytest.raises(ValueError, match=":2: not a line of a script"):
        Script.load(path)


def test_fault_is_skipped_if_its_recorded_value_has_another_type() -> None:
    draws = RecordingRandom(Random(1))
    for name in ("g2", ["n1"]):
        with pytest.raises(FaultNotApplicable):
            draws.call_for_fault(None, deque([name]), lambda: draws.randint(0, 3))


def test_evicted_node_may_be_reset_before_it_stores_the_ledger():
    stored_script("evicted-node-is-reset-before-it-stores")()
