"""An unexpected exception is logged, and is a problem for a while."""

import pytest

from sundog.daemon.health_reports.exception_guard import HEALTH, HISTORY, InternalErrors
from sundog.errors import SundogError


def test_recurring_exception_is_logged_once_a_minute_and_its_problem_expires():
    now = 0
    logged = []
    defects = InternalErrors("n1", lambda: now, logged.append)
    for now in range(100):
        with defects.suppress(HEALTH):
            raise KeyError(now)
    assert len(logged) == 2 and "Traceback" in logged[0] and "KeyError: 0" in logged[0]
    assert [one.key for one in defects.problems()] == [("health-failed", "sundogd", "n1")]
    now += 15
    assert defects.problems() == []


def test_refusal_passes_through_and_unexpected_exception_becomes_refusal():
    defects = InternalErrors("n1", lambda: 0.0, lambda text: None)
    with pytest.raises(SundogError, match="no history yet"), defects.convert(HISTORY):
        raise SundogError("no history yet")
    assert defects.problems() == []
    with pytest.raises(SundogError, match="KeyError"), defects.convert(HISTORY):
        raise KeyError("clock")
    assert [one.code for one in defects.problems()] == ["history-failed"]
