"""Menus, sortable tables, dialogs and errors work by mouse and keyboard, on a desktop and on a phone."""

import re

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import DESKTOP, PHONE
from unit.console.console_server import serve

NAMES = ["app10", "app2", "db", "app1", "mail", "web"]
PREVIEW = {
    "request": "move",
    "refusal": "",
    "from": "n1",
    "to": "n2",
    "stops": ["ip", "zone", "data"],
    "starts": ["data", "zone", "ip"],
    "away_s": 4,
    "others": [],
    "obstacles": [],
}


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    status = healthy_status("shop", ["n1", "n2"], NAMES)
    status["groups"]["mail"].update(state="offline", wanted="offline", serving=False)
    with fake_coordinator_at(tmp_path_factory.mktemp("shop") / "control", status) as server:
        server.answers["preview"] = {"preview": PREVIEW}
        yield server


@pytest.fixture(scope="module")
def console(shop, tmp_path_factory):
    with serve({"shop": [shop.server_address]}, tmp_path_factory.mktemp("console")) as served:
        yield served


@pytest.fixture
def groups(window, shop):
    shop.asked.clear()
    window.go("cluster/shop/groups")
    yield window
    window.page.set_viewport_size(DESKTOP)


def test_a_group_has_one_main_action_and_a_menu_for_the_keyboard(groups):
    page = groups.page
    opener = groups.button("More actions for db")
    expect(groups.row("db").get_by_role("button")).to_have_text(["Move", ""])
    expect(groups.row("mail").get_by_role("button")).to_have_text(["Bring online", ""])
    opener.press("Enter")
    expect(page.get_by_role("menuitem", name="Restart")).to_be_focused()
    assert groups.findings() == []
    page.keyboard.press("ArrowUp")
    expect(page.get_by_role("menuitem").last).to_be_focused()
    page.keyboard.press("Escape")
    expect(page.get_by_role("menu")).to_have_count(0)
    expect(opener).to_be_focused()
    for key in ("ArrowDown", "ArrowDown", "Enter"):
        page.keyboard.press(key)
    expect(groups.dialog).to_contain_text("sundog group offline db")
    groups.confirm("Cancel")
    expect(opener).to_be_focused()


def test_a_table_is_sorted_by_a_column_and_the_order_is_in_the_address(groups):
    names = groups.main.get_by_role("rowheader")
    ascending = ["app1", "app2", "app10", "db", "mail", "web"]
    groups.button("Group").click()
    expect(names).to_have_text(ascending)
    groups.button("Group").click()
    groups.page.reload()
    expect(names).to_have_text(ascending[::-1])
    expect(groups.main.locator("[aria-sort=descending]")).to_have_text("Group")


def test_an_action_reaches_only_the_selected_rows_that_the_filter_shows(groups, shop):
    groups.field("Select all 6").check()
    groups.field("Select app2").uncheck()
    expect(groups.field("Selection")).to_contain_text("5 selected")
    groups.field("Find a group").fill("app")
    groups.button("Take these offline").click()
    groups.confirm("Take offline")
    assert [one["group"] for one in shop.asked if one["op"] == "request"] == ["app10", "app1"]
    groups.go("cluster/shop/groups")
    expect(groups.field("Selection")).to_have_count(0)


def test_a_phone_shows_cards_and_keeps_the_buttons_and_the_error_of_a_long_dialog_in_view(groups, shop):
    groups.page.set_viewport_size(PHONE)
    groups.field("Select all 6").check()
    assert groups.field("Groups").evaluate("(table) => table.scrollWidth <= table.clientWidth")
    assert groups.findings() == []
    groups.button("Move these").click()
    groups.settle()
    assert groups.dialog.locator(".dialog-body").evaluate("(body) => body.scrollHeight > body.clientHeight")
    expect(groups.button("Move", groups.dialog)).to_be_in_viewport(ratio=1)
    shop.answers["request"] = {"ok": False, "error": "n2 is drained", "remedy": "resume n2"}
    groups.button("Move", groups.dialog).click()
    error = groups.dialog.get_by_role("alert")
    expect(error).to_have_text(re.compile("^Failed: Move.*Causen2 is drainedWhat to doresume n2$"))
    expect(error).to_be_in_viewport(ratio=1)
    del shop.answers["request"]
    assert groups.findings() == []


def test_the_user_menu_sets_the_theme(window):
    window.prefer("dark")
    expect(window.page.locator("html")).to_have_attribute("data-theme", "dark")
    window.button("User menu of root", window.page).click()
    expect(window.page.get_by_role("menuitem", name="Log out")).to_be_visible()
    assert window.findings() == []
