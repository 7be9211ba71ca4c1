"""Helpers for host monitors: system commands under the monitor's timeout, kernel statistics and thresholds."""

from collections.abc import Sequence

from sundog.config.fields import DIGITS, Field, strangers
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.system._answers import require_end
from sundog.system._zone_selector import select_zones
from sundog.system.run import CommandFailed, CommandResult, run
from sundog.text import clean

KSTAT = "/usr/bin/kstat"
PGREP = "/usr/bin/pgrep"


class Percent(Field):
    """A percentage of a capacity. The percent sign is optional."""

    kind = msg("a percentage")
    example = msg("90%; from 1% to 100%")

    @classmethod
    def objection(cls, text: str) -> str:
        number = text.rstrip("% ")
        whole = 0 < len(number) < 4 and set(number) <= DIGITS
        return "" if whole and 1 <= int(number) <= 100 else msg("it is not a whole number from 1 to 100")

    def __int__(self) -> int:
        return int(self.rstrip("% "))


class SystemName(Field):
    """The name of a system object, safe to pass to a command as an operand."""

    kind = msg("the name of a link or an interface")
    example = "net0"

    @classmethod
    def objection(cls, text: str) -> str:
        return strangers(text, "-_.:") or ("" if text[:1].isalpha() else msg("it does not begin with a letter"))


class ImportedPoolName(SystemName):
    """The name of any imported pool, including the root pool."""

    kind = msg("a pool's name")
    example = "data"


class ProgramName(Field):
    """A program name, as `ps -o fname` shows it."""

    kind = msg("the name of a program")
    example = "httpd"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text or len(text) > 15:
            return msg("it must have 1 to 15 characters, which is all that the system stores")
        return strangers(text, "-_.") or (msg("it begins with '-'") if text[0] == "-" else "")


def run_command(call: CheckContext, *argv: str, inside: bool = False) -> CommandResult:
    """Run a system command in the global zone, or `inside` the monitor's zone. Raises `CheckInconclusive` on a
    timeout.
    """
    # `CheckContext.here` would truncate the output, and listings of the whole host are long.
    result = call.run(argv) if inside and call.zone else run(argv, timeout_s=call.left_s(argv[0], True))
    if result.timed_out:
        raise CheckInconclusive(
            msg("{program} did not finish within {within_s:g} s", program=argv[0], within_s=call.within_s)
        )
    return result


def read_output(call: CheckContext, *argv: str, inside: bool = False) -> str:
    """Run a system command and return its output. Raises `CheckInconclusive` if it fails."""
    return require_stdout(argv, run_command(call, *argv, inside=inside))


def require_stdout(argv: Sequence[str], result: CommandResult) -> str:
    """Return the output of a command that has succeeded. Raises CheckInconclusive."""
    if result.rc:
        raise CheckInconclusive(
            msg(
                "'{command}' failed: {output}",
                command=" ".join(argv),
                output=clean(result.last_line, 200) or msg("status {status}", status=result.rc),
            ),
            tells=True,
        )
    return result.out


def unparsable_output_error(command: str, text: str) -> CheckInconclusive:
    return CheckInconclusive(
        msg("the output of {command} cannot be parsed: {output}", command=command, output=quote_output(text.strip())),
        tells=True,
    )


def _parse_kstats(text: str) -> dict[str, str]:
    return {name: value.strip() for name, _, value in (line.partition("\t") for line in text.splitlines())}


def read_kstats(call: CheckContext, *names: str) -> list[int]:
    """Return the values of these statistics (kstat(8): module:instance:name:statistic). Raises `CheckInconclusive`."""
    text = read_output(call, KSTAT, "-p", *names)
    statistics = _parse_kstats(text)
    if not all(statistics.get(name, "").isdecimal() for name in names):
        raise unparsable_output_error("kstat", text)
    return [int(statistics[name]) for name in names]


def tightest_limit(call: CheckContext, control: str, used: int, size: int) -> tuple[int, int]:
    """Return the usage and limit of the host, or of the zone's resource control if that is closer to its limit."""
    if not call.zone:
        return used, size
    statistics = _parse_kstats(require_end(run_command(call, KSTAT, "-p", f"caps::{control}_zone_*")).out)
    for name, value in statistics.items():
        if name.endswith(":zonename") and value == call.zone:
            usage, cap = (int(statistics.get(name.replace(":zonename", key), 0)) for key in (":usage", ":value"))
            if cap and usage * size > used * cap:
                return usage, cap
    return used, size


def list_pids(call: CheckContext, name: str | None = None) -> list[str]:
    """Return the pids in the monitor's zone or the global zone, optionally by program name. Raises
    `CheckInconclusive`.
    """
    try:
        selector = select_zones(lambda argv, **_: run_command(call, *argv), [call.zone or "global"])
    except CommandFailed as error:
        raise CheckInconclusive(msg("the processes cannot be counted: {output}", output=error.what)) from None
    if not selector:
        return []
    zone = ("-z", selector)
    result = run_command(call, PGREP, *(("-x", *zone, name.replace(".", "[.]")) if name else zone))
    if result.rc not in (0, 1):
        raise CheckInconclusive(
            msg("the processes cannot be counted: {output}", output=result.last_line or msg("no answer"))
        )
    return result.out.split()


def apply_thresholds(call: CheckContext, summary: str, value: int, warn: str, bad: str | None) -> str:
    """Return the summary, and also warn with it if `value` reaches `warn`.

    Raises `CheckFailed` if `value` reaches `bad`.
    """
    if bad is not None and value >= int(bad):
        raise CheckFailed(summary)
    if value >= int(warn):
        call.warn(summary)
    return summary


def percent(used: int, size: int) -> int:
    return 100 * used // max(size, 1)
