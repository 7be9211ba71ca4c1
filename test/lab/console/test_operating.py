"""A group's page, a drain and a failover, with a fake coordinator of this release or an earlier one."""

import re
import socket

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE, open_window
from sundog.control.operation_table import parse_request
from sundog.control.rights import Denied, Rights, check_permission, filter_reply
from unit.console.console_server import serve

NAMES = [f"app{number:02}" for number in range(40)]
STATUS = healthy_status("annex", ["n1", "n2"], NAMES)
ON_N1 = NAMES[::2]
DRAIN = {
    "what": "node n1",
    "done": "drained",
    "reason": "patch day",
    "by": "ann",
    "since": 1,
    "until": None,
    "scope": {"node": "n1", "group": "", "name": ""},
}
NOBODY_SILENT = {"silent": [], "digest": "none"}


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with fake_coordinator_at(tmp_path_factory.mktemp("annex") / "control", STATUS) as server:
        server.answers["silent-nodes"] = NOBODY_SILENT
        yield server


@pytest.fixture(scope="module")
def console(running, tmp_path_factory):
    with serve({"annex": [running.server_address]}, tmp_path_factory.mktemp("console")) as served:
        yield served


@pytest.fixture
def annex(running):
    yield running
    running.answers = {"silent-nodes": NOBODY_SILENT}
    running.show(STATUS)


def with_groups(changes, **fields):
    groups = {name: {**group, **changes.get(name, {})} for name, group in STATUS["groups"].items()}
    return {**STATUS, "groups": groups, **fields}


def assert_accessible(window):
    for size in (PHONE, DESKTOP):
        window.page.set_viewport_size(size)
        window.settle()
        assert window.findings() == []


def test_a_group_shows_its_resources_their_order_and_its_failed_start(window, annex):
    def resource(name, kind, needs, **settings):
        return {"resource": name, "type": kind, "needs": needs, "settings": settings, "state": "disabled"}

    annex.answers["resources"] = {
        "resources": [
            resource("data", "zpool", [], pool="tank"),
            resource("zone", "zone", ["data"], zone="web1"),
            resource("ip", "floating-ip", [], address="10.0.0.9/24"),
            resource("server", "exec", ["data", "zone", "ip"], program="/opt/app/bin/start"),
        ]
    }
    log = {"node": "n2", "resource": "server", "method": "start", "logged": "Jan  1 00:00:00", "file": "/var/x.log"}
    annex.answers["method-logs"] = {
        "logs": [{**log, "lines": ["<img src=x> cannot bind"], "result": 'Method "start" exited with status 1.'}],
        "missing": {"n3": "it is not in the cluster now"},
    }
    annex.show(with_groups({"app00": {"failures": [{"node": "n2", "reason": "status 1"}]}}))
    window.go("cluster/annex/groups/app00")
    expect(window.main.locator(".method-log")).to_contain_text("<img src=x> cannot bind")
    expect(window.main).to_contain_text("The log on n3 is not available")
    expect(window.row("data")).to_contain_text("pool tank")
    window.main.get_by_text("Start order").click()
    arrows = window.main.locator("[data-arrow]").evaluate_all("(all) => all.map((one) => one.dataset.arrow)")
    assert sorted(arrows) == ["data zone", "ip server", "zone server"]
    assert_accessible(window)


def test_a_failed_stop_says_that_its_log_is_missing(window, annex):
    annex.answers["method-logs"] = {"logs": [], "missing": {"n1": "it is not in the cluster now"}}
    annex.show(with_groups({"app02": {"state": "stop-failed"}}))
    window.go("cluster/annex/groups/app02")
    expect(window.main).to_contain_text("The log on n1 is not available")


def enforce_rights(annex, monkeypatch, user, rights):
    """Let the fake apply the coordinator's rules to this user. Return the set of the operations that it denies."""
    denied = set()
    answer = annex.answer

    def answer_within_rights(request, status):
        if request.get("as_user") != user:
            return answer(request, status)
        try:
            check_permission(user, rights, *parse_request(dict(request)))
        except Denied as error:
            denied.add(request["op"])
            return error.answer()
        return filter_reply(rights, request["op"], answer(request, status))

    monkeypatch.setitem(annex.rights, user, rights.plain())
    monkeypatch.setattr(annex, "answer", answer_within_rights)
    return denied


@pytest.fixture
def half_drained(annex):
    """Group app00 has failed on n1 and has left it. Group app02 is the last one there."""
    log = {"node": "n1", "resource": "data", "method": "start", "logged": "Jan  1 00:00:00", "file": "/var/x.log"}
    pool = {"resource": "data", "type": "zpool", "needs": [], "settings": {"pool": "tank"}, "state": "online"}
    blocked = {"group": "app02", "step": "blocked", "to": None, "code": "in-use", "reason": "bash (4711) is in /tank"}
    annex.answers.update(
        {
            "resources": {"resources": [{**pool, "group": "app00"}]},
            "method-logs": {"logs": [{**log, "lines": ["no such pool"], "result": "status 1"}], "missing": {}},
            "drain-status": {"groups": [blocked], "safe_to_switch_off": False, "hazards": []},
        }
    )
    moved = {name: {"owner": "n2"} for name in ON_N1 if name != "app02"}
    moved["app00"]["failures"] = [{"node": "n1", "reason": "status 1"}]
    annex.show(with_groups(moved, maintenance=[{**DRAIN, "groups_left": 1}]))
    return annex


def assert_explains_the_group(window):
    window.go("cluster/annex/groups/app00")
    expect(window.row("data").first).to_contain_text("pool tank")
    expect(window.main.locator(".method-log")).to_contain_text("no such pool")
    window.settle()


def test_a_reader_sees_a_group_and_a_drain_but_no_action(browser, console, half_drained, monkeypatch):
    denied = enforce_rights(half_drained, monkeypatch, "reader", Rights(read=True))
    actions = re.compile("^(Move|Drain|Resume|Suspend|Restart)")
    with open_window(browser, console, "reader") as window:
        assert_explains_the_group(window)
        expect(window.main.get_by_role("button", name=actions)).to_have_count(0)
        window.go("cluster/annex/hosts/n1")
        expect(window.main.locator(".verdict strong")).to_have_text("Do not switch n1 off yet")
        expect(window.row("app02")).to_contain_text("bash (4711)")
        expect(window.main.get_by_role("button", name=actions)).to_have_count(0)
    assert denied == set()


def test_a_group_administrator_sees_that_group_and_no_verdict_on_a_drain(browser, console, half_drained, monkeypatch):
    denied = enforce_rights(half_drained, monkeypatch, "alice", Rights(groups=frozenset({"app00"})))
    with open_window(browser, console, "alice") as window:
        assert_explains_the_group(window)
        assert denied == set()
        window.go("cluster/annex/groups/app02")
        expect(window.main).to_contain_text("You have no rights to group app02.")
        window.go("cluster/annex/overview")
        expect(window.page.locator("[data-host=n1]")).to_contain_text("draining")
        window.page.evaluate("""sessionStorage.setItem("drain annex n1", '{"since": 1, "names": ["app00"]}')""")
        window.go("cluster/annex/hosts/n1")
        expect(window.main.locator(".verdict strong")).to_have_text("It is not known whether n1 is safe to switch off.")
        expect(window.main.get_by_role("rowheader")).to_have_text(["app00"])
        expect(window.main).not_to_contain_text("groups have left")
        expect(window.main).not_to_contain_text("app02")
        expect(window.button("Resume")).to_have_count(0)
    assert denied == {"drain-status"}


def test_refused_queries_still_leave_a_group_page_and_never_a_safe_node(window, annex):
    moved = {name: {"owner": "n2", "failures": [{"node": "n1", "reason": "status 1"}]} for name in ON_N1}
    annex.show(with_groups(moved, maintenance=[DRAIN]))
    window.go("cluster/annex/groups/app00")
    expect(window.main).to_contain_text("failed on n1: status 1")
    window.go("cluster/annex/hosts/n1")
    expect(window.main.locator(".verdict strong")).to_have_text("It is not known whether n1 is safe to switch off.")


def test_no_group_waits_on_a_node_that_is_not_being_drained(window, annex):
    annex.answers["drain-status"] = {"groups": [], "safe_to_switch_off": False, "hazards": []}
    window.go("cluster/annex/hosts/n1")
    expect(window.main).to_contain_text("n1 is not being drained.")
    expect(window.row("app00")).to_contain_text("stays here")
    expect(window.main).not_to_contain_text(re.compile("waiting|have left"))


def test_a_drain_lists_every_group_and_is_not_drained_while_one_is_left(window, annex):
    last = ON_N1[-1]
    previews = [{"group": name, "to": "n2", "refusal": None, "obstacles": [], "away_s": 2} for name in ON_N1]
    previews[-1]["obstacles"] = ["bash (4711) is in /tank"]
    annex.answers.update({"preview-drain": {"previews": previews}, "maintain": {"text": ""}})
    window.go("cluster/annex/hosts")
    window.button("Drain", window.row("n1").first).click()
    window.dialog.get_by_label("Reason").fill("patch day")
    expect(window.dialog.get_by_role("rowheader")).to_have_text([last, *ON_N1[:-1]])
    annex.show(with_groups({}, maintenance=[DRAIN]))
    window.confirm("Drain")
    expect(window.main).to_contain_text("0 of 20 groups have left")

    blocked = {"group": last, "step": "blocked", "to": None, "code": "in-use", "reason": "bash (4711) is in /tank"}
    annex.answers["drain-status"] = {"groups": [blocked], "safe_to_switch_off": False, "hazards": []}
    annex.show(with_groups({name: {"owner": "n2"} for name in ON_N1[:-1]}, maintenance=[DRAIN]))
    window.page.reload()
    expect(window.main).to_contain_text("19 of 20 groups have left")
    expect(window.main.get_by_role("rowheader")).to_have_text([last, *ON_N1[:-1]])
    expect(window.main.locator(".verdict strong")).to_have_text("Do not switch n1 off yet")
    assert_accessible(window)
    for view in ("hosts", "overview"):
        window.go(f"cluster/annex/{view}")
        expect(window.main).to_contain_text("draining")
        expect(window.main).not_to_contain_text("drained")

    annex.answers["drain-status"] = {"groups": [], "safe_to_switch_off": True, "hazards": []}
    annex.show(with_groups({name: {"owner": "n2"} for name in ON_N1}, maintenance=[DRAIN]))
    expect(window.page.locator("[data-host=n1]")).to_contain_text("drained")
    window.main.get_by_role("link", name="Show progress").click()
    expect(window.main.locator(".verdict strong")).to_have_text("n1 is safe to switch off")


def test_a_silent_node_has_a_countdown_only_if_a_failover_will_come(window, annex):
    def fall_silent(outlook):
        row = {"node": "n2", "silent_s": 5, "expires_in_s": 900, "groups": {"app01": outlook, "app03": "suspended"}}
        annex.answers["silent-nodes"] = {"silent": [row], "digest": outlook}

    window.go("cluster/annex/overview")
    timer = window.main.get_by_role("timer")
    fall_silent("failover")
    expect(timer).to_have_text(re.compile(r"^n2 silent for \d+ s, failover in 8\d\d s$"))
    expect(window.page.locator("[data-host=n2] .host-head")).to_contain_text("silent")
    expect(window.chip("n2", "app01")).to_contain_text("unknown")
    expect(window.main.locator(".pill")).to_have_text("unknown")
    expect(window.page.locator(".slot:has([data-host=n2]) .good")).to_have_count(0)
    assert_accessible(window)
    fall_silent("fencing")
    expect(timer).to_have_text(re.compile(r"^n2 silent for \d+ s$"))
    expect(window.main.locator(".failover")).to_contain_text("only after n2 is fenced: app01")
    annex.answers["silent-nodes"] = NOBODY_SILENT
    annex.show(
        with_groups({"app01": {"state": "starting", "owner": "n1", "cause": {"code": "node-off", "node": "n2"}}})
    )
    expect(window.main.locator(".failover")).to_have_text(["Failover from n2 in progressStarts on n1: app01"])


def test_the_page_offers_a_listening_console_when_its_own_is_gone(browser, annex, tmp_path):
    annex.answers["node-addresses"] = {"addresses": {"n1": ["127.0.0.1"], "n2": ["127.0.0.2"], "n3": ["127.0.0.3"]}}
    with (
        serve({"annex": [annex.server_address]}, tmp_path) as own,
        socket.create_server(("127.0.0.2", own.port)),
        open_window(browser, own) as window,
    ):
        with window.page.expect_response("**/api/v1/consoles"):
            window.page.reload()
        window.go("cluster/annex/groups")
        own.server.should_exit = True
        offer = window.main.locator(".other-consoles a")
        expect(offer).to_have_text(["Open the console on n2"])
        expect(offer).to_have_attribute("href", f"https://127.0.0.2:{own.port}/#/cluster/annex/groups")
        assert_accessible(window)
