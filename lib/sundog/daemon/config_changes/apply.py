"""Carries out one configuration change: stops the affected groups, activates the configuration, and waits for the
starts.
"""

import asyncio
from collections.abc import Collection, Mapping
from functools import partial
from typing import Protocol

from sundog import polling
from sundog._cautions import forcing_a_stop
from sundog.core.lead import config_change_probation, operator_requests
from sundog.core.ledger._release import Release
from sundog.core.ledger.ledger import STOP_FAILED, Ledger
from sundog.core.recovery._host_losses import describe_remedy
from sundog.daemon.config import unit_setup_failures
from sundog.daemon.config.rollout import LAYOUT_TIMEOUT_S
from sundog.daemon.config.unit_setup_failures import LayoutReports
from sundog.daemon.config_changes import group_request_preview, impact, version_list_sync
from sundog.daemon.config_changes._adopted_resources import AdoptionContext, find_adopted
from sundog.daemon.config_changes._release import Releases
from sundog.daemon.config_changes.group_restart import GroupRestart, GroupRestartContext
from sundog.daemon.config_changes.plan import ChangePlan, submit
from sundog.daemon.config_changes.resource_starts import ResourceStartContext, wait_for_resources
from sundog.daemon.config_changes.verification import Verification, VerificationContext
from sundog.daemon.config_changes.version_list_sync import ChangeOrigin
from sundog.daemon.tasks import in_thread
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Answer
from sundog.messages import join, msg
from sundog.system import host_speed

_POLL_S = 0.05
_OWNER_POLL_S = 0.2
#: The leader needs a heartbeat or two to learn that an owner has released a resource.
_RELEASE_TIMEOUTS = 3  # multiples of timing.timeout


class ChangeContext(AdoptionContext, GroupRestartContext, ResourceStartContext, VerificationContext, Protocol):
    layout_reports: LayoutReports
    releases: Releases


def _refuse_if_blocked(groups: Collection[str], ledger: Ledger) -> None:
    """Raise SundogError if the stop of one of these groups has failed, before the others are stopped in vain."""
    for name in groups:
        entry = ledger.groups[name]
        if entry.state == STOP_FAILED:
            reason = msg("group {name} did not stop: {reason}", name=name, reason=entry.reason)
            remedy = describe_remedy(name)
            if entry.unproven:
                remedy = msg(
                    "run 'sundog group offline {name}', confirm the stop, and repeat this command",
                    name=name,
                )
            raise SundogError(msg("nothing was applied: {reason}", reason=reason), remedy)


class ConfigChange:
    """Carries out a plan, which must be up to date. Raises SundogError if the plan is refused.

    `stop` allows groups and resources to stop for the change. `undone` is the change that this one rolls back.
    """

    def __init__(
        self,
        daemon: ChangeContext,
        plan: ChangePlan,
        stop: bool,
        undone: "ConfigChange | None" = None,
        is_rollback: bool = False,
    ) -> None:
        self.daemon = daemon
        self.plan = plan
        # Resources that keep running, or are off on request, need no consent.
        stop = stop or bool(plan.resources.kept or plan.resources_to_stop) and not plan.resources.stopped
        self._may_stop = stop
        #: The added resources that were running before the change, as GROUP.RESOURCE.
        self.adopted: list[str] = []
        ledger = plan.ledger
        self.verification: Verification = Verification(daemon, undone.verification.ignored if undone else {})
        if plan.conflict is not None:
            raise plan.conflict
        self._failures = {name: config_change_probation.failure_keys(ledger.groups[name]) for name in plan.live_groups}
        refusal = None if stop else operator_requests.refuse_if_active(plan.resources_to_stop, ledger)
        if refusal is None and not stop and plan.resources.kept:  # the leader would stop these after the change
            refusal = operator_requests.refuse_if_active(plan.groups_to_stop, ledger)
        if refusal is not None:
            raise ConfigProblem(refusal.text, refusal.remedy)
        self._released = plan.list_releases()
        self._is_rollback = is_rollback
        groups_to_restart: list[str] = []
        if stop:
            if plan.refusal is not None:
                raise plan.refusal
            if undone is None:  # nobody repeats an automatic rollback, so it waits for a reset to end the group
                _refuse_if_blocked(plan.groups_to_stop, ledger)
            groups_to_restart += plan.groups_to_stop
        groups_to_restart += [
            name
            for name in sorted(plan.own_groups.difference(groups_to_restart))
            if name in plan.old.groups and (ledger.groups[name].restarter or not impact.owner(ledger, name))
        ]
        self.restart: GroupRestart = GroupRestart(
            daemon, groups_to_restart, plan.old, undone.restart.original_nodes if undone else {}
        )
        #: By group, why the change must be rolled back: its verification has failed, or its owner cannot complete the
        #: change.
        self.unhealthy: dict[str, str] = {}

    async def protect_healthy_groups(self) -> None:
        """Select the groups that `finish` verifies: those that are affected, healthy now, and meant to run
        afterwards.
        """
        old = self.plan.old
        new = self.plan.new
        impacts = await in_thread(self.daemon.loop, partial(self.plan.impacts, {}))
        affected = [
            effect.group
            for effect in impacts
            if effect.node
            and effect.to
            and (
                effect.action != impact.KEEP
                or impact.has_monitoring_changed(old.groups[effect.group], new.groups[effect.group])
            )
        ]
        self.verification = await Verification.for_healthy_groups(self.daemon, old, new, affected)

    async def commit(self, origin: ChangeOrigin) -> Answer:
        """Stop the affected groups and submit the configuration. Raises SundogError if nothing was applied.

        Call `finish` afterwards, unless the reply has `leaving`.
        """
        daemon = self.daemon
        restart = self.restart
        previous_digest = self.daemon.node.ledger.config_digest
        shown = daemon.rollout.visible_change(self.plan.new, self.plan.diff)
        release = Release(daemon.name, self.plan.old.digest, self.plan.new.digest, self._is_rollback, self._released)
        try:
            await daemon.rollout.check_can_send(self.plan.new)
            await self._check_owners_are_current()
            await self._check_no_blockers()
            self.adopted = await find_adopted(daemon, self.plan)
            await self.verification.begin(self.plan.base or 0)
            await restart.stop(later=self._released)
            reply = await submit(daemon.rollout, self.plan, release if self._released else None)
        except SundogError as error:
            # The leader may have accepted a request whose reply is lost.
            restart.forget([name for name in self._released if not daemon.node.ledger.groups[name].restarter])
            await self.verification.end()
            failed = await restart.start()
            error.what += join(
                "",
                (
                    msg("; group {name} did not come back online: {reason}", name=name, reason=reason)
                    for name, reason in failed.items()
                ),
            )
            raise
        if self.plan.new.digest != previous_digest:
            origin = origin._replace(adopted=" ".join(self.adopted))
            await version_list_sync.record_version(daemon, reply["version"], self.plan.new.digest, str(shown), origin)
        return reply

    async def finish(self, version: int) -> Answer:
        """Start the stopped groups again. Return the fields `failed` and `layout_failures` of the reply.

        If `unhealthy` is set afterwards, the caller rolls the change back (auto_rollback.py).
        """
        restart = self.restart
        self.unhealthy = await self._wait_for_dropped_units(version)
        self.unhealthy = self.unhealthy or await self._wait_for_owners(version, self.plan.resources_to_stop)
        if self.unhealthy:
            return {"failed": self.unhealthy, "layout_failures": []}
        await self._wait_for_release()
        # A group that kept running may already have failed under the new configuration. That failure must not be
        # cleared.
        cleared = [name for name in self.plan.resources_to_stop if self._failures[name]]
        replaced = [name for name in self.plan.diff.changed if name not in self.plan.live_groups or name in cleared]
        await restart.prepare_start(version, {*replaced, *self.plan.own_groups.intersection(restart.original_nodes)})
        for name in cleared:
            self._failures[name] &= config_change_probation.failure_keys(self.daemon.node.ledger.groups[name])
        return await self._start_and_verify(version)

    async def report_release(self, reply: Answer) -> None:
        """Add to the reply what the nodes have done with the kept resources. Call this after `finish`."""
        if self.plan.resources.kept and not self.unhealthy:
            result = await self.daemon.releases.collect_results(self.plan)
            reply.update(result, failed={**result["failed"], **reply["failed"]})

    async def abandon(self) -> None:
        """Hand the unhealthy groups over to normal recovery. Call this if no rollback follows."""
        await self.verification.end()
        entries = self.daemon.node.ledger.groups
        others = [name for name in self.restart.original_nodes if entries[name].restarter not in ("", self.daemon.name)]
        await self.restart.request_starts([*self.plan.diff.removed, *others])

    async def _check_owners_are_current(self) -> None:
        """Raise SundogError unless the owners of the released resources run the configuration that names them."""
        daemon = self.daemon
        version = self.plan.ledger.config_version
        owners = {impact.owner(self.plan.ledger, name) or "" for name in self._released} - {daemon.name}
        if not owners:
            return
        await daemon.layout_reports.wait_for_nodes(version, owners)
        for node, reply in (await daemon.peers.ask_all({"op": "versions", "here": True}, sorted(owners))).items():
            if reply.get("here") != version:
                lag = msg("{node} does not have configuration {version}", node=node, version=version)
                raise SundogError(
                    msg("nothing was applied: {reason}", reason=reply.get("error", lag)), msg("see 'sundog status'")
                )

    async def _wait_for_dropped_units(self, version: int) -> dict[str, str]:
        """Wait for the owners of the released resources, even if one restarts. Return, by group, why one has failed."""
        async for _ in polling.attempts_async(host_speed.scale(LAYOUT_TIMEOUT_S), host_speed.scale(_OWNER_POLL_S)):
            release = self.daemon.node.ledger.release
            if release is None or not release.pending:
                break
            if failures := await self._wait_for_owners(version, release.pending):
                return failures
        return {}

    async def _check_no_blockers(self) -> None:
        """Raise SundogError if blocking processes use a resource that must stop, as before the stop of a
        whole group.
        """
        groups = (*self.plan.resources_to_stop, *self._released)
        stopping = {name: self.plan.resources.list_stopped(name) for name in groups}
        for name, resources in stopping.items():
            if not resources:
                continue
            blockers = await group_request_preview.blockers_on_node(
                self.daemon,
                self.plan.old.groups[name],
                impact.owner(self.daemon.node.ledger, name),
                resources,
                stopping,
            )
            if blockers:
                raise SundogError(
                    msg(
                        "nothing was applied: group {name} may be in use: {blockers}",
                        name=name,
                        blockers=join("; ", blockers),
                    ),
                    forcing_a_stop(
                        msg(
                            "try again when that cause is gone, or first run 'sundog group offline {name} --force'",
                            name=name,
                        )
                    ),
                )

    async def _wait_for_owners(self, version: int, groups: Collection[str]) -> dict[str, str]:
        """Wait until the owners of these groups have activated the configuration.

        Return, by group, why an owner failed to.
        """
        owners = {name: impact.owner(self.daemon.node.ledger, name) or "" for name in groups}
        failures = await self.daemon.layout_reports.wait_for_nodes(version, set(owners.values())) if owners else []
        return {
            name: msg("{node}: {cause}", node=node, cause=failure["cause"])
            for name, node in owners.items()
            for failure in failures
            if failure["node"] == node and failure["group"] in (None, name)
        }

    async def _wait_for_release(self) -> None:
        """Wait until the ledger no longer reserves the stopped resources, which another group may be about to take."""
        daemon = self.daemon
        await polling.wait_until_async(
            lambda: all(
                daemon.node.ledger.groups[name].exclusive_resources == self.plan.new.groups[name].holds
                for name in self.plan.resources_to_stop
            ),
            _RELEASE_TIMEOUTS * daemon.cluster.timing.timeout_s,
            host_speed.scale(_POLL_S),
        )

    async def _start_and_verify(self, version: int) -> Answer:
        daemon = self.daemon
        restart = self.restart
        verification = self.verification
        verification.record_existing_failures()
        refused = await restart.request_starts(self.plan.diff.removed)
        verified = list(verification.ignored)
        self.unhealthy = (
            {name: reason for name, reason in refused.items() if name in verified}
            or await self._wait_for_owners(version, [name for name in verified if name not in restart.original_nodes])
            or await verification.wait_for_result(self.plan.new, {*restart.original_nodes, *self.plan.live_groups})
        )
        if self.unhealthy:
            return {"failed": self.unhealthy, "layout_failures": []}
        await verification.end()
        not_back, failures = await asyncio.gather(
            restart.wait_until_online(self.plan.diff.removed, refused), daemon.layout_reports.wait_for_nodes(version)
        )
        outdated_nodes = {failure["node"] for failure in failures if failure["group"] is None}
        starting = {
            name: names
            for name, names in self._starting_resources().items()
            if name not in verified and impact.owner(daemon.node.ledger, name) not in outdated_nodes
        }
        not_started = await wait_for_resources(daemon, starting, self._failures)
        return {
            "failed": {**not_back, **not_started, **unit_setup_failures.messages_by_group(failures)},
            "layout_failures": failures,
            **({"unverified": verification.unverified} if verification.unverified else {}),
        }

    def _starting_resources(self) -> Mapping[str, list[str]]:
        """Return, for each group that stays online, the resources that start."""
        return {
            name: [
                resource.name
                for resource in self.plan.new.groups[name].resources
                if resource not in self.plan.old.groups[name].resources
                or resource.name in self.plan.resources_to_stop.get(name, ())
            ]
            for name in self.plan.live_groups
        }
