"""Monitor type `console`: checks that a zone's console shows its login prompt.

The prompt proves that the zone still schedules ttymon(8).
"""

import contextlib
import os
import re
import signal
import time
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import Field
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.zone_shell import ZLOGIN, reap
from sundog.system.run import spawn

TITLE = "login prompt of a zone"
EXAMPLE = "{type: console, zone: web1}"
PLATFORMS = ("solaris",)
NEEDS = ("pexpect",)
EVERY_S = 60.0
WITHIN_S = 10.0
START_WAIT_S = 300.0
#: Control-U comes first, so that a command that was left half typed is not run.
WAKE_UP_KEYS = b"\x15\r"
SULOGIN = rb"for system maintenance"
SHELL = rb"[#$%>] $"
MAX_OUTPUT_BYTES = 1 << 16
RESEND_S = 2.0
#: zlogin switches its terminal to raw mode just after it reports the connection.
RAW_AFTER_S = 0.05


class Params(NamedTuple):
    prompt: Annotated[Field, "text that the prompt contains"] = Field("login:")


def probe(p: Params, call: CheckContext) -> str:
    import pexpect
    from pexpect.fdpexpect import fdspawn

    try:
        terminal, pid = _start_zlogin(call.zone)
    except OSError as error:
        raise CheckInconclusive(msg("zlogin cannot be run: {error}", error=error), tells=True) from None
    try:
        console = fdspawn(terminal, use_poll=True)
        console.expect(rb"\[Connected to zone .*?\]", timeout=call.left_s("zlogin -C", True))
        time.sleep(RAW_AFTER_S)
        return _wait_for_prompt(p, call, console)
    except pexpect.EOF:
        raise CheckInconclusive(
            msg("the console of {zone} is not available: {output}", zone=call.zone, output=quote_output(console.before))
        ) from None
    except pexpect.TIMEOUT:
        raise CheckInconclusive(
            msg("zlogin -C {zone} did not connect within {within_s:g} s", zone=call.zone, within_s=call.within_s)
        ) from None
    finally:
        os.close(terminal)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGHUP)
        reap(pid)


def _start_zlogin(zone: str) -> tuple[int, int]:
    """Start zlogin on a new pseudo-terminal, and return the master descriptor and the pid.

    pexpect.spawn is not used, because it would fork this process.
    """
    master, slave = os.openpty()
    try:
        return master, spawn([ZLOGIN, "-C", zone], slave, slave, slave)
    except OSError:
        os.close(master)
        raise
    finally:
        os.close(slave)


def _wait_for_prompt(params: Params, call: CheckContext, console: Any) -> str:
    import pexpect

    where = msg("the console of {zone}", zone=call.zone)
    received = b""
    console.send(WAKE_UP_KEYS)
    while len(received) < MAX_OUTPUT_BYTES:
        # The terminal driver echoes the keys even if no process in the zone runs.
        alive = bool(received.replace(b"^U", b"").replace(b"^M", b"").strip())
        try:
            received += console.read_nonblocking(4096, min(RESEND_S, call.left_s(where, alive)))
        except pexpect.TIMEOUT:
            if not alive:
                console.send(WAKE_UP_KEYS)  # zlogin discards input until its terminal is raw
        if params.prompt.encode() in received:
            return msg("{where} shows its login prompt", where=where)
        if SULOGIN in received:
            raise CheckFailed(msg("zone {zone} is in system maintenance mode", zone=call.zone))
        if re.search(SHELL, received):
            call.warn(msg("a login session was left open on {where}", where=where))
            return msg("a shell answers on {where}", where=where)
    raise CheckInconclusive(
        msg("{where} prints more than {limit} KiB and no prompt", where=where, limit=MAX_OUTPUT_BYTES >> 10),
        tells=True,
    )


def find_key_conflict(params: Params, zone: str) -> str:
    return "" if zone else msg("'zone: NAME' is required")
