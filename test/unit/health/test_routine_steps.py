"""A problem that one routine action ends names that action, and the console has a dialog for it."""

import pytest

from sundog.console.pages import HERE
from sundog.health.next_steps import choose_routine_step
from sundog.health.problem import Problem


@pytest.mark.parametrize(
    ("code", "step"),
    [
        ("cluster-stopped", {"action": "start-cluster"}),
        ("group-needs-start", {"action": "online", "group": "db"}),
        ("drill-overdue", {"action": "drill", "group": "db", "node": "n2"}),
        ("alert-channel-failed", {"action": "alert-test", "alert": "subject"}),
        ("maintenance", {"action": "end-maintenance", "what": "subject"}),
    ],
)
def test_a_routine_step_has_the_fields_of_its_dialog(code, step):
    assert choose_routine_step(Problem(code, "subject", "n2", "", "", "db")) == step
    assert f'"{step["action"]}":' in (HERE / "static/actions/next-step.js").read_text(encoding="utf-8")


def test_there_is_no_step_without_its_object():
    assert choose_routine_step(Problem("fence-device-failed", "ipmi", None, "", "")) is None
