"""Converts health evidence to and from the plain values that nodes exchange.

Readers ignore fields of later versions.
"""

from collections.abc import Mapping
from typing import Any

from sundog.core.cause import codes
from sundog.core.group.service_verdict import Verdict
from sundog.health.evidence import ClusterView, DrillResult, FenceTest, NodeReport, SlowDisk, StartError
from sundog.health.problem import Key, Problem
from sundog.health.problem_codes import PROBLEM_TYPES
from sundog.health.problem_start_times import Onset
from sundog.units import HostServiceProblem

#: The exceptions that the readers raise for malformed values.
MALFORMED = (AttributeError, IndexError, KeyError, OverflowError, TypeError, ValueError)
_REPORTED_FIELDS = Problem._fields.index("occurrences") + 1


def write_report(report: NodeReport) -> dict[str, Any]:
    plain = report._asdict()
    plain["problems"] = [problem[:_REPORTED_FIELDS] for problem in report.problems]
    plain["verdicts"] = {group: _write_verdict(verdict) for group, verdict in report.verdicts.items()}
    return plain


def _write_verdict(verdict: Verdict) -> list[Any]:
    row = [verdict.state, verdict.cause.as_json(), verdict.epoch, verdict.resource_states, verdict.proof]
    if verdict.applications or verdict.critical:
        row.append({name: _write_verdict(part) for name, part in verdict.applications.items()})
        row.append(verdict.critical and _write_verdict(verdict.critical))
    return row


def read_report(plain: Mapping[str, Any]) -> NodeReport:
    """Reverse `write_report`."""
    return NodeReport(
        problems=tuple(_read_problem(problem) for problem in plain["problems"]),
        reached=tuple(map(str, plain["reached"])),
        unreached=tuple(map(str, plain["unreached"])),
        silent_links=tuple((str(link[0]), str(link[1])) for link in plain["silent_links"]),
        fence_tests=tuple(
            FenceTest(str(test[0]), str(test[1]), str(test[2]), bool(test[3])) for test in plain["fence_tests"]
        ),
        resources={str(group): _texts(states) for group, states in plain["resources"].items()},
        is_distrusted=bool(plain["is_distrusted"]),
        system_uuid=str(plain["system_uuid"]),
        refused_accounts=tuple(map(str, plain["refused_accounts"])),
        hypervisor=str(plain["hypervisor"]),
        drill_results=read_drill_results(plain["drill_results"]),
        running_drill=str(plain["running_drill"]),
        awaited_services={
            str(group): tuple(HostServiceProblem(*map(str, row[:4])) for row in rows)
            for group, rows in plain["awaited_services"].items()
        },
        restarts={
            str(group): {str(resource): int(count) for resource, count in counts.items()}
            for group, counts in plain["restarts"].items()
        },
        # A node of 0.7.0 sends null if it could not build its report.
        verdicts={str(group): _read_verdict(row) for group, row in (plain["verdicts"] or {}).items()},
        last_rounds=_texts(plain["last_rounds"]),
        carriers=_texts(plain["carriers"]),
        failed_services={
            str(group): {str(check): tuple(map(str, fmris)) for check, fmris in by_check.items()}
            for group, by_check in plain["failed_services"].items()
        },
        start_errors={
            str(group): {str(resource): StartError(str(row[0]), str(row[1])) for resource, row in rows.items()}
            for group, rows in plain["start_errors"].items()
        },
        unchecked_groups=tuple(map(str, plain["unchecked_groups"])),
        device_refusals=_texts(plain["device_refusals"]),
        awaited_devices=_texts(plain.get("awaited_devices", {})),  # a node of 0.7.0 sends none
        slow_disks={str(disk): SlowDisk(float(row[0]), int(row[1])) for disk, row in plain["slow_disks"].items()},
    )


def _read_verdict(row: list[Any]) -> Verdict:
    applications = {str(name): _read_verdict(part) for name, part in row[5].items()} if row[6:] else {}
    critical = _read_verdict(row[6]) if row[6:] and row[6] else None
    return Verdict(
        str(row[0]), codes.from_json(row[1]), int(row[2]), _texts(row[3]), int(row[4]), applications, critical
    )


def read_drill_results(plain: Mapping[str, Any]) -> dict[str, DrillResult]:
    return {
        str(group): DrillResult(str(row[0]), int(row[1]), float(row[2]), int(row[3]), str(row[4]))
        for group, row in plain.items()
    }


def _read_problem(fields: list[Any]) -> Problem:
    code, name, node, message, remedy, group, planned, occurrences = fields[:_REPORTED_FIELDS]
    problem = Problem(
        str(code),
        str(name),
        str(node) if node else None,
        str(message),
        str(remedy),
        str(group) if group else None,
        bool(planned),
        int(occurrences),
    )
    if problem.code not in PROBLEM_TYPES:
        # A later version reported this code. This version cannot evaluate the problem, but must not hide it.
        return problem._replace(code="report-missing", name=problem.node or problem.name)
    return problem


def read_view(plain: Mapping[str, Any]) -> ClusterView:
    """Reverse `ClusterView._asdict`."""
    return ClusterView(
        tuple(map(str, plain["silent"])),
        _texts(plain["lost_votes"]),
        _texts(plain["no_standby"]),
        tuple(map(str, plain["old_configuration"])),
        {str(group): _texts(reasons) for group, reasons in plain["unready_standbys"].items()},
        tuple((str(network[0]), str(network[1])) for network in plain["lost_networks"]),
        tuple(tuple(map(str, groups)) for groups in plain["cut_off_groups"]),
    )


def write_onsets(onsets: Mapping[Key, Onset], now: float) -> list[list[Any]]:
    """Encode start times as ages, because a monotonic time means nothing on another node."""
    return [[*key, round(now - onset.at, 2), onset.since] for key, onset in onsets.items()]


def read_onsets(rows: list[list[Any]], now: float) -> dict[Key, Onset]:
    return {(str(row[0]), str(row[1]), str(row[2])): Onset(now - float(row[3]), int(row[4])) for row in rows}


def _texts(plain: Mapping[str, Any]) -> dict[str, str]:
    return {str(name): str(text) for name, text in plain.items()}
