"""Builds the status of a group's replica from the ledger and the nodes' reports. Pure."""

import time
from collections.abc import Callable, Collection
from dataclasses import replace
from typing import NamedTuple

from sundog.config.model import Group, ReplicaRoute, ReplicaSpec, Timing
from sundog.control.replies.replicas import KeptDatasetInfo, ReplicaCopyStatus, ReplicaFaultInfo, ReplicaInfo
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, Ledger
from sundog.core.ledger.replicas import ReplicaRecord
from sundog.core.placement.manual_standbys import is_manual_standby
from sundog.core.replica import lag_bound
from sundog.core.replica.data_placement import has_changed_source
from sundog.daemon.replication.copy_histories import compare_copies, format_reported_time
from sundog.daemon.replication.peer_reports import NodeReplicas
from sundog.daemon.replication.service_bridge import SILENT_AFTER_S
from sundog.daemon.replication.translation import copies_for_core
from sundog.messages import Message, msg
from sundog.replication.damage import rebuild_command
from sundog.replication.duties import (
    SERVICE_FMRI,
    CopyReport,
    CopyState,
    KeptDataset,
    ReplicaReport,
    ReplicationFault,
    StandbyReport,
)

#: Returns a node's last message and its age, like `ReplicaReportExchange.report_of`.
ReportLookup = Callable[[str], tuple[NodeReplicas, float] | None]
#: Nodes repeat their reports every 10 s. A report of this age says nothing about the present.
OUTDATED_AFTER_S = 30.0
#: With a `max_loss` of 0, a standby counts as up to date while its lag exceeds `every` by no more than this.
FOLLOWING_MARGIN_S = 30.0


class ReplicaKnowledge(NamedTuple):
    """What one node has last reported on one replica. `is_silent` means that its service had stopped reporting."""

    report: ReplicaReport | None = None
    age_s: float | None = None
    is_silent: bool = False
    is_damaged: bool = False
    is_outdated: bool = False

    @property
    def copy(self) -> CopyReport:
        return CopyReport() if self.report is None else self.report.copy

    def standby(self, node: str) -> StandbyReport:
        standbys = () if self.report is None else self.report.standbys
        return next((standby for standby in standbys if standby.node == node), StandbyReport(node))


def knowledge_of(group: Group, node: str, report_of: ReportLookup) -> ReplicaKnowledge:
    received = report_of(node)
    if received is None or group.replica is None:
        return ReplicaKnowledge()
    message, age_s = received
    wanted = (group.name, group.replica.dataset)
    report = next((report for report in message.replicas if (report.group, report.dataset) == wanted), None)
    return ReplicaKnowledge(
        report,
        None if report is None else round(age_s + message.silent_s, 1),
        message.silent_s > SILENT_AFTER_S,
        group.name in message.damaged,
        age_s > OUTDATED_AFTER_S,
    )


def build_replica_status(
    group: Group,
    ledger: Ledger,
    timing: Timing,
    report_of: ReportLookup,
    down: Collection[str] = (),
    has_quorum: bool = True,
) -> ReplicaInfo:
    """`down` has the nodes that are not in the cluster. The last lags that such a source reported are not shown.

    Without quorum, the ledger may be out of date: the group may run elsewhere, and its writes may not arrive here.
    """
    spec = group.replica
    assert spec is not None
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    record = entry.replica or ReplicaRecord(spec.dataset, spec.max_loss_s)
    source = knowledge_of(group, record.source, report_of) if record.source else ReplicaKnowledge()
    is_current = record.source not in down and source.age_s is not None and source.age_s <= OUTDATED_AFTER_S
    in_doubt = down if entry.awaited_sites else ()  # they may have taken the group over
    copies = {
        node: _copy_status(
            node,
            spec,
            record,
            knowledge_of(group, node, report_of),
            source if is_current else None,
            has_quorum and node not in in_doubt,
        )
        for node in dict.fromkeys(filter(None, (*record.copy_nodes(group.nodes), record.source)))
    }
    if entry.state == OFFLINE and (not is_current or source.copy.state is not CopyState.COMPLETE):
        reports = {
            node: knowledge_of(group, node, report_of).copy
            for node in record.copy_nodes(group.nodes)
            if node not in down
        }
        for node, history in compare_copies(reports).items():
            copies[node]["history"] = history
    standbys = {node: copy for node, copy in copies.items() if node != record.source}
    has_changed = record.is_source_changed or has_changed_source(entry, copies_for_core({record.source: source.copy}))
    wait_s = ledger.wait_s(timing, record.source)
    for node, copy in standbys.items():
        copy["tolerated_lag_s"] = round(lag_bound.tolerated_lag_s(copy["max_loss_s"], wait_s, timing.timeout_s), 1)
        if has_changed and copy["condition"] == "in-step":
            copy.update({"condition": "behind", "in_step": False, "lag_s": None, "lag_bytes": None})
        copy["manual"] = is_manual_standby(group, entry, node)
    automatic_bounds_s = [copy["max_loss_s"] for copy in standbys.values() if not copy["manual"]]
    status: ReplicaInfo = {
        "group": group.name,
        "resource": spec.resource,
        "dataset": spec.dataset,
        "every_s": spec.every_s,
        "max_loss_s": max(automatic_bounds_s, default=spec.max_loss_s),
        "source": record.source or None,
        "active": entry.state != OFFLINE,
        "paused": record.paused,
        "in_step": [node for node, copy in copies.items() if copy["in_step"]],
        "copies": copies,
        "age_s": source.age_s,
        "has_quorum": has_quorum,
    }
    if record.restored:
        status["last_restore"] = f"{record.restored:x}"
    return status


def _copy_status(
    node: str,
    spec: ReplicaSpec,
    record: ReplicaRecord,
    own: ReplicaKnowledge,
    source: ReplicaKnowledge | None,
    has_quorum: bool,
) -> ReplicaCopyStatus:
    """`source` is None if the source has no current report."""
    standby = StandbyReport(node) if source is None else source.standby(node)
    progress = standby.full_copy
    status: ReplicaCopyStatus = {
        "role": _role(node, record),
        "state": own.copy.state.value,
        "condition": "unknown",
        "in_step": node in record.in_step or node in record.final,
        "lag_s": None if standby.taken_at is None else round(max(-standby.taken_at, 0.0), 1),
        "lag_bytes": standby.bytes_behind,
        "full_copy": None if progress is None else {"sent_bytes": progress.sent, "total_bytes": progress.total},
        "cause": _find_cause(node, own, standby),
        "skipped_properties": describe_fault_on(node, own.copy.skipped_properties),
        "kept": [_describe_kept(kept) for kept in own.copy.kept],
        "age_s": own.age_s,
    }
    if node in record.final:
        status["lag_s"] = 0.0
        status["lag_bytes"] = 0
    if own.is_damaged and own.report and own.copy.state is CopyState.COMPLETE and node != record.source:
        status["in_step"] = False
        status["cause"] = status["cause"] or _damage_fault(own.report.group, node)
    route = spec.route(record.source, node)
    if node != record.source:
        status["every_s"] = route.every_s
        status["max_loss_s"] = route.max_loss_s
    status["condition"] = _condition(status, route, is_source_known=source is not None)
    if last_round := format_reported_time(own.copy.created):
        status["last_round"] = last_round
    if status["condition"] in ("failing", "no-copy"):
        is_confirmed = not own.is_outdated or standby.fault is not None
    else:
        is_confirmed = has_quorum
    if not is_confirmed and status["condition"] != "unknown":
        status["last_condition"] = status["condition"]
        status.update({"condition": "unknown", "cause": None, "full_copy": None})
    if not has_quorum:
        status.update({"in_step": False, "lag_s": None, "lag_bytes": None})
    return status


def _find_cause(node: str, own: ReplicaKnowledge, standby: StandbyReport) -> ReplicaFaultInfo | None:
    """Return the node's own explanation of a failure, unless only the source has a current one."""
    if own.is_outdated and standby.fault is not None:
        return describe_fault_on(node, standby.fault)
    if own.is_silent:
        return silent_service_fault(node)
    return describe_fault_on(node, own.copy.fault or standby.fault)


def _condition(copy: ReplicaCopyStatus, route: ReplicaRoute, is_source_known: bool) -> str:
    if copy["cause"] is not None:
        return "failing"
    if copy["role"] == "source":
        return "source" if is_source_known else "unknown"
    if copy["full_copy"] is not None:
        return "copying"
    if copy["in_step"]:
        return "in-step"
    if copy["state"] in ("none", "partial", "foreign"):
        return "no-copy"
    if copy["lag_s"] is None:
        return "unknown"
    return "following" if not route.max_loss_s and copy["lag_s"] <= route.every_s + FOLLOWING_MARGIN_S else "behind"


def _role(node: str, record: ReplicaRecord) -> str:
    if not record.source:
        return "none"
    return "source" if node == record.source else "standby"


def describe_fault(fault: ReplicationFault | None) -> ReplicaFaultInfo | None:
    return None if fault is None else {"code": fault.code.value, "detail": fault.detail, "remedy": fault.remedy}


def describe_fault_on(node: str, fault: ReplicationFault | None) -> ReplicaFaultInfo | None:
    """Describe a fault that is shown beside the name of `node`. Its detail then names only another host."""
    return None if fault is None else describe_fault(replace(fault, detail=_without_node(fault.detail, node)))


def _without_node(detail: str, node: str) -> str:
    """Return the inner message of a detail that `faults.on_node` has made for this node, or else the whole detail."""
    if not isinstance(detail, Message):
        return _strip_legacy_node(detail, node)
    is_on_node = detail.arguments.keys() == {"node", "detail"} and detail.arguments["node"] == node
    return str(detail.arguments["detail"]) if is_on_node else detail


def _strip_legacy_node(detail: str, node: str) -> str:
    """Remove the node's name from a detail that has arrived as plain text, without its arguments."""
    return detail.removeprefix(f"{node}: ")


def silent_service_fault(node: str) -> ReplicaFaultInfo:
    return {
        "code": "no-service",
        "detail": msg("the replication service on {node} does not report", node=node),
        "remedy": msg("run 'svcs -x {service_fmri}' there", service_fmri=SERVICE_FMRI),
    }


def _damage_fault(group: str, node: str) -> ReplicaFaultInfo:
    command = rebuild_command(group, node)
    return {
        "code": "damaged",
        "detail": msg("the copy may have data errors"),
        "remedy": msg("to drop the old copy, run '{command}'", command=command),
    }


def _describe_kept(kept: KeptDataset) -> KeptDatasetInfo:
    created = None if kept.created is None else time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(kept.created))
    return {
        "name": kept.name,
        "used_bytes": kept.used,
        "created": created,
        "diverged": format_reported_time(kept.diverged or 0),
    }
