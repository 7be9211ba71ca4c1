"""Finds the optional parts of the package that a configuration needs, and that this host lacks."""

from collections.abc import Iterator, Sequence
from typing import Any

from sundog import _facets
from sundog._interfaces.monitor_type import load_monitor_type
from sundog._missing_facet import MissingFacet
from sundog._plugin_type import PluginType
from sundog.config.model import Cluster, Monitor
from sundog.kinds import ALERTS, MONITORS, Family


def list_missing_facets(
    cluster: Cluster, node: str = "", checked: Sequence[Monitor] | None = None
) -> list[MissingFacet]:
    """Return one error for all of them, or none. This reads the root disk.

    Omit the groups that cannot run on `node`, if one is given. A caller that has run `lacks` for the alerts and for
    some monitors passes those as `checked`. The drivers of their types are then omitted, because `lacks` names them.
    """
    off = set(filter(_facets.is_off, _facets.FACETS))
    if off and checked is not None:
        off.difference_update(*(_list_for_type(MONITORS, monitor.type) for monitor in checked))
        off.difference_update(*(_list_for_type(ALERTS, alert.type) for alert in cluster.alerts.values()))
    missing = sorted(off.intersection(_list_needed(cluster, node))) if off else []
    return [MissingFacet(*missing)] if missing else []


def _list_needed(cluster: Cluster, node: str) -> Iterator[str]:
    groups = [group for group in cluster.groups.values() if not node or node in group.nodes]
    for monitor in (*cluster.monitors, *(group_monitor for group in groups for group_monitor in group.monitors)):
        yield from _list_for_type(MONITORS, monitor.type)
        for params in (monitor.params, *monitor.site_params.values()):
            if _uses_tls(params):
                yield _facets.find_missing("sundog.monitor.parts.certificate_expiry")
            yield from load_monitor_type(monitor.type).list_facets(params)
    for alert in cluster.alerts.values():
        yield from _list_for_type(ALERTS, alert.type)


def _list_for_type(family: Family, name: str) -> Iterator[str]:
    if name in family.names():  # a type whose file is gone is reported elsewhere
        yield from map(_facets.find_missing, PluginType(family.module(name)).NEEDS)


def _uses_tls(params: Any) -> bool:
    if hasattr(params, "url"):
        return str(params.url).lower().startswith("https:")
    return getattr(params, "tls", getattr(params, "certificate", None)) is not None
