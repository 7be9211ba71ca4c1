"""When monitord declares a resource unhealthy: properties that hold for any results, and examples."""

from hypothesis import given, settings
from hypothesis import strategies as some

from sundog.monitord.judge import (
    BAD,
    CONFIRM,
    GOOD,
    PROBE,
    SECOND,
    UNSURE,
    WAIT,
    Judgement,
    Look,
    Slowest,
    judged,
    nearly_late,
    slowest,
)
from sundog.monitord.lateness import Lateness

LOOKS = some.lists(some.builds(Look, some.sampled_from((GOOD, BAD, UNSURE)), starved=some.booleans()), max_size=20)
quick = settings(max_examples=150, deadline=None)


def course(looks: list[Look]) -> list[tuple[str, Look, Judgement]]:
    """Run checks as monitord does, giving the kind, the result and the following health state of each."""
    found = []
    now = Judgement()
    for look in looks:
        how = now.then or PROBE
        now = judged(now, how, look)
        found.append((how, look, now))
    return found


@quick
@given(LOOKS)
def test_nothing_is_called_ill_by_one_look_alone(looks: list[Look]) -> None:
    before = Judgement()
    for how, look, now in course(looks):
        if now.state == BAD != before.state:
            assert how in (CONFIRM, SECOND) and look.answer == BAD
        before = now


@quick
@given(LOOKS)
def test_what_a_starved_monitor_sees_speaks_against_nobody(looks: list[Look]) -> None:
    before = Judgement()
    for _, look, now in course(looks):
        if look.starved and look.answer != GOOD:
            assert now._replace(then=WAIT) == before._replace(then=WAIT)
        before = now


@quick
@given(some.lists(some.booleans(), max_size=30))
def test_load_makes_nothing_ill_however_long_it_lasts(answers: list[bool]) -> None:
    """Checks time out sometimes or always, and the secondary check never finds a problem."""
    for how, _, now in course([Look(GOOD if answer else UNSURE) for answer in answers]):
        assert now.state != BAD
        assert how != SECOND or now.unsure >= 3


@quick
@given(LOOKS)
def test_who_answers_is_well_at_once(looks: list[Look]) -> None:
    for how, look, now in course(looks):
        assert how == SECOND or look.answer != GOOD or (now.state, now.then, now.unsure) == (GOOD, WAIT, 0)


def states(*answers: str) -> list[tuple[str, str]]:
    return [(how, now.state) for how, _, now in course([Look(answer) for answer in answers])]


def test_bad_is_confirmed_at_once() -> None:
    assert states(GOOD, BAD, BAD) == [(PROBE, GOOD), (PROBE, GOOD), (CONFIRM, BAD)]
    assert states(GOOD, BAD, GOOD, BAD) == [(PROBE, GOOD), (PROBE, GOOD), (CONFIRM, GOOD), (PROBE, GOOD)]


def test_three_looks_that_cannot_tell_need_another_that_agrees() -> None:
    assert states(UNSURE, UNSURE, UNSURE, BAD)[-1] == (SECOND, BAD)
    assert states(UNSURE, UNSURE, UNSURE, GOOD, UNSURE, BAD)[-3:] == [(SECOND, UNSURE), (PROBE, UNSURE), (SECOND, BAD)]
    assert states(UNSURE, UNSURE, GOOD, UNSURE, UNSURE)[-1] == (PROBE, UNSURE)


def test_the_slowest_look_of_a_day_warns_before_looks_take_too_long() -> None:
    day = Slowest(0.0)
    for now, took_s in ((10.0, 1.0), (20.0, 24.0), (30.0, 2.0)):
        day = slowest(day, now, took_s)
    assert "took 24.0 s today, and its timeout is 30 s" in nearly_late(day, 30.0)
    assert nearly_late(day, 60.0) == ""
    assert nearly_late(slowest(day, 90_000.0, 1.0), 30.0) == ""


def test_a_monitor_is_starved_when_its_own_timers_are_late() -> None:
    lateness = Lateness()
    for second in range(30):
        lateness.late(100.0 + second, 0.01)
    assert not lateness.starved(100.0, 130.0)  # an ordinary busy host
    lateness.late(131.0, 2.0)
    assert lateness.starved(100.0, 131.0)
    assert lateness.starved(128.0, 131.0)
    assert not lateness.starved(130.9, 131.0)  # a short check cannot have been delayed for long
    assert not lateness.starved(131.5, 160.0)


def test_so_many_tries_in_a_row_make_it_ill() -> None:
    bad = Look(BAD, "refused")
    assert judged(Judgement(GOOD), PROBE, bad, tries=1).state == BAD
    one = judged(Judgement(GOOD), PROBE, bad, tries=3)
    two = judged(one, CONFIRM, bad, tries=3)
    assert [(it.state, it.then) for it in (one, two)] == [(GOOD, CONFIRM)] * 2
    assert judged(two, CONFIRM, Look(GOOD), tries=3).bad == 0
    assert judged(two, CONFIRM, bad, tries=3).state == BAD
