"""For a user who cannot read cluster.yaml, the coordinator does the work that their rights allow."""

import json

import pytest

from unit.cli.test_commands import coordinator, sundog  # noqa: F401 (fixtures)

FOUND = {
    "faults": 7,
    "trials": 7,
    "assumed_s": 5.0,
    "groups": [],
    "pairs": [],
    "two_owners": [],
    "untried": 3,
    "single_points": [{"fault": "n1 crashes", "groups": ["web"]}],
}


@pytest.fixture(autouse=True)
def unreadable(monkeypatch, tmp_path):
    for command in ("rehearse", "monitor"):
        monkeypatch.setattr(f"sundog.cli.{command}.ACTIVE_CONFIG", str(tmp_path / "out-of-reach.yaml"))


def test_the_coordinator_rehearses(coordinator, sundog):  # noqa: F811
    coordinator.answers["rehearse"] = {"rehearsal": FOUND}
    code, out, _ = sundog("rehearse", "--faults", "7")
    assert code == 1 and "n1 crashes: web" in out and coordinator.asked == [{"op": "rehearse", "faults": 7}]
    assert json.loads(sundog("rehearse", "--json")[1]) == {"ok": False, **FOUND}


@pytest.mark.parametrize("words", ["--seed 2", "--for 1m", "--directory old", "missing.yaml"])
def test_options_that_the_coordinator_cannot_honour_are_refused(coordinator, sundog, words):  # noqa: F811
    code, _, err = sundog("rehearse", *words.split())
    assert code == 2 and words.split()[0] in err and not coordinator.asked


def test_the_coordinator_tests_a_monitor_from_this_host(coordinator, sundog):  # noqa: F811
    coordinator.answers["monitor-test"] = {"state": "good", "said": "200", "warning": "", "took_s": 0.1}
    coordinator.status["groups"]["web"]["monitors"] = {"page": {}}
    assert sundog("monitor", "test", "web.page")[0] == 0
    assert coordinator.asked[-1] == {"op": "monitor-test", "group": "web", "monitor": "page", "node": "n2"}
