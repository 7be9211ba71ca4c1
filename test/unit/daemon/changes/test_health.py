"""The rules by which a group counts as healthy after a change."""

import pytest

from sundog.daemon.changes.health import evaluate_group, is_healthy, unknown_checks
from unit.daemon.changes.test_impact import OLD, cluster

WEB = cluster(OLD.replace("/bin/app}}", "/bin/app}}, monitors: {port: {type: tcp, host: 10.0.0.9, port: 80}}")).groups[
    "web"
]
NEW = {"unverified": True}


def seen(state, said="", app="online", for_s=0.0, **more):
    return {
        "resources": {"app": app},
        "watch": {"app": {"state": "good", "said": "", "for_s": 0.0}},
        "monitors": {"port": {"state": state, "said": said, "for_s": for_s, **more}},
    }


@pytest.mark.parametrize(
    "status, online_s, has_started, expected",
    [
        (seen("good"), 0, True, "healthy"),
        (seen("good", app="offline*"), 0, True, "pending"),
        (seen("good", app="maintenance"), 0, True, "failed"),
        (seen("bad", "refused"), 0, True, "failed"),
        (seen("bad", "refused", acts=False), 0, True, "healthy"),
        (seen("waiting"), 5, True, "pending"),
        (seen("waiting", "no monitor runs"), 5, True, "healthy"),
        (seen("unknown", "it has yet to come up"), 29, True, "pending"),
        (seen("unknown", "it does not answer"), 600, True, "failed"),
        (seen("unknown", "refused", for_s=1, **NEW), 1, False, "pending"),
        (seen("unknown", "refused", for_s=11, **NEW), 11, False, "failed"),
        (seen("unknown", "refused", for_s=11, **NEW), 11, True, "pending"),
    ],
)
def test_a_verdict_waits_for_evidence(status, online_s, has_started, expected):
    found = evaluate_group(WEB, status, online_s, has_started, set())
    if found.failure:
        outcome = "failed"
    else:
        outcome = "pending" if found.pending else "healthy"
    assert outcome == expected


def test_what_was_wrong_before_is_not_blamed_on_the_change():
    unknown = seen("unknown", "it does not answer")
    assert is_healthy(unknown) and not any(evaluate_group(WEB, unknown, 600, True, unknown_checks(unknown)))
    assert not is_healthy(seen("bad")) and not is_healthy(seen("good", app="maintenance"))
