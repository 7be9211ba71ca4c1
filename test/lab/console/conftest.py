"""One browser for each test file, because Playwright's event loop must end before other tests start theirs."""

import pytest

from lab.console.window import chromium, open_window


@pytest.fixture(scope="module")
def browser():
    with chromium() as started:
        yield started


@pytest.fixture(scope="module")
def logged_in(browser, console):
    with open_window(browser, console) as window:
        yield window


@pytest.fixture
def window(logged_in):
    """Yield a window at the first page. The tests of a file share one window, because opening one takes a second."""
    yield logged_in
    logged_in.page.keyboard.press("Escape")
    logged_in.go("")
