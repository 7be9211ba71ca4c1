"""One catalogue serves the console and the command."""

import json
import re
import subprocess
import sys

import pytest
from message_sources import walk_commands

from sundog.cli.main import run, sundog
from sundog.incident.entry_messages import encode_entry
from sundog.language import PSEUDO, choose_language
from sundog.messages import msg
from sundog.terminal import formatting
from sundog.terminal.wide_text import display_width, wrap_wide_text


@pytest.fixture
def japanese(monkeypatch):
    monkeypatch.setenv("LC_MESSAGES", "ja_JP.UTF-8")


@pytest.mark.parametrize(
    "environment, encoding, code",
    [
        ({"LANG": "ja_JP.UTF-8"}, "utf-8", "ja"),
        ({"LANG": "ja"}, "euc_jp", "ja"),
        ({"LANG": "ja"}, "ascii", "en"),
        ({"LANG": "C", "LC_MESSAGES": "ja_JP.PCK"}, "shift_jis", "ja"),
        ({"LANG": "ja", "LC_ALL": "C"}, "utf-8", "en"),
        ({"LANG": "de_DE"}, "utf-8", "en"),
        ({}, "utf-8", "en"),
    ],
)
def test_the_locale_chooses_the_language(environment, encoding, code):
    assert choose_language(environment, encoding) == code


@pytest.mark.translation
def test_an_error_is_japanese_and_its_json_english(japanese, tmp_path, capsys):
    words = ["--control", str(tmp_path / "none"), "explain", "web"]
    assert run(words) == run([*words, "--json"]) == 3
    printed = capsys.readouterr()
    assert "コーディネータが動作していません" in printed.err
    assert json.loads(printed.out)["error"].startswith("no coordinator runs")


@pytest.mark.translation
def test_wide_characters_keep_columns_and_the_terminals_width(japanese):
    assert formatting.table(("GROUP", "STATE", "NODE"), [("down", "online", "n1")], formatting.TerminalSize()).split(
        "\n"
    ) == [
        "グループ  状態    サーバ",
        "down      起動済  n1",
    ]
    assert max(len(line.encode("euc_jp")) for line in formatting.wrap_text("a" + "あ" * 50 + "bあ" * 30, 20)) <= 20


def test_a_combining_mark_takes_no_column():
    assert formatting.pad("か\u3099", 4) == "か\u3099  "


@pytest.mark.parametrize("room, shown", [(8, "グループ"), (7, "グルー…"), (6, "グル…"), (1, "…")])
def test_wide_text_is_truncated_by_columns(room, shown):
    assert formatting.truncate("グループ", room) == shown


def test_no_line_begins_with_closing_punctuation_and_no_word_is_split():
    for width in range(12, 30):
        lines = wrap_wide_text("グループを停止し、--accept-loss を指定します。" * 3, width + 2)
        assert all(line[0] not in "、。ー " and display_width(line) <= width + 2 for line in lines)
        assert sum(line.count("--accept-loss") for line in lines) == 3


def test_the_journal_is_shown_in_japanese_and_its_json_stays_english(japanese, tmp_path, capsys):
    text = msg("there is no heartbeat from {nodes}", nodes="n2")
    entry = {"time": "2026-01-01T00:00:00.000Z", "code": "LINK-LOST", "severity": "warning", "group": "", "node": "n2"}
    (tmp_path / "journal").write_text(encode_entry({**entry, "text": text, "at": 1.0}) + "\n")
    words = ["log", "--file", str(tmp_path / "journal")]
    assert run(words) == run([*words, "--json"]) == 0
    shown, as_json = capsys.readouterr().out.splitlines()
    assert "ハートビート" in shown and "heartbeat" not in shown
    assert json.loads(as_json)["text"] == text


@pytest.mark.translation
def test_every_help_is_japanese_and_fits_the_terminal(japanese, monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "80")
    for words, _ in walk_commands(sundog):
        assert run([*words, "--help"]) == 0
        lines = capsys.readouterr().out.splitlines()
        assert lines[0].startswith("使用法: sundog") and "オプション:" in lines
        assert [line for line in lines if not line.isascii() and "# " not in line and display_width(line) > 80] == []
        prose = [line for line in lines if not line.startswith("    sundog ")]
        assert [line for line in prose if re.search(r"\b(the|default|required|Show)\b[ :\]]", line)] == []
        "".join(lines).encode("euc_jp")


@pytest.mark.parametrize(
    "words, message",
    [
        (["stauts"], "コマンド 'stauts' はありません。'sundog status' の誤りではありませんか？"),
        (["explain"], "引数 'GROUP|ZONE' を指定してください。"),
        (["log", "--line"], "はありません。"),
        (["log", "-n", "x"], "の値が不正です: 'x' は整数ではありません。"),
        (["log", "--severity", "x"], "のいずれでもありません。"),
        (["explain", "a", "b"], "余分な引数があります (b)"),
    ],
)
@pytest.mark.translation
def test_a_usage_error_is_japanese(japanese, capsys, words, message):
    assert run(words) == 2
    usage, hint, _, error = capsys.readouterr().err.splitlines()
    assert usage.startswith("使用法: ") and hint.startswith("ヘルプは 'sundog ")
    assert error.startswith("エラー: ") and message in error


@pytest.mark.parametrize("language", [pytest.param("ja", marks=pytest.mark.translation), PSEUDO])
@pytest.mark.parametrize(
    "line", ["group X", "explain", "log --line", "log -n", "log -n X", "log -n -1", "log --local=X", "explain A B C"]
)
def test_a_usage_error_has_no_english_except_in_json(monkeypatch, capsys, language, line):
    monkeypatch.setenv("LC_ALL", language)
    assert run(line.split()) == 2
    assert not re.search("[a-z]{2}", re.sub(r"'.*?'|sundog.*|--\w+", "", capsys.readouterr().err))
    command, *arguments = line.split()
    assert run([command, "--json", *arguments]) == 2
    assert json.loads(capsys.readouterr().out)["error"].isascii()


def test_help_is_shown_in_the_pseudo_language(monkeypatch, capsys):
    monkeypatch.setenv("LC_ALL", PSEUDO)
    assert run(["log", "--help"]) == 0
    text = capsys.readouterr().out
    assert "[ďéƒáúĺţ: 20;" in " ".join(text.split()) and not re.search(r"\b(the|Usage|Options|Show)\b", text)


def test_english_loads_no_catalogue():
    script = "import sys; from sundog.cli.main import run; run(['log', '-n', 'X']); print(*sys.modules)"
    environment = {"LC_ALL": "C", "PYTHONPATH": ":".join(sys.path)}
    modules = subprocess.check_output([sys.executable, "-c", script], env=environment, text=True)
    assert "sundog.cli.log" in modules and not re.search("pseudo|localised_help|babel", modules)
