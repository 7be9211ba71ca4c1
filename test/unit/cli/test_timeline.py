"""`sundog timeline`: phases of moves, from the journals that leaders and owners write."""

import json

import pytest

from sundog.cli.main import run
from sundog.daemon.groups.durations import MethodDurations
from sundog.daemon.operations.history import merge_moves
from sundog.incident.entry_fields import SERVICE_UP
from sundog.incident.failover_timeline import (
    ANSWERED,
    NOTICED,
    PASSED_ON,
    STARTED,
    STOPPED,
    find_moves,
    with_first_checks,
    with_steps,
)
from sundog.units import Unit


def entry(at, code, node, text, **more):
    return {
        "time": f"2026-12-21T12:00:{at:06.3f}Z",
        "code": code,
        "severity": "notice",
        "group": "web",
        "node": node,
        "text": text,
        "at": at,
        **more,
    }


#: In a chronicle, which every host has.
FIRST = [
    entry(1.0, "ASSIGNED", "n1", "group web goes to n1: first start"),
    entry(2.0, "GROUP-ONLINE", "n1", "group web is online on n1"),
]
LEADER = [
    entry(10.0, "MOVE", "n1", "group web moves from n1 to n2: an operator moves it to n2"),
    entry(10.5, "ASSIGNED", "n2", "group web goes to n2: an operator moves it to n2"),
    entry(11.7, "GROUP-ONLINE", "n2", "group web is online on n2"),
]
#: In the journals of n1 and n2.
OWNERS = [
    entry(10.1, "GROUP-STOPPING", "n1", "group web stops on n1: an operator moves it to n2"),
    entry(10.4, "GROUP-STOPPED", "n1", "group web has stopped on n1", steps={"zpool data": [0.2, 0.0]}),
    entry(10.6, "GROUP-STARTING", "n2", "group web starts on n2: an operator moves it to n2"),
    entry(
        11.6,
        "GROUP-ONLINE",
        "n2",
        "group web is online on n2",
        steps={"floating-ip ip": [0.1, 0.05], "zpool data": [0.9, 0.1]},
    ),
]


def spans(move):
    return [(phase.kind, round(phase.took_s, 3)) for phase in move.phases]


def test_a_move_has_its_phases_on_every_host():
    first, move = find_moves([*FIRST, *LEADER], "web")
    assert (first.source, first.target, first.away_s) == ("", "n1", None)
    assert (move.source, move.target, move.why) == ("n1", "n2", "an operator moves it to n2")
    assert spans(move) == [(STOPPED, 0.5), (STARTED, 1.2)] and move.away_s == pytest.approx(1.7)


def test_owners_journals_add_the_time_of_each_resource():
    both = sorted([*FIRST, *LEADER, *OWNERS], key=lambda one: one["time"])
    _, move = find_moves(both, "web")
    assert spans(move) == [(STOPPED, 0.4), (PASSED_ON, 0.2), (STARTED, 1.0)]
    assert [step.text for step in move.phases[2].steps] == ["zpool data", "floating-ip ip"]
    assert move.phases[2].steps[0].took_s == pytest.approx(0.8) and move.away_s == pytest.approx(1.6)


def test_a_move_through_two_nodes_shows_the_steps_of_each_node_once():
    history = [
        *LEADER[:2],
        entry(11.0, "MOVE", "n2", "group web moves from n2 to n3: it failed on n2"),
        entry(11.5, "ASSIGNED", "n3", "group web goes to n3: it failed on n2"),
        entry(12.5, "GROUP-ONLINE", "n3", "group web is online on n3"),
    ]
    journals = [
        entry(10.4, "GROUP-STOPPED", "n1", "", steps={"stop on n1": [0.2, 0.0]}),
        entry(11.4, "GROUP-STOPPED", "n2", "", steps={"stop on n2": [0.3, 0.0]}),
        entry(12.4, "GROUP-ONLINE", "n3", "", steps={"start on n3": [0.8, 0.0]}),
    ]
    _, move = find_moves([*FIRST, *history], "web")
    assert [(phase.text, [step.text for step in phase.steps]) for phase in with_steps(move, journals).phases] == [
        ("stops on n1", ["stop on n1"]),
        ("starts on n2", []),
        ("stops on n2", ["stop on n2"]),
        ("starts on n3", ["start on n3"]),
    ]


def test_first_good_check_ends_its_own_move_despite_clock_skew():
    answers = entry(43.0, "GROUP-ANSWERS", "n2", "", steps={"monitor port": [30.0, 29.0], "monitor sql": [30.0, 0.0]})
    found = find_moves([*FIRST, *LEADER], "web")
    first, move = with_first_checks(found, [answers, answers])
    assert first == found[0] and spans(move) == [(STOPPED, 0.5), (STARTED, 1.2), (ANSWERED, 30.0)]
    assert [step.took_s for step in move.phases[-1].steps] == [1.0, 30.0]
    assert with_first_checks(found, [{**answers, "node": "n1"}]) == found


def test_failover_begins_at_the_last_heartbeat_of_the_failed_node():
    down = {
        **entry(
            20.0,
            "NODE-DOWN",
            "n1",
            "n1 has been silent on all links for 2 s: its lease has run out; last heard 2.500 s ago",
        ),
        "group": "",
    }
    takeover = entry(20.0, "TAKEOVER", "n2", "group web goes to n2: n1 is gone")
    *_, move = find_moves([*FIRST, down, takeover, entry(21.0, "GROUP-ONLINE", "n2", "")], "web")
    assert spans(move) == [(NOTICED, 2.5), (PASSED_ON, 0.0), (STARTED, 1.0)] and move.away_s == pytest.approx(3.5)
    assert (move.source, move.target, move.why) == ("n1", "n2", "n1 is gone")
    other = {**down, "node": "n3"}
    *_, move = find_moves([*FIRST, other, *LEADER], "web")
    assert move.source == "n1", "a host that the group did not run on has nothing to do with it"


def test_phase_that_ended_before_this_node_knew_of_it_has_no_duration():
    late = [{**one, "late": 1} for one in LEADER]
    assert len(find_moves([*FIRST, *late], "web")) == 1
    down = {**entry(20.0, "NODE-DOWN", "n2", "n2 is down, or cut off from the others", silent_s=2.0), "group": ""}
    takeover = entry(20.0, "TAKEOVER", "n1", "group web goes to n1: n2 is gone", was="n2")
    *_, move = find_moves([*late, down, takeover, entry(21.0, "GROUP-ONLINE", "n1", "")], "web")
    assert (move.source, move.away_s) == ("n2", 3.0)


def test_only_the_stop_is_downtime_when_a_group_is_offline_on_request():
    stop = [
        entry(30.0, "STOPPING", "n1", "group web is to stop on n1: an operator took it offline"),
        entry(30.5, "OFFLINE", "n1", "group web is offline: an operator took it offline"),
    ]
    start = [
        entry(50.0, "ASSIGNED", "n1", "group web goes to n1: an operator asked for it"),
        entry(51.0, "GROUP-ONLINE", "n1", ""),
    ]
    _, off, on = find_moves([*FIRST, *stop, *start], "web")
    assert (off.source, off.target, off.away_s) == ("n1", "", 0.5)
    assert (on.source, on.target, on.away_s) == ("", "n1", None)


def test_aborted_stop_is_not_a_move():
    kept = [
        LEADER[0],
        OWNERS[0],
        entry(10.9, "GROUP-KEPT", "n1", "group web goes on on n1: ann sits in /web"),
        entry(11.0, "STAYS", "n1", "group web stays on n1: ann sits in /web"),
    ]
    assert len(find_moves([*FIRST, *kept], "web")) == 1


def test_the_last_move_is_drawn_beside_earlier_ones(tmp_path, capsys):
    other = tmp_path / "n2.log"
    for path, lines in (
        (tmp_path / "chronicle", [*FIRST, *LEADER]),
        (tmp_path / "journal", [*LEADER[:2], *OWNERS[:2]]),
        (other, OWNERS[2:]),
    ):
        path.write_text("".join(json.dumps(one) + "\n" for one in lines))
    words = ["--directory", str(tmp_path), "--file", str(other)]
    assert run(["timeline", "web", *words]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert ", from n1 to n2: an operator moves it to n2" in lines[0] and max(map(len, lines[:8])) <= 100
    assert "  starts on n2" in lines[4] and lines[4].endswith("====    1.00 s") and "zpool data" in lines[5]
    table = [" ".join(line.split()[2:]) for line in lines[9:]]
    assert table == [
        "n1 n2 - 0.40 s 0.20 s 1.00 s - 1.60 s an operator moves it to n2",
        "- n1 - - - 1.00 s - - first start",
    ]
    assert run(["timeline", "wab", *words]) == 1 and "no move of wab" in capsys.readouterr().err
    assert run(["timeline", "web", *words, "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["moves"][1]["phases"][2]["steps"][0] == {
        "text": "zpool data",
        "at_s": 0.7,
        "took_s": 0.8,
    }


def test_the_journal_has_how_long_each_resource_took():
    now = [0.0]
    steps = MethodDurations(lambda: now[0])
    assert steps.extra_fields("GROUP-STARTING", "web") == {}
    for at, name, kind in ((1.0, "data", "zpool"), (3.0, "ip", "floating-ip")):
        now[0] = at
        steps.record_begin("web", name)
        now[0] = at + 0.5
        steps.record_end("web", Unit("web", name, kind))
    steps.record_end("web", Unit("web"))
    now[0] = 4.0
    assert steps.extra_fields("GROUP-ONLINE", "web") == {
        "steps": {"zpool data": [3.0, 2.5], "floating-ip ip": [1.0, 0.5]}
    }
    steps.record_end("web", Unit("web", "data", "zpool"))  # stopped from outside Sundog
    steps.extra_fields("GROUP-STOPPING", "web")
    now[0] = 6.0
    steps.record_end("web", Unit("web", "data", "zpool"))
    assert steps.extra_fields("GROUP-STOPPED", "web") == {"steps": {"zpool data": [2.0, 0.0]}}
    assert steps.extra_fields("ASSIGNED", "web") == {}


def test_rejoined_node_adds_missed_moves_without_duplicates():
    def move(begin, target, after_s=0):
        return {"begin": begin, "to": target, "phases": [{"kind": "started", "at_s": after_s}]}

    own = [move(0, "n1"), move(900, "n2")]
    missed = move(100, "n2")
    assert merge_moves(own, [move(1, "n1"), missed, move(870, "n2", 31)]) == [own[0], missed, own[1]]


def test_failover_is_one_move_although_the_group_was_offline_before_its_takeover():
    """A new leader reads the owner as off before the other nodes have reported to it."""
    off = "n1 is off: ipmi 10.9.0.1 reports that the power is off"
    failover = [
        {**entry(20.0, "NODE-DOWN", "n1", off, silent_s=4.0), "group": ""},
        entry(20.0, "OFFLINE", "n1", f"group web is offline: {off}"),
        entry(20.5, "TAKEOVER", "n2", f"group web goes to n2: {off}", ledger=9),
        entry(21.0, "GROUP-ONLINE", "n2", ""),
    ]
    _, move = find_moves([*FIRST, *failover], "web")
    assert (move.source, move.target, move.away_s) == ("n1", "n2", 5.0)
    assert [move.lasted(kind) for kind in (NOTICED, PASSED_ON, STARTED)] == [4.0, 0.5, 0.5]


def test_a_stop_is_not_timed_from_an_earlier_restart_of_the_resource():
    now = 0.0
    durations = MethodDurations(lambda: now)
    unit = Unit("web", "data", "zpool")
    durations.record_begin("web", "data")
    durations.record_end("web", unit)
    now = 100.0
    durations.extra_fields("GROUP-STOPPING", "web")
    now = 102.0
    durations.record_end("web", unit)
    assert durations.extra_fields("GROUP-STOPPED", "web") == {"steps": {"zpool data": [2.0, 0.0]}}


def test_move_keeps_its_downtime_if_the_group_serves_and_stops_before_the_ledger_has_it_online():
    history = [
        *LEADER[:2],
        entry(11.0, SERVICE_UP, "n2", "", own=1),
        entry(12.0, "MOVE", "n2", "group web moves from n2 to n1: an operator moves it to n1"),
        entry(13.0, "ASSIGNED", "n1", "group web goes to n1: an operator moves it to n1"),
        entry(15.0, "GROUP-ONLINE", "n1", ""),
    ]
    _, *moves = find_moves([*FIRST, *history], "web")
    assert [(one.source, one.target, one.away_s) for one in moves] == [("n1", "n2", 1.0), ("n2", "n1", 3.0)]
    assert spans(moves[0]) == [(STOPPED, 0.5), (STARTED, 0.5)]
