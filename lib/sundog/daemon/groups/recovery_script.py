"""Runs the operator's script (`recovery.script`) before each recovery action."""

import asyncio
import shlex
import sys
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from sundog.config.model import Group, Steps
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.sentences import render_cause
from sundog.core.messages.effects import Restart
from sundog.core.recovery.failure_records import recovery_settings
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.scripts.shell_line import shell_line
from sundog.scripts.variables import ScriptVariables
from sundog.system._trusted_output import quote_trusted_last_line
from sundog.system.run import CommandResult, run

SHELL = "/bin/sh"
SCRIPT_TIMEOUT_S = 60.0
RESTART = "restart"
MOVE = "move"
FINAL = "final"
_ACTION_BY_STOP_CAUSE = {codes.FAILOVER: MOVE, codes.FINAL_STOP: FINAL, codes.FINAL_RESET: FINAL}

LogFunction = Callable[..., None]


class ScriptCall(NamedTuple):
    """A recovery action, and the script to run before it."""

    name: str
    group: str
    resource: str
    reason: str
    script: str
    monitor: str = ""  # the monitor that has found the failure
    environment: str = Steps.script_environment


def call_for_restart(group: Group, order: Restart) -> ScriptCall | None:
    return _make_call(RESTART, group, order.resource, order.monitor, order.reason)


def call_for_stop(group: Group, cause: Cause) -> ScriptCall | None:
    """Return the script call for a stop of the group, or None if the stop is not a recovery action or has no script."""
    if cause.code not in _ACTION_BY_STOP_CAUSE:
        return None
    reason = render_cause(cause.with_code(codes.RESOURCE_FAILED))
    return _make_call(_ACTION_BY_STOP_CAUSE[cause.code], group, cause.resource, cause.monitor, reason)


def _make_call(name: str, group: Group, resource: str, monitor: str, reason: str) -> ScriptCall | None:
    return call_for_policy(recovery_settings(group, resource, monitor), name, group.name, resource, monitor, reason)


def call_for_policy(steps: Steps, name: str, group: str, resource: str, monitor: str, reason: str) -> ScriptCall | None:
    """Return the script call before the recovery action `name`, or None if these settings have none."""
    if not steps.script or name not in steps.script_before:
        return None
    return ScriptCall(name, group, resource, reason, steps.script, monitor, steps.script_environment)


async def run_script(
    loop: asyncio.AbstractEventLoop,
    log: LogFunction,
    step: ScriptCall | None,
    source: ScriptVariables | None = None,
) -> None:
    """Run the script until it exits or times out. A failure is logged, and does not affect the recovery action."""
    if step is None:
        return
    variables = {
        "SUNDOG_STEP": step.name,
        "SUNDOG_GROUP": step.group,
        "SUNDOG_RESOURCE": step.resource,
        "SUNDOG_REASON": step.reason,
    }
    if source is not None:
        check = step.monitor or step.resource
        variables.update(source.for_recovery(step.name, step.group, step.resource, check, step.environment))
    try:
        argv = [SHELL, "-c", shell_line(shlex.quote(step.script), None, variables, replaces_shell=True)]
        result = await in_thread(loop, partial(run, argv, timeout_s=SCRIPT_TIMEOUT_S, most=sys.maxsize))
        failure = _describe_failure(result)
    except SundogError as error:
        failure = str(error)
    if failure:
        log(
            "SCRIPT-FAILED",
            "warning",
            msg(
                "{script} failed before the recovery action '{step}' of {resource}: {failure}",
                script=step.script,
                step=step.name,
                resource=step.resource,
                failure=failure,
            ),
            group=step.group,
        )


def _describe_failure(result: CommandResult) -> str:
    if result.ok:
        return ""
    output = msg(" (output: {output})", output=quote_trusted_last_line(result)) if result.last_line else ""
    return (
        msg("timed out after {script_timeout_s:g} s{output}", script_timeout_s=SCRIPT_TIMEOUT_S, output=output)
        if result.timed_out
        else msg("status {rc}{output}", rc=result.rc, output=output)
    )
