"""Stores the repository in one file, which every commit replaces durably. Non-persistent groups are not stored.

The file consists of JSON lines. The first holds the format number and the fingerprints of the manifests, and each
further line holds one service.
"""

import json
import os
from json.encoder import encode_basestring_ascii as _text
from typing import Any

from sunlab.smf.configd.properties import Group, Groups, Prop
from sunlab.smf.configd.repository import Instance, Repository, Service, Snapshot

FORMAT = 1


class RepositoryDamaged(Exception):
    """The repository file cannot be read. The message names the file and the remedy."""

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(f"{path}: {reason}; remove the file and boot again: the manifests are then imported afresh")


class Store:
    def __init__(self, path: str) -> None:
        self.path = path
        # Cache of encoded groups, by id(). Groups never change in place and most are shared by snapshots, so each is
        # encoded only once.
        self._encoded: dict[int, tuple[Group, str]] = {}
        self._encoded_before = self._encoded

    def load(self) -> Repository:
        """Read the repository, or return an empty one if the file does not exist.

        Raise `RepositoryDamaged` if it is unreadable.
        """
        repository = Repository()
        try:
            with open(self.path, encoding="utf-8") as file:
                lines = file.read().splitlines()
        except FileNotFoundError:
            return repository
        try:
            head = json.loads(lines[0])
            if head["format"] != FORMAT:
                raise RepositoryDamaged(self.path, f"unknown format {head['format']}")
            repository.manifests = head["manifests"]
            for text in lines[1:]:
                service = _decode_service(json.loads(text))
                repository.services[service.name] = service
        except (ValueError, KeyError, IndexError, TypeError) as error:
            raise RepositoryDamaged(self.path, f"not a repository ({error!r})") from error
        return repository

    def commit(self, repository: Repository) -> None:
        """Write the repository if anything persistent has changed. The changes then survive a power cut."""
        if not repository.changed:
            return
        lines = [json.dumps({"format": FORMAT, "manifests": repository.manifests})]
        self._encoded_before = self._encoded
        self._encoded = {}
        lines += map(self._encode_service, repository.services.values())
        new_path = self.path + ".new"
        with open(new_path, "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
            file.flush()
            os.fsync(file.fileno())
        os.replace(new_path, self.path)
        directory = os.open(os.path.dirname(self.path) or ".", os.O_RDONLY)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)
        repository.changed = False

    def _encode_service(self, service: Service) -> str:
        instances = ",".join(
            f"{_text(name)}:[{self._encode_groups(instance.groups)},{{{self._encode_snapshots(instance)}}}]"
            for name, instance in service.instances.items()
        )
        return (
            f'{{"service":{_text(service.name)},"groups":{self._encode_groups(service.groups)},'
            f'"imported":{self._encode_groups(service.imported)},"instances":{{{instances}}}}}'
        )

    def _encode_snapshots(self, instance: Instance) -> str:
        return ",".join(
            f"{_text(name)}:[{self._encode_groups(snapshot.instance)},{self._encode_groups(snapshot.service)}]"
            for name, snapshot in instance.snapshots.items()
        )

    def _encode_groups(self, groups: Groups) -> str:
        members = []
        for name, group in groups.items():
            if group.persistent:
                known = self._encoded[id(group)] = (
                    self._encoded.get(id(group))
                    or self._encoded_before.get(id(group))
                    or (group, json.dumps([group.type, group.props]))
                )
                members.append(f"{_text(name)}:{known[1]}")
        return "{" + ",".join(members) + "}"


def _decode_groups(encoded: dict[str, Any], known: dict[tuple[str, str], Group]) -> Groups:
    """Decode property groups. Equal groups become one shared object, as they were when the snapshots were taken."""
    groups: Groups = {}
    for name, (kind, props) in encoded.items():
        group = Group(kind, {p: Prop(t, tuple(values)) for p, (t, values) in props.items()})
        groups[name] = known.setdefault((name, repr(group)), group)
    return groups


def _decode_service(encoded: dict[str, Any]) -> Service:
    known: dict[tuple[str, str], Group] = {}
    service = Service(encoded["service"])
    service.groups = _decode_groups(encoded["groups"], known)
    service.imported = _decode_groups(encoded["imported"], known)
    for name, (groups, snapshots) in encoded["instances"].items():
        instance = service.instances[name] = Instance(service, name)
        instance.groups = _decode_groups(groups, known)
        instance.snapshots = {
            n: Snapshot(_decode_groups(i, known), _decode_groups(s, known)) for n, (i, s) in snapshots.items()
        }
    return service
