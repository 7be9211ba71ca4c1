"""The console says plainly what is wrong, and offers the next step: alarms, failed requests and the fleet's totals."""

import re

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import PHONE, open_window
from sundog.health.problem import Problem, overall_health
from sundog.health.problem_codes import PROBLEM_TYPES
from unit.console.console_server import serve

STATUS = healthy_status("shop", ["n1", "n2"], ["db"])
SUSPENSION = {"what": "db", "done": "suspended", "scope": {"node": "", "group": "db", "name": ""}}
MESSAGE = "the whole story; with clauses"
REMEDY = "run 'a command'"
STEPS = {"failure-recorded": {"action": "clear", "group": "db"}}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with fake_coordinator_at(tmp_path_factory.mktemp("shop") / "control", STATUS) as server:
        server.rights["alice"] = {"read": True, "manage": False, "configure": False, "groups": []}
        yield server


@pytest.fixture(scope="module")
def web1(tmp_path_factory):
    status = healthy_status("web1", ["web1"], ["app"])
    with fake_coordinator_at(tmp_path_factory.mktemp("web1") / "control", status) as server:
        yield server


@pytest.fixture(scope="module")
def console(shop, web1, tmp_path_factory):
    clusters = {"shop": [shop.server_address], "web1": [web1.server_address]}
    with serve(clusters, tmp_path_factory.mktemp("console")) as served:
        yield served


def status_with(*codes, **group):
    problems = [Problem(code, "db", "n1", MESSAGE, REMEDY, "db", next_step=STEPS.get(code)) for code in codes]
    return {
        **STATUS,
        "health": overall_health(problems),
        "problems": [problem.as_json(1767225600, 5) for problem in problems],
        "groups": {"db": {**STATUS["groups"]["db"], **group}},
    }


def test_every_alarm_has_a_headline_and_no_step_but_the_coordinators(window, shop):
    shop.show(status_with(*PROBLEM_TYPES))
    window.go("cluster/shop/overview")
    expect(window.main.locator(".pager")).to_contain_text(f"1–5 of {len(PROBLEM_TYPES)}")
    window.go("cluster/shop/groups/db")
    headlines = window.field("Problems").get_by_role("heading")
    expect(headlines).to_have_count(len(PROBLEM_TYPES))
    for sentence in set(headlines.all_inner_texts()) - {MESSAGE}:
        assert re.fullmatch(r"[^.;:(){}\n]+\.", sentence), sentence
    assert set(window.field("Problems").get_by_role("button").all_inner_texts()) == {"Show log", "Clear"}


def test_maintenance_has_one_banner(window, shop):
    shop.show({**status_with("maintenance"), "maintenance": [SUSPENSION]})
    window.go("cluster/shop/overview")
    expect(window.main.locator(".banner")).to_have_text([re.compile("db: suspended")])


def test_a_reader_can_only_look_and_a_problem_whose_cause_is_hidden_stands_alone(browser, console, shop):
    status = status_with("group-down", "failure-recorded")
    status["problems"][0]["caused_by"] = "a problem of another group"
    shop.show(status)
    with open_window(browser, console, "alice") as reader:
        reader.go("cluster/shop/overview")
        expect(reader.field("Problems").get_by_role("button")).to_have_text(["Show log"] * 2)


def test_an_alarm_leads_to_its_details_its_log_and_its_remedy(window, shop):
    log = {"node": "n1", "resource": "zone", "method": "start", "lines": ["no such file"]}
    shop.answers["method-logs"] = {"logs": [log], "missing": {}}
    status = status_with("group-down", "failure-recorded", "node-down", failures=[{"node": "n1"}])
    status["problems"][2]["code"] = "of-a-later-version"
    shop.show(status)
    window.go("cluster/shop/overview")
    expect(window.main.locator(".alarm h2").last).to_have_text(MESSAGE)
    expect(window.main.get_by_text(REMEDY).first).to_be_visible()
    window.button("Show log").first.click()
    expect(window.dialog).to_contain_text("no such file")
    window.confirm("Close")
    window.button("Clear").click()
    window.confirm("Clear")
    assert any((asked.get("request"), asked.get("group")) == ("clear", "db") for asked in shop.asked)


@pytest.mark.parametrize("epoch, cause", [(3, "failed"), (1, "stop-aborted"), (3, "retried")])
def test_a_move_that_ends_where_it_began_has_failed(window, shop, epoch, cause):
    shop.show(STATUS)
    window.go("cluster/shop/groups/db")
    expect(window.main.locator(".facts").first).to_contain_text("Last movefirst start")
    window.button("Move").click()
    window.confirm("Move")
    notice = window.field("Last action")
    expect(notice.get_by_role("alert")).to_have_count(0)
    shop.show(status_with(epoch=epoch, cause={"code": cause}, why="it went wrong"))
    expect(notice.get_by_role("alert")).to_contain_text("Failed: Moveit went wrong")
    expect(notice.locator(".good")).to_have_count(0)


def test_a_refused_move_cannot_be_confirmed(window, shop, monkeypatch):
    monkeypatch.setitem(shop.answers, "preview", {"preview": {"refusal": "n2 is drained"}})
    window.go("cluster/shop/groups")
    window.button("Move").click()
    window.dialog.get_by_role("combobox").select_option("n2")
    expect(window.dialog).to_contain_text("n2 is drained")
    expect(window.button("Move", window.dialog)).to_be_disabled()


def test_a_phone_has_room_for_the_alarms_and_keeps_the_focus_over_a_new_login(browser, console, shop):
    shop.show(status_with("group-down", "failure-recorded"))
    with open_window(browser, console, viewport=PHONE) as phone:
        phone.go("cluster/shop/overview")
        assert phone.main.locator(".alarm").first.bounding_box()["y"] < PHONE["height"] * 0.3
        assert phone.findings() == []
        phone.button("Clear").focus()
        phone.page.context.clear_cookies()
        phone.give_password()
        expect(phone.button("Clear")).to_be_focused()


def test_the_totals_count_a_dead_server(window, web1):
    web1.show(None)
    expect(window.main.locator(".figures")).to_contain_text("Nodes up2 / 3Groups online1 / 2")


def test_a_group_has_the_state_and_cause_of_its_service_and_old_knowledge_is_dated(window, shop):
    def show(*codes, **service):
        shop.show(status_with(*codes, why="a repaired failure", service={"since": "2026-01-01T12:00:00Z", **service}))

    window.go("cluster/shop/groups")
    row = window.row("db")
    show(state="unverified", label="verifying", reason="a change is being verified")
    expect(row.locator(".state.busy")).to_have_text("verifying")
    expect(row).to_contain_text("a change is being verified")

    known = {"state": "serving", "label": "online", "node": "n1", "time": "2026-01-15T12:00:00Z"}
    show("no-quorum", state="unknown", label="unknown", reason="no quorum", last_known=known)
    expect(row).to_contain_text("Last known state: online on n1 (2026-01-1")
    expect(row.locator(".state.good")).to_have_count(0)

    show("group-unhealthy", state="failed", label="unhealthy", reason="it completes no commit")
    window.go("cluster/shop/groups/db")
    expect(window.main.locator(".diagnosis")).to_contain_text("it completes no commit")

    shop.show(None)
    expect(window.main).to_contain_text(re.compile(r"Last known state: unhealthy on n1 \(\d{4}-"))
    expect(window.main.locator(".facts .state").first).to_have_text("unknown")
    shop.show(STATUS)
    expect(window.main.locator(".pill")).to_have_text("healthy")
