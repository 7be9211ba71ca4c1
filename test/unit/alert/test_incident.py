"""Incidents from recorded and constructed histories, each with its cause and its times."""

import json
from pathlib import Path
from typing import Any

import pytest

from sundog.cli.main import run
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.daemon._history import cluster_history
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.errors import ConfigProblem
from sundog.incident import render
from sundog.incident.correlate import Incident, build_incidents, format_timestamp, parse_timestamp
from sundog.incident.history_files import FILE, read_history
from sundog.journal.writer import JournalWriter
from unit.components import make_history_recorder

DATA = Path(__file__).parents[2] / "data/chronicles"
BEGAN = parse_timestamp("2026-12-21T12:00:00.000Z")


def recorded(name: str) -> list[Incident]:
    """Return a history that three real coordinators wrote."""
    lines = [json.loads(line) for line in (DATA / f"{name}.jsonl").read_text().splitlines()]
    return build_incidents(lines, parse_timestamp(lines[-1]["time"]) + 60)


def entry(after_s: float, code: str, node: str, text: str, **more: Any) -> dict[str, Any]:
    return {
        "time": format_timestamp(BEGAN + after_s),
        "code": code,
        "severity": "notice",
        "group": "",
        "node": node,
        "text": text,
        "ledger": int(after_s) + 100,
        **more,
    }


def lost(after_s: float, node: str = "n1") -> dict[str, Any]:
    return entry(after_s, "NODE-DOWN", node, f"{node} is down, or cut off from the others", silent_s=2.0)


def db(after_s: float, code: str, node: str, why: str, was: str = "") -> dict[str, Any]:
    return entry(after_s, code, node, f"group db does something: {why}", group="db", **({"was": was} if was else {}))


def test_lost_node_and_the_failover_of_its_group_are_one_incident() -> None:
    moved, taken, offline = recorded("moved")
    assert (moved.asked, moved.cause, render.render_headline(moved)) == (
        True,
        "an operator moves it to n2",
        "web switched over to n2",
    )
    assert (taken.asked, render.render_headline(taken)) == (False, "web failed over to n1; n2 is back")
    assert taken.cause == "n2 is down, or cut off from the others"
    (group,) = taken.groups
    assert (group.was, group.node, group.state) == ("n2", "n1", "serves") and 1 <= (group.away_s or 0) < 3
    assert render.incident_kinds(taken) == {"moved", "well"} and not render.next_steps(taken)
    assert (offline.asked, render.render_headline(offline)) == (True, "web was taken offline as requested")


def test_rejoining_node_lists_missed_incidents_without_durations() -> None:
    _, missed, _ = recorded("returned")
    assert missed.late and missed.groups[0].away_s is None
    assert "the reporting node was out of the cluster" in render.render_report(render.as_json(missed), str)


def test_unplaceable_group_and_lost_quorum_are_reported_while_they_last() -> None:
    lines = [json.loads(line) for line in (DATA / "nowhere.jsonl").read_text().splitlines()]

    def until(code: str) -> Incident:
        end = next(place for place, line in enumerate(lines) if line["code"] == code) + 1
        return build_incidents(lines[:end], parse_timestamp(lines[end - 1]["time"]) + 10)[0]

    nowhere = until("OFFLINE")
    assert render.render_headline(nowhere) == "web is down: no node can run it; n1 is down" and not nowhere.ended
    assert render.render_report(render.as_json(nowhere), str).splitlines()[0].count("no node can run it") == 1
    assert render.incident_kinds(nowhere) == {"down", "no-host", "host-lost"}
    assert render.next_steps(nowhere)[0] == "if no node can run the group, run 'sundog explain web' to see why"
    assert (nowhere.groups[0].away_s or 0) > 10
    two = nowhere._replace(groups=(*nowhere.groups, nowhere.groups[0]._replace(group="db")))
    assert render.render_headline(two) == "web, db are down: no node can run them; n1 is down"
    assert render.render_headline(until("NO-LEADER")) == "n2 has no quorum; n1 is down"
    (whole,) = recorded("nowhere")
    assert (
        render.render_headline(whole) == "web failed over to n3; n1 is down" and whole.ended and whole.id == nowhere.id
    )


def test_group_that_waits_for_fencing_has_advice_for_the_operator() -> None:
    story = [lost(0), db(0, "WAITS-FOR-FENCE", "n1", "waits for fencing of n1: ipmi is silent", "n1")]
    (one,) = build_incidents(story, BEGAN + 30)
    assert render.render_headline(one) == "db is down: failover waits for fencing of n1; n1 is down"
    assert "make sure that n1 is powered off, then run 'sundog fence confirm n1'" in render.next_steps(one)
    story += [db(40, "TAKEOVER", "n2", "an operator confirms that n1 is off"), db(41, "GROUP-ONLINE", "n2", "")]
    (one,) = build_incidents(story, BEGAN + 9999)
    assert one.groups[0].away_s == 43 and one.ended == format_timestamp(BEGAN + 41)


@pytest.mark.parametrize(
    "last, headline",
    [
        (("GROUP-ONLINE", "n1", "an operator asked for it"), "db is online again on n1"),
        (("OFFLINE", "n1", "it is not in the configuration"), "db was taken offline as requested"),
    ],
)
def test_a_restart_lasts_until_the_group_is_back_or_removed(last: tuple[str, str, str], headline: str) -> None:
    why = "an operator restarts it"
    story = [db(0, "STOPPING", "n1", why, "n1"), db(1, "OFFLINE", "n1", why), db(9, *last)]
    (one,) = build_incidents(story, BEGAN + 60)
    assert (one.asked, render.render_headline(one), one.groups[0].away_s) == (True, headline, 9)


def test_clean_node_shutdown_is_planned_work() -> None:
    ends = "the coordinator of n1 ends"
    story = [
        db(0, "MOVE", "n1", ends, "n1"),
        db(1, "ASSIGNED", "n2", ends),
        db(2, "GROUP-ONLINE", "n2", ends),
        lost(8),
        entry(20, "NODE-DOWN", "n3", "n3 has left the cluster: its coordinator was ended"),
    ]
    assert [one.asked for one in build_incidents(story, BEGAN + 30)] == [True, True, True]


def test_failure_soon_after_another_joins_its_incident_and_a_later_one_does_not() -> None:
    def falls(at: float) -> list[dict[str, Any]]:
        return [db(at, "STOPPING", "n1", "ill on n1: db: it hangs", "n1"), db(at + 5, "GROUP-ONLINE", "n1", "")]

    soon, later = build_incidents([*falls(0), *falls(30), *falls(200)], BEGAN + 300)
    assert (soon.groups[0].away_s, later.groups[0].away_s, soon.id, later.id) == (10, 5, "100", "300")
    assert render.render_headline(later) == "resource db of db failed on n1; db recovered on n1"
    assert render.incident_kinds(later) == {"well"}
    assert not render.next_steps(later), "only the status knows whether anything is left to do"


def test_incident_of_an_unhealthy_group_stays_open_until_it_recovers() -> None:
    ill = db(0, "GROUP-ILL", "n1", "db: it does not answer; stays: it has no other node", "n1")
    (one,) = build_incidents([ill], BEGAN + 5)
    assert (
        render.render_headline(one) == "db is unhealthy on n1"
        and "fix the reported problem" in render.next_steps(one)[0]
    )
    (one,) = build_incidents([ill, db(9, "GROUP-WELL", "n1", "")], BEGAN + 20)
    assert one.ended and one.groups[0].away_s == 9


def test_local_restart_is_a_node_local_incident_unless_the_group_fails_over() -> None:
    own = {"was": "n1", "own": 1}
    ill = {**db(0, "RESOURCE-ILL", "n1", "refused"), **own}
    restarts = {**db(1, "RESTARTING", "n1", "refused"), **own}
    well = {**db(6, "RESOURCE-WELL", "n1", ""), **own}
    (one,) = build_incidents([ill, restarts, well], BEGAN + 20)
    assert (one.own, one.id, one.cause, render.render_headline(one)) == (
        True,
        "100-n1",
        "refused",
        "db recovered on n1",
    )
    assert one.ended and one.groups[0].away_s == 6
    moves = [db(20, "MOVE", "n1", "ill on n1: db: refused", "n1"), db(25, "GROUP-ONLINE", "n2", "")]
    (one,) = build_incidents([ill, restarts, *moves], BEGAN + 30)
    assert (one.own, one.id, one.cause) == (False, "120", "refused")
    assert render.render_headline(one) == "db failed on n1; db failed over to n2"
    adopted = {**entry(40, "ADOPTED", "n1", "n1 adopts what runs: db (online)"), **own}
    assert build_incidents([ill, adopted], BEGAN + 50)[
        0
    ].ended  # it becomes unhealthy again if the health check fails again


def test_the_first_start_of_a_group_is_no_incident() -> None:
    wait = db(0, "OFFLINE", "", "no node can run it: n1: it is not in the cluster now")
    starts = [db(3, "ASSIGNED", "n1", "n1 can run it now"), db(4, "GROUP-ONLINE", "n1", "")]
    assert not build_incidents([wait, *starts], BEGAN + 9)
    assert build_incidents([wait], BEGAN + 9)[0].groups[0].state == "nowhere"


def test_a_failover_soon_after_a_first_start_that_had_to_wait_is_an_incident() -> None:
    first = [
        db(0, "OFFLINE", "", "no node can run it: n1: failed here once"),
        db(3, "ASSIGNED", "n1", "n1 can run it now"),
        db(4, "GROUP-ONLINE", "n1", ""),
    ]
    moved = [db(9, "MOVE", "n2", "ill on n1: it does not answer", "n1"), db(12, "GROUP-ONLINE", "n2", "")]
    (found,) = build_incidents([*first, *moved], BEGAN + 99)
    assert (found.groups[0].was, found.groups[0].node) == ("n1", "n2")


# ---- recording the history


def ledger(version: int, joined: bool = True, **groups: GroupEntry) -> Ledger:
    return Ledger(version, members={"n1": Member("boot1", 1, "1", joined)}, groups=groups)


def follow(told: HistoryRecorder, before: Ledger, after: Ledger, leads: bool = True) -> None:
    told.record_ledger_change(before, after, leads, {}, lambda node: 2.5, lambda entry: {})


def test_each_node_records_the_changes_of_the_ledger(tmp_path: Path) -> None:
    told = make_history_recorder("n2", str(tmp_path))
    runs = ledger(4, db=GroupEntry("online", "n1", 1))
    waits = ledger(5, False, db=GroupEntry("online", "n1", 1, reason="waits for fencing of n1"))
    follow(told, runs, waits)
    follow(told, waits, ledger(6, db=GroupEntry("online", "n1", 1, reason="n1 came back before it was fenced")))
    told.close()
    with open(tmp_path / FILE, "a") as file:
        file.write('[1]\n{"time": "2026-1')
    said = [(one["code"], one["ledger"], one.get("was"), one.get("silent_s")) for one in read_history(str(tmp_path))]
    assert said == [
        ("NODE-DOWN", 5, None, 2.5),
        ("WAITS-FOR-FENCE", 5, "n1", None),
        ("JOINED", 6, None, None),
        ("GROUP-ONLINE", 6, None, None),
    ]


def test_changes_during_a_node_absence_are_marked_as_late(tmp_path: Path) -> None:
    told = make_history_recorder("n2", str(tmp_path))
    one, two, three = (ledger(number, db=GroupEntry("online", f"n{number}", number)) for number in (1, 2, 3))
    follow(told, one, two, leads=False)
    follow(told, two, three, leads=False)
    assert [(line.get("late"), line["was"]) for line in read_history(str(tmp_path))] == [(1, "n1"), (None, "n2")]


def test_owner_health_checks_are_copied_from_its_journal(tmp_path: Path) -> None:
    journal = JournalWriter(str(tmp_path / "journal"), print)
    told = make_history_recorder("n2", str(tmp_path))
    journal.follow(told.record_journal_entry)
    follow(told, ledger(6), ledger(7))
    journal.add("FENCED", "notice", "n1 is off", "", "n1")
    heard = journal.add("RESTARTING", "notice", "db of group db is restarted on n2: refused", "db", "n2")
    (copied,) = read_history(str(tmp_path))
    assert [copied[name] for name in ("code", "text", "at")] == [heard[name] for name in ("code", "text", "at")]
    assert [copied[name] for name in ("ledger", "was", "own", "by")] == [7, "n2", 1, "n2"]


def test_node_without_quorum_records_that_once_after_a_delay(tmp_path: Path) -> None:
    said: list[tuple[str, ...]] = []
    told = make_history_recorder("n2", str(tmp_path), lambda *line: said.append(line))
    for at, leader in ((0, ""), (29, ""), (31, ""), (99, ""), (100, "n1"), (125, ""), (129, ""), (130, "n1")):
        told.check_leader(at, leader, 7, lambda: "2 of 3 votes must agree", lambda: True)
    assert [(line[0], line[2]) for line in said] == [
        ("NO-LEADER", f"n2 has had no leader for {cluster_history.NO_LEADER_DELAY_S:g} s: 2 of 3 votes must agree"),
        ("LEADER-BACK", "n1 is the leader"),
    ]


# ---- the command


def test_incidents_can_be_read_while_no_coordinator_runs(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / FILE).write_bytes((DATA / "moved.jsonl").read_bytes())
    assert run(["incident", "list", "--directory", str(tmp_path)]) == 0
    assert "web failed over to n1; n2 is back" in capsys.readouterr().out
    assert run(["incident", "show", "9", "--directory", str(tmp_path), "--json"]) == 0
    told = json.loads(capsys.readouterr().out)["incident"]
    assert (told["id"], told["groups"][0]["node"], told["nodes"][0]["node"]) == ("9", "n1", "n2")
    assert run(["incident", "show", "--directory", str(tmp_path)]) == 0
    assert capsys.readouterr().out.startswith("web was taken offline as requested\n")
    assert run(["incident", "show", "5", "--directory", str(tmp_path)]) == 2
    assert "there is no incident '5': the latest is 12" in capsys.readouterr().err.replace(";", ":")
    assert run(["incident", "list", "--directory", str(tmp_path / "nowhere")]) == 2


def test_node_without_a_history_has_no_coordinator_yet(tmp_path: Path) -> None:
    with pytest.raises(ConfigProblem, match="there is no"):
        read_history(str(tmp_path))


def test_suspended_group_on_a_lost_node_is_down_until_it_is_resumed() -> None:
    down = db(3, "SUSPENDED-DOWN", "n1", "no node can run it: it is suspended: patching (ann)", "n1")
    (one,) = build_incidents([lost(2), down], BEGAN + 10)
    assert (one.ended, one.groups[0].state, one.groups[0].away_s) == ("", "nowhere", 10.0)
