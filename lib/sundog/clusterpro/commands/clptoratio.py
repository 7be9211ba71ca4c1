"""clptoratio: multiplies the cluster's timeouts for a time."""

import sys

from sundog.clusterpro.commands.command_line import (
    FLAG,
    SUCCEEDED,
    VALUE,
    Arguments,
    BadOption,
    ClpCommand,
    is_number,
    write_lines,
)
from sundog.control.client import Control
from sundog.messages import msg

USAGE = msg("""\
usage: clptoratio -r RATIO -t TIME   multiply the timeouts by 1 to 100, for a time such as 30m, 3h or 1d
       clptoratio -i                 restore them
       clptoratio -s                 show the ratio
example: clptoratio -r 3 -t 1d""")
_UNIT_S = {"m": 60, "h": 3600, "d": 86400}
_LONGEST_S = 30 * 86400


def operate(arguments: Arguments, control: Control) -> None:
    action = arguments.choose("-r", "-i", "-s")
    if arguments.has("-t") != (action == "-r"):
        raise BadOption(msg("-r and -t must be given together"))
    if action == "-s":
        factors = [entry["factor"] for entry in control.status()["maintenance"] if entry.get("group") == ""]
        write_lines([f"present toratio : {max(factors, default=1):g}"])
        return
    ratio = arguments.value("-r", "1")
    time = arguments.value("-t", "1m")
    if not is_number(ratio):
        raise BadOption(msg("-r {ratio} is not a whole number", ratio=ratio))
    for_s = int(time[:-1]) * _UNIT_S.get(time[-1].lower(), 0) if is_number(time[:-1]) else 0
    if not 0 < for_s <= _LONGEST_S:
        raise BadOption(msg("-t {time} is not a time from 1m to 30d", time=time))
    control.stretch(int(ratio), for_s, "", "clptoratio")
    write_lines([SUCCEEDED])


COMMAND = ClpCommand(
    "clptoratio", USAGE, {"-r": VALUE, "-t": VALUE, "-i": FLAG, "-s": FLAG}, "sundog timeouts", operate
)
main = COMMAND.main

if __name__ == "__main__":
    sys.exit(main())
