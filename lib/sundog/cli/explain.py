"""`sundog explain`: shows the reason for a group's placement, and why each other node was not chosen."""

from typing import Any, Iterator, Mapping

import click

from sundog.cli.parts import completion
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.control.client import Refused
from sundog.incident.log_excerpts import format_excerpt
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.terminal import formatting, replicas


@click.command(epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_groups)
@json_option
@pass_session
def command(session: Session, group: str) -> None:
    """Explain why GROUP runs where it does, or why it is offline.

    For each node, the command shows the leader's view of whether that node can run the group. It also shows the
    last log lines of a start or stop that has failed, from the node where it failed.

    \b
    Examples:
      sundog explain web
      sundog explain web --json | jq '.candidates[]'
    """
    explanation = session.control.explain(group)
    owner = (
        msg(" on {owner}", owner=explanation["owner"])
        if explanation.get("owner") and explanation["state"] != "offline"
        else ""
    )
    # The reason of a running group is usually a past event on another node, not its present condition.
    separator = msg("; last event: ") if explanation["state"] in ("online", "starting") else ": "
    reason = f"{separator}{formatting.format_reason(explanation)}" if explanation["why"] else ""
    text = msg(
        "{group} is {state}{owner}{reason}",
        group=explanation["group"],
        state=explanation["state"],
        owner=owner,
        reason=reason,
    )
    busy = explanation.get("doing") or explanation.get("waits_for_groups")
    moving = formatting.describe_progress(explanation["group"], explanation) if busy else ""
    text += "".join(f"\n{line}" for line in (moving, explanation.get("waits")) if line)
    text += "".join(
        f"\n{formatting.printable(stray['text'])}"
        for stray in explanation.get("strays") or ()
        if stray["text"] not in text + (explanation["why"] or "")
    )
    text += "".join(f"\n{line}" for line in formatting.stale_pool_lines(group, explanation))
    text += "".join(f"\n{formatting.printable(line)}" for line in _describe_recovery(group, explanation))
    rows = [(candidate["node"], candidate["verdict"]) for candidate in explanation["candidates"]]
    if explanation["seen_by"] is None:
        text += msg("\nNo leader is known; this node's copy of the ledger may be out of date:")
    sections = [text, formatting.table(("NODE", "VERDICT"), rows)]
    if "replica" in explanation:
        sections += [replicas.format_table([explanation["replica"]]), *replicas.remedy_lines([explanation["replica"]])]
        sections += replicas.history_lines([explanation["replica"]])
    logs = fetch_method_logs(session, group)
    sections += [format_method_log(log) for log in logs.get("method_logs", ())]
    sections += [
        msg("the log on {node} is not available: {error}", node=node, error=formatting.printable(error))
        for node, error in logs.get("method_logs_missing", {}).items()
    ]
    session.print_result(join("\n\n", sections), {**explanation, **logs})


def _describe_recovery(group: str, explanation: Mapping[str, Any]) -> Iterator[str]:
    if "local_failure" in explanation:
        yield explanation["local_failure"]
    for suspension in explanation.get("suspensions", ()):
        yield msg(
            "{what} is suspended: {reason} ({by})",
            what=suspension["what"],
            reason=suspension["reason"],
            by=suspension["by"],
        )
    for restarts in explanation.get("restarts", ()):
        yield msg(
            "recent restarts of {group}.{resource} on {node}: {count}",
            group=group,
            resource=restarts["resource"],
            node=restarts["node"],
            count=restarts["count"],
        )


def fetch_method_logs(session: Session, group: str) -> dict[str, Any]:
    """Return the JSON fields with the logs of failed methods, or nothing from an earlier coordinator."""
    try:
        reply = session.control.ask(op="method-logs", group=group)
    except Refused:
        return {}
    return {"method_logs": reply["logs"], "method_logs_missing": reply["missing"]}


def format_method_log(log: Mapping[str, Any]) -> str:
    return format_excerpt(log, translate)
