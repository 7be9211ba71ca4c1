"""The commands that suspend, drain and resume."""

import asyncio
import json
import threading
import time
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.control.audit_user_name import current_user_label
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.requests import EndMaintenance
from sundog.daemon import maintenance_expiry
from sundog.errors import NotPermitted
from unit.cli.test_commands import Sundog, coordinator, sundog  # noqa: F401  (fixtures)
from unit.coordinator import Coordinator, aborted_stop, group, status


def sent_requests(coordinator: Coordinator) -> Any:  # noqa: F811
    return next(one for one in coordinator.asked if one["op"] == "maintain")


def test_suspension_has_an_expiry_a_reason_and_an_author(coordinator: Coordinator, sundog: Sundog) -> None:  # noqa: F811
    code, out, err = sundog("suspend", "--for", "4h", "--reason", " new\tswitches ", "--fail-over", "--json")
    assert (code, json.loads(out)["ok"]) == (0, True), err
    one = sent_requests(coordinator)
    assert (one["request"], one["for_s"], one["reason"], one["fail_over"]) == ("suspend", 14400, "new switches", True)
    assert coordinator.by == current_user_label()


@pytest.mark.parametrize(
    "words, said",
    [
        (("suspend", "--reason", "x"), "--for"),
        (("suspend", "--for", "4h"), "--reason"),
        (("group", "suspend", "web", "--for", "4", "--reason", "x"), "--for"),
        (("group", "suspend", "web", "--for", "500d", "--reason", "x"), "from one second to one year"),
        (("node", "drain", "n1", "--reason", " "), "must not be empty"),
    ],
)
def test_missing_or_invalid_option_is_named(
    coordinator: Coordinator,  # noqa: F811
    sundog: Sundog,  # noqa: F811
    words: list[str],
    said: str,
) -> None:
    code, _, err = sundog(*words)
    assert code == 2 and said in err and not coordinator.asked


def test_draining_waits_until_the_node_is_empty(coordinator: Coordinator, sundog: Sundog) -> None:  # noqa: F811
    def moves(request: Any) -> None:
        coordinator.becomes(state="offline")
        threading.Timer(0.3, lambda: coordinator.becomes(state="online", owner="n2")).start()

    coordinator.on_request = moves
    code, out, err = sundog("node", "drain", "n1", "--reason", "patching")
    assert coordinator.status["groups"]["web"]["owner"] == "n2"
    assert code == 0 and out.startswith("n1 is empty, after "), err
    assert (sent_requests(coordinator)["node"], sent_requests(coordinator)["for_s"]) == ("n1", 0)


@pytest.mark.parametrize("is_known", [True, False])
def test_an_empty_node_is_not_called_safe_without_the_coordinator_saying_so(
    coordinator: Coordinator,  # noqa: F811
    sundog: Sundog,  # noqa: F811
    is_known: bool,
) -> None:
    hazard = {"code": "vote-needed", "message": "quorum needs n2", "remedy": "wait"}
    if is_known:
        coordinator.answers["drain-status"] = {"safe_to_switch_off": False, "hazards": [hazard]}
    code, out, _ = sundog("node", "drain", "n2", "--reason", "patching")
    assert code == 0 and ("do not switch n2 off: quorum needs n2" if is_known else "it is not known whether") in out
    reply = json.loads(sundog("node", "drain", "n2", "--reason", "patching", "--json")[1])
    assert reply["safe_to_switch_off"] is (False if is_known else None)


def test_drain_reports_the_groups_that_stay_and_why(
    coordinator: Coordinator,  # noqa: F811
    sundog: Sundog,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,  # noqa: F811
) -> None:
    monkeypatch.setattr("sundog.cli.parts.maintenance.QUIET_S", 0.1)
    coordinator.explained["candidates"] += [{"node": "n2", "verdict": "no pool tank"}]
    code, _, err = sundog("node", "drain", "n1", "--reason", "patching")
    assert (
        code == 1 and "these groups cannot move: web (n2: no pool tank)" in err and "sundog group offline GROUP" in err
    )


@pytest.mark.parametrize("what, said", [("group web", "it is suspended"), ("group mail", "it waits for a group")])
def test_drain_does_not_wait_for_a_group_that_is_not_allowed_to_move(
    coordinator: Coordinator,  # noqa: F811
    sundog: Sundog,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,
    what: str,
    said: str,
) -> None:
    monkeypatch.setattr("sundog.cli.parts.maintenance.QUIET_S", 0.0)
    coordinator.status = status(web=group(), db=group(**aborted_stop("a shell")))
    coordinator.status["maintenance"] = [
        {"what": what, "done": "suspended", "scope": {"node": "", "group": what.split()[1], "name": ""}}
    ]
    coordinator.explained["candidates"] += [{"node": "n2", "verdict": "fits"}]
    code, _, err = sundog("node", "drain", "n1", "--reason", "patching", "--timeout", "30s")
    assert code == 1 and f"web ({said}" in err


def test_status_shows_maintenance(coordinator: Coordinator, sundog: Sundog) -> None:  # noqa: F811
    coordinator.status = status(web=group())
    coordinator.status["maintenance"] = [
        {"what": "node n1", "done": "drained", "reason": "patching", "by": "ann on n1", "since": 1000, "until": None},
        {"what": "the cluster", "done": "suspended", "reason": "switches", "by": "bob", "since": 1000, "until": 2000},
    ]
    out = " ".join(sundog("status")[1].split())
    assert "node n1 is drained until it is resumed, since 1970-01-01" in out and "patching (ann on n1)" in out
    assert "the cluster is suspended until 1970-01-01" in out and ": switches (bob)" in out


def test_leader_ends_only_maintenance_that_has_expired_by_its_clock() -> None:
    asked: list[Any] = []

    async def request(what: Any) -> None:
        asked.append(what)
        raise NotPermitted("nobody leads", "wait")

    now = int(time.time())
    entries = {
        "node n1": MaintenanceRecord("a", "b", 1, now - 1),
        "group web": MaintenanceRecord("a", "b", 1, now - 2),
        "": MaintenanceRecord("a", "b", 1, now + 99),
        "node n2": MaintenanceRecord("a", "b", 1),
    }
    node = SimpleNamespace(ledger=Ledger(maintenance=entries), leader="n2")
    daemon: Any = SimpleNamespace(name="n1", node=node, request=request, start_task=asyncio.run)

    async def check_strays(group: str) -> str:
        asked.append(("check", group))
        return ""

    looks = maintenance_expiry.MaintenanceExpiry(daemon, check_strays)
    looks.end_expired()
    assert asked == []
    node.leader = "n1"
    looks.end_expired()
    assert asked == [
        ("check", ""),
        EndMaintenance(node="n1", expired_at=now - 1),
        ("check", "web"),
        EndMaintenance("web", expired_at=now - 2),
    ]
