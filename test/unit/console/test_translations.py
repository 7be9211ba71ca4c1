"""Each page gets the translations of its replies in its own language, and other clients get none."""

import json
import re

import pytest

from lab.console.fake_coordinator import fake_coordinator_at, healthy_status
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.messages import msg
from unit.console.console_server import serve

OUTPUT = "/data: write error"


def reason(group):
    return msg("{group} has failed: {output}", group=group, output=OUTPUT)


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    folder = tmp_path_factory.mktemp("translations")
    status = healthy_status("shop", ["n1"], ["web", "payroll"])
    for name, group in status["groups"].items():
        group["why"] = reason(name)
    with (
        fake_coordinator_at(folder / "control", status) as shop,
        serve({"shop": [folder / "control"]}, folder) as served,
    ):
        shop.rights["ann"] = {"read": False, "manage": False, "configure": False, "groups": ["web"]}
        yield served


def first_event(browser, language):
    with browser.open("GET", f"/api/v1/events?language={language}") as response:
        return next(json.loads(line[6:]) for line in response if line.startswith(b'data: {"name"'))


def test_a_reply_differs_only_by_its_translations(console):
    browser = console.browser()
    english = browser.ask("status").json
    assert set(english) == {"ok", "status"}
    browser.headers["X-Language"] = PSEUDO
    table = {reason(name): translate(reason(name), PSEUDO) for name in ("web", "payroll")}
    assert browser.ask("status").json == {**english, "language": PSEUDO, "translations": table}
    assert all(text.endswith(OUTPUT) for text in table.values())
    browser.headers["X-Language"] = "../unknown"
    assert browser.ask("status").json == english


def test_streams_of_one_cluster_have_their_own_languages(console):
    browser = console.browser()
    for language in (PSEUDO, "en", "ja", PSEUDO):
        assert first_event(browser, language).get("language", "en") == language


def test_translations_hold_nothing_about_the_groups_of_others(console):
    event = first_event(console.browser("ann"), PSEUDO)
    assert reason("web") in event["translations"] and "payroll" not in json.dumps(event)


@pytest.mark.parametrize("path", ["session", "clusters/1/status", "builder/import", "tokens"])
def test_refusals_are_translated(console, path):
    for browser in (console.stranger(), console.browser()):
        reply = browser.send("POST", f"/api/v1/{path}", {}, {"X-Language": PSEUDO}).json
        assert not re.search("[a-z] [a-z]", reply["translations"][reply["error"]])
