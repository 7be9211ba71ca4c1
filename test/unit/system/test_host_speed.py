"""A slow host polls less often and gives its commands more time."""

import itertools
import time
from types import SimpleNamespace

import pytest

from sundog.solaris import smf
from sundog.system import host_speed
from sundog.system.run import CommandResult, run
from sundog.trial import failover_through_coordinator as trial


@pytest.fixture
def set_samples(monkeypatch):
    """Return a function that makes the samples of this host take the given times."""
    monkeypatch.setattr(host_speed, "_factor", 1)
    return lambda *times_s: monkeypatch.setattr(host_speed, "_time_sample", itertools.cycle(times_s).__next__)


@pytest.mark.parametrize("times_s, factor", [([0.0004], 1), ([0.05, 0.0004], 1), ([0.005], 3), ([4.0], 10)])
def test_the_factor_follows_the_fastest_sample(set_samples, times_s, factor):
    set_samples(*times_s)
    assert host_speed.calibrate() == factor
    assert host_speed.scale(2.0) == 2.0 * factor


def test_time_spent_off_the_processor_does_not_count(monkeypatch):
    pauses = [0.2]
    monkeypatch.setattr(host_speed, "os", SimpleNamespace(getppid=lambda: pauses and time.sleep(pauses.pop())))
    assert host_speed._time_sample() < 0.2


def test_a_slow_host_is_recognised_although_its_thread_clock_stands_still(monkeypatch):
    clocks = SimpleNamespace(thread_time=lambda: 0.22, process_time=itertools.count(step=0.03).__next__)
    monkeypatch.setattr(host_speed, "time", clocks)
    assert host_speed.measure_factor() == host_speed.MAX_FACTOR


def test_a_slow_host_seldom_wakes_while_it_waits_for_a_command(set_samples):
    set_samples(0.04)
    host_speed.calibrate()
    wakeups = []
    result = run(["/bin/sleep", "0.6"], timeout_s=60, over=lambda: wakeups.append(1))
    assert result.ok and len(wakeups) <= 3 + result.took_s / 0.5


def test_a_slow_host_has_more_time_for_svccfg(set_samples):
    set_samples(0.04)
    host_speed.calibrate()

    def take_ten_minutes(argv, timeout_s):
        return CommandResult(tuple(argv), 0, "done", "", timeout_s < 600, 600)

    assert smf.run_svccfg(take_ten_minutes, "list\n") == "done"


@pytest.mark.parametrize("sample_s, timeout", [(0.0004, "6s"), (0.04, "60s")])
def test_the_self_test_chooses_a_timeout_for_its_host(set_samples, monkeypatch, tmp_path, sample_s, timeout):
    set_samples(sample_s)
    monkeypatch.setattr(trial, "DRAFT", tmp_path / "draft")
    monkeypatch.setattr(trial, "unavailable_reason", lambda run: "")
    monkeypatch.setattr(trial, "removable_paths", list)
    monkeypatch.setattr(trial.TrialCoordinator, "_wait", lambda *_: None)
    trial.TrialCoordinator(lambda *_, **__: SimpleNamespace(ok=True), SimpleNamespace(note=lambda *_: None)).start()
    assert f"timing: {{timeout: {timeout}}}" in trial.DRAFT.read_text()
