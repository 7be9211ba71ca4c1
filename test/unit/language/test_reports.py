"""The lines that commands compose from several parts are Japanese in all of them."""

import re

import pytest

from sundog.cli.health import format_summary
from sundog.health.problem_codes import CRITICAL, DEGRADED, OK, STOPPED
from sundog.messages import msg
from sundog.terminal import formatting, status_overview

pytestmark = pytest.mark.translation

STILL_THERE = msg("group {group} is still on {owner}, which is being drained", group="G1", owner="N1")
STATUS = {
    "cluster": "C1",
    "nodes": {"N1": {"state": "up", "links": {"L1": "up", "L2": "down"}}},
    "groups": {"G1": {"state": "online", "wanted": "online", "owner": "N1", "serving": None}},
    "maintenance": [{"what": "node N1", "done": "drained"}],
    "problems": [{"code": "group-on-drained-node", "message": STILL_THERE}] * 2,
}


@pytest.fixture(autouse=True)
def japanese(monkeypatch):
    monkeypatch.setenv("LC_MESSAGES", "ja_JP.UTF-8")


def english_in(text):
    return re.findall("[a-z]+", text)


@pytest.mark.parametrize("health", [OK, DEGRADED, CRITICAL, STOPPED])
def test_the_first_line_of_health(health):
    assert english_in(format_summary({**STATUS, "health": health})) == []


def test_the_links_in_the_status():
    (row,) = formatting.node_rows(STATUS)
    summary = status_overview.summarise_links(STATUS["nodes"]["N1"]["links"])
    assert english_in(f"{row[3]} {summary}") == []
