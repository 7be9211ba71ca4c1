"""Runs the operator's own script before each step that is taken against an ill resource (`recovery: script`)."""
import asyncio
from functools import partial
from typing import Callable, NamedTuple, Optional

from sundog.config.model import Group
from sundog.core.group.recovery import resource_of, steps
from sundog.core.ledger import whys
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris.run import Done, run

ENV = "/usr/bin/env"
WITHIN_S = 60.0
RESTART, MOVE, FINAL = "restart", "move", "final"

Tell = Callable[..., None]


class Step(NamedTuple):
    """A step against an ill resource, for a script that is to hear of it first."""
    name: str
    group: str
    resource: str
    reason: str
    script: str


def restart(group: Group, resource: str, reason: str) -> Optional[Step]:
    return _heard(RESTART, group, resource, reason)


def stop(group: Group, why: str) -> Optional[Step]:
    """The step that a stop of the group is, if it is one."""
    reason = whys.ailment(why)
    return _heard(FINAL if why.endswith(whys.FINAL) else MOVE, group, resource_of(reason), reason)


def _heard(name: str, group: Group, resource: str, reason: str) -> Optional[Step]:
    script = steps(group, resource, reason).script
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
        tell("SCRIPT-FAILED", "warning", f"{step.script}, before the step '{step.name}' of {step.resource}: {wrong}",
             group=step.group)


def _trouble(done: Done) -> str:
    if done.ok:
        return ""
    said = f" (it said: {done.last_line})" if done.last_line else ""
    return f"did not end within {WITHIN_S:g} s{said}" if done.timed_out else f"status {done.rc}{said}"
