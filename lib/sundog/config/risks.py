"""Finds the risks that only the user can accept, and that cluster.yaml does not accept yet.

Sundog takes no such risk by itself: where it would have to, it waits for an operator. The user must learn that before
the failure, so each risk makes the health `degraded` (health/assessment.py), and is listed when a file is validated
(config/load.py). Both name the one line of cluster.yaml that accepts it.
"""

from typing import Iterator, NamedTuple, Optional

from sundog.config.model import Cluster
from sundog.config.replica_routes import suggest_max_loss
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import RISK
from sundog.messages import msg


class HostFacts(NamedTuple):
    """What is known about the nodes' hosts, and cannot be read from the configuration."""

    guests: frozenset[str] = frozenset()  # the nodes that are virtual machines
    mirrored_pools: frozenset[str] = frozenset()


NO_HOST_FACTS = HostFacts()


class UnacceptedRisk(NamedTuple):
    """One risk. `code` is its problem code in health, and `name` names its subject, which the code's kind describes."""

    code: str
    name: str
    message: str  # what can happen, and what Sundog does until the user has chosen
    section: tuple[str, ...]  # the keys that lead to the mapping in which `line` belongs; empty for the top level
    line: str  # the line that accepts the risk, such as "unfenced_vms: accept"
    alternative: str  # how to remove the risk instead; "" if there is no way
    group: Optional[str] = None

    @property
    def remedy(self) -> str:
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
        *_find_unfenced_guests(cluster, hosts),
        *_find_replicas_without_max_loss(cluster),
        *_find_mirrors_without_choice(cluster, hosts),
    ]


def report_unaccepted_risks(top: ParsedSection, cluster: Cluster, hosts: HostFacts, report: ProblemCollector) -> None:
    """Report each risk at the mapping of the file in which its line belongs."""
    for risk in find_unaccepted_risks(cluster, hosts):
        section = top
        for key in risk.section:
            section = section.record(key)
        report.say(section.mark, risk.message, risk.remedy, RISK)


def _find_unfenced_guests(cluster: Cluster, hosts: HostFacts) -> Iterator[UnacceptedRisk]:
    is_required = cluster.recovery.fencing == "required"
    nodes = [
        node
        for node in sorted(hosts.guests & cluster.nodes_with_shared_storage)
        if not (is_required and node in cluster.fence)
    ]
    if not nodes or cluster.unfenced_vms == "accept":
        return
    yield UnacceptedRisk(
        "vm-unfenced",
        cluster.name,
        msg(
            "a pause can corrupt the shared storage of virtual machines without required fencing: {names}",
            names=", ".join(nodes),
        ),
        (),
        "unfenced_vms: accept",
        msg("give each a fence device (docs/virtual-machines.md)")
        if is_required
        else msg("set 'recovery.fencing: required', with a fence device for each"),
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
