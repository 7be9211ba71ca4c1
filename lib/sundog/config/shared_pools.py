"""Validates replicas on a pool that a zpool resource moves between some of their nodes, and links the two groups.

The pool has a group of its own, because it stays imported to receive rounds while the replicated group runs elsewhere.
"""

import json
from collections.abc import Mapping
from dataclasses import replace

from sundog.config.model import Cluster, Group
from sundog.config.replica_fields import ReplicatedDataset
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import SourcePosition
from sundog.errors import ConfigProblem
from sundog.messages import msg


def link_groups(groups: Mapping[str, Group]) -> dict[str, Group]:
    """Return the groups with `pool_group`, `pool_nodes` and `pool_users`. A pool inherits its users' priority."""
    linked = dict(groups)
    replicas = {name: group.replica for name, group in groups.items() if group.replica is not None}
    owners = {pool: name for name, group in groups.items() for pool in group.pools} if replicas else {}
    for name, replica in replicas.items():
        owner = owners.get(replica.dataset.partition("/")[0])
        if owner is not None:
            pool = linked[owner]
            rules = replace(pool.rules, priority=max(pool.rules.priority, groups[name].rules.priority))
            linked[owner] = replace(pool, pool_users=tuple(sorted({*pool.pool_users, name})), rules=rules)
            linked[name] = replace(linked[name], pool_group=owner, pool_nodes=pool.nodes)
    return linked


def has_own_pool(cluster: Cluster, pool_group: Group, node: str) -> bool:
    """Return whether the node keeps a copy on a local pool with the same name as the group's shared one."""
    return node not in pool_group.nodes and any(node in cluster.groups[name].nodes for name in pool_group.pool_users)


def check_change(old: Cluster, new: Cluster) -> None:
    """Raise ConfigProblem if a node would take a shared pool for its own, and so import it without a permit."""
    shared = {pool: group.nodes for group in old.groups.values() if group.pool_users for pool in group.pools}
    for group in new.groups.values():
        pool = group.replica.dataset.partition("/")[0] if group.replica else ""
        sharing = [node for node in group.nodes if node in shared.get(pool, ())]
        local = [node for node in sharing if node not in group.pool_nodes]
        if local and (group.pool_group or len(sharing) > 1):
            raise ConfigProblem(
                msg(
                    "{node} would import the shared pool {pool} as its own, for the replica of group {group}",
                    node=local[-1],
                    pool=pool,
                    group=group.name,
                ),
                msg(
                    "remove {node} from groups.{group}.nodes until it has a local pool instead",
                    node=local[-1],
                    group=group.name,
                ),
            )


def check(
    groups: ParsedSection, user: str, owner: str, pool: str, mark: SourcePosition, report: ProblemCollector
) -> None:
    """Check the group `user`, whose replica at `mark` is on the pool of the group `owner`."""
    nodes = _list_names(groups.record(user), "nodes")
    pool_nodes = _list_names(groups.record(owner), "nodes")
    resources = groups.record(owner).record("resources").records()
    if any(isinstance(keys.value("dataset"), ReplicatedDataset) for _, keys in resources):
        report.say(
            mark,
            msg(
                "pool {pool} must stay imported to receive the replica while group {pool_group} runs on another copy",
                pool=pool,
                pool_group=owner,
            ),
            msg(
                "move the zpool resource to a group of its own, on the nodes that share its disks: {example}",
                example=_write_example(nodes[:2], pool),
            ),
        )
    elif not set(pool_nodes) <= set(nodes):
        missing = ", ".join(node for node in pool_nodes if node not in nodes)
        report.say(
            mark,
            msg(
                "group {pool_group} can move pool {pool} to {missing}, where group {group} cannot follow",
                pool_group=owner,
                pool=pool,
                missing=missing,
                group=user,
            ),
            msg("add {missing} to groups.{group}.nodes", missing=missing, group=user),
        )
    elif set(pool_nodes) == set(nodes):
        report.say(
            mark,
            msg("all nodes of group {group} share pool {pool}, so its replica has no standby", group=user, pool=pool),
            msg(
                "in groups.{pool_group}.nodes, list only the nodes that share the disks; a standby needs a local "
                "pool {pool}",
                pool_group=owner,
                pool=pool,
            ),
        )
    elif groups.record(user).value("failback", "manual") != "manual" and (
        [node for node in nodes if node in pool_nodes] != pool_nodes
    ):
        report.say(
            mark,
            msg(
                "group {group} fails back, and prefers other nodes than group {pool_group}, which has its pool",
                group=user,
                pool_group=owner,
            ),
            msg("list their common nodes in the same order"),
        )
    else:
        _check_relations(groups, user, owner, report)


def _check_relations(groups: ParsedSection, user: str, owner: str, report: ProblemCollector) -> None:
    for name, spec in groups.records():
        for key in ("together", "after", "apart"):
            for other, mark, _ in spec.value(key, ()):
                if {name, other} == {user, owner} or (key == "together" and owner in (name, other)):
                    report.say(
                        mark,
                        msg(
                            "group {pool_group} has the pool of group {group}, so this '{key}' rule cannot hold",
                            pool_group=owner,
                            group=user,
                            key=key,
                        ),
                        msg(
                            "remove it: on the pool's nodes, {group} starts after {pool_group} and moves with it",
                            group=user,
                            pool_group=owner,
                        ),
                    )


def _list_names(spec: ParsedSection, key: str) -> list[str]:
    return [str(found.value) for found in spec.value(key, ())]


def _write_example(nodes: list[str], pool: str) -> str:
    group = {"nodes": nodes, "resources": {"pool": {"type": "zpool", "pool": pool}}}
    return json.dumps({"storage": group})[1:-1].replace('"', "")
