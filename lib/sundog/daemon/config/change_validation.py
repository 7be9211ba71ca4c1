"""Refuses a valid configuration to which the running cluster cannot change."""

from dataclasses import replace

from sundog._interfaces.resource_type import load_type
from sundog.config import share_access, shared_pools, size_limits
from sundog.config.diff import ConfigDiff
from sundog.config.model import Cluster, DiskHolder, PassiveHolder, ZooKeeperHolder
from sundog.config.smf_values import length_problem
from sundog.core.lead import ledger_size
from sundog.core.ledger.ledger import Ledger
from sundog.core.vote import voters
from sundog.daemon.config.heartbeat_change_checks import LinkStates, check_heartbeat_change
from sundog.daemon.config.version_compatibility import (
    check_readable_by_all_nodes,
)
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.net.codec import measure_ledger


class OutdatedChange(SundogError):
    """A change is based on a configuration that is no longer active."""


def check_base_version(version: int | None, new: Cluster, ledger: Ledger) -> None:
    """Raise OutdatedChange unless `version` is the active version, or None.

    Another change can still come first. The leader detects that by the digest that this node has when it sends the
    request.
    """
    if version not in (None, ledger.config_version) and new.digest != ledger.config_digest:
        raise OutdatedChange(
            msg(
                "the change is based on configuration {version}, but {config_version} is active",
                version=version,
                config_version=ledger.config_version,
            ),
            msg(
                "'sundog rollback --list' shows what has changed; make your change again in a new 'sundog "
                "export', or overwrite the other changes with --base {config_version}",
                config_version=ledger.config_version,
            ),
            fields={"active_version": ledger.config_version},
        )


def validate_change(
    node: str, active: Cluster, new: Cluster, change: ConfigDiff, ledger: Ledger, link_states: LinkStates
) -> None:
    """Raise ConfigProblem if the running cluster cannot change to `new`, which an operator applies on `node`."""
    if new.name != active.name:
        raise ConfigProblem(
            msg("the file is for cluster {new}, and this is cluster {active}", new=new.name, active=active.name),
            msg("apply it on a node of {new}; a cluster cannot be renamed while it runs", new=new.name),
        )
    _check_members(node, active, new, ledger)
    if change.fixed:
        raise ConfigProblem(
            msg("{fixed}: cannot change while the cluster runs", fixed=", ".join(change.fixed)),
            msg("disable the coordinator on every node, which stops all groups; install the file, and enable it again"),
        )
    _check_smf_value_lengths(new, active)
    check_size_limits(new, active)
    ledger_size.check_room(new, active, ledger, measure_ledger)
    check_readable_by_all_nodes(new, ledger, active)
    share_access.require_access_lists(new, active)
    check_live_keys(new, ledger, active)
    shared_pools.check_change(active, new)
    check_heartbeat_change(active, new, change, ledger, link_states)
    _check_quorum_device_names(active, new, ledger)
    _check_moved_devices(active, new, ledger)


def _check_members(node: str, active: Cluster, new: Cluster, ledger: Ledger) -> None:
    if node not in new.nodes:
        raise ConfigProblem(
            msg("this node, {node}, is not in the new configuration", node=node), msg("apply it on a node that stays")
        )
    unknown = [
        name
        for name, member in ledger.members.items()
        if member.joined and name not in active.nodes and name not in new.nodes
    ]
    if unknown:
        # This node's configuration does not list them, so they would be removed without a check of their groups and
        # votes.
        raise ConfigProblem(
            msg(
                "{node} is a member of the cluster, but is in neither configuration: the one on this node "
                "is out of date, or was edited by hand",
                node=unknown[0],
            ),
            msg(
                "apply it on a node that has the active configuration; to remove {node}, run 'sundog node "
                "remove {node}' there",
                node=unknown[0],
            ),
        )


def _check_quorum_device_names(active: Cluster, new: Cluster, ledger: Ledger) -> None:
    for old in {**active.retired, **ledger.locations.devices, **active.holders}.values():
        new_name = next(
            (
                device.name
                for device in new.holders.values()
                if device.name != old.name and replace(device, name=old.name) == old
            ),
            None,
        )
        if new_name is not None and old.name in ledger.admitted_voters:
            raise ConfigProblem(
                msg(
                    "quorum device {new_name} is the same device as {old}, which still votes, and a device can "
                    "have only one name",
                    new_name=new_name,
                    old=old.name,
                ),
                msg(
                    "keep the name {old}; or first apply a configuration without it, and add {new_name} when "
                    "'sundog quorum status' no longer shows {old}",
                    old=old.name,
                    new_name=new_name,
                ),
            )


def _check_moved_devices(active: Cluster, new: Cluster, ledger: Ledger) -> None:
    """Refuse another location for a device whose vote is needed. Another store would have no vote there."""
    joined = [name for name, member in ledger.members.items() if member.joined and name in new.nodes]
    old = {**ledger.locations.devices, **active.holders}
    moved = [name for name, device in new.holders.items() if _is_moved(old.get(name, device), device, joined)]
    absent = [name for name in active.nodes if name not in joined]
    is_voting = not ledger.voter_names.isdisjoint(moved)
    if is_voting and not voters.can_reach_quorum(voters.active_sets(ledger, {}), (*moved, *absent)):
        raise ConfigProblem(
            msg("quorum device {name} cannot change its location while quorum depends on its vote", name=moved[0]),
            msg("add the new device under another name, or first bring back the nodes that are down"),
        )


def _is_moved(old: PassiveHolder, new: PassiveHolder, nodes: list[str]) -> bool:
    if isinstance(old, DiskHolder) and isinstance(new, DiskHolder):
        return any(old.on(node) not in ("", new.on(node)) for node in nodes)
    # An ensemble keeps its data when its servers or credentials change.
    return old != new and not isinstance(old, ZooKeeperHolder)


def check_size_limits(new: Cluster, old: Cluster) -> None:
    """Enforce the size limits that `parse` cannot apply, because they depend on the running cluster."""
    after, before = (size_limits.all_texts(config.source, config.files) for config in (new, old))
    size_limits.require_total_fits(after, before)


def _check_smf_value_lengths(new: Cluster, old: Cluster) -> None:
    """Refuse a new or changed resource with a value that is too long for SMF.

    `parse` only warns of such a value, because the active configuration may have one.
    """
    for group in new.groups.values():
        before = old.groups[group.name].resources if group.name in old.groups else ()
        for resource in group.resources:
            keys = () if resource in before else type(resource.params).__annotations__
            for key in keys:
                problem = length_problem(
                    f"groups.{group.name}.resources.{resource.name}.{key}", getattr(resource.params, key)
                )
                if problem is not None:
                    raise ConfigProblem(*problem)


def check_live_keys(new: Cluster, ledger: Ledger, active: Cluster) -> None:
    """Raise ConfigProblem if a change of a live key depends on something that the owner has not recorded."""
    for name in active.groups.keys() & new.groups.keys():
        after = {resource.name: resource for resource in new.groups[name].resources}
        known = ledger.groups[name].identities if name in ledger.groups else {}
        for old in active.groups[name].resources:
            changed = after.get(old.name, old)
            if changed.type != old.type or not hasattr(old.params, "live_keys"):
                continue
            keys = [key for key in old.params.live_keys() if getattr(old.params, key) != getattr(changed.params, key)]
            path = f"groups.{name}.resources.{old.name}"
            problem = load_type(old.type).check_live_change(old.params, changed.params, known) if keys else None
            if problem is not None:
                raise ConfigProblem(msg("{key}: {error}", key=path, error=problem.what), problem.remedy)
