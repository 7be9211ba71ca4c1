"""The lab's measurements: downtime, first response, acknowledged writes, resources active on two nodes, and process
usage.
"""

import os
import subprocess
import sys
import time
from pathlib import Path

from sunlab.measure.observer import Observer
from sunlab.measure.poll_results import PollResult, acknowledged_writes, downtime, first_response_time, read
from sunlab.measure.process_usage import children_cpu_s, cpu_s, memory_mb, resident_mb


def answer(at: float, ok: bool = True, number: int = 0) -> PollResult:
    return PollResult(at, at + 0.002, "web", number, ok, "n1")


def test_downtime_is_the_longest_gap_between_successful_responses() -> None:
    polls = [answer(1.0), answer(1.01), answer(1.02, ok=False), answer(1.5), answer(1.51)]
    assert round(downtime(polls, "web", 1.0, 1.512), 3) == 0.49


def test_a_service_that_never_answers_is_down_for_the_whole_time() -> None:
    assert downtime([], "web", 10.0, 12.5) == 2.5


def test_first_response_counts_only_polls_sent_after_the_event() -> None:
    sent_before = PollResult(0.9, 1.4, "web", None, True, "n1")
    assert first_response_time([sent_before, answer(1.6)], "web", after=1.0) == 1.602


def test_only_answered_writes_are_acknowledged() -> None:
    polls = [answer(1, number=5), answer(2, ok=False, number=10), PollResult(3, 3.1, "web", None, True, "n1")]
    assert acknowledged_writes(polls, "web") == {5}


def test_incomplete_last_line_is_ignored(tmp_path: Path) -> None:
    whole = '{"at": 1, "done": 2, "service": "web", "n": null, "ok": true, "by": "n1"}\n'
    (tmp_path / "polls").write_text(whole + whole[:20])
    assert len(read(tmp_path / "polls")) == 1


def test_address_on_two_nodes_is_detected() -> None:
    observer = Observer(dict, {"10.0.0.1", "/pool"})
    observer.record_sample(1.0, {}, {"n1": frozenset({"10.0.0.1"}), "n2": frozenset({"10.0.0.1", "/pool"})})
    assert observer.doubles == [(1.0, "10.0.0.1", ["n1", "n2"])]


def test_observer_records_when_a_resource_became_active() -> None:
    observer = Observer(dict, {"/pool"})
    observer.record_sample(1.0, {}, {"n1": frozenset({"/pool"})})
    observer.record_sample(2.0, {"n1": frozenset({"/pool"})}, {"n2": frozenset({"/pool"})})
    assert observer.first_active_time("n2", "/pool", after=0.5) == 2.0
    assert (2.0, "n1", "/pool", False) in observer.changes


def test_process_usage_matches_the_kernels_figures() -> None:
    pid = os.getpid()
    spent = children_cpu_s(os.getpid())
    subprocess.run([sys.executable, "-c", "import time\nwhile time.process_time() < 0.1: pass"], check=True)
    assert children_cpu_s(pid) >= spent + 0.07
    assert abs(cpu_s(pid) - time.process_time()) < 0.1
    # The kernel's faster counter lags slightly.
    assert abs(resident_mb(pid) - memory_mb(pid, "Rss:")) < 2
    assert 0 < memory_mb(pid, "Private_") <= memory_mb(pid, "Pss:") <= memory_mb(pid, "Rss:")
