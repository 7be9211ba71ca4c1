"""The plan of one configuration change: the difference, the groups to stop, and the reasons to refuse it.

`diff`, `apply`, `rollback` and the automatic rollback all start with `make_plan` and hand the result on.

The difference depends only on the two configurations, so a coordinator computes it once (ConfigRollout.difference). The
rest of a plan also depends on the state of the cluster, which can change across any await: while nodes are emptied or
groups stop, for example. After such a wait, `ChangePlan.updated` evaluates that part again if the state has changed.

Other nodes never get the plan. The leader judges the request by its own ledger (core/lead/operator_requests.py), and
each node compares the new configuration with the one that it has, which may be an older one (daemon/config/rollout.py).
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sundog.config.diff import ConfigDiff, resources_to_stop
from sundog.config.model import Cluster
from sundog.core.lead import _releases, ledger_size, operator_requests
from sundog.core.ledger import maintenance
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._release import GroupRelease, Release
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.placement import pending_restart_marks
from sundog.core.placement.constraints import NodeConditions
from sundog.core.recovery._applications import list_optional_resources
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes import _renames, additions, impact
from sundog.daemon.config_changes._kept_resources import KeptResources, correct_impact, names_in_group, select_kept
from sundog.daemon.config_changes.node_removal import check_fenced
from sundog.errors import ConfigProblem, SundogError
from sundog.incident.start_stop_durations import GroupDurations
from sundog.messages import msg
from sundog.net.codec import measure_ledger
from sundog.records import dataclass

LinkStatesByNode = Mapping[str, Mapping[str, str]]


@dataclass(frozen=True)
class ChangePlan:
    """The steps needed to get from the active configuration `old` to `new`."""

    old: Cluster
    new: Cluster
    #: The version on which the operator based the change; None if any version will do.
    base: int | None
    diff: ConfigDiff
    #: The groups that this coordinator has stopped for the change that this one rolls back.
    own_groups: frozenset[str]

    # The state by which the fields below were evaluated.
    ledger: Ledger
    local_config: Cluster
    link_states: LinkStatesByNode

    #: The groups that stay online while their resources change, each with its exclusive resources afterwards.
    live_groups: Mapping[str, tuple[str, ...]]
    #: The running groups that stop as a whole, including those that run `after` one of them.
    groups_to_stop: tuple[str, ...]
    #: For each live group that restarts in part, the resources that stop.
    resources_to_stop: Mapping[str, Sequence[str]]

    #: Another change is under way.
    conflict: SundogError | None
    #: The change is outdated, or this cluster cannot use the new configuration.
    invalid: SundogError | None
    #: A group or resource that must stop cannot: it is suspended, or its node is down and not fenced.
    blocked: SundogError | None

    #: The resources, as GROUP.RESOURCE, that are meant to keep running if the change removes them.
    keep: Sequence[str] = ()
    #: Of the resources whose units stop, those that keep running and those that do not.
    resources: KeptResources = KeptResources()
    #: This is an automatic rollback. It adds only what the cluster has stopped a moment ago, so no host is asked.
    is_automatic: bool = False

    @property
    def refusal(self) -> SundogError | None:
        """The reason why the change would be refused even if groups may stop for it."""
        return self.conflict or self.invalid or self.blocked

    def updated(self, rollout: ConfigRollout) -> "ChangePlan":
        """Return the plan for the present state of the cluster: this one, unless that state has changed."""
        if (
            rollout.ledger() is self.ledger
            and rollout.cluster is self.local_config
            and _link_states(rollout, self.old, self.diff) == self.link_states
        ):
            return self
        return _evaluate(
            rollout, self.old, self.new, self.base, self.diff, self.own_groups, self.keep, self.is_automatic
        )

    def impacts(
        self,
        times: Mapping[str, GroupDurations],
        conditions: NodeConditions | None = None,
    ) -> list[impact.ImpactForecast]:
        """Forecast the effect on each group. This is slow in a large cluster, so call it in a thread."""
        found = impact.forecast_impacts(self.old, self.new, self.diff, self.ledger, self.live_groups, times, conditions)
        return [correct_impact(uncorrected, self.resources) for uncorrected in found]

    def list_releases(self) -> dict[str, GroupRelease]:
        """Return the running groups that release resources, and those whose stop would also stop one of them."""
        running = (*self.groups_to_stop, *self.resources_to_stop)
        kept = {name: names for name in running if (names := names_in_group(self.resources.kept, name))}
        beneath = [
            name
            for name in self.groups_to_stop
            if kept and name not in kept and kept.keys() & impact.running_dependents(self.old, self.ledger, [name])
        ]
        return {
            name: GroupRelease(tuple(kept.get(name, ())), name in self.groups_to_stop, holds=self._identify_kept(name))
            for name in (*kept, *beneath)
        }

    def _identify_kept(self, group: str) -> tuple[str, ...]:
        if not supports(self.ledger.format, Feature.RELEASE_HOSTS):
            return ()
        names = names_in_group(self.resources.kept, group)
        kept = [resource for resource in self.old.groups[group].resources if resource.name in names]
        return tuple(key for resource in kept for key in _releases.identify_released(resource))

    def list_additions(self) -> list[additions.Addition]:
        """Return the added resources for which their hosts must be checked."""
        return [] if self.is_automatic else additions.list_additions(self.old, self.new, self.ledger)


def make_plan(
    rollout: ConfigRollout,
    old: Cluster,
    new: Cluster,
    base: int | None,
    own_groups: Collection[str] = (),
    keep: Sequence[str] = (),
    is_automatic: bool = False,
) -> ChangePlan:
    """Plan a change. Refusals are recorded in the plan and not raised, so that a preview can show them."""
    return _evaluate(rollout, old, new, base, rollout.difference(old, new), frozenset(own_groups), keep, is_automatic)


async def submit(rollout: ConfigRollout, plan: ChangePlan, release: Release | None = None) -> dict[str, Any]:
    """Ask the leader to activate the new configuration. Raises SundogError."""
    bundle = await rollout.prepare(plan.new)
    # No await may come between this check and the request: the leader takes this node's configuration as the base.
    plan = plan.updated(rollout)
    if plan.invalid is not None:
        raise plan.invalid
    if (overtaken := _releases.refuse_unless_running(release, plan.ledger)) is not None:
        raise overtaken
    running = [*plan.live_groups, *(release.groups if release else ())]
    refused = operator_requests.refuse_if_active(impact.groups_to_stop(plan.diff, plan.ledger, running), plan.ledger)
    if refused is not None:
        raise ConfigProblem(refused.text, refused.remedy)
    return await rollout.propose(plan.new, plan.diff, bundle, plan.live_groups, release)


def _evaluate(
    rollout: ConfigRollout,
    old: Cluster,
    new: Cluster,
    base: int | None,
    diff: ConfigDiff,
    own_groups: frozenset[str],
    keep: Sequence[str],
    is_automatic: bool,
) -> ChangePlan:
    ledger = rollout.ledger()
    renames = _renames.list_renames(old, new, diff)
    unordered = _renames.list_unordered(old, new, renames)
    # Such a group stops before the change, because its owner would stop the resource while the next one starts it.
    giving = {rename.group for rename in unordered}
    live_groups = {name: holds for name, holds in rollout.live_groups(diff, new).items() if name not in giving}
    groups = impact.groups_to_stop(diff, ledger, live_groups)
    groups += impact.running_dependents(old, ledger, groups)
    resources = {
        name: resources_to_stop(old, new, name, impact.owner(ledger, name))
        for name in diff.partial
        if name in live_groups
    }
    running = {name: impact.list_wanted_resources(ledger, old.groups[name]) for name in (*groups, *resources)}
    parts = {name: [resource for resource in names if resource in running[name]] for name, names in resources.items()}
    outcome = select_kept(old, new, keep, {**running, **parts})
    # A suspension forbids only real stops.
    stopping = {name: outcome.list_stopped(name) for name in resources} if outcome.kept else resources
    stopping_groups = [name for name in groups if not outcome.kept or outcome.list_stopped(name)]
    plan = ChangePlan(
        old=old,
        new=new,
        base=base,
        diff=diff,
        own_groups=own_groups,
        ledger=ledger,
        local_config=rollout.cluster,
        link_states=_link_states(rollout, old, diff),
        live_groups=live_groups,
        groups_to_stop=tuple(groups),
        resources_to_stop=resources,
        conflict=_releases.refuse_if_pending(ledger) or _find_conflict(rollout, ledger, own_groups),
        invalid=_validate(rollout, new, base, diff)
        or _renames.refuse_if_held(ledger, renames)
        or _find_stopped_storage(ledger, new),
        blocked=_find_blocker(ledger, diff, stopping_groups, {name: each for name, each in stopping.items() if each}),
        keep=keep,
        resources=outcome,
        is_automatic=is_automatic,
    )
    invalid = plan.invalid or _validate_release(plan, unordered)
    return replace(plan, invalid=invalid or additions.refuse_if_absent(plan.list_additions(), ledger))


def _validate_release(plan: ChangePlan, unordered: Sequence[_renames.Rename]) -> SundogError | None:
    """Return an error if the resources cannot keep running, or the ledger cannot record them."""
    groups = plan.list_releases()
    if not groups:
        return None
    # Such a group stops only after the change.
    for rename in (candidate for candidate in unordered if candidate.group in groups):
        return ConfigProblem(
            msg("{resource} would start as {other} before it has stopped").format(**rename.labels),
            msg("first apply a change that only removes it"),
        )
    for name, released in groups.items():
        for resource in plan.ledger.groups[name].stop_records.keys() & set(released.resources):
            # The host would start it at its next boot.
            return ConfigProblem(
                msg("{resource} is stopped on request, so it cannot keep running", resource=f"{name}.{resource}"),
                msg("start it first, or remove it from the configuration"),
            )
    release = Release("", plan.old.digest, plan.new.digest, False, groups)
    projected = _releases.record_release(release, 0, ledger_size.project_ledger(plan.ledger, plan.new))
    if measure_ledger(projected) > ledger_size.MAX_BYTES:
        return ConfigProblem(
            msg("the ledger has no room to record so many resources that keep running"),
            msg("release one group at a time with 'sundog group remove --keep-running'"),
        )
    return None


def _link_states(rollout: ConfigRollout, old: Cluster, diff: ConfigDiff) -> LinkStatesByNode:
    """Copy the states of the links, if the change depends on them. They are not in the ledger."""
    if not diff.heartbeat_sections:
        return {}
    return {node: dict(rollout.link_states(node)) for node in old.nodes if node not in diff.going}


def _find_conflict(rollout: ConfigRollout, ledger: Ledger, own_groups: Collection[str]) -> SundogError | None:
    """Return an error if another change has stopped a group.

    A change that overtook another would be verified against groups that are down only because of that other change.
    """
    for name, entry in ledger.groups.items():
        is_own = name in own_groups and entry.restarter == rollout.name
        if entry.restarter not in ("", pending_restart_marks.LEADER) and name in rollout.cluster.groups and not is_own:
            return SundogError(
                msg(
                    "another change is under way on {restarter}, and has stopped group {name}",
                    restarter=entry.restarter,
                    name=name,
                ),
                msg(
                    "wait until it ends ('sundog status --watch'), or cancel it with 'sundog group online {name}'",
                    name=name,
                ),
            )
    return None


def _validate(rollout: ConfigRollout, new: Cluster, base: int | None, diff: ConfigDiff) -> SundogError | None:
    try:
        rollout.check_base_version(base, new)
        rollout.validate_change(diff, new)
    except SundogError as error:
        return error
    return None


def _find_stopped_storage(ledger: Ledger, new: Cluster) -> SundogError | None:
    """Return an error if a resource that is stopped on request would keep its group's storage off."""
    for name, group in new.groups.items():
        stopped = ledger.groups.get(name, NEW_ENTRY).stop_records
        for resource in sorted(stopped.keys() - set(list_optional_resources(group)) if stopped else ()):
            if group.find_resource(resource) is not None:
                text = msg("{resource} is stopped on request, and the data of its group would depend on it")
                label = f"{name}.{resource}"
                return ConfigProblem(text.format(resource=label), f"sundog resource start {label}")
    return None


def _find_blocker(
    ledger: Ledger, diff: ConfigDiff, groups: Sequence[str], resources: Mapping[str, Sequence[str]]
) -> SundogError | None:
    try:
        check_fenced(diff.going, ledger)
    except SundogError as error:
        return error
    for name in (*groups, *resources):
        if maintenance.find_suspension(ledger.maintenance, name) is not None:
            return ConfigProblem(
                msg("group {name} is suspended, and the change would stop it", name=name),
                msg("resume it, or first run 'sundog group offline {name}'", name=name),
            )
    for name, stopping in resources.items():
        suspended = maintenance.suspended_parts(ledger.maintenance, name).intersection(stopping)
        if suspended:
            resource = min(suspended)
            return ConfigProblem(
                msg("{name}.{resource} is suspended, and the change would stop it", name=name, resource=resource),
                msg("first run 'sundog resource resume {name}.{resource}'", name=name, resource=resource),
            )
    return None
