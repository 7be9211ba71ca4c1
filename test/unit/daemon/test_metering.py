"""Each rule of the downtime meter, on samples alone. Totals are (proven, presumed, margin, unseen) seconds."""

import copy

import pytest

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.messages.check_result import BAD, GOOD, CheckResult
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.daemon._downtime import metering
from sundog.daemon._downtime.metering import SERVICE_RECORD, Finding, Sample, State
from sundog.daemon.monitors.bad_results import BadRun
from sundog.incident._service_records import DOWN, RUNS, SERVES, STOPPED
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS

LAG_S = 6.0
STEP_S = 0.5

FAILURE = Cause(codes.RESOURCE_FAILED, resource="app")
CHANGE = Cause(codes.RESOURCES_CHANGING, resource="app")
APP = frozenset({"app"})
NO_RESULT = CheckEvidence("app")
PASSES = NO_RESULT._replace(result=CheckResult(GOOD, ""))
BAD_ONCE = PASSES._replace(was_last_bad=True)
CONFIRMED = NO_RESULT._replace(result=CheckResult(BAD, ""), is_confirmed_bad=True)


def evidence(check, *findings, **assessment):
    return {"assessment": ServiceAssessment(**assessment), "checks": [check], "findings": findings}


WELL = evidence(PASSES)
UNCHECKED = evidence(NO_RESULT)
STOPPING = evidence(NO_RESULT, Finding(SERVICE_STOPS), stoppage=CHANGE, stopped=APP)
CRASHED = evidence(NO_RESULT, Finding(SERVICE_DOWN), stoppage=FAILURE, stopped=APP)
BUSY = evidence(NO_RESULT, stoppage=Cause(codes.RESOURCES_CHANGING), stopped=frozenset({""}))
FAILED = evidence(CONFIRMED, Finding(SERVICE_DOWN, "app"), failures={"app": FAILURE})
FAILED_EARLIER = evidence(NO_RESULT, failures={"app": FAILURE})
WARMING_UP = evidence(NO_RESULT._replace(was_last_bad=True), Finding(SERVICE_WAITS, "app"), warming_up=APP)


def bad_results(good_at, first_at, last_at=None, **more):
    run = BadRun(good_at, True, first_at, last_at or first_at, (good_at, first_at))
    return {"app": run._replace(**more)}


class Service:
    """Feeds a meter. `records` has those that the last call has given."""

    def __init__(self, state, now=100.0, watched_until=None):
        self.meter = metering.begin(7, state, now, LAG_S, watched_until)
        self.records = []

    def at(self, now, seen, **more):
        sample = Sample(**{"now": now, "lag_s": LAG_S, "stopped_at": now, **seen, **more})
        self.meter, self.records = metering.advance(self.meter, sample)
        return self

    def until(self, end, seen, **more):
        records = []
        while self.meter.sampled_at < end:
            records += self.at(self.meter.sampled_at + STEP_S, seen, **more).records
        self.records = records
        return self

    @property
    def totals(self):
        return tuple(round(seconds, 2) for seconds in self.meter.total_s)

    @property
    def written(self):
        return [(record.code, record.figures.state) for record in self.records]


@pytest.fixture
def service():
    """A service that has been proven from 50 s until 100 s."""
    service = Service(State.ADOPTED, now=50.0)
    for now in range(50, 101, 2):
        service.at(now, WELL)
    return service


# ---- the proof


def test_advance_changes_neither_of_its_arguments(service):
    arguments = service.meter, Sample(100.5, LAG_S, stopped_at=100.5, **CRASHED)
    before = copy.deepcopy(arguments)
    assert metering.advance(*arguments) == metering.advance(*before)
    assert arguments == before


def test_steady_service_writes_nothing(service):
    assert (service.meter.state, service.records, service.totals) == (State.SERVING, [], (0, 0, 0, 0))


def test_extended_proof_equals_a_full_sample(service):
    assert metering.extend_proof(service.meter, 100.5, 0.0, 1.0) == service.at(100.5, WELL).meter


def test_proof_is_not_extended_in_doubt(service):
    assert metering.extend_proof(service.at(100.5, UNCHECKED).meter, 101, 0.0, 1.0) is None


@pytest.mark.parametrize(("now", "silent_s"), [(104, 0.0), (100.5, 4.0)])
def test_proof_is_not_extended_across_a_stall(service, now, silent_s):
    assert metering.extend_proof(service.meter, now, silent_s, 1.0) is None
    assert metering.extend_proof(service.meter, now, silent_s, time_scale=2.0) is not None


def test_results_from_before_a_stall_prove_nothing(service):
    assert service.at(110, WELL).at(110.5, WELL).meter.state is State.DOUBTED
    assert service.at(111, WELL).written == [(SERVICE_UP, SERVES)]
    assert service.totals == (0, 0, 0, 17)


def test_excused_check_need_not_pass(service):
    assert service.at(100.5, evidence(NO_RESULT, excused=APP)).meter.state is State.SERVING


def test_one_bad_result_interrupts_the_proof(service):
    assert service.at(100.5, evidence(BAD_ONCE), bad_runs=bad_results(96, 100.5)).meter.state is State.DOUBTED


@pytest.mark.parametrize(
    ("check", "runs"),
    [(BAD_ONCE, bad_results(95, 99, is_over=True)), (BAD_ONCE, bad_results(40, 45)), (PASSES, bad_results(95, 99))],
    ids=["over", "before the last outage", "late"],
)
def test_old_bad_results_do_not_interrupt_the_proof(service, check, runs):
    assert service.at(100.5, evidence(check), bad_runs=runs).meter.state is State.SERVING


def test_brief_doubt_is_not_written(service):
    assert service.at(100.5, UNCHECKED).at(101.5, WELL).records == []
    assert service.meter.state is State.SERVING


def test_longer_doubt_is_written_as_a_gap(service):
    (record,) = service.until(103, UNCHECKED).at(103.5, WELL).records
    assert (record.code, record.silent_s, record.figures.added_s) == (SERVICE_UP, 9.5, [0, 0, 0, 9.5])


def test_frequent_gaps_are_written_as_one_an_hour(service):
    for start in range(100, 250, 5):
        service.until(start + 3, UNCHECKED).until(start + 5, WELL)
    assert (service.meter.serial, service.meter.state) == (1 + 21, State.SERVING)
    assert service.at(3690, WELL).until(3700, WELL).records == []
    assert metering.extend_proof(service.meter._replace(sampled_at=3709.5), 3710, 0.0, 1.0) is None
    (record,) = service.until(3710, WELL).records
    assert (record.code, record.figures.added_s) == (SERVICE_UP, [0, 0, 0, 3703.5 - (205 - LAG_S)])


@pytest.mark.parametrize("groups", [1, 10, 200, 500])
def test_gaps_of_all_groups_fill_little_of_the_history_in_a_month(service, groups):
    for start in range(100, 30 * 86400, 1800):
        service.at(start, WELL, groups=groups).until(start + 3, WELL, groups=groups)
    assert service.meter.serial > 1 and (service.meter.serial - 1) * groups <= 7600


def test_unwritten_gap_leaves_the_next_outage_exact(service):
    for start in range(100, 250, 5):
        service.until(start + 3, UNCHECKED).until(start + 5, WELL)
    (record,) = service.until(300, WELL).at(300.5, CRASHED).records
    assert record.figures.added_s == [0, 0, 6.5, 0]


def test_adopted_service_answers_for_the_time_since_it_was_last_watched():
    (record,) = Service(State.ADOPTED, watched_until=90.0).at(100, WELL).records
    assert (record.figures.total_s, record.figures.age_s, record.silent_s) == ([0, 0, 0, 16], 10, 10)


# ---- findings


def test_finding_is_written_once_for_each_outage(service):
    assert service.until(103, FAILED).written == [(SERVICE_DOWN, DOWN)]
    assert service.until(105, WELL).until(107, FAILED).written == [(SERVICE_DOWN, DOWN)]


def test_one_bad_result_opens_no_outage_of_a_service_that_has_served(service):
    assert service.until(103, WARMING_UP).records == []
    assert Service(State.ADOPTED).at(100, WARMING_UP).records == []


def test_one_bad_result_opens_an_outage_of_a_service_that_has_not_served():
    assert Service(State.UNPROVEN).at(100, WARMING_UP).written == [(SERVICE_WAITS, DOWN)]
    has_failed = WARMING_UP["assessment"]._replace(failures={"app": FAILURE})
    assert Service(State.ADOPTED).at(100, WARMING_UP, assessment=has_failed).written == [(SERVICE_WAITS, DOWN)]


def test_planned_stop_is_written_only_as_the_first_finding(service):
    both = [Finding(SERVICE_DOWN, "app"), Finding(SERVICE_STOPS)]
    assert service.at(100.5, STOPPING, findings=both).written == [(SERVICE_DOWN, DOWN)]


@pytest.mark.parametrize(("waits_for", "count"), [("", 0), ("db", 1)])
def test_crash_is_written_unless_an_unplanned_failure_is(service, waits_for, count):
    service.at(100.5, FAILED, findings=[Finding(SERVICE_DOWN, "app", waits_for=waits_for)])
    assert len(service.at(101, CRASHED).records) == count


def test_failed_check_is_written_after_a_crash(service):
    assert service.at(100.5, CRASHED).at(101, FAILED).written == [(SERVICE_DOWN, DOWN)]


# ---- the beginning of an outage


def test_lag_before_a_stop_is_margin(service):
    assert service.at(100.5, STOPPING).written == [(SERVICE_STOPS, DOWN)]
    assert service.totals == (0, 0, 6.5, 0)


def test_time_before_a_stop_is_unseen_without_a_recent_proof(service):
    assert service.until(103, UNCHECKED).at(103.5, STOPPING).totals == (0, 0, 0, 9.5)


def test_stop_that_is_noticed_late_is_proven_from_its_date(service):
    (record,) = service.at(100.5, STOPPING, stopped_at=98.5).records
    assert (service.totals, record.silent_s) == ((2, 0, 4.5, 0), 2)


def test_failure_is_presumed_from_the_last_good_result_and_proven_from_the_first_bad_one(service):
    assert service.at(100.5, FAILED, bad_runs=bad_results(85, 90)).totals == (10.5, 5, 0, 0)


def test_failure_without_single_results_is_presumed_from_its_age(service):
    assert service.at(100.5, FAILED, failing_s=10.0).totals == (0, 10, 0, 0)


def test_reset_check_dates_the_outage_from_its_onset(service):
    assert service.at(100.5, FAILED, bad_runs=bad_results(92, 97, onset=(85, 90))).totals == (3.5, 12, 0, 0)


def test_bad_result_is_proven_until_a_stop_that_replaces_the_next_check(service):
    assert service.at(100.5, STOPPING, bad_runs=bad_results(92, 97)).totals == (3.5, 5, 0, 0)


def test_unconfirmed_bad_result_long_before_a_stop_proves_nothing(service):
    assert service.at(100.5, STOPPING, bad_runs=bad_results(85, 90)).totals == (0, 15.5, 0, 0)


def test_bad_result_after_the_stop_does_not_date_the_outage(service):
    assert service.at(100.5, STOPPING, stopped_at=99.5, bad_runs=bad_results(95, 100)).totals == (1, 0, 5.5, 0)


def test_stop_that_explains_the_first_bad_result_dates_the_outage(service):
    assert service.at(100.5, CRASHED, stop_began_at=99.0, bad_runs=bad_results(95, 100)).totals == (0.5, 1, 5, 0)


def test_suspension_is_no_downtime(service):
    assert service.at(100.5, FAILED, failing_s=30.0, resumed_s=2.0).totals == (0, 2, 4.5, 0)


def test_failure_that_an_earlier_outage_has_hidden_widens_the_upper_bound(service):
    service.until(102, STOPPING).until(104, WELL)
    (record,) = service.at(104.5, FAILED, failing_s=20.0).records
    assert (record.figures.added_s, record.silent_s) == ([0, 2, 0, 18], 2)


@pytest.mark.parametrize(
    ("seen", "failing_s"), [(FAILED, 7.0), (STOPPING, 20.0)], ids=["within the lag", "unconfirmed"]
)
def test_earlier_outage_hides_only_a_confirmed_failure_that_is_older_than_the_lag(service, seen, failing_s):
    service.until(102, STOPPING).until(104, WELL)
    (record,) = service.at(104.5, seen, failing_s=failing_s).records
    assert record.figures.added_s == [0, 2, 0, 0]


def test_failure_from_before_an_adoption_is_left_to_the_earlier_meter():
    assert Service(State.ADOPTED).at(100.5, FAILED, failing_s=20.0).totals == (0, 0.5, 0, 0)


# ---- during an outage


def test_stopped_resource_is_proven_until_the_sample_that_shows_its_start(service):
    assert service.until(103, STOPPING).until(104.5, BUSY).totals == (3, 0, 6.5, 0)
    assert service.meter.state is State.CHANGING


def test_resource_that_stops_again_proves_the_time_since_the_last_count(service):
    assert service.until(101, STOPPING).until(103, BUSY).at(103.5, STOPPING).totals == (3, 0, 6.5, 0)


@pytest.mark.parametrize(("now", "totals"), [(102.5, (0, 2, 6.5, 0)), (110.5, (0, 0, 6.5, 10))])
def test_late_sample_proves_no_stop(service, now, totals):
    assert service.at(100.5, STOPPING).at(now, STOPPING).totals == totals


def test_started_resource_is_not_stopped_whatever_an_older_poll_shows(service):
    service.meter = metering.note_method(service.at(100.5, STOPPING).meter, "app", has_started=True)
    assert service.until(103, STOPPING).totals == (0.5, 0, 6.5, 0)
    service.meter = metering.note_method(service.meter, "app", has_started=False)
    assert service.at(103.5, STOPPING).meter.state is State.INTERRUPTED


def test_start_before_the_outage_does_not_hide_a_crash(service):
    service.meter = metering.note_method(service.meter, "app", has_started=True)
    assert service.until(103, CRASHED).totals == (2.5, 0, 6.5, 0)


def test_bad_results_prove_the_time_up_to_the_last_one(service):
    service.at(100.5, STOPPING).until(104, WARMING_UP)
    assert service.at(104.5, WARMING_UP, bad_runs=bad_results(101, 102, 104)).totals == (3.5, 0, 6.5, 0)


def test_bad_result_that_does_not_prolong_the_outage_proves_nothing(service):
    service.at(100.5, STOPPING).until(102, UNCHECKED)
    assert service.at(102.5, evidence(BAD_ONCE), bad_runs=bad_results(101, 102.5)).totals == (0.5, 0, 6.5, 0)


def test_standing_failure_is_proven_with_a_lag(service):
    assert service.until(115, FAILED).totals == (8.5, 0, 6.5, 0)


def test_failure_proves_nothing_while_its_check_does_not_run(service):
    service.at(100.5, FAILED).until(115, FAILED, checks=[CONFIRMED._replace(is_running=False)])
    assert service.totals == (0, 0, 6.5, 0)


def test_failure_proves_nothing_across_a_stall(service):
    assert service.at(100.5, FAILED).at(110, FAILED).totals == (0, 0, 6.5, 0)


def test_time_until_an_awaited_check_passes_is_presumed(service):
    assert service.until(104, FAILED).at(104.5, WELL).totals == (0, 4, 6.5, 0)


def test_long_wait_for_a_check_without_results_is_unseen(service):
    assert service.at(100.5, FAILED).until(110, FAILED_EARLIER).at(110.5, WELL).totals == (0, 0, 6.5, 10)


def test_lag_of_a_standing_failure_is_no_gap_when_it_ends(service):
    assert service.until(115, FAILED).at(115.5, WELL).totals == (8.5, 6.5, 6.5, 0)


def test_lag_of_a_standing_failure_is_no_gap_when_its_resource_stops(service):
    stopped = FAILED["assessment"]._replace(stoppage=FAILURE, stopped=APP)
    assert service.until(115, FAILED).at(115.5, FAILED, assessment=stopped).totals == (14.5, 0.5, 6.5, 0)


def test_lasting_outage_is_written_whenever_it_has_grown_by_20_s_and_a_tenth(service):
    records = service.at(100.5, STOPPING).until(400, STOPPING).records
    assert {record.code for record in records} == {SERVICE_RECORD}
    assert [record.figures.added_s[0] for record in records] == [20.5] * 9 + [21, 23, 25.5, 28.5]


def test_long_first_start_writes_nothing():
    assert Service(State.INTERRUPTED).until(150, STOPPING, findings=(), stopped_at=None, is_idle=True).records == []


def test_stop_of_the_last_resource_is_written_once_and_stays_proven(service):
    assert service.at(100.5, STOPPING).until(103, BUSY, is_idle=True).written == [(SERVICE_RECORD, STOPPED)]
    assert service.totals == (2.5, 0, 6.5, 0)


# ---- the end of an outage


def test_outage_ends_with_the_start_and_the_wait_for_the_first_pass_is_margin(service):
    assert service.until(102, STOPPING).until(103, UNCHECKED).meter.state is State.RETURNING
    (record,) = service.at(103.5, WELL).records
    assert (record.code, record.silent_s) == (SERVICE_UP, 1)
    assert tuple(record.figures) == (7, 3, SERVES, [2, 0, 7.5, 0], [2, 0, 1, 0], 53.5, 1, 0)


def test_end_is_written_without_proof_if_the_checks_are_overdue(service):
    assert service.until(102, STOPPING).until(104, UNCHECKED).records == []
    assert service.at(104.5, UNCHECKED).written == [(SERVICE_UP, RUNS)]
    assert service.until(110, UNCHECKED).at(110.5, WELL).written == [(SERVICE_UP, SERVES)]
    assert service.totals == (2, 0, 6.5, 8)


def test_stop_before_the_first_pass_is_another_outage(service):
    service.until(102, STOPPING).until(103, UNCHECKED)
    assert service.at(103.5, STOPPING).written == [(SERVICE_UP, RUNS), (SERVICE_STOPS, DOWN)]
    assert service.totals == (2, 0, 7.5, 0)


def test_bad_first_result_continues_the_outage(service):
    service.until(102, STOPPING).until(103, UNCHECKED)
    assert service.until(110, WARMING_UP).written == [(SERVICE_WAITS, DOWN)]


@pytest.mark.parametrize("seen", [WELL, UNCHECKED])
def test_start_does_not_end_before_the_service_has_run(seen):
    service = Service(State.INTERRUPTED).until(105, seen, stopped_at=None)
    assert service.records == service.at(105.5, BUSY, stopped_at=None).records == []


def test_end_names_a_failed_check_that_no_longer_exists(service):
    (record,) = service.at(100.5, FAILED).at(101, WELL, checks=[PASSES._replace(monitor="page")]).records
    assert record.passed_checks == {"app", "page"}


# ---- a reset of the host


@pytest.mark.parametrize(("seen", "state"), [(WELL, SERVES), (FAILED, DOWN)])
def test_reset_is_announced_once_just_before_it(service, seen, state):
    (record,) = service.at(100.5, seen).until(105, seen, reset_at=104.0).records
    assert (record.code, record.figures.state, record.figures.reset_in_s) == (SERVICE_RECORD, state, 1)


def test_reset_is_not_announced_without_a_proof_or_a_finding(service):
    assert service.until(105, UNCHECKED, reset_at=104.0).records == []


def test_reset_that_is_past_is_not_announced(service):
    assert service.at(100.5, WELL, reset_at=100.0).records == []
