"""clplogcmd keeps the message of a script that is not in UTF-8."""

import os
from types import SimpleNamespace

import pytest

from sundog.clusterpro.commands.clplogcmd import write_message


@pytest.mark.parametrize("codec", ["utf-8", "euc_jp", "cp932"])
def test_japanese_message_stays_legible(codec):
    message = "データベースを起動 ok"
    options = {"-m": os.fsdecode(message.encode(codec))}
    arguments = SimpleNamespace(has=options.__contains__, value=options.get, operands=[])
    notes = []
    write_message(arguments, SimpleNamespace(note=lambda text, *_: notes.append(text)))
    assert notes == [message]
