"""Which groups are suspended while pkg replaces a node's files, and which suspensions end afterwards."""

import pytest

from sundog.cli.parts import package_suspension
from sundog.control.client import Control
from sundog.solaris import smf
from unit.cli.test_commands import coordinator  # noqa: F401 (fixture)
from unit.coordinator import group

REASON = "upgrade-of-n2"


@pytest.fixture
def server(coordinator, monkeypatch, tmp_path):  # noqa: F811
    (tmp_path / "lock").write_text("4711\npkg\nn2\n20270101T000000Z\n\n")
    monkeypatch.setattr(package_suspension, "PKG_LOCK", tmp_path / "lock")
    monkeypatch.setattr(package_suspension, "REPLACING", tmp_path / "replacing")
    groups = {"web": group(), "db": group(owner="n2"), "mail": group(owner="n2")}
    coordinator.status.update(groups={**groups, "off": group(owner="n2", state="offline")})
    monkeypatch.setattr(package_suspension, "Control", lambda **options: Control(coordinator.path, **options))
    monkeypatch.setattr(smf, "current_milestone", lambda run: "all")
    return coordinator


def list_requests(server, *keys):
    return [tuple(request[key] for key in keys) for request in server.asked if request["op"] == "maintain"]


def test_only_this_nodes_groups_are_suspended_and_they_still_fail_over(server):
    assert package_suspension.main("suspend") == 0
    assert list_requests(server, "group", "reason", "fail_over") == [("db", REASON, True), ("mail", REASON, True)]
    assert package_suspension.REPLACING.read_text() == "4711"


def test_refusal_for_one_group_does_not_cost_the_others_their_suspension(server):
    server.on_request = lambda request: {"ok": False, "error": "moving"} if request["group"] == "db" else None
    assert package_suspension.main("suspend") == 0
    assert list_requests(server, "group") == [("db",), ("mail",)]


def test_shutdown_suspends_nothing_and_waits_for_no_pkg(server, monkeypatch):
    monkeypatch.setattr(smf, "current_milestone", lambda run: "none")
    assert (package_suspension.main("suspend"), list_requests(server)) == (1, [])
    assert not package_suspension.REPLACING.exists()


def test_host_without_a_coordinator_has_nothing_to_resume(tmp_path):
    assert not package_suspension.suspend_groups(Control(str(tmp_path / "control")))


def test_only_the_suspensions_of_this_nodes_upgrade_end_and_a_refusal_is_retried(server):
    reasons = {"db": REASON, "mail": "backup", "web": "upgrade-of-n1"}
    entries = [{"reason": text, "scope": {"node": "", "group": name, "name": ""}} for name, text in reasons.items()]
    server.status["maintenance"] = entries

    def refuse_once(request):
        if len(list_requests(server)) == 1:
            return {"ok": False, "error": "no leader"}
        del entries[0]
        return None

    server.on_request = refuse_once
    package_suspension.main("resume")
    assert list_requests(server, "request", "group", "which", "reason") == [("resume", "db", "reason", REASON)] * 2
