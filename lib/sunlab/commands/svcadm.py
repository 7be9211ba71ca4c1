"""svcadm(8): sends the request to svc.startd. With -s it polls every 3 seconds until the instances reach the state."""

import sys
import time

from sunlab.smf.client import call, find_door, forward_command

WAIT_INTERVAL_S = 3.0
TIMED_OUT = 5  # the exit status of Solaris 11.4 when -T expires
# Subcommands that take -s. All but the first two do so only on Solaris 11.4.
SYNCHRONOUS_SUBCOMMANDS = ("enable", "disable", "restart", "refresh", "clear", "mark", "goals")


def main(argv: list[str]) -> int:
    status = forward_command("svcadm", argv)
    verbs = [arg for arg in argv if arg in SYNCHRONOUS_SUBCOMMANDS]
    if status or not verbs:
        return status
    after = argv[argv.index(verbs[0]) + 1 :]
    letters = ""
    limit = None
    while after and after[0][:1] == "-":
        option = after.pop(0)[1:]
        valued = "cT" if verbs[0] == "disable" else "T"
        with_value = next((index for index, letter in enumerate(option) if letter in valued), None)
        letters += option if with_value is None else option[:with_value]
        if with_value is not None:
            value = option[with_value + 1 :] or after.pop(0)
            limit = float(value) if option[with_value] == "T" else limit
    if "s" not in letters:
        return status
    if verbs[0] == "goals":
        verbs = ["enable"]
        after = ["svc:/milestone/goals:default"]
    elif verbs[0] == "mark":
        verbs = [after.pop(0)]
    deadline = None if limit is None else time.monotonic() + limit
    while True:
        reply = call("svcadm-synch", [verbs[0], *after], door=find_door("svcadm", argv))
        fields = dict(reply or [])
        if fields.get("exit") != "-1":
            sys.stderr.write(fields.get("err", ""))
            return int(fields.get("exit", "1"))
        remaining_s = WAIT_INTERVAL_S if deadline is None else deadline - time.monotonic()
        if remaining_s <= 0:
            return TIMED_OUT
        time.sleep(min(remaining_s, WAIT_INTERVAL_S))
