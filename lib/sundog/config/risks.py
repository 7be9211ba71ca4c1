"""Finds the risks that only the user can accept, and that cluster.yaml does not accept yet.

Sundog takes no such risk by itself: where it would have to, it waits for an operator. The user must learn that before
the failure, so each risk makes the health `degraded` (health/assessment.py), and is listed when a file is validated
(config/load.py). Both name the one line of cluster.yaml that accepts it.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from sundog.config import lease_doubts
from sundog.config.fault_tolerance import join_with_conjunction, voters
from sundog.config.model import Cluster
from sundog.config.replica_routes import suggest_max_loss
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import RISK
from sundog.messages import msg


class HostFacts(NamedTuple):
    """The facts about the nodes' hosts that the configuration does not show."""

    mirrored_pools: frozenset[str] = frozenset()
    traits: Mapping[str, tuple[str, ...]] = {}  # by node, as in config/lease_doubts.py

    def with_trait(self, trait: str, nodes: Iterable[str]) -> "HostFacts":
        return self._replace(traits={**self.traits, **{node: (*self.traits.get(node, ()), trait) for node in nodes}})


NO_HOST_FACTS = HostFacts()


class UnacceptedRisk(NamedTuple):
    """One risk. `code` is its problem code in health, and `name` names its subject, which the code's kind describes."""

    code: str
    name: str
    message: str  # what can happen, and what Sundog does until the user has chosen
    section: tuple[str, ...]  # the keys that lead to the mapping in which `line` belongs; empty for the top level
    line: str  # the line that accepts the risk, such as "unfenced_vms: accept"; "" if it cannot be accepted
    alternative: str  # how to remove the risk instead; "" if there is no way
    group: str | None = None
    is_refused: bool = False  # only a configuration that is already active may have it

    @property
    def text(self) -> str:
        return msg("{message}; {remedy}", message=self.message, remedy=self.remedy)

    @property
    def remedy(self) -> str:
        if not self.line:
            return self.alternative
        if self.section:
            acceptance = msg(
                "to accept the risk, write '{line}' under {section} in cluster.yaml",
                line=self.line,
                section=".".join(self.section),
            )
        else:
            acceptance = msg("to accept the risk, write '{line}' at the top level of cluster.yaml", line=self.line)
        if not self.alternative:
            return acceptance
        return msg("{alternative}; or, {acceptance}", alternative=self.alternative, acceptance=acceptance)


def find_unaccepted_risks(cluster: Cluster, hosts: HostFacts) -> list[UnacceptedRisk]:
    return [
        *_find_replicas_without_max_loss(cluster),
        *_find_mirrors_without_choice(cluster, hosts),
        *find_missing_tie_breaker(cluster),
        *_find_unfenced_owners(cluster, hosts),
    ]


def report_unaccepted_risks(top: ParsedSection, cluster: Cluster, hosts: HostFacts, report: ProblemCollector) -> None:
    """Report each risk at the mapping of the file in which its line belongs."""
    for risk in find_unaccepted_risks(cluster, hosts):
        section = top
        for key in risk.section:
            section = section.record(key)
        if risk.is_refused:
            report.refuse(section.mark, risk.message, risk.remedy)
        else:
            report.say(section.mark, risk.message, risk.remedy, RISK)


def find_missing_tie_breaker(cluster: Cluster) -> Iterator[UnacceptedRisk]:
    all_voters = voters(cluster)
    has_spare_vote = len(all_voters) > 2 or any(voter.kind == "zookeeper" for voter in all_voters)
    if len(cluster.nodes) < 2 or has_spare_vote or cluster.no_tie_breaker == "accept":
        return
    yield UnacceptedRisk(
        "no-tie-breaker",
        cluster.name,
        msg(
            "the cluster has no tie-breaker: if {voters} fails, it has no quorum and every group stops",
            voters=join_with_conjunction(list(map(str, all_voters)), "or"),
        ),
        (),
        "no_tie_breaker: accept",
        msg("add a quorum disk or a witness with 'sundog quorum add', or another voting node"),
    )


def _find_unfenced_owners(cluster: Cluster, hosts: HostFacts) -> Iterator[UnacceptedRisk]:
    """Yield a risk for each doubt about the lease of a node whose fencing is not required."""
    doubted: dict[str, set[str]] = {}
    for group in cluster.groups.values():
        for node in group.nodes:
            if not lease_doubts.is_fencing_required(cluster, node):
                for doubt in lease_doubts.list_lease_doubts(cluster, group, node, hosts.traits.get(node, ())):
                    doubted.setdefault(doubt, set()).add(node)
    if nodes := sorted(doubted.get(lease_doubts.SPLIT, ())):
        yield UnacceptedRisk(
            "ping-unfenced",
            cluster.name,
            _describe_wait(msg("with ping targets, both nodes could write a group's data after a split"), nodes),
            (),
            "",
            msg("use a quorum disk or a witness instead; or {fencing}", fencing=_advise_fencing(cluster, nodes)),
            is_refused=True,
        )
    if (nodes := sorted(doubted.get(lease_doubts.PAUSE, ()))) and cluster.unfenced_vms != "wait":
        yield UnacceptedRisk(
            "vm-unfenced",
            cluster.name,
            _describe_wait(msg("a paused virtual machine could corrupt shared storage after a failover"), nodes),
            (),
            "unfenced_vms: accept",
            msg("give each a fence device and require fencing, or keep the wait with 'unfenced_vms: wait'"),
        )
    if nodes := sorted(doubted.get(lease_doubts.PANIC, ())):
        yield UnacceptedRisk(
            "ufs-unfenced",
            cluster.name,
            _describe_wait(msg("a Solaris host that panics could flush shared UFS after a failover"), nodes),
            (),
            "",
            msg("use a ZFS pool instead; or {fencing}", fencing=_advise_fencing(cluster, nodes)),
        )


def _describe_wait(danger: str, nodes: list[str]) -> str:
    return msg(
        "{danger}, so a failover from {nodes} waits until that node is confirmed off",
        danger=danger,
        nodes=join_with_conjunction(nodes, "or"),
    )


def _advise_fencing(cluster: Cluster, nodes: list[str]) -> str:
    if cluster.recovery.fencing != "required":
        return msg("write 'fencing: required' under recovery, and give each node a fence device")
    return msg(
        "give each node a fence device, or keep the wait with {lines} under fence",
        lines=join_with_conjunction([f"'{node}: [{{type: manual}}]'" for node in nodes]),
    )


def _find_mirrors_without_choice(cluster: Cluster, hosts: HostFacts) -> Iterator[UnacceptedRisk]:
    resources = ((name, resource) for name, group in cluster.groups.items() for resource in group.resources)
    for group, resource in resources if hosts.mirrored_pools else ():
        pools = hosts.mirrored_pools.intersection(resource.exclusive_names("pool"))
        for pool in () if resource.lost_half else sorted(pools):
            yield UnacceptedRisk(
                "lost-half-unset",
                pool,
                msg(
                    "group {group} does not start by itself if a half of a mirror of pool {pool} vanishes together "
                    "with the owner: the other half may lack the last writes",
                    group=group,
                    pool=pool,
                ),
                ("groups", group, "resources", resource.name),
                "lost_half: accept",
                msg("if the group should wait for that half or an operator, write 'lost_half: wait'"),
                group,
            )


def _find_replicas_without_max_loss(cluster: Cluster) -> Iterator[UnacceptedRisk]:
    for name, group in cluster.groups.items():
        spec = group.replica
        if spec is None or not spec.lacks_max_loss:
            continue
        if cluster.arbiter is not None:
            yield UnacceptedRisk(
                "max-loss-unset",
                name,
                msg(
                    "group {group} does not fail over by itself when its owner fails: ping targets cannot limit the "
                    "loss of writes",
                    group=name,
                ),
                ("groups", name, "resources", spec.resource),
                "",
                msg("use a quorum disk or a witness instead; or, if the group should wait, write 'max_loss: 0s'"),
                name,
            )
            continue
        every_s = max(route.every_s for route in (spec.default_route, *spec.routes.values()) if not route.max_loss_s)
        yield UnacceptedRisk(
            "max-loss-unset",
            name,
            msg(
                "group {group} does not fail over by itself when its owner fails: that would lose the last writes, "
                "and its replica has no max_loss",
                group=name,
            ),
            ("groups", name, "resources", spec.resource),
            f"max_loss: {suggest_max_loss(every_s, cluster.timing)}",
            msg("if the group should wait for its owner or an operator, write 'max_loss: 0s'"),
            name,
        )
