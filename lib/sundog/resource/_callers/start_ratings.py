"""Decides on a group's owner whether a problem fails a resource's next start, and whether on every node."""

import contextlib
from collections.abc import Sequence

from sundog.config.model import Group, Resource
from sundog.core.group import readiness
from sundog.errors import SundogError
from sundog.platforms._ratings import FailsBecauseOf, NextStart, StartRating
from sundog.resource.parts import group_surroundings
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.application.survey import storage
from sundog.resource.parts.application.survey.files import trace_paths
from sundog.solaris.host import Host

_TRACE_TIMEOUT_S = 10.0
_RESOURCE_START = {
    NextStart.UNHARMED: "",
    NextStart.MAY_FAIL: readiness.DOUBTFUL,
    NextStart.FAILS_HERE: readiness.FAILS_HERE,
    NextStart.FAILS_EVERYWHERE: readiness.FAILS_EVERYWHERE,
}


def resolve_rating(host: Host, group: Group, config: Resource, rating: StartRating) -> str:
    """Return the value of `Finding.resource_start`.

    Nothing is certain for a resource that needs an operator's script or agent, which may write or mount anything first.
    """
    if rating in (NextStart.UNHARMED, NextStart.MAY_FAIL):
        return _RESOURCE_START[rating]
    if group_surroundings.follows_commands(group, config) or _is_in_exhausted_zone(host, config):
        return readiness.DOUBTFUL
    if not isinstance(rating, FailsBecauseOf):
        return _RESOURCE_START[rating]
    with contextlib.suppress(SundogError):  # the failure on this host is certain all the same
        if rating.causes and _are_on_storage(host, group, config, rating.causes):
            return readiness.FAILS_EVERYWHERE
    return readiness.FAILS_HERE


def _is_in_exhausted_zone(host: Host, config: Resource) -> bool:
    """A zone at its cap of memory or processes fails every test of a file, and a restart is the cure."""
    zone = group_surroundings.find_enclosing_zone(config)
    try:
        return bool(zone) and not ServerShell(host, zone, _TRACE_TIMEOUT_S).script(":").ok
    except SundogError:
        return True


def _are_on_storage(host: Host, group: Group, config: Resource, causes: Sequence[str]) -> bool:
    """Return whether all these paths and datasets move with the group. Raises SundogError."""
    # A resource `dataset` only mounts its dataset. Each host may have a pool of that name.
    stores = [
        item for item in group.resources if item.recovery_role == "storage" or not item.exclusive_names("dataset")
    ]
    moving = group_surroundings.list_storage(stores)
    paths = [cause for cause in causes if cause.startswith("/")]
    if not all(any(storage.is_within(name, top) for top in moving) for name in causes if name not in paths):
        return False
    zone = group_surroundings.find_enclosing_zone(config)
    traces = trace_paths(ServerShell(host, zone, _TRACE_TIMEOUT_S), paths)
    surroundings = group_surroundings.GroupSurroundings(storage=moving)
    places = storage.StorageMap(storage.read_mounts(host), surroundings, storage.read_root(host, zone))
    return all(path in traces and places.locate(traces[path].target) is storage.StoragePlace.GROUP for path in paths)
