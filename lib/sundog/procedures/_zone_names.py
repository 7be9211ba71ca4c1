"""Finds a zone's group and resource from the name that zoneadm shows. Every command resolves such a name here."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, NamedTuple

from sundog.errors import ConfigProblem, SundogError
from sundog.messages import join, msg
from sundog.procedures.session import Failed, ProcedureSession
from sundog.text import printable

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus


#: A command that also works without a coordinator should not wait twice for one that hangs.
_LOOK_UP_S = 5.0


class ProtectedZone(NamedTuple):
    name: str
    group: str
    resource: str

    @property
    def label(self) -> str:
        return f"{self.group}.{self.resource}"


class ZoneInStatus(NamedTuple):
    zone: ProtectedZone
    status: ClusterStatus

    def list_foreign_parts(self) -> set[str]:
        return list_foreign_parts(self.status["groups"][self.zone.group], [self.zone.resource])


def list_zones(status: ClusterStatus) -> list[ProtectedZone]:
    return [
        ProtectedZone(facts["zone"], name, resource)
        for name, group in status["groups"].items()
        for resource, facts in group.get("zones", {}).items()
    ]


def find_zone(wanted: str, zones: Sequence[ProtectedZone]) -> ProtectedZone | None:
    """Return the zone with this name, or else with this GROUP.RESOURCE. Raises ConfigProblem if several have it."""
    matches = [zone for zone in zones if zone.name == wanted] or [zone for zone in zones if zone.label == wanted]
    if len(matches) > 1:
        raise ConfigProblem(
            msg("{count} groups have a zone {zone}", count=len(matches), zone=printable(wanted)),
            msg("write {names}", names=join(msg(" or "), [zone.label for zone in matches])),
        )
    return matches[0] if matches else None


def require_zone(wanted: str, zones: Sequence[ProtectedZone]) -> ProtectedZone:
    """Like `find_zone`, but raise Failed if there is none."""
    zone = find_zone(wanted, zones)
    if zone is not None:
        return zone
    remedy = _suggest_zone(wanted, zones) or msg("see 'sundog zone list'; 'sundog zone add' protects a zone")
    raise Failed(msg("there is no protected zone {zone}", zone=printable(wanted)), remedy)


def _suggest_zone(wanted: str, zones: Sequence[ProtectedZone], groups: Collection[str] = ()) -> str:
    """Return a remedy that names the most similar zone, or "" if none is similar or a group is more so."""
    from difflib import get_close_matches

    near = get_close_matches(wanted, [*groups, *(zone.name for zone in zones)], 1)
    if not near or near[0] in groups:
        return ""
    return msg("did you mean '{near}'? ", near=near[0]) + msg("see 'sundog zone list'")


@contextmanager
def suggesting_zones(session: ProcedureSession, names: Sequence[str]) -> Iterator[None]:
    """Surround code that fails for an unknown group. If one of the names is a mistyped zone, the remedy says so."""
    try:
        yield
    except SundogError as error:
        if not names or error.code not in (Failed.code, "unknown-group"):
            raise
        with suppress(SundogError):
            status = session.ask(_LOOK_UP_S, op="status")["status"]
            zones = list_zones(status)
            unknown = [name for name in names if name not in status["groups"] and not find_zone(name, zones)]
            if unknown:
                error.remedy = _suggest_zone(unknown[0], zones, status["groups"]) or error.remedy
        raise


def match_zones(patterns: Sequence[str], zones: Sequence[ProtectedZone]) -> list[ProtectedZone]:
    """Return each zone that a name or a shell pattern selects. Raises Failed if one selects none."""
    matches = []
    for pattern in patterns:
        matches += [zone for zone in zones if fnmatchcase(zone.name, pattern)] or [require_zone(pattern, zones)]
    return list(dict.fromkeys(matches))


def find_unless_group(status: ClusterStatus, wanted: str) -> ProtectedZone | None:
    """Like `find_zone`, for an argument that is a group or a zone. The name of a group always means that group."""
    return None if wanted in status["groups"] else find_zone(wanted, list_zones(status))


def look_up(session: ProcedureSession, wanted: str) -> ZoneInStatus | None:
    """Like `find_unless_group`, for a command that also works without a coordinator, which then knows no zone."""
    try:
        status = session.ask(_LOOK_UP_S, op="status")["status"]
    except SundogError:
        return None
    zone = find_unless_group(status, wanted)
    return ZoneInStatus(zone, status) if zone else None


def list_foreign_parts(group: GroupStatus, resources: Collection[str]) -> set[str]:
    """Return the resources and monitors that only the neighbours of the zones with these resources need."""
    applications = group.get("applications", {})
    own = {name for resource in resources if resource in applications for name in applications[resource]["resources"]}
    foreign = (
        {name for application in applications.values() for name in application["resources"]} - own if own else set()
    )
    return foreign | {name for name, monitor in group.get("monitors", {}).items() if monitor.get("resource") in foreign}


def describe_resource(group: GroupStatus, group_name: str, resource: str) -> str:
    """Return what a message calls the resource: a zone by its own name, and any other as GROUP.NAME."""
    facts = group.get("zones", {}).get(resource)
    return msg("zone {zone}", zone=facts["zone"]) if facts else f"{group_name}.{resource}"
