"""shutdown(8): warns the users, waits, and requests the run level from init (/usr/sbin/shutdown)."""

import os
import sys
import time

from sunlab.smf.client import forward_command

USAGE = "Usage: shutdown [ -y ] [ -g<grace> ] [ -i<initstate> ] [ message ]\n"
LEVELS = "0123456sS"
FINAL_WARNING_S = 60  # the warning is repeated this long before the shutdown


def main(argv: "list[str]") -> int:
    args = list(argv)
    grace = 60
    level = "s"
    needs_confirmation = True
    while args and args[0][:1] == "-" and len(args[0]) > 1:
        arg = args.pop(0)
        letter = arg[1]
        value = arg[2:]
        if letter == "y" and not value:
            needs_confirmation = False
            continue
        value = value or (args.pop(0) if args else "")
        if letter == "g" and value.isdigit():
            grace = int(value)
        elif letter == "i" and value and value in LEVELS:
            level = value
        else:
            sys.stdout.write(USAGE)
            return 1
    if os.getuid() != 0:
        sys.stderr.write("shutdown:  Only root can run shutdown.\n")
        return 2
    sys.stdout.write(f"\nShutdown started.    {format_now()}\n\n")
    sys.stdout.flush()
    return run_shutdown(grace, level, needs_confirmation, " ".join(args))


def format_now() -> str:
    return time.strftime("%A, %B %e, %Y %I:%M:%S %p UTC", time.gmtime())


def run_shutdown(grace: int, level: str, needs_confirmation: bool, message: str) -> int:
    """Wait for the grace period, ask for confirmation if `needs_confirmation`, and change the run level. Return the
    exit status.
    """
    if grace:
        warn(grace, message)
        time.sleep(max(0, grace - FINAL_WARNING_S))
        if grace > FINAL_WARNING_S:
            warn(FINAL_WARNING_S, message)
        time.sleep(min(grace, FINAL_WARNING_S))
    if needs_confirmation:
        sys.stdout.write("Do you want to continue? (y or n):   ")
        sys.stdout.flush()
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            sys.stdout.write("False Alarm:  The system will not be brought down.\nShut down aborted.\n")
            return 1
    sys.stdout.write(f"Changing to init state {level} - please wait\n")
    sys.stdout.flush()
    return forward_command("init", [level])


def warn(seconds: int, message: str) -> None:
    span = f"{seconds // 60} minute{'s' if seconds // 60 != 1 else ''}" if seconds % 60 == 0 else f"{seconds} seconds"
    host = os.uname().nodename
    sys.stdout.write(
        f"Broadcast Message from root on {host} {time.strftime('%a %b %e %H:%M:%S')}...\n"
        f"The system {host} will be shut down in {span}\n{message}\n"
    )
    sys.stdout.flush()
