"""command: what does a command of your own say? By its status: 0 good, 1 to 125 bad, else it could not tell."""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import Command
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, Stalled, shown
from sundog.monitor.parts.words import User

TITLE = "command of your own"
EXAMPLE = "{type: command, run: /opt/app/bin/ask --deep, user: app}"
SHELL = "/bin/sh"


class Params(NamedTuple):
    run: Annotated[Command, "the command; what it prints first is shown"]
    user: Annotated[Optional[User], "who runs it", "root"] = None


def ask(p: Params, call: Call) -> str:
    done = call.run([SHELL, "-c", p.run], p.user or "")
    first = next((line.strip() for line in done.out.splitlines() if line.strip()), "") or done.last_line
    said = f"it says {shown(first)}" if first else "it says nothing"
    if done.timed_out:
        raise Stalled(f"{p.run.split()[0]} did not end within {call.within_s:g} s; {said}")
    if not 0 <= done.rc < 126:
        raise NotTold(f"{p.run.split()[0]} ended with status {done.rc}; {said}", tells=done.rc in (126, 127))
    # zlogin(1) runs the command by su(8), which ends with status 1 for an unknown user.
    if call.zone and done.rc and done.err.startswith(("zlogin: ", "su: Unknown id")):
        raise NotTold(f"zone {call.zone} cannot be entered: {done.last_line}", tells=True)
    if done.rc:
        raise NotServed(f"{said} (status {done.rc})")
    return said
