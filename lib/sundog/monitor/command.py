"""Monitor type `command`: runs a custom command.

Exit status 0 is good, 1 to 125 is bad, and anything else is unknown. `good_statuses` changes that.
"""

from typing import Annotated, NamedTuple

from sundog.config.fields import Boolean
from sundog.config.monitor_fields import User
from sundog.config.script_files import ScriptCommand, ScriptEnvironment
from sundog.messages import msg
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive, ResponseStalled, quote_output
from sundog.monitor.parts.connection import CheckContext
from sundog.scripts.shell_line import shell_line
from sundog.scripts.unavailable_line import find_unavailable_reason
from sundog.system._known_secrets import remove_known

TITLE = "custom command"
EXAMPLE = "{type: command, run: /opt/app/bin/ask --deep, user: app}"
SHELL = "/bin/sh"
RUNS_COMMANDS = True
#: Gives a killed command the status 128 + signal. Otherwise ksh93 and bash replace themselves with their last command,
#: and its crash looks like the end of the shell. In a zone, zone_shell.py does this.
_REPORT_STATUS = "\nexit $(($? < 256 ? $? : $? % 128 + 128))"


class ExitStatus(int):
    bounds = (0, 255)


class Params(NamedTuple):
    run: Annotated[ScriptCommand, "the command; its first line of output is shown"]
    user: Annotated[User | None, "the user to run it as", "root"] = None
    good_statuses: Annotated[
        tuple[ExitStatus, ...] | None,
        "the exit statuses of a good result; any other status is then bad",
        "`[0]`, but a status from 126 up is unknown",
    ] = None
    background: Annotated[Boolean | None, "the command keeps running, and its exit is a bad result", "`false`"] = None
    environment: Annotated[
        ScriptEnvironment | None, "`clusterpro` adds the CLP_* variables to those of Sundog", "`sundog`"
    ] = None


def find_key_conflict(p: Params, zone: str) -> str:
    if p.background == "true" and zone:
        return msg("a background command cannot run in a zone")
    return msg("good_statuses is empty") if p.good_statuses == () else ""


def probe(p: Params, call: CheckContext) -> str:
    argv = [SHELL, "-c", shell_line(p.run, p.user, call.variables)]
    if p.background == "true":
        status = call.run_in_background(argv, p.user or "")
        if status is not None:
            ending = (
                msg(
                    "{program}, which must keep running, was killed by signal {signal}",
                    program=p.run.split()[0],
                    signal=-status,
                )
                if status < 0
                else msg(
                    "{program}, which must keep running, exited with status {status}",
                    program=p.run.split()[0],
                    status=status,
                )
            )
            raise CheckFailed(ending)
        return msg("{program} is running", program=p.run.split()[0])
    if p.good_statuses is not None and not call.zone:
        argv[-1] += _REPORT_STATUS
    result = call.run(argv, p.user or "")
    first = (
        next((line.strip() for line in remove_known(result.out).splitlines() if line.strip()), "") or result.last_line
    )
    summary = msg("output: {output}", output=quote_output(first)) if first else msg("no output")
    if result.timed_out:
        raise ResponseStalled(
            msg(
                "{program} did not finish within {within_s:g} s; {summary}",
                program=p.run.split()[0],
                within_s=call.within_s,
                summary=summary,
            )
        )
    if result.rc < 0 or result.rc >= 126 and p.good_statuses is None:
        raise CheckInconclusive(
            msg(
                "{program} exited with status {status}; {summary}",
                program=p.run.split()[0],
                status=result.rc,
                summary=summary,
            ),
            tells=result.rc in (126, 127),
        )
    # zlogin(1) runs the command through su(8), which exits with status 1 for an unknown user.
    if call.zone and result.rc and result.err.startswith(("zlogin: ", "su: Unknown id")):
        raise CheckInconclusive(
            msg("zone {zone} cannot be entered: {output}", zone=call.zone, output=result.last_line), tells=True
        )
    if result.rc not in (p.good_statuses or (0,)):
        raise CheckFailed(msg("{summary} (status {status})", summary=summary, status=result.rc))
    reason = find_unavailable_reason(result.said)
    if reason:
        call.report_unavailable("reported", reason)
    return summary
