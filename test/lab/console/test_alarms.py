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
REMEDY = "repair it"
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
    buttons = set(window.field("Problems").get_by_role("button").all_inner_texts())
    assert buttons == {"Show log", "Clear: db", "Restore", "Discard"}


def test_a_banner_names_its_buttons_and_views_in_place_of_commands(window, shop):
    remedy = "it's on n1's disk: run 'zlogin db svcs -xv', see 'sundog explain db', then run 'sundog group clear db'"
    step = STEPS["failure-recorded"]
    problem = Problem("group-down", "db", None, "group db is offline: a: b", remedy, "db", next_step=step)
    commands = [{"action": "clear", "command": "sundog group clear db"}]
    shop.show({**STATUS, "health": "critical", "problems": [{**problem.as_json(1, 1), "commands": commands}]})
    window.go("cluster/shop/overview")
    expect(window.main.locator(".diagnosis")).to_have_text("a: b")
    line = window.main.locator(".remedy")
    expect(line).to_have_text("What to do: it's on n1's disk: run zlogin db svcs -xvCopy, see Group db, then run Clear")
    line.get_by_role("link").click()
    expect(window.row("zone")).to_have_count(1)


def test_the_dialog_that_moves_the_votes_has_the_name_of_its_button(window, shop):
    step = {"action": "move-votes", "site": "west"}
    problem = Problem("wan-dependent", "west", None, MESSAGE, REMEDY, next_step=step)
    shop.show({**STATUS, "health": "degraded", "problems": [problem.as_json(1, 1)]})
    window.go("cluster/shop/overview")
    window.button("Move the votes to west").click()
    expect(window.dialog.get_by_role("heading")).to_have_text("Move the votes to west")


def test_an_unhealthy_group_has_its_actions_in_its_banner(window, shop):
    shop.show(status_with("group-unhealthy"))
    window.go("cluster/shop/overview")
    window.button("More actions for Group db").click()
    expect(window.page.get_by_role("menuitem")).to_contain_text(["Move", "Restart", "Take offline"])


def test_similar_banners_fold_and_a_split_brain_is_critical_until_its_data_is_dealt_with(window, shop, monkeypatch):
    run = {"group": "db", "nodes": ["n1", "n2"]}
    incident = {"id": "1", "headline": "db ran twice", "began": "2026-01-01T00:00:00Z", "groups": [], "double_run": run}
    monkeypatch.setitem(shop.answers, "incidents", {"incidents": [incident]})
    kept = [Problem("replica-kept-data", "db", node, MESSAGE, REMEDY, "db").as_json(1, 1) for node in ("n1", "n2")]
    shop.show({**STATUS, "health": "degraded", "problems": kept})
    window.go("cluster/shop/overview")
    expect(window.main.locator(".banner:visible")).to_contain_text(["db ran twice", "1 more of this kind: db@n2"])
    expect(window.main.locator(".banner:visible")).to_have_count(2)
    expect(window.page.locator(".pill")).to_have_text("critical")
    shop.show(STATUS)
    expect(window.page.locator(".pill")).to_have_text("healthy")
    expect(window.main.locator(".banner")).to_have_count(0)


def test_dangerous_operations_have_a_heading_and_a_sign_of_their_own(window, shop):
    shop.show(STATUS)
    window.go("cluster/shop/operations")
    dangerous = window.main.locator(".card", has_text="Dangerous operations").get_by_role("button")
    expect(dangerous).to_have_text(["Stop the cluster", "Force quorum"])
    has_sign = "(button) => getComputedStyle(button, '::before').clipPath !== 'none'"
    assert [window.button(name).evaluate(has_sign) for name in ("Force quorum", "Preflight")] == [True, False]


def test_a_node_shows_its_load_memory_and_disk_space(window, shop, monkeypatch):
    sizes = {"memory_bytes": 64 << 30, "memory_available_bytes": 40 << 30, "disk_bytes": 100 << 30}
    usage = {"cpus": 8, "load": [1.5, 1, 1], "disk_available_bytes": 2 << 30, **sizes}
    monkeypatch.setitem(shop.answers, "node-usage", {"usage": {"n1": usage}})
    shop.show(STATUS)
    window.go("cluster/shop/hosts")
    gauges = window.main.locator(".gauge")
    expect(gauges).to_have_text(["1.50 on 8 CPUs", "40 GiB of 64 GiB free", "2.0 GiB of 100 GiB free"])
    expect(gauges.locator(".state.warn")).to_have_count(1)


def test_maintenance_has_one_banner(window, shop):
    status = status_with("no-standby", "maintenance")
    status["problems"][0]["caused_by"] = status["problems"][1]["id"]
    shop.show({**status, "maintenance": [SUSPENSION]})
    window.go("cluster/shop/overview")
    expect(window.main.locator(".banner")).to_have_text([re.compile("db: suspended.*Related problems: 1")])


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


def test_an_aborted_stop_is_shown_as_past(window, shop):
    shop.show(status_with(cause={"code": "stop-aborted"}, why="stop aborted: it was changed with zonecfg"))
    for place in ("groups", "groups/db"):
        window.go(f"cluster/shop/{place}")
        expect(window.main).to_contain_text("its last stop was aborted")
        expect(window.main).not_to_contain_text("zonecfg")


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
