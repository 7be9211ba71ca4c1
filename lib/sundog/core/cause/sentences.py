"""Renders causes as sentences for people. Nothing reads these sentences back, so their wording is free to change."""

from collections.abc import Mapping

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause, Causes
from sundog.messages import join, msg

#: Code -> template. {finding} is "RESOURCE: monitor MONITOR: DETAIL" without the empty parts, and {note} is ": DETAIL"
#: or nothing. {check} is "monitor MONITOR of resource RESOURCE: DETAIL" if the cause has both names, else {finding}.
TEMPLATES: Mapping[str, str] = {
    codes.NONE: "",
    codes.OTHER: msg("{detail}"),
    # Placement.
    codes.FIRST_START: msg("first start"),
    codes.NODE_AVAILABLE: msg("{node} can run it now"),
    codes.NO_NODE: msg("no node can run it: {detail}"),
    codes.SUSPENDED: msg("no node can run it: it is suspended: {detail}"),
    codes.MOVED_BY_HAND: msg("it follows resources that were started by hand on {node}"),
    codes.FAILBACK: msg("failback to its preferred node {node}"),
    codes.DISPLACED: msg("displaced by {group}, which has a higher priority"),
    codes.FOLLOWS_PARTNER: msg("it moves together with {group}"),
    codes.DEPENDENCY_OFFLINE: msg("stopped with {group}, which it depends on"),
    codes.CANNOT_START: msg("it cannot start on {node}: {detail}"),
    codes.MANUAL_START: msg("manual start only; run 'sundog group online'"),
    codes.REMOVED: msg("it is not in the configuration"),
    codes.NODE_REMOVED: msg("{node} is no longer among its nodes"),
    codes.FINAL_ROUND_FAILED: msg("switchover aborted: its last writes could not be sent to {node}"),
    codes.SOURCE_UNKNOWN: msg("quorum was forced, so another node may have newer data"),
    # Requests of operators.
    codes.ONLINE_REQUESTED: msg("started by an operator"),
    codes.NODE_REQUESTED: msg("started on {node} by an operator"),
    codes.OFFLINE_REQUESTED: msg("an operator took it offline"),
    codes.RESTART_REQUESTED: msg("restart by an operator"),
    codes.MOVE_REQUESTED: msg("switchover to {node} by an operator"),
    codes.MOVED: msg("switchover from {node} by an operator"),
    codes.STOP_RETRIED: msg("an operator retried the stop"),
    codes.CLUSTER_STOPPED: msg("the cluster was stopped; 'sundog cluster start' starts it"),
    codes.CLUSTER_STARTED: msg("an operator started the cluster"),
    codes.DRAINED: msg("an operator drained {node}: {detail}"),
    codes.SHUTDOWN: msg("coordinator shutdown on {node}"),
    codes.SHUTDOWN_NO_NODE: msg("coordinator shutdown on {node}, and no other node can run it"),
    # Failures, recovery and stops.
    codes.UNHEALTHY: msg("health check failed on {node}: {check}"),
    codes.FAILOVER: msg("health check failed on {node}: {check}"),
    codes.FINAL_STOP: msg("health check failed on {node}: {check}; final action: stop the group"),
    codes.FINAL_RESET: msg("health check failed on {node}: {check}; final action: reset the host"),
    codes.FAILED: msg("failed on {node}: {check}"),
    codes.NO_FAILOVER: msg("no failover: {detail}"),
    codes.RECOVERED: msg("recovered after a failed health check"),
    codes.UNVERIFIED: msg("its health checks have not passed since this failure: {check}"),
    codes.RETRIED: msg("retried after it failed on all its nodes"),
    codes.STOP_ABORTED: msg("stop aborted: {detail}"),
    codes.STOP_FAILED: msg("stop failed on {node}: {detail}"),
    codes.STOP_UNPROVEN: msg("{detail}"),
    codes.STOP_PROVEN: msg("its stop on {node} is no longer unproven"),
    codes.RESTARTED_IN_PLACE: msg("it starts again on {node}, because its stop there is unproven"),
    codes.STOP_FAILED_RESET: msg("stop failed on {node}, which resets itself: {detail}"),
    codes.STOPPED_LATE: msg("stopped on {node} after a failed stop"),
    # Loss of the owner.
    codes.WAITS_FOR_FENCE: msg("waits for fencing of {node}{note}"),
    codes.NODE_RETURNED: msg("{node} came back before it was fenced"),
    codes.NODE_SILENT: msg("no heartbeat from {node} for {detail}: its lease has expired"),
    codes.NODE_OFF: msg("{node} is off: {detail}"),
    codes.NODE_BARRED: msg("{node} is fenced from its disks: {detail}"),
    codes.NODE_RESET: msg("{node} announced that it resets itself"),
    codes.NODE_REBOOTED: msg("{node} has rebooted"),
    codes.SPLIT_BRAIN: msg(
        "split brain: it was active on two nodes; check its data, then run 'sundog group online {group}'"
    ),
    # Reports of an owner.
    codes.RESOURCE_FAILED: msg("{finding}"),
    codes.ADOPTED: msg("found in this state when the coordinator started"),
    # Verdicts.
    codes.CLIENTS_BLOCKED: msg("clients cannot work: {check}"),
    codes.RECOVERY_UNVERIFIED: msg("health check {part} failed earlier, and has no result now{note}"),
    codes.RESOURCES_CHANGING: msg("its resources are stopping or starting"),
    codes.RESOURCE_IN_TRANSITION: msg("the service manager is stopping or starting {part}"),
    codes.CHECKS_NOT_RUNNING: msg("health checks are not running on its owner"),
    codes.CHECK_INCONCLUSIVE: msg("health check {part} has no result{note}"),
    codes.CHECK_PENDING: msg("health check {part} has yet to pass{note}"),
    codes.PART_SUSPENDED: msg("{part} is suspended, and is not known to work{note}"),
}
#: These replace the template if the cause names a node.
_WITH_NODE: Mapping[str, str] = {codes.RESTART_REQUESTED: msg("an operator changes the configuration")}


def render_cause(cause: Cause) -> str:
    """Render one cause. An unknown code, which a later version may send, is shown as it is, with its detail."""
    template = (_WITH_NODE.get(cause.code) if cause.node else None) or TEMPLATES.get(cause.code)
    if template is None:
        return cause.code + _render_note(cause)
    if "{" not in template:
        return template
    phrases = {name: render(cause) for name, render in _PHRASES.items() if f"{{{name}}}" in template}
    return template.format(node=cause.node, group=cause.group, detail=cause.detail, **phrases)


def _render_note(cause: Cause) -> str:
    return ": " + cause.detail if cause.detail else ""


def _render_finding(cause: Cause) -> str:
    result = render_check_result(cause)
    return f"{cause.resource}: " + result if cause.resource else result


def _render_check(cause: Cause) -> str:
    if not (cause.monitor and cause.resource):
        return _render_finding(cause)
    check = msg("monitor '{monitor}' of resource {resource}", monitor=cause.monitor, resource=cause.resource)
    return check + _render_note(cause)


def _render_part(cause: Cause) -> str:
    return cause.monitor or cause.resource


_PHRASES = {"note": _render_note, "part": _render_part, "finding": _render_finding, "check": _render_check}


def render_reason(causes: Causes) -> str:
    """Render all causes of a group's state as one line."""
    return join("; ", (render_cause(cause) for cause in causes))


def render_check_result(cause: Cause) -> str:
    """Render the monitor and the detail of a cause, for a sentence that already names the resource."""
    return (
        msg("monitor {monitor}: {detail}", monitor=cause.monitor, detail=cause.detail)
        if cause.monitor
        else cause.detail
    )
