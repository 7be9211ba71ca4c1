"""clplogcmd: writes a message into the journal, and through it into syslog."""

import contextlib
import os
import sys

from sundog.clusterpro.commands.command_line import (
    FLAG,
    VALUE,
    Arguments,
    BadOption,
    ClpCommand,
    is_number,
    write_error,
)
from sundog.clusterpro.commands.waiting import calling_group
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.text import printable
from sundog.text_encodings import decode_text

USAGE = msg("""\
usage: clplogcmd -m MESSAGE [-l INFO | WARN | ERR] [-i ID] [--syslog] [--alert]
example: clplogcmd -m "backup failed" -l ERR""")
_SEVERITIES = {
    "INFO": "notice",
    "WAR": "warning",
    "WARN": "warning",
    "WARNING": "warning",
    "ERR": "error",
    "ERROR": "error",
}


def write_message(arguments: Arguments, control: Control) -> None:
    level = arguments.value("-l", "INFO")
    if not arguments.has("-m"):
        raise BadOption(msg("-m is required"))
    if level.upper() not in _SEVERITIES:
        raise BadOption(msg("-l {level} is not INFO, WARN or ERR", level=level))
    if not is_number(arguments.value("-i", "1")):
        raise BadOption(msg("-i {value} is not a number", value=arguments.value("-i")))
    prefix = [f"[{arguments.value('-i')}]"] if arguments.has("-i") else []
    # Scripts often leave the message unquoted.
    text = _decode_message(" ".join([*prefix, arguments.value("-m"), *arguments.operands]))
    # This is often the last command of a stop script, whose failure may reset the host.
    try:
        control.note(text, _SEVERITIES[level.upper()], calling_group())
    except SundogError as error:
        if not calling_group():
            raise
        _warn(msg("{what}, so this message is not in the journal: {comment}", what=error.what, comment=text))
    for option in filter(arguments.has, ("--mail", "--trap")):
        _warn(
            msg(
                "option {option} sends nothing in Sundog; for the cluster's own incidents, use 'sundog alert'",
                option=option,
            )
        )


def _warn(text: str) -> None:
    write_error(msg("clplogcmd: warning: {text}", text=printable(text)))


def _decode_message(text: str) -> str:
    """A script in EUC-JP or Shift_JIS passes its message in that encoding, whatever the locale of its process is."""
    with contextlib.suppress(UnicodeEncodeError):
        text.encode()
        return text  # the locale's encoding has decoded every byte
    return decode_text(os.fsencode(text))


COMMAND = ClpCommand(
    "clplogcmd",
    USAGE,
    {**dict.fromkeys(("-m", "-l", "-i"), VALUE), **dict.fromkeys(("--syslog", "--alert", "--mail", "--trap"), FLAG)},
    "sundog log",
    write_message,
    max_operands=sys.maxsize,
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
