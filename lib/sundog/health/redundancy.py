"""Finds lost redundancy: all groups are available, but the cluster might not survive the next failure as configured."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sundog.config.risks import find_missing_tie_breaker
from sundog.core.ledger import maintenance
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.placement.group_placement import expected_standbys
from sundog.core.placement.survivor_forecast import ClusterCondition, find_failover_obstacles
from sundog.core.vote import site_votes, voters
from sundog.health import replica_problems, service_state
from sundog.health.evidence import (
    DISTRUSTED,
    NOT_ADMITTED,
    REINITIALISED,
    SILENT,
    ClusterView,
    Evidence,
    FenceTest,
    NodeReport,
)
from sundog.health.problem import Notice, Problem, join_names
from sundog.health.wan_dependence import find_wan_problems
from sundog.messages import msg

Reports = Mapping[str, NodeReport]

_DISK = "disk:"  # the prefix of a shared partition in the names of links
_VOTE_REASONS = {
    SILENT: msg("it does not answer"),
    DISTRUSTED: msg("it has lost part of its stored cluster state"),
    REINITIALISED: msg("it was re-initialised and is not admitted again yet"),
    NOT_ADMITTED: msg("it is not admitted as a voter yet"),
}
_KINDS = {"disk": msg("quorum disk"), "witness": msg("witness"), "zookeeper": msg("ZooKeeper ensemble")}


def find_redundancy_problems(evidence: Evidence) -> Iterator[Problem]:
    view = evidence.view or ClusterView()
    reports = {node: report for node, report in sorted(evidence.reports.items()) if evidence.is_up(node)}
    yield from _vote_problems(evidence, view, reports)
    if not evidence.has_quorum:
        return
    yield from find_wan_problems(evidence)
    yield from _network_problems(evidence, view)
    yield from _link_problems(evidence, reports)
    yield from _path_problems(evidence, reports)
    yield from _fence_device_problems(reports)
    yield from _standby_problems(evidence, view)
    yield from _unready_standby_problems(evidence, view)


def read_faults(evidence: Evidence) -> ClusterCondition:
    """Return the failed voters, paths and fence devices, from which every forecast of a failover begins."""
    reports = {node: report for node, report in evidence.reports.items() if evidence.is_up(node)}
    unreached = {(node, voter) for node, report in reports.items() for voter in report.unreached}
    lost = set()
    for voter, reason in (evidence.view or ClusterView()).lost_votes.items():
        if reason == SILENT and any(voter in report.reached for report in reports.values()):
            unreached.add((evidence.leader or "", voter))
        else:
            lost.add(voter)
    fence_errors = collect_fence_errors({node: report.fence_tests for node, report in reports.items()})
    paths = frozenset((node, peer, link) for node, report in reports.items() for peer, link in report.silent_links)
    paths |= {(evidence.observer, node, link) for node in evidence.relayed_nodes for link in evidence.cluster.links}
    distrusted = frozenset(node for node, report in reports.items() if report.is_distrusted)
    return ClusterCondition(evidence.leader, frozenset(lost), paths, frozenset(unreached), fence_errors, distrusted)


def collect_fence_errors(tests_by_node: Mapping[str, Sequence[FenceTest]]) -> dict[str, dict[str, str]]:
    """Return, by target and node, the first error if all of the target's devices have failed that node's tests."""
    errors: dict[str, dict[str, str]] = {}
    for node, tests in tests_by_node.items():
        working = {test.target for test in tests if not test.error}
        for test in tests:
            if test.target not in working:
                errors.setdefault(test.target, {}).setdefault(node, test.error)
    return errors


def find_blocked_failovers(evidence: Evidence) -> list[Notice]:
    """Return a notice for each owner whose groups would not fail over. The fault behind it has its own problem."""
    if not evidence.has_quorum or evidence.view is None:
        return []
    if supports(evidence.ledger.format, Feature.CONSENT) and any(find_missing_tie_breaker(evidence.cluster)):
        return []  # that problem says the same
    return [
        Notice(
            "failover-blocked",
            msg("the groups of {node} would not fail over: {reason}", node=owner, reason=reason),
            msg("see 'sundog simulate --fail {node}'", node=owner),
        )
        for owner, reason in find_failover_obstacles(evidence.cluster, evidence.ledger, read_faults(evidence)).items()
        if evidence.is_up(owner)
    ]


def _vote_problems(evidence: Evidence, view: ClusterView, reports: Reports) -> Iterator[Problem]:
    """Yield the problems of voters.

    A node that is down has its own problem. If only some nodes reach a device, the problem is assigned to the other
    nodes and not to the device.
    """
    cluster = evidence.cluster
    for name in sorted({*site_votes.wanted_names(cluster, evidence.ledger), *view.lost_votes}):
        reason = view.lost_votes.get(name)
        if name in cluster.nodes:
            if name in reports and reports[name].is_distrusted:
                reason = DISTRUSTED
            if reason is not None and evidence.is_up(name):
                yield _vote_lost(evidence, name, reason)
            continue
        is_reached = any(name in report.reached for report in reports.values())
        cut_off = {node for node, report in reports.items() if name in report.unreached}
        if reason == SILENT and is_reached and evidence.leader is not None:
            cut_off.add(evidence.leader)
        elif reason is not None or (cut_off and not is_reached):
            yield _vote_lost(evidence, name, reason or SILENT)
            continue
        for node in cut_off:
            voter = _describe_voter(evidence, name)
            message = msg("{node} cannot reach {voter}", node=node, voter=voter)
            remedy = msg(
                "check the network or storage connection of {node}; see 'sundog log --local' on {node}", node=node
            )
            if refusal := reports.get(node, NodeReport()).device_refusals.get(name):
                message = msg("{node} cannot use {voter}: {reason}", node=node, voter=voter, reason=refusal)
                remedy = msg("see 'sundog quorum status'")
            yield Problem("vote-unreachable", name, node, message, remedy)


def find_ping_target_problems(node: str, arbiter: Mapping[str, Any]) -> Iterator[Problem]:
    """Yield the silent targets of a tie-breaker that still votes on this node. `arbiter` is as in the status."""
    for target, state in arbiter["targets"].items() if arbiter.get("reached") else ():
        if not state["answers"]:
            yield Problem(
                "ping-target-lost",
                target,
                node,
                msg("ping target {target} does not answer {node}", target=target, node=node),
                msg("check the target and the route to it, or replace it in cluster.yaml"),
            )


def _vote_lost(evidence: Evidence, name: str, reason: str) -> Problem:
    node = name if name in evidence.cluster.nodes else None
    warning = msg("see 'sundog quorum status'; the next failure may stop every group")
    is_needed = evidence.has_quorum and name not in evidence.ledger.set_aside
    text = _VOTE_REASONS.get(reason) or "it " + reason
    if reason == SILENT:
        text = evidence.find_refusal(name) or text
    return Problem(
        "vote-lost",
        name,
        node,
        msg(
            "{voter} has no vote: {reason}",
            voter=_describe_voter(evidence, name),
            reason=text,
        ),
        warning if is_needed else msg("see 'sundog quorum status'"),
    )


def _describe_voter(evidence: Evidence, name: str) -> str:
    if name == voters.ARBITER:
        return msg("the ping tie-breaker")
    if name in evidence.cluster.holders:
        return msg("{kind} {name}", kind=_KINDS[evidence.cluster.holders[name].kind], name=name)
    return msg("node {name}", name=name) if name in evidence.cluster.nodes else msg("voter {name}", name=name)


def _network_problems(evidence: Evidence, view: ClusterView) -> Iterator[Problem]:
    for node, subnet in view.lost_networks:
        if evidence.is_up(node):
            yield Problem(
                "network-lost",
                subnet,
                node,
                msg("{node} is cut off from network {network}", node=node, network=subnet),
                msg(
                    "check the cable, switch port, VLAN and routes of {node}, and that its firewall passes pings",
                    node=node,
                ),
            )


def _link_problems(evidence: Evidence, reports: Reports) -> Iterator[Problem]:
    """Yield one problem for each broken link.

    The problem names a node if all broken pairs have only that node in common.
    """
    pairs: dict[str, set[frozenset[str]]] = {}
    for node, report in reports.items():
        for name in report.unreached:
            if name in evidence.cluster.heartbeat_disks:
                pairs.setdefault(_DISK + name, set()).add(frozenset([node]))
        for peer, link in report.silent_links:
            if evidence.is_up(peer) and not _is_disk_unreached(link, reports, node, peer):
                pairs.setdefault(link, set()).add(frozenset([node, peer]))
    for other in filter(evidence.is_up, evidence.relayed_nodes):
        yield Problem(
            "all-links-lost",
            other,
            other,
            describe_relay(evidence.observer, other),
            msg(
                "check the cables and switches of both nodes, and see 'sundog link list'; "
                "until a link works, losing the quorum device can stop every group"
            ),
        )
    for link, broken in pairs.items():
        common = frozenset.intersection(*broken)
        culprit = min(common) if len(common) == 1 else None
        nodes = join_names(sorted(frozenset.union(*broken)))
        message = (
            msg("heartbeat link {link} is lost on {node}", link=link, node=culprit)
            if culprit
            else msg("heartbeat link {link} is lost between {nodes}", link=link, nodes=nodes)
        )
        yield Problem(
            "link-lost",
            link,
            culprit,
            message,
            msg("check its cables, switch ports and addresses; see 'sundog link list'"),
        )


def _path_problems(evidence: Evidence, reports: Reports) -> Iterator[Problem]:
    """Yield the pairs of nodes whose frames travel indirectly, under the node that has more such peers."""
    carriers: dict[frozenset[str], set[str]] = {}
    for node, report in reports.items():
        for peer, carrier in report.carriers.items():
            if evidence.is_up(peer):
                carriers.setdefault(frozenset([node, peer]), set()).add(carrier)
    counts = Counter(node for pair in carriers for node in pair)
    by_node: dict[str, list[frozenset[str]]] = {}
    for pair in carriers:
        by_node.setdefault(max(pair, key=lambda node: (counts[node], node)), []).append(pair)
    for node, pairs in by_node.items():
        through = join_names(sorted({carrier for pair in pairs for carrier in carriers[pair]}))
        ends = frozenset.union(*pairs)
        peers = join_names(sorted(ends - {node}))
        remedy = msg("see 'sundog link list', and check the cables, switches and packet filters")
        if not any(
            all(end in reports and disk in reports[end].reached for end in ends)
            for disk in evidence.cluster.linking_disks
        ):
            remedy += "; " + msg("until a link works, losing {others} can reset a host", others=through)
        yield Problem(
            "path-indirect",
            node,
            node,
            msg("{node} reaches {nodes} only through {others}", node=node, nodes=peers, others=through),
            remedy,
        )


def _is_disk_unreached(link: str, reports: Reports, *nodes: str) -> bool:
    """Return whether the link is a partition that one of the nodes cannot use.

    Such a node sees no other node on the partition, and no other node sees it.
    """
    name = link.removeprefix(_DISK)
    return link != name and any(node in reports and name not in reports[node].reached for node in nodes)


def _fence_device_problems(reports: Reports) -> Iterator[Problem]:
    """Yield the problems of fence devices.

    A device must work from every node, because any node may become the leader.
    """
    devices: dict[tuple[str, str], dict[str, FenceTest]] = {}
    for node, report in reports.items():
        for test in report.fence_tests:
            devices.setdefault((test.target, test.device), {})[node] = test
    for (target, device), tests in devices.items():
        failing = [node for node, test in tests.items() if test.error]
        if failing:
            yield Problem(
                "fence-device-failed",
                device,
                target,
                msg(
                    "fence device {device} of {target} does not work: {error}",
                    device=device,
                    target=target,
                    error=tests[failing[0]].error,
                ),
                msg(
                    "repair it, then run 'sundog fence test {target}' on {nodes}",
                    target=target,
                    nodes=join_names(failing),
                ),
            )
        elif not any(test.is_done for test in tests.values()):
            yield Problem(
                "fence-device-untested",
                device,
                target,
                msg("fence device {device} of {target} has not been tested yet", device=device, target=target),
                msg("run 'sundog fence test {target}' on another node", target=target),
            )


def _standby_problems(evidence: Evidence, view: ClusterView) -> Iterator[Problem]:
    for name, reasons in view.no_standby.items():
        group = evidence.cluster.groups.get(name)
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        if group is None or entry.state != ONLINE or entry.strays or service_state.is_owner_down(entry, evidence):
            continue
        standbys = expected_standbys(group, entry)
        yield Problem(
            "no-standby",
            name,
            None,
            msg("group {group} has no ready standby: {reasons}", group=name, reasons=reasons),
            msg("see 'sundog explain {group}'", group=name),
            name,
            planned=_are_in_maintenance(evidence, standbys) or replica_problems.is_paused(evidence.ledger, name),
        )


def _unready_standby_problems(evidence: Evidence, view: ClusterView) -> Iterator[Problem]:
    """Yield a problem for each standby whose preflight fails, while the group has another that is ready."""
    for name, reasons in view.unready_standbys.items():
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        if name in view.no_standby or entry.state != ONLINE or entry.strays:
            continue
        for node, reason in reasons.items():
            if node != entry.owner and evidence.is_up(node):
                yield Problem(
                    "standby-not-ready",
                    name,
                    node,
                    msg(
                        "standby {node} is not ready for group {group}: {reason}", node=node, group=name, reason=reason
                    ),
                    msg("see 'sundog explain {group}'", group=name),
                    name,
                )


def _are_in_maintenance(evidence: Evidence, nodes: list[str]) -> bool:
    ledger = evidence.ledger
    return all(
        maintenance.find_drain(ledger.maintenance, node) is not None or node in ledger.detached for node in nodes
    )


def describe_relay(observer: str, node: str) -> str:
    return msg("{observer} reaches {node} only through a quorum device", observer=observer, node=node)
