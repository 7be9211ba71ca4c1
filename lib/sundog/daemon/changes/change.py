"""Carries out one change of the configuration: stops what it concerns, puts it in force, and waits for the starts."""

import asyncio
from functools import partial
from typing import Collection, Mapping, Optional

from sundog.config.diff import Diff, affected, diff
from sundog.config.model import Cluster
from sundog.core.lead import probation, requests
from sundog.core.ledger import upkeep
from sundog.core.place import restarts
from sundog.daemon.changes import impact, preview, versions
from sundog.daemon.changes.additions import unstarted
from sundog.daemon.changes.removal import must_be_fenced
from sundog.daemon.changes.restart import Restart
from sundog.daemon.changes.verification import Verification
from sundog.daemon.changes.versions import Origin
from sundog.daemon.loop import Daemon
from sundog.daemon.settings import layouts
from sundog.daemon.tasks import in_thread
from sundog.errors import ConfigProblem, SundogError
from sundog.json_types import Answer

_POLL_S = 0.05
#: The leader needs a heartbeat or two to learn that an owner has given something up.
_RELEASED_WITHIN = 3  # timeouts


def must_be_alone(daemon: Daemon, own: Collection[str] = ()) -> None:
    """A change that overtook another would be judged by groups that are down only for that one."""
    for name, entry in daemon.node.ledger.groups.items():
        if (
            entry.restarter not in ("", restarts.LEADER)
            and name in daemon.settlement.cluster.groups
            and not (name in own and entry.restarter == daemon.name)
        ):
            raise SundogError(
                f"another change is under way on {entry.restarter}, and has stopped group {name}",
                f"wait for its end: 'sundog status --watch'; 'sundog group online {name}' calls it off",
            )


def to_stop(daemon: Daemon, old: Cluster, new: Cluster, change: Diff, base: Optional[int]) -> list[str]:
    """The groups that stop as a whole. Raises SundogError where the change would be refused anyway."""
    settlement = daemon.settlement
    ledger = daemon.node.ledger
    settlement.must_be_based_on(base, new)
    settlement.must_be_possible(change, new)
    must_be_fenced(change.going, ledger)
    live = settlement.extensible(change, new)
    groups = impact.must_stop(change, ledger, live)
    groups += impact.dependents(old, ledger, groups)
    partly = [name for name in change.partial if name in live]
    for name in (*groups, *partly):
        if upkeep.suspended(ledger.upkeep, name) is not None:
            raise ConfigProblem(
                f"group {name} is suspended, and the change would stop it",
                f"resume it, or first run 'sundog group offline {name}'",
            )
    for name in partly:
        for resource in sorted(upkeep.parts(ledger.upkeep, name).intersection(affected(old, new, name))):
            raise ConfigProblem(
                f"{name}.{resource} is suspended, and the change would stop it",
                f"first run 'sundog resource resume {name}.{resource}'",
            )
    return groups


class Change:
    """From `old`, which is in force, to `new`. `stop`: groups and resources may stop for it. Raises SundogError.

    `in_steps`: as Removal.in_steps. `undone`: the change that this one rolls back.
    """

    def __init__(
        self,
        daemon: Daemon,
        old: Cluster,
        new: Cluster,
        base: Optional[int],
        stop: bool,
        in_steps: bool = False,
        undone: "Optional[Change]" = None,
    ) -> None:
        self.daemon = daemon
        self.old = old
        self.new = new
        self.base = base
        self._stop = stop
        self.diff = diff(old, new)
        ledger = daemon.node.ledger
        self._earlier = {*undone.restart.homes, *undone.verification.ignored} if undone else set()
        self.verification: Verification = Verification(daemon, undone.verification.ignored if undone else {})
        must_be_alone(daemon, self._earlier)
        self._live = daemon.settlement.extensible(self.diff, new)
        #: By group that stays online, the resources that stop.
        self._stops = {name: affected(old, new, name) for name in self.diff.partial if name in self._live}
        self._failures = {name: probation.failures(ledger.groups[name]) for name in self._live}
        refused = None if stop else requests.still_active(self._stops, ledger)
        if refused is not None:
            raise ConfigProblem(refused.text, refused.remedy)
        # Under an earlier leader, nodes give up their groups first by a configuration that stops nothing else.
        self._leaves = in_steps and any(requests.ties(node, ledger) for node in self.diff.going)
        whole = to_stop(daemon, old, new, self.diff, base) if stop and not self._leaves else []
        whole += [
            name
            for name in sorted(self._earlier.difference(whole))
            if name in old.groups and (ledger.groups[name].restarter or not impact.owner(ledger, name))
        ]
        self.restart: Restart = Restart(daemon, whole, old, undone.restart.homes if undone else {})
        #: By group, why the change has to be undone: its verification has failed, or it is stuck halfway.
        self.unhealthy: dict[str, str] = {}

    async def protect_healthy_groups(self) -> None:
        """Have `finish` verify the groups that the change concerns, that are healthy, and that are to run after."""
        old = self.old
        new = self.new
        impacts = (
            []
            if self._leaves
            else await in_thread(
                self.daemon.loop, partial(impact.impacts, old, new, self.diff, self.daemon.node.ledger, self._live, {})
            )
        )
        concerned = [
            one.group
            for one in impacts
            if one.node
            and one.to
            and (
                one.action != impact.KEEP or impact.is_watched_differently(old.groups[one.group], new.groups[one.group])
            )
        ]
        self.verification = await Verification.of_healthy(self.daemon, old, new, concerned)

    async def put_in_force(self, origin: Origin) -> Answer:
        """Unless the answer has `leaving`, `finish` has to follow. Raises SundogError where nothing was applied."""
        daemon = self.daemon
        restart = self.restart
        in_force = self.daemon.node.ledger.config_digest
        try:
            await self._must_be_unused()
            await self.verification.begin(self.base or 0)
            await restart.stop()
            answer = await daemon.settlement.apply(
                self.new.source,
                self.new.files,
                self.base,
                stops_later=self._stop and self._leaves,
                in_steps=self._leaves,
                old=self.old,
            )
        except SundogError as error:
            await self.verification.end()
            failed = await restart.start()
            error.what += "".join(f"; group {name} is not back: {why}" for name, why in failed.items())
            raise
        if self.new.digest != in_force and not answer.get("leaving"):
            await versions.record(daemon, answer["version"], self.new.digest, str(self.diff), origin)
        return answer

    async def finish(self, version: int) -> Answer:
        """Start what has stopped: `failed` and `layout_failures` of the answer. With `unhealthy`, see undo.py."""
        restart = self.restart
        self.unhealthy = await self._not_taken(version, self._stops)
        if self.unhealthy:
            return {"failed": self.unhealthy, "layout_failures": []}
        await self._released()
        # A group that runs on may have failed by the new configuration already, which must not be cleared.
        cleared = [name for name in self._stops if self._failures[name]]
        replaced = [name for name in self.diff.changed if name not in self._live or name in cleared]
        await restart.applied(version, {*replaced, *self._earlier.intersection(restart.homes)})
        for name in cleared:
            self._failures[name] &= probation.failures(self.daemon.node.ledger.groups[name])
        return await self._started(version)

    async def give_up(self) -> None:
        """After `unhealthy`, where no rollback follows: ordinary recovery takes over."""
        await self.verification.end()
        entries = self.daemon.node.ledger.groups
        others = [name for name in self.restart.homes if entries[name].restarter not in ("", self.daemon.name)]
        await self.restart.ask_back([*self.diff.removed, *others])

    async def _must_be_unused(self) -> None:
        """As before the stop of a whole group, users of the resources are looked for first."""
        for name, resources in {} if self._leaves else self._stops.items():
            found = await preview.obstacles_on(
                self.daemon, self.old.groups[name], impact.owner(self.daemon.node.ledger, name), resources
            )
            if found:
                raise SundogError(
                    f"nothing was applied: group {name} is in use: {'; '.join(found)}",
                    f"end that use, or first run 'sundog group offline {name} --anyway'",
                )

    async def _not_taken(self, version: int, groups: Collection[str]) -> dict[str, str]:
        """Wait until the owners of these groups have the configuration. By group, why its owner has not."""
        owners = {name: impact.owner(self.daemon.node.ledger, name) or "" for name in groups}
        failures = await self.daemon.layouts.after_apply(version, set(owners.values())) if owners else []
        return {
            name: f"{node}: {one['cause']}"
            for name, node in owners.items()
            for one in failures
            if one["node"] == node and one["group"] in (None, name)
        }

    async def _released(self) -> None:
        """Wait until the ledger has let go of what was stopped: another group may be about to get it."""
        daemon = self.daemon
        until = daemon.loop.time() + _RELEASED_WITHIN * daemon.cluster.timing.timeout_s
        while daemon.loop.time() < until and any(
            daemon.node.ledger.groups[name].holds != self.new.groups[name].holds for name in self._stops
        ):
            await asyncio.sleep(_POLL_S)

    async def _started(self, version: int) -> Answer:
        daemon = self.daemon
        restart = self.restart
        verification = self.verification
        verification.note_failures()
        refused = await restart.ask_back(self.diff.removed)
        verified = list(verification.ignored)
        self.unhealthy = (
            {name: why for name, why in refused.items() if name in verified}
            or await self._not_taken(version, [name for name in verified if name not in restart.homes])
            or await verification.outcome(self.new, {*restart.homes, *self._live})
        )
        if self.unhealthy:
            return {"failed": self.unhealthy, "layout_failures": []}
        await verification.end()
        not_back, failures = await asyncio.gather(
            restart.wait(self.diff.removed, refused), daemon.layouts.after_apply(version)
        )
        behind = {one["node"] for one in failures if one["group"] is None}
        starting = {
            name: names
            for name, names in self._starts().items()
            if name not in verified and impact.owner(daemon.node.ledger, name) not in behind
        }
        not_started = await unstarted(daemon, starting, self._failures)
        return {"failed": {**not_back, **not_started, **layouts.by_group(failures)}, "layout_failures": failures}

    def _starts(self) -> Mapping[str, list[str]]:
        """By group that stays online, the resources that start."""
        return {
            name: [
                one.name
                for one in self.new.groups[name].resources
                if one not in self.old.groups[name].resources or one.name in self._stops.get(name, ())
            ]
            for name in self._live
        }
