"""The fields that the console adds for a coordinator of an earlier version equal those of the current version."""

import pytest

from sundog.console.legacy_replies import add_missing_fields
from sundog.core.ledger import maintenance
from unit.coordinator import group, status


@pytest.mark.parametrize(
    ("what", "key"),
    [
        ("the cluster", maintenance.record_key()),
        ("node n1", maintenance.record_key(node="n1")),
        ("group web", maintenance.record_key("web")),
        ("web.data", maintenance.record_key("web.data")),
        ("monitor disk", maintenance.record_key(".disk")),
        ("node.data", maintenance.record_key("node.data")),
    ],
)
def test_maintenance_gets_its_scope(what, key):
    (row,) = add_missing_fields({"status": {"maintenance": [{"what": what}]}})["status"]["maintenance"]
    assert row["scope"] == maintenance.parse_key(key)


def test_fields_are_derived_from_text_only_if_missing():
    states = {
        "a": {"state": "answers; is to be removed"},
        "b": {"state": "silent"},
        "c": {"state": "stands by: 2 of 2"},
        "d": {"state": "stands by until n2 has answered"},
        "e": {"state": "answers", "answers": False},
    }
    voters = add_missing_fields({"quorum": {"holders": states}})["quorum"]["holders"]
    assert [name for name, one in voters.items() if one["answers"]] == ["a", "c"]
    told = status(old=group(why="first start"), new=group(why="first start", cause={"code": "moved"}))
    assert [one["cause"]["code"] for one in add_missing_fields({"status": told})["status"]["groups"].values()] == [
        "first-start",
        "moved",
    ]
