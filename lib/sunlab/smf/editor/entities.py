"""svccfg's subcommands for services, instances and snapshots (svccfg(8); svccfg_libscf.c)."""

from fnmatch import fnmatchcase

from sunlab.smf.command_line import UsageError, parse_options
from sunlab.smf.configd import incomplete_instances
from sunlab.smf.configd.fmri import is_glob, is_valid_name, is_valid_service, matches_instance, matches_service, parse
from sunlab.smf.configd.properties import Groups, first_value
from sunlab.smf.configd.repository import Entity, Instance, Service
from sunlab.smf.editor import syntax
from sunlab.smf.editor.session import Subcommand, SvccfgSession, parse_operands
from sunlab.smf.editor.syntax import SvccfgError, SvccfgSyntaxError, Word


def find_entities(session: SvccfgSession, pattern: str) -> list[Entity]:
    """Return the services and instances that match a name, an FMRI or a glob."""
    repository = session.repository
    exact = parse(pattern)
    if exact is not None and not is_glob(pattern):
        entity = repository.find(exact)
        return [entity] if entity is not None else []
    entities: list[Entity] = [s for s in repository.services.values() if matches_service(pattern, s.name)]
    if ":" in pattern.replace("svc:", "", 1):
        entities += [i for i in repository.instances() if matches_instance(pattern, i.service.name, i.name)]
    return entities


def find_one_entity(session: SvccfgSession, pattern: str) -> Entity:
    """Return the only entity that matches. Raise `SvccfgError` if none or several match."""
    entities = find_entities(session, pattern)
    if not entities:
        raise SvccfgError(f"Pattern '{pattern}' doesn't match any instances or services")
    if len(entities) > 1:
        listed = "".join(f"\n\t{e.fmri}" for e in entities)
        raise SvccfgError(f"Pattern '{pattern}' matches multiple instances:{listed}")
    return entities[0]


def select_entity(session: SvccfgSession, name: str) -> None:
    if isinstance(session.entity, Service) and name in session.entity.instances:
        session.entity = session.entity.instances[name]
    else:
        session.entity = find_one_entity(session, name)
    session.snapshot = None


def select(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    select_entity(session, parse_operands(words, 1, 1)[0])


def unselect(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    parse_operands(words, 0, 0)
    if session.entity is None:
        raise SvccfgError("Cannot unselect at scope level.")
    session.snapshot = None
    session.entity = session.entity.service if isinstance(session.entity, Instance) else None


def add(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    name = parse_operands(words, 1, 1)[0]
    is_valid = is_valid_service if session.entity is None else is_valid_name
    if not is_valid(name, session.startd.platform.dotted_names):
        raise SvccfgError("Invalid name.")
    session.require_permission(session.caller.may_modify())
    if isinstance(session.entity, Instance):
        raise SvccfgError("Cannot add entities to an instance.")
    if isinstance(session.entity, Service):
        if name in session.entity.instances:
            raise SvccfgError("Instance already exists.")
        instance = session.repository.add_instance(session.entity.name, name)
        incomplete_instances.initialise_instance(session.startd.platform, session.repository, instance)
        session.startd.load([instance.fmri])
    elif name in session.repository.services:
        raise SvccfgError("Service already exists.")
    else:
        session.repository.service(name)


def list_(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    given = parse_operands(words, 0, 1)
    names = [":properties"] if session.entity is not None else []
    if session.entity is None:
        names += list(session.repository.services)
    elif isinstance(session.entity, Service):
        names += list(session.entity.instances)
    for name in names:
        if fnmatchcase(name, given[0] if given else "*"):
            session.reply.out(name)


# --- deleting


def delete(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    try:
        options, names = parse_options(syntax.unquote_all(words), "f")
    except UsageError as error:
        raise SvccfgSyntaxError() from error
    if len(names) != 1:
        raise SvccfgSyntaxError()
    entity = session.entity
    if isinstance(entity, Service) and names[0] in entity.instances:
        delete_entity(session, entity.instances[names[0]], bool(options))
    else:
        delete_entity(session, find_one_entity(session, names[0]), bool(options))


def delete_entity(session: SvccfgSession, entity: Entity, force: bool) -> None:
    """Delete an instance, or a service with all its instances.

    Without `force`, nothing is deleted if one of them may be running.
    """
    session.require_permission(session.caller.may_modify())
    instances = list(entity.instances.values()) if isinstance(entity, Service) else [entity]
    for instance in instances:
        if not force and first_value(instance.groups, "restarter", "state") in ("online", "degraded"):
            raise SvccfgError(f"Instance {instance.fmri} may be running.  Use delete -f if it is not.")
    for instance in instances:
        session.startd.remove_instance(instance.fmri)
        drop_dependents(session, instance)
        delete_or_empty(session, instance)
    if isinstance(entity, Service):
        drop_dependents(session, entity)
        delete_or_empty(session, entity)
    if session.entity in [entity, *instances]:
        session.entity = None


def delete_or_empty(session: SvccfgSession, entity: Entity) -> None:
    """Delete an entity. If other entities have added dependencies to it, it stays and keeps only those."""
    external = {
        name: group
        for name, group in entity.groups.items()
        if group.type == "dependency" and first_value(entity.groups, name, "external") == "true"
    }
    if external or (isinstance(entity, Service) and entity.instances):
        entity.groups = external
        if isinstance(entity, Instance):
            entity.snapshots = {}
        session.repository.changed = True
    else:
        session.repository.delete(entity)


def drop_dependents(session: SvccfgSession, entity: Entity) -> None:
    """Delete the dependencies that this entity has added to others."""
    group = entity.groups.get("dependents")
    for name, prop in (group.props if group is not None else {}).items():
        target = session.repository.find(parse(prop.values[0]) or entity.fmri)
        if target is not None and name in target.groups:
            session.repository.delete_group(target, name)
            session.startd.refresh(
                [target.fmri] if isinstance(target, Instance) else [i.fmri for i in target.instances.values()]
            )


# --- snapshots


def refresh(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    parse_operands(words, 0, 0)
    instance = session.instance()
    session.require_permission(session.caller.may_act(instance))
    session.startd.refresh([instance.fmri])
    if first_value(instance.groups, "restarter", "state") in ("online", "degraded"):
        from sunlab.smf.restarter.messages import ActionRequested

        session.startd.queue.append(ActionRequested(str(instance.fmri), "refresh"))


def listsnap(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    parse_operands(words, 0, 0)
    for name in session.instance().snapshots:
        session.reply.out(name)


def selectsnap(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    given = parse_operands(words, 0, 1)
    if given and given[0] not in session.instance().snapshots:
        raise SvccfgError(f'No such snapshot "{given[0]}".')
    session.instance()
    session.snapshot = given[0] if given else None


def revert(session: SvccfgSession, words: tuple[Word, ...]) -> None:
    """Restore the instance and its service from a snapshot, except for general/enabled.

    The `running` snapshot follows at the next refresh.
    """
    given = parse_operands(words, 0, 1)
    session.require_permission(session.caller.may_modify())
    instance = session.instance()
    if given and given[0] not in instance.snapshots:
        raise SvccfgError("No such snapshot.")
    name = given[0] if given else session.snapshot
    if name is None:
        raise SvccfgError("No snapshot selected.")
    snapshot = instance.snapshots[name]
    session.repository.take_snapshot(instance, "previous")
    enabled = instance.groups["general"].props.get("enabled") if "general" in instance.groups else None
    instance.groups = with_nonpersistent_groups(snapshot.instance, instance.groups)
    instance.service.groups = with_nonpersistent_groups(snapshot.service, instance.service.groups)
    if enabled is not None and "general" in instance.groups:
        session.repository.put(instance, "general", "enabled", enabled)
    session.snapshot = None if not given else session.snapshot
    session.repository.changed = True


def with_nonpersistent_groups(snapshot: Groups, current: Groups) -> Groups:
    return {**snapshot, **{name: group for name, group in current.items() if not group.persistent}}


SUBCOMMANDS: dict[str, Subcommand] = {
    "select": select,
    "unselect": unselect,
    "add": add,
    "list": list_,
    "delete": delete,
    "refresh": refresh,
    "listsnap": listsnap,
    "selectsnap": selectsnap,
    "revert": revert,
}
