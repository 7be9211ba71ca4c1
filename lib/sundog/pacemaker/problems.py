"""Finds the health problems of a Pacemaker cluster. Pure."""

from collections.abc import Iterator, Mapping
from typing import Any

from sundog.alertd import status_report
from sundog.errors import SundogError
from sundog.health.problem import Problem, join_names
from sundog.messages import msg
from sundog.pacemaker import group_states
from sundog.pacemaker.cluster_view import ClusterView
from sundog.pacemaker.group_states import GroupState, describe_failure, find_objection
from sundog.pacemaker.model import (
    INFINITY,
    STOPPED,
    ClusterNode,
    ClusterReport,
    FailedAction,
    TopResource,
    UnreadableOutput,
)
from sundog.pacemaker.notes import MaintenanceNote, describe_subject, maintenance_key
from sundog.pacemaker.reader import Reading

_SEE_PACEMAKER = msg("see 'crm_mon --one-shot --inactive' and 'journalctl -u pacemaker'")


def find_problems(
    view: ClusterView, cluster: str, notes: Mapping[str, MaintenanceNote], overdue: Mapping[str, SundogError] = {}
) -> Iterator[Problem]:
    """Yield the problems. Nothing is concluded about groups without a current reading, a DC and quorum."""
    error = view.error
    if isinstance(error, UnreadableOutput):
        yield Problem(
            "manager-unreadable", cluster, None, msg("Pacemaker cannot be read: {what}", what=error.what), error.remedy
        )
        return
    if error is not None:
        message = msg("{what}: {output}", what=error.what, output=error.said) if error.said else error.what
        yield Problem(
            "manager-down",
            cluster,
            None,
            msg("the state of the cluster is unknown: {message}", message=message),
            error.remedy,
        )
        return
    assert view.reading is not None
    report = view.reading.report
    if report.surprises:
        yield Problem(
            "manager-output-unknown",
            cluster,
            None,
            msg("the status may be incomplete: {reasons}", reasons=join_names(report.surprises)),
            msg("compare it with 'crm_mon', and upgrade Sundog"),
        )
    yield from _maintenance_problems(view, notes, overdue)
    if report.dc is None:
        yield Problem("leader-election", cluster, None, msg("Pacemaker has no DC"), _SEE_PACEMAKER)
        return
    for node in report.nodes.values():
        yield from _node_problems(node, view)
    if not report.has_quorum:
        yield Problem(
            "no-quorum",
            cluster,
            None,
            msg("no quorum: the agent's node is in a partition without a majority"),
            msg("bring back the missing nodes; see 'corosync-quorumtool -s' on each node"),
        )
        return
    if report.stops_all:
        yield Problem(
            "cluster-stopped",
            cluster,
            None,
            msg("all resources are stopped by the property stop-all-resources"),
            msg("run 'crm_attribute --name stop-all-resources --delete'"),
            planned=True,
        )
    for name, group in view.groups.items():
        yield from _group_problems(name, group, report)
    yield from _resource_problems(report)
    if report.is_fencing_enabled:
        yield from _fencing_problems(view.reading, cluster)


def _node_problems(node: ClusterNode, view: ClusterView) -> Iterator[Problem]:
    name = node.name
    if "unclean" in node.flags:
        yield Problem(
            "node-unclean",
            name,
            name,
            msg("{node} is unclean, and its resources start elsewhere only after it is fenced", node=name),
            msg("see 'stonith_admin --history {node}'", node=name),
        )
    elif "pending" in node.flags:
        yield Problem(
            "node-down", name, name, msg("{node} is pending: it is up, but has not joined", node=name), _SEE_PACEMAKER
        )
    elif not node.is_up and node.kind != "guest":  # A guest node is down whenever its group is.
        connection = view.groups.get(name) if node.kind == "remote" else None
        yield Problem(
            "node-down",
            name,
            name,
            msg("{node} is down", node=name),
            msg("boot {node} if it is off, else check the network and Pacemaker there", node=name),
            planned=maintenance_key(node=name) in view.maintenance
            or (connection is not None and connection.wanted == "offline"),
        )
    elif "standby_onfail" in node.flags:
        yield Problem(
            "host-unhealthy",
            name,
            name,
            msg("{node} is in standby after a failure (on-fail=standby)", node=name),
            msg("remove the cause, and clear the group's failures"),
        )
    elif node.health in ("red", "yellow"):
        yield Problem(
            "host-unhealthy",
            name,
            name,
            msg("the node health of {node} is {health}", node=name, health=node.health),
            _SEE_PACEMAKER,
        )


def _group_problems(name: str, group: GroupState, report: ClusterReport) -> Iterator[Problem]:
    node = group.owner
    message = msg("group {group}: {why}", group=name, why=group.why)
    repair = msg("remove the cause, then run 'sundog group clear {group}'", group=name)
    resource = report.resources[name]
    is_suspended = not resource.is_managed
    if group.condition == group_states.DOWN:
        yield Problem(
            "group-down", name, None, message, msg("see 'sundog explain {group}'", group=name), name, is_suspended
        )
    elif group.condition == group_states.OWNER_LOST:
        yield Problem(
            "group-owner-down", name, node, message, msg("see 'stonith_admin --history {node}'", node=node), name
        )
    elif group.condition == group_states.STOP_FAILED:
        yield Problem("group-stop-failed", name, node, message, repair, name)
    elif group.condition == group_states.MULTIPLE_ACTIVE:
        yield Problem("group-multiple-active", name, None, message, _SEE_PACEMAKER, name)
    elif group.condition == group_states.BLOCKED:
        yield Problem("group-blocked", name, node, message, repair, name)
    elif group.condition == group_states.PARTLY_ACTIVE:
        yield Problem("group-unhealthy", name, node, message, _SEE_PACEMAKER, name, is_suspended)
    elif group.condition == group_states.CHANGING:
        yield Problem("group-in-transition", name, None, message, _SEE_PACEMAKER, name)
    elif group.condition == group_states.RUNNING and not resource.is_cloned:
        yield from _ban_problems(resource, report)
    failures = report.failures_of(resource)
    for failure in failures:
        text = _describe_count(failure)
        count = max(failure.fail_count, 1)
        yield Problem("action-failed", failure.resource, failure.node, text, repair, name, occurrences=count)
    for primitive in resource.primitives if not failures else ():
        if primitive.is_failed and primitive.nodes:
            text = msg("{resource} has failed", resource=primitive.id)
            yield Problem("action-failed", primitive.id, primitive.nodes[0], text, repair, name, occurrences=1)


def _ban_problems(resource: TopResource, report: ClusterReport) -> Iterator[Problem]:
    """A move without a target bans the old node for good, which is easily forgotten until a failover is needed."""
    others = [name for name, node in report.nodes.items() if name not in resource.nodes and node.kind != "guest"]
    ban = next(
        (candidate for candidate in report.bans_of(resource) if candidate.is_from_command and candidate.node in others),
        None,
    )
    if ban is not None and all(find_objection(resource, node, report) for node in others):
        yield Problem(
            "no-standby",
            resource.id,
            None,
            msg(
                "group {group} has no ready standby: constraint {constraint} bans it from {node}",
                group=resource.id,
                constraint=ban.constraint,
                node=ban.node,
            ),
            msg("run 'crm_resource --clear --resource {resource}'", resource=ban.resource),
            resource.id,
        )


def _describe_count(failure: FailedAction) -> str:
    count = "INFINITY" if failure.fail_count >= INFINITY else failure.fail_count
    return msg(
        "on {node}, with fail count {count}: {failure}",
        node=failure.node,
        count=count,
        failure=describe_failure(failure),
    )


def _resource_problems(report: ClusterReport) -> Iterator[Problem]:
    """Yield the problems of resources that belong to no group."""
    for orphan in report.orphans:
        yield Problem(
            "stray-resource",
            orphan.id,
            orphan.nodes[0],
            msg(
                "{resource} is active on {nodes}, but is not in the configuration (orphaned)",
                resource=orphan.id,
                nodes=join_names(orphan.nodes),
            ),
            _SEE_PACEMAKER,
        )
    devices = {device.id for device in report.fence_devices}
    for failure in report.failures:
        if failure.resource in devices:
            yield Problem(
                "fence-device-failed",
                failure.resource,
                failure.node,
                _describe_count(failure),
                msg(
                    "remove the cause, then run 'crm_resource --cleanup --resource {resource}'",
                    resource=failure.resource,
                ),
                occurrences=max(failure.fail_count, 1),
            )


def _fencing_problems(reading: Reading, cluster: str) -> Iterator[Problem]:
    """Yield the obstacles to fencing that leave no failed action. Pacemaker can use a device that is not started."""
    report = reading.report
    in_groups = [
        primitive for top in report.resources.values() for primitive in top.primitives if primitive.is_fence_device
    ]
    devices = {device.id: device for device in (*report.fence_devices, *in_groups)}
    if not devices and not reading.cib.has_watchdog_fencing:
        message = msg("fencing is enabled without a fence device, so the groups of a lost node cannot fail over")
        yield Problem("fence-device-failed", cluster, None, message, msg("add a fence device with pcs or crm"))
    members = {name for name, node in report.nodes.items() if node.kind == "member"}
    for name, device in devices.items():
        ids = name, reading.cib.find_top(name)
        if device.target_role == STOPPED:
            message = msg("fence device {device} is disabled, so Pacemaker cannot use it", device=name)
            yield Problem("fence-device-failed", name, None, message, msg("enable it with pcs or crm"))
        elif members <= {ban.node for ban in report.bans if ban.resource in ids}:
            message = msg("fence device {device} is banned from every node, so Pacemaker cannot use it", device=name)
            yield Problem("fence-device-failed", name, None, message, msg("remove a ban with pcs or crm"))


def _maintenance_problems(
    view: ClusterView, notes: Mapping[str, MaintenanceNote], overdue: Mapping[str, SundogError]
) -> Iterator[Problem]:
    for key, maintenance in view.maintenance.items():
        subject = describe_subject(maintenance.group, maintenance.node)
        command = f"sundog group resume {maintenance.group}" if maintenance.group else "sundog resume"
        if maintenance.node:
            command = f"sundog node resume {maintenance.node}"
        note = notes.get(key)
        reason = maintenance.setting if note is None else msg("{comment} ({user})", comment=note.reason, user=note.by)
        message = (
            msg("{subject} is drained: {reason}", subject=subject, reason=reason)
            if maintenance.done == "drained"
            else msg("{subject} is suspended: {reason}", subject=subject, reason=reason)
        )
        remedy = msg("to end it, run '{command}'", command=command)
        obstacle = overdue.get(key)
        if obstacle:
            message = msg("the maintenance of {subject} is overdue; {what}", subject=subject, what=obstacle.what)
            remedy = obstacle.remedy or remedy
        yield Problem(
            "maintenance",
            subject,
            maintenance.node or None,
            message,
            remedy,
            maintenance.group or None,
            planned=not obstacle,
        )


def find_agent_problems(node: str, alerting: Mapping[str, Any], settings_error: str) -> Iterator[Problem]:
    """Yield the problems of the agent itself. `alerting` is the summary of alertd's last report."""
    if settings_error:
        yield Problem(
            "config-not-in-force",
            node,
            node,
            msg("the agent keeps its earlier settings: {settings_error}", settings_error=settings_error),
            msg("correct the file, which is then read again"),
        )
    if alerting["state"] in (status_report.SILENT, status_report.FAILING):
        yield Problem(
            "alertd-down",
            "alertd",
            node,
            msg("alertd on {node} is absent or hangs", node=node),
            msg("see 'journalctl -u sundog-pacemaker'"),
        )
        return
    yield from status_report.find_channel_problems(node, alerting)
