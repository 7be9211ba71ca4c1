"""The repository layers of Solaris 11.4, which separate a manifest's values from an administrator's (svccfg(8),
listprop -l, delcust).

The lab models two of the four layers, manifest and admin. Nothing installs system or site profiles.
"""

from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import NamedTuple

from sunlab.smf.configd.properties import Groups, Prop
from sunlab.smf.configd.repository import Entity, Instance
from sunlab.smf.editor import property_commands, syntax
from sunlab.smf.editor.session import Subcommand, SvccfgSession
from sunlab.smf.editor.syntax import SvccfgError, SvccfgSyntaxError, Word

LAYERS = ("manifest", "system-profile", "site-profile", "admin")


class LayeredValue(NamedTuple):
    """A property value and the layer in which it was set."""

    group: str
    prop: str
    value: Prop
    layer: str


def imported_groups(entity: Entity) -> Groups:
    """Return the entity's own groups as the last import defined them."""
    if isinstance(entity, Instance):
        snapshot = entity.snapshots.get("last-import")
        return snapshot.instance if snapshot is not None else {}
    return entity.imported


def iter_layered_values(entity: Entity) -> Iterator[LayeredValue]:
    """Yield each property once for every layer that has it, the manifest layer first."""
    imported = imported_groups(entity)
    for name, group in entity.groups.items():
        for prop, value in group.props.items():
            old = imported[name].props.get(prop) if name in imported else None
            if old is not None:
                yield LayeredValue(name, prop, old, "manifest")
            if old != value:
                yield LayeredValue(name, prop, value, "admin")


def listprop(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `listprop [-l layer] [pattern]`, where layer is all, current or the name of a layer."""
    given = syntax.unquote_all(words)
    if given[:1] != ["-l"]:
        property_commands.listprop(session, words)
        return
    if len(given) not in (2, 3):
        raise SvccfgSyntaxError()
    wanted = given[1]
    if wanted not in ("all", "current", *LAYERS):
        raise SvccfgError(f'Unknown layer "{wanted}".')
    pattern = given[2] if len(given) == 3 else "*"
    rows: list[tuple[str, str]] = []
    for entry in iter_layered_values(session.selected_entity()):
        path = f"{entry.group}/{entry.prop}"
        effective = session.selected_entity().groups[entry.group].props[entry.prop] == entry.value
        if (fnmatchcase(path, pattern) or fnmatchcase(entry.group, pattern)) and (
            wanted in ("all", entry.layer) or (wanted == "current" and effective)
        ):
            kind, _, text = property_commands.format_values(entry.value).partition(" ")
            rows.append((path, f"{kind:<11} {entry.layer:<14} {text.strip()}"))
    property_commands.print_table(session, rows)


def delcust(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Run `delcust [-M] [pattern]`, which deletes administrators' values and restores those of the manifest."""
    given = [w for w in syntax.unquote_all(words) if w != "-M"]
    if len(given) > 1:
        raise SvccfgSyntaxError()
    entity = session.entity_to_change()
    pattern = given[0] if given else "*"
    session.require_permission(session.caller.may_modify())
    imported = imported_groups(entity)
    for entry in list(iter_layered_values(entity)):
        path = f"{entry.group}/{entry.prop}"
        if (
            entry.layer != "admin"
            or not entity.groups[entry.group].persistent
            or not (fnmatchcase(path, pattern) or fnmatchcase(entry.group, pattern))
        ):
            continue
        group = entity.groups[entry.group]
        props = {n: p for n, p in group.props.items() if n != entry.prop}
        if entry.group in imported and entry.prop in imported[entry.group].props:
            props[entry.prop] = imported[entry.group].props[entry.prop]
        if props or entry.group in imported:
            session.repository.put_group(entity, entry.group, group._replace(props=props))
        else:
            session.repository.delete_group(entity, entry.group)
        session.reply.out(f" Deleting customizations for property: {path}")


SUBCOMMANDS: dict[str, Subcommand] = {"listprop": listprop, "delcust": delcust}
