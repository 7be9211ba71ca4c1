"""Derives Sundog's state of a group from the states of its Pacemaker resources. Pure."""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.messages import msg
from sundog.pacemaker.model import (
    PROMOTED,
    STARTED,
    STOPPED,
    UNPROMOTED,
    ClusterReport,
    FailedAction,
    Instance,
    Primitive,
    TopResource,
)

#: The conditions of a group. Each but the first three is a problem.
RUNNING = "running"
DISABLED = "disabled"
CHANGING = "changing"
DOWN = "down"
PARTLY_ACTIVE = "partly-active"
OWNER_LOST = "owner-lost"
STOP_FAILED = "stop-failed"
BLOCKED = "blocked"
MULTIPLE_ACTIVE = "multiple-active"
#: The objection to a node for which only the scheduler knows the reason.
KEPT_AWAY = msg("constraints or scores keep it away")
_CONTAINER_AGENTS = ("ocf:heartbeat:docker", "ocf:heartbeat:podman", "ocf:heartbeat:rkt")


class GroupState(NamedTuple):
    """The state of a group. `active_on` has its role on each node, and `why` explains the condition."""

    state: str
    condition: str
    wanted: str
    owner: str | None
    active_on: Mapping[str, str]
    why: str


def assess_group(resource: TopResource, report: ClusterReport, is_changing: bool) -> GroupState:
    """Return the state of a group. `is_changing` is true if the transition in progress has changed the group."""
    wanted = "offline" if report.stops_all or _is_disabled(resource) else "online"
    active_on = _find_roles(resource)
    owner = min(active_on, key=lambda node: active_on[node] != PROMOTED, default=None)
    instances = [instance for instance in resource.instances if any(primitive.nodes for primitive in instance)]

    def result(state: str, condition: str, why: str, node: str | None = owner) -> GroupState:
        return GroupState(state, condition, wanted, node, active_on, why)

    if not instances:
        if wanted == "offline":
            setting = "stop-all-resources=true" if report.stops_all else "target-role=Stopped"
            return result("offline", DISABLED, msg("disabled in Pacemaker ({setting})", setting=setting))
        return result("offline", DOWN, msg("Pacemaker runs it on no node"))
    for primitive in resource.primitives:
        if len(primitive.nodes) > 1:
            why = msg("{resource} is active on {nodes}", resource=primitive.id, nodes=", ".join(primitive.nodes))
            if primitive.role == "migrating" or (is_changing and not primitive.is_failed):
                return result("starting", CHANGING, why)  # A live migration passes through this state.
            return result("online", MULTIPLE_ACTIVE, why)
    failed_stops = {failure.resource for failure in report.failures if failure.action == "stop"}
    for primitive in resource.primitives:
        if primitive.is_failed and primitive.nodes and primitive.id in failed_stops:
            return result(
                "stop-failed", STOP_FAILED, msg("{resource} failed to stop", resource=primitive.id), primitive.nodes[0]
            )
    # The CIB shows an instance as started until its node has been fenced. That may be the guest node of a bundle.
    lost = [node for node in (*active_on, *resource.nodes) if not report.nodes[node].is_up]
    instances = [
        instance
        for instance in instances
        if not any(node in lost for primitive in instance for node in primitive.nodes)
    ]
    if not instances or owner in lost and active_on[owner] == PROMOTED:
        return result(
            "online", OWNER_LOST, msg("{node} is down but not fenced, and may still run it", node=lost[0]), lost[0]
        )
    owner = owner if owner not in lost else next((node for node in active_on if node not in lost), None)
    for primitive in resource.primitives:
        if primitive.is_blocked:
            return result(
                "online",
                BLOCKED,
                msg("{resource} is blocked, so Pacemaker does not recover it", resource=primitive.id),
                owner,
            )
    if wanted == "offline" and resource.is_managed:
        return result("stopping", CHANGING, msg("Pacemaker is stopping it"), owner)
    defect = _find_defect(resource, instances)
    if not defect:
        return result("online", RUNNING, "", owner)
    roles = {primitive.role for primitive in resource.primitives}
    is_failed = any(primitive.is_failed for primitive in resource.primitives)
    if not roles.isdisjoint(("stopping", "demoting")) or (is_changing and is_failed):
        return result("stopping", CHANGING, msg("Pacemaker is stopping it"), owner)
    if is_changing or not roles.isdisjoint(("starting", "migrating", "promoting")):
        return result("starting", CHANGING, msg("Pacemaker is starting it"), owner)
    return result("online", PARTLY_ACTIVE, defect, owner)


def _is_disabled(resource: TopResource) -> bool:
    disabled = [primitive.target_role == STOPPED for primitive in resource.primitives]
    # The other members of a group cannot run without the first.
    return all(disabled) or (disabled[0] and not resource.nodes)


def _find_roles(resource: TopResource) -> dict[str, str]:
    roles: dict[str, str] = {}
    for instance in resource.instances:
        found = {primitive.role for primitive in instance}
        role = next((candidate for candidate in (PROMOTED, UNPROMOTED) if candidate in found), STARTED)
        # The primitive of a bundle runs on the guest node that its container provides.
        containers = [
            primitive for primitive in instance if resource.kind == "bundle" and primitive.agent in _CONTAINER_AGENTS
        ]
        for node in (node for primitive in containers or instance for node in primitive.nodes):
            if roles.get(node) != PROMOTED:
                roles[node] = role
    return roles


def _find_defect(resource: TopResource, instances: list[Instance]) -> str:
    """Return the reason why the group does not provide its service, or "". One complete instance is enough."""
    if not any(all(primitive.is_running for primitive in instance) for instance in instances):
        primitive = next(member for member in instances[0] if not member.is_running)
        if primitive.target_role == STOPPED:
            return msg("{resource} is disabled in Pacemaker", resource=primitive.id)
        return (
            msg("{resource} has failed", resource=primitive.id)
            if primitive.is_failed
            else msg("{resource} is not running", resource=primitive.id)
        )
    needs_promotion = resource.is_promotable and all(member.target_role != UNPROMOTED for member in resource.primitives)
    is_promoted = any(member.role == PROMOTED and member.is_running for instance in instances for member in instance)
    if needs_promotion and not is_promoted:
        return msg("no instance is promoted")
    return ""


def describe_resources(resource: TopResource, report: ClusterReport) -> dict[str, str]:
    """Return the state of each primitive. Of several instances, the best one counts."""
    order = ("online", "failed", "unknown", "offline", "disabled")
    states: dict[str, str] = {}
    for primitive in resource.primitives:
        state = _describe_primitive(primitive, report)
        states[primitive.id] = min(state, states.get(primitive.id, state), key=order.index)
    return states


def _describe_primitive(primitive: Primitive, report: ClusterReport) -> str:
    if primitive.role == "unknown" or not all(report.nodes[node].is_up for node in primitive.nodes):
        return "unknown"
    if primitive.is_failed or primitive.is_blocked:
        return "failed"
    if primitive.is_running:
        return "online"
    if not report.is_reliable:
        return "unknown"
    return "disabled" if primitive.target_role == STOPPED and not primitive.nodes else "offline"


def describe_failure(failure: FailedAction) -> str:
    if not failure.action:
        return msg("{resource} has a fail count", resource=failure.resource)
    return msg(
        "the {action} action of {resource} failed: {output}",
        action=failure.action,
        resource=failure.resource,
        output=failure.reason,
    )


def find_objection(resource: TopResource, node: str, report: ClusterReport) -> str:
    """Return a known reason why the node cannot run the resource, or "". Only the scheduler knows all reasons."""
    flags = report.nodes[node].flags
    if not report.nodes[node].is_up:
        return msg("it is down")
    if "maintenance" in flags:
        return msg("it is in maintenance")
    if not flags.isdisjoint(("standby", "standby_onfail", "shutdown")):
        return msg("it is in standby")
    for ban in report.bans_of(resource):
        if ban.node == node:
            return msg("constraint {constraint} bans it", constraint=ban.constraint)
    for failure in report.failures_of(resource):
        if failure.node == node and failure.is_at_threshold:
            return msg("{resource} has reached its migration threshold", resource=failure.resource)
    return ""
