"""The status overview: problems come first, and forty groups fit a terminal of 80 columns."""

import re

from sundog.terminal.overview import render_overview
from sundog.terminal.show import TerminalSize
from unit.coordinator import group, status

TERMINAL = TerminalSize(80, 24)


def bare(text: str) -> "list[str]":
    return re.sub(r"\x1b\[[0-9;]*m", "", text).splitlines()


def forty(**odd):
    why = "chosen: " + "first " * 9
    found = status(
        **{
            **{f"shop{number}": group(owner=f"n{number % 2 + 1}", since_s=9000.0, why=why) for number in range(1, 41)},
            **odd,
        }
    )
    found["nodes"]["n3"]["state"] = "up"
    return found


def test_forty_groups_fit_a_terminal_and_what_is_wrong_comes_first():
    told = forty(
        shop7=group(state="offline", owner=None, why="n1: no pool tank; n2: " + "no address " * 9),
        shop9=group(resources={"db": "maintenance", "ip": "online"}),
    )
    lines = bare(render_overview(told, {}, TERMINAL))
    assert max(map(len, lines)) <= 80 and len(lines) <= 24
    wrong = lines.index("PROBLEMS")
    assert wrong == 2 and lines[3].startswith("  shop7: offline: n1: no pool tank")
    assert "  shop9: db maintenance" in lines
    assert wrong < next(at for at, line in enumerate(lines) if line.startswith("NODE"))
    assert "shop40" in "\n".join(lines), "where it runs"
    assert lines[-1] == "38 more groups are online and healthy: 'sundog status --all' lists them"
    assert sum(line.startswith("shop") for line in bare(render_overview(told, {}, TERMINAL, every=True))) == 40


def test_groups_of_a_host_that_is_down_are_not_counted_as_well():
    told = forty(shop7=group(owner="n3"))
    told["nodes"]["n3"]["state"] = "down"
    text = render_overview(told, {}, TERMINAL)
    assert "shop7: may not be serving: n3 is down" in text and "39 more groups are online and healthy" in text
    told["nodes"]["n3"]["detached"] = True
    assert "may not be serving" not in render_overview(told, {}, TERMINAL)


def test_a_pipe_has_every_group_on_one_line_with_all_that_is_to_say():
    text = render_overview(forty(), {}, TerminalSize())
    assert "\x1b" not in text and sum(line.startswith("shop") for line in text.splitlines()) == 40
    assert "first " * 8 + "first" in text


def test_groups_that_no_other_host_could_take_are_told_once_for_each_reason():
    why = "n2: it is not in the cluster now"
    alone = {**{f"shop{number}": why for number in range(1, 10)}, "shop11": "n2: no pool tank"}
    lines = render_overview(forty(), alone, TerminalSize()).splitlines()
    assert f"  shop1, shop2, shop3, shop4, shop5 and 4 more: no other node can run it: {why}" in lines
    assert "  shop11: no other node can run it: n2: no pool tank" in lines


def test_a_host_that_is_cut_off_says_that_it_may_be_wrong():
    lines = render_overview({**forty(), "leader": None}, {}, TerminalSize()).splitlines()
    assert lines[3].startswith("  no quorum: n2 has no leader, so its view of other nodes may be out of date")


def test_many_links_leave_the_groups_their_room():
    told = forty()
    told["nodes"]["n1"] = {**told["nodes"]["n1"], "links": {**{f"lan{n}": "up" for n in range(9)}, "serial": "lost"}}
    lines = bare(render_overview(told, {}, TERMINAL))
    assert "  n1: link serial lost" in lines and max(map(len, lines)) <= 80
    row = next(line for line in lines if line.startswith("n1*"))
    assert row.split()[4:9] == ["serial", "lost,", "9", "up", "shop2"]


def test_on_a_host_that_was_taken_out_the_others_are_not_called_wrong():
    told = status()
    for name, state in (("n1", "unknown"), ("n2", "out"), ("n3", "up")):
        told["nodes"][name] = {**told["nodes"][name], "state": state, "links": {}}
    lines = render_overview(told, {}, TerminalSize()).splitlines()
    assert lines[lines.index("PROBLEMS") + 1 :][:2] == ["  n2: not in the cluster for 3 min", ""]


def test_each_hosts_version_is_shown():
    told = status()
    for name, version in (("n1", "0.2.0"), ("n2", "0.2.0"), ("n3", None)):
        told["nodes"][name] = {**told["nodes"][name], "version": version}
    assert "version 0.2.0 on n1, n2; unknown on n3" in render_overview(told, {}, TerminalSize())


def test_a_group_that_stays_ill_is_wrong_on_every_host():
    why = "ill on n1: db: no answer; stays: no other node"
    told = forty(
        shop7=group(why=why, ill="ill on n1: db: no answer"),
        shop8=group(why="ill on n3: db: it has moved for that"),
        shop9=group(monitors={"page": {"state": "bad", "said": "refused"}}),
    )
    lines = bare(render_overview(told, {}, TERMINAL))
    assert lines[2:5] == ["PROBLEMS", f"  shop7: {why}", "  shop9: monitor page failed: refused"]
    assert lines[-1].startswith("38 more groups are online and healthy")


def test_of_a_coordinator_that_does_not_tell_what_is_ill_the_reason_is_still_shown():
    why = "ill on n1: db: no answer; stays: no other node"
    assert why in render_overview(forty(shop7=group(why=why)), {}, TerminalSize())
