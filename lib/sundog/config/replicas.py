"""Validates the resources of type zfs-replica, and builds each group's `ReplicaSpec`.

The keys in `SETTINGS` say how the dataset is copied, not what runs. Like `watch`, they are kept apart from the
resource's parameters, so that they can change while the group is online.
"""

from typing import Iterator, NamedTuple, Optional

from sundog.config.fields import quoted
from sundog.config.model import (
    LEDGER_ROOM_GROUPS,
    MAX_REPLICA_NODES,
    MAX_REPLICATED_GROUPS,
    REPLICATED_GROUP_WEIGHT,
    ReplicaSpec,
    Timing,
)
from sundog.config.nested_share_warnings import shared_paths
from sundog.config.replica_fields import ReplicatedDataset
from sundog.config.schema_shapes import ParsedSection, ProblemCollector, closest_match
from sundog.config.sections import ping_tie_breaker, single_mode
from sundog.config.topology_checks import Topology
from sundog.config.validation_errors import WARNING, SourcePosition

SETTINGS = ("every", "max_loss", "link", "limit")
DEFAULT_EVERY_S = 1.0


class ConfiguredReplica(NamedTuple):
    group: str
    resource: str
    keys: ParsedSection

    @property
    def name(self) -> str:
        return f"{self.group}.{self.resource}"

    @property
    def dataset(self) -> ReplicatedDataset:
        return ReplicatedDataset(self.keys.value("dataset"))

    @property
    def mark(self) -> SourcePosition:
        return self.keys["dataset"].mark

    @property
    def every_s(self) -> float:
        return float(self.keys.value("every").seconds) if "every" in self.keys else DEFAULT_EVERY_S


def is_replica(resource: ParsedSection) -> bool:
    return isinstance(resource.value("dataset"), ReplicatedDataset)


def _replicas_of(group: str, spec: ParsedSection) -> Iterator[ConfiguredReplica]:
    for resource, keys in spec.record("resources").records():
        if is_replica(keys):
            yield ConfiguredReplica(group, resource, keys)


def default_max_loss_s(every_s: float, timing: Timing) -> float:
    """Return a `max_loss` that allows a round to be late by one interval."""
    return timing.smallest_max_loss_s(every_s) + every_s


def build(group: str, spec: ParsedSection, timing: Timing) -> Optional[ReplicaSpec]:
    replica = next(_replicas_of(group, spec), None)
    if replica is None:
        return None
    keys = replica.keys
    return ReplicaSpec(
        replica.resource,
        str(replica.dataset),
        replica.every_s,
        keys.value("max_loss").seconds if "max_loss" in keys else default_max_loss_s(replica.every_s, timing),
        str(keys.value("link", "")),
        keys.value("limit").bytes if "limit" in keys else 0,
    )


def check(top: ParsedSection, topology: Topology, timing: Timing, report: ProblemCollector) -> None:
    replicas = [replica for group, spec in top.record("groups").records() for replica in _replicas_of(group, spec)]
    for name, spec in top.record("groups").records():
        if "drill" in spec and not any(replica.group == name for replica in replicas):
            report.say(
                spec["drill"].key,
                f"group {name} has no resource of type zfs-replica",
                "remove 'drill', because a drill needs a standby's copy",
            )
    if single_mode.is_single_mode(top):
        for replica in replicas:
            report.say(
                replica.mark,
                f"{replica.name} has no standby to replicate to in single mode",
                "use the resource type dataset, or remove 'mode: single'",
            )
        return
    if len(replicas) > MAX_REPLICATED_GROUPS:
        report.say(
            replicas[MAX_REPLICATED_GROUPS].mark,
            f"the cluster has {len(replicas)} replicated datasets; the limit is {MAX_REPLICATED_GROUPS}",
            "put several services on one dataset",
        )
        return
    most_groups = LEDGER_ROOM_GROUPS - (REPLICATED_GROUP_WEIGHT - 1) * len(replicas)
    if replicas and len(list(top.record("groups").records())) > most_groups:
        report.say(
            replicas[-1].mark,
            f"a cluster with {len(replicas)} replicated datasets has room for at most {most_groups} groups",
            "put several services into one group",
        )
        return
    for position, replica in enumerate(replicas):
        _check_against_earlier(replica, replicas[:position], report)
        _check_other_storage(top, replica, report)
        _check_nodes(top, replica, report)
        _check_link(top, topology, replica, report)
        _check_max_loss(top, timing, replica, report)
        _warn_of_nfs_shares(top, replica, report)


def _check_against_earlier(
    replica: ConfiguredReplica, earlier: list[ConfiguredReplica], report: ProblemCollector
) -> None:
    """Check that a group has one replica, and that no tree contains another. Equal datasets are reported elsewhere."""
    for other in earlier:
        if other.dataset == replica.dataset:
            continue
        if other.dataset.contains(replica.dataset) or replica.dataset.contains(other.dataset):
            report.say(
                replica.mark,
                f"dataset {replica.dataset} of {replica.name} and {other.dataset} of {other.name} on line "
                f"{other.mark.line} are nested, but a dataset is replicated with everything below it",
                "keep only the upper one, or rename one of them with 'zfs rename'",
            )
        elif other.group == replica.group:
            report.say(
                replica.mark,
                f"group {replica.group} has two replicas, {other.resource} and {replica.resource}, whose data would "
                "be from different instants after a failover",
                "put both datasets below one parent, and replicate that",
            )


def _check_other_storage(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    """Check that the replica is not on storage that moves between hosts, and that no other group uses a part of it."""
    dataset = replica.dataset
    for group, spec in top.record("groups").records():
        for resource, keys in spec.record("resources").records():
            pool, other = keys.value("pool"), keys.value("dataset")
            if getattr(pool, "exclusive", "") and pool == dataset.pool:
                report.say(
                    replica.mark,
                    f"{replica.name} is on pool {pool}, which {group}.{resource} moves between hosts, but a replica "
                    "needs a local pool on each host",
                    "remove one of the two resources",
                )
            if not getattr(other, "exclusive", "") or is_replica(keys) or other == dataset:
                continue
            if dataset.startswith(f"{other}/") or (dataset.contains(other) and group != replica.group):
                report.say(
                    keys["dataset"].mark,
                    f"dataset {other} of {group}.{resource} overlaps the replicated dataset {dataset} of "
                    f"{replica.name}",
                    f"use a dataset below {dataset}, in group {replica.group}",
                )


def _group_nodes(top: ParsedSection, replica: ConfiguredReplica) -> list[str]:
    listed = top.record("groups").record(replica.group).value("nodes", ())
    return [node for node in dict.fromkeys(str(found.value) for found in listed) if node in top.record("nodes")]


def _check_nodes(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    count = len(_group_nodes(top, replica))
    if count > MAX_REPLICA_NODES:
        report.say(
            replica.mark,
            f"{replica.name} would be copied to {count} nodes; the limit is {MAX_REPLICA_NODES}",
            f"list fewer nodes in groups.{replica.group}.nodes",
        )


def _check_link(top: ParsedSection, topology: Topology, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    if "link" not in replica.keys or not topology.is_complete:
        return
    link, mark, _ = replica.keys["link"]
    networks = list(dict.fromkeys(net.name for net in topology.nets))
    choices = f"choose one of {', '.join(networks)}, or remove the key"
    if link in networks:
        for node in _group_nodes(top, replica):
            if (node, link) not in topology.node_addresses:
                report.say(
                    mark,
                    f"node {node} has no address in network {link}, so {replica.name} cannot be copied to it",
                    f"give {node} an address there, or choose another link",
                )
    elif link in top.record("links").names:
        report.say(mark, f"link {link} is not a network, so it cannot carry the data of {replica.name}", choices)
    else:
        near = closest_match(link, networks)
        report.say(
            mark,
            f"{replica.name} names link {quoted(link)}, which does not exist",
            (f"did you mean '{near}'? " if near else "") + choices,
        )


def _check_max_loss(top: ParsedSection, timing: Timing, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    max_loss = replica.keys.value("max_loss")
    if max_loss is not None and max_loss.seconds == 0:
        return
    least_s = timing.smallest_max_loss_s(replica.every_s)
    if max_loss is not None and max_loss.seconds < least_s:
        report.say(
            replica.keys["max_loss"].mark,
            f"{replica.name} cannot meet max_loss {max_loss}: a write waits up to {replica.every_s:g} s for its round, "
            f"and an owner that is cut off can write for {timing.timeout_s:g} s more (timing.timeout)",
            f"write at least {least_s:g}s, or shorten every or timing.timeout; with 0s, only an operator may accept a "
            "loss",
        )
    if ping_tie_breaker.is_configured(top.record("quorum")):
        report.say(
            replica.mark,
            f"max_loss of {replica.name} is not guaranteed with 'arbiter: ping': in a split brain both nodes write to "
            "their own copies",
            "use a witness under quorum.holders",
            WARNING,
        )


def _warn_of_nfs_shares(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    """An NFS file handle contains the ID of its file system, and `zfs receive` gives each copy a new ID."""
    for share in shared_paths(top.record("groups")):
        if share.group == replica.group and share.protocol == "nfs":
            report.say(
                share.mark,
                f"if {share} is on the replica {replica.dataset}, NFS clients get stale file handles after each "
                "switchover or failover, and must mount it again",
                "use a pool on shared disks for clients that must continue",
                WARNING,
            )
