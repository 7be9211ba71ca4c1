"""What `--dry-run` of a group's move, start or stop, or of a drain, prints."""
from typing import Any, Iterator, Mapping, Optional, Sequence

import click

from sundog.cli.parts import show
from sundog.cli.parts.session import FAILED, Session
from sundog.cli.parts.wait import Aim

_WITHIN_S = 120.0


def about(seconds: Optional[float]) -> str:
    return "unknown" if seconds is None else f"{seconds:.1f} s" if seconds < 120 else show.age(seconds)


def show_previews(session: Session, aims: Sequence[Aim]) -> None:
    """Each group is judged as if it were the only one."""
    if len(aims) > 1 and aims[0].request != "offline" and not session.json:
        click.echo("note: each group is judged alone; taken together they may not fit, or go elsewhere", err=True)
    _show(session, [session.control.ask(op="preview", group=aim.group, request=aim.request, node=aim.node)["preview"]
                    for aim in aims])


def show_drain(session: Session, node: str) -> None:
    _show(session, session.ask(_WITHIN_S, op="preview-drain", node=node)["previews"])


def _show(session: Session, found: Sequence[Mapping[str, Any]]) -> None:
    """The exit status is 1 if a group would be refused or held up."""
    ok = not any(one["refusal"] or one["obstacles"] for first in found for one in (first, *first["others"]))
    session.say("\n".join(line for one in found for line in lines(one)) or "no group runs there",
                {"ok": ok, "groups": found})
    if not ok:
        raise click.exceptions.Exit(FAILED)


def lines(preview: Mapping[str, Any]) -> Iterator[str]:
    group, source, target = preview["group"], preview["from"], preview["to"]
    if preview["refusal"] or source == target:
        yield f"{group} would stay as it is" + (f": {preview['refusal']}" if preview["refusal"] else "")
        return
    yield f"{group} would move from {source} to {target}; time away: {about(preview['away_s'])}" if source and target \
        else f"{group} would go {'online' if target else 'offline'}"
    if source:
        yield f"  stops on {source}: {', '.join(preview['stops'])} (time: {about(preview['stop_s'])})"
    if target:
        yield f"  starts on {target}: {', '.join(preview['starts'])} (time: {about(preview['start_s'])})"
    yield from (f"  held up: {text}" for text in preview["obstacles"])
    for other in preview["others"]:
        yield "  with it, " + "\n  ".join(lines(other))
