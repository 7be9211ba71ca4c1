"""svccfg's subcommands for services, instances and snapshots (svccfg(8); svccfg_libscf.c)."""

from fnmatch import fnmatchcase

from sunlab.smf.configd import complete
from sunlab.smf.configd.fmri import is_glob, is_valid_name, is_valid_service, matches, matches_service, parse
from sunlab.smf.configd.properties import Groups, first
from sunlab.smf.configd.repository import Entity, Instance, Service
from sunlab.smf.editor import batch
from sunlab.smf.editor.batch import Refused, SyntaxWrong, Word
from sunlab.smf.editor.session import Act, Session, operands
from sunlab.smf.options import Usage, split


def meant(session: Session, pattern: str) -> list[Entity]:
    """Return the services and instances that match a name, an FMRI or a glob."""
    repository = session.repository
    exact = parse(pattern)
    if exact is not None and not is_glob(pattern):
        entity = repository.find(exact)
        return [entity] if entity is not None else []
    entities: list[Entity] = [s for s in repository.services.values() if matches_service(pattern, s.name)]
    if ":" in pattern.replace("svc:", "", 1):
        entities += [i for i in repository.instances() if matches(pattern, i.service.name, i.name)]
    return entities


def one(session: Session, pattern: str) -> Entity:
    """Return the only entity that matches. Raise `Refused` if none or several match."""
    entities = meant(session, pattern)
    if not entities:
        raise Refused(f"Pattern '{pattern}' doesn't match any instances or services")
    if len(entities) > 1:
        listed = "".join(f"\n    {e.fmri}" for e in entities)
        raise Refused(f"Pattern '{pattern}' matches multiple instances:{listed}")
    return entities[0]


def select_by(session: Session, name: str) -> None:
    if isinstance(session.entity, Service) and name in session.entity.instances:
        session.entity = session.entity.instances[name]
    else:
        session.entity = one(session, name)
    session.snapshot = None


def select(session: Session, words: tuple[Word, ...]) -> None:
    select_by(session, operands(words, 1, 1)[0])


def unselect(session: Session, words: tuple[Word, ...]) -> None:
    operands(words, 0, 0)
    if session.entity is None:
        raise Refused("Cannot unselect at scope level.")
    session.snapshot = None
    session.entity = session.entity.service if isinstance(session.entity, Instance) else None


def add(session: Session, words: tuple[Word, ...]) -> None:
    name = operands(words, 1, 1)[0]
    is_valid = is_valid_service if session.entity is None else is_valid_name
    if not is_valid(name, session.startd.platform.dotted_names):
        raise Refused("Invalid name.")
    session.need(session.caller.may_modify())
    if isinstance(session.entity, Instance):
        raise Refused("Cannot add entities to an instance.")
    if isinstance(session.entity, Service):
        if name in session.entity.instances:
            raise Refused("Instance already exists.")
        instance = session.repository.add_instance(session.entity.name, name)
        complete.added(session.startd.platform, session.repository, instance)
        session.startd.load([instance.fmri])
    elif name in session.repository.services:
        raise Refused("Service already exists.")
    else:
        session.repository.service(name)


def list_(session: Session, words: tuple[Word, ...]) -> None:
    given = operands(words, 0, 1)
    names = [":properties"] if session.entity is not None else []
    if session.entity is None:
        names += list(session.repository.services)
    elif isinstance(session.entity, Service):
        names += list(session.entity.instances)
    for name in names:
        if fnmatchcase(name, given[0] if given else "*"):
            session.reply.out(name)


# --- deleting


def delete(session: Session, words: tuple[Word, ...]) -> None:
    try:
        options, names = split(batch.plain(words), "f")
    except Usage as error:
        raise SyntaxWrong() from error
    if len(names) != 1:
        raise SyntaxWrong()
    entity = session.entity
    if isinstance(entity, Service) and names[0] in entity.instances:
        remove(session, entity.instances[names[0]], bool(options))
    else:
        remove(session, one(session, names[0]), bool(options))


def remove(session: Session, entity: Entity, force: bool) -> None:
    """Delete an instance, or a service with all its instances.

    Without `force`, nothing is deleted if one of them may be running.
    """
    session.need(session.caller.may_modify())
    instances = list(entity.instances.values()) if isinstance(entity, Service) else [entity]
    for instance in instances:
        if not force and first(instance.groups, "restarter", "state") in ("online", "degraded"):
            raise Refused(f"Instance {instance.fmri} may be running.  Use delete -f if it is not.")
    for instance in instances:
        session.startd.removed(instance.fmri)
        drop_dependents(session, instance)
        suppress(session, instance)
    if isinstance(entity, Service):
        drop_dependents(session, entity)
        suppress(session, entity)
    if session.entity in [entity, *instances]:
        session.entity = None


def suppress(session: Session, entity: Entity) -> None:
    """Delete an entity. If other entities have added dependencies to it, it stays and keeps only those."""
    external = {
        name: group
        for name, group in entity.groups.items()
        if group.type == "dependency" and first(entity.groups, name, "external") == "true"
    }
    if external or (isinstance(entity, Service) and entity.instances):
        entity.groups = external
        if isinstance(entity, Instance):
            entity.snapshots = {}
        session.repository.changed = True
    else:
        session.repository.delete(entity)


def drop_dependents(session: Session, entity: Entity) -> None:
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


def refresh(session: Session, words: tuple[Word, ...]) -> None:
    operands(words, 0, 0)
    instance = session.instance()
    session.need(session.caller.may_act(instance))
    session.startd.refresh([instance.fmri])
    if first(instance.groups, "restarter", "state") in ("online", "degraded"):
        from sunlab.smf.restarter.orders import Asked

        session.startd.queue.append(Asked(str(instance.fmri), "refresh"))


def listsnap(session: Session, words: tuple[Word, ...]) -> None:
    operands(words, 0, 0)
    for name in session.instance().snapshots:
        session.reply.out(name)


def selectsnap(session: Session, words: tuple[Word, ...]) -> None:
    given = operands(words, 0, 1)
    if given and given[0] not in session.instance().snapshots:
        raise Refused(f'No such snapshot "{given[0]}".')
    session.instance()
    session.snapshot = given[0] if given else None


def revert(session: Session, words: tuple[Word, ...]) -> None:
    """Restore the instance and its service from a snapshot, except for general/enabled.

    The `running` snapshot follows at the next refresh.
    """
    given = operands(words, 0, 1)
    session.need(session.caller.may_modify())
    instance = session.instance()
    if given and given[0] not in instance.snapshots:
        raise Refused("No such snapshot.")
    name = given[0] if given else session.snapshot
    if name is None:
        raise Refused("No snapshot selected.")
    snapshot = instance.snapshots[name]
    session.repository.take(instance, "previous")
    enabled = instance.groups["general"].props.get("enabled") if "general" in instance.groups else None
    instance.groups = with_temporary(snapshot.instance, instance.groups)
    instance.service.groups = with_temporary(snapshot.service, instance.service.groups)
    if enabled is not None and "general" in instance.groups:
        session.repository.put(instance, "general", "enabled", enabled)
    session.snapshot = None if not given else session.snapshot
    session.repository.changed = True


def with_temporary(snapshot: Groups, current: Groups) -> Groups:
    return {**snapshot, **{name: group for name, group in current.items() if not group.persistent}}


ACTS: dict[str, Act] = {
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
