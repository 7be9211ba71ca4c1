"""console: does a zone's console answer with its login prompt? The zone must schedule ttymon(8) for that."""

import contextlib
import os
import re
import signal
import time
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Field
from sundog.monitor.parts.inside import ZLOGIN, end
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.solaris.run import spawn

TITLE = "login prompt of a zone"
EXAMPLE = "{type: console, zone: web1}"
NEEDS = ("pexpect",)
EVERY_S = 60.0
WITHIN_S = 10.0
START_WAIT_S = 300.0
#: Control-U first: a command that somebody has left half typed must not be run.
KNOCK = b"\x15\r"
SULOGIN = rb"for system maintenance"
SHELL = rb"[#$%>] $"
MOST_BYTES = 1 << 16
AGAIN_S = 2.0
#: zlogin makes its terminal raw just after it has said that it is connected.
RAW_AFTER_S = 0.05


class Params(NamedTuple):
    prompt: Annotated[Field, "a text of the prompt"] = Field("login:")


def ask(p: Params, call: Call) -> str:
    import pexpect
    from pexpect.fdpexpect import fdspawn

    try:
        terminal, pid = _start_zlogin(call.zone)
    except OSError as error:
        raise NotTold(f"zlogin cannot be run: {error}", tells=True) from None
    try:
        console = fdspawn(terminal, use_poll=True)
        console.expect(rb"\[Connected to zone .*?\]", timeout=call.left_s("zlogin -C", True))
        time.sleep(RAW_AFTER_S)
        return _prompt(p, call, console)
    except pexpect.EOF:
        raise NotTold(f"the console of {call.zone} is not available: {shown(console.before)}") from None
    except pexpect.TIMEOUT:
        raise NotTold(f"zlogin -C {call.zone} does not connect within {call.within_s:g} s") from None
    finally:
        os.close(terminal)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGHUP)
        end(pid)


def _start_zlogin(zone: str) -> tuple[int, int]:
    """Our end of a new terminal, and the pid of zlogin at the other. Not by pexpect.spawn, which forks this process."""
    ours, theirs = os.openpty()
    try:
        return ours, spawn([ZLOGIN, "-C", zone], theirs, theirs, theirs)
    except OSError:
        os.close(ours)
        raise
    finally:
        os.close(theirs)


def _prompt(p: Params, call: Call, console: Any) -> str:
    import pexpect

    where = f"the console of {call.zone}"
    heard = b""
    console.send(KNOCK)
    while len(heard) < MOST_BYTES:
        # The terminal driver echoes the knock even when no process of the zone runs.
        alive = bool(heard.replace(b"^U", b"").replace(b"^M", b"").strip())
        try:
            heard += console.read_nonblocking(4096, min(AGAIN_S, call.left_s(where, alive)))
        except pexpect.TIMEOUT:
            if not alive:
                console.send(KNOCK)  # zlogin discards what was typed before its terminal is raw
        if p.prompt.encode() in heard:
            return f"{where} shows its login prompt"
        if SULOGIN in heard:
            raise NotServed(f"zone {call.zone} is in system maintenance mode")
        if re.search(SHELL, heard):
            call.warn(f"somebody has left a session open on {where}")
            return f"a shell answers on {where}"
    raise NotTold(f"{where} prints more than {MOST_BYTES >> 10} KiB and no prompt", tells=True)


def objection(p: Params, zone: str) -> str:
    return "" if zone else "it needs 'zone: NAME'"
