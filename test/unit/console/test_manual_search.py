"""The search of the console's manual: what it finds, in which order, and what it refuses."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor, as_completed
from urllib.parse import quote

import jsonschema
import pytest

from sundog import _facets
from sundog.console._manual_search.results import MAX_RESULTS
from sundog.console._manual_search.route import MAX_PENDING_SEARCHES, MAX_QUERY_LENGTH, ManualSearch
from sundog.console._manual_search.sections import split_page
from sundog.console.manual import Manual
from sundog.console.openapi import build_description
from unit.console.console_server import serve


def search(pages, query, language="en"):
    return ManualSearch(pages.items).search(query, language)


def find(pages, query, language="en"):
    return [result["url"] for result in search(pages, query, language)["results"]]


def is_found(text, query):
    return find({"page.html": f"# Page\n\n{text}\n"}, query) == ["page.html"]


def ask(console, query):
    return console.stranger().get(f"/manual/search.json?q={quote(query)}")


@pytest.fixture(scope="module")
def console(tmp_path_factory):
    with serve({}, tmp_path_factory.mktemp("console")) as served:
        yield served


def test_a_result_has_the_section_the_title_and_an_excerpt_without_markup():
    source = (
        "# Pools\n\nIntroduction.\n\n## The `zpool` type\n\n| key | meaning |\n| --- | --- |\n| `pool` | Its name |\n"
        "| `scrub` | **Starts** a [check of `a\\|b`](other.md#scrub) for <NAME> |\n"
    )
    assert search({"pools.html": source}, "scrub")["results"] == [
        {
            "url": "pools.html#the-zpool-type",
            "title": "Pools",
            "heading": "The zpool type",
            "language": "en",
            "excerpt": ["", "scrub", " · Starts a check of a|b for <NAME>"],
        }
    ]


def test_a_long_passage_is_cut_around_its_match():
    [result] = search({"page.html": "# Page\n\n" + "before " * 200 + "scrub " + "after " * 200}, "scrub")["results"]
    assert re.fullmatch(r"… (before ){5,10}\^scrub\^( after){10,40} …", "^".join(result["excerpt"]))


def test_an_excerpt_shows_the_term_that_the_heading_lacks():
    [result] = search({"page.html": "# Move\n\nMove a group.\n\nAdd `--force`.\n"}, "move --force")["results"]
    assert result["excerpt"] == ["Add ", "--force", "."]


def test_headings_rank_above_text_the_guide_above_the_reference_and_developer_pages_last():
    source = "# Page\n\n## Text\n\nscrub scrub\n\n## Start a scrub\n"
    pages = dict.fromkeys(["developer/a.html", "reference/a.html", "guide/a.html"], source)
    assert find(pages, "scrub") == [
        "guide/a.html#start-a-scrub",
        "reference/a.html#start-a-scrub",
        "guide/a.html#text",
        "reference/a.html#text",
        "developer/a.html#start-a-scrub",
        "developer/a.html#text",
    ]


def test_a_definition_ranks_above_a_phrase_and_that_above_scattered_words():
    pages = {
        "scattered.html": "# A\n\npool pool pool\n\nscrub scrub\n",
        "passage.html": "# B\n\nA scrub reads the pool, and the pool is slow.\n",
        "phrase.html": "# C\n\nAfter a pool scrub, wait.\n",
        "definition.html": "# D\n\n| `pool scrub` | Reads every block of all the disks |\n",
    }
    assert find(pages, "pool scrub") == list(reversed(pages))


def test_a_title_supplies_some_of_the_words_but_not_all():
    pages = {"pools.html": "# Pools\n\n## Scrub\n\n## Export\n"}
    assert find(pages, "pool scrub") == ["pools.html#scrub"]
    assert find(pages, "pool") == ["pools.html"]


def test_only_the_best_results_are_returned_but_all_are_counted():
    found = search({"page.html": "# Page\n" + "## Scrub\n" * (MAX_RESULTS + 3)}, "scrub")
    assert (found["total"], len(found["results"])) == (MAX_RESULTS + 3, MAX_RESULTS)


@pytest.mark.parametrize(
    ("query", "match", "other"),
    [
        ("--accept-outage", "Add `--accept-outage`.", "Accept the outage."),
        ("`max_loss`:", "Set `groups.db.MAX_LOSS`.", "The max loss."),
        ("no-ready-node", "```\n# a comment\ncode: no-ready-node\n```", "There is no ready node."),
        ("timing.timeout", "See `timing.timeout`.", "The timing timeout."),
        ("a*(b", "Type `a*(b`.", "Type aab."),
        ("How do I replace drives?", "Replacing a drive", "Replace a node"),
        ("moved", "Move it", "Remove it"),
        ("config", "The configuration", "Reconfigure"),
        ("ip", "An IP address", "IPMI or a script"),
        ("other", "[The other page](a.md)", "[A page](other.md) <!-- other -->"),
        ("クォーラムディスクを追加する方法", "追加できるのはクォーラムディスクです。", "クォーラムディスクを外す。"),
        ("障害復旧", "障害から復旧します。", "障害が起きます。"),
        ("サーバー", "サーバを止める。", "サービスを止める。"),
        ("ｿﾞｰﾝ　ｗｅｂ", "ゾーン web を止める。", "ゾーン db を止める。"),
        ("max_lossの意味は？", "Set `max_loss`.", "意味はありません。"),
    ],
)
def test_a_query_finds_its_subject_and_not_a_similar_text(query, match, other):
    assert is_found(match, query)
    assert not is_found(other, query)


@pytest.mark.parametrize("query", ["", "  ", "?!", "。", "\0", "ー", "\\"])
def test_a_query_without_words_finds_nothing(query):
    assert not is_found("Some text.", query)


def test_japanese_pages_come_last_for_an_english_reader():
    pages = {"guide/a.ja.html": "# ゾーン\n\nzoneadm\n", "reference/a.html": "# Zones\n\nzoneadm\n"}
    assert find(pages, "zoneadm", "ja") == list(pages)
    assert find(pages, "zoneadm", "en") == list(reversed(pages))


def test_redirects_are_not_searched():
    manual = Manual()
    assert "choose-votes.html" in manual.names.values()
    assert {"choose-votes.html", "quorum.html"} & dict(manual.read_sources()).keys() == {"quorum.html"}


@pytest.mark.slow
def test_every_section_has_the_anchor_of_its_rendered_heading():
    manual = Manual()
    for page, source in manual.read_sources():
        rendered = re.findall(r'<h\d id="([^"]*)"', manual.read(page).decode())
        assert [section.anchor for section in split_page(page, source)] == ["", *rendered[1:]], page


def test_the_route_needs_no_login_and_its_reply_is_as_described(console):
    reply = ask(console, "--accept-outage").json
    described = build_description()["paths"]["/manual/search.json"]["get"]["responses"]["200"]
    jsonschema.validate(reply, described["content"]["application/json"]["schema"])
    assert "reference/commands.html#sundog-group-move" in [result["url"] for result in reply["results"]]


def test_an_overlong_query_is_refused_and_the_pages_are_read_once_at_the_first_search(tmp_path, monkeypatch):
    readings = []
    monkeypatch.setattr(Manual, "read_sources", lambda manual: readings.append(manual) or [])
    with serve({}, tmp_path) as console:
        assert console.stranger().get("/manual/search.html").status == 200
        refusal = ask(console, "x" * (MAX_QUERY_LENGTH + 1))
        assert (refusal.status, refusal.json["code"], readings) == (400, "bad-request", [])
        assert [ask(console, "x" * MAX_QUERY_LENGTH).status for _ in range(2)] == [200, 200]
        assert len(readings) == 1


def test_the_console_answers_during_searches_and_refuses_too_many(tmp_path, monkeypatch):
    may_finish = threading.Event()
    monkeypatch.setattr(Manual, "read_sources", lambda manual: may_finish.wait(60) and [])
    with serve({}, tmp_path) as console, ThreadPoolExecutor(MAX_PENDING_SEARCHES + 1) as clients:
        try:
            searches = [clients.submit(ask, console, "zone") for _ in range(MAX_PENDING_SEARCHES + 1)]
            assert next(as_completed(searches, 30)).result().status == 429
            assert console.stranger().get("/manual/search.html").status == 200
        finally:
            may_finish.set()
        assert [search.result().status for search in searches].count(200) == MAX_PENDING_SEARCHES
        assert ask(console, "zone").status == 200


def test_without_its_facet_the_search_names_the_facet(console, monkeypatch):
    monkeypatch.setattr(_facets, "is_off", lambda facet: facet == _facets.MANUAL)
    refusal = ask(console, "zone")
    assert refusal.status == 404 and "sundog.manual=true" in refusal.json["remedy"]
    assert console.stranger().get("/manual/search.html").status == 200
    assert console.stranger().get("/manual/index.html").status == 404
