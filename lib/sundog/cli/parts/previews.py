"""What `--dry-run` of a group's move, start or stop prints."""
from typing import Any, Iterator, Mapping, Optional, Sequence

import click

from sundog.cli.parts import show
from sundog.cli.parts.session import FAILED, Session
from sundog.cli.parts.wait import Aim


def about(seconds: Optional[float]) -> str:
    return "unknown" if seconds is None else f"{seconds:.1f} s" if seconds < 120 else show.age(seconds)


def show_previews(session: Session, aims: Sequence[Aim]) -> None:
    """Each group is judged as if it were the only one. The exit status is 1 if one would be refused or held up."""
    found = [session.control.ask(op="preview", group=aim.group, request=aim.request, node=aim.node)["preview"]
             for aim in aims]
    ok = not any(one["refusal"] or one["obstacles"] for one in found)
    session.say("\n".join(line for one in found for line in lines(one)), {"ok": ok, "groups": found})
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
    if preview["others"]:
        yield f"  also affects: {', '.join(preview['others'])}"
    yield from (f"  held up: {text}" for text in preview["obstacles"])
