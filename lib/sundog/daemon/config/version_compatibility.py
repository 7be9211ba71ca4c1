"""Finds the keys and timeouts in a configuration that earlier versions of Sundog cannot read."""

import re
from typing import Iterable, Iterator, Optional, Union

from sundog.config.model import Alert, Cluster, ClusterproNames, Group, Monitor, Steps
from sundog.config.sections import alerts
from sundog.core.lead.maintenance import VERSION_REFUSAL
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.errors import ConfigProblem
from sundog.kinds import ALERTS, FENCES, MONITORS, Family
from sundog.messages import msg
from sundog.resource import by_hook

_LEGACY_MAX_SHUTDOWN_S = 29 * 60


def check_readable_by_all_nodes(new: Cluster, ledger: Ledger, active: Optional[Cluster] = None) -> None:
    """Raise ConfigProblem if a member may run an earlier version, which would refuse the configuration.

    A key that the `active` configuration has is accepted. `sundog init` may write one, and the format of a new
    cluster stays low until its last node has started.
    """
    in_use = set(_format_4_keys(active)) if active else set()
    for needed_format, find_keys in ((formats.THIRD, _format_3_keys), (formats.FOURTH, _format_4_keys)):
        key = next((key for key in find_keys(new) if key not in in_use), "") if ledger.format < needed_format else ""
        if key:
            raise ConfigProblem(
                msg("{key}: not every node is known to run a version that has this", key=key), VERSION_REFUSAL[1]
            )


def _new_resource_keys(group: Group, hook: str) -> Iterator[str]:
    for resource in group.resources:
        for key in by_hook(resource.type, hook, resource.params) or ():
            yield f"groups.{group.name}.resources.{resource.name}.{key}"


def _new_type_keys(family: Family, section: str, items: Iterable[Union[Monitor, Alert]]) -> Iterator[str]:
    for item in items:
        for key in family.hook(item.type, "NEWER_KEYS") or ():
            name, _, new_value = key.partition(": ")
            value = getattr(item.params, name)
            if value is not None and new_value in ("", value):
                yield f"{section}.{item.name}.{key}"


def _new_script_keys(cluster: Cluster) -> Iterator[str]:
    if cluster.scripts:
        yield "scripts"
    if cluster.clusterpro != ClusterproNames():
        yield "clusterpro"
    policies = [monitor.steps for monitor in cluster.monitors]
    for group in cluster.groups.values():
        policies += [resource.steps for resource in group.resources] + [monitor.steps for monitor in group.monitors]
    for key in ("script_before", "script_environment"):
        if any(getattr(policy, key) != getattr(Steps, key) for policy in policies):
            yield f"recovery.{key}"


def _format_3_keys(cluster: Cluster) -> Iterator[str]:
    yield from _new_script_keys(cluster)
    if cluster.protection.shutdown_s > _LEGACY_MAX_SHUTDOWN_S:
        yield msg("protection.shutdown above 29m")
    for node, levels in cluster.fence.items():
        if any(level.early_failover is not None for level in levels):
            yield f"fence.{node}.early_failover"
    yield from _new_type_keys(MONITORS, "monitors", cluster.monitors)
    yield from alerts.keys_needing_format_3(cluster.alerts)
    for group in cluster.groups.values():
        yield from _new_type_keys(MONITORS, f"groups.{group.name}.monitors", group.monitors)
        yield from _new_resource_keys(group, "newer_keys")
    yield from _new_type_keys(ALERTS, "alerts", cluster.alerts.values())


def _site_keys(cluster: Cluster) -> Iterator[str]:
    """Also search the text: the model shows neither a default that is written out nor a list of one subnet."""
    if cluster.sites:
        yield "site"
    if re.search(r"(?m)^site_failover *:", cluster.source):
        yield "site_failover"
    has_list = re.search(r"(?m)^[^#\n]*\bnetwork: *\[", cluster.source)
    if has_list or any(subnets[1:] for subnets in cluster.subnets.values()):
        yield "network: [...]"


def _check_keys(cluster: Cluster) -> Iterator[str]:
    """Also search the text, because the model does not show a default that is written out."""
    monitors = {f"monitors.{monitor.name}": monitor for monitor in cluster.monitors}
    for group in cluster.groups.values():
        monitors.update({f"groups.{group.name}.monitors.{monitor.name}": monitor for monitor in group.monitors})
        for resource in group.resources:
            for key in resource.watch.retry_settings:
                yield f"groups.{group.name}.resources.{resource.name}.watch.{key}"
    for path, monitor in monitors.items():
        yield from (f"{path}.{key}" for key in monitor.watch.retry_settings if not monitor.members)
        if not monitor.members:
            keys = MONITORS.hook(monitor.type, "FORMAT_4_KEYS") or ()
            yield from (f"{path}.{key}" for key in keys if getattr(monitor.params, key) is not None)
        if monitor.restart_scope != Monitor.restart_scope:
            yield f"{path}.recovery.restart_scope"
    text = re.sub(r"(?m)(^|\s)#.*", "", cluster.source)
    yield from re.findall(r"""\b(on_timeout|restart_scope): *["']?(?:confirm|resource)\b""", text)
    if re.search(r"(?m)\bwatch: *\{[^}]*\btries:|^( +)watch: *\n(?:\1 .*\n|\n)*\1 +tries:", text):
        yield "watch.tries"


def _format_4_keys(cluster: Cluster) -> Iterator[str]:
    if cluster.unfenced_vms is not None:
        yield "unfenced_vms"
    yield from _site_keys(cluster)
    yield from _check_keys(cluster)
    for node, levels in cluster.fence.items():
        for level in levels:
            if FENCES.trait(level.type, "HYPERVISOR"):
                yield f"fence.{node}.type: {level.type}"
    for group in cluster.groups.values():
        yield from _new_resource_keys(group, "format_4_keys")
        if group.manual_nodes:
            yield f"groups.{group.name}.manual_nodes"
        if group.replica is not None and group.replica.standbys:
            yield f"groups.{group.name}.resources.{group.replica.resource}.standbys"
        if group.pool_group:
            yield f"groups.{group.name} (zfs-replica, zpool)"
        if group.drill is not None:
            yield f"groups.{group.name}.drill"
