"""Tasks of the web API: a plan is confirmed once, by its creator, and is carried out with that user's identity."""

from concurrent.futures import ThreadPoolExecutor

import jsonschema
import pytest

from sundog.console.tasks.replies import TaskReply
from sundog.control.replies.schema import build_components, build_schema
from unit.console.console_server import serve, until
from unit.console.lost_site import RESTORE, lost_site_at

pytestmark = pytest.mark.slow

TASKS = "/api/v1/clusters/shop/tasks"
TAKEOVER = {"procedure": "site-takeover", "site": "west"}
LAST_ROUND = "2026-01-01 23:46:40 UTC"
NO_RIGHTS = {"read": False, "manage": False, "configure": False, "groups": []}


@pytest.fixture
def west(tmp_path_factory):
    with lost_site_at(tmp_path_factory.mktemp("west") / "control") as site:
        site.server.rights.update(reader={**NO_RIGHTS, "read": True}, dba={**NO_RIGHTS, "groups": ["db"]})
        yield site


@pytest.fixture
def console(west, tmp_path):
    with serve({"shop": [west.server.server_address]}, tmp_path) as served:
        yield served


@pytest.fixture
def ann(console):
    return console.browser("ann")


def settled(browser, task):
    def read():
        now = browser.get(f"{TASKS}/{task['id']}").json["task"]
        return now["state"] not in ("planning", "running") and now

    return until(read)


def plan(browser, request=TAKEOVER):
    return settled(browser, browser.post(TASKS, request).json["task"])


def confirm(browser, task):
    return browser.post(f"{TASKS}/{task['id']}/confirm")


def test_a_takeover_runs_once_as_its_user_and_outlives_the_login(west, console, ann):
    task = plan(ann)
    assert task["plan"]["lost_nodes"] == ["n1"] and LAST_ROUND in task["plan"]["rows"][0][-1]
    assert west.changes() == [] and ann.get(TASKS).json["tasks"] == []
    with ThreadPoolExecutor() as pool:
        assert {reply.status for reply in pool.map(confirm, [ann] * 4, [task] * 4)} == {200}
    console.end_sessions()
    until(lambda: west.server.status["groups"]["db"]["state"] == "starting")
    reader = console.browser("reader")
    assert [(one["user"], one["state"]) for one in reader.get(TASKS).json["tasks"]] == [("ann", "running")]
    assert console.browser("dba").get(TASKS).json["tasks"] == []
    west.finish_start()
    done = settled(reader, task)
    assert (done["state"], done["plan"]) == ("done", task["plan"])
    sent = [(one["op"], one["as_user"], one.get("lost")) for one in west.changes()]
    assert sent == [("quorum-force", "ann", ["n1"]), ("accept-loss", "ann", None)]
    schema = {**build_schema(TaskReply), "components": {"schemas": build_components([TaskReply], exact=True)}}
    jsonschema.validate({"ok": True, "task": done}, schema)
    until(lambda: [one["user"] for one in console.journal() if one.get("fields", {}).get("task")] == ["ann", "ann"])


def test_a_confirmation_does_not_cover_a_greater_loss(west, ann, monkeypatch):
    monkeypatch.setattr("sundog.procedures.site_takeover._RETRY_FOR_S", 0)
    task = plan(ann)
    west.row["loss"]["last_round"] = "2026-01-01T00:00:00Z"
    confirm(ann, task)
    assert settled(ann, task)["state"] == "failed"
    assert [one["op"] for one in west.changes()] == ["quorum-force"]


def test_a_second_plan_is_refused_during_the_first_and_after_it(west, console, ann):
    bob = console.browser("bob")
    first, second = plan(ann), plan(bob, {"procedure": "force-quorum"})
    assert confirm(bob, first).status == 404
    confirm(ann, first)
    assert confirm(bob, second).json["code"] == "task-running"
    until(lambda: west.server.status["groups"]["db"]["state"] == "starting")
    west.finish_start()
    settled(ann, first)
    assert confirm(bob, second).json["code"] == "plan-expired"
    assert len(west.changes()) == 2


def test_an_old_plan_and_a_blocked_switchover_cannot_be_confirmed(west, ann, monkeypatch):
    monkeypatch.setattr("sundog.console.tasks.task.PLAN_LIFETIME_S", 0)
    assert confirm(ann, plan(ann)).json["code"] == "plan-expired"
    west.row.update(action="blocked", reason="no pool")
    task = plan(ann, {**TAKEOVER, "procedure": "site-switchover"})
    assert "db: no pool" in task["plan"]["notes"] and confirm(ann, task).json["code"] == "site-blocked"
    assert west.changes() == []


def test_the_plan_to_move_the_votes_states_its_risk(west, ann):
    task = plan(ann, {**TAKEOVER, "procedure": "site-switchover", "move_votes": True})
    assert "The votes move to site west" in task["plan"]["risks"][0]


def test_a_confirmation_needs_the_right_of_the_user_and_of_the_token(west, console, ann):
    west.show_group(state="offline")
    secret = ann.post("/api/v1/tokens", {"name": "watch", "access": "read", "lifetime_s": 3600}).json["secret"]
    for client in (console.browser("reader"), console.browser("dba"), console.stranger(secret)):
        assert confirm(client, plan(client)).status == 403
    assert west.changes() == []


@pytest.mark.parametrize("last_restore, state", [(RESTORE["restore"], "done"), (None, "failed")])
def test_a_restore_needs_the_right_to_configure_and_follows_its_plan(west, console, ann, last_restore, state):
    west.finish_start()
    west.server.answers.update({"replica-restore": RESTORE, "replicas": {"replicas": [{"last_restore": last_restore}]}})
    request = {"procedure": "replica-restore", "group": "db", "name": RESTORE["dataset"], "node": "n2"}
    dba = console.browser("dba")
    assert confirm(dba, plan(dba, request)).status == 403
    task = plan(ann, request)
    assert LAST_ROUND in task["plan"]["notes"][0]
    confirm(ann, task)
    (sent,) = until(lambda: [one for one in west.server.asked if one.get("plan")])
    assert (sent["plan"], sent["as_user"]) == (RESTORE["plan"], "ann")
    west.finish_start()
    assert settled(ann, task)["state"] == state


def test_forced_quorum_names_the_confirmed_nodes(west, ann):
    task = plan(ann, {"procedure": "force-quorum"})
    confirm(ann, task)
    assert settled(ann, task)["state"] == "done" and [one["lost"] for one in west.changes()] == [["n1"]]


def test_the_administrator_of_a_group_restarts_it_and_learns_of_a_failure(west, console):
    west.finish_start()
    dba = console.browser("dba")
    task = plan(dba, {"procedure": "restart", "group": "db"})
    confirm(dba, task)
    until(west.changes)
    west.finish_start()
    assert settled(dba, task)["state"] == "done"
    west.server.answers["resource-restart"] = {
        "node": "n2",
        "resources": ["ip"],
        "result": "failed",
        "reason": "no link",
    }
    task = plan(dba, {"procedure": "restart", "group": "db", "resource": "ip"})
    confirm(dba, task)
    assert "no link" in settled(dba, task)["failure"]["error"]


def test_bad_requests_create_no_task(console, ann):
    for change in ({"procedure": "dance"}, {"site": None}, {"site": 3}, {"site": "w" * 999}, {"sight": "west"}):
        assert ann.post(TASKS, {**TAKEOVER, **change}).status == 400
    assert console.console.tasks == []
