"""Prints the `--dry-run` preview of a switchover, start, stop or drain, and the warnings that precede a real one."""

from contextlib import suppress
from typing import Any, Collection, Iterator, Mapping, Optional, Sequence

import click

from sundog.cli.parts.session import FAILED, Session
from sundog.cli.parts.wait import Aim
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.language import local
from sundog.terminal import show

_WITHIN_S = 120.0
#: A warning is omitted if its query takes longer than this.
_WARNING_S = 2.0


def about(seconds: Optional[float]) -> str:
    if seconds is None:
        return "unknown"
    return f"{seconds:.1f} s" if seconds < 120 else show.age(seconds)


def show_previews(session: Session, goals: Sequence[Aim]) -> None:
    """Print a preview for each group, evaluated as if no other group moved."""
    if len(goals) > 1 and goals[0].request != "offline" and not session.json:
        click.echo(
            "note: each group is evaluated on its own; together they may not fit, or may go to other nodes", err=True
        )
    _show(
        session,
        [
            session.control.ask(op="preview", group=goal.group, request=goal.request, node=goal.node)["preview"]
            for goal in goals
        ],
    )


def show_drain(session: Session, node: str) -> None:
    _show(session, session.ask(_WITHIN_S, op="preview-drain", node=node)["previews"])


def _show(session: Session, previews: Sequence[Mapping[str, Any]]) -> None:
    """Print the previews. Exit with status 1 if a request would be refused or blocked."""
    ok = not any(
        preview["refusal"] or preview["obstacles"] for first in previews for preview in (first, *first["others"])
    )
    warn(session, _stopped(previews))
    session.say(
        "\n".join(line for preview in previews for line in lines(preview)) or "no group runs there",
        {"ok": ok, "groups": previews},
    )
    if not ok:
        raise click.exceptions.Exit(FAILED)


def _stopped(previews: Sequence[Mapping[str, Any]]) -> set[str]:
    return {
        preview["group"]
        for first in previews
        for preview in (first, *first["others"])
        if not preview["refusal"] and preview["from"] != preview["to"]
    }


def never_good(session: Session, status: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return, by group, a warning for each unverified monitor. The nodes that run the groups are queried."""
    warnings: dict[str, list[str]] = {}
    if any(group["state"] == "online" and group.get("monitors") for group in status["groups"].values()):
        with suppress(SundogError):
            for monitor in Control(session.path, _WARNING_S).ask(op="monitors")["monitors"]:
                if (
                    monitor["group"]
                    and not monitor["frozen"]
                    and (line := show.never_good(monitor["group"], monitor["monitor"], monitor["node"], monitor))
                ):
                    warnings.setdefault(monitor["group"], []).append(line)
    return warnings


def warn(session: Session, groups: Collection[str], request: str = "", node: str = "") -> None:
    """Warn of unverified monitors before their groups stop.

    With a `request`, also cover the groups that would stop together with these.
    """
    warnings: dict[str, list[str]] = {}
    stopped = set(groups)
    with suppress(SundogError):  # the request itself will report a problem with the coordinator
        control = Control(session.path, _WARNING_S)
        warnings = never_good(session, control.status()) if groups else {}
        if request and warnings.keys() - stopped:
            stopped |= _stopped(
                [
                    control.ask(
                        op="preview", group=group, node=node, request="move" if request == "move" else "offline"
                    )["preview"]
                    for group in groups
                ]
            )
    for line in (line for group in warnings if group in stopped for line in warnings[group]):
        session.close()
        click.echo(f"{local('warning')}: {show.printable(local(line))}", err=True)


def lines(preview: Mapping[str, Any]) -> Iterator[str]:
    group = preview["group"]
    source = preview["from"]
    target = preview["to"]
    if preview["refusal"] or source == target:
        yield f"{group} would stay as it is" + (f": {preview['refusal']}" if preview["refusal"] else "")
        return
    yield (
        f"{group} would move from {source} to {target}; downtime: {about(preview['away_s'])}"
        if source and target
        else f"{group} would go {'online' if target else 'offline'}"
    )
    if source:
        yield f"  stops on {source}: {', '.join(preview['stops'])} (time: {about(preview['stop_s'])})"
    if target:
        yield f"  starts on {target}: {', '.join(preview['starts'])} (time: {about(preview['start_s'])})"
    yield from (f"  blocked: {text}" for text in preview["obstacles"])
    for other in preview["others"]:
        yield "  with it, " + "\n  ".join(lines(other))
