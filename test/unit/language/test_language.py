"""One catalogue serves the console and the command."""

import json
import re
from pathlib import Path

import pytest

import sundog
from sundog.cli.main import run
from sundog.language import choose_language, load_catalogue, translate_line
from sundog.terminal import formatting

JAPANESE = load_catalogue("ja")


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


def test_the_catalogue_has_every_text_of_the_console():
    scripts = (Path(sundog.__file__).parent / "console/static").rglob("*.js")
    texts = {text for path in scripts for text in re.findall(r'\bt\("([^"]*)"', path.read_text(encoding="utf-8"))}
    assert texts and texts - JAPANESE.keys() == set()


def test_translation_has_the_placeholders_of_its_key():
    for key, text in JAPANESE.items():
        assert sorted(re.findall(r"\{\w+\}", key)) == sorted(set(re.findall(r"\{\w+\}", text))), key


def test_nested_reasons_are_translated_but_names_and_user_text_are_not():
    assert translate_line("group down stops on up: an operator drained up: {why} down; unheard of", "ja") == (
        "グループ down を up で停止します: オペレータが up を退避しました: {why} down; unheard of"
    )


def test_an_error_is_japanese_and_its_json_english(japanese, tmp_path, capsys):
    words = ["--control", str(tmp_path / "none"), "explain", "web"]
    assert run(words) == run([*words, "--json"]) == 3
    printed = capsys.readouterr()
    assert "コーディネータが動作していません" in printed.err
    assert json.loads(printed.out)["error"].startswith("no coordinator runs")


def test_wide_characters_keep_columns_and_the_terminals_width(japanese):
    assert formatting.table(("GROUP", "STATE", "NODE"), [("down", "online", "n1")], formatting.TerminalSize()).split(
        "\n"
    ) == [
        "グループ  状態        ホスト",
        "down      オンライン  n1",
    ]
    assert max(len(line.encode("euc_jp")) for line in formatting.wrap_text("a" + "あ" * 50 + "bあ" * 30, 20)) <= 20
