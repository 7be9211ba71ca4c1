"""Runs the operator's own script before each step that is taken against an ill resource (`recovery: script`)."""

import asyncio
from functools import partial
from typing import Callable, NamedTuple, Optional

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.sentences import sentence
from sundog.core.group.recovery import steps
from sundog.core.ledger.effects import Restart
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris.run import Done, run

ENV = "/usr/bin/env"
WITHIN_S = 60.0
RESTART = "restart"
MOVE = "move"
FINAL = "final"
_STOPS = {codes.FAILOVER: MOVE, codes.FINAL_STOP: FINAL, codes.FINAL_RESET: FINAL}

Tell = Callable[..., None]


class Step(NamedTuple):
    """A step against an ill resource, for a script that is to hear of it first."""

    name: str
    group: str
    resource: str
    reason: str
    script: str


def restart(group: Group, order: Restart) -> Optional[Step]:
    return _heard(RESTART, group, order.resource, order.monitor, order.why)


def stop(group: Group, cause: Cause) -> Optional[Step]:
    """The step that a stop of the group is, if it is one."""
    if cause.code not in _STOPS:
        return None
    reason = sentence(cause.recoded(codes.RESOURCE_FAILED))
    return _heard(_STOPS[cause.code], group, cause.resource, cause.monitor, reason)


def _heard(name: str, group: Group, resource: str, monitor: str, reason: str) -> Optional[Step]:
    script = steps(group, resource, monitor).script
    return Step(name, group.name, resource, reason, script) if script else None


async def before(loop: asyncio.AbstractEventLoop, tell: Tell, step: Optional[Step]) -> None:
    """Returns when the script has ended, or its time is over. That it has failed is told, and changes nothing."""
    if step is None:
        return
    about = {"STEP": step.name, "GROUP": step.group, "RESOURCE": step.resource, "REASON": step.reason}
    argv = [ENV, *(f"SUNDOG_{name}={value}" for name, value in about.items()), step.script]
    try:
        wrong = _trouble(await in_thread(loop, partial(run, argv, timeout_s=WITHIN_S)))
    except SundogError as error:
        wrong = str(error)
    if wrong:
        tell(
            "SCRIPT-FAILED",
            "warning",
            f"{step.script}, before the step '{step.name}' of {step.resource}: {wrong}",
            group=step.group,
        )


def _trouble(done: Done) -> str:
    if done.ok:
        return ""
    said = f" (output: {done.last_line})" if done.last_line else ""
    return f"did not end within {WITHIN_S:g} s{said}" if done.timed_out else f"status {done.rc}{said}"
