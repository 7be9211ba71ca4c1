"""svccfg's subcommands for property groups and properties (svccfg(8); svccfg_libscf.c)."""

from fnmatch import fnmatchcase

from sunlab.smf.command_line import UsageError, parse_options
from sunlab.smf.configd.fmri import is_valid_fmri, is_valid_name
from sunlab.smf.configd.properties import (
    NEEDS_QUOTES,
    TYPES,
    Group,
    Groups,
    Prop,
    canonical_value,
    find_value_error,
    quote_for_display,
)
from sunlab.smf.configd.repository import Entity, Instance
from sunlab.smf.editor import syntax
from sunlab.smf.editor.session import Subcommand, SvccfgSession, parse_operands
from sunlab.smf.editor.syntax import Assignment, SvccfgError, SvccfgSyntaxError, Word

STRING_TYPES = ("astring", "ustring")


# --- groups


def addpg(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    name, kind, *rest = parse_operands(words, 2, 3)
    entity = session.entity_to_change()
    for letter in "".join(rest):
        if letter not in "Pp":
            raise SvccfgError(f"Invalid property group flag {letter}.")
    if not all(is_valid_name(text, session.startd.platform.dotted_names) for text in (name, kind)):
        raise SvccfgError("Name, type, or flags are invalid.")
    if name in entity.groups:
        raise SvccfgError("Property group already exists.")
    session.require_permission(session.caller.may_change(entity, name, kind))
    session.repository.put_group(entity, name, Group(kind, {}, persistent="P" not in "".join(rest)[-1:]))


def delpg(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    name = parse_operands(words, 1, 1)[0]
    if "/" in name:
        raise SvccfgError(f'Invalid property group name "{name}".')
    delete(session, name)


def delprop(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    delete(session, parse_operands(words, 1, 1)[0])


def delete(session: SvccfgSession, path: str) -> None:
    """Delete a property group, or one of its properties."""
    entity = session.entity_to_change()
    group, slash, prop = path.partition("/")
    old = require_group(entity, group)
    session.require_permission(session.caller.may_change(entity, group, old.type))
    if not slash:
        session.repository.delete_group(entity, group)
        return
    if prop not in old.props:
        raise SvccfgError(f"No such property {group}/{prop}.")
    session.repository.put_group(entity, group, old._replace(props={n: p for n, p in old.props.items() if n != prop}))


def require_group(entity: Entity, group: str) -> Group:
    if group not in entity.groups:
        raise SvccfgError(f'No such property group "{group}".')
    return entity.groups[group]


# --- values


def setprop(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    given = syntax.parse_assignment(words)
    entity = session.entity_to_change()
    group, prop = split_property_path(session, given.path)
    kind = parse_type(given.kind)
    old = require_group(entity, group).props.get(prop)
    if kind is None and old is None:
        kind = inherited_type(entity, group, prop)
    if kind is not None and old is not None and kind != old.type:
        raise SvccfgError(f'Property "{given.path}" has type "{old.type}", not "{kind}".')
    kind = kind or (old.type if old is not None else None)
    if kind is None:
        raise SvccfgError("Type required for new properties.")
    store_values(session, group, prop, kind, assigned_values(given, kind))


def assigned_values(given: Assignment, kind: str) -> list[str]:
    """Return the values of an assignment. Strings in a list must each be quoted."""
    if given.is_list and kind in STRING_TYPES and any(w.kind != "string" for w in given.values):
        raise SvccfgError("Multiple string values or string values with spaces must be quoted with '\"'.")
    return [syntax.unquote(w) for w in given.values]


def split_property_path(session: SvccfgSession, path: str) -> tuple[str, str]:
    group, slash, prop = path.partition("/")
    if not slash:
        raise SvccfgError("Property names must contain a `/'.")
    if not is_valid_name(prop, session.startd.platform.dotted_names):
        raise SvccfgError(f'Invalid property name "{prop}".')
    return group, prop


def parse_type(text: str | None) -> str | None:
    """Parse a type such as `astring:`. Return None if no type was given."""
    if text is None:
        return None
    if not text.endswith(":") or text[:-1] not in TYPES:
        raise SvccfgError(f'Unknown type "{text}".')
    return text[:-1]


def inherited_type(entity: Entity, group: str, prop: str) -> str | None:
    """Return the type that an instance's new property inherits from its service, or None."""
    if not isinstance(entity, Instance) or group not in entity.service.groups:
        return None
    service_prop = entity.service.groups[group].props.get(prop)
    return service_prop.type if service_prop is not None else None


def store_values(session: SvccfgSession, group: str, prop: str, kind: str, values: list[str]) -> None:
    entity = session.selected_entity()
    for value in values:
        error = find_value_error(kind, value)
        if error:
            raise SvccfgError(error)
        if kind == "fmri" and not is_valid_fmri(value, session.startd.platform.dotted_names):
            raise SvccfgError(f'Invalid "fmri" value "{value}".')
    session.require_permission(session.caller.may_set(entity, group, entity.groups[group].type, prop))
    session.repository.put(entity, group, prop, Prop(kind, tuple(canonical_value(kind, v) for v in values)))
    if isinstance(entity, Instance) and group == "general" and prop in ("enabled", "complete"):
        if "running" not in entity.snapshots and prop == "enabled":
            session.newly_managed.append(entity)
        session.startd.load([entity.fmri])  # immediate, not by snapshot


def addpropvalue(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    path, *rest = parse_operands(words, 2, 3)
    add_value(session, path, rest[0] if len(rest) == 2 else None, rest[-1])


def add_value(session: SvccfgSession, path: str, given: str | None, value: str) -> None:
    entity = session.entity_to_change()
    group, prop = split_property_path(session, path)
    kind = parse_type(given)
    old = require_group(entity, group).props.get(prop)
    if old is None and kind is None:
        raise SvccfgError("Type required for new properties.")
    if old is not None and kind not in (None, old.type):
        raise SvccfgError(f'Property "{prop}" is not of type "{given}".')
    before = old if old is not None else Prop(str(kind), ())
    store_values(session, group, prop, before.type, [*before.values, value])


def delpropvalue(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    path, pattern = parse_operands(words, 2, 2)
    delete_value(session, path, pattern)


def delete_value(session: SvccfgSession, path: str, pattern: str) -> None:
    entity = session.entity_to_change()
    group, prop = split_property_path(session, path)
    old = require_group(entity, group).props.get(prop)
    if old is None:
        raise SvccfgError(f"No such property {group}/{prop}.")
    store_values(session, group, prop, old.type, [v for v in old.values if not fnmatchcase(v, pattern)])


# --- the environment of methods


def setenv(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    change_environment(session, words, 2)


def unsetenv(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    change_environment(session, words, 1)


def change_environment(session: SvccfgSession, words: tuple[Word, ...], count: int) -> None:
    """Run setenv or unsetenv, with `[-s | -i | -m method] NAME [value]`.

    The options select the whole service, the whole instance or one method; the default is the start method.
    """
    try:
        pairs, given = parse_options(syntax.unquote_all(words), "sim:")
    except UsageError as error:
        raise SvccfgSyntaxError() from error
    options = dict(pairs)
    if len(given) != count or ("-s" in options and "-i" in options):
        raise SvccfgSyntaxError()
    chosen = session.entity_to_change()
    try:
        group = select_environment_group(session, options, count == 2)
        old = session.selected_entity().groups.get(group)
        if old is not None and "environment" in old.props:
            delete_value(session, f"{group}/environment", f"{given[0]}=*")
        elif count == 1:
            raise SvccfgError(
                f"No such property {group}/environment." if old is not None else f'No such property group "{group}".'
            )
        if count == 2:
            add_value(session, f"{group}/environment", "astring:", f"{given[0]}={given[1]}")
    finally:
        session.entity = chosen


def select_environment_group(session: SvccfgSession, options: dict[str, str], make: bool) -> str:
    """Return the name of the group that holds the environment, and select the entity that has this group."""
    entity = session.selected_entity()
    if "-i" in options and not isinstance(entity, Instance):
        raise SvccfgError("No instance is selected.")
    if "-s" in options and isinstance(entity, Instance):
        session.entity = entity = entity.service
    method = options.get("-m")
    if method is not None:
        if method not in entity.groups:
            raise SvccfgError(f'Couldn\'t find the method "{method}".')
        if entity.groups[method].type != "method":
            raise SvccfgError(f'Property group "{method}" is not of type "method".')
        return method
    if "-i" in options or "-s" in options:
        if make and "method_context" not in entity.groups:
            session.require_permission(session.caller.may_change(entity, "method_context", "framework"))
            session.repository.put_group(entity, "method_context", Group("framework", {}))
        return "method_context"
    candidates: list[Entity] = [entity, entity.service] if isinstance(entity, Instance) else [entity]
    for candidate in candidates:
        for name in ("start", "inetd_start"):
            if name in candidate.groups and candidate.groups[name].type == "method":
                session.entity = candidate
                return name
    raise SvccfgError("Couldn't find start method; please specify a method with '-m'.")


# --- listing


def selected_groups(session: SvccfgSession) -> Groups:
    entity = session.selected_entity()
    if session.snapshot is not None and isinstance(entity, Instance):
        return entity.snapshots[session.snapshot].instance
    return entity.groups


def listpg(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    given = parse_operands(words, 0, 1)
    print_table(
        session,
        [
            (name, format_group(group))
            for name, group in selected_groups(session).items()
            if not given or fnmatchcase(name, given[0])
        ],
    )


def listprop(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    given = parse_operands(words, 0, 1)
    rows = []
    for name, group in selected_groups(session).items():
        whole = not given or fnmatchcase(name, given[0])
        if whole:
            rows.append((name, format_group(group)))
        readable = session.caller.may_read(name, group)
        for prop, value in group.props.items():
            if whole or fnmatchcase(f"{name}/{prop}", given[0]):
                rows.append((f"{name}/{prop}", format_values(value if readable else value._replace(values=()))))
    print_table(session, rows)


def print_table(session: SvccfgSession, rows: list[tuple[str, str]]) -> None:
    width = max((len(name) for name, _ in rows), default=0)
    for name, text in rows:
        session.reply.out(f"{name:<{width}}  {text}")


def format_group(group: Group) -> str:
    return group.type + ("" if group.persistent else "\tNONPERSISTENT")


def format_values(prop: Prop) -> str:
    """Format a property's type and values for display.

    Multiple strings, and values that contain a space, are quoted (list_prop_info).
    """
    several = len(prop.values) > 1 and prop.type in STRING_TYPES
    texts = [quote_for_display(v) if several or NEEDS_QUOTES & set(v) else v for v in prop.values]
    return f"{prop.type:<7} " + "".join(f" {v}" for v in texts)


SUBCOMMANDS: dict[str, Subcommand] = {
    "addpg": addpg,
    "delpg": delpg,
    "setprop": setprop,
    "delprop": delprop,
    "addpropvalue": addpropvalue,
    "delpropvalue": delpropvalue,
    "setenv": setenv,
    "unsetenv": unsetenv,
    "listpg": listpg,
    "listprop": listprop,
}
