"""The console in a browser, on a lab cluster with pools, a zone and addresses."""

import re
import shlex

import pytest
from playwright.sync_api import expect

from lab.console import shop_site
from lab.console.shop_site import wait_for_owner
from lab.console.window import PHONE, open_window
from sundog.cli.main import sundog
from sunlab.demo.shop import NODES, wait_for
from unit.console.console_server import serve, until
from unit.console.reply_validation import type_errors

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
MONITOR = shop_site.MONITOR.replace("every: 1s", "every: 5s")
VIEWS = [
    "",
    *(
        f"cluster/shop/{view}"
        for view in (
            "overview",
            "groups",
            "groups/db",
            "groups/db/history",
            "hosts",
            "monitors",
            "availability",
            "incidents",
            "events?severity=warning",
            "what-if?fail=n1",
            "operations",
            "configuration",
        )
    ),
]


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    with shop_site.running_shop(tmp_path_factory.mktemp("shop"), more=MONITOR) as up:
        yield up


@pytest.fixture(scope="module")
def console(lab, tmp_path_factory):
    with serve({"shop": shop_site.control_sockets(lab)}, tmp_path_factory.mktemp("console")) as served:
        yield served


@pytest.fixture(autouse=True)
def answers_have_their_described_types(console, monkeypatch):
    feed = console.console.feeds["shop"]
    errors = []

    async def checked(request, within_s, ask=feed.ask):
        answer = await ask(request, within_s)
        errors.extend(type_errors(request["op"], answer) if answer["ok"] else ())
        return answer

    monkeypatch.setattr(feed, "ask", checked)
    yield
    assert errors == []


@pytest.fixture(scope="module")
def ask(console):
    client = console.browser()
    return lambda op, **words: client.ask(op, **words).json


@pytest.fixture(scope="module")
def alert(ask):
    """Add an alert as late as possible: with it, every node starts a process for each event."""
    now = ask("export")
    assert ask("apply", source=now["source"] + shop_site.ALERT, files=now["files"])["ok"]
    until(lambda: ask("export")["version"] > now["version"])


def assert_commands_parse(place):
    """Check that `sundog` can parse each command line that the page shows."""
    for line in place.locator(".command code").all_inner_texts():
        command = sundog
        words = shlex.split(line)[1:]
        while hasattr(command, "get_command"):
            command = command.get_command(None, words.pop(0))
            assert command, line
        command.make_context(line, words)


def fill_in(window, name, within=None, **fields):
    window.button(name, within).click()
    for label, text in fields.items():
        window.dialog.get_by_label(label).fill(text)
    window.settle()
    assert_commands_parse(window.dialog)


def perform_action(window, name, within=None, **fields):
    fill_in(window, name, within, **fields)
    window.confirm(name)


@pytest.mark.smoke
@pytest.mark.slow
def test_a_group_is_moved_by_the_keyboard_alone(window, lab):
    page = window.page
    source = wait_for_owner(lab, "db")
    target = [node for node in NODES if node != source][-1]
    for control in (window.main.get_by_role("link", name="shop"), window.chip(source, "db"), window.button("Move")):
        window.tab_to(control)
        page.keyboard.press("Enter")
    expect(window.dialog.get_by_role("combobox")).to_be_focused()
    page.keyboard.press("End")
    expect(window.dialog).to_contain_text(re.compile(f"Stops on {source}.*data.*Starts on {target}.*Downtime"))
    expect(window.dialog).to_contain_text(f"sundog group move db --node {target}")
    assert window.findings() == []
    window.tab_to(window.button("Move", window.dialog))
    page.keyboard.press("Enter")
    expect(page.get_by_label("Last action")).to_contain_text(f"db online {target}")
    expect(page.get_by_label("Last action").get_by_role("alert")).to_have_count(0)
    assert wait_for_owner(lab, "db") == target
    expect(page.locator("details", has_text=f"SMF status on {target}")).to_contain_text("State: online since")
    window.go("cluster/shop/groups/db/history")
    expect(window.main.locator(".bars").first).to_contain_text(re.compile(f"starts on {target}.*first answer.*orders"))


def test_restart_brings_a_group_back_on_the_same_node(window, ask, lab):
    host = wait_for_owner(lab, "db")
    epoch = ask("status")["status"]["groups"]["db"]["epoch"]
    window.go("cluster/shop/groups/db")
    window.choose("Restart")
    assert_commands_parse(window.dialog)
    window.button("Restart", window.dialog).click()
    expect(window.dialog.get_by_role("status")).to_contain_text(f"db is online on {host}")
    window.confirm("Close")
    assert wait_for_owner(lab, "db") == host and ask("status")["status"]["groups"]["db"]["epoch"] > epoch


def test_maintenance_begins_and_ends_by_clicks(window, ask, lab):
    host = wait_for_owner(lab, "db")
    for view, name, row in (
        ("hosts", "Drain", host),
        ("monitors", "Freeze", None),
        ("operations", "Suspend", None),
        ("operations", "Extend timeouts", None),
    ):
        window.go(f"cluster/shop/{view}")
        perform_action(window, name, row and window.row(row), Reason="it's <b>patch</b> day")
        if name == "Drain":
            expect(window.main.get_by_role("log")).to_contain_text("db")
        window.go("cluster/shop/overview")
        expect(window.main.locator(".banner:not(.alarm)")).to_contain_text("it's <b>patch</b> day")
        wait_for(f"{host} is empty", lambda: host not in (wait_for_owner(lab, "db"), wait_for_owner(lab, "web")), 60)
        perform_action(window, "Resume")
        expect(window.main.locator(".banner")).to_have_count(0)
    assert ask("status")["status"]["maintenance"] == []


def test_a_form_edit_is_applied_with_the_comments_and_another_persons_change(window, ask, lab, alert):
    window.go("cluster/shop/configuration")
    window.unfold("groups.db", "groups.db.monitors")
    window.field("New type in groups.db.monitors").select_option("tcp")
    window.enter("New name in groups.db.monitors", "port")
    expect(window.main).to_contain_text("has no 'port'")
    window.enter("groups.db.monitors.port.port", "5432")
    expect(window.main).to_contain_text("Valid, not applied yet")

    before = ask("export")
    theirs = before["source"].replace("{type: syslog}", "{type: syslog, facility: local3}  # theirs")
    assert ask("apply", source=theirs, files=before["files"])["ok"]
    expect(window.main).to_contain_text("was applied while you were editing")
    window.button("Review and apply").click()
    expect(window.dialog).to_contain_text("was applied while you were editing")
    expect(window.button("Apply", window.dialog)).to_be_disabled()
    window.confirm("Cancel")

    window.button("Merge").click()
    window.button("Review and apply").click()
    expect(window.dialog).to_contain_text("Nothing stops.")
    window.confirm("Apply")
    both = theirs.replace("alerts:", "      port:\n        type: tcp\n        port: 5432\nalerts:")
    until(lambda: lab.path("n3", "/etc/sundog/cluster.yaml").read_text() == both)

    expect(window.button("Roll back")).to_have_count(before["version"] + 1)
    perform_action(window, "Roll back", window.row(str(before["version"])))
    expect(window.field("cluster.yaml")).to_have_value(before["source"])


def test_a_change_that_fails_is_rolled_back_and_its_draft_stays(window, ask, alert):
    before = ask("export")
    wrong = before["source"].replace("alerts:", "      none: {type: tcp, port: 1, tries: 1, every: 1s}\nalerts:")
    window.go("cluster/shop/configuration")
    window.field("cluster.yaml").fill(wrong)
    expect(window.main).to_contain_text("Valid, not applied yet")
    fill_in(window, "Review and apply")
    window.button("Apply", window.dialog).click()
    expect(window.dialog.get_by_role("log")).to_contain_text(f"configuration {before['version'] + 1}")
    expect(window.dialog).to_contain_text(
        re.compile("The change was rolled back: db: .*monitor none fails"), timeout=120_000
    )
    expect(window.dialog.locator(".dialog-foot button")).to_have_text(["Close"])
    window.confirm("Close")
    until(lambda: ask("export")["version"] == before["version"] + 2)
    assert ask("export")["source"] == before["source"]
    expect(window.field("cluster.yaml")).to_have_value(wrong)
    expect(window.main).to_contain_text("This draft failed, and was rolled back")
    expect(window.button("Review and apply")).not_to_have_class("primary")
    expect(window.main).not_to_contain_text("was applied while you were editing")


def findings_in_all_views(window):
    findings = []
    for view in VIEWS:
        window.go(view)
        expect(window.page.get_by_role("alert")).to_have_count(0)
        assert_commands_parse(window.main)
        findings += window.findings()
    return findings


def test_axe_finds_nothing_in_any_view(window, alert):
    expect(window.page.locator("h1")).to_have_text("All clusters")
    assert findings_in_all_views(window) == []


def test_axe_finds_nothing_in_any_view_in_japanese_on_a_dark_phone(browser, console, alert):
    with open_window(browser, console, locale="ja-JP", color_scheme="dark", viewport=PHONE) as window:
        expect(window.page.locator("h1")).to_have_text("すべてのクラスタ")
        assert findings_in_all_views(window) == []


def test_check_actions_show_their_results_and_pass_axe(window, alert):
    for view, name, fields, result in (
        ("monitors", "Test", {}, "good"),
        ("monitors", "Replay", {}, "Failures with these settings"),
        ("operations", "Test", {}, "Sent."),
        ("operations", "Preflight", {}, "active"),
        ("operations", "Grant rights", {"User": "daemon"}, "n3: "),
        ("operations", "Rehearse", {"Number of faults": "2"}, "Worst-case downtime"),
    ):
        window.go(f"cluster/shop/{view}")
        fill_in(window, name, **fields)
        window.button(name, window.dialog).click()
        expect(window.dialog).to_contain_text(result)
        assert name != "Preflight" or window.findings() == []
        window.confirm("Close")
    fill_in(window, "Stop the cluster")
    expect(window.button("Stop the cluster", window.dialog)).to_be_disabled()


@pytest.mark.parametrize("name, operation", [("Check a node", "check-host"), ("Create a support bundle", "collect")])
def test_dialog_that_sends_all_its_values_is_accepted(window, name, operation):
    window.go("cluster/shop/operations")
    fill_in(window, name)
    with window.page.expect_response(f"**/{operation}", timeout=120_000) as reply:
        window.dialog.locator(".dialog-foot button").last.click()
    assert reply.value.status == 200, reply.value.text()


@pytest.mark.spoils_lab
def test_diagram_follows_a_failover_to_the_forecast_node(window, lab):
    dead = wait_for_owner(lab, "web")
    window.go("cluster/shop/what-if")
    window.field(dead).check()
    heir = window.row("web").get_by_role("cell").nth(1).inner_text()
    window.go("cluster/shop/overview")
    expect(window.chip(dead, "web")).to_contain_text("online")
    lab.kill(dead)
    expect(window.chip(heir, "web")).to_contain_text("online")
    expect(window.page.locator(f"[data-host={dead}] .host-head .state")).to_have_text("down")
    window.field("Incidents").get_by_role("link", name=f"{dead} is down").first.click()
    window.row(re.compile("^web$")).get_by_role("link").click()
    expect(window.main.locator(".bars").first).to_contain_text(re.compile(f"starts on {heir}.*zpool.*zone.*ip"))
    assert window.findings() == []
    window.prefer("ja")
    expect(window.main).to_contain_text(f"{dead} がダウン")
