"""Refuses a configuration that a member with an earlier version of Sundog could not read, or would misjudge.

The schema declares the format of each setting, and the parser collects them in `Cluster.setting_formats`.
"""

from collections.abc import Iterator
from typing import Any

from sundog._interfaces.resource_type import load_type
from sundog._plugin_type import PluginType
from sundog.config._next_boot import pair_zone_files
from sundog.config.diff import resources_to_stop
from sundog.config.model import Cluster
from sundog.core.lead.maintenance import VERSION_REFUSAL
from sundog.core.ledger import formats
from sundog.core.ledger._features import Feature, is_newest, supports
from sundog.core.ledger.ledger import OFFLINE, Ledger
from sundog.errors import ConfigProblem
from sundog.kinds import ALERTS, MONITORS, Family
from sundog.messages import msg
from sundog.resource import RESOURCES

#: The predecessors of `SINCE` and `KEYS_SINCE`: a function for resources, and a constant for monitors and alerts.


def check_readable_by_all_nodes(new: Cluster, ledger: Ledger, active: Cluster | None = None) -> None:
    """Raise ConfigProblem if a member may run an earlier version, which would refuse the configuration.

    A setting that the `active` configuration has is accepted. `sundog init` may write one, and the format of a new
    cluster stays low until its last node has started.
    """
    if is_newest(ledger.format):
        return
    in_use = dict(_list_settings(active)) if active else {}
    for setting, since in _list_settings(new):
        if not supports(ledger.format, since) and setting not in in_use:
            raise ConfigProblem(
                msg("{key}: not every node is known to run a version that has this", key=setting), VERSION_REFUSAL[1]
            )


def check_notation_is_kept(new: Cluster, ledger: Ledger, active: Cluster) -> None:
    """Raise ConfigProblem if an earlier version would restart a resource only because it is written differently."""
    if supports(ledger.format, Feature.ZONE_FILE_MEANING):
        return
    for name, entry in ledger.groups.items():
        if entry.state == OFFLINE or name not in active.groups or name not in new.groups:
            continue
        node = entry.owner or ""
        after = new.group_at_node(name, node).resources
        stopping = resources_to_stop(active, new, name, node)
        for resource in (kept for kept in active.group_at_node(name, node).resources if kept.name not in stopping):
            key = f"groups.{name}.resources.{resource.name}"
            pairs = pair_zone_files(resource, next(changed for changed in after if changed.name == resource.name))
            if any(file != other or active.files[file] != new.files[file] for file, other in pairs):
                raise ConfigProblem(
                    msg(
                        "{key}: a node with an earlier version would restart the zone for any edit of its file", key=key
                    ),
                    msg("keep the file until every node has joined with the new version, or take the group offline"),
                )
            if resource not in after and not supports(ledger.format, Feature.EQUIVALENT_NOTATION):
                raise ConfigProblem(
                    msg(
                        "{key}: only its notation changes, but a node with an earlier version would restart it", key=key
                    ),
                    msg("keep the present notation until every node has joined with the new version"),
                )


def check_live_keys(new: Cluster, ledger: Ledger, active: Cluster) -> None:
    """Raise ConfigProblem if a change of a live key depends on what an earlier version does not do or record.

    Such a version would restart the resource, and also treats the key differently at a later start.
    """
    for name in active.groups.keys() & new.groups.keys():
        _check_prefixes(new, ledger, active, name)
        after = {resource.name: resource for resource in new.groups[name].resources}
        known = ledger.groups[name].identities if name in ledger.groups else {}
        for old in active.groups[name].resources:
            changed = after.get(old.name, old)
            if changed.type != old.type or not hasattr(old.params, "live_keys"):
                continue
            keys = [key for key in old.params.live_keys() if getattr(old.params, key) != getattr(changed.params, key)]
            path = f"groups.{name}.resources.{old.name}"
            feature = Feature.LIVE_QUOTAS if "quota" in keys else Feature.LIVE_KEYS
            if keys and not supports(ledger.format, feature):
                raise ConfigProblem(
                    msg("{key}: it cannot change while a node may run an earlier version", key=f"{path}.{keys[0]}"),
                    VERSION_REFUSAL[1],
                )
            problem = load_type(old.type).check_live_change(old.params, changed.params, known) if keys else None
            if problem is not None:
                raise ConfigProblem(msg("{key}: {error}", key=path, error=problem.what), problem.remedy)


def _check_prefixes(new: Cluster, ledger: Ledger, active: Cluster, name: str) -> None:
    entry = ledger.groups.get(name)
    if entry is None or entry.state == OFFLINE or supports(ledger.format, Feature.LIVE_PREFIXES):
        return
    after = new.group_at_node(name, entry.owner or "")
    for old in active.group_at_node(name, entry.owner or "").resources:
        changed = after.find_resource(old.name) or old
        if old.changes_prefix(changed) and old.can_change_live(changed):
            key = f"groups.{name}.resources.{old.name}.address"
            raise ConfigProblem(
                msg("{key}: it cannot change while a node may run an earlier version", key=key), VERSION_REFUSAL[1]
            )


def _list_settings(cluster: Cluster) -> Iterator[tuple[str, int]]:
    yield from cluster.setting_formats.items()
    sections: list[tuple[Family, str, Any]] = [
        (MONITORS, "monitors", cluster.monitors),
        (ALERTS, "alerts", cluster.alerts.values()),
    ]
    for name, group in cluster.groups.items():
        sections.append((RESOURCES, f"groups.{name}.resources", group.resources))
        sections.append((MONITORS, f"groups.{name}.monitors", group.monitors))
    for family, path, items in sections:
        for item in items:
            for setting, since in _list_undeclared_settings(family, item.type, item.params):
                yield f"{path}.{item.name}.{setting}", since


def _list_undeclared_settings(family: Family, type_name: str, params: Any) -> Iterator[tuple[str, int]]:
    """Yield the new settings of a third-party type that was written for 0.2.0 or 0.3.0, as "KEY" or "KEY: VALUE"."""
    try:
        plugin = PluginType(family.module(type_name))
    except ConfigProblem:
        return
    if plugin.SINCE is not None or plugin.KEYS_SINCE is not None:
        return
    for since, list_keys, settings in (
        (formats.THIRD, plugin.list_format_3_keys, plugin.FORMAT_3_KEYS),
        (formats.FOURTH, plugin.list_format_4_keys, plugin.FORMAT_4_KEYS),
    ):
        yield from ((setting, since) for setting in list_keys(params) or ())
        for setting in settings:
            key, _, new_value = setting.partition(": ")
            value = getattr(params, key)
            if value is not None and new_value in ("", value):
                yield setting, since
