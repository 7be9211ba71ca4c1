"""How monitord confirms, dates and ends the finding that clients cannot work."""

import pytest

from sundog.control.operation_table import parse_request
from sundog.core.messages.check_result import from_request
from sundog.monitord.availability import Availability, next_availability
from sundog.monitord.health_state import BAD, GOOD, UNKNOWN, ProbeResult
from sundog.unavailability import Unavailability
from unit.monitord.test_scheduler import WELL, World, resource

NO_COMMIT = ProbeResult(GOOD, "read", warning="commits wait", unavailable=Unavailability("no-commit", "commits wait"))
FULL = ProbeResult(UNKNOWN, "full", warning="full", unavailable=Unavailability("no-connection", "full"))
REFUSED = ProbeResult(BAD, "connection refused")
SILENT = ProbeResult(UNKNOWN, "silent", timed_out=True)
findings = pytest.mark.parametrize("finding", [NO_COMMIT, FULL], ids=["good", "unknown"])


class ReportLog(list):
    """Takes the place of the scheduler's reports, and decodes each as the coordinator does."""

    def __init__(self, world):
        self.world = world

    def append(self, request):
        fields = parse_request(request)[1]
        self.world.results.append(from_request(fields))
        self.world.onset = self.world.now - fields["failing_s"]


class MonitoredServer(World):
    def __init__(self, type_name="postgresql", **settings):
        super().__init__(sql=resource(type_name, **{"start_wait_s": 30.0, **settings}))
        self.results = []
        self.watch.reports = ReportLog(self)

    def answer(self, result, seconds):
        """Return the confirmed finding after the server has given this result for some time."""
        self.answers["sql"] = result
        self.pass_s(seconds)
        return self.results[-1].unavailable


@findings
def test_lasting_finding_is_dated_from_the_last_pass_and_never_becomes_bad(finding):
    server = MonitoredServer()
    server.answer(WELL, 60)
    passed_at = server.looks[-1][0]
    assert server.answer(finding, 15) == finding.unavailable
    assert server.answer(finding, 600) == finding.unavailable
    assert server.onset == pytest.approx(passed_at, abs=0.01)
    assert server.answer(WELL, 2.5) is None
    assert BAD not in {one.state for one in server.results}


@findings
@pytest.mark.parametrize("tries, lasts_s", [(2, 4.9), (4, 14.9)])
def test_finding_that_ends_before_the_last_try_is_no_outage(finding, tries, lasts_s):
    server = MonitoredServer(tries=tries)
    for _ in range(20):
        server.answer(WELL, 32)
        server.answer(finding, lasts_s)
    assert any(one.warning for one in server.results)
    assert not any(one.unavailable for one in server.results)


@pytest.mark.parametrize("first, second", [(NO_COMMIT, REFUSED), (REFUSED, NO_COMMIT)], ids=["finding", "bad"])
def test_tries_with_different_symptoms_confirm_the_outage(first, second):
    evidence = next_availability(Availability(), first, 100.0, 2, 5.0)
    assert not next_availability(evidence, second, 100.1, 2, 5.0).confirmed
    assert not next_availability(evidence, second, 105.0, 3, 5.0).confirmed
    assert next_availability(evidence, second, 104.99, 2, 5.0).confirmed


def test_timeout_keeps_the_finding_and_another_reply_ends_it():
    server = MonitoredServer()
    server.answer(FULL, 60)
    assert server.answer(SILENT, 60)
    assert not server.answer(ProbeResult(UNKNOWN, "wrong password"), 10)


@findings
def test_starting_server_gets_its_start_wait(finding):
    server = MonitoredServer()
    server.answers["sql"] = finding
    server.pass_s(30)
    assert not any(one.state == GOOD or one.unavailable for one in server.results)
    assert server.answer(finding, 15)


def test_new_monitor_that_has_never_passed_causes_no_outage():
    server = MonitoredServer()
    server.answer(WELL, 60)
    server.resources["sql"]["params"] = {"port": "5433"}
    server.line()
    assert not server.answer(FULL, 120)


def test_no_report_looks_like_service_after_a_start_a_failure_or_a_new_coordinator():
    server = MonitoredServer(start_wait_s=0.0)
    server.answer(NO_COMMIT, 20)
    server.answer(REFUSED, 20)
    assert server.results[-1].state == BAD
    server.answer(NO_COMMIT, 20)
    server.line(first=True)
    assert server.answer(NO_COMMIT, 20)
    assert all(bool(one.unavailable) != (one.state == BAD) for one in server.results)


@pytest.mark.parametrize("settings", [{"tries": 20}, {"tries": 30, "retry_every_s": 10.0, "on_timeout": "confirm"}])
def test_errors_that_recovery_tolerates_become_an_outage(settings):
    server = MonitoredServer(**settings)
    server.answer(WELL, 60)
    assert not server.answer(REFUSED, 29)
    assert server.answer(REFUSED, 21) == ("failing", "connection refused")
    assert not server.answer(WELL, 10)
    assert BAD not in {one.state for one in server.results}


def test_silent_ping_target_is_no_outage():
    server = MonitoredServer("ping", tries=20)
    server.answer(WELL, 60)
    assert not server.answer(REFUSED, 60)


PROBED = {"start_wait_s": None, "params": {"probe": "/opt/probe"}}
PATIENT = {"tries": 30, "retry_every_s": 10.0}


@pytest.mark.parametrize(
    "type_name, settings, secondary, is_outage",
    [
        ("exec", PROBED, WELL, True),
        ("exec", {**PROBED, **PATIENT, "on_timeout": "warn"}, WELL, False),
        ("exec", {"start_wait_s": None}, WELL, False),
        ("floating-ip", {"start_wait_s": None}, SILENT, False),
        ("ocf", {"start_wait_s": None}, WELL, False),
        ("ocf", {"start_wait_s": None, **PATIENT, "on_timeout": "confirm"}, SILENT._replace(state=BAD), True),
        ("http", {}, WELL, False),
        ("http", {**PATIENT, "on_timeout": "retry"}, None, True),
        ("ping", {**PATIENT, "on_timeout": "retry"}, None, False),
    ],
)
def test_lasting_timeouts_are_an_outage_if_the_server_gives_no_answer(type_name, settings, secondary, is_outage):
    server = MonitoredServer(type_name, **settings)
    server.seconds["sql"] = secondary
    server.answer(WELL, 60)
    assert not server.answer(SILENT, 19)
    assert bool(server.answer(SILENT, 40)) == is_outage
    assert not server.answer(WELL, 10)
    assert BAD not in {one.state for one in server.results}


@pytest.mark.parametrize("type_name", ["memory", "swap", "descriptors", "pool"])
def test_tolerated_usage_is_no_outage(type_name):
    server = MonitoredServer(type_name, tries=20)
    server.answer(WELL, 60)
    assert not server.answer(ProbeResult(BAD, "91 % used"), 60)
