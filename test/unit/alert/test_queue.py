"""The files of the alert queue: limits, damage, and compatibility with the last release."""

import json
import os

import pytest

from sundog.alertd import queue
from sundog.alertd.queue import MAX_MESSAGES, AlertQueue, summarize_queue
from sundog.incident import render
from sundog.incident.correlate import build_incidents
from unit.alert.alertd_cluster import FALLS, SERVES, Site, away, fails, host_monitor_blips, serves
from unit.alert.test_incident import BEGAN
from unit.alert.test_types import DOWN

DAMAGE = [
    b"",
    b"\xff\x00",
    b"[]",
    b"[" * 100000,
    b'{"alert": 1}',
    b'{"ops": {"1": [1]}, "1": null, "steady": NaN}',
    b'{"alert": "ops", "at": 1, "error": "", "message": ["shop", "1", 0, ["down"], "error", "h", "t", null]}',
    b'{"alert": [], "at": 1, "error": "", "message": ["", "1", 0, [], "x", 1, 1, {"groups": [], "nodes": []}]}',
]


def test_a_repetition_is_counted_as_held_back(tmp_path, monkeypatch):
    site = Site(tmp_path, monkeypatch)
    for at in (0, 200, 400, 600):
        site.until(at)
        site.happens(*host_monitor_blips(at))
        site.until(at + 10)
    monkeypatch.setattr(queue.SteadyClock, "now", lambda _: 700.0)
    (row,) = summarize_queue(str(site["n2"].folder / "alerts"), site.cluster.alerts)
    assert (row["waiting"], row["held"], row["trouble"], row["keys"]) == (1, 1, "", [f"n2-{BEGAN + 600:.0f}"])


def test_full_queue_keeps_the_newest_and_closing_messages_without_rereading_files(tmp_path, monkeypatch):
    waiting = AlertQueue(str(tmp_path), 0.0)
    monkeypatch.setattr(os, "listdir", None)
    monkeypatch.setattr(queue, "read_object", None)
    waiting.put("ops", DOWN._replace(incident="end", kinds=("well",), number=1), 0.0, 0.0)
    for number in range(3 * MAX_MESSAGES):
        waiting.put("ops", DOWN._replace(incident=str(number)), 0.0, 0.0)
    assert [item.message.key for item in waiting.items()] == [
        "end",
        *map(str, range(2 * MAX_MESSAGES + 1, 3 * MAX_MESSAGES)),
    ]


@pytest.mark.parametrize("damage", DAMAGE, ids=range(len(DAMAGE)))
def test_damaged_files_stop_nothing(tmp_path, monkeypatch, capfd, damage):
    site = Site(tmp_path, monkeypatch)
    site.refuse = away
    site.happens(fails(0), serves(1))
    site.until(10)
    folder = site["n2"].folder / "alerts"
    for name in (
        "00000007-ops.json",
        "12345678x.json",
        "clock",
        "deliveries",
        "incidents",
        "notes",
        "problems",
        "sent-ops",
    ):
        (folder / name).write_bytes(damage)
    assert summarize_queue(str(folder), site.cluster.alerts)[0]["waiting"] == 1
    site.refuse = lambda *_: None
    site["n2"].reboot()
    site.until(100)
    assert site.told() == [("n2", "well")]
    assert "00000007-ops.json is damaged" in capfd.readouterr().err and not list(folder.glob("0*.json"))


@pytest.mark.parametrize(("by", "waiting", "expected"), [("n2", [], 0), ("n3", ["ops"], 1)])
def test_the_files_of_the_last_release_are_taken_over(tmp_path, monkeypatch, by, waiting, expected):
    """A queued message is sent, and so is one that still waited on another node.

    A delivered message is not sent again.
    """
    site = Site(tmp_path, monkeypatch)
    site.happens(*FALLS, SERVES)
    (incident,) = build_incidents([*FALLS, SERVES], BEGAN)
    folder = site["n2"].folder / "alerts"
    folder.mkdir()
    stored = {
        "notes": {incident.id: [json.dumps(render.state_signature(incident)), BEGAN + 12, by, 0, waiting, BEGAN]},
        "sent-ops": {"web: well": [BEGAN + 9 * 3600, 4]},
        "00000003-ops.json": {
            "alert": "ops",
            "at": BEGAN + 9 * 3600,
            "error": "no mail server",
            "message": [
                "shop",
                "7",
                0,
                ["well"],
                "notice",
                "web recovered on n2",
                "",
                {"groups": [{"group": "web"}], "nodes": []},
            ],
        },
    }
    for name, content in stored.items():
        (folder / name).write_text(json.dumps(content))
    site["n2"].restart()
    site.until(100)
    assert [one.headline for _, one in site.sent] == [
        "web recovered on n2 (4 more times since the last alert)",
        *["db failed over to n2; n1 is down"] * expected,
    ]
