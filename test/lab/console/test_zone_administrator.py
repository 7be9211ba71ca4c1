"""A zone's administrator operates that zone in the browser, and no other. An operator adopts a change with zonecfg."""

import re

import pytest
from playwright.sync_api import expect

from lab.console.window import open_window
from lab.console.zone_site import GROUP, MAIL, control_sockets, running_zones
from unit.console.console_server import serve

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

REASON = "restoring <b>last night's</b> backup"


@pytest.fixture(scope="module")
def site():
    with running_zones() as running:
        yield running


@pytest.fixture(scope="module")
def console(site, tmp_path_factory):
    with serve({"hosting": control_sockets(site)}, tmp_path_factory.mktemp("console")) as served:
        yield served


def expect_state(window, zone, word):
    expect(window.row(zone).locator(".state").first).to_have_text(word)


def test_an_administrator_stops_starts_and_restarts_only_her_own_zone(browser, site, console):
    before = site.list_running("n1")
    with open_window(browser, console, "ann") as window:
        window.go("cluster/hosting/zones")
        expect_state(window, "mail", "online")
        expect(window.main).not_to_contain_text("www")
        window.field("Find a zone").fill(MAIL.address)
        expect(window.main.get_by_role("rowheader")).to_have_text(["mail"])
        expect(window.row("mail").get_by_role("cell")).to_contain_text(["online", "n1", "lx", MAIL.address, "1.0 GiB"])

        window.button("Stop: mail").click()
        expect(window.dialog).to_contain_text("It stays off")
        window.field("Reason").fill(REASON)
        window.confirm("Stop")
        expect_state(window, "mail", "off")
        expect(window.row("mail")).to_contain_text(re.compile(f"{REASON}Stopped by ann"))
        assert site.list_running("n1") == {"www": before["www"]}

        window.button("Start: mail").click()
        window.confirm("Start")
        expect_state(window, "mail", "online")
        started = site.list_running("n1")["mail"]

        window.button("Restart: mail").click()
        window.button("Restart", window.dialog).click()
        expect(window.dialog.get_by_role("status")).to_contain_text("zone mail restarted on n1")
        window.confirm("Close")
        assert site.list_running("n1")["mail"] != started

        window.go(f"cluster/hosting/groups/{GROUP}")
        expect(window.button("Stop: mail")).to_be_visible()
        expect(window.main.get_by_role("button", name=re.compile(f": (www|data|{GROUP})$"))).to_have_count(0)

    ann = console.browser("ann")
    assert ann.ask("resource-switch", "hosting", request="stop", group=GROUP, resource="www").status == 403
    assert ann.ask("resource-restart", "hosting", group=GROUP, resource="www").status == 403
    assert site.list_running("n1")["www"] == before["www"]


def test_an_operator_sees_and_adopts_a_change_with_zonecfg(window, site):
    window.go("cluster/hosting/hosts")
    expect(window.main.locator(".release")).to_have_text([site.run("n1", "uname -v").strip()] * 2)
    site.run("n1", "zonecfg -z www 'select capped-memory; set physical=2G; end'")
    window.go("cluster/hosting/zones")
    expect(window.row("www")).to_contain_text("512 MiB")
    window.button("Review the change: www").click(timeout=180_000)
    expect(window.dialog.locator("ins")).to_contain_text(["physical=2G"])
    window.confirm("Adopt")
    expect(window.row("www")).to_contain_text("2.0 GiB")
    expect(window.button("Review the change: www")).to_have_count(0)
