"""Validates the resources of type zfs-replica, and builds each group's `ReplicaSpec`.

The keys in `SETTINGS`, and the nested key `standbys`, say how the dataset is copied, not what runs. Like `watch`, they
are kept apart from the resource's parameters, so that they can change while the group is online.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from sundog._cautions import interrupting_users
from sundog.config import shared_pools
from sundog.config.fields import TablePath, quoted
from sundog.config.model import (
    LEDGER_ROOM_GROUPS,
    MAX_REPLICA_NODES,
    MAX_REPLICATED_GROUPS,
    REPLICATED_GROUP_WEIGHT,
    Group,
    ReplicaSpec,
    Timing,
)
from sundog.config.nested_share_warnings import SharedPath, find_shared_dataset, shared_paths
from sundog.config.replica_fields import ReplicatedDataset
from sundog.config.replica_routes import DEFAULT_EVERY_S as DEFAULT_EVERY_S
from sundog.config.replica_routes import RouteResolver
from sundog.config.schema_shapes import LocatedValue, ParsedSection, ProblemCollector, closest_match
from sundog.config.sections import ping_tie_breaker, single_mode, sites
from sundog.config.topology_checks import Topology
from sundog.config.validation_errors import ERROR, WARNING, SourcePosition
from sundog.messages import msg

SETTINGS = ("every", "max_loss", "link", "limit")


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


def build(group: str, spec: ParsedSection) -> ReplicaSpec | None:
    replica = next(_replicas_of(group, spec), None)
    if replica is None:
        return None
    keys = replica.keys
    return ReplicaSpec(
        replica.resource,
        str(replica.dataset),
        replica.every_s,
        keys.value("max_loss").seconds if "max_loss" in keys else 0.0,
        str(keys.value("link", "")),
        keys.value("limit").bytes if "limit" in keys else 0,
    )


def with_routes(group: Group, top: ParsedSection) -> Group:
    """Return the group with the settings of single standbys. A node that has left the group may still be its source."""
    spec = group.replica
    if spec is None:
        return group
    section = top.record("groups").record(group.name)
    keys = section.record("resources").record(spec.resource)
    resolver = RouteResolver(top, section, keys)
    pairs = [(source, node) for source in ("", *top.record("nodes")) for node in group.nodes if node != source]
    routes = {pair: resolver.resolve(*pair) for pair in pairs}
    own_pairs = [(source, node) for source, node in pairs if source in group.nodes]
    lacks_max_loss = any(resolver.find("max_loss", *pair) is None for pair in own_pairs)
    if ping_tie_breaker.is_configured(top.record("quorum")):
        # A stored configuration may still have a bound, which ping targets cannot guarantee.
        lacks_max_loss = lacks_max_loss or any(routes[pair].max_loss_s for pair in own_pairs)
        routes = {pair: replace(route, max_loss_s=0.0) for pair, route in routes.items()}
        spec = replace(spec, max_loss_s=0.0)
    routes = {pair: route for pair, route in routes.items() if route != spec.default_route}
    spec = replace(spec, standbys=tuple(keys.record("standbys")), routes=routes, lacks_max_loss=lacks_max_loss)
    return replace(group, replica=spec)


def check(top: ParsedSection, topology: Topology, timing: Timing, report: ProblemCollector) -> None:
    replicas = [replica for group, spec in top.record("groups").records() for replica in _replicas_of(group, spec)]
    for name, spec in top.record("groups").records():
        if "drill" in spec and not any(replica.group == name for replica in replicas):
            report.say(
                spec["drill"].key,
                msg("group {group} has no resource of type zfs-replica", group=name),
                msg("remove 'drill', because a drill needs a standby's copy"),
            )
    if single_mode.is_single_mode(top):
        for replica in replicas:
            report.say(
                replica.mark,
                msg("{replica} has no standby to replicate to in single mode", replica=replica.name),
                msg("use the resource type dataset, or remove 'mode: single'"),
            )
        return
    if len(replicas) > MAX_REPLICATED_GROUPS:
        report.say(
            replicas[MAX_REPLICATED_GROUPS].mark,
            msg(
                "the cluster has {count} replicated datasets; the limit is {max_replicated_groups}",
                count=len(replicas),
                max_replicated_groups=MAX_REPLICATED_GROUPS,
            ),
            msg("put several services on one dataset"),
        )
        return
    most_groups = LEDGER_ROOM_GROUPS - (REPLICATED_GROUP_WEIGHT - 1) * len(replicas)
    if replicas and len(list(top.record("groups").records())) > most_groups:
        report.say(
            replicas[-1].mark,
            msg(
                "a cluster with {count} replicated datasets has room for at most {most_groups} groups",
                count=len(replicas),
                most_groups=most_groups,
            ),
            msg("put several services into one group"),
        )
        return
    for position, replica in enumerate(replicas):
        _check_against_earlier(replica, replicas[:position], report)
        _check_other_storage(top, replica, report)
        _check_nodes(top, replica, report)
        _check_standby_names(top, replica, report)
        resolver = RouteResolver(top, top.record("groups").record(replica.group), replica.keys)
        _check_links(top, topology, replica, resolver, report)
        _check_max_loss(top, timing, replica, resolver, report)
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
                msg(
                    "dataset {dataset} of {replica} and {other_dataset} of {other} on line {line} are nested, but "
                    "a dataset is replicated with everything below it",
                    dataset=replica.dataset,
                    replica=replica.name,
                    other_dataset=other.dataset,
                    other=other.name,
                    line=other.mark.line,
                ),
                interrupting_users(msg("keep only the upper one, or rename one of them with 'zfs rename'")),
            )
        elif other.group == replica.group:
            report.say(
                replica.mark,
                msg(
                    "group {group} has two replicas, {first} and {second}, whose data would be from different "
                    "instants after a failover",
                    group=replica.group,
                    first=other.resource,
                    second=replica.resource,
                ),
                msg("put both datasets below one parent, and replicate that"),
            )


def _check_other_storage(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    """Check a pool that moves between hosts under the replica, and that no other group uses a part of the dataset."""
    dataset = replica.dataset
    for group, spec in top.record("groups").records():
        for resource, keys in spec.record("resources").records():
            pool, other = keys.value("pool"), keys.value("dataset")
            if getattr(pool, "exclusive", "") and pool == dataset.pool:
                shared_pools.check(top.record("groups"), replica.group, group, pool, replica.mark, report)
            if not getattr(other, "exclusive", "") or is_replica(keys) or other == dataset:
                continue
            if dataset.startswith(f"{other}/") or (dataset.contains(other) and group != replica.group):
                report.say(
                    keys["dataset"].mark,
                    msg(
                        "dataset {other} of {group}.{resource} overlaps the replicated dataset {dataset} of {replica}",
                        other=other,
                        group=group,
                        resource=resource,
                        dataset=dataset,
                        replica=replica.name,
                    ),
                    msg("use a dataset below {dataset}, in group {group}", dataset=dataset, group=replica.group),
                )


def _group_nodes(top: ParsedSection, replica: ConfiguredReplica) -> list[str]:
    listed = top.record("groups").record(replica.group).value("nodes", ())
    return [node for node in dict.fromkeys(str(found.value) for found in listed) if node in top.record("nodes")]


def _check_nodes(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    count = len(_group_nodes(top, replica))
    if count > MAX_REPLICA_NODES:
        report.say(
            replica.mark,
            msg(
                "{replica} would be copied to {count} nodes; the limit is {max_replica_nodes}",
                replica=replica.name,
                count=count,
                max_replica_nodes=MAX_REPLICA_NODES,
            ),
            msg("list fewer nodes in groups.{group}.nodes", group=replica.group),
        )


def _check_standby_names(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    site_of = sites.node_sites(top)
    nodes = _group_nodes(top, replica)
    choices = list(dict.fromkeys(filter(None, (*nodes, *map(site_of.get, nodes)))))
    for name, mark in replica.keys.record("standbys").names.items():
        if name not in choices:
            report.say(
                mark,
                msg(
                    "standbys of {replica} names {name}, which is neither a node nor a site of the group",
                    replica=replica.name,
                    name=name,
                ),
                msg("choose one of {choices}, or remove the key", choices=", ".join(choices)),
                WARNING if name in (*top.record("nodes").names, *site_of.values()) else ERROR,
            )


def _list_pairs(top: ParsedSection, replica: ConfiguredReplica) -> list[tuple[str, str]]:
    """Return each source with each of its standbys. A group's only node is paired with itself."""
    nodes = _group_nodes(top, replica)
    return [(source, node) for source in nodes for node in nodes if node != source or len(nodes) == 1]


def _check_links(
    top: ParsedSection,
    topology: Topology,
    replica: ConfiguredReplica,
    resolver: RouteResolver,
    report: ProblemCollector,
) -> None:
    if not topology.is_complete:
        return
    sections = [replica.keys, *(entry for _, entry in replica.keys.record("standbys").records())]
    for found in (section["link"] for section in sections if "link" in section):
        users = (node for pair in _list_pairs(top, replica) if resolver.find("link", *pair) is found for node in pair)
        _check_link(top, topology, replica, found, list(dict.fromkeys(users)), report)


def _check_link(
    top: ParsedSection,
    topology: Topology,
    replica: ConfiguredReplica,
    found: LocatedValue,
    nodes: list[str],
    report: ProblemCollector,
) -> None:
    link, mark, _ = found
    networks = list(dict.fromkeys(net.name for net in topology.nets))
    choices = msg("choose one of {networks}, or remove the key", networks=", ".join(networks))
    if link in networks:
        for node in nodes:
            if (node, link) not in topology.node_addresses:
                report.say(
                    mark,
                    msg(
                        "nodes.{node}.addresses lists no address in network {link}, so {replica} cannot "
                        "be copied to that node",
                        node=node,
                        link=link,
                        replica=replica.name,
                    ),
                    msg("give {node} an address there, or choose another link", node=node)
                    if len(nodes) < 3
                    else msg("give {node} an address there, or a link of its own under 'standbys'", node=node),
                )
    elif link in top.record("links").names:
        report.say(
            mark,
            msg(
                "link {link} is not a network, so it cannot carry the data of {replica}",
                link=link,
                replica=replica.name,
            ),
            choices,
        )
    else:
        near = closest_match(link, networks)
        report.say(
            mark,
            msg("{replica} names link {link}, which does not exist", replica=replica.name, link=quoted(link)),
            (msg("did you mean '{near}'? ", near=near) if near else "") + choices,
        )


def _check_max_loss(
    top: ParsedSection, timing: Timing, replica: ConfiguredReplica, resolver: RouteResolver, report: ProblemCollector
) -> None:
    routes = {pair: resolver.resolve(*pair) for pair in (("", ""), *_list_pairs(top, replica))}
    reported = []
    for pair, route in routes.items():
        max_loss = resolver.find("max_loss", *pair)
        least_s = timing.smallest_max_loss_s(route.every_s)
        if max_loss is None or max_loss in reported or not 0 < route.max_loss_s < least_s:
            continue
        reported.append(max_loss)
        remedy = msg(
            "write at least {least_s:g}s, or shorten every or timing.timeout; with 0s, only an operator "
            "may accept a loss",
            least_s=least_s,
        )
        if route.every_s > replica.every_s and max_loss is replica.keys.get("max_loss"):
            remedy = msg(
                "add a max_loss of at least {least_s:g}s beside that 'every' under 'standbys'", least_s=least_s
            )
        report.say(
            max_loss.mark,
            msg(
                "{replica} cannot meet max_loss {max_loss}: a write waits up to {every_s:g} s for its round, and "
                "an owner that is cut off can write for {timeout_s:g} s more (timing.timeout)",
                replica=replica.name,
                max_loss=max_loss.value,
                every_s=route.every_s,
                timeout_s=timing.timeout_s,
            ),
            remedy,
        )
    if any(route.max_loss_s for route in routes.values()) and ping_tie_breaker.is_configured(top.record("quorum")):
        report.refuse(
            replica.mark,
            msg(
                "max_loss of {replica} is not guaranteed with 'arbiter: ping': a standby cannot know for how long "
                "the owner has continued alone",
                replica=replica.name,
            ),
            msg("use a quorum disk or a witness instead; or, if the group should wait, write 'max_loss: 0s'"),
        )


def _warn_of_nfs_shares(top: ParsedSection, replica: ConfiguredReplica, report: ProblemCollector) -> None:
    """An NFS file handle contains the ID of its file system, and `zfs receive` gives each copy a new ID."""
    groups = top.record("groups")
    shares = [share for share in shared_paths(groups) if share.group == replica.group and share.protocol == "nfs"]
    for resource, keys in groups.record(replica.group).record("resources").records():
        dataset = find_shared_dataset(keys)
        if dataset and (replica.dataset.contains(dataset) or replica.dataset.startswith(f"{dataset}/")):
            shares.append(SharedPath(replica.group, resource, "nfs", TablePath(dataset), keys["dataset"].mark))
    for share in shares:
        report.say(
            share.mark,
            msg(
                "if {share} is on the replica {dataset}, NFS clients get stale file handles after each "
                "switchover or failover, and must mount it again",
                share=share,
                dataset=replica.dataset,
            ),
            msg("use a pool on shared disks for clients that must continue"),
            WARNING,
        )
