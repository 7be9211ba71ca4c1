"""Notification parameters, which say who is notified of state changes (svccfg(8), setnotify, listnotify, delnotify;
svcs -n).

They are stored in the entity or, for all services, in svc:/system/svc/global:default. The lab sends no mail.
"""

from collections.abc import Iterator

from sunlab.smf.configd.properties import Group, Prop, first_value
from sunlab.smf.configd.repository import Entity
from sunlab.smf.editor import syntax
from sunlab.smf.editor.session import Subcommand, SvccfgSession
from sunlab.smf.editor.syntax import SvccfgError, SvccfgSyntaxError, Word

GLOBAL = ("system/svc/global", "default")
STATES = ("uninitialized", "maintenance", "offline", "disabled", "online", "degraded")
EVENT_SETS = {"all": [f"{way}-{state}" for state in STATES for way in ("from", "to")]}
SCHEMES = {"mailto": "smtp", "snmp": "snmp", "syslog": "syslog"}
GROUP_TYPE = "notify_params"


def parse_events(text: str) -> list[str]:
    """Parse a list such as `from-online,to-maintenance`.

    A bare state means both directions, and `all` every state. Raise `SvccfgError` if it is invalid.
    """
    events: list[str] = []
    for word in text.split(","):
        if word in EVENT_SETS:
            events += EVENT_SETS[word]
        elif word in STATES:
            events += [f"from-{word}", f"to-{word}"]
        elif word.partition("-")[0] in ("from", "to") and word.partition("-")[2] in STATES:
            events.append(word)
        else:
            raise SvccfgError("Invalid input.")
    return events


def group_name(event: str, kind: str) -> str:
    return f"{event}_{kind}"


def choose_entity(session: SvccfgSession, words: list[str]) -> tuple[Entity, list[str]]:
    """Return the entity that -g or the selection names, and the remaining arguments."""
    if words[:1] == ["-g"]:
        return session.repository.add_instance(*GLOBAL), words[1:]
    return session.selected_entity(), words


def setnotify(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `setnotify [-g] {event,...} uri ...`."""
    entity, given = choose_entity(session, syntax.unquote_all(words))
    if len(given) < 2:
        raise SvccfgSyntaxError()
    session.require_permission(session.caller.may_modify())
    events = parse_events(given[0])
    for uri in given[1:]:
        scheme, colon, rest = uri.partition(":")
        if not colon:
            raise SvccfgError(f"'{uri}' is not an URI")
        if scheme not in SCHEMES:
            raise SvccfgError(f"Unkown URI scheme: {scheme}")  # sic
        for event in events:
            session.repository.put_group(
                entity, group_name(event, SCHEMES[scheme]), Group(GROUP_TYPE, parse_parameters(rest))
            )


def parse_parameters(rest: str) -> dict[str, Prop]:
    """Return the properties for the part of a URI after its scheme, as in mailto:ADDRESS[?HEADER=VALUE&...],
    mailto:active or snmp:inactive.
    """
    if rest in ("", "active", "inactive"):
        return {"active": Prop("boolean", ("false" if rest == "inactive" else "true",))}
    address, _, headers = rest.partition("?")
    props = {"active": Prop("boolean", ("true",)), "to": Prop("astring", (address,))}
    for pair in headers.split("&") if headers else ():
        name, _, value = pair.partition("=")
        props[name] = Prop("astring", (value,))
    return props


def listnotify(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `listnotify [-g] [event,...]`."""
    entity, given = choose_entity(session, syntax.unquote_all(words))
    for line in format_notifications(entity, parse_events(given[0] if given else "all")):
        session.reply.out(line)


def format_notifications(entity: Entity, events: list[str]) -> Iterator[str]:
    for event in events:
        for kind in sorted(SCHEMES.values()):
            group = entity.groups.get(group_name(event, kind))
            if group is not None and group.type == GROUP_TYPE:
                yield f"    Event: {event} (source: {entity.fmri})"
                yield f"        Notification Type: {kind}"
                yield f"            Active: {first_value(entity.groups, group_name(event, kind), 'active')}"
                yield from (f"            {n}: {p.values[0]}" for n, p in group.props.items() if n != "active")
                yield ""


def delnotify(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `delnotify [-g] event,...`."""
    entity, given = choose_entity(session, syntax.unquote_all(words))
    if len(given) != 1:
        raise SvccfgSyntaxError()
    session.require_permission(session.caller.may_modify())
    for event in parse_events(given[0]):
        for kind in SCHEMES.values():
            if group_name(event, kind) in entity.groups:
                session.repository.delete_group(entity, group_name(event, kind))


SUBCOMMANDS: dict[str, Subcommand] = {"setnotify": setnotify, "listnotify": listnotify, "delnotify": delnotify}
