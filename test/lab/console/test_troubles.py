"""In each trouble of two sites, the console shows one cause and its next step. Real coordinators gave the replies."""

import re

import pytest
from playwright.sync_api import expect

from lab.console.troubles import DIAGNOSIS, open_console
from lab.console.window import DESKTOP, PHONE
from unit.console.lost_site import RESTORE

pytestmark = pytest.mark.slow


def assert_one_banner(window, tone, headline, *steps):
    banner = window.main.locator(".banner")
    expect(banner).to_contain_class([tone])
    expect(banner.get_by_role("heading")).to_have_text(headline)
    expect(banner.get_by_role("button")).to_contain_text([*steps, "Show log"])


def test_a_lost_site_is_one_red_banner_in_every_view(browser, tmp_path):
    with open_console(browser, "lost-site", tmp_path) as window:
        for view in ("hosts", "groups/db", "overview"):
            window.go(f"cluster/shop/{view}")
            assert_one_banner(window, "bad", "Site east does not answer.", "Take over")
            expect(window.button("Move here")).to_have_count(0)
        expect(window.main.locator(".diagnosis")).to_contain_text("db ran there. The copy of db at site west is from")
        expect(window.main.locator(".remedy")).to_contain_text("run Take over at west")
        expect(window.main.locator(".wan")).to_contain_text("no contact")
        expect(window.main.get_by_role("group", name="Site east").locator(".vote")).to_have_count(3)
        expect(window.main.locator(".tally")).to_have_text("0 of 3 votes present, 2 needed for quorum")
        consequence = window.main.get_by_text("n2 is down", exact=True)
        expect(consequence).to_be_hidden()
        window.main.get_by_text("Related problems").click()
        expect(consequence).to_be_visible()
        for size in (PHONE, DESKTOP):
            window.page.set_viewport_size(size)
            assert window.findings() == []


def test_a_dead_node_has_one_name_and_a_standby_shows_its_lag(browser, tmp_path):
    with open_console(browser, "dead-owner", tmp_path) as window:
        assert_one_banner(window, "warn", "Node n1 is down.")
        expect(window.main.locator(".standby")).to_have_text([re.compile(r"Manual standby for db[\d.]+ s behind")])
        expect(window.main.locator(".vote").first).to_have_text("n1down")
        assert not re.search(r"\b(silent|out|lost)\b", window.main.locator(".picture").inner_text())


def test_a_hung_database_offers_a_restart_and_clear_announces_the_failover(browser, tmp_path):
    with open_console(browser, "hung-database", tmp_path) as window:
        expect(window.main.locator("[data-host=n1] .standby")).to_contain_text("not ready")
        window.go("cluster/shop/groups/db")
        assert_one_banner(window, "bad", "Group db is unhealthy.", "Restart")
        expect(window.main.locator(".diagnosis")).to_contain_text(DIAGNOSIS)
        expect(window.main.locator(".actions > button")).to_have_text("Restart: db")
        expect(window.row("server")).to_have_count(1)
        assert window.main.bounding_box()["height"] < 1.5 * DESKTOP["height"]
        window.button("Clear", window.row("n1")).click()
        expect(window.dialog).to_contain_text("may fail over at once")
        window.confirm("Cancel")
        window.button("Show log").click()
        expect(window.dialog.locator(".log .bad").first).to_have_text("error")


def test_kept_data_is_chosen_from_a_list_before_it_is_discarded(browser, tmp_path):
    with open_console(browser, "kept-data", tmp_path) as window:
        window.button("Discard").click()
        expect(window.dialog).not_to_contain_text("sundog replica discard")
        window.button("Discard", window.dialog.get_by_role("row").last).click()
        expect(window.dialog).to_contain_text("sundog replica discard db tank/pgdata-kept-1 --node n1")


def test_a_restore_of_kept_data_shows_its_plan_and_needs_consent(browser, tmp_path):
    with open_console(browser, "kept-data", tmp_path, {"replica-restore": RESTORE}) as window:
        window.button("Restore").click()
        window.button("Restore", window.dialog.get_by_role("row").last).click()
        expect(window.dialog).to_contain_text("sundog replica restore db tank/pgdata-kept-1 --node n1")
        expect(window.dialog).to_contain_text("group db stops on n2")
        expect(window.dialog.locator("time")).to_have_count(1)
        expect(window.button("Restore", window.dialog)).to_be_disabled()
        window.dialog.get_by_role("checkbox").check()
        expect(window.button("Restore", window.dialog)).to_be_enabled()
        assert window.findings() == []
