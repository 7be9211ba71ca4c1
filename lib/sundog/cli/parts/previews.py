"""What `--dry-run` of a group's move, start or stop, or of a drain, prints; and what is warned of before them."""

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
#: A warning is left out when it takes longer.
_WARNING_S = 2.0


def about(seconds: Optional[float]) -> str:
    return "unknown" if seconds is None else f"{seconds:.1f} s" if seconds < 120 else show.age(seconds)


def show_previews(session: Session, aims: Sequence[Aim]) -> None:
    """Each group is judged as if it were the only one."""
    if len(aims) > 1 and aims[0].request != "offline" and not session.json:
        click.echo("note: each group is judged alone; taken together they may not fit, or go elsewhere", err=True)
    _show(
        session,
        [
            session.control.ask(op="preview", group=aim.group, request=aim.request, node=aim.node)["preview"]
            for aim in aims
        ],
    )


def show_drain(session: Session, node: str) -> None:
    _show(session, session.ask(_WITHIN_S, op="preview-drain", node=node)["previews"])


def _show(session: Session, found: Sequence[Mapping[str, Any]]) -> None:
    """The exit status is 1 if a group would be refused or held up."""
    ok = not any(one["refusal"] or one["obstacles"] for first in found for one in (first, *first["others"]))
    warn(session, _stopped(found))
    session.say(
        "\n".join(line for one in found for line in lines(one)) or "no group runs there", {"ok": ok, "groups": found}
    )
    if not ok:
        raise click.exceptions.Exit(FAILED)


def _stopped(found: Sequence[Mapping[str, Any]]) -> set[str]:
    return {
        one["group"]
        for first in found
        for one in (first, *first["others"])
        if not one["refusal"] and one["from"] != one["to"]
    }


def never_good(session: Session, status: Mapping[str, Any]) -> dict[str, list[str]]:
    """By group, a line for each monitor that counts only from its next start. The groups' hosts are asked."""
    found: dict[str, list[str]] = {}
    if any(group["state"] == "online" and group.get("monitors") for group in status["groups"].values()):
        with suppress(SundogError):
            for one in Control(session.path, _WARNING_S).ask(op="monitors")["monitors"]:
                if (
                    one["group"]
                    and not one["frozen"]
                    and (line := show.never_good(one["group"], one["monitor"], one["node"], one))
                ):
                    found.setdefault(one["group"], []).append(line)
    return found


def warn(session: Session, groups: Collection[str], request: str = "", node: str = "") -> None:
    """Of such monitors, before the groups stop. With a `request`, also of groups that would stop with them."""
    found: dict[str, list[str]] = {}
    stopped = set(groups)
    with suppress(SundogError):  # the request itself tells what is wrong with the coordinator
        control = Control(session.path, _WARNING_S)
        found = never_good(session, control.status()) if groups else {}
        if request and found.keys() - stopped:
            stopped |= _stopped(
                [
                    control.ask(
                        op="preview", group=group, node=node, request="move" if request == "move" else "offline"
                    )["preview"]
                    for group in groups
                ]
            )
    for line in (line for group in found if group in stopped for line in found[group]):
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
        f"{group} would move from {source} to {target}; time away: {about(preview['away_s'])}"
        if source and target
        else f"{group} would go {'online' if target else 'offline'}"
    )
    if source:
        yield f"  stops on {source}: {', '.join(preview['stops'])} (time: {about(preview['stop_s'])})"
    if target:
        yield f"  starts on {target}: {', '.join(preview['starts'])} (time: {about(preview['start_s'])})"
    yield from (f"  held up: {text}" for text in preview["obstacles"])
    for other in preview["others"]:
        yield "  with it, " + "\n  ".join(lines(other))
