"""The console explains failures, keeps the user's input, and never interprets text as markup."""

import re

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import open_window
from sundog.health.problem import Problem, overall_health
from sundog.messages import msg
from sundog.replication.duties import FullCopyProgress
from sunlab.demo.shop import PARTS
from unit.console.console_server import serve, until
from unit.replica_statuses import KEPT, WITH_KEPT_DATA, replica

MARKUP = "<img src=x>"
STATUS = healthy_status("annex", ["n1", "n2"], [MARKUP, "constructor"])


@pytest.fixture(scope="module")
def annex(tmp_path_factory):
    with fake_coordinator_at(tmp_path_factory.mktemp("annex") / "control", STATUS) as server:
        yield server


@pytest.fixture(scope="module")
def console(annex, tmp_path_factory):
    folder = tmp_path_factory.mktemp("console")
    with serve({"annex": [annex.server_address], "remote": [folder / "nobody"]}, folder) as served:
        yield served


def asked(annex, op):
    return [request for request in annex.asked if request["op"] == op]


def test_a_name_with_markup_stays_text_in_the_page_the_command_and_the_request(window, annex):
    window.go("cluster/annex/overview")
    window.chip("n1", MARKUP).drag_to(window.page.locator("[data-host=n2]"))
    expect(window.dialog).to_contain_text(f"sundog group move '{MARKUP}' --node n2")
    window.confirm("Move")
    assert [(one["group"], one["node"]) for one in asked(annex, "request")] == [(MARKUP, "n2")]
    window.chip("n1", MARKUP).click()
    expect(window.main.locator("h2").first).to_have_text(MARKUP)
    expect(window.page.locator("img[src=x]")).to_have_count(0)
    # Check that axe would have reported the markup if it had become an element.
    window.main.evaluate("(main) => main.append(new Image(9, 9))")
    assert "image-alt" in "".join(window.findings())


def test_ten_thousand_events_come_in_pages(window, annex):
    annex.entries = [
        {
            "time": "2026-01-01T00:00:00Z",
            "severity": "error",
            "code": "NOTE",
            "group": "",
            "host": "n1",
            "text": f"{MARKUP} {number}",
            "remedy": "see `svcs -x`",
        }
        for number in range(10_000)
    ]
    window.go("cluster/annex/events")
    window.button("Load older events").click()
    expect(window.main).to_contain_text("1–100 of 10000")
    window.button("Next").click()
    expect(window.main.locator("tbody tr").first).to_contain_text(f"{MARKUP} 9899")
    expect(window.main.locator("tbody tr")).to_have_count(100)
    annex.entries = []


def test_events_are_translated_and_searched_as_shown(window, annex):
    common = {"time": "2026-01-01T00:00:00Z", "severity": "notice", "group": "web", "host": "n1"}
    reason = msg("an operator drained {node}: {detail}", node="n1", detail=f"{MARKUP}; first start")
    text = msg(
        "group {group} moves from {owner} to {target}: {reason}", group="web", owner="n1", target="n2", reason=reason
    )
    annex.entries = [
        {**common, "code": "MOVE", "text": text},
        {**common, "code": "GROUP-WELL", "text": "group web is healthy again on n2"},
    ]
    window.go("cluster/annex/events")
    window.prefer("ja")
    rows = window.main.locator("tbody tr")
    expect(rows).to_have_count(2)
    window.main.get_by_role("searchbox").fill("退避")
    window.page.keyboard.press("Enter")
    expect(rows).to_have_count(1)
    expect(rows).to_contain_text(f"n1 から n2 へ移動します: オペレータが n1 を退避しました: {MARKUP}; first start")
    assert all("text" not in request for request in asked(annex, "journal"))
    window.prefer("en")
    annex.entries = []


def test_a_form_and_a_draft_outlive_the_session(window, console, annex):
    window.go("builder")
    window.field("cluster").fill("kept")
    console.end_sessions()
    expect(window.page.get_by_role("heading", name="Your session has ended")).to_be_visible()
    assert window.findings() == []
    window.give_password()
    expect(window.field("cluster.yaml")).to_have_value(re.compile("cluster: kept"))
    window.page.reload()
    expect(window.field("cluster")).to_have_value("kept")

    window.go("cluster/annex/events")
    window.button("Write a note").click()
    window.field("Text").fill("half a sen")
    console.end_sessions()
    window.give_password()
    window.confirm("Write a note")
    assert [one["text"] for one in asked(annex, "note")] == ["half a sen"]


def test_background_requests_do_not_prolong_the_session(window, console, annex):
    window.go("cluster/annex/incidents")
    session = list(console.console.sessions.open.values())[-1]
    used_at = session.used_at
    with window.page.expect_response("**/incidents"):
        annex.show({**STATUS, "version": 2})
    assert session.used_at == used_at
    with window.page.expect_response("**/journal"):
        window.main.get_by_role("link", name="Events").click()
    until(lambda: session.used_at > used_at)


def test_files_are_imported_edited_and_exported_without_a_cluster(window):
    window.go("builder")
    window.field("cluster.yaml").fill("nodes:\n\tn1: {}")
    expect(window.main).to_contain_text("a tab where YAML requires spaces")
    window.field("Import").set_input_files([PARTS / "zones/web1.cfg", PARTS / "cluster.yaml"])
    expect(window.main.get_by_role("status")).to_have_text("Valid")
    window.enter("cluster", "mall")
    window.unfold("groups.web", "groups.db")
    window.button("Remove groups.web.nodes.0").click()
    window.settle()
    window.field("groups.web.nodes").select_option("n1")
    window.field("Short form of groups.db.nodes").select_option("any")
    with window.page.expect_download() as download:
        window.button("Export").click()
    archive = download.value.path().read_bytes()
    edited = (PARTS / "cluster.yaml").read_bytes().replace(b"cluster: shop", b"cluster: mall")
    assert edited.replace(b"[n2, n3, n1]", b"any").replace(b"[n1, n2, n3]", b"[n2, n3, n1]") in archive
    assert (PARTS / "zones/web1.cfg").read_bytes() in archive


def test_group_administrator_is_offered_only_that_group(browser, console, annex):
    annex.rights["alice"] = {"read": False, "manage": False, "configure": False, "groups": ["constructor"]}
    with open_window(browser, console, "alice", timezone_id="Asia/Tokyo") as window:
        window.go("cluster/annex/groups/constructor")
        expect(window.main).to_contain_text("2026-01-01 09:00:00")
        window.prefer("UTC")
        expect(window.main).to_contain_text("2026-01-01 00:00:00")
        window.go("cluster/annex/groups")
        expect(window.main.get_by_role("rowheader")).to_have_text(["constructor"])
        expect(window.button("Move")).to_be_visible()
        views = window.field("Views").get_by_role("link")
        expect(views).to_have_text(["Overview", "Groups", "Monitors", "Availability", "Incidents", "Events"])
        window.choose("Suspend")
        expect(window.dialog).to_contain_text("sundog group suspend constructor")


def test_unreachable_cluster_comes_first_and_keeps_its_last_state(window, annex):
    expect(window.main.locator("h2")).to_have_text(["remote", "annex"])
    expect(window.main.locator("article").first).to_contain_text("This cluster is unreachable.")
    window.go("cluster/annex/overview")
    annex.show(None)
    expect(window.main).to_contain_text("This is the last state that it reported.")
    expect(window.main.locator(".pill")).to_have_text("unknown")
    expect(window.chip("n2", "constructor")).to_be_visible()
    annex.show(STATUS)
    expect(window.main.locator(".pill")).to_have_text("healthy")


@pytest.fixture
def show(window, annex):
    """Shows the overview of the annex with another status, and restores the healthy one afterwards."""
    window.go("cluster/annex/overview")
    yield annex.show
    window.prefer("en")
    annex.show(STATUS)
    window.go("cluster/annex/overview")
    expect(window.main.locator(".pill")).to_have_text("healthy")


def with_problems(*problems):
    return {**STATUS, "health": overall_health(problems), "problems": [one.as_json(1767225600, 5) for one in problems]}


def test_the_problems_are_shown_with_their_remedies_as_text_and_in_japanese(window, show):
    show(
        with_problems(
            Problem("group-owner-down", MARKUP, "n1", f"group {MARKUP} may not be serving", f"see {MARKUP}", MARKUP),
            Problem(
                "layout-failed",
                "n1",
                "n1",
                msg("{node} cannot apply the configuration: {cause}", node="n1", cause="the disk is full"),
                "free space",
            ),
        )
    )
    rows = window.field("Problems").locator(".alarm")
    expect(window.main.locator(".pill")).to_have_text("critical")
    expect(rows).to_contain_class(["bad", "warn"])
    expect(rows).to_have_text(
        [
            re.compile(f"{MARKUP} waits to fail over.*see {MARKUP}"),
            re.compile("n1 cannot apply the configuration: the disk is full.*free space"),
        ]
    )
    expect(window.chip("n1", MARKUP)).to_contain_text("down")
    expect(window.page.locator("img[src=x]")).to_have_count(0)
    assert window.findings() == []
    rows.first.get_by_role("link").click()
    expect(rows).to_have_count(1)
    window.go("")
    expect(window.main.locator(".causes li")).to_have_count(2)
    window.prefer("ja")
    expect(window.main).to_contain_text("n1 は構成情報を反映できません: the disk is full")


def test_page_shows_the_coordinators_health_and_derives_none(window, show):
    pill = window.main.locator(".pill")
    show(with_problems(Problem("cluster-stopped", "annex", None, "it was stopped", "start it", planned=True)))
    expect(pill).to_have_text("stopped")
    groups = {name: {**group, "serving": None} for name, group in STATUS["groups"].items()}
    show({**STATUS, "leader": None, "groups": groups})
    expect(window.chip("n2", "constructor")).to_contain_text("unknown")
    expect(pill).to_have_text("healthy")


def test_tabs_share_one_stream_and_it_outlives_the_tab_that_has_it(window, console, annex):
    with window.page.context.new_page() as page:
        page.goto(console.url)
        expect(page.locator("main h2")).to_have_text(["remote", "annex"])
        until(lambda: len(console.console.streams["root"]) == 1)
        annex.show(with_problems(Problem("no-quorum", "annex", None, "no quorum", "bring back a node")))
        expect(window.main).to_contain_text("critical")
    annex.show(STATUS)
    expect(window.main).to_contain_text("Nothing needs attention.")


def test_dialog_warns_of_a_lost_reply_and_closes_on_another_cluster(window):
    expect(window.field("Clusters").locator("a span")).to_have_text(["annex", "remote"])
    window.go("cluster/annex/events")
    window.page.route("**/note", lambda route: route.fulfill(status=504, body="Gateway Time-out"), times=1)
    window.button("Write a note").click()
    window.enter("Text", "once")
    expect(window.dialog).to_contain_text("The request may have been carried out.")
    window.go("cluster/remote/overview")
    expect(window.dialog).to_have_count(0)


def test_health_is_unknown_when_the_page_wakes_without_its_console(window):
    window.go("cluster/annex/overview")
    window.page.route("**/session", lambda route: route.abort())
    window.page.evaluate("() => { let now = Date.now(); Date.now = () => now += 60000; }")
    expect(window.main).to_contain_text("Last contact")
    expect(window.page).to_have_title(re.compile("annex: unknown"))
    window.page.unroute("**/session")
    window.page.reload()
    expect(window.page).to_have_title(re.compile("annex: healthy"))


def test_a_replica_shows_its_lag_and_loses_data_only_with_consent(window, annex, tmp_path):
    def show(state, **changes):
        shown = replica(in_step=False, copy=WITH_KEPT_DATA, state=state, **changes)
        status = healthy_status("annex", ["n1", "n2"], ["web", "mail"])
        drill = {"outcome": "failed", "ended": 1, "seconds": 2.0, "skipped": 1, "text": "no libfoo.so"}
        status["groups"]["web"].update(replica=shown, state=state, drills={"n2": {"running": False, "last": drill}})
        annex.answers["replicas"] = {"replicas": [shown], "unreached": {}}
        annex.show(status)

    cause = {"code": "no-space", "detail": MARKUP, "remedy": "free some space"}
    annex.answers = {
        "replica-sync": {"result": "failed", "outcomes": [{"node": "n2", "cause": cause, "differences": []}]},
        "replica-discard": {"result": "done", "outcomes": []},
        "accept-loss": {"node": "n2", "stale": [], "replica": {"at_most_s": 42}},
    }
    try:
        show("online", lag_s=12, full_copy=FullCopyProgress(256 << 20, 1 << 30))
        window.go("cluster/annex/groups")
        expect(window.row("web")).to_contain_text("n2 full copy 12 s")
        window.page.screenshot(path=tmp_path / "list.png")
        window.go("cluster/annex/groups/web")
        expect(window.main.get_by_role("progressbar")).to_have_attribute("value", "25")
        expect(window.row("n2")).to_contain_text("4.0 KiB")
        expect(window.button("Start with data loss")).to_have_count(0)
        assert window.findings() == []
        window.page.screenshot(path=tmp_path / "group.png")

        window.button("Synchronise").click()
        window.button("Synchronise", window.dialog).click()
        expect(window.dialog.get_by_role("alert")).to_contain_text(f"n2: {MARKUP}")
        window.button("Cancel", window.dialog).click()

        show("offline", lag_s=None)
        for action, warning in (("Discard", "3.0 MiB"), ("Start with data loss", "the last 42 s")):
            window.button(action).click()
            expect(window.dialog).to_contain_text(warning)
            expect(window.button(action, window.dialog)).to_have_attribute("aria-disabled", "true")
            window.dialog.get_by_role("checkbox").check()
            window.confirm(action)
        assert [(one["node"], one["name"]) for one in asked(annex, "replica-discard")] == [("n2", KEPT)]
        expect(window.row("n2")).to_contain_text("no libfoo.so")
        expect(window.button("Run drill")).to_have_count(1)
        assert [one["node"] for one in asked(annex, "accept-loss") if not one.get("dry_run")] == ["n2"]
    finally:
        annex.answers = {}
        annex.show(STATUS)


def test_copies_that_cannot_be_ordered_are_compared_and_the_operator_chooses(window, annex, tmp_path):
    shown = replica(in_step=False, state="offline", lag_s=None)
    for copy, started in zip(shown["copies"].values(), ("2021-03-04T09:12:40Z", None)):
        copy["history"] = {"order": "unordered", "was_source": True, "last_start": started, "last_round": None}
    status = healthy_status("annex", ["n1", "n2"], ["web"])
    status["groups"]["web"].update(replica=shown, state="offline")
    annex.answers = {
        "replicas": {"replicas": [shown], "unreached": {}},
        "accept-loss": {"ok": False, "error": "the copies cannot be ordered"},
    }
    try:
        annex.show(status)
        window.go("cluster/annex/groups/web")
        expect(window.row("n1").filter(has_text="unordered")).to_contain_text(":40")
        window.button("Start with data loss").click()
        expect(window.dialog.get_by_role("row").filter(has_text="unordered")).to_have_count(2)
        expect(window.dialog).to_contain_text("cannot be ordered")
        window.dialog.get_by_role("checkbox").check()
        expect(window.button("Start with data loss", window.dialog)).to_have_attribute("aria-disabled", "true")
        annex.answers["accept-loss"] = {"node": "n2", "stale": [], "replica": {"at_most_s": None}}
        window.dialog.get_by_role("combobox").select_option("n2")
        expect(window.dialog).to_contain_text("--accept-loss --node n2")
        expect(window.dialog).to_contain_text("starts on n2")
        assert window.findings() == []
        window.page.screenshot(path=tmp_path / "choice.png")
        window.confirm("Start with data loss")
        last = [(one["node"], bool(one.get("dry_run"))) for one in asked(annex, "accept-loss")[-2:]]
        assert last == [("n2", True), ("n2", False)]
    finally:
        annex.answers = {}
        annex.asked.clear()
        annex.show(STATUS)
