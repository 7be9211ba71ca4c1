"""Resolves arguments that may each be a group, a pattern of groups or a zone."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from sundog.cli.parts.command_context import Session
from sundog.cli.parts.group_patterns import is_pattern, match_groups
from sundog.procedures import _zone_names

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus


class Selection(NamedTuple):
    """`groups` includes those of the `zones`. `hidden` has the GROUP.NAME of the parts of neighbours not asked for."""

    groups: Sequence[str] = ()
    zones: Sequence[_zone_names.ProtectedZone] = ()
    hidden: frozenset[str] = frozenset()


def select_names(session: Session, status: ClusterStatus, names: Sequence[str], is_local: bool = True) -> Selection:
    """Raises Failed if a name means nothing. Unless `is_local`, root has fetched the status from another node."""
    candidates = [name for name in names if name not in status["groups"] and not is_pattern(name)]
    known = _zone_names.list_zones(status)
    zones = {name: zone for name in candidates if (zone := _zone_names.find_zone(name, known))}
    with _zone_names.suggesting_zones(session, candidates if is_local else ()):
        whole = match_groups([name for name in names if name not in zones], status["groups"])
    selection = select_zones(status, list(zones.values()), whole)
    return selection._replace(groups=list(dict.fromkeys([*whole, *selection.groups])))


def select_zones(status: ClusterStatus, zones: Sequence[_zone_names.ProtectedZone], whole: Sequence[str]) -> Selection:
    """Select the zones and their groups. Nothing of the groups in `whole` is hidden."""
    groups = list(dict.fromkeys(zone.group for zone in zones))
    hidden: set[str] = set()
    for group in set(groups).difference(whole):
        resources = [zone.resource for zone in zones if zone.group == group]
        hidden.update(f"{group}.{part}" for part in _zone_names.list_foreign_parts(status["groups"][group], resources))
    return Selection(groups, list(dict.fromkeys(zones)), frozenset(hidden))
