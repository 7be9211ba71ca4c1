"""Finds all problems of a cluster in the evidence. The same evidence gives the same problems on every node."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

from sundog.config.lease_doubts import GUEST
from sundog.config.risks import HostFacts, find_unaccepted_risks
from sundog.core.lead import cluster_stop
from sundog.core.ledger import _patch_run, maintenance, timeouts
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._suspensions import describe_active, list_active
from sundog.core.ledger.pool_devices import list_mirrored
from sundog.health import (
    diagnosis,
    group_problems,
    redundancy,
    replica_problems,
    service_state,
    silent_sites,
)
from sundog.health._slow_disks import find_slow_disk_problems
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem, join_names, sort_worst_first
from sundog.messages import msg


class Assessment(NamedTuple):
    evidence: Evidence
    problems: list[Problem]

    def list_remedies(self, is_selected: Callable[[Problem], bool]) -> list[str]:
        """Return the remedies for the root causes of the selected problems, worst first."""
        roots = {problem.caused_by or problem.id for problem in self.problems if is_selected(problem)}
        # Without a command, a group's remedy mostly refers to `sundog explain`.
        useful = [
            problem
            for problem in self.problems
            if problem.id in roots and (problem.commands or not problem.group or problem.code == "stop-unproven")
        ]
        return list(dict.fromkeys(problem.remedy for problem in useful if problem.remedy))


def assess_health(evidence: Evidence) -> list[Problem]:
    """Return the problems, worst first, each with its root cause or its next step.

    Without quorum the ledger may be out of date, so nothing is concluded from it about groups or standbys.
    """
    reported = [
        problem
        for node, report in sorted(evidence.reports.items())
        if evidence.is_up(node)
        for problem in report.problems
        if group_problems.is_current(problem, evidence)
    ]
    problems = [
        *reported,
        *_lasting_problems(evidence),
        *_cluster_problems(evidence),
        *_node_problems(evidence),
        *_layout_problems(evidence),
        *_maintenance_problems(evidence),
        *_risk_problems(evidence),
    ]
    if evidence.has_quorum:
        problems += group_problems.find_group_problems(evidence)
        problems += group_problems.find_unexplained_doubts(evidence, {problem.group for problem in problems})
        problems += replica_problems.find_pauses(evidence)
    else:
        problems += group_problems.find_lost_groups(evidence)
    problems += redundancy.find_redundancy_problems(evidence)
    problems += list(find_slow_disk_problems(evidence, problems))
    sites = silent_sites.find_silent_sites(evidence, problems)
    return diagnosis.diagnose(evidence, sort_worst_first([*problems, *sites]))


def _lasting_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the edits of zones in each node's last report. They are still on its disk while the node is down."""
    for node, report in evidence.last_reports.items():
        for problem in (problem for problem in report.problems if problem.code == "zone-edited"):
            group = evidence.cluster.groups.get(problem.group or "")
            if group is not None and node in group.nodes and _is_resource(evidence, problem.name):
                yield problem


def _risk_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the risks that the user has not accepted. Until all nodes are upgraded, `apply` refuses their lines."""
    if not supports(evidence.ledger.format, Feature.CONSENT):
        yield from _unprotected_guest_problems(evidence)
        return
    mirrored = frozenset(pool for entry in evidence.ledger.groups.values() for pool in list_mirrored(entry.devices))
    traits = {node: member.traits for node, member in evidence.ledger.members.items()}
    hosts = HostFacts(mirrored_pools=mirrored, traits=traits)
    for risk in find_unaccepted_risks(evidence.cluster, hosts):
        step = {"action": "accept-risk", "section": ".".join(risk.section), "line": risk.line} if risk.line else None
        yield Problem(risk.code, risk.name, None, risk.message, risk.remedy, risk.group, next_step=step)


def _unprotected_guest_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the risk of a paused guest while the ledger's format is too old for its failover to wait."""
    hosts = HostFacts().with_trait(GUEST, evidence.virtual_machines)
    for risk in find_unaccepted_risks(evidence.cluster, hosts):
        if risk.code == "vm-unfenced":
            message = msg(
                "a pause can corrupt the shared storage of virtual machines without required fencing: {names}",
                names=", ".join(sorted(evidence.virtual_machines)),
            )
            remedy = msg("run this version on every node, so that a failover waits; or give each a fence device")
            yield Problem(risk.code, risk.name, None, message, remedy)


def _cluster_problems(evidence: Evidence) -> Iterator[Problem]:
    name = evidence.cluster.name
    is_stopped = cluster_stop.is_stopped(evidence.ledger)
    if is_stopped:
        yield Problem(
            "cluster-stopped",
            name,
            None,
            msg("cluster {name} was stopped by an operator", name=name),
            msg("run 'sundog cluster start'"),
            planned=True,
        )
    run = evidence.ledger.patch
    if run is not None and run.state == _patch_run.FAILED and not run.is_cancelled:
        yield Problem(
            "patch-failed",
            name,
            None,
            msg("patching has stopped at {node}: {problem}", node=run.node, problem=run.problem),
            msg(
                "follow the steps under MAINTENANCE in 'sundog status', or give up with 'sundog upgrade --os --cancel'"
            ),
        )
    if not evidence.has_quorum:
        yield Problem(
            "no-quorum",
            name,
            None,
            service_state.describe_lost_quorum(evidence),
            msg("repair the network of this node, and run 'sundog status' on another")
            if evidence.is_outside
            else msg("bring back the missing nodes or quorum devices; see 'sundog quorum status'"),
            planned=is_stopped,
        )
    elif evidence.leader is None:
        yield Problem(
            "leader-election",
            name,
            None,
            msg("the cluster is electing a leader"),
            msg("if this lasts, see 'sundog quorum status'"),
        )


def _node_problems(evidence: Evidence) -> Iterator[Problem]:
    ledger = evidence.ledger
    view = evidence.view
    is_stopped = cluster_stop.is_stopped(ledger)
    for node in evidence.cluster.nodes:
        # A single host, which may run Linux, reports on itself. Its coordinator therefore needs no start.
        see_log = msg("see 'sundog log --local' on {node}", node=node)
        if node in ledger.detached:
            yield Problem(
                "node-detached",
                node,
                node,
                msg(
                    "{node} runs its groups without a coordinator, so they have no health checks and no failover",
                    node=node,
                ),
                see_log
                if evidence.cluster.single
                else msg(
                    "run 'svcadm enable -r sundog' on {node}; if you have verified that {node} is powered off, "
                    "run 'sundog fence confirm {node}'",
                    node=node,
                ),
                planned=True,
            )
        elif not evidence.is_up(node):
            is_drained = maintenance.find_drain(ledger.maintenance, node) is not None
            yield Problem(
                "node-down",
                node,
                node,
                msg("{node} has not joined the cluster", node=node)
                if node == evidence.observer
                else msg("{node} is down", node=node),
                see_log
                if evidence.cluster.single
                else msg(
                    "boot {node} if it is off, else check the network and run 'svcs -x sundog' there; see 'sundog log'",
                    node=node,
                ),
                planned=is_stopped or (is_drained and not _patch_run.must_be_up(ledger.patch, node)),
            )
        elif node not in evidence.reports or (view is None and node == evidence.leader):
            yield Problem(
                "report-missing",
                node,
                node,
                msg("there is no current health report from {node}", node=node),
                msg("check that the nodes reach each other's TCP port: 'sundog status --from {node}'", node=node),
            )
        if view is not None and node in view.old_configuration and evidence.is_up(node):
            yield Problem(
                "config-not-in-force",
                node,
                node,
                msg(
                    "{node} does not run configuration {config_version} yet",
                    node=node,
                    config_version=ledger.config_version,
                ),
                msg("see 'sundog log --local' on {node}", node=node),
            )


def _layout_problems(evidence: Evidence) -> Iterator[Problem]:
    for node in {failure["node"] for failure in evidence.layout_failures}:
        failures = [failure for failure in evidence.layout_failures if failure["node"] == node]
        names = [failure["group"] for failure in failures if failure["group"]]
        message = (
            msg(
                "{node} cannot set up the services of {groups}: {cause}",
                node=node,
                groups=join_names(names),
                cause=failures[0]["cause"],
            )
            if names
            else msg("{node} cannot apply the configuration: {cause}", node=node, cause=failures[0]["cause"])
        )
        yield Problem(
            "layout-failed",
            node,
            node,
            message,
            msg("remove the cause on {node}; the node tries again by itself", node=node),
        )


def _maintenance_problems(evidence: Evidence) -> Iterator[Problem]:
    for key, entry in evidence.ledger.maintenance.items():
        subject = maintenance.describe_subject(key)
        node = next((name for name in evidence.cluster.nodes if key == maintenance.record_key(node=name)), None)
        name = key.partition(" ")[2]
        group = None if node else name.partition(".")[0] or None
        owners = evidence.ledger.active_owners() if node else ()
        if node:
            command = f"sundog node resume {node}"
        elif "." in name:
            verb = "resource resume" if _is_resource(evidence, name) else "monitor thaw"
            command = f"sundog {verb} {name.lstrip('.')}"
        else:
            command = f"sundog group resume {name}" if name else "sundog resume"
        if len(list_active(entry)) > 1:
            command += " --all"
        yield Problem(
            "maintenance",
            subject,
            node,
            msg(
                "{subject} is {state}: {entry}",
                subject=subject,
                state=maintenance.describe_state(key, owners),
                entry=describe_active(entry),
            ),
            msg("to end it, run '{command}'", command=command),
            group,
            planned=True,
        )
    for group, stretch in evidence.ledger.stretches.items():
        subject = timeouts.describe_subject(group)
        yield Problem(
            "maintenance",
            subject,
            None,
            msg(
                "{subject} is multiplied by {factor:g}: {comment} ({user})",
                subject=subject,
                factor=stretch.factor,
                comment=stretch.reason,
                user=stretch.by,
            ),
            msg("to end it, use 'sundog timeouts reset'"),
            group or None,
            planned=True,
        )


def _is_resource(evidence: Evidence, part: str) -> bool:
    group_name, _, name = part.partition(".")
    group = evidence.cluster.groups.get(group_name)
    return group is not None and any(resource.name == name for resource in group.resources)
