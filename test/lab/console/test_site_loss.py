"""The main site of the example two-sites loses power, and an operator takes over in the remote site's console.

With SUNDOG_SCREENSHOTS set to a directory, the test saves each stage there in both languages.
"""

import logging
import os
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from playwright.sync_api import expect

from lab.console.window import open_window
from lab.example import Example
from lab.mail_server import mail_server
from lab.order_client import OrderClient
from lab.two_sites import two_sites
from sunlab.demo import console
from unit.console.console_server import PASSWORD

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

LOG = logging.getLogger(__name__)
TIMEOUT_S = 10  # as in the example
MAIL_WITHIN_S = TIMEOUT_S + 30
TASK_MS = 180_000


def start_console(lab):
    console.write_file(lab, "n3", "/etc/sundog/console.yaml", "listen: 0.0.0.0:3123\n")
    lab.exec("n3", ["useradd", "-P", "Sundog Configuration", "ann"])
    console.set_password(lab, "n3", "ann", PASSWORD)
    lab.exec("n3", ["svcadm", "enable", "sundog/console"])
    console.wait_online(lab, "n3")
    return SimpleNamespace(url=f"https://127.0.0.1:{console.forward_port(lab, '172.16.1.3')}")


def save_screenshots(stage, **windows):
    if folder := os.environ.get("SUNDOG_SCREENSHOTS"):
        for language, window in windows.items():
            window.page.screenshot(path=f"{folder}/takeover-{stage}-{language}.png")


def take_over(window, japanese):
    """Take over from the first page after the login, while a second window looks on. Return the number of clicks."""
    window.page.evaluate("window.clicks = 0; addEventListener('pointerdown', () => window.clicks++, true)")
    for one in (window, japanese):
        one.main.get_by_role("link", name="shop", exact=True).click()
    banner = window.main.locator(".banner")
    expect(banner.first).to_contain_text("Site east does not answer")
    japanese_button = japanese.button("サイト west で引き継ぐ", japanese.main.locator(".banner"))
    expect(japanese_button).to_be_visible()
    save_screenshots("banner", en=window, ja=japanese)
    banners = banner.all_inner_texts()

    window.button("Take over at west", banner).click()
    japanese_button.click()
    for one in (window, japanese):
        expect(one.dialog.get_by_role("checkbox")).to_be_visible()
    expect(window.dialog.get_by_role("row").last).to_contain_text("dbn1n3is startedat most")
    save_screenshots("plan", en=window, ja=japanese)
    japanese.page.keyboard.press("Escape")

    window.field("I have made sure that n1, n2 cannot run.").check()
    window.button("Take over at west", window.dialog).click()
    japanese.button("経過を表示").click()
    expect(window.field("Steps")).to_contain_text("quorum is forced")
    save_screenshots("running", en=window, ja=japanese)
    expect(window.dialog).to_contain_text("site west runs 1 of 1 groups", timeout=TASK_MS)
    expect(japanese.dialog.locator(".banner strong")).to_be_visible()
    save_screenshots("steps", en=window, ja=japanese)
    assert len(banners) == 1, banners
    return window.page.evaluate("window.clicks")


def fail_back(site, window, client):
    lost = site.find_missing(client, "n3")
    site.lab.heal()
    for host in ("w1", "n1", "n2"):
        site.lab.boot(host)
    site.until_copied("n3", "n1", "n2")
    window.confirm("Close")
    window.go("cluster/shop/operations")
    window.button("Switch over to east").last.click()
    window.button("Switch over to east", window.dialog).click()
    expect(window.dialog).to_contain_text("site east runs 1 of 1 groups", timeout=TASK_MS)
    save_screenshots("failback", en=window)
    site.until_served(client, "n1")
    assert site.find_missing(client, "n1") == lost


def test_one_banner_a_prompt_mail_and_four_clicks_after_the_loss_of_the_main_site(browser, tmp_path):
    with two_sites(Example("two-sites"), tmp_path, "loss") as site, ExitStack() as stack:
        lab = site.lab
        inbox = stack.enter_context(mail_server(lab, "client", "172.16.1.25", tmp_path / "west"))
        stack.enter_context(mail_server(lab, "mail", "10.0.0.25", tmp_path / "east"))
        client = stack.enter_context(OrderClient(lab, "office").writing())
        remote = start_console(lab)
        site.until_served(client, "n1")
        site.until_copied("n1", "n2", "n3")
        replicated = set(client.commits)
        site.sh("n1", "sundog replica sync db")
        site.until("the cluster is healthy", lambda: site.status("n3")["health"] == "ok")

        lost_at = time.time()
        lab.cut("wan", "east")
        for host in ("n1", "n2", "w1"):
            lab.kill(host)
        mails = site.until(
            "the mail arrives", lambda: [one for one in inbox if "east does not answer" in one["Subject"]]
        )
        mail_s = mails[0].get_date() - lost_at
        LOG.info(f"mail after {mail_s:.1f} s: {mails[0]}")

        site.until(
            "the east's mail server is missed too",
            lambda: any(one["code"] == "alert-channel-failed" for one in site.status("n3")["problems"]),
        )
        assert site.status("n3")["leader"] is None
        window = stack.enter_context(open_window(browser, remote, "ann"))
        japanese = stack.enter_context(open_window(browser, remote, "ann", locale="ja"))
        assert take_over(window, japanese) <= 4
        site.until_served(client, "n3")
        assert not site.find_missing(client, "n3") & replicated
        assert "ann from 172.16.1.25 (console)" in site.sh("n3", "sundog log --grep 'quorum force'")
        assert mail_s <= MAIL_WITHIN_S
        japanese.page.close()
        fail_back(site, window, client)
