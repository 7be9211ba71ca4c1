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
    UnsupportedOption,
    is_number,
)
from sundog.clusterpro.commands.waiting import calling_group
from sundog.control.client import Control

USAGE = """\
usage: clplogcmd -m MESSAGE [-l INFO | WARN | ERR] [-i ID] [--syslog] [--alert]
example: clplogcmd -m "backup failed" -l ERR"""
_SEVERITIES = {"INFO": "notice", "WARN": "warning", "WARNING": "warning", "ERR": "error", "ERROR": "error"}


def write_message(arguments: Arguments, control: Control) -> None:
    level = arguments.value("-l", "INFO")
    if not arguments.has("-m"):
        raise BadOption("-m is required")
    if level.upper() not in _SEVERITIES:
        raise BadOption(f"-l {level} is not INFO, WARN or ERR")
    if not is_number(arguments.value("-i", "1")):
        raise BadOption(f"-i {arguments.value('-i')} is not a number")
    prefix = [f"[{arguments.value('-i')}]"] if arguments.has("-i") else []
    # Scripts often leave the message unquoted.
    text = " ".join([*prefix, arguments.value("-m"), *arguments.operands])
    control.note(_decode_message(text), _SEVERITIES[level.upper()], calling_group())
    for option in filter(arguments.has, ("--mail", "--trap")):
        raise UnsupportedOption(
            f"option {option} is not supported by Sundog, and the message is only in the journal and in syslog",
            "alerts report the cluster's own incidents: use 'sundog alert'",
        )


def _decode_message(text: str) -> str:
    """A script in EUC-JP or Shift_JIS passes its message in that encoding, whatever the locale of its process is."""
    with contextlib.suppress(UnicodeEncodeError):
        text.encode()
        return text  # the locale's encoding has decoded every byte
    for codec in ("utf-8", "euc_jp", "euc_jis_2004", "cp932"):
        with contextlib.suppress(UnicodeError):
            return os.fsencode(text).decode(codec)
    return text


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
