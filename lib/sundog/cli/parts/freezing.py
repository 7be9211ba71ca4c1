"""What `sundog monitor` and `sundog resource` share: names with or without their group, and suspending one of them."""

from typing import Any, Callable, Sequence

import click

from sundog.cli.parts import maintenance
from sundog.cli.parts.session import Session, json_option, pass_session
from sundog.config.fields import quoted
from sundog.control.asker import asker
from sundog.errors import ConfigProblem

Part = tuple[str, str]  # group and name; a host's own monitor has no group


def label(group: str, name: str) -> str:
    return f"{group}.{name}" if group else name


def chosen(wanted: str, parts: Sequence[Part], kind: str, where: str) -> Part:
    """The one that NAME or GROUP.NAME means. Raises ConfigProblem."""
    found = [one for one in parts if label(*one) == wanted] or [one for one in parts if one[1] == wanted]
    if len(found) == 1:
        return found[0]
    names = [label(*one) for one in found or parts]
    if found:
        raise ConfigProblem(f"{len(found)} groups have a {kind} {quoted(wanted)}", f"write {' or '.join(names)}")
    from sundog.config.shape import nearest

    near = nearest(wanted, [*names, *(name for _, name in parts)])
    raise ConfigProblem(
        f"{where} has no {kind} {quoted(wanted)}",
        (f"did you mean '{near}'? " if near else "")
        + (f"it has {', '.join(names)}" if names else f"write one under groups.NAME.{kind}s"),
    )


def in_force(session: Session, kind: str, wanted: str) -> Part:
    """`kind`: monitor or resource."""
    status = session.control.status()
    parts = [
        (group, name)
        for group, entry in {**status["groups"], "": status}.items()
        for name in entry.get(f"{kind}s") or ()
    ]
    return chosen(wanted, parts, kind, f"cluster {status['cluster']}")


def options(handler: Callable[..., Any]) -> Callable[..., Any]:
    handler = click.option(
        "--for",
        "for_s",
        required=True,
        metavar="DURATION",
        callback=maintenance.lasting,
        help="When it ends by itself: 30m, 4h.",
    )(handler)
    return json_option(pass_session(maintenance.reason(handler)))


def ask(session: Session, request: str, kind: str, wanted: str, **words: Any) -> None:
    group, name = in_force(session, kind, wanted)
    changed = request == "suspend" or maintenance.ends_maintenance(session, f"{group}.{name}")
    answer = session.control.ask(op="freeze", request=request, group=group, name=name, by=asker(), **words)
    session.record_change(changed)
    session.say(answer["text"], answer)
