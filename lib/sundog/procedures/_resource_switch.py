"""Stops one resource and keeps it stopped, or starts it again, while the rest of its group keeps running."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from sundog.control.audit_user_name import current_user_label
from sundog.control.client import REPLY_TIMEOUT_S
from sundog.control.operation_table import MAX_RESTART_WAIT_S
from sundog.messages import join, msg
from sundog.procedures._zone_names import describe_resource
from sundog.procedures.group_wait import require_group, wait_for_first_checks
from sundog.procedures.session import Failed, ProcedureSession, TimedOut, continues_after_interrupt

if TYPE_CHECKING:
    from sundog.control.replies.groups import ResourceSwitchReply


def prepare(session: ProcedureSession, request: str, group: str, name: str) -> ResourceSwitchReply:
    """Return what the request "stop" or "start" would do. Raises Failed, Refused."""
    plan = session.control.ask(op="preview-switch", request=request, group=group, resource=name)
    session.facts.update(
        group=group, resource=name, node=plan["node"], resources=plan["resources"], result=plan["result"]
    )
    return plan


def list_dependents(plan: ResourceSwitchReply, name: str) -> str:
    return ", ".join(other for other in plan["resources"] if other != name)


def describe_plan(plan: ResourceSwitchReply, request: str, group: str, name: str, label: str = "") -> list[str]:
    """Name the dependents first, because the operator has not named them. `label` replaces GROUP.NAME."""
    label = label or f"{group}.{name}"
    dependents = list_dependents(plan, name)
    if request == "start" and not plan["changed"]:
        return [msg("{resource} is not stopped on request", resource=label)]
    if request == "start":
        return [_add_dependents(msg("{resource} would start", resource=label), dependents)]
    lines = [msg("these need {resource}, and stop with it: {dependents}", resource=label, dependents=dependents)]
    return [*(lines if dependents else ()), msg("{resource} would stop, and stay stopped", resource=label)]


def carry_out(
    session: ProcedureSession, request: str, group: str, name: str, timeout: float, wait: bool = True, reason: str = ""
) -> str:
    """Stop or start the resource, and return a summary. Raises Failed, TimedOut, Refused."""
    entry = require_group(session.control.status(), group)
    wait_s = math.ceil(min(timeout + session.timeout_extension_s([entry]), MAX_RESTART_WAIT_S)) if wait else 0
    label = describe_resource(entry, group, name)
    is_stop = request == "stop"
    operation = msg("the stop of {resource}") if is_stop else msg("the start of {resource}")
    with continues_after_interrupt(operation.format(resource=label)):
        answer = session.ask_as_step(
            wait_s + 2 * REPLY_TIMEOUT_S,
            (msg("stopping {resource}") if is_stop else msg("starting {resource}")).format(resource=label),
            op="resource-switch",
            request=request,
            group=group,
            resource=name,
            reason=reason,
            wait_s=wait_s,
            by=current_user_label(),
        )
    node = answer["node"]
    session.record_change(answer["changed"])
    session.facts.update(group=group, resource=name, node=node, resources=answer["resources"], result=answer["result"])
    subject = operation.format(resource=label)
    if answer["result"] == "failed":
        raise Failed(
            msg("{operation} failed on {node}: {reason}", operation=subject, node=node, reason=answer["reason"]),
            msg("see 'sundog status {group}' and 'sundog log'", group=group),
        )
    if answer["result"] == "running":
        text = msg("{operation} continues in the background", operation=subject)
        if wait:
            raise TimedOut(
                join(": ", filter(None, (text, answer["reason"]))), msg("follow it with 'sundog status --watch'")
            )
    elif is_stop:
        zone = entry.get("zones", {}).get(name)
        command = f"sundog zone start {zone['zone']}" if zone else f"sundog resource start {label}"
        text = msg("{resource} is stopped until '{command}'", resource=label, command=command)
    elif node is None:
        text = msg("{resource} starts with its group, which is offline", resource=label)
    else:
        if wait:
            wait_for_first_checks(session, [group])
        text = msg("{group} is online on {node}", group=label, node=node)
    return _add_dependents(text, list_dependents(answer, name))


def _add_dependents(text: str, dependents: str) -> str:
    return msg("{text}; with its dependents {dependents}", text=text, dependents=dependents) if dependents else text
