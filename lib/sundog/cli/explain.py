"""`sundog explain`: shows the reason for a group's placement, and why each other node was not chosen."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Any

import click

from sundog.cli.parts import _zone_list, completion
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.control.client import Refused
from sundog.incident.log_excerpts import format_excerpt
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.procedures import _zone_names, group_causes
from sundog.terminal import formatting, replicas
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupExplanation, MethodLog


@click.command(epilog=EXITS)
@click.argument("group", metavar="GROUP|ZONE", shell_complete=completion.complete_groups_and_zones)
@json_option
@pass_session
def command(session: Session, group: str) -> None:
    """Explain where a group or zone runs, or why it does not.

    For each node, the command shows the leader's view of whether that node can run the group. It also shows the
    last log lines of a start or stop that has failed, from the node where it failed. A zone is placed with its group.

    \b
    Examples:
      sundog explain web
      sundog explain web --json | jq '.candidates[]'
    """
    found = _zone_names.look_up(session, group)
    group = found.zone.group if found else group
    with _zone_names.suggesting_zones(session, [group]):
        explanation = session.control.explain(group)
    foreign = found.list_foreign_parts() if found else set()
    if foreign:
        explanation = _without_parts(explanation, foreign)
    rows = [(candidate["node"], candidate["verdict"]) for candidate in explanation["candidates"]]
    sections = [join("\n", _describe(group, explanation)), formatting.table(("NODE", "VERDICT"), rows)]
    sections += [
        msg("no failover to {node}: {reason}", node=node, reason=formatting.printable(reason))
        for node, reason in (explanation["standbys"]["not_ready"].items() if "standbys" in explanation else ())
        if (node, reason) not in rows
    ]
    if "replica" in explanation:
        sections += [replicas.format_table([explanation["replica"]]), *replicas.remedy_lines([explanation["replica"]])]
        sections += replicas.history_lines([explanation["replica"]])
    logs = fetch_method_logs(session, group)
    if found:
        (zone,) = _zone_list.build_rows(found.status, [found.zone])
        sections.insert(0, _describe_zone(zone))
        own_logs = [log for log in logs.get("method_logs", ()) if log["resource"] not in foreign]
        logs.update(zone=zone, method_logs=own_logs)
    sections += [format_method_log(log) for log in logs.get("method_logs", ())]
    sections += [
        msg("the log on {node} is not available: {error}", node=node, error=formatting.printable(error))
        for node, error in logs.get("method_logs_missing", {}).items()
    ]
    sections += [msg("next: {text}", text=formatting.printable(step)) for step in explanation.get("todo", ())]
    session.print_result(join("\n\n", sections), {**explanation, **logs})


def _without_parts(explanation: GroupExplanation, parts: Collection[str]) -> GroupExplanation:
    stops = explanation.get("stopped_resources", {})
    return {
        **explanation,
        "restarts": [row for row in explanation.get("restarts", ()) if row["resource"] not in parts],
        "stopped_resources": {name: stop for name, stop in stops.items() if name not in parts},
    }


def _describe_zone(zone: _zone_list.ZoneRow) -> str:
    text = msg(
        "zone {zone} of group {group} is {state}", zone=zone["zone"], group=zone["group"], state=word(zone["state"])
    )
    return formatting.printable(join(": ", filter(None, (text, _zone_list.explain_state(zone)))))


def _describe(group: str, explanation: GroupExplanation) -> list[str]:
    """Return the lines above the table of nodes."""
    busy = explanation.get("doing") or explanation.get("waits_for_groups") or explanation.get("waits_for")
    moving = formatting.describe_progress(explanation["group"], explanation) if busy else ""
    has_no_quorum = "service" in explanation and explanation["service"]["code"] == "no-quorum"
    waits = "" if has_no_quorum else explanation.get("waits")  # the first line has the missing votes
    lines = [line for line in (_describe_state(explanation), moving, waits) if line]
    shown = "".join(lines) + (explanation["why"] or "")
    lines += [
        formatting.printable(stray["text"]) for stray in explanation.get("strays") or () if stray["text"] not in shown
    ]
    lines += formatting.stale_pool_lines(group, explanation)
    lines += map(formatting.printable, _describe_recovery(group, explanation))
    if explanation["seen_by"] is None:
        lines.append(msg("No leader is known; this node's copy of the ledger may be out of date:"))
    return lines


def _describe_state(explanation: GroupExplanation) -> str:
    group = explanation["group"]
    state = explanation["state"]
    service = explanation.get("service")
    if service is not None and service["state"] == "unknown":
        cause = formatting.describe_service_cause(service)
        return msg("the state of {group} is unknown: {reason}", group=group, reason=cause)
    if service is not None and state == "online" and service["state"] != "serving":
        label = msg("being verified") if service["label"] == "verifying" else word(service["label"])
        head = msg("{group} is {state} on {node}", group=group, state=label, node=explanation["owner"])
        head += ": " + formatting.describe_service_cause(service)
        if not explanation["why"] or explanation["cause"]["code"] in (group_causes.UNHEALTHY, service["code"]):
            return head
        return head + "\n" + msg("last event: {reason}", reason=formatting.format_reason(explanation))
    text = msg("{group} is {state}", group=group, state=word(state))
    if explanation.get("owner") and state != "offline":
        text = msg("{group} is {state} on {node}", group=group, state=word(state), node=explanation["owner"])
    if not explanation["why"]:
        return text
    reason = formatting.format_reason(explanation)
    # The reason of a running group is usually a past event on another node, not its present condition.
    if state in ("online", "starting"):
        return text + "; " + msg("last event: {reason}", reason=reason)
    return text + ": " + reason


def _describe_recovery(group: str, explanation: GroupExplanation) -> Iterator[str]:
    if "local_failure" in explanation and "service" not in explanation:
        yield explanation["local_failure"]
    if "host_loss" in explanation:
        yield explanation["host_loss"]
    for suspension in explanation.get("suspensions", ()):
        yield msg(
            "{subject} is suspended: {comment} ({user})",
            subject=suspension["what"],
            comment=suspension["reason"],
            user=suspension["by"],
        )
    yield from formatting.stopped_resource_lines(group, explanation.get("stopped_resources", {}))
    for restarts in explanation.get("restarts", ()):
        yield msg(
            "recent restarts of {group}.{resource} on {node}: {count}",
            group=group,
            resource=restarts["resource"],
            node=restarts["node"],
            count=restarts["count"],
        )


def fetch_method_logs(session: Session, group: str) -> dict[str, Any]:
    """Return the JSON fields with the logs of failed methods, or nothing if the request is refused."""
    try:
        reply = session.control.ask(op="method-logs", group=group)
    except Refused:
        return {}
    return {"method_logs": reply["logs"], "method_logs_missing": reply["missing"]}


def format_method_log(log: MethodLog) -> str:
    return format_excerpt(log, translate)
