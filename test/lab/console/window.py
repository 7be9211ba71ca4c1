"""Drives the console in Debian's Chromium as a user would: by roles and labels."""

import os
import re
import sys
from contextlib import contextmanager, suppress

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Error, expect, sync_playwright

from unit.console.console_server import PASSWORD, USER

CHROMIUM = "/usr/bin/chromium-headless-shell"
TIMEOUT_MS = 60_000
DESKTOP = {"width": 1360, "height": 860}
PHONE = {"width": 360, "height": 740}
#: The address bar's pages use half of an idle browser's CPU time. The other entries repeat Playwright's list, which
#: this option overrides.
DISABLED_FEATURES = (
    "WebUIOmniboxPopup",
    "WebUIOmniboxAimPopup",
    "WebUIOmniboxFullPopup",
    "AimEnabled",
    "LensOverlay",
    "AvoidUnnecessaryBeforeUnloadCheckSync",
    "DestroyProfileOnBrowserClose",
    "HttpsUpgrades",
    "MediaRouter",
    "NetworkTimeServiceQuerying",
    "OptimizationHints",
    "PaintHolding",
    "PreconnectToSearch",
    "Translate",
)


@contextmanager
def chromium():
    """Start a browser that can reach only loopback, and accepts the self-signed certificates of test consoles."""
    if not os.path.exists(CHROMIUM):
        pytest.skip("needs Debian's package chromium-headless-shell")
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=CHROMIUM,
            args=[
                "--no-proxy-server",
                "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                "--disable-gpu",
                "--ignore-certificate-errors",
                f"--disable-features={','.join(DISABLED_FEATURES)}",
            ],
        )
        try:
            yield browser
        finally:
            browser.close()


@contextmanager
def open_window(browser, console, user=USER, **options):
    """Yield a logged-in window. A script error or a violation of the content security policy fails the test."""
    with browser.new_context(**{"viewport": DESKTOP, "locale": "en-GB", **options}) as context:
        context.set_default_timeout(TIMEOUT_MS)
        page = context.new_page()
        errors = []
        page.on("pageerror", lambda error: errors.append(error.stack))
        page.on("console", lambda line: "Content Security Policy" in line.text and errors.append(line.text))
        page.on("dialog", lambda dialog: dialog.accept())
        try:
            page.goto(console.url)
            expect(page.locator("[name=user]")).to_be_focused()
            page.keyboard.insert_text(user)
            page.keyboard.press("Tab")
            window = Window(page)
            window.give_password()
            yield window
        except Exception:
            with suppress(Error):
                sys.stdout.write(f"The page {page.url} shows:\n{page.inner_text('body', timeout=5000)}\n")
            raise
        finally:
            assert errors == []


class Window:
    def __init__(self, page):
        self.page = page
        self.main = page.locator("main")
        self.dialog = page.locator("dialog[aria-labelledby=action]")

    def give_password(self):
        expect(self.page.locator("[name=password]")).to_be_focused()
        self.page.keyboard.insert_text(PASSWORD)
        self.page.keyboard.press("Enter")
        expect(self.page.locator("[name=password]")).to_have_count(0)

    def go(self, place):
        """Open a view, and wait until it is drawn with all its replies."""
        self.page.evaluate(
            """(hash) => location.hash === hash || new Promise((drawn) => {
            addEventListener("hashchange", () => setTimeout(drawn), {once: true});
            location.hash = hash; })""",
            f"#/{place}",
        )
        self.settle()

    def settle(self):
        self.page.evaluate("new Promise((drawn) => setTimeout(drawn))")
        expect(self.page.locator("[aria-busy]")).to_have_count(0)

    def button(self, name, within=None):
        """Find a button by its label. `name` may leave out what it acts on: "Move" finds "Move: db"."""
        return (within or self.main).get_by_role("button", name=re.compile(f"^{re.escape(name)}(: .+)?$"))

    def choose(self, name, within=None):
        """Choose an action from a menu of further actions."""
        (within or self.main).locator(".actions [aria-haspopup]").first.click()
        self.page.get_by_role("menuitem", name=name, exact=True).click()

    def prefer(self, value):
        """Choose a language, theme or time zone in the user menu, such as "ja", "dark" or "UTC"."""
        self.page.locator(".user-menu [aria-haspopup]").click()
        option = self.page.locator(f".user-menu [data-value='{value}']")
        option.click()
        expect(option).to_be_checked()
        self.page.keyboard.press("Escape")

    def row(self, head):
        return self.main.get_by_role("row").filter(has=self.page.get_by_role("rowheader", name=head))

    def field(self, label):
        return self.page.get_by_label(label, exact=True)

    def enter(self, label, text):
        self.field(label).fill(text)
        self.field(label).press("Enter")
        self.settle()

    def unfold(self, *paths):
        for path in paths:
            self.page.locator(f"[data-path='{path}'] > * > [aria-expanded]").click()

    def confirm(self, name):
        self.button(name, self.dialog).click()
        expect(self.dialog).to_have_count(0)

    def chip(self, host, group):
        return self.page.locator(f"[data-host='{host}'] [data-group='{group}']")

    def tab_to(self, target):
        element = target.element_handle()
        for _ in range(60):
            if element.evaluate("(element) => element === document.activeElement"):
                return
            self.page.keyboard.press("Tab")
        raise AssertionError(f"the Tab key does not reach {target}")

    def findings(self):
        """Return the violations of axe-core's default rules, and an entry if the page is wider than its window."""
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate(Axe().axe_script)
        return self.page.evaluate("""async () => [
            ...(await axe.run({resultTypes: ["violations"], preload: false})).violations.map(
                ({id, nodes}) => `${location.hash} ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`),
            ...document.documentElement.scrollWidth > innerWidth ? [`${location.hash} is too wide`] : []]""")
