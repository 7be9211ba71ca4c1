"""Resolves NAME or GROUP.NAME and suspends its recovery, for `sundog monitor` and `sundog resource`."""

from collections.abc import Callable, Sequence
from typing import Any

import click

from sundog.cli.parts import maintenance
from sundog.cli.parts.command_context import Session, json_option, pass_session
from sundog.config.fields import quoted
from sundog.control.audit_user_name import current_user_label
from sundog.errors import ConfigProblem
from sundog.messages import join, msg
from sundog.procedures import _zone_names
from sundog.terminal.vocabulary import word

QualifiedName = tuple[str, str]  # group and name; a host monitor has no group


def label(group: str, name: str) -> str:
    return f"{group}.{name}" if group else name


def resolve_name(wanted: str, parts: Sequence[QualifiedName], kind: str, where: str) -> QualifiedName:
    """Return the monitor or resource that NAME or GROUP.NAME refers to. Raises ConfigProblem."""
    matches = [part for part in parts if label(*part) == wanted] or [part for part in parts if part[1] == wanted]
    if len(matches) == 1:
        return matches[0]
    names = [label(*part) for part in matches or parts]
    if matches:
        raise ConfigProblem(
            msg("{count} groups have a {kind} {name}", count=len(matches), kind=word(kind), name=quoted(wanted)),
            msg("write {names}", names=join(msg(" or "), names)),
        )
    from sundog.config.schema_shapes import closest_match

    near = closest_match(wanted, [*names, *(name for _, name in parts)])
    raise ConfigProblem(
        msg("{where} has no {kind} {name}", where=where, kind=word(kind), name=quoted(wanted)),
        (msg("did you mean '{near}'?", near=near) + " " if near else "")
        + (
            msg("it has {names}", names=", ".join(names))
            if names
            else msg("write one under {key}", key=f"groups.NAME.{kind}s")
        ),
    )


def resolve_active_name(session: Session, kind: str, wanted: str) -> QualifiedName:
    """Resolve a name in the active configuration. `kind` is "monitor" or "resource".

    A zone's own name counts as a further name of its resource, unless one resource has that name.
    """
    status = session.control.status()
    groups = status["groups"].items()
    if kind == "monitor":
        parts = [(group, name) for group, entry in groups for name in entry.get("monitors") or ()]
        parts += [("", name) for name in status.get("monitors") or ()]
    else:
        parts = [(group, name) for group, entry in groups for name in entry.get("resources") or ()]
        named = [part for part in parts if label(*part) == wanted] or [part for part in parts if part[1] == wanted]
        zone = None if len(named) == 1 else _zone_names.find_zone(wanted, _zone_names.list_zones(status))
        if zone is not None and not named:
            return zone.group, zone.resource
        if zone is not None:
            choices = dict.fromkeys([*(label(*part) for part in named), zone.label])
            raise ConfigProblem(
                msg("{name} names a zone and several resources", name=quoted(wanted)),
                msg("write {names}", names=join(msg(" or "), choices)),
            )
    return resolve_name(wanted, parts, kind, msg("cluster {cluster}", cluster=status["cluster"]))


def suspension_options(handler: Callable[..., Any]) -> Callable[..., Any]:
    handler = click.option(
        "--for",
        "for_s",
        required=True,
        metavar="DURATION",
        callback=maintenance.parse_duration_option,
        help="How long the suspension lasts, such as 30m or 4h.",
    )(handler)
    return json_option(pass_session(maintenance.reason_option(handler)))


def send_request(session: Session, request: str, kind: str, wanted: str, **words: Any) -> None:
    """Send the request "suspend" or "resume" for a monitor or resource, and print the reply."""
    group, name = resolve_active_name(session, kind, wanted)
    changed = request == "suspend" or maintenance.has_maintenance_to_end(session, f"{group}.{name}")
    words.update(by=current_user_label(), caller=maintenance.describe_caller())
    answer = session.control.ask(op="freeze", request=request, group=group, name=name, **words)
    session.record_change(answer.get("changed", changed))
    session.print_result(answer["text"], answer)
