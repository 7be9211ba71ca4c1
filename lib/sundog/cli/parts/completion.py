"""Shell completion of groups, nodes, resources and monitors, and the expansion of an exported directory to its file."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal

import click

from sundog.control.client import CONTROL, Control
from sundog.errors import SundogError

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.status import ClusterStatus, NodeStatus

#: Completion gives up after this time, so that the TAB key never hangs.
TIMEOUT_S = 1.0


def complete_groups(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    return with_prefix(_fetch_groups(context), prefix)


def complete_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    return with_prefix(_list_zone_names(_fetch_status(context)), prefix)


def complete_groups_and_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    status = _fetch_status(context)
    groups = status["groups"] if status else {}
    return with_prefix(dict.fromkeys([*groups, *_list_zone_names(status)]), prefix)


def _list_zone_names(status: ClusterStatus | None) -> list[str]:
    from sundog.procedures import _zone_names

    return sorted({zone.name for zone in _zone_names.list_zones(status)}) if status else []


def complete_replicated_groups(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    groups = _fetch_groups(context)
    return with_prefix([name for name, group in groups.items() if "replica" in group], prefix)


def complete_kept_datasets(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    group = _fetch_groups(context).get(context.params.get("group", ""))
    copies = group["replica"]["copies"].values() if group and "replica" in group else ()
    return with_prefix(sorted({kept["name"] for copy in copies for kept in copy["kept"]}), prefix)


def complete_nodes(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    return with_prefix(fetch_nodes(context), prefix)


def complete_sites(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    nodes = fetch_nodes(context).values()
    return with_prefix(sorted({node["site"] for node in nodes if node.get("site")}), prefix)


def complete_resources(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    status = _fetch_status(context)
    resources = _qualified_names(status["groups"] if status else {}, "resources")
    return with_prefix([*resources, *_list_zone_names(status)], prefix)


def complete_monitors(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    status = _fetch_status(context)
    if status is None:
        return []
    return with_prefix([*_qualified_names(status["groups"], "monitors"), *status.get("monitors", ())], prefix)


def complete_files(context: click.Context, parameter: click.Parameter, prefix: str) -> list[Any]:
    return click.Path().shell_complete(context, parameter, prefix)


def resolve_config_path(context: click.Context, parameter: click.Parameter, path: str | None) -> str | None:
    """Replace a directory that 'sundog export' wrote with the path of its cluster.yaml."""
    return os.path.join(path, "cluster.yaml") if path and os.path.isdir(path) else path


def _qualified_names(groups: Mapping[str, GroupStatus], kind: Literal["resources", "monitors"]) -> list[str]:
    return [f"{name}.{member}" for name, group in groups.items() for member in group.get(kind, ())]


def _fetch_groups(context: click.Context) -> dict[str, GroupStatus]:
    status = _fetch_status(context)
    return status["groups"] if status else {}


def fetch_nodes(context: click.Context) -> dict[str, NodeStatus]:
    status = _fetch_status(context)
    return status["nodes"] if status else {}


def create_control(context: click.Context) -> Control:
    return Control(str(context.find_root().params.get("control") or CONTROL), TIMEOUT_S, message_ids=True)


def _fetch_status(context: click.Context) -> ClusterStatus | None:
    try:
        return create_control(context).status()
    except SundogError:
        return None


def with_prefix(known: Iterable[str], prefix: str) -> list[str]:
    return [name for name in known if name.startswith(prefix)]


def complete_group_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    """Offer the zones of the group that the command names, or those of all groups if it names none yet."""
    # While an option lacks its value, click leaves the operands unparsed.
    group = context.params.get("name") or next(iter(context.args), "")
    return with_prefix(sorted(_fetch_zones(context, group)), prefix)


def complete_unprotected_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    """Offer the running zones of this host that no group has. The inventory of all nodes is too slow for a key."""
    from sundog.solaris.zone.zones import list_zones
    from sundog.system.run import run

    try:
        zones = list_zones(lambda argv, **_: run(argv, timeout_s=TIMEOUT_S))
    except SundogError:
        return []
    running = {name for name, zone in zones.items() if zone.state == "running"}
    return with_prefix(sorted(running - _fetch_zones(context, "")), prefix)


def complete_addable_zones(context: click.Context, parameter: click.Parameter, prefix: str) -> list[str]:
    """Offer the unprotected zones of this host, and the protected ones, whose changes may be adopted."""
    try:
        if not create_control(context).ask(op="rights")["rights"]["configure"]:
            return []
    except SundogError:
        return []
    return [*complete_unprotected_zones(context, parameter, prefix), *complete_zones(context, parameter, prefix)]


def _fetch_zones(context: click.Context, group: str) -> set[str]:
    try:
        rows = create_control(context).ask(op="resources", group=group)["resources"]
    except SundogError:
        return set()
    return {row["settings"]["zone"] for row in rows if "zone" in row["settings"]}
