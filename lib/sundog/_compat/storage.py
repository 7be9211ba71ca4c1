"""Released functions of the resource types `zpool` and `iscsi-target`."""

from typing import Mapping, Sequence

from sundog.resource.parts.iscsi.settings import Params as TargetParams
from sundog.resource.parts.iscsi.views import add_view, list_views, list_views_of_units, remove_view, wanted_views
from sundog.resource.zpool import Params, check_working_pool, inspect_import
from sundog.solaris.host import Host
from sundog.solaris.storage import comstar


def health_warning(host: Host, params: Params, health: str, others_hang: bool) -> str:
    """Return a warning if the pool is nearly full or degraded, or else ""."""
    return check_working_pool(host, params, health, others_hang).warning


def adoption_blockers(host: Host, params: Params, name: str, health: str, known: Mapping[str, str]) -> list[str]:
    """Return the reasons why a start cannot adopt the pool that is imported as `name`. Raises SundogError."""
    return inspect_import(host, params, name, health, known)[0]


def remove_stale_views(host: Host, params: TargetParams, own_units: Sequence[str]) -> None:
    others = [unit.guid for unit in comstar.read_units(host.run) if unit.guid not in own_units]
    for unit, entries in list_views_of_units(host, others).items():
        for entry in (entry for entry, view in entries.items() if view.targets == params.target):
            remove_view(host, unit, entry)


def create_views(host: Host, params: TargetParams, unit: str, number: int) -> None:
    for entry in list_views(host, unit):
        remove_view(host, unit, entry)
    for view in sorted(wanted_views(params, number)):
        add_view(host, unit, view)
