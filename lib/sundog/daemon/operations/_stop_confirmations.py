"""The operation with which an operator confirms an unproven stop (core/lead/_unproven_stops.py), or an owed one
(daemon/owed_stops.py).
"""

from sundog import polling
from sundog.config.fields import quoted
from sundog.config.model import Group
from sundog.control.operation_table import BadRequest
from sundog.core.lead import _unproven_stops
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, STARTING
from sundog.daemon.components import Daemon
from sundog.daemon.groups._phases import ACTIVE, HELD
from sundog.daemon.groups._stop.stop_ladder import has_processes
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.operations.resource_list_and_restart import FORWARDING_MARGIN_S, require_resource
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.resource._callers.observation import Presence
from sundog.system import host_speed
from sundog.units import RUNNING, Unit, UnitStatus

#: A retry of the resource's start or stop may be under way.
_SETTLE_S = 15.0
_POLL_S = 0.05


async def confirm_stop(
    call: ClientCall, group: str, resource: str, here: bool, by: str, dry_run: bool, node: str
) -> Answer:
    daemon = call.daemon
    if node:
        return await _confirm_owed_stop(call, group, resource, node, by, dry_run)
    configured = require_resource(daemon, group, resource)
    target = next(item for item in configured.resources if item.name == resource)
    if not has_processes(target):
        raise NotPermitted(
            msg("resource {resource} has no processes, so its stop is never unproven", resource=f"{group}.{resource}"),
            msg("see 'sundog status {group}'", group=group),
        )
    entry = daemon.node.ledger.groups.get(group, NEW_ENTRY)
    if entry.state == OFFLINE or entry.owner is None:
        return {"ok": True, "node": None, "changed": False, "is_retried": False}
    if entry.owner != daemon.name and not here:
        request = {key: value for key, value in call.params.items() if key != "node"}  # 0.7.0 would refuse it
        return await _forward(daemon, entry.owner, {**request, "op": call.name, "here": True})
    presence = await _require_inactive(daemon, configured, target.unit(group))
    unproven = {*daemon.node.ledger.groups[group].unproven, *daemon.group_runner.snapshots.latest[group].unproven}
    is_due = presence is Presence.UNPROVEN or resource in unproven
    is_retried = is_due and _unproven_stops.is_retried(configured, resource, daemon.node.ledger)
    if is_retried and not dry_run:
        label = f"{group}.{resource}"
        raise NotPermitted(
            msg("{resource} is being retried, so its start may have run again since your check", resource=label),
            msg("run 'sundog resource suspend {resource}', and check again", resource=label),
        )
    if is_due and not dry_run:
        call.log_request(
            by, msg("confirm the stop of resource {group}.{resource}", group=group, resource=resource), group
        )
        await daemon.group_runner.accept_stop(group, target)
    return {"ok": True, "node": daemon.name, "changed": is_due, "is_retried": is_retried}


async def _confirm_owed_stop(call: ClientCall, group: str, resource: str, node: str, by: str, dry_run: bool) -> Answer:
    """The configuration may no longer have the resource."""
    daemon = call.daemon
    if node not in (daemon.name, *daemon.cluster.nodes):
        raise BadRequest(msg("there is no node {node}", node=quoted(node)), msg("see 'sundog node list'"))
    if node != daemon.name:
        return await _forward(daemon, node, {**call.params, "op": call.name})
    is_due = daemon.owed_stops.is_owed(group, resource)
    if is_due and not dry_run:
        label = f"{group}.{resource}"
        call.log_request(by, msg("confirm the stop of resource {resource} on {node}", resource=label, node=node), group)
        daemon.owed_stops.confirm(label)
        daemon.health_exchange.assess_soon()
    return {"ok": True, "node": node, "changed": is_due, "is_retried": False}


async def _require_inactive(daemon: Daemon, group: Group, unit: Unit) -> Presence:
    """Observe the resource. Raises NotPermitted if it is active, or is starting or stopping."""
    names = {"resource": f"{unit.group}.{unit.resource}", "node": daemon.name}
    await polling.wait_until_async(lambda: _is_settled(daemon, unit), _SETTLE_S, host_speed.scale(_POLL_S))
    starts = daemon.group_runner.resource_commands.count_starts(unit)
    observation = await daemon.resource_stops.observe(group, unit.resource)
    if not _is_settled(daemon, unit) or starts != daemon.group_runner.resource_commands.count_starts(unit):
        raise NotPermitted(
            msg("{resource} is starting or stopping on {node}", **names), msg("repeat this command when that has ended")
        )
    if daemon.group_runner.snapshots.latest[unit.group].states.get(unit) == UnitStatus(RUNNING):
        raise NotPermitted(
            msg("{resource} runs on {node}", **names),
            msg("run 'sundog resource stop {resource}' first", resource=names["resource"]),
        )
    if observation.presence is Presence.ACTIVE:
        raise NotPermitted(
            msg("{resource} is active on {node}: {detail}", detail=observation.detail, **names),
            msg("stop it by hand, and repeat this command"),
        )
    return observation.presence


def _is_settled(daemon: Daemon, unit: Unit) -> bool:
    snapshot = daemon.group_runner.snapshots.require(unit.group)
    is_moving = unit in snapshot.states and snapshot.states[unit].in_transition
    is_assigned = snapshot.phase == HELD and daemon.node.ledger.groups[unit.group].state == STARTING
    return snapshot.find_phase(unit.resource) in (ACTIVE, HELD) and not (is_moving or is_assigned)


async def _forward(daemon: Daemon, owner: str, request: Answer) -> Answer:
    return await daemon.peers.ask(owner, request, _SETTLE_S + FORWARDING_MARGIN_S)


HANDLERS = {"resource-confirm-stop": confirm_stop}
