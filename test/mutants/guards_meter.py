"""The rules of the downtime meter without which a client's downtime could lie outside the bounds."""

from mutants.mutant import Mutant

_MODULE = "daemon/_downtime/metering"
_TESTS = "daemon/test_metering.py"
_APPLICATIONS = "daemon/_downtime/application_verdicts"
_JUDGED = "scenarios/test_application_states.py::test_zones_that_return_one_by_one_share_their_records"

MUTANTS = (
    Mutant(_APPLICATIONS, "users.get(stoppage.cause.resource, ()) if stoppage.cause.resource else", "", _JUDGED),
    Mutant(_MODULE, "now >= meter.stale_until and", "", f"{_TESTS}::test_results_from_before_a_stall_prove_nothing"),
    Mutant(
        _MODULE,
        "or _has_stalled(meter, now, silent_s, time_scale)",
        "",
        f"{_TESTS}::test_proof_is_not_extended_across_a_stall",
    ),
    Mutant(_MODULE, "and not runs", "", f"{_TESTS}::test_one_bad_result_interrupts_the_proof"),
    Mutant(_MODULE, "max(meter.edge_at, now - meter.lag_s)", "now", f"{_TESTS}::test_lag_before_a_stop_is_margin"),
    Mutant(
        _MODULE,
        "watched_until - lag_s",
        "watched_until",
        f"{_TESTS}::test_adopted_service_answers_for_the_time_since_it_was_last_watched",
    ),
    Mutant(
        _MODULE,
        "_add(meter, Evidence.UNSEEN, began_at - failed_at)",
        "meter",
        f"{_TESTS}::test_failure_that_an_earlier_outage_has_hidden_widens_the_upper_bound",
    ),
    Mutant(
        _MODULE,
        "run.last_at > stopped_at - meter.lag_s",
        "True",
        f"{_TESTS}::test_unconfirmed_bad_result_long_before_a_stop_proves_nothing",
    ),
    Mutant(
        _MODULE,
        "assessment.stopped - meter.started",
        "assessment.stopped",
        f"{_TESTS}::test_started_resource_is_not_stopped_whatever_an_older_poll_shows",
    ),
    Mutant(_MODULE, "now > meter.sampled_at + _POLL_S", "False", f"{_TESTS}::test_late_sample_proves_no_stop"),
    Mutant(
        _MODULE,
        "failed_at.append(now - lag_s)",
        "failed_at.append(now)",
        f"{_TESTS}::test_standing_failure_is_proven_with_a_lag",
    ),
    Mutant(_MODULE, "and check.is_running", "", f"{_TESTS}::test_failure_proves_nothing_while_its_check_does_not_run"),
    Mutant(_MODULE, "not has_stalled and", "", f"{_TESTS}::test_failure_proves_nothing_across_a_stall"),
    Mutant(
        _MODULE,
        "assessment.is_down and failed_at",
        "failed_at",
        f"{_TESTS}::test_bad_result_that_does_not_prolong_the_outage_proves_nothing",
    ),
)
