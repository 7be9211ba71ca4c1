"""Warns of a disk that works, but is too slow or too unreliable to replace the heartbeat links."""

import math
from collections.abc import Iterator, Mapping, Sequence

from sundog.config._timeout_limit import MAX_CLUSTER_TIMEOUT_S
from sundog.config.model import Cluster
from sundog.durations import format_latency
from sundog.health.evidence import Evidence, SlowDisk
from sundog.health.problem import Problem, join_names
from sundog.health.problem_codes import list_disk_failures
from sundog.messages import join, msg

#: So many exchanges must fit into timing.timeout, for the leader to keep its authority (docs/developer/timing.md).
_EXCHANGES_IN_TIMEOUT = 40
#: In a pair, only the member's lease is at stake, and it has four intervals to spare. The heartbeat and the grant are
#: each written and read, and each of those four exchanges may wait for another one. So one may take half an interval.
_EXCHANGES_IN_TIMEOUT_OF_PAIR = 20
#: The advised timeout leaves room for a disk that becomes a little slower.
_ADVICE_MARGIN = 1.25


def find_limit_s(cluster: Cluster, device: str) -> float | None:
    """Return how long an exchange with the device may take, or None if the device is not a disk that is a link."""
    is_pair = len(cluster.nodes) == 2
    if device not in cluster.linking_disks:
        return None
    return cluster.timing.timeout_s / (_EXCHANGES_IN_TIMEOUT_OF_PAIR if is_pair else _EXCHANGES_IN_TIMEOUT)


def find_slow_disk_problems(evidence: Evidence, others: Sequence[Problem]) -> Iterator[Problem]:
    """Yield one problem for each disk, without the nodes for which one of the `others` says that the disk has failed.

    The problem has no `node`, so that it stays the same problem while further nodes cross the limit.
    """
    cluster = evidence.cluster
    for disk in cluster.linking_disks:
        limit_s = find_limit_s(cluster, disk)
        failures = list_disk_failures(disk)
        failed_on = {problem.node for problem in others if (problem.code, problem.name) in failures}
        findings = {
            node: report.slow_disks[disk]
            for node, report in sorted(evidence.reports.items())
            if disk in report.slow_disks and evidence.is_up(node) and failed_on.isdisjoint((node, None))
        }
        if findings and limit_s is not None:
            yield Problem(
                "disk-link-slow",
                disk,
                None,
                msg(
                    "disk {name} cannot reliably replace the heartbeat links, so a network failure can reset healthy "
                    "hosts: {reasons}",
                    name=disk,
                    reasons=join("; ", _describe_findings(findings, limit_s)),
                ),
                _advise_remedy(findings, cluster.timing.timeout_s / limit_s),
            )


def _describe_findings(findings: Mapping[str, SlowDisk], limit_s: float) -> Iterator[str]:
    slow = {node: finding.exchange_s for node, finding in findings.items() if finding.exchange_s}
    failing = {node: finding.failed_percent for node, finding in findings.items() if finding.failed_percent}
    if slow:
        yield msg(
            "an exchange takes {duration} on {nodes}, and the limit is {limit}",
            duration=format_latency(max(slow.values())),
            nodes=join_names(list(slow)),
            limit=format_latency(limit_s),
        )
    if failing:
        yield msg(
            "{percent} % of the exchanges fail on {nodes}",
            percent=max(failing.values()),
            nodes=join_names(list(failing)),
        )


def _advise_remedy(findings: Mapping[str, SlowDisk], exchanges_in_timeout: float) -> str:
    if any(finding.failed_percent for finding in findings.values()):
        return msg("check the disk and its paths: iostat -En")
    slowest_s = max(finding.exchange_s for finding in findings.values())
    sufficient_s = math.ceil(round(_ADVICE_MARGIN * exchanges_in_timeout * slowest_s, 1))
    if sufficient_s > MAX_CLUSTER_TIMEOUT_S:
        return msg("check the storage paths, or use a faster LUN")
    return msg(
        "check the storage paths, use a faster LUN, or raise timing.timeout to {seconds}s, which delays failovers",
        seconds=sufficient_s,
    )
