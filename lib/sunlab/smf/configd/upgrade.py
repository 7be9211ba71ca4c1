"""Imports a manifest's definitions: creates new entities, and upgrades existing ones by a three-way merge (svccfg(8)
import).

The merge follows svccfg_libscf.c. The last import is compared with the new manifest. Only where they differ is the
current value consulted, and that is read from the running snapshot. A change that has not been refreshed is therefore
not seen, and is overwritten.

A property that still has the value of the last import takes the manifest's value. A property that an administrator has
changed is kept, with a warning. general/enabled and general/restarter are never upgraded.
"""

from sunlab.smf.configd.fmri import Fmri, parse
from sunlab.smf.configd.manifest import DependentDef, EntityDef, GroupDef, InstanceDef, ManifestInvalid, ServiceDef
from sunlab.smf.configd.properties import Group, Groups, Prop, first_value
from sunlab.smf.configd.repository import Entity, Instance, Repository, Service, Snapshot

NEVER_UPGRADED = {("general", "enabled"), ("general", "restarter")}
UNCOMPARED_GROUPS = ("dependents", "manifestfiles")  # groups that upgrades do not compare


class ImportResult:
    """The result of an import: the instances to refresh, and warnings for stderr."""

    def __init__(self) -> None:
        self.touched: list[Fmri] = []
        self.warnings: list[str] = []

    def touch(self, entity: Entity) -> None:
        instances = [entity] if isinstance(entity, Instance) else list(entity.instances.values())
        for instance in instances:
            if instance.fmri not in self.touched:
                self.touched.append(instance.fmri)


def import_services(repository: Repository, services: list[ServiceDef], source: str) -> ImportResult:
    """Import all services of one manifest.

    The caller must refresh `touched` and commit. Raise `ManifestInvalid` if the import is refused.
    """
    result = ImportResult()
    for definition in services:
        _import_service(repository, definition, source, result)
    return result


def _import_service(repository: Repository, definition: ServiceDef, source: str, result: ImportResult) -> None:
    is_new = definition.name not in repository.services
    service = repository.service(definition.name)
    for dependent in _all_dependents(definition):
        _refuse_collision(repository, service, dependent)
    for instance in service.instances.values():
        _take_snapshot(repository, instance, "previous")
    sample = next((i for i in service.instances.values() if "last-import" in i.snapshots), None)
    # A service that was created by hand keeps its values. This import becomes the base of later upgrades.
    by_hand = (
        not is_new
        and sample is None
        and any(first_value(i.groups, "general", "enabled") for i in service.instances.values())
    )
    before = dict(service.groups)
    if sample is not None:
        running = sample.snapshots.get("running")
        _upgrade_groups(
            repository,
            service,
            definition,
            sample.snapshots["last-import"].service,
            running.service if running is not None else None,
            result,
        )
    elif not by_hand:
        _overwrite_groups(repository, service, definition)
    last = service.imported
    service.imported = _defined_groups(definition, Fmri(service.name, None))
    _record_source(repository, service, source)
    if service.groups != before:
        result.touch(service)
    if not by_hand:
        _upgrade_dependents(repository, service, definition, last, result)
    for wanted in definition.instances:
        _import_instance(repository, service, wanted, by_hand, result)


def _take_snapshot(repository: Repository, instance: Instance, name: str) -> None:
    """Take a snapshot, and mark the repository as changed only if the snapshot differs from the old one."""
    old = instance.snapshots.get(name)
    instance.take_snapshot(name)
    repository.changed = repository.changed or instance.snapshots[name] != old


def _record_source(repository: Repository, service: Service, source: str) -> None:
    name = source.strip("/").replace("/", "_").replace(".", "_")
    old = service.groups.get("manifestfiles", Group("framework", {}))
    if name not in old.props:
        source_prop = Prop("astring", (source,))
        repository.put_group(service, "manifestfiles", old._replace(props={**old.props, name: source_prop}))


def _import_instance(
    repository: Repository, service: Service, wanted: InstanceDef, by_hand: bool, result: ImportResult
) -> None:
    instance = repository.add_instance(service.name, wanted.name)
    last = instance.snapshots.get("last-import")
    before = dict(instance.groups)
    if last is not None:
        running = instance.snapshots.get("running")
        _upgrade_groups(
            repository, instance, wanted, last.instance, running.instance if running is not None else None, result
        )
    elif not by_hand:
        _overwrite_groups(repository, instance, wanted)
        if wanted.enabled is not None:
            if "general" not in instance.groups:
                repository.put_group(instance, "general", Group("framework", {}))
            repository.put(instance, "general", "enabled", Prop("boolean", (wanted.enabled,)))
        repository.take_snapshot(instance, "initial")
    if last is None or instance.groups != before:
        result.touch(instance)
    taken = Snapshot(
        _defined_groups(wanted, instance.fmri), service.imported
    )  # as defined, without administrators' changes
    if last != taken:
        instance.snapshots["last-import"] = taken
        repository.changed = True
    if not by_hand:
        _upgrade_dependents(repository, instance, wanted, last.instance if last is not None else {}, result)


# --- groups


def _defined_groups(definition: EntityDef, fmri: Fmri) -> Groups:
    """Return the groups that a definition produces, including the dependencies that it adds to other entities."""
    groups = {n: _build_group(g) for n, g in definition.groups.items() if not g.delete}
    kept = [d for d in definition.dependents if not d.delete]
    if kept:
        groups["dependents"] = Group("framework", {d.name: Prop("fmri", (d.target,)) for d in kept})
    return {**groups, **{d.name: _build_dependency(d, fmri) for d in kept}}


def _build_group(wanted: GroupDef) -> Group:
    return Group(wanted.type, {n: p.prop for n, p in wanted.props.items()})


def _overwrite_groups(repository: Repository, entity: Entity, definition: EntityDef) -> None:
    """Apply the manifest's values, whatever the entity had before."""
    for name, wanted in definition.groups.items():
        _overwrite_group(repository, entity, name, wanted)


def _overwrite_group(repository: Repository, entity: Entity, name: str, wanted: GroupDef) -> None:
    old = entity.groups.get(name)
    new = _build_group(wanted)
    if wanted.delete:
        if old is not None:
            repository.delete_group(entity, name)
        return
    if old is not None and old.type == new.type:
        new = old._replace(props={**old.props, **new.props})
    if new != old:
        repository.put_group(entity, name, new)


def _upgrade_groups(
    repository: Repository,
    entity: Entity,
    definition: EntityDef,
    old: Groups,
    running: Groups | None,
    result: ImportResult,
) -> None:
    """Upgrade the groups of one entity.

    `old` holds its groups of the last import, and `running` those of the running snapshot.
    """
    current = entity.groups if running is None else running
    for name, last in old.items():
        if name not in UNCOMPARED_GROUPS and not (last.type == "dependency" and "external" in last.props):
            _upgrade_old_group(repository, entity, name, last, definition.groups.get(name), current, result)
    for name, wanted in definition.groups.items():
        if name in old:
            continue
        if name not in current:
            _overwrite_group(repository, entity, name, wanted)
        else:
            result.warnings += _group_conflicts(entity.fmri, name, _build_group(wanted), current[name], True)


def _upgrade_old_group(
    repository: Repository,
    entity: Entity,
    name: str,
    last: Group,
    wanted: GroupDef | None,
    running: Groups,
    result: ImportResult,
) -> None:
    """Upgrade a group that the last import defined (process_old_pg)."""
    live = entity.groups.get(name)
    conflict = f"Conflict upgrading {entity.fmri} (property group"
    if wanted is None or wanted.delete:
        if live is not None and (wanted is not None or live == last):
            repository.delete_group(entity, name)
        elif live is not None:
            result.warnings += _group_conflicts(entity.fmri, name, last, live, False)
        return
    new = _build_group(wanted)
    current = running.get(name)
    if new == last:
        return
    if current is None:
        result.warnings.append(f"{conflict} {name} is missing)")
    elif current.type != last.type:
        if current.type != new.type:
            result.warnings.append(f'{conflict} "{name}" has different type).')
    elif current == last and new.type != last.type:
        repository.put_group(entity, name, new)
    elif live is None:
        _overwrite_group(repository, entity, name, wanted)
    else:
        props, warnings = merge_properties(entity.fmri, name, last, wanted, current, live)
        result.warnings += warnings
        if props != live.props:
            repository.put_group(entity, name, live._replace(props=props))


def merge_properties(
    fmri: Fmri, name: str, last: Group, wanted: GroupDef, current: Group, live: Group
) -> tuple[dict[str, Prop], list[str]]:
    """Return the group's properties after the upgrade, and a warning for each conflict (add_upgrade_entries)."""
    props = dict(live.props)
    warnings = []
    for prop, old in last.props.items():
        new = wanted.props.get(prop)
        now = current.props.get(prop)
        never = (name, prop) in NEVER_UPGRADED
        if new is not None and new.prop == old:
            continue
        if new is not None and new.override:
            props[prop] = new.prop
        elif now is None:
            if new is not None and not never:
                warnings.append(f'Conflict upgrading {fmri} (property "{name}/{prop}" is missing).')
        elif never:
            continue
        elif now != old:
            warnings += _property_conflicts(fmri, f"{name}/{prop}", now, old if new is None else new.prop, False)
        elif new is None:
            props.pop(prop, None)
        else:
            props[prop] = new.prop
    for prop, added in wanted.props.items():
        if prop not in last.props:
            if prop not in current.props:
                props[prop] = added.prop
            elif (name, prop) != ("general", "enabled"):
                warnings += _property_conflicts(fmri, f"{name}/{prop}", current.props[prop], added.prop, True)
    return props, warnings


def _property_conflicts(fmri: Fmri, path: str, actual: Prop, expected: Prop, is_new: bool) -> list[str]:
    if actual == expected:
        return []
    difference = "type" if actual.type != expected.type else "values"
    return [f'Conflict upgrading {fmri} ({"new " if is_new else ""}property "{path}" has different {difference}).']


def _group_conflicts(fmri: Fmri, name: str, wanted: Group, actual: Group, is_new: bool) -> list[str]:
    """Return a warning for each way in which a group differs from the manifest.

    Additional properties are no conflict (report_pg_diffs).
    """
    begin = f"Conflict upgrading {fmri} ("
    if wanted.type != actual.type:
        return [f'{begin}{"new " if is_new else ""}property group "{name}" has different type).']
    warnings = []
    for prop, value in wanted.props.items():
        if prop in actual.props:
            warnings += _property_conflicts(fmri, f"{name}/{prop}", value, actual.props[prop], is_new)
        elif is_new:
            warnings.append(f'{begin}new property group "{name}" is missing property "{prop}").')
        else:
            warnings.append(f'{begin}property "{name}/{prop}" is missing).')
    return warnings


# --- dependents: dependencies that are added to other entities


def _all_dependents(definition: ServiceDef) -> list[DependentDef]:
    return [*definition.dependents, *(d for i in definition.instances for d in i.dependents)]


def _refuse_collision(repository: Repository, service: Service, wanted: DependentDef) -> None:
    """Raise `ManifestInvalid` if the target already has a dependency of this name that this service did not add."""
    target = repository.find(_parse_target(wanted.target))
    own: list[Entity] = [service, *service.instances.values()]
    if (
        target is not None
        and wanted.name in target.groups
        and not wanted.delete
        and not any(wanted.name in entity.groups["dependents"].props for entity in own if "dependents" in entity.groups)
    ):
        raise ManifestInvalid(f'Could not create "{wanted.name}" dependency in {wanted.target} (already exists).')


def _parse_target(text: str) -> Fmri:
    fmri = parse(text)
    assert fmri is not None  # manifest.py checked it
    return fmri


def _build_dependency(wanted: DependentDef, fmri: Fmri) -> Group:
    return Group(
        "dependency",
        {
            **{n: p.prop for n, p in wanted.group.props.items()},
            "entities": Prop("fmri", (str(fmri),)),
            "external": Prop("boolean", ("true",)),
        },
    )


def _upgrade_dependents(
    repository: Repository, entity: Entity, definition: EntityDef, last: Groups, result: ImportResult
) -> None:
    """Add the defined dependents to their targets, and remove those that are no longer defined, unless somebody has
    changed them.
    """
    wanted = {d.name: d for d in definition.dependents if not d.delete}
    for name in last["dependents"].props if "dependents" in last else ():
        if name not in wanted:
            _drop_dependent(repository, entity, name, last, any(d.name == name for d in definition.dependents), result)
    for dependent in wanted.values():
        _add_dependent(repository, entity, dependent, last.get(dependent.name), result)


def _drop_dependent(
    repository: Repository, entity: Entity, name: str, last: Groups, forced: bool, result: ImportResult
) -> None:
    target = repository.find(_parse_target(last["dependents"].props[name].values[0]))
    if target is not None and name in target.groups:
        if target.groups[name] != last[name] and not forced:
            result.warnings += _group_conflicts(target.fmri, name, last[name], target.groups[name], False)
            return
        repository.delete_group(target, name)
        result.touch(target)
    notes = entity.groups.get("dependents")
    if notes is not None and name in notes.props:
        repository.put_group(
            entity, "dependents", notes._replace(props={n: p for n, p in notes.props.items() if n != name})
        )


def _add_dependent(
    repository: Repository, entity: Entity, wanted: DependentDef, last: Group | None, result: ImportResult
) -> None:
    """Add the dependency group to the target, and record it in this entity's `dependents` group."""
    name = _parse_target(wanted.target)
    group = _build_dependency(wanted, entity.fmri)
    target: Entity | None = repository.find(name)
    if target is None:
        target = (
            repository.service(name.service)
            if name.instance is None
            else repository.add_instance(name.service, name.instance)
        )
    existing = target.groups.get(wanted.name)
    if existing is None or existing == last:
        if existing != group:
            repository.put_group(target, wanted.name, group)
            result.touch(target)
    elif group != last:
        result.warnings += _group_conflicts(target.fmri, wanted.name, group, existing, False)
    if "dependents" not in entity.groups:
        repository.put_group(entity, "dependents", Group("framework", {}))
    note = Prop("fmri", (wanted.target,))
    if entity.groups["dependents"].props.get(wanted.name) != note:
        repository.put(entity, "dependents", wanted.name, note)
