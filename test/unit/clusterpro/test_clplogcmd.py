"""clplogcmd keeps the message of a script, and does not make the script fail."""

import os
from types import SimpleNamespace

import pytest

from sundog.clusterpro.commands.clplogcmd import main, write_message
from sundog.control.client import Control


@pytest.mark.parametrize("codec", ["utf-8", "euc_jp", "cp932"])
def test_japanese_message_stays_legible(codec):
    message = "データベースを起動 ok"
    options = {"-m": os.fsdecode(message.encode(codec))}
    arguments = SimpleNamespace(has=options.__contains__, value=options.get, operands=[])
    notes = []
    write_message(arguments, SimpleNamespace(note=lambda text, *_: notes.append(text)))
    assert notes == [message]


@pytest.mark.parametrize("options", [["-l", "WAR"], ["-l", "WARN", "--mail"], ["--trap", "-l", "warn"]])
def test_a_call_that_clusterpro_accepts_succeeds(options, monkeypatch, capsys):
    notes = []
    monkeypatch.setattr(Control, "note", lambda _, text, severity, group: notes.append((text, severity)))
    assert main(["-m", "stopped", *options]) == 0 and notes == [("stopped", "warning")]
    assert bool(capsys.readouterr().err) == (len(options) == 3)


@pytest.mark.parametrize("group, status", [("web", 0), ("", 1)])
def test_a_missing_coordinator_does_not_fail_the_script_of_a_group(group, status, monkeypatch, tmp_path, capsys):
    monkeypatch.setenv("SUNDOG_CONTROL", str(tmp_path / "absent"))
    monkeypatch.setenv("SUNDOG_GROUP", group)
    assert main(["-m", "all done"]) == status
    assert ("all done" in capsys.readouterr().err) == bool(group)


@pytest.mark.parametrize("message, codec", [("起動失敗", "euc_jp"), ("起動失敗", "cp932"), ("手順①", "euc_jis_2004")])
def test_short_message_without_kana_stays_legible(message, codec, monkeypatch):
    notes = []
    monkeypatch.setattr(Control, "note", lambda _, text, severity, group: notes.append(text))
    assert main(["-m", os.fsdecode(message.encode(codec))]) == 0 and notes == [message]
