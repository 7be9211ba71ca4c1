"""Previews, confirms and applies a configuration change, for `sundog diff`, `apply` and `rollback`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import click

from sundog import polling
from sundog.cli.parts import dialogue, export_version_comment
from sundog.cli.parts._outage_option import OVERRIDE
from sundog.cli.parts.command_context import FAILED, Failed, Session, TimedOut
from sundog.cli.parts.dry_run import format_estimate
from sundog.config.install import DIRECTORY
from sundog.config.load import parse, read_referenced_file, validate, validate_file
from sundog.config.model import Cluster
from sundog.config.validation_errors import RISK, ConfigError, Problem
from sundog.control._change_effects import describe_effects
from sundog.control.audit_user_name import current_user_label
from sundog.errors import SundogError
from sundog.incident.log_excerpts import format_excerpt
from sundog.json_types import Plain
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.procedures.group_wait import wait_for_first_checks
from sundog.terminal import formatting
from sundog.terminal._status_notes import smf_setup_failure_lines
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.configuration import ApplyReply, ConfigurationDiff, GroupImpact
    from sundog.control.replies.groups import MethodLog

_POLL_S = 0.2
_MAX_REASONS = 3
_NODE_REMOVAL_TIMEOUT_S = 120.0
#: The coordinator's own time limit for the checks on the nodes, plus a margin.
_PREVIEW_TIMEOUT_S = 120.0
#: The coordinator limits each step of a change itself, by the timeouts of the resources, which may be many hours.
_APPLY_TIMEOUT_S = 7 * 86400.0
_ROLLBACK_FIELDS = ("version", "failed", "rolled_back", "not_rolled_back", "stopped", "kept_running", "notes")
_INTERRUPTIONS = {"stop": msg("stop {group}"), "restart": msg("restart {group}"), "move": msg("move {group}")}


def check_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--check/--no-check",
        default=True,
        show_default=True,
        help="Ask every node whether it could run the new configuration.",
    )(handler)


def yes_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--yes", is_flag=True, help="Do not ask for confirmation before interrupting groups or removing nodes."
    )(handler)


def load_file(session: Session, file: str) -> tuple[Cluster, int | None]:
    """Load a configuration file. Return it, and the version that it was exported from. Raises ConfigError."""
    from sundog.resource import parameters

    reading = validate_file(file, parameters(), asks_host=True)
    lenient = validate_file(file, parameters(), in_force=True).cluster if reading.cluster is None else None
    if lenient is not None and lenient.unconfirmed_shares:
        reading = validate_file(file, parameters(), asks_host=True, active=_fetch_active(session))
    if reading.cluster is None:
        session.facts["problems"] = [problem.plain() for problem in reading.problems]
        raise ConfigError(reading.problems)
    _print_findings(session, reading.problems)
    source, base = export_version_comment.split(reading.cluster.source, reading.cluster.name)
    return replace(reading.cluster, source=source), base


def _fetch_active(session: Session) -> Cluster | None:
    from sundog.resource import parameters

    try:
        exported = session.control.ask(op="export")
        return parse(exported["source"], name="cluster.yaml", types=parameters(), files=exported["files"])
    except SundogError:
        return None


def _print_findings(session: Session, problems: Sequence[Problem]) -> None:
    """Print each warning, and one line for each kind of risk that is new. `sundog check` lists every risk."""
    accepted = _list_active_findings(session) if any(problem.severity == RISK for problem in problems) else ()
    risks: dict[str, list[Problem]] = {}
    for problem in problems:
        if problem.severity != RISK:
            dialogue.echo(str(problem), err=True)
        elif problem.text not in accepted:
            risks.setdefault(getattr(problem.text, "template", "") or problem.text, []).append(problem)
    for first, *others in risks.values():
        line = msg("{text} ({count} more like this)", text=str(first), count=len(others)) if others else str(first)
        dialogue.echo(line, err=True)


def _list_active_findings(session: Session) -> list[str]:
    from sundog.resource import parameters

    try:
        source = session.control.ask(op="export")["source"]
    except SundogError:
        return []
    active = validate(source, name="", types=parameters(), fetch=lambda file: read_referenced_file(DIRECTORY, file))
    return [problem.text for problem in active.problems]


def source_texts(cluster: Cluster) -> Plain:
    return {"source": cluster.source, "files": dict(cluster.files)}


def request_preview(session: Session, **params: Any) -> ConfigurationDiff:
    """Ask the coordinator for the effects of a change, without applying it."""
    return session.ask(_PREVIEW_TIMEOUT_S, op="diff", **params, **session.consent)["diff"]


def print_preview(session: Session, change: ConfigurationDiff, unified: bool) -> int:
    """Print the preview of a change. Return the exit status, which is 1 if the change would be refused."""
    refusal = [msg("it would be refused: {refusal}", refusal=change["refusal"])] if change["refusal"] else []
    if change.get("needs_consent"):
        refusal.append(OVERRIDE)
    session.print_result(
        join("\n", [*(change["lines"] if unified else ()), format_change(change), *refusal]),
        {"ok": not refusal, **change},
    )
    return FAILED if refusal else 0


def format_change(change: ConfigurationDiff) -> str:
    if change["same"]:
        return msg("this is configuration {version}, which is already active", version=change["version"])
    rows = [
        (
            impact["group"],
            word("reduce" if _only_stops_parts(impact) else impact["action"]),
            " -> ".join(dict.fromkeys(filter(None, (impact["node"], impact["to"])))) or "-",
            "-"
            if impact["action"] in ("keep", "extend") or _only_stops_parts(impact)
            else format_estimate(impact["seconds"]),
            impact["why"],
        )
        for impact in change["groups"]
    ]
    lines = [formatting.table(("GROUP", "ACTION", "NODE", "TAKES", "WHY"), rows)] if rows else []
    lines += [f"{impact['group']}: " + _partial_restart(impact) for impact in change["groups"] if impact.get("keeps")]
    if change.get("next_boot"):
        offer = msg("with --next-boot, these zones keep running and change at their next boot: {zones}")
        lines.append(offer.format(zones=", ".join(change["next_boot"])))
    lists = (
        (msg("settings: {names}"), change["settings"]),
        (msg("nodes added: {names}"), change["nodes_added"]),
        (msg("nodes removed: {names}"), change["nodes_removed"]),
    )
    lines += [template.format(names=join(", ", names)) for template, names in lists if names]
    checked = [node for node, result in change["hosts"].items() if result["checked"]]
    return join(
        "\n",
        [
            *(lines or [msg("only comments or layout differ")]),
            *node_warnings(change),
            *([msg("checked on {checked}", checked=", ".join(checked))] if checked else []),
            *([] if change["interrupts"] or change["refusal"] else [msg("no running group stops")]),
        ],
    )


def _only_stops_parts(impact: GroupImpact) -> bool:
    """Return whether resources leave a running group. The reply calls that a restart, although nothing starts."""
    return impact["action"] == "restart" and bool(impact.get("keeps")) and not impact["starts"]


def _partial_restart(impact: GroupImpact) -> str:
    stops = impact["stops"]
    starts = impact["starts"]
    parts = {
        msg("restarts {resources}"): [name for name in stops if name in starts],
        msg("stops {resources}"): [name for name in stops if name not in starts],
        msg("starts {resources}"): [name for name in starts if name not in stops],
        msg("keeps running {resources}"): impact["keeps"],
    }
    return join("; ", (action.format(resources=", ".join(names)) for action, names in parts.items() if names))


def node_warnings(change: ConfigurationDiff) -> list[str]:
    return [
        msg("{node}: warning: {text}", node=node, text=text)
        for node, result in change["hosts"].items()
        for text in result["warnings"]
    ]


def is_interactive(session: Session) -> bool:
    return not session.json and sys.stdin.isatty()


def confirm_change(session: Session, change: ConfigurationDiff, name: str, yes: bool) -> bool:
    """Get the operator's confirmation for the configuration `name`, and return whether groups may be stopped.

    Raises Failed if the change must not be applied.
    """
    session.facts["diff"] = change
    session.close()
    if change.get("needs_consent"):
        raise Failed(msg("nothing was applied: {reason}", reason=change["refusal"]), OVERRIDE, code="outage-foreseen")
    if change["refusal"]:
        raise Failed(change["refusal"], msg("--no-check skips the checks on the nodes") if change["hosts"] else "")
    should_ask = not yes and is_interactive(session)
    for text in [format_change(change)] if change["interrupts"] and not session.json else node_warnings(change):
        dialogue.echo(text, err=True)
    removed = ", ".join(change["nodes_removed"])
    if not yes and not should_ask and (removed or change["interrupts"]):
        raise Failed(
            msg("nothing was applied: {name} would {disruption}", name=name, disruption=_describe_disruption(change)),
            msg("add --yes to confirm"),
        )
    if (
        should_ask
        and removed
        and not dialogue.confirm(
            msg("{name} does not list {removed}. Remove from the cluster?", name=name, removed=removed), err=True
        )
    ):
        raise Failed(
            msg("nothing was applied"),
            msg(
                "if {name} is an old copy, make your change in a new one of {directory}/cluster.yaml",
                name=name,
                directory=DIRECTORY,
            ),
        )
    if should_ask and change["interrupts"] and not dialogue.confirm(msg("Interrupt these groups?"), err=True):
        raise Failed(msg("nothing was applied"))
    return yes or should_ask and bool(change["interrupts"])


def _describe_disruption(change: ConfigurationDiff) -> str:
    removals = [msg("remove {node} from the cluster", node=node) for node in change["nodes_removed"]]
    return join(
        ", ", removals + [_interruption(impact) for impact in change["groups"] if impact["action"] in _INTERRUPTIONS]
    )


def _interruption(impact: GroupImpact) -> str:
    action = _INTERRUPTIONS["stop" if _only_stops_parts(impact) else impact["action"]].format(group=impact["group"])
    if impact.get("keeps"):
        return msg("{action} (only {resources})", action=action, resources=", ".join(impact["stops"]))
    return action


def submit_change(session: Session, **request: Any) -> ApplyReply:
    """Send an apply or rollback request, and return the reply.

    A coordinator of this version finishes the removal of a node on its own, and replies with `leaving` only when its
    time is up. An earlier one replies at once, and needs the request repeated until the node is empty.

    Raises SundogError, or TimedOut if a node that is being removed keeps a group or its vote for too long.
    """
    request.update(session.consent)
    if not request.get("comment"):
        request.pop("comment", None)
    for _ in polling.attempts(_NODE_REMOVAL_TIMEOUT_S, _POLL_S):
        try:
            answer: ApplyReply = session.ask(_APPLY_TIMEOUT_S, by=current_user_label(), **request)
        except KeyboardInterrupt:
            raise Failed(
                msg("the change continues in the background"), msg("follow it with 'sundog status --watch'")
            ) from None
        if not answer.get("leaving"):
            return answer
        session.step(join("; ", answer["leaving"].values()))
        request["base_version"] = answer.get("version")
    raise TimedOut(
        msg("not applied yet: {reasons}", reasons=join("; ", answer["leaving"].values())),
        msg("the node stays in the cluster; remove the cause and repeat this command"),
    )


def report_result(session: Session, answer: ApplyReply) -> None:
    """Print the result of a change. Raises Failed if it was rolled back, or is active but a group has failed."""
    session.record_change(answer["version"] != session.facts.get("diff", {}).get("version"))
    failed = answer.get("failed")
    _report_output(session, answer.get("output", {}))
    for node, notes in answer.get("notes", {}).items():
        for note in notes:
            session.warn(msg("{node}: {text}", node=node, text=note))
    if answer.get("rolled_back") or answer.get("not_rolled_back"):
        raise _rollback_error(session, answer)
    refused = smf_setup_failure_lines(answer)
    if refused:
        session.facts.update(version=answer["version"], failed=failed, layout_failures=answer["layout_failures"])
        named = {failure["group"] for failure in answer["layout_failures"]}
        refused += [
            msg("group {name} needs attention: {reason}", name=name, reason=reason)
            for name, reason in (failed or {}).items()
            if name not in named
        ]
        raise Failed(
            msg(
                "configuration {version} is active, but {details}",
                version=answer["version"],
                details=join("; ", refused),
            ),
            msg("fix the cause and apply it again, or run 'sundog rollback'"),
        )
    if failed:
        session.facts.update(version=answer["version"], failed=failed)
        details = [
            msg("group {name} needs attention: {reason}", name=name, reason=reason) for name, reason in failed.items()
        ][:_MAX_REASONS]
        details += (
            [msg("also {failed}", failed=", ".join(list(failed)[len(details) :]))] if len(failed) > len(details) else []
        )
        raise Failed(
            msg(
                "configuration {version} is active, but {details}",
                version=answer["version"],
                details=join("; ", details),
            ),
            msg("see 'sundog log' for the cause, or undo the change with 'sundog rollback'"),
        )
    for name, reason in answer.get("unverified", {}).items():
        warning = msg("warning: the change was not verified for group {name}: {reason}", name=name, reason=reason)
        dialogue.echo("sundog: " + warning, err=True)
    change = session.facts.get("diff", {})
    wait_for_first_checks(session, [impact["group"] for impact in change.get("groups", ())])
    session.print_result(answer["text"], {**answer, "hosts": change.get("hosts", {})})


def _report_output(session: Session, output: Mapping[str, list[MethodLog]]) -> None:
    """Show what the failed resources have printed."""
    if output:
        session.facts["output"] = output
    if output and not session.json:
        session.close()
        for group, logs in output.items():
            for log in logs:
                dialogue.echo(format_excerpt({**log, "resource": f"{group}.{log['resource']}"}, translate), err=True)


def _rollback_error(session: Session, answer: ApplyReply) -> Failed:
    """Return the error for a change that the coordinator rolled back, or tried to roll back."""
    session.facts.update({key: value for key, value in answer.items() if key in _ROLLBACK_FIELDS})
    undone = answer["rolled_back"]
    if not undone:
        return Failed(
            msg(
                "configuration {version} has failed: {causes}; it was not rolled back: {reason}",
                version=answer["version"],
                causes=_format_causes(answer["failed"]),
                reason=answer["not_rolled_back"],
            ),
            msg("see 'sundog status' and 'sundog rollback --list'"),
        )
    message = msg(
        "configuration {version} was rolled back: {causes}; configuration {active}, a copy of {restored}, is active",
        version=undone["version"],
        causes=_format_causes(answer["failed"]),
        active=answer["version"],
        restored=undone["restored"],
    )
    message = join("; ", [message, *describe_effects(answer)])
    if undone["failed"]:
        return Failed(
            msg("{message}, and has not helped: {causes}", message=message, causes=_format_causes(undone["failed"])),
            msg("see 'sundog status'"),
        )
    return Failed(message, msg("correct the file, and apply it again"))


def _format_causes(failed: Mapping[str, str]) -> str:
    shown = [msg("group {name}: {reason}", name=name, reason=reason) for name, reason in failed.items()][:_MAX_REASONS]
    return join(
        "; ",
        shown
        + ([msg("also {failed}", failed=", ".join(list(failed)[len(shown) :]))] if len(failed) > len(shown) else []),
    )


def next_boot_option(handler: Callable[..., Any]) -> Callable[..., Any]:
    return click.option(
        "--next-boot",
        is_flag=True,
        help="Keep zones running whose files change. The changes take effect when the cluster next starts each zone.",
    )(handler)
