"""Notification parameters, which say who is notified of state changes (svccfg(8), setnotify, listnotify, delnotify;
svcs -n).

They are stored in the entity or, for all services, in svc:/system/svc/global:default. The lab sends no mail.
"""

from typing import Iterator

from sunlab.smf.configd.properties import Group, Prop, first
from sunlab.smf.configd.repository import Entity
from sunlab.smf.editor import batch
from sunlab.smf.editor.batch import Refused, SyntaxWrong, Word
from sunlab.smf.editor.session import Act, Session

GLOBAL = ("system/svc/global", "default")
STATES = ("uninitialized", "maintenance", "offline", "disabled", "online", "degraded")
SETS = {"all": [f"{way}-{state}" for state in STATES for way in ("from", "to")]}
SCHEMES = {"mailto": "smtp", "snmp": "snmp", "syslog": "syslog"}
KIND = "notify_params"


def events_of(text: str) -> list[str]:
    """Parse a list such as `from-online,to-maintenance`.

    A bare state means both directions, and `all` every state. Raise `Refused` if it is invalid.
    """
    events: list[str] = []
    for word in text.split(","):
        if word in SETS:
            events += SETS[word]
        elif word in STATES:
            events += [f"from-{word}", f"to-{word}"]
        elif word.partition("-")[0] in ("from", "to") and word.partition("-")[2] in STATES:
            events.append(word)
        else:
            raise Refused("Invalid input.")
    return events


def group_of(event: str, kind: str) -> str:
    return f"{event}_{kind}"


def target(session: Session, words: list[str]) -> tuple[Entity, list[str]]:
    """Return the entity that -g or the selection names, and the remaining arguments."""
    if words[:1] == ["-g"]:
        return session.repository.add_instance(*GLOBAL), words[1:]
    return session.chosen(), words


def setnotify(session: Session, words: tuple[Word, ...]) -> None:
    """Run `setnotify [-g] {event,...} uri ...`."""
    entity, given = target(session, batch.plain(words))
    if len(given) < 2:
        raise SyntaxWrong()
    session.need(session.caller.may_modify())
    events = events_of(given[0])
    for uri in given[1:]:
        scheme, colon, rest = uri.partition(":")
        if not colon:
            raise Refused(f"'{uri}' is not an URI")
        if scheme not in SCHEMES:
            raise Refused(f"Unkown URI scheme: {scheme}")  # sic
        for event in events:
            session.repository.put_group(entity, group_of(event, SCHEMES[scheme]), Group(KIND, parameters(rest)))


def parameters(rest: str) -> dict[str, Prop]:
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


def listnotify(session: Session, words: tuple[Word, ...]) -> None:
    """Run `listnotify [-g] [event,...]`."""
    entity, given = target(session, batch.plain(words))
    for line in listed(entity, events_of(given[0] if given else "all")):
        session.reply.out(line)


def listed(entity: Entity, events: list[str]) -> Iterator[str]:
    for event in events:
        for kind in sorted(SCHEMES.values()):
            group = entity.groups.get(group_of(event, kind))
            if group is not None and group.type == KIND:
                yield f"    Event: {event} (source: {entity.fmri})"
                yield f"        Notification Type: {kind}"
                yield f"            Active: {first(entity.groups, group_of(event, kind), 'active')}"
                yield from (f"            {n}: {p.values[0]}" for n, p in group.props.items() if n != "active")


def delnotify(session: Session, words: tuple[Word, ...]) -> None:
    """Run `delnotify [-g] event,...`."""
    entity, given = target(session, batch.plain(words))
    if len(given) != 1:
        raise SyntaxWrong()
    session.need(session.caller.may_modify())
    for event in events_of(given[0]):
        for kind in SCHEMES.values():
            if group_of(event, kind) in entity.groups:
                session.repository.delete_group(entity, group_of(event, kind))


ACTS: dict[str, Act] = {"setnotify": setnotify, "listnotify": listnotify, "delnotify": delnotify}
