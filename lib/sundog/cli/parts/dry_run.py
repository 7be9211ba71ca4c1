"""Prints the `--dry-run` preview of a switchover, start, stop or drain, and the warnings that precede a real one."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, cast

import click

from sundog.cli.parts import dialogue
from sundog.cli.parts._outage_option import OVERRIDE
from sundog.cli.parts.command_context import FAILED, Session
from sundog.control.client import Control
from sundog.durations import format_downtime, format_seconds
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.monitor_warnings import WARNING_TIMEOUT_S, find_unverified_monitors
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.forecasts import GroupChange, GroupPreview, RequestPreview

_PREVIEW_TIMEOUT_S = 120.0


def format_estimate(seconds: float | None) -> str:
    if seconds is None:
        return msg("unknown")
    return format_seconds(seconds, 1) if seconds < 120 else format_downtime(seconds)


def show_previews(session: Session, goals: Sequence[GroupGoal]) -> None:
    """Print a preview for each group, evaluated as if no other group moved."""
    if len(goals) > 1 and goals[0].request != "offline" and not session.json:
        dialogue.echo(
            msg("note: each group is evaluated on its own; together they may not fit, or may go to other nodes"),
            err=True,
        )
    _show(
        session,
        [
            session.control.ask(
                op="preview", group=goal.group, request=goal.request, node=goal.node, **session.consent
            )["preview"]
            for goal in goals
        ],
    )


def show_drain(session: Session, node: str) -> None:
    previews = session.ask(_PREVIEW_TIMEOUT_S, op="preview-drain", node=node, **session.consent)["previews"]
    outages = [preview["refusal"] or "" for preview in previews if preview.get("needs_consent")]
    if not outages:
        _show(session, previews)
        return
    heading = msg("{node} would not be drained, and none of its groups would stop:", node=node)
    text = join("\n", [join("\n  ", [heading, *outages]), OVERRIDE])
    session.print_result(text, {"ok": False, "groups": previews})
    raise click.exceptions.Exit(FAILED)


def _show(session: Session, previews: Sequence[GroupChange]) -> None:
    """Print the previews. Exit with status 1 if a request would be refused or blocked."""
    ok = not any(
        preview["refusal"] or preview["obstacles"] for first in previews for preview in (first, *_others(first))
    )
    warn_of_unverified_monitors(session, _groups_to_stop(previews))
    session.print_result(
        join("\n", (line for preview in previews for line in format_preview(preview))) or msg("no group runs there"),
        {"ok": ok, "groups": previews},
    )
    if not ok:
        raise click.exceptions.Exit(FAILED)


def _others(preview: GroupChange) -> list[GroupPreview]:
    """Return the groups that would stop, start or move with this one. The list is empty except for a request."""
    return cast("RequestPreview", preview)["others"]


def _groups_to_stop(previews: Sequence[GroupChange]) -> set[str]:
    return {
        preview["group"]
        for first in previews
        for preview in (first, *_others(first))
        if not preview["refusal"] and preview["from"] != preview["to"]
    }


def warn_of_unverified_monitors(session: Session, groups: Collection[str], request: str = "", node: str = "") -> None:
    """Warn of unverified monitors before their groups stop.

    With a `request`, also cover the groups that would stop together with these.
    """
    warnings: dict[str, list[str]] = {}
    stopped = set(groups)
    with suppress(SundogError):  # the request itself will report a problem with the coordinator
        control = Control(session.path, WARNING_TIMEOUT_S, message_ids=True)
        warnings = find_unverified_monitors(session, control.status()) if groups else {}
        if request and warnings.keys() - stopped:
            stopped |= _groups_to_stop(
                [
                    control.ask(
                        op="preview", group=group, node=node, request="move" if request == "move" else "offline"
                    )["preview"]
                    for group in groups
                ]
            )
    for line in (line for group in warnings if group in stopped for line in warnings[group]):
        session.close()
        dialogue.echo(
            msg("warning: {text}", text=formatting.printable(line)),
            err=True,
        )


def format_preview(preview: GroupChange) -> Iterator[str]:
    group = preview["group"]
    source = preview["from"]
    target = preview["to"]
    if preview["refusal"] or source == target:
        yield msg("{group} would stay as it is", group=group) + (
            msg(": {refusal}", refusal=preview["refusal"]) if preview["refusal"] else ""
        )
        if preview.get("needs_consent"):
            yield "  " + OVERRIDE
        return
    yield (
        msg(
            "{group} would move from {source} to {target}; downtime: {estimate}",
            group=group,
            source=source,
            target=target,
            estimate=format_estimate(preview["away_s"]),
        )
        if source and target
        else (msg("{group} would go online") if target else msg("{group} would go offline")).format(group=group)
    )
    if source:
        yield "  " + msg(
            "stops on {source}: {resources} (time: {estimate})",
            source=source,
            resources=", ".join(preview["stops"]),
            estimate=format_estimate(preview["stop_s"]),
        )
    if target:
        yield "  " + msg(
            "starts on {target}: {resources} (time: {estimate})",
            target=target,
            resources=", ".join(preview["starts"]),
            estimate=format_estimate(preview["start_s"]),
        )
    yield from ("  " + msg("blocked: {text}", text=text) for text in preview["obstacles"])
    for answer, text in (("no", msg("would not start: {names}")), ("unknown", msg("may not start: {names}"))):
        if names := [row["name"] for row in preview.get("applications", ()) if row["answer"] == answer]:
            yield "  " + text.format(names=", ".join(names))
    for text in preview.get("warnings", ()):
        yield "  " + msg("warning: {text}", text=formatting.printable(text))
    for other in _others(preview):
        yield "  " + msg("with it, {preview}", preview=join("\n  ", format_preview(other)))
