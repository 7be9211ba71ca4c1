"""Formatting of tables, ages and colours, for a terminal and for a pipe."""

import re
import sys

import pytest

from sundog.terminal import formatting
from sundog.terminal.colour import coloured

HEAD = ("NODE", "STATE")
ROWS = [("n1", "up"), ("node-22", "down")]


def test_a_pipe_gets_plain_aligned_columns() -> None:
    assert formatting.plain_table(HEAD, ROWS).splitlines() == ["NODE     STATE", "n1       up", "node-22  down"]


def test_a_terminal_gets_the_same_cells_as_a_pipe() -> None:
    drawn = re.sub(r"\x1b\[[0-9;]*m", "", formatting.coloured_table(HEAD, ROWS, 80))
    assert [line.split() for line in drawn.splitlines()] == [["NODE", "STATE"], ["n1", "up"], ["node-22", "down"]]


def test_control_sequences_in_cells_and_journal_entries_are_removed() -> None:
    assert "\x1b" not in formatting.table(HEAD, [("n1", "failed: \x1b[2Jgone\nnext")])
    line = formatting.format_journal_entry(
        {"time": "T", "severity": "error", "code": "X", "group": "web", "node": "", "text": "\x1b[2J\nz"}
    )
    assert "\x1b" not in line
    assert "\n" not in line


@pytest.mark.parametrize(
    ("seconds", "text"), [(0.4, "0 s"), (119, "119 s"), (120, "2 min"), (7200, "2 h"), (172800, "2 d"), (None, "-")]
)
def test_an_age_has_one_unit(seconds: float, text: str) -> None:
    assert formatting.format_age(seconds) == text


def test_only_sundogs_own_colour_sequences_reach_the_terminal():
    said = formatting.sanitise("\x1b[31mred\x1b[0m \x1b[2J\x1b]0;title\x07\x1b[8mhidden\nnext")
    assert said == "\x1b[31mred\x1b[0m hidden\nnext"


def test_states_are_coloured_unless_no_color_is_set(monkeypatch) -> None:
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.delenv("NO_COLOR", raising=False)
    assert formatting.sanitise(formatting.colour_state("down")) == "\x1b[31mdown\x1b[0m"
    monkeypatch.setenv("NO_COLOR", "1")
    assert formatting.colour_state("down") == "down"


@pytest.mark.parametrize(
    ("style", "codes"), [("red", "\x1b[31m"), ("bold", "\x1b[1m"), ("bold yellow", "\x1b[33m\x1b[1m")]
)
def test_colours_need_only_click(monkeypatch: pytest.MonkeyPatch, style: str, codes: str) -> None:
    monkeypatch.setitem(sys.modules, "rich.style", None)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.delenv("NO_COLOR", raising=False)
    assert coloured("db", style) == f"{codes}db\x1b[0m"
    assert coloured("", style) == ""
    monkeypatch.setenv("NO_COLOR", "1")
    assert coloured("db", style) == "db"


def test_a_style_that_only_rich_knew_is_no_error() -> None:
    assert "db" in coloured("db", "underline red")
