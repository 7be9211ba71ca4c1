"""Carries out operators' requests with Pacemaker's commands, one at a time.

The exit status of a command proves little: `crm_resource --move` succeeds for a node in standby, and a rule can
override any attribute. So a request that could stop or demote a group by surprise is first put to the scheduler, and
every request is confirmed by a new reading.
"""

import asyncio
import shlex
import time
from collections.abc import Callable, Iterable
from functools import partial

from sundog import polling
from sundog.core.cause import codes
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.tasks import in_thread
from sundog.errors import NotPermitted, SundogError
from sundog.health.problem import join_names
from sundog.messages import msg
from sundog.pacemaker import group_states, tools
from sundog.pacemaker.agent import PacemakerAgent
from sundog.pacemaker.forecast import Forecast, Scenario
from sundog.pacemaker.group_states import find_objection
from sundog.pacemaker.model import PROMOTED, STOPPED, UNPROMOTED, TopResource
from sundog.pacemaker.notes import MaintenanceNote, describe_subject, maintenance_key
from sundog.pacemaker.offers import Unsupported, describe_unmovable
from sundog.pacemaker.reader import Reading
from sundog.pacemaker.status import explain_no_leader
from sundog.pacemaker.tools import Change
from sundog.text import clean

#: The time in which a change must show in a reading.
CONFIRM_S = 10.0
_CONFIRM_POLL_S = 0.3
#: The pause before the agent tries again to finish a move or to end expired maintenance.
RETRY_S = 60.0


def find_group(reading: Reading | None, group: str) -> TopResource:
    """Raises UnknownGroup."""
    resources = reading.report.resources if reading else {}
    if group in resources:
        return resources[group]
    parent = next(
        (name for name, top in resources.items() if any(primitive.id == group for primitive in top.primitives)), ""
    )
    remedy = msg("it is a resource of group {group}", group=parent) if parent else msg("see 'sundog group list'")
    raise UnknownGroup(msg("there is no group {group}", group=clean(group, 80)), remedy)


def check_node(reading: Reading | None, node: str) -> None:
    """Raises SundogError."""
    if reading is None or node not in reading.report.nodes:
        raise SundogError(
            msg("there is no node {node}", node=clean(node, 80)), msg("see 'sundog status'"), code="unknown-node"
        )


class ClusterChanger:
    """Every request returns a text for the operator, and raises SundogError. Callers hold `lock`."""

    def __init__(self, agent: PacemakerAgent) -> None:
        self.lock = asyncio.Lock()
        self._agent = agent
        self._view = agent.view
        self._notes = agent.notes
        self._retry_at: dict[str, float] = {}

    async def _apply(self, changes: Iterable[Change], group: str = "") -> None:
        for change in changes:
            self._agent.log(
                "PCMK-COMMAND", "notice", msg("the agent runs: {command}", command=shlex.join(change)), group
            )
            try:
                await in_thread(self._agent.loop, partial(self._agent.tools.apply, change))
            except SundogError:
                await self._agent.refresh()  # A command that has timed out may still have changed the CIB.
                raise

    async def _confirm(self, is_done: Callable[[Reading], bool], failure: str) -> None:
        try:
            async for _ in polling.attempts_async(CONFIRM_S, _CONFIRM_POLL_S):
                if is_done(await self._agent.read_for_change()):
                    return
            raise SundogError(
                msg("the command has succeeded, but {failure}", failure=failure),
                msg("look for rules and defaults in 'cibadmin --query'"),
                code="not-confirmed",
            )
        finally:
            self._agent.wake()

    async def forecast(self, plan: Callable[[], Scenario]) -> Forecast:
        """Run the scheduler for the scenario that `plan` builds. Both take a while in a large cluster."""
        forecast: Forecast = await in_thread(self._agent.loop, lambda: plan().forecast(self._agent.tools))
        return forecast

    async def _check_promotions(self, reading: Reading, plan: Callable[[], Scenario], exempt: str = "") -> None:
        """Refuse a change that leaves a group other than `exempt` without a promoted instance.

        The comparison is with the scheduler's plan for the unchanged CIB. So a promotion that is still to come is
        protected, and a demotion that would happen anyway hinders nothing.
        """
        resources = [
            resource
            for name, resource in reading.report.resources.items()
            # crm_mon does not say whether a bundle is promotable.
            if name != exempt and (resource.is_promotable or resource.kind == "bundle")
        ]
        if not resources:
            return
        unchanged = await self.forecast(lambda: Scenario(reading))
        changed = await self.forecast(plan)
        demoted = [
            resource.id
            for resource in resources
            if unchanged.list_promoted(resource) - changed.list_promoted(resource)
            and all(
                primitive.target_role not in (STOPPED, UNPROMOTED)
                for primitive in resource.primitives
                if primitive.role == PROMOTED
            )
        ]
        if demoted:
            raise NotPermitted(
                msg("Pacemaker would leave {groups} without a promoted instance", groups=join_names(demoted)),
                msg("check its replicas, its constraints and the drained nodes, or make the change with pcs or crm"),
                code=codes.CANNOT_PLACE,
            )

    def _list_stopped(self, reading: Reading, forecast: Forecast) -> list[str]:
        """Return the groups that should run, but would stop."""
        return [
            name
            for name, resource in reading.report.resources.items()
            if self._view.groups[name].wanted == "online" and forecast.is_stopped(resource)
        ]

    # ---- groups

    async def _read_managed_group(self, group: str) -> tuple[Reading, TopResource]:
        reading = await self._agent.read_for_change()
        resource = find_group(reading, group)
        if not resource.is_managed:
            raise NotPermitted(
                msg("group {group} is in maintenance or unmanaged, so Pacemaker would not act", group=group),
                msg("end the maintenance that 'sundog status' shows"),
                code=codes.IN_MAINTENANCE,
            )
        if any(primitive.is_blocked for primitive in resource.primitives):
            raise NotPermitted(
                msg("group {group} is blocked, so Pacemaker would not act", group=group),
                msg("remove the cause, then run 'sundog group clear {group}'", group=group),
                code=codes.WRONG_STATE,
            )
        return reading, resource

    async def _set_target_role(self, reading: Reading, group: str, role: str) -> None:
        # The setting of a member overrides that of its group. A start changes the group last, and a stop first.
        members = [name for name in reading.cib.find_meta_attribute(group, "target-role") if name != group]
        names = [*members, group] if role == "Started" else [group, *reversed(members)]
        await self._apply((tools.set_meta_attribute(name, "target-role", role) for name in names), group)

        def is_set(later: Reading) -> bool:
            primitives = find_group(later, group).primitives
            return all((primitive.target_role == STOPPED) == (role == "Stopped") for primitive in primitives)

        await self._confirm(is_set, msg("the target role of {group} is not {role}", group=group, role=role))

    async def stop(self, group: str) -> str:
        reading, _ = await self._read_managed_group(group)
        await self._check_promotions(reading, lambda: Scenario(reading).disable(group), exempt=group)
        await self._set_target_role(reading, group, "Stopped")
        return msg("Pacemaker has accepted the stop of {group}", group=group)

    async def start(self, group: str, node: str) -> str:
        reading, resource = await self._read_managed_group(group)
        if reading.report.stops_all:
            raise NotPermitted(
                msg("all resources are stopped by the property stop-all-resources"),
                msg("run 'crm_attribute --name stop-all-resources --delete'"),
                code=codes.WRONG_STATE,
            )
        state = self._view.groups[group]
        all_ids = {primitive.id for primitive in resource.primitives}
        if node and (node != state.owner or resource.is_cloned):
            await self._prefer(reading, resource, node, all_ids, lambda: Scenario(reading).enable(group))
        else:
            if state.condition == group_states.PARTLY_ACTIVE and not resource.is_cloned:
                forecast = await self.forecast(lambda: Scenario(reading).enable(group))
                if not forecast.nodes_of(all_ids):
                    raise NotPermitted(
                        msg("Pacemaker can run all resources of {group} on no node", group=group),
                        msg("see 'sundog explain {group}'", group=group),
                        code=codes.CANNOT_PLACE,
                    )
            await self._check_promotions(reading, lambda: Scenario(reading).enable(group))
        await self._set_target_role(reading, group, "Started")
        return msg("Pacemaker has accepted the start of {group}", group=group)

    async def move(self, group: str, node: str) -> str:
        reading, resource = await self._read_managed_group(group)
        _check_movable(resource)
        state = self._view.groups[group]
        if state.condition not in (group_states.RUNNING, group_states.PARTLY_ACTIVE) or state.owner is None:
            raise NotPermitted(
                msg("group {group} cannot move now: {why}", group=group, why=state.why),
                msg("see 'sundog explain {group}'", group=group),
                code=codes.WRONG_STATE,
            )
        owner = state.owner
        if node == owner:
            return msg("{group} already runs on {node}", group=group, node=node)
        active_ids = {primitive.id for primitive in resource.primitives if primitive.nodes}
        if not node:
            # Without a node, crm_resource would ban the owner, and stop the group if no other node can run it.
            forecast = await self.forecast(lambda: Scenario(reading).locate(group, owner, "-INFINITY"))
            node = next((name for name in forecast.nodes_of(active_ids) if name != owner), "")
        if not node:
            raise NotPermitted(
                msg("Pacemaker can run {group} on no other node", group=group),
                msg("see 'sundog explain {group}'", group=group),
                code=codes.CANNOT_PLACE,
            )
        await self._prefer(reading, resource, node, active_ids, lambda: Scenario(reading))
        await self._confirm(
            lambda later: later.cib.preferred_node(group) == node, msg("the CIB has no constraint for it")
        )
        return msg("Pacemaker has accepted the move of {group} to {node}", group=group, node=node)

    async def _prefer(
        self, reading: Reading, resource: TopResource, node: str, ids: set[str], plan: Callable[[], Scenario]
    ) -> None:
        """Add the constraint that puts the primitives `ids` on the node, if the scheduler would follow it."""
        group = resource.id
        _check_movable(resource)
        check_node(reading, node)
        objection = find_objection(resource, node, reading.report)
        remedy = msg("see 'crm_resource --constraints --resource {group}'", group=group)
        for ban in reading.report.bans_of(resource):
            if ban.is_from_command and ban.node == node and reading.report.nodes[node].is_up:
                remedy = msg("run 'crm_resource --clear --resource {resource}'", resource=ban.resource)
        if not objection:
            forecast = await self.forecast(lambda: plan().locate(group, node, "INFINITY"))
            if forecast.nodes_of(ids) != [node]:
                objection = group_states.KEPT_AWAY
                # A move replaces the constraint of the group, but not that of a member.
                for preference in reading.cib.list_preferences(group):
                    if preference.resource != group and preference.node != node:
                        objection = preference.describe()
                        remedy = msg("run 'crm_resource --clear --resource {resource}'", resource=preference.resource)
        if objection:
            raise NotPermitted(
                msg(
                    "Pacemaker would not run {group} on {node}: {objection}",
                    group=group,
                    node=node,
                    objection=objection,
                ),
                remedy,
                code=codes.CANNOT_PLACE,
            )
        await self._check_promotions(reading, lambda: plan().locate(group, node, "INFINITY"))
        stopped = self._list_stopped(reading, forecast)
        if stopped:
            unchanged = await self.forecast(plan)
            stopped = [name for name in stopped if not unchanged.is_stopped(reading.report.resources[name])]
        if stopped:
            raise NotPermitted(
                msg(
                    "with {group} on {node}, Pacemaker would stop {groups}",
                    group=group,
                    node=node,
                    groups=join_names(stopped),
                ),
                msg("make another node available, or run 'sundog group offline {group}' first", group=stopped[0]),
                code=codes.CANNOT_PLACE,
            )
        self._notes.moves[group] = node
        self._notes.save()
        await self._apply([tools.move_resource(group, node)], group)

    async def clear(self, group: str, node: str) -> str:
        reading = await self._agent.read_for_change()
        resource = find_group(reading, group)
        if node:
            check_node(reading, node)
        failures = [failure for failure in reading.report.failures_of(resource) if node in ("", failure.node)]
        down = [failure.node for failure in failures if not reading.report.nodes[failure.node].is_up]
        cleared = {failure for failure in failures if failure.node not in down}
        if down and not cleared:
            raise NotPermitted(
                msg("Pacemaker cannot clear failures on {node}, which is down", node=down[0]), code=codes.WRONG_STATE
            )
        await self._check_promotions(reading, lambda: Scenario(reading).clear_failures(cleared))
        await self._apply([tools.clean_up_resource(group, node)], group)
        old_calls = {(failure.resource, failure.node, failure.call) for failure in cleared}
        # A failure with another call is a new one. A fail count without a call has not been cleared yet.
        old_calls |= {(failure.resource, failure.node, "") for failure in cleared}
        await self._confirm(
            lambda later: old_calls.isdisjoint(
                (failure.resource, failure.node, failure.call) for failure in later.report.failures
            ),
            msg("Pacemaker still shows the failures of {group}", group=group),
        )
        return (
            msg("{group}: failures cleared, except on {nodes}", group=group, nodes=join_names(down))
            if down
            else msg("{group}: failures cleared", group=group)
        )

    # ---- maintenance

    async def suspend(self, group: str, node: str, note: MaintenanceNote) -> str:
        """Begin maintenance of the node (a drain), else of the group, else of the cluster."""
        reading = await self._agent.read_for_change()
        key = maintenance_key(group, node)
        subject = describe_subject(group, node)
        if node:
            await self._check_drain(reading, node)
            changes = [tools.set_standby(node)]
        elif group:
            find_group(reading, group)
            members = [name for name in reading.cib.find_meta_attribute(group, "maintenance") if name != group]
            changes = [tools.set_meta_attribute(name, "maintenance", "true") for name in (group, *members)]
        else:
            changes = [tools.set_maintenance_mode(True)]
        # The note comes first, so that the maintenance expires even if the agent ends now.
        self._notes.maintenance[key] = note
        self._notes.overdue.pop(key, None)
        self._retry_at.pop(key, None)
        self._notes.save()
        await self._apply(changes, "" if node else group)
        done = "drained" if node else "suspended"
        await self._confirm(
            lambda _: key in self._view.maintenance and self._view.maintenance[key].done == done,
            msg("{subject} is not in maintenance", subject=subject),
        )
        return (
            msg("{node} is in standby, and its groups move away", node=node)
            if node
            else msg("{subject} is in maintenance", subject=subject)
        )

    async def _check_drain(self, reading: Reading, node: str) -> None:
        check_node(reading, node)
        forecast = await self.forecast(lambda: Scenario(reading).put_in_standby(node))
        stopped = self._list_stopped(reading, forecast)
        if stopped:
            raise NotPermitted(
                msg(
                    "with {node} in standby, Pacemaker would stop {groups}",
                    node=node,
                    groups=join_names(stopped),
                ),
                msg("make another node available, or run 'sundog group offline {group}' first", group=stopped[0]),
                code=codes.CANNOT_PLACE,
            )
        await self._check_promotions(reading, lambda: Scenario(reading).put_in_standby(node))

    async def resume(self, group: str, node: str) -> str:
        """End all maintenance of the node, group or cluster, whoever has begun it."""
        reading = await self._agent.read_for_change()
        key = maintenance_key(group, node)
        subject = describe_subject(group, node)
        if node:
            check_node(reading, node)
        elif group:
            find_group(reading, group)
        if key not in self._view.maintenance:
            return msg("{subject} is not in maintenance", subject=subject)
        names = ("standby", "maintenance") if node else ("maintenance", "is-managed")
        await self._check_promotions(reading, lambda: Scenario(reading).end_maintenance(group, node, names))
        await self._apply(_end_maintenance(reading, group, node, names), "" if node else group)
        await self._confirm(
            lambda _: key not in self._view.maintenance, msg("{subject} is still in maintenance", subject=subject)
        )
        return msg("the maintenance of {subject} has ended", subject=subject)

    # ---- the rest of earlier requests

    async def finish_requests(self) -> None:
        """Remove the constraints of finished moves, and end maintenance that has expired."""
        reading = self._view.reading
        if reading is None or explain_no_leader(self._view):
            return
        steps = {
            **{f"move {group}": partial(self._finish_move, reading, group) for group in self._notes.moves},
            **{key: partial(self._expire, reading, key) for key in self._notes.maintenance},
        }
        now = self._agent.loop.time()
        self._retry_at = {key: at for key, at in self._retry_at.items() if at > now and key in steps}
        for key in steps.keys() - self._retry_at.keys():
            try:
                await steps[key]()
            except SundogError as error:
                self._retry_at[key] = now + RETRY_S
                if key in self._notes.maintenance:
                    self._notes.overdue[key] = error
                self._agent.log(
                    "PCMK-REFUSED", "warning", msg("an earlier request is not finished yet: {error}", error=error)
                )

    async def _finish_move(self, reading: Reading, group: str) -> None:
        """Remove the constraint of a move, unless the group would then leave its new node."""
        node = self._notes.moves[group]
        if not reading.is_idle:
            return
        if reading.cib.preferred_node(group) == node and group in reading.report.resources:
            resource = reading.report.resources[group]
            if not resource.is_managed:
                return
            has_arrived = resource.nodes == [node]
            ids = {primitive.id for primitive in resource.primitives if primitive.nodes or not resource.nodes}
            forecast = await self.forecast(
                lambda: Scenario(reading).drop_preference(group) if has_arrived else Scenario(reading)
            )
            is_planned_there = forecast.nodes_of(ids) == [node]
            if is_planned_there and not has_arrived:
                return  # The transition has not begun yet.
            if has_arrived and not is_planned_there:
                self._agent.log(
                    "PCMK-PINNED",
                    "warning",
                    msg(
                        "constraint cli-prefer-{group} stays, because Pacemaker would move {group} away from "
                        "{node} without it",
                        group=group,
                        node=node,
                    ),
                    group,
                )
            else:
                await self._apply([tools.delete_move_constraint(group, node)], group)
            if not has_arrived:
                self._view.record_return(group)
                self._agent.log(
                    "PCMK-REFUSED",
                    "warning",
                    msg("{group} did not come online on {node}", group=group, node=node),
                    group,
                )
        del self._notes.moves[group]
        self._notes.save()
        self._agent.wake()

    async def _expire(self, reading: Reading, key: str) -> None:
        active = self._view.maintenance.get(key)
        if active is not None:
            until = self._notes.maintenance[key].until
            if not until or time.time() < until:
                return
            # Only the attribute that the agent has set is removed.
            names = ("standby",) if active.node else ("maintenance",)
            group, node = active.group, active.node
            await self._check_promotions(reading, lambda: Scenario(reading).end_maintenance(group, node, names))
            self._agent.log(
                "PCMK-EXPIRED",
                "notice",
                msg("the maintenance of {subject} has expired", subject=describe_subject(group, node)),
                group,
            )
            await self._apply(_end_maintenance(reading, group, node, names), group)
            self._agent.wake()
        del self._notes.maintenance[key]
        self._notes.overdue.pop(key, None)
        self._notes.save()


def _check_movable(resource: TopResource) -> None:
    if resource.is_cloned:
        raise Unsupported(describe_unmovable(resource)["reason"])


def _end_maintenance(reading: Reading, group: str, node: str, names: Iterable[str]) -> list[Change]:
    """Return the commands that delete these attributes of the node or group, or that end maintenance mode."""
    cib = reading.cib
    if node:
        return [
            tools.delete_node_attribute(node, name, lifetime)
            for name in names
            for lifetime in cib.find_node_attribute(node, name)
        ]
    if group:
        return [
            tools.delete_meta_attribute(attribute, name)
            for name in names
            for attribute in cib.find_meta_attribute(group, name)
        ]
    return [tools.set_maintenance_mode(False)]
