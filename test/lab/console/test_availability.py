"""The availability view and the plot of check results, against a fake coordinator."""

import time

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE
from sundog.language.translation import translate
from sundog.messages import msg_plural
from unit.console.console_server import serve

NOW = int(time.time())
FAILURE = msg_plural("failed here once", "failed here {count} times", 1)
MONITOR = {"group": "db", "monitor": "sql", "type": "postgresql", "node": "n2", "state": "good", "said": "fine"}
#: The number of the canvas's pixels that have the colour of a variable of the style sheet.
COUNT_PIXELS = """(canvas, variable) => {
    canvas.style.color = `var(${variable})`;
    const wanted = getComputedStyle(canvas).color.match(/\\d+/g).map(Number);
    const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
    let count = 0;
    for (let at = 0; at < data.length; at += 4) count += wanted.every((part, index) => data[at + index] === part);
    return count;
}"""


def group_row(name, **changes):
    figures = {"failovers": 0, "planned_s": 0, "unplanned_s": 0, "unmeasured": 0}
    standbys = {"ready": ["n2"], "not_ready": {}}
    row = {"group": name, "since": NOW - 9 * 86400, "percent": 100.0, "days": [], "standbys": standbys, **figures}
    return {**row, **changes}


def check_results(last_state):
    states = ["good"] * 59 + [last_state]
    points = [
        {
            "time": NOW - 3600 + 60 * step,
            "node": f"n{1 + step // 30}",
            "count": 6,
            "took_s": 0.1 + step % 7 / 100,
            "state": state,
        }
        for step, state in enumerate(states)
    ]
    return {"within_s": 5.0, "step_s": 60, "points": points, "unreached": {}}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    status = healthy_status("shop", ["n1", "n2"], ["db", "mail", "web"])
    outage = {"failovers": 1, "planned_s": 0, "unplanned_s": 3.2, "unmeasured": 0}
    days = [{"day": time.strftime("%Y-%m-%d", time.gmtime(NOW - 2 * 86400)), **outage}]
    groups = [
        group_row("db", percent=99.99996, days=days, standbys={"ready": [], "not_ready": {"n2": "no disks"}}, **outage),
        group_row("mail", percent=None, unmeasured=1, standbys=None),
        group_row("web", standbys={"ready": [], "not_ready": {"n2": FAILURE}}),
    ]
    with fake_coordinator_at(tmp_path_factory.mktemp("shop") / "control", status) as server:
        server.answers["availability"] = {"until": NOW, "groups": groups, "skipped": []}
        server.answers["monitors"] = {"monitors": [MONITOR], "unreached": {}}
        server.answers["monitor-answers"] = check_results("good")
        yield server


@pytest.fixture(scope="module")
def console(shop, tmp_path_factory):
    with serve({"shop": [shop.server_address]}, tmp_path_factory.mktemp("console")) as served:
        yield served


def assert_accessible(window):
    assert window.findings() == []
    window.page.set_viewport_size(PHONE)
    try:
        window.settle()
        assert window.findings() == []
    finally:
        window.page.set_viewport_size(DESKTOP)


def test_each_group_shows_its_downtime_and_standbys_and_unknown_is_not_good(window):
    window.go("cluster/shop/availability")
    for text in ("99.999 %", "3.2 s", "0 of 1 ready", "n2: no disks"):
        expect(window.row("db")).to_contain_text(text)
    expect(window.row("db").locator(".day.unplanned")).to_have_count(1)
    expect(window.row("db").locator(".day.unrecorded")).to_have_count(21)
    expect(window.row("mail")).not_to_contain_text("%")
    expect(window.row("mail").locator(".state.good")).to_have_count(0)
    expect(window.row("web")).to_contain_text("100.000 %")
    assert_accessible(window)


def test_a_phone_shows_the_latest_day(window):
    window.go("cluster/shop/availability")
    window.page.set_viewport_size(PHONE)
    try:
        card = window.row("db").bounding_box()
        today = window.row("db").locator(".day").last
        today.scroll_into_view_if_needed()
        assert today.bounding_box()["x"] < card["x"] + card["width"] < PHONE["width"]
        assert window.row("db").bounding_box()["x"] == card["x"]
    finally:
        window.page.set_viewport_size(DESKTOP)


def test_the_reason_of_a_failed_start_is_japanese(window):
    window.go("cluster/shop/availability")
    window.prefer("ja")
    try:
        expect(window.row("web")).to_contain_text(translate(FAILURE, "ja"))
    finally:
        window.prefer("en")


def test_the_plot_has_a_line_for_each_node_and_follows_new_results(window, shop):
    window.go("cluster/shop/monitors")
    canvas = window.main.locator(".check-plot canvas")
    expect(window.main.locator(".u-legend")).to_contain_text("n2")
    assert all(canvas.evaluate(COUNT_PIXELS, variable) > 100 for variable in ("--accent", "--text", "--good"))
    assert canvas.evaluate(COUNT_PIXELS, "--bad") == 0
    assert_accessible(window)
    shop.answers["monitor-answers"] = check_results("bad")
    shop.show({**shop.status, "version": 2})
    counter = f"() => ({COUNT_PIXELS})(document.querySelector('.check-plot canvas'), '--bad') > 0"
    while not window.page.evaluate(counter):
        window.settle()
