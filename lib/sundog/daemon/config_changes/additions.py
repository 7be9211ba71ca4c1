"""Refuses to add a resource while a host on which it may be active cannot be checked. All functions are pure.

The cluster knows nothing of a resource that is not configured. An operator may have started it on any of its nodes, or
a release may have left it running. A host that gives no answer is therefore not clear, unless it is known to be off. A
node that has never joined is left out, so that a configuration can name it in advance.
"""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.config.model import Cluster, Resource
from sundog.core.cause.state_words import describe_check_remedy
from sundog.core.lead._releases import identify_released
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.daemon.config_changes._kept_resources import list_missing
from sundog.errors import ConfigProblem
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.resource._callers.activity_checks import has_activity_check, probe_command


class Addition(NamedTuple):
    """A resource that a change adds. `hosts` are its group's `nodes`, and those on which it was released."""

    group: str
    resource: Resource
    nodes: tuple[str, ...]
    hosts: tuple[str, ...]

    @property
    def path(self) -> str:
        return f"{self.group}.{self.resource.name}"


def list_release_hosts(resource: Resource, ledger: Ledger) -> list[str]:
    """Return the nodes on which a release has left the resource running."""
    return [node for node, keys in ledger.released.items() if not set(keys).isdisjoint(identify_released(resource))]


def list_additions(old: Cluster, new: Cluster, ledger: Ledger) -> list[Addition]:
    """Return the resources that `new` adds, and that were released or that a check could find.

    A replica is left out, because each node has a copy of its own, and its first start waits for all of them.
    """
    if new.digest == ledger.config_digest:
        return []
    missing = list_missing(new, old)
    held = {key for entry in ledger.groups.values() for key in entry.exclusive_resources}
    additions = []
    for name, group in new.groups.items():
        for resource in group.resources:
            if old.digest == ledger.config_digest:
                is_new = f"{name}.{resource.name}" in missing and not _is_edited(old, name, resource)
            elif resource.holds:  # cluster.yaml was replaced here, so only the ledger knows what the cluster has
                is_new = held.isdisjoint(resource.holds)
            else:
                is_new = not ledger.groups.get(name, NEW_ENTRY).epoch
            if not is_new or (group.replica is not None and group.replica.resource == resource.name):
                continue
            release_hosts = list_release_hosts(resource, ledger)
            if release_hosts or has_activity_check(resource) or probe_command(resource):
                additions.append(Addition(name, resource, group.nodes, tuple(sorted({*group.nodes, *release_hosts}))))
    return additions


def _is_edited(old: Cluster, group: str, resource: Resource) -> bool:
    """Return whether only the keys of a resource change, of which none names a pool, an address or the like."""
    before = old.groups[group].find_resource(resource.name) if group in old.groups else None
    return before is not None and before.type == resource.type and not resource.holds


def refuse_if_absent(additions: list[Addition], ledger: Ledger) -> ConfigProblem | None:
    """Return the refusal of the change if one of the hosts has left the cluster, and is not known to be off."""
    # A stray may have left its group since the report, and come back under another name.
    with_strays = sorted({stray.node for entry in ledger.groups.values() for stray in entry.strays})
    for addition in additions:
        for node in filter(ledger.is_unchecked, (*addition.hosts, *with_strays)):
            return _refuse_unchecked(addition, node, describe_check_remedy(node))
    return None


def refuse_unless_clear(additions: list[Addition], replies: Mapping[str, Answer]) -> ConfigProblem | None:
    """Return the refusal of the change if a check has no result, or has found a copy that would run twice.

    `replies` has, by node, the reply to the operation `adoptable`. A copy on a node of its group is no reason: that
    node reports it as a stray, and _second_copies.py refuses it for a running group.
    """
    for addition in (each for each in additions if len(each.hosts) > 1):
        for node in (host for host in addition.hosts if host in replies):
            if not replies[node].get("ok"):
                return _refuse_unchecked(addition, node, describe_check_remedy(node))
            if addition.path in replies[node].get("unchecked", ()):
                remedy = msg("its check has failed or hangs there; see 'sundog check' on {node}", node=node)
                return _refuse_unchecked(addition, node, remedy)
            if addition.path in replies[node].get("active", ()) and node not in addition.nodes:
                return ConfigProblem(
                    msg("{path} is active on {node}, and would start a second time", path=addition.path, node=node),
                    msg("stop it on {node} first", node=node),
                )
    return None


def _refuse_unchecked(addition: Addition, node: str, remedy: str) -> ConfigProblem:
    text = msg(
        "{path} is not added: it may be active on {node}, which cannot be checked", path=addition.path, node=node
    )
    return ConfigProblem(text, remedy)
