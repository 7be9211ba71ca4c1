"""The repository in memory: services, instances, property groups and snapshots (svc.configd(8)). configd/store.py saves
it.

A snapshot holds the persistent groups that an instance and its service had when it was taken. Groups are never changed
in place, so taking a snapshot only copies two dictionaries.
"""

import zlib
from collections.abc import Iterator
from typing import NamedTuple

from sunlab.smf.configd.fmri import Fmri
from sunlab.smf.configd.properties import Group, Groups, Prop, compose, set_property


class Snapshot(NamedTuple):
    instance: Groups
    service: Groups


class Instance:
    def __init__(self, service: "Service", name: str) -> None:
        self.service = service
        self.name = name
        self.groups: Groups = {}
        self.snapshots: dict[str, Snapshot] = {}
        self.fmri = Fmri(service.name, name)
        self.text = str(self.fmri)

    def current(self) -> Groups:
        """Return the composed view of the current values."""
        return compose(self.groups, self.service.groups)

    def running(self) -> Groups:
        """Return the view that methods and dependencies use: the composed `running` snapshot and the non-persistent
        groups.
        """
        snapshot = self.snapshots.get("running")
        if snapshot is None:
            return self.current()
        view = compose(snapshot.instance, snapshot.service)
        view.update((name, group) for name, group in self.groups.items() if not group.persistent)
        return view

    def take_snapshot(self, name: str) -> None:
        """Take the snapshot `name` of the current persistent values, replacing any earlier one."""
        self.snapshots[name] = Snapshot(
            {n: g for n, g in self.groups.items() if g.persistent},
            {n: g for n, g in self.service.groups.items() if g.persistent},
        )


class Service:
    def __init__(self, name: str) -> None:
        self.name = name
        self.groups: Groups = {}
        self.instances: dict[str, Instance] = {}
        self.imported: Groups = {}  # the service's groups as last imported, for the next upgrade

    @property
    def fmri(self) -> Fmri:
        return Fmri(self.name, None)


Entity = Service | Instance


def fingerprint(text: str) -> str:
    """Return a checksum that shows whether a manifest has changed since its last import."""
    return f"{len(text)}-{zlib.crc32(text.encode()):08x}"


class Repository:
    """All services and instances. Every persistent change sets `changed`, and a commit resets it."""

    def __init__(self) -> None:
        self.services: dict[str, Service] = {}
        self.manifests: dict[str, str] = {}  # path -> fingerprint of each manifest imported
        self.changed = False

    def find(self, name: Fmri) -> Entity | None:
        service = self.services.get(name.service)
        if service is None or name.instance is None:
            return service
        return service.instances.get(name.instance)

    def instance(self, name: Fmri) -> Instance | None:
        entity = self.find(name)
        return entity if isinstance(entity, Instance) else None

    def instances(self) -> Iterator[Instance]:
        for service in self.services.values():
            yield from service.instances.values()

    def names(self) -> list[Fmri]:
        return [i.fmri for i in self.instances()]

    def service(self, name: str) -> Service:
        """Return the service of this name, creating it if needed."""
        if name not in self.services:
            self.services[name] = Service(name)
            self.changed = True
        return self.services[name]

    def add_instance(self, service: str, name: str) -> Instance:
        parent = self.service(service)
        if name not in parent.instances:
            parent.instances[name] = Instance(parent, name)
            self.changed = True
        return parent.instances[name]

    def delete(self, entity: Entity) -> None:
        if isinstance(entity, Service):
            del self.services[entity.name]
        else:
            del entity.service.instances[entity.name]
        self.changed = True

    def put_group(self, entity: Entity, name: str, group: Group) -> None:
        entity.groups[name] = group
        self.changed = self.changed or group.persistent

    def delete_group(self, entity: Entity, name: str) -> None:
        self.changed = entity.groups.pop(name).persistent or self.changed

    def put(self, entity: Entity, group: str, prop: str, value: Prop) -> None:
        """Set one property; the group must exist."""
        set_property(entity.groups, group, prop, value)
        self.changed = self.changed or entity.groups[group].persistent

    def take_snapshot(self, instance: Instance, snapshot: str) -> None:
        instance.take_snapshot(snapshot)
        self.changed = True
