"""An administrator connects a console to a cluster by clicks alone, with a token from the cluster's own console."""

import pytest
from playwright.sync_api import expect

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from lab.console.window import PHONE, open_window
from sundog.console import tls
from unit.console.console_server import serve


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shop")
    with (
        fake_coordinator_at(folder / "control", healthy_status("shop", ["n1", "n2"], ["web"])) as shop,
        serve({"shop": [shop.server_address]}, folder) as served,
    ):
        yield served


def open_from_user_menu(window, name):
    window.button("User menu of root", window.page).click()
    window.page.get_by_role("menuitem", name=name).click()
    expect(window.main.locator("h1")).to_have_text(name)


def test_a_cluster_is_added_with_a_new_token_and_is_lost_when_that_is_revoked(window, browser, console, tmp_path):
    open_from_user_menu(window, "API tokens")
    window.button("Create a token").click()
    window.field("Name").fill("office")
    window.dialog.get_by_label("Access").select_option("console")
    window.button("Create", window.dialog).click()
    secret = window.dialog.locator("code").inner_text()
    assert window.findings() == []
    window.confirm("Close")
    expect(window.row("office")).to_contain_text("Another console")
    assert secret not in window.page.content()
    assert window.findings() == []

    with (
        serve({}, tmp_path, cluster_networks=("127.0.0.1/32",)) as central,
        open_window(browser, central, viewport=PHONE, color_scheme="dark") as office,
    ):
        office.button("Add a cluster").click()
        office.field("Cluster name").fill("shop")
        office.enter("Address of the console on one of its nodes", console.url)
        expect(office.dialog).to_contain_text(tls.fingerprint(str(console.folder)))
        office.field("Token").fill(secret)
        expect(office.button("Connect", office.dialog)).to_be_disabled()
        office.field("The fingerprint matches").check()
        assert office.findings() == []
        office.confirm("Connect")
        expect(office.main.locator("article")).to_contain_text("healthy")
        open_from_user_menu(office, "Cluster connections")
        expect(office.row(console.url)).to_contain_text("root")
        assert office.findings() == []

        window.button("Revoke").click()
        window.confirm("Revoke")
        expect(window.main).to_contain_text("There are no tokens yet.")
        expect(office.main).to_contain_text("the token is not known")
        office.choose("Remove the cluster")
        office.confirm("Remove")
        expect(office.main).to_contain_text("No cluster is connected yet.")
        expect(office.field("Clusters").locator("a span")).to_have_count(0)


def test_a_tokens_expiry_is_judged_by_the_consoles_clock(window, console):
    console.browser().post("/api/v1/tokens", {"name": "year", "access": "read", "lifetime_s": 365 * 86400})
    window.page.evaluate("() => { const now = Date.now; Date.now = () => now() + 400 * 86400e3; }")
    window.go("tokens")
    tone = window.row("year").locator(".state").get_attribute("class")
    window.page.reload()
    assert tone == "state good"
