"""When the exchanges with a disk count as too slow or too unreliable for a link, and how health reports that."""

import itertools
import json
from random import Random

import pytest

from sundog import resource
from sundog.config.load import parse
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.quorum._exchange_meter import ExchangeMeter
from sundog.health._slow_disks import find_limit_s, find_slow_disk_problems
from sundog.health.evidence import Evidence, NodeReport, SlowDisk
from sundog.health.evidence_codec import read_report, write_report
from sundog.health.problem import Problem
from virtual.shapes import DISK, WITNESS, build_nodes

LIMIT_S = 0.25
FAST_S = 0.01


class Disk:
    """A node's exchanges, one in each interval. `changes` has each change between no finding and a finding."""

    def __init__(self, interval_s=1.0, limit_s=LIMIT_S):
        self.meter = ExchangeMeter()
        self.interval_s = interval_s
        self.limit_s = limit_s
        self.now = 0.0
        self.random = Random(1)
        self.finding = None
        self.changes = []

    def run(self, seconds, exchange_s=FAST_S, failing=0.0, jitter=0.0):
        end = self.now + seconds
        while self.now < end:
            took_s = exchange_s * self.random.uniform(1 - jitter, 1 + jitter)
            self.meter.record(self.now, self.now + took_s, self.random.random() < failing)
            self.now += max(took_s, self.interval_s)
            finding = self.meter.judge(self.limit_s)
            if bool(finding) != bool(self.finding):
                self.changes.append(bool(finding))
            self.finding = finding
        return self.finding


@pytest.mark.parametrize("interval_s", [0.2, 1, 6])
@pytest.mark.parametrize("exchange_s", [0.3, 4])
def test_a_slow_disk_is_found_until_it_is_fast_again(interval_s, exchange_s):
    disk = Disk(interval_s)
    assert disk.run(100) is None
    assert disk.run(200, exchange_s) == SlowDisk(pytest.approx(exchange_s), 0)
    assert disk.run(200) is None
    assert disk.changes == [True, False]


@pytest.mark.parametrize("trouble", [(1, 60), (40, 0.5), (40, 5), (300, FAST_S, 1.0)], ids=str)
def test_a_pause_a_short_slowdown_or_an_outage_is_not_found(trouble):
    for before_s in range(0, 70, 3):
        disk = Disk()
        disk.run(before_s)
        disk.run(*trouble)
        disk.run(200)
        assert disk.changes == []


def test_a_busy_processor_that_delays_half_of_the_exchanges_is_not_found():
    disk = Disk()
    for _ in range(300):
        disk.run(1, 0.9)
        disk.run(1)
    assert disk.changes == []


def test_delays_that_a_busy_processor_can_cause_are_not_found_with_the_shortest_timeout():
    assert Disk(0.05, 0.0125).run(200, 0.04) is None


def test_a_finding_is_steady_near_the_limit():
    disk = Disk()
    for factor in itertools.islice(itertools.cycle([1.15, 0.9]), 20):
        disk.run(180, factor * LIMIT_S, jitter=0.1)
    assert disk.changes == [True]


def test_a_finding_ends_if_the_disk_stays_just_within_the_limit():
    disk = Disk()
    assert disk.run(100, 1.1 * LIMIT_S)
    assert disk.run(700, 0.95 * LIMIT_S) is None


@pytest.mark.parametrize("failing", [0.1, 0.2, 0.6])
def test_frequent_failures_are_found_until_they_end(failing):
    disk = Disk()
    assert disk.run(3600, failing=failing).failed_percent == pytest.approx(100 * failing, rel=0.5)
    assert disk.run(400) is None
    assert disk.changes == [True, False]


def test_rare_failures_are_not_found():
    disk = Disk()
    disk.run(7200, failing=0.005)
    assert disk.changes == []


def read_cluster(size, quorum=DISK):
    source = "key_file: /etc/sundog/key\n" + build_nodes(size, quorum, timeout_s=10)
    return parse(source, name="cluster.yaml", types=resource.parameters(), files={})


def test_the_limit_depends_on_the_number_of_nodes():
    limits = [find_limit_s(read_cluster(size), "disk1") for size in (2, 3, 8, 9)]
    assert limits == [0.5, 0.25, 0.25, None]


def test_a_device_that_is_no_link_has_no_limit():
    assert find_limit_s(read_cluster(2, WITNESS), "w1") is None


def find_problems(findings, others=()):
    reports = {node: NodeReport(slow_disks={"disk1": finding}) for node, finding in findings.items()}
    evidence = Evidence(read_cluster(3), Ledger(format=formats.NEWEST), None, False, None, reports)
    return list(find_slow_disk_problems(evidence, others))


def test_one_problem_names_the_nodes_the_times_and_a_sufficient_timeout():
    (problem,) = find_problems({"n1": SlowDisk(0.3, 0), "n3": SlowDisk(0.48, 0)})
    assert problem.key == ("disk-link-slow", "disk1", "")
    assert all(part in problem.message for part in ("disk1", "n1, n3", "480 ms", "250 ms"))
    assert "timing.timeout to 24s" in problem.remedy


@pytest.mark.parametrize("finding", [SlowDisk(2.0, 0), SlowDisk(0.0, 20), SlowDisk(0.3, 20)], ids=str)
def test_no_timeout_is_advised_if_none_would_help(finding):
    (problem,) = find_problems({"n1": finding})
    assert "timing.timeout" not in problem.remedy


@pytest.mark.parametrize(
    ("failure", "count"),
    [
        (("vote-lost", "disk1", None), 0),
        (("vote-unreachable", "disk1", "n1"), 0),
        (("link-lost", "disk:disk1", "n1"), 0),
        (("vote-unreachable", "disk1", "n2"), 1),
        (("vote-lost", "disk2", None), 1),
    ],
    ids=str,
)
def test_a_disk_that_has_failed_is_not_slow_too(failure, count):
    assert len(find_problems({"n1": SlowDisk(0.3, 0)}, [Problem(*failure, "", "")])) == count


def test_a_report_carries_the_findings():
    report = NodeReport(slow_disks={"disk1": SlowDisk(0.3, 20)})
    plain = json.loads(json.dumps(write_report(report), default=dict))
    assert read_report(plain).slow_disks == report.slow_disks
