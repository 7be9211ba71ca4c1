"""The rules by which a group counts as healthy after a change."""

import pytest

from sundog.daemon.config_changes.group_health_verdict import evaluate_group, is_healthy, unknown_checks
from unit.daemon.config_changes.test_impact import OLD, cluster

WEB = cluster(OLD.replace("/bin/app}}", "/bin/app}}, monitors: {port: {type: tcp, host: 10.0.0.9, port: 80}}")).groups[
    "web"
]
NEW = {"unverified": True}


def owner_status(state, said="", app="online", for_s=0.0, **more):
    return {
        "resources": {"app": app},
        "watch": {"app": {"state": "good", "said": "", "for_s": 0.0}},
        "monitors": {"port": {"state": state, "said": said, "for_s": for_s, **more}},
    }


@pytest.mark.parametrize(
    "status, online_s, has_started, expected",
    [
        (owner_status("good"), 0, True, "healthy"),
        (owner_status("good", app="offline*"), 0, True, "pending"),
        (owner_status("good", app="maintenance"), 0, True, "failed"),
        (owner_status("bad", "refused"), 0, True, "failed"),
        (owner_status("bad", "refused", acts=False), 0, True, "healthy"),
        (owner_status("waiting"), 5, True, "pending"),
        (owner_status("waiting", "no monitor runs"), 5, True, "unverified"),
        (owner_status("unknown", "it has yet to come up"), 29, True, "pending"),
        (owner_status("unknown", "it does not answer"), 600, True, "failed"),
        (owner_status("unknown", "refused", for_s=1, **NEW), 1, False, "pending"),
        (owner_status("unknown", "refused", for_s=11, **NEW), 11, False, "failed"),
        (owner_status("unknown", "refused", for_s=11, **NEW), 11, True, "pending"),
    ],
)
def test_group_is_pending_until_checks_are_conclusive(status, online_s, has_started, expected):
    found = evaluate_group(WEB, status, online_s, has_started, set())
    if found.failure:
        outcome = "failed"
    elif found.doubt:
        outcome = "unverified"
    else:
        outcome = "pending" if found.pending else "healthy"
    assert outcome == expected


def test_earlier_problems_are_not_blamed_on_change():
    unknown = owner_status("unknown", "it does not answer")
    found = evaluate_group(WEB, unknown, 600, True, unknown_checks(unknown))
    assert is_healthy(unknown) and found.doubt and not (found.failure or found.pending)
    assert not is_healthy(owner_status("bad")) and not is_healthy(owner_status("good", app="maintenance"))


@pytest.mark.parametrize("state", ["failed", "interrupted"])
@pytest.mark.parametrize("row", [("good",), ("unknown", "no answer"), ("waiting", "no monitor runs")])
def test_group_that_is_down_by_its_verdict_never_passes(state, row):
    status = {**owner_status(*row), "service": {"state": state, "reason": "app: refused"}}
    assert not is_healthy(status)
    assert evaluate_group(WEB, status, 5, True, unknown_checks(status)).pending == "app: refused"


@pytest.mark.parametrize(
    "code, online_s, waits", [("check-pending", 5, True), ("check-pending", 600, False), ("probation", 5, False)]
)
def test_check_that_was_unknown_before_is_awaited_while_the_verdict_awaits_it(code, online_s, waits):
    status = {**owner_status("unknown"), "service": {"state": "unverified", "code": code, "reason": "yet to pass"}}
    assert bool(evaluate_group(WEB, status, online_s, True, {"port"}).pending) is waits


@pytest.mark.parametrize("online_s", [5, 600])
@pytest.mark.parametrize(
    "state, code", [("unverified", "checks-not-running"), ("unverified", "part-suspended"), ("unknown", "no-leader")]
)
def test_good_results_are_no_health_without_the_verdict(state, code, online_s):
    status = {**owner_status("good"), "service": {"state": state, "code": code, "reason": "its reason"}}
    assert any(evaluate_group(WEB, status, online_s, True, set()))
