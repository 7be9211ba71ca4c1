"""When monitord declares a resource unhealthy: properties that hold for any results, and examples."""

from hypothesis import given, settings
from hypothesis import strategies as some

from sundog.monitord.cpu_starvation import StarvationDetector
from sundog.monitord.health_state import (
    BAD,
    CONFIRM,
    GOOD,
    PROBE,
    SECONDARY,
    UNKNOWN,
    WAIT,
    HealthState,
    ProbeResult,
    SlowestCheck,
    next_health_state,
    slow_check_warning,
    update_slowest,
)

LOOKS = some.lists(
    some.builds(ProbeResult, some.sampled_from((GOOD, BAD, UNKNOWN)), starved=some.booleans()), max_size=20
)
quick = settings(max_examples=150, deadline=None)


def run_checks(looks: list[ProbeResult]) -> list[tuple[str, ProbeResult, HealthState]]:
    """Run checks as monitord does, giving the kind, the result and the following health state of each."""
    found = []
    now = HealthState()
    for look in looks:
        how = now.next_check or PROBE
        now = next_health_state(now, how, look)
        found.append((how, look, now))
    return found


@quick
@given(LOOKS)
def test_one_check_alone_makes_nothing_unhealthy(looks: list[ProbeResult]) -> None:
    before = HealthState()
    for how, look, now in run_checks(looks):
        if now.state == BAD != before.state:
            assert how in (CONFIRM, SECONDARY) and look.state == BAD
        before = now


@quick
@given(LOOKS)
def test_starved_check_never_counts_against_a_resource(looks: list[ProbeResult]) -> None:
    before = HealthState()
    for _, look, now in run_checks(looks):
        if look.starved and look.state != GOOD:
            assert now._replace(next_check=WAIT) == before._replace(next_check=WAIT)
        before = now


@quick
@given(some.lists(some.booleans(), max_size=30))
def test_load_makes_nothing_unhealthy_however_long_it_lasts(answers: list[bool]) -> None:
    """Checks time out sometimes or always, and the secondary check never finds a problem."""
    for how, _, now in run_checks([ProbeResult(GOOD if answer else UNKNOWN) for answer in answers]):
        assert now.state != BAD
        assert how != SECONDARY or now.unknown_count >= 3


@quick
@given(LOOKS)
def test_good_result_makes_a_resource_healthy_at_once(looks: list[ProbeResult]) -> None:
    for how, look, now in run_checks(looks):
        assert (
            how == SECONDARY or look.state != GOOD or (now.state, now.next_check, now.unknown_count) == (GOOD, WAIT, 0)
        )


def states(*answers: str) -> list[tuple[str, str]]:
    return [(how, now.state) for how, _, now in run_checks([ProbeResult(answer) for answer in answers])]


def test_bad_is_confirmed_at_once() -> None:
    assert states(GOOD, BAD, BAD) == [(PROBE, GOOD), (PROBE, GOOD), (CONFIRM, BAD)]
    assert states(GOOD, BAD, GOOD, BAD) == [(PROBE, GOOD), (PROBE, GOOD), (CONFIRM, GOOD), (PROBE, GOOD)]


def test_three_unknown_results_need_a_bad_secondary_check() -> None:
    assert states(UNKNOWN, UNKNOWN, UNKNOWN, BAD)[-1] == (SECONDARY, BAD)
    assert states(UNKNOWN, UNKNOWN, UNKNOWN, GOOD, UNKNOWN, BAD)[-3:] == [
        (SECONDARY, UNKNOWN),
        (PROBE, UNKNOWN),
        (SECONDARY, BAD),
    ]
    assert states(UNKNOWN, UNKNOWN, GOOD, UNKNOWN, UNKNOWN)[-1] == (PROBE, UNKNOWN)


def test_slowest_check_of_the_day_warns_before_checks_time_out() -> None:
    day = SlowestCheck(0.0)
    for now, took_s in ((10.0, 1.0), (20.0, 24.0), (30.0, 2.0)):
        day = update_slowest(day, now, took_s)
    assert "took 24.0 s today, and its timeout is 30 s" in slow_check_warning(day, 30.0)
    assert slow_check_warning(day, 60.0) == ""
    assert slow_check_warning(update_slowest(day, 90_000.0, 1.0), 30.0) == ""


def test_monitord_is_starved_when_its_timers_are_late() -> None:
    lateness = StarvationDetector()
    for second in range(30):
        lateness.record_delay(100.0 + second, 0.01)
    assert not lateness.was_starved(100.0, 130.0)  # an ordinary busy host
    lateness.record_delay(131.0, 2.0)
    assert lateness.was_starved(100.0, 131.0)
    assert lateness.was_starved(128.0, 131.0)
    assert not lateness.was_starved(130.9, 131.0)  # a short check cannot have been delayed for long
    assert not lateness.was_starved(131.5, 160.0)


def test_configured_number_of_tries_makes_a_resource_unhealthy() -> None:
    bad = ProbeResult(BAD, "refused")
    assert next_health_state(HealthState(GOOD), PROBE, bad, tries=1).state == BAD
    one = next_health_state(HealthState(GOOD), PROBE, bad, tries=3)
    two = next_health_state(one, CONFIRM, bad, tries=3)
    assert [(it.state, it.next_check) for it in (one, two)] == [(GOOD, CONFIRM)] * 2
    assert next_health_state(two, CONFIRM, ProbeResult(GOOD), tries=3).bad_count == 0
    assert next_health_state(two, CONFIRM, bad, tries=3).state == BAD
