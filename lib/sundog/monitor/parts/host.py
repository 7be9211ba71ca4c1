"""Helpers for host monitors: system commands under the monitor's timeout, kernel statistics and thresholds."""

from typing import Optional, Sequence

from sundog.config.fields import DIGITS, Field, strangers
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.solaris.run import Done, run
from sundog.text import clean

KSTAT = "/usr/bin/kstat"
PGREP = "/usr/bin/pgrep"


class Percent(Field):
    """A percentage of a capacity. The percent sign is optional."""

    kind = "a percentage"
    example = "90%; from 1% to 100%"

    @classmethod
    def objection(cls, text: str) -> str:
        number = text.rstrip("% ")
        whole = 0 < len(number) < 4 and set(number) <= DIGITS
        return "" if whole and 1 <= int(number) <= 100 else "it is not a whole number from 1 to 100"

    def __int__(self) -> int:
        return int(self.rstrip("% "))


class SystemName(Field):
    """The name of a system object, safe to pass to a command as an operand."""

    kind = "the name of a link or an interface"
    example = "net0"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.:") or ("" if text[:1].isalpha() else "it does not begin with a letter")


class Pool(SystemName):
    """The name of any imported pool, including the root pool."""

    kind = "a pool's name"
    example = "data"


class Program(Field):
    """A program name, as `ps -o fname` shows it."""

    kind = "the name of a program"
    example = "httpd"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or len(text) > 15:
            return "it must have 1 to 15 characters, which is all that the system stores"
        return strangers(text, "-_.") or ("it begins with '-'" if text[0] == "-" else "")


def finished(call: Call, *argv: str, inside: bool = False) -> Done:
    """Run a system command in the global zone, or `inside` the monitor's zone. Raises `NotTold` on a timeout."""
    # `Call.here` would truncate the output, and listings of the whole host are long.
    result = call.run(argv) if inside and call.zone else run(argv, timeout_s=call.left_s(argv[0], True))
    if result.timed_out:
        raise NotTold(f"{argv[0]} did not finish within {call.within_s:g} s")
    return result


def output(call: Call, *argv: str, inside: bool = False) -> str:
    """Run a system command and return its output. Raises `NotTold` if it fails."""
    return stdout_of(argv, finished(call, *argv, inside=inside))


def stdout_of(argv: Sequence[str], result: Done) -> str:
    """Return the output of a command that has succeeded. Raises NotTold."""
    if result.rc:
        raise NotTold(f"'{' '.join(argv)}' failed: {clean(result.last_line, 200) or f'status {result.rc}'}", tells=True)
    return result.out


def unreadable(command: str, text: str) -> NotTold:
    return NotTold(f"the output of {command} cannot be parsed: {shown(text.strip())}", tells=True)


def _statistics(text: str) -> dict[str, str]:
    return {name: value.strip() for name, _, value in (line.partition("\t") for line in text.splitlines())}


def kstats(call: Call, *names: str) -> list[int]:
    """Return the values of these statistics (kstat(8): module:instance:name:statistic). Raises `NotTold`."""
    text = output(call, KSTAT, "-p", *names)
    statistics = _statistics(text)
    if not all(statistics.get(name, "").isdecimal() for name in names):
        raise unreadable("kstat", text)
    return [int(statistics[name]) for name in names]


def tightest(call: Call, control: str, used: int, size: int) -> tuple[int, int]:
    """Return the usage and limit of the host, or of the zone's resource control if that is closer to its limit."""
    if not call.zone:
        return used, size
    statistics = _statistics(finished(call, KSTAT, "-p", f"caps::{control}_zone_*").out)
    for name, value in statistics.items():
        if name.endswith(":zonename") and value == call.zone:
            usage, cap = (int(statistics.get(name.replace(":zonename", key), 0)) for key in (":usage", ":value"))
            if cap and usage * size > used * cap:
                return usage, cap
    return used, size


def pids(call: Call, name: Optional[str] = None) -> list[str]:
    """Return the pids in the monitor's zone or the global zone, optionally by program name. Raises `NotTold`."""
    zone = ("-z", call.zone or "global")
    result = finished(call, PGREP, *(("-x", *zone, name.replace(".", "[.]")) if name else zone))
    if result.rc not in (0, 1):
        raise NotTold(f"the processes cannot be counted: {result.last_line or 'no answer'}")
    return result.out.split()


def rated(call: Call, summary: str, value: int, warn: str, bad: Optional[str]) -> str:
    """Return the summary, and also warn with it if `value` reaches `warn`.

    Raises `NotServed` if `value` reaches `bad`.
    """
    if bad is not None and value >= int(bad):
        raise NotServed(summary)
    if value >= int(warn):
        call.warn(summary)
    return summary


def percent(used: int, size: int) -> int:
    return 100 * used // max(size, 1)
