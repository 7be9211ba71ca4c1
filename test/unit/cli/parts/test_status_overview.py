"""The status overview: problems come first, and forty groups fit a terminal of 80 columns."""

import re

from sundog.health.problem import Problem
from sundog.terminal.formatting import TerminalSize
from sundog.terminal.status_overview import render_overview
from unit.coordinator import group, status

TERMINAL = TerminalSize(80, 24)


def plain_lines(text: str) -> "list[str]":
    return re.sub(r"\x1b\[[0-9;]*m", "", text).splitlines()


def status_with_forty_groups(**odd):
    why = "chosen: " + "first " * 9
    found = status(
        **{
            **{f"shop{number}": group(owner=f"n{number % 2 + 1}", since_s=9000.0, why=why) for number in range(1, 41)},
            **odd,
        }
    )
    found["nodes"]["n3"]["state"] = "up"
    return found


def test_forty_groups_fit_a_terminal_and_problems_come_first():
    told = status_with_forty_groups(
        shop7=group(state="offline", owner=None, serving=False, why="n1: no pool tank; n2: " + "no address " * 9),
        shop9=group(serving=False, resources={"db": "maintenance", "ip": "online"}),
    )
    problems = [
        Problem("group-down", "shop7", None, "shop7: offline: n1: no pool tank", "", "shop7"),
        Problem("group-unhealthy", "shop9", "n1", "shop9: db failed", "", "shop9"),
    ]
    told.update(health="critical", problems=[problem.as_json(1e9, 0) for problem in problems])
    lines = plain_lines(render_overview(told, TERMINAL))
    assert max(map(len, lines)) <= 80 and len(lines) <= 24
    wrong = lines.index("PROBLEMS")
    assert wrong == 3 and lines[4].startswith("  shop7: offline: n1: no pool tank")
    assert lines[5].startswith("  shop9: db failed")
    assert wrong < next(at for at, line in enumerate(lines) if line.startswith("NODE"))
    assert "shop40" in "\n".join(lines), "where it runs"
    assert lines[-1] == "38 more groups are online and healthy: 'sundog status --all' lists them"
    assert sum(line.startswith("shop") for line in plain_lines(render_overview(told, TERMINAL, every=True))) == 40


def test_pipe_gets_one_complete_line_for_each_group():
    text = render_overview(status_with_forty_groups(), TerminalSize())
    assert "\x1b" not in text and sum(line.startswith("shop") for line in text.splitlines()) == 40
    assert "first " * 8 + "first" in text


def test_many_links_are_counted_to_leave_room_for_the_groups():
    told = status_with_forty_groups()
    told["nodes"]["n1"] = {**told["nodes"]["n1"], "links": {**{f"lan{n}": "up" for n in range(9)}, "serial": "lost"}}
    lines = plain_lines(render_overview(told, TERMINAL))
    assert max(map(len, lines)) <= 80
    row = next(line for line in lines if line.startswith("n1*"))
    assert row.split()[4:9] == ["serial", "lost,", "9", "up", "shop2"]


def test_version_of_each_node_is_shown():
    told = status()
    for name, version in (("n1", "0.7.0"), ("n2", "0.7.0"), ("n3", None)):
        told["nodes"][name] = {**told["nodes"][name], "version": version}
    assert "version 0.7.0 on n1, n2; unknown on n3" in render_overview(told, TerminalSize())
