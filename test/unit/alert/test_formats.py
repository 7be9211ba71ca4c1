"""The request bodies of chat and paging services, against the limits and markup that their makers document."""

import json

import pytest

from sundog.alertd.alert_tests import build_test_message
from unit.alert.test_types import DOWN, Hook, secret, tell
from unit.fake_servers import fake_server

MARKUP = "<!channel> <@U1> <users/all> <at>Ann</at> @all <http://x|y> [y](http://x) ``` {{DATE(2026)}} a & b"
MARKED_UP = DOWN._replace(headline=MARKUP, text=f"first\n\n{MARKUP}\n")
OVER = DOWN._replace(number=1, kinds=("well",), severity="notice", headline="db serves again")
FORMATS = ("slack", "teams", "google-chat", "pagerduty", "alertmanager")


@pytest.fixture
def post(tmp_path):
    """Return a function that sends a message and returns the bodies of its requests."""
    hook = Hook("202 Accepted")
    with fake_server(hook) as port:

        def post(name, message):
            hook.posted.clear()
            keys = {"format": name} if name else {}
            tell("webhook", message, url=f"http://127.0.0.1:{port}/x", token_file=secret(tmp_path, "R0UTE"), **keys)
            return list(hook.posted)

        post.heads = hook.heads
        yield post


def test_slack_gets_plain_text_that_mentions_nobody(post):
    [body] = post("slack", DOWN)
    assert body["text"] == "CRITICAL: [shop] db is down: no node can run it"
    assert [(block["type"], block["text"]["text"]) for block in body["blocks"]] == [
        ("header", body["text"]),
        ("section", "db is down\n\nCause: …"),
    ]
    [body] = post("slack", MARKED_UP)
    assert body["mrkdwn"] is False and {block["text"]["type"] for block in body["blocks"]} == {"plain_text"}
    for text in (body["text"], body["blocks"][1]["text"]["text"]):
        assert "&lt;!channel&gt;" in text and "a &amp; b" in text and "<" not in text and "@all" not in text


def test_teams_gets_an_adaptive_card_without_markdown(post):
    [body] = post("teams", MARKED_UP)
    [attachment] = body["attachments"]
    assert (body["type"], attachment["contentType"]) == ("message", "application/vnd.microsoft.card.adaptive")
    card = attachment["content"]
    assert card["type"] == "AdaptiveCard" and {block["type"] for block in card["body"]} == {"RichTextBlock"}
    runs = [block["inlines"][0]["text"] for block in card["body"]]
    assert [run.replace("\u200b", "") for run in runs] == [f"CRITICAL: [shop] {MARKUP}", "first", MARKUP]
    assert not [run for run in runs if "<at>" in run or "{{" in run]


def test_google_chat_gets_only_fields_that_it_knows_and_no_markup(post):
    [first], [last] = post("google-chat", MARKED_UP), post("google-chat", OVER)
    assert set(first) == {"text", "thread"} and first["thread"] == last["thread"]
    assert first["text"].startswith("`CRITICAL: [shop] ") and "<" not in first["text"]
    assert first["text"].count("`") == len("``" + "```" + "```")


def test_pagerduty_alert_is_triggered_and_then_resolved(post):
    [trigger], [resolve] = post("pagerduty", DOWN), post("pagerduty", OVER)
    assert (trigger["routing_key"], trigger["event_action"]) == ("R0UTE", "trigger")
    assert [trigger["payload"][key] for key in ("summary", "source", "severity")] == [DOWN.subject, "shop", "critical"]
    assert resolve == {"routing_key": "R0UTE", "dedup_key": trigger["dedup_key"], "event_action": "resolve"}
    assert "R0UTE" not in str(post.heads)
    for other in (DOWN._replace(incident="418"), DOWN._replace(cluster="lab")):
        assert post("pagerduty", other)[0]["dedup_key"] != trigger["dedup_key"]


def test_test_alert_leaves_nothing_open_at_pagerduty(post):
    trigger, resolve = post("pagerduty", build_test_message("shop", "ops", 1.0))
    assert (trigger["payload"]["severity"], resolve["event_action"]) == ("info", "resolve")


@pytest.mark.parametrize("filler", ["&", "障害", "\N{FIRE}", "a\n", "{"])
def test_a_long_message_stays_within_the_limits_of_each_service(post, filler):
    long = DOWN._replace(headline=filler * 5000, text=filler * 40000, incident="4" * 300)
    header, section = (block["text"]["text"] for block in post("slack", long)[0]["blocks"])
    assert 0 < len(header) <= 150 and 2000 < len(section) <= 3000
    assert section.count("&") == section.count("&amp;")
    assert len(json.dumps(post("teams", long)[0])) < 21000
    assert len(json.dumps(post("google-chat", long)[0])) < 32000
    [event] = post("pagerduty", long)
    assert len(event["payload"]["summary"]) <= 1024 and len(event["dedup_key"]) <= 255
    assert len(json.dumps(event)) < 512000


@pytest.mark.parametrize("name", ["", *FORMATS])
def test_no_escape_sequence_reaches_a_webhook(post, name):
    odd = "a\x1b[31mb\x1b]0;title\x07c\x9b2Jd\u202ee\0"
    body = json.dumps(post(name, DOWN._replace(headline=odd, text=odd, facts={**DOWN.facts, "todo": [odd]})))
    assert "abcd e" in body
    assert not [one for one in ("u001b", "u0007", "u009b", "u202e", "u0000", "title") if one in body]
