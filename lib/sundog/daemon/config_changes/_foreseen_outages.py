"""Finds the serving applications that a configuration change would stop, and that are known not to start again."""

from collections.abc import Mapping
from contextlib import suppress
from functools import partial

from sundog.core.placement import _start_outlook
from sundog.core.placement.constraints import NodeConditions
from sundog.daemon.config_changes import impact, target_checks
from sundog.daemon.config_changes.node_checks import NodeCheckResult
from sundog.daemon.config_changes.plan import ChangePlan
from sundog.daemon.config_changes.preflight import PreflightContext
from sundog.daemon.status.forecast_inputs import query_conditions
from sundog.daemon.tasks import in_thread
from sundog.errors import NotPermitted
from sundog.messages import join, msg


async def describe_outages(daemon: PreflightContext, plan: ChangePlan, hosts: Mapping[str, NodeCheckResult]) -> str:
    """Check the affected groups afresh, and name those applications. `hosts` have checked the change itself."""
    if not hosts:
        return ""
    with suppress(NotPermitted):  # without a leader, the change is refused anyway
        if stopping := await _list_restarts(daemon, plan, await query_conditions(daemon)):
            moving = [effect.group for effect in stopping if effect.action == impact.MOVE]
            await target_checks.check_groups(daemon, moving)
            await target_checks.check_owners(daemon, {effect.group for effect in stopping}.difference(moving))
            nodes = await query_conditions(daemon)
            effects = await _list_restarts(daemon, plan, nodes)
            return join("; ", filter(None, (_describe_outage(plan, effect, nodes, hosts) for effect in effects)))
    return ""


async def _list_restarts(
    daemon: PreflightContext, plan: ChangePlan, nodes: NodeConditions
) -> list[impact.ImpactForecast]:
    """The leader empties a node that is being removed, and judges those moves itself."""
    effects = await in_thread(daemon.loop, partial(plan.impacts, {}, conditions=nodes))
    return [
        effect
        for effect in effects
        if effect.action in (impact.RESTART, impact.MOVE) and effect.node not in plan.diff.going
    ]


def _describe_outage(
    plan: ChangePlan, effect: impact.ImpactForecast, nodes: NodeConditions, hosts: Mapping[str, NodeCheckResult]
) -> str:
    group = plan.new.groups[effect.group]
    # The findings concern the active configuration, and a change of a resource may be its repair.
    unrepaired = hosts.get(effect.node or "", {}).get("start_faults", {}).get(group.name, ())
    repaired = set(impact.changed_resources(plan.old, plan.new, group)).difference(unrepaired)
    starting = effect.starts if effect.action == impact.RESTART else [resource.name for resource in group.resources]
    of_node = nodes.find_start_facts(group.name, effect.to or "")
    of_owner = nodes.find_owner_facts(group.name)
    outages = _start_outlook.list_outages(group, of_node, of_owner, set(starting) - repaired)
    reason = _start_outlook.describe_outages(outages)
    return reason and msg("group {group} on {target}: {reason}", group=group.name, target=effect.to, reason=reason)
