"""The dialogue of `sundog resource confirm-stop`. No start may come between the operator's check and the answer."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from sundog.cli.parts._confirmation import require_confirmation
from sundog.cli.parts.command_context import Failed, Session
from sundog.control.audit_user_name import current_user_label
from sundog.messages import join, msg

if TYPE_CHECKING:
    from sundog.control.replies.groups import StopConfirmationReply

_REPLY_TIMEOUT_S = 60.0
_SUSPENSION_S = 3600
_SUSPENSION_REASON = "confirm-stop"


def confirm_stop(session: Session, group: str, name: str, yes: bool) -> str:
    """Confirm the resource's stop, and return a summary. Raises Failed, Refused."""
    label = f"{group}.{name}"
    by = current_user_label()
    freeze = partial(session.control.ask, op="freeze", group=group, name=name, reason=_SUSPENSION_REASON, by=by)

    def ask(dry_run: bool = False) -> StopConfirmationReply:
        return session.ask(
            _REPLY_TIMEOUT_S, op="resource-confirm-stop", group=group, resource=name, by=by, dry_run=dry_run
        )

    plan = ask(dry_run=True)
    session.facts.update(group=group, resource=name, node=plan["node"])
    session.record_change(plan["is_retried"])
    if not plan["changed"]:
        return msg("the stop of {resource} needs no confirmation", resource=label)
    if plan["is_retried"]:
        freeze(request="suspend", for_s=_SUSPENSION_S)
        ask(dry_run=True)  # it waits for a start that was under way
        notice = msg(
            "{resource} was being retried, so its start may have run again since your check; it is now suspended for "
            "an hour",
            resource=label,
        )
        if yes:
            raise Failed(notice, msg("check {node} again, and repeat this command", node=plan["node"]))
        session.warn(notice)
    question = msg("Have you verified that nothing of {resource} is left? Otherwise it may run twice.", resource=label)
    require_confirmation(session, question, yes)
    is_online = session.control.status()["groups"][group]["state"] == "online"
    session.record_change(ask()["changed"])
    text = msg("the stop of {resource} on {node} is confirmed", resource=label, node=plan["node"])
    if not _has_own_suspension(session, label):
        return text
    if is_online:  # the next retry would make the confirmation void
        step = msg(
            "it stays suspended, so that you can move the group; then run 'sundog resource resume {resource}'",
            resource=label,
        )
        return join("; ", [text, step])
    freeze(request="resume", which="reason")
    return text


def find_owing_node(session: Session, label: str) -> str:
    """Return the only node that owes the resource's stop, or "" if none does or its stop is unproven. Raises Failed."""
    problems = [problem for problem in session.control.status()["problems"] if problem["subject"]["name"] == label]
    nodes = [problem["node"] or "" for problem in problems if problem["code"] == "stop-owed"]
    if not nodes or any(problem["code"] == "stop-unproven" for problem in problems):
        return ""
    if len(nodes) > 1:
        raise Failed(
            msg("{nodes} owe the stop of {resource}", nodes=", ".join(nodes), resource=label),
            msg("name one of them with --node"),
        )
    return nodes[0]


def confirm_owed_stop(session: Session, group: str, name: str, node: str, yes: bool) -> str:
    """Confirm the stop that the node owes, and return a summary. Raises Failed, Refused."""
    label = f"{group}.{name}"

    def ask(dry_run: bool = False) -> StopConfirmationReply:
        by = current_user_label()
        return session.ask(
            _REPLY_TIMEOUT_S, op="resource-confirm-stop", group=group, resource=name, node=node, by=by, dry_run=dry_run
        )

    session.facts.update(group=group, resource=name, node=node)
    session.record_change(False)
    if not ask(dry_run=True)["changed"]:
        return msg("{node} owes no stop of {resource}", node=node, resource=label)
    question = msg("Have you verified that nothing of {resource} is left on {node}?", resource=label, node=node)
    require_confirmation(session, question, yes)
    session.record_change(ask()["changed"])
    return msg("the stop of {resource} on {node} is confirmed", resource=label, node=node)


def _has_own_suspension(session: Session, label: str) -> bool:
    rows = session.control.status().get("maintenance") or ()
    return any((row.get("what"), row.get("reason")) == (label, _SUSPENSION_REASON) for row in rows)
