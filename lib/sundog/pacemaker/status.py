"""Presents a Pacemaker cluster in Sundog's status model (control/replies/status.py). Pure."""

from collections.abc import Mapping

from sundog.control.replies.common import StateCause, UnsupportedOperation
from sundog.control.replies.groups import GroupFailure, GroupStatus
from sundog.control.replies.status import ClusterState, MaintenanceEntry, NodeStatus
from sundog.daemon.timestamps.service_times import format_utc
from sundog.messages import join, msg
from sundog.pacemaker import group_states, offers
from sundog.pacemaker.cluster_view import ClusterView
from sundog.pacemaker.group_states import GroupState, describe_failure, describe_resources
from sundog.pacemaker.model import ClusterNode, FailedAction
from sundog.pacemaker.notes import MaintenanceNote, describe_subject
from sundog.pacemaker.reader import Reading

#: In these conditions, Pacemaker does not know whether the group serves its users.
_UNCERTAIN = (group_states.MULTIPLE_ACTIVE, group_states.STOP_FAILED, group_states.BLOCKED)
_CAUSE_CODES = {
    group_states.RUNNING: "none",
    group_states.DISABLED: "offline-requested",
    group_states.DOWN: "no-node",
    group_states.OWNER_LOST: "waits-for-fence",
    group_states.STOP_FAILED: "stop-failed",
    group_states.PARTLY_ACTIVE: "partly-active",
}
_ILL = (group_states.PARTLY_ACTIVE, group_states.BLOCKED, group_states.MULTIPLE_ACTIVE)


def build_state(
    view: ClusterView, cluster: str, local_node: str, version: str, notes: Mapping[str, MaintenanceNote]
) -> ClusterState:
    """Return the status without its health. If the reading is not current, its nodes and resources are unknown."""
    reading = view.reading
    waits = explain_no_leader(view)
    nodes = reading.report.nodes if reading else {local_node: ClusterNode(local_node, "", "member", frozenset(), "")}
    return {
        "cluster": cluster,
        "node": local_node,
        "mode": "cluster",
        "platform": "linux",
        "manager": {"name": "pacemaker", "version": version},
        "unsupported": offers.UNSUPPORTED,
        "leader": reading.report.dc if reading and not waits else None,
        "version": view.version,
        "config_version": reading.cib.epoch if reading else 0,
        "waits": waits,
        "maintenance": [_build_maintenance(view, key, notes.get(key)) for key in view.maintenance],
        "timeouts": {"timeout_s": 0.0, "lease_s": 0.0, "wait_s": 0.0},
        "lease_s": None,
        "nodes": {name: _build_node(view, node) for name, node in nodes.items()},
        "groups": {name: build_group(view, reading, name) for name in view.groups} if reading else {},
        "arbiter": {},
        "host": {},
        "monitors": {},
        "layout_failures": [],
        "fence": {},
        "counters": {"frames": 0, "sent": 0, "dropped": {}, "damaged": 0, "unsent": {}},
    }


def explain_no_leader(view: ClusterView) -> str:
    """Return the reason why Pacemaker cannot take a request, or "" if it can."""
    error = view.error
    if error is not None:
        return error.what
    assert view.reading is not None
    if view.reading.report.dc is None:
        return msg("Pacemaker has no DC")
    return "" if view.reading.report.has_quorum else msg("Pacemaker has no quorum")


def _is_known(view: ClusterView) -> bool:
    """Without a DC nothing updates the CIB, so it may show any earlier state."""
    return view.error is None and view.reading is not None and view.reading.report.dc is not None


def _build_node(view: ClusterView, node: ClusterNode) -> NodeStatus:
    seen = view.first_seen.get(("node", node.name))
    is_known = _is_known(view)
    state = "up" if node.is_up else "down"
    if "pending" in node.flags:
        state = "out"
    status: NodeStatus = {
        "state": state if is_known else "unknown",
        "boot_id": "",
        "hostid": "",
        "links": {},
        "since_s": round(view.clock() - (seen.at if seen and is_known else view.read_at or view.clock()), 1),
        "version": None,
        "run": None,
        "detached": False,
    }
    if node.kind in ("remote", "guest"):
        status["kind"] = node.kind
    condition = next((flag for flag in ("unclean", "pending", "shutdown") if flag in node.flags), "")
    if condition and is_known:
        status["condition"] = condition
    return status


def build_group(view: ClusterView, reading: Reading, name: str) -> GroupStatus:
    group = view.groups[name]
    resource = reading.report.resources[name]
    seen = view.first_seen["group", name]
    why_seen = view.first_seen["why", name]
    resources = describe_resources(resource, reading.report)
    doubt = explain_no_leader(view)
    bans = [ban for ban in reading.report.bans_of(resource) if ban.is_from_command]
    reasons = [
        group.why,
        *(preference.describe() for preference in reading.cib.list_preferences(name)),
        *(msg("constraint {constraint} bans it from {node}", constraint=ban.constraint, node=ban.node) for ban in bans),
    ]
    status: GroupStatus = {
        "state": group.state,
        "owner": group.owner,
        "epoch": view.epochs[name],
        "wanted": group.wanted,
        "why": msg("its state is not confirmed: {doubt}", doubt=doubt) if doubt else join("; ", filter(None, reasons)),
        "cause": {"code": "other", "detail": doubt} if doubt else _build_cause(group),
        "since_s": round(view.clock() - seen.at, 1),
        "since": format_utc(int(seen.time)),
        "earlier": seen.may_be_earlier,
        "why_since": None if doubt else format_utc(int(why_seen.time)),
        "why_earlier": why_seen.may_be_earlier,
        "ill": group.why if group.condition in _ILL else "",
        "misplaced": "",
        "waits_for_groups": [],
        "strays": [],
        "watch": {},
        "monitors": {},
        "failures": _build_failures(reading.report.failures_of(resource)),
        "untrusted_probes": [],
        "resources": dict.fromkeys(resources, "unknown") if doubt else resources,
        "serving": None if doubt or group.condition in _UNCERTAIN else group.condition == group_states.RUNNING,
    }
    failover = view.failovers.latest.get(name)
    if failover is not None:
        status["last_failover"] = {
            "source": failover.source,
            "target": failover.target,
            "reason": failover.reason,
            "time": failover.time,
            "age_s": round(view.clock() - failover.at, 1),
        }
    if resource.is_cloned or len(group.active_on) > 1:
        status["active_on"] = dict(group.active_on)
    if resource.is_cloned:
        refusal: UnsupportedOperation = offers.describe_unmovable(resource)
        status["unsupported"] = {"request:move": refusal, "request:node": refusal}
    return status


def _build_cause(group: GroupState) -> StateCause:
    cause: StateCause = {"code": _CAUSE_CODES.get(group.condition, "other")}
    if group.owner and group.condition in (group_states.OWNER_LOST, group_states.STOP_FAILED):
        cause["node"] = group.owner
    # The detail of waits-for-fence would mean that fencing has failed.
    if group.why and group.condition != group_states.OWNER_LOST:
        cause["detail"] = group.why
    return cause


def _build_failures(failures: list[FailedAction]) -> list[GroupFailure]:
    """Return one row for each node, about the resource with the highest fail count."""
    worst = {failure.node: failure for failure in sorted(failures, key=lambda failure: failure.fail_count)}
    return [
        {
            "node": node,
            "count": max(failure.fail_count, 1),
            "reason": describe_failure(failure),
            "cause": {"code": "resource-failed", "resource": failure.resource, "detail": failure.reason},
        }
        for node, failure in sorted(worst.items())
    ]


def _build_maintenance(view: ClusterView, key: str, note: MaintenanceNote | None) -> MaintenanceEntry:
    active = view.maintenance[key]
    note = note or MaintenanceNote(active.setting, "Pacemaker", view.first_seen["maintenance", key].time, 0)
    entry: MaintenanceEntry = {
        "what": describe_subject(active.group, active.node),
        "done": active.done,
        "reason": note.reason,
        "by": note.by,
        "since": note.since,
        "until": note.until or None,
        "fail_over": False,
        "scope": {"node": active.node, "group": active.group, "name": ""},
    }
    groups_left = sum(active.node in group.active_on for group in view.groups.values())
    if active.done == "drained" and groups_left:
        entry["groups_left"] = groups_left
    return entry
