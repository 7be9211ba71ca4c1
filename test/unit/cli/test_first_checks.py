"""Ctrl-C and the loss of the coordinator, while a command waits for the first checks of a group that has started."""

import json
import os

import pytest

from sundog import runtime
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.coordinator import group, status

VERIFYING = {"state": "unverified", "label": "verifying", "code": "check-pending", "reason": "db has yet to pass"}


@pytest.fixture(autouse=True)
def moves_at_once(coordinator):  # noqa: F811
    def move(request):
        coordinator.status["groups"][request["group"]].update(owner="n2", epoch=5, service=VERIFYING)

    coordinator.status = status(web=group(), mail=group())
    coordinator.on_request = move


def interrupt(seconds):
    raise KeyboardInterrupt


def test_interrupted_balance_begins_no_further_switchover(coordinator, sundog, monkeypatch):  # noqa: F811
    moves = [{"group": name, "with": [], "from": "n1", "to": "n2", "why": "load"} for name in ("web", "mail")]
    coordinator.answers["balance"] = {"balance": {"moves": moves, "before": {}, "after": {}}}
    monkeypatch.setattr(runtime.current(), "sleep", interrupt)
    code, _, _ = sundog("balance", "--yes", "--json")
    assert [request["group"] for request in coordinator.asked if request["op"] == "request"] == ["web"]
    assert code == 1


@pytest.mark.parametrize("event", ["interrupt", "lost coordinator"])
def test_completed_move_still_succeeds(coordinator, sundog, monkeypatch, event):  # noqa: F811
    def lose_coordinator(seconds):
        os.unlink(coordinator.path)

    monkeypatch.setattr(runtime.current(), "sleep", interrupt if event == "interrupt" else lose_coordinator)
    code, out, _ = sundog("group", "move", "web", "--json")
    assert (code, json.loads(out).get("owner")) == (0, "n2")
