"""What host monitors share: system commands within the monitor's time, kernel statistics, and thresholds."""

from typing import Optional, Sequence

from sundog.config.fields import DIGITS, Field, strangers
from sundog.monitor.parts.talk import Call
from sundog.monitor.parts.verdicts import NotServed, NotTold, shown
from sundog.solaris.run import Done, run
from sundog.text import clean

KSTAT = "/usr/bin/kstat"
PGREP = "/usr/bin/pgrep"


class Percent(Field):
    """A part of a capacity; the sign may be left out."""

    kind = "a percentage"
    example = "90%; from 1% to 100%"

    @classmethod
    def objection(cls, text: str) -> str:
        number = text.rstrip("% ")
        whole = 0 < len(number) < 4 and set(number) <= DIGITS
        return "" if whole and 1 <= int(number) <= 100 else "it is no whole number from 1 to 100"

    def __int__(self) -> int:
        return int(self.rstrip("% "))


class SystemName(Field):
    """An operand of a system command."""

    kind = "the name of a link or an interface"
    example = "net0"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.:") or ("" if text[:1].isalpha() else "it does not begin with a letter")


class Pool(SystemName):
    """Any imported pool, also the root pool."""

    kind = "a pool's name"
    example = "data"


class Program(Field):
    """As ps -o fname shows it."""

    kind = "the name of a program"
    example = "httpd"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or len(text) > 15:
            return "the system keeps 1 to 15 characters of a name"
        return strangers(text, "-_.") or ("it begins with '-'" if text[0] == "-" else "")


def finished(call: Call, *argv: str, inside: bool = False) -> Done:
    """Run a system command in the global zone, or `inside` the monitor's zone. Raises NotTold if it does not end."""
    # Call.here keeps only the beginning of the output, and listings of the host are long.
    done = call.run(argv) if inside and call.zone else run(argv, timeout_s=call.left_s(argv[0], True))
    if done.timed_out:
        raise NotTold(f"{argv[0]} did not end within {call.within_s:g} s")
    return done


def output(call: Call, *argv: str, inside: bool = False) -> str:
    """What the command prints. Raises NotTold if it fails."""
    return stdout_of(argv, finished(call, *argv, inside=inside))


def stdout_of(argv: Sequence[str], done: Done) -> str:
    """Return the output of a command that has succeeded. Raises NotTold."""
    if done.rc:
        raise NotTold(f"'{' '.join(argv)}' failed: {clean(done.last_line, 200) or f'status {done.rc}'}", tells=True)
    return done.out


def unreadable(command: str, text: str) -> NotTold:
    return NotTold(f"the output of {command} is not understood: {shown(text.strip())}", tells=True)


def _statistics(text: str) -> dict[str, str]:
    return {name: value.strip() for name, _, value in (line.partition("\t") for line in text.splitlines())}


def kstats(call: Call, *names: str) -> list[int]:
    """The values of these statistics (kstat(8): module:instance:name:statistic). Raises NotTold."""
    text = output(call, KSTAT, "-p", *names)
    found = _statistics(text)
    if not all(found.get(name, "").isdecimal() for name in names):
        raise unreadable("kstat", text)
    return [int(found[name]) for name in names]


def tightest(call: Call, control: str, used: int, size: int) -> tuple[int, int]:
    """Usage and limit: the host's, or those of the zone's resource control where that is fuller."""
    if not call.zone:
        return used, size
    found = _statistics(finished(call, KSTAT, "-p", f"caps::{control}_zone_*").out)
    for name, value in found.items():
        if name.endswith(":zonename") and value == call.zone:
            usage, cap = (int(found.get(name.replace(":zonename", key), 0)) for key in (":usage", ":value"))
            if cap and usage * size > used * cap:
                return usage, cap
    return used, size


def pids(call: Call, name: Optional[str] = None) -> list[str]:
    """The processes of the monitor's zone, or of the global zone; with this name, or all. Raises NotTold."""
    zone = ("-z", call.zone or "global")
    done = finished(call, PGREP, *(("-x", *zone, name.replace(".", "[.]")) if name else zone))
    if done.rc not in (0, 1):
        raise NotTold(f"the processes cannot be counted: {done.last_line or 'no answer'}")
    return done.out.split()


def rated(call: Call, said: str, value: int, warn: str, bad: Optional[str]) -> str:
    """`said`, which is a warning too from `warn` on. Raises NotServed from `bad` on."""
    if bad is not None and value >= int(bad):
        raise NotServed(said)
    if value >= int(warn):
        call.warn(said)
    return said


def percent(used: int, size: int) -> int:
    return 100 * used // max(size, 1)
