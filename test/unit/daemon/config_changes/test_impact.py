"""The forecast of a change's impact, and the history that it is based on."""

from datetime import datetime

import pytest

from sundog.config.diff import diff
from sundog.config.load import parse
from sundog.core.placement.forecast import stable_ledger
from sundog.daemon.config.history import MAX_VERSIONS, ConfigHistory
from sundog.daemon.config_changes.impact import forecast_impacts
from sundog.daemon.config_changes.preflight import night_number
from sundog.incident.start_stop_durations import GroupDurations, measure_durations
from sundog.resource import parameters
from unit.two_nodes import WITNESS

OLD = (
    WITNESS
    + """groups:
  db: {nodes: [n1, n2], resources: {data: {type: zpool, pool: tank}}}
  web: {nodes: [n2, n1], after: [db], resources: {app: {type: exec, start: /bin/app}}}
"""
)


def cluster(text):
    return parse(text, name="c.yaml", types=parameters(), files={})


@pytest.mark.parametrize(
    "old, new, expected",
    [
        ("tank", "other", [("db", "restart", "n1", 5), ("web", "restart", "n2", None)]),
        ("tank}", "tank}, logs: {type: zpool, pool: logs}", [("db", "extend", "n1", None)]),
        ("[n1, n2]", "[n2]", [("db", "keep", "n1", None)]),
        ("[n2, n1], after: [db], resources: {app", "[n1], after: [db], resources: {new", [("web", "move", "n1", None)]),
        ("web:", "www:", [("web", "stop", None, None), ("www", "start", "n2", None)]),
        ("groups:", "groups: # all", []),
    ],
)
def test_impact_lists_each_affected_group(old, new, expected):
    before = cluster(OLD)
    after = cluster(OLD.replace(old, new))
    change = diff(before, after)
    found = forecast_impacts(
        before, after, change, stable_ledger(before), change.extended, {"db": GroupDurations([3, 90, 2], [2])}
    )
    assert [(one.group, one.action, one.to, one.seconds) for one in found] == expected


def test_a_partial_restart_is_estimated_from_the_moves_of_its_group():
    text = OLD.replace("tank}", "tank}, server: {type: exec, start: /bin/old, needs: [data]}")
    before = cluster(text)
    after = cluster(text.replace("/bin/old", "/bin/new"))
    times = {"db": GroupDurations([3], [2])}
    (found,) = forecast_impacts(before, after, diff(before, after), stable_ledger(before), ["db"], times)
    assert (found.keeps, found.seconds) == (("data",), 5)


def test_durations_come_from_cluster_history():
    lines = [
        (0, "ASSIGNED", "n1"),
        (4, "GROUP-ONLINE", "n1"),
        (10, "MOVE", "n1"),
        (12, "ASSIGNED", "n2"),
        (17, "GROUP-ONLINE", "n2"),
        (30, "NODE-DOWN", "n2"),
        (37, "TAKEOVER", "n1"),
        (43, "GROUP-ONLINE", "n1"),
    ]
    entries = [
        {
            "time": f"2026-01-01T00:00:{at:02}Z",
            "code": code,
            "node": node,
            "text": "",
            "group": "" if code == "NODE-DOWN" else "db",
        }
        for at, code, node in lines
    ]
    assert measure_durations(entries, ["db", "web"]) == {
        "db": GroupDurations([4, 5, 6], [2], [7]),
        "web": GroupDurations([], [], []),
    }


def test_only_the_last_configurations_are_kept(tmp_path):
    history = ConfigHistory(str(tmp_path), superseded_by=lambda: 0)
    for version in (1, 2, MAX_VERSIONS + 1):
        history.save(version, cluster(OLD))
    assert [one["version"] for one in history.versions(MAX_VERSIONS + 1)] == [2, MAX_VERSIONS + 1]


def test_nightly_preflight_begins_at_the_minute_of_the_node():
    nights = [night_number(datetime(2026, 6, 2, *clock).timestamp(), 5) for clock in ((0, 0), (3, 4), (3, 5), (23, 59))]
    assert [night - nights[0] for night in nights] == [0, 0, 1, 1]
