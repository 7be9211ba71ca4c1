"""Compares what each monitor did under CLUSTERPRO with what it will do, and leaves every difference to a person.

One side is read from clp.conf, and the other from the finished configuration. A value that the conversion has limited
or replaced therefore shows as a difference, whether or not the conversion mentions it.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from sundog.clusterpro.importer.behaviour import MonitorBehaviour, MonitorComparison, RecoveryStage
from sundog.clusterpro.importer.draft import SAFETY, TODO, Draft, display_name
from sundog.clusterpro.importer.elements import Element, KeyPath
from sundog.clusterpro.importer.sections import monitor_recovery
from sundog.clusterpro.importer.sections.groups import ImportedGroup
from sundog.clusterpro.importer.sections.monitor_timing import Polling
from sundog.clusterpro.importer.sections.monitor_types import MonitorJob
from sundog.clusterpro.importer.sections.settings import DEFAULT_MOVES, DEFAULT_RESTARTS
from sundog.config.fields import Duration
from sundog.messages import msg

_FINAL_ACTIONS = {
    monitor_recovery.STOP_GROUP: "stop-group",
    monitor_recovery.STOP_SERVICE: "stop-service",
    monitor_recovery.STOP_RESOURCE: "stop-resource",
    monitor_recovery.REBOOT: "reboot",
    **dict.fromkeys(monitor_recovery.RESETS, "reset-host"),
}


class ImportedCheck(NamedTuple):
    """One copy of a monitor. `job.path` is a monitor or a resource, and a combination has no `polling`."""

    job: MonitorJob
    group: ImportedGroup | None
    polling: Polling | None

    @property
    def is_health_check(self) -> bool:
        return self.group is not None and self.job.path[2] == "resources"

    @property
    def resource(self) -> str:
        return self.job.path[-1] if self.is_health_check else str(self.job.draft.get(self.job.key("resource"), ""))

    @property
    def can_fail_over(self) -> bool:
        return self.group is not None and len(self.group.servers) > 1 and not self.group.is_manual


def compare_check(check: ImportedCheck, resource_names: Mapping[str, str]) -> MonitorBehaviour:
    """Return the behaviour in Sundog. `resource_names` has the new name of each resource of clp.conf."""
    job = check.job
    before = after = MonitorBehaviour()
    if check.polling is not None:
        before = _describe_source_timing(check.polling)
        after = _describe_result_timing(job.draft.get(job.key("watch") if check.is_health_check else job.path))
    if job.element.tag == "pidw":  # SMF restarts a process as soon as it exits
        after = after._replace(tolerates_errors_s=0)
    before = before._replace(actions=_simplify(check, _list_source_actions(check, resource_names)))
    after = after._replace(actions=_simplify(check, _list_result_actions(check)))
    record_comparison(job.draft, job.element, job.path, before, after)
    return after


def record_comparison(
    draft: Draft, element: Element, path: KeyPath, before: MonitorBehaviour, after: MonitorBehaviour
) -> None:
    comparison = _identify(element)._replace(target=".".join(path), clusterpro=before, sundog=after)
    draft.comparisons.append(comparison)
    action = msg("see its table in the report, and accept the difference or change its keys")
    if set(comparison.differences) - {"actions"}:
        text = msg("monitor {monitor} does not act after the same time as under CLUSTERPRO", monitor=comparison.name)
        draft.add_note(TODO, "monitor-timing", element, path, text, action)
    if "actions" in comparison.differences:
        text = msg("monitor {monitor} does not take the same actions as under CLUSTERPRO", monitor=comparison.name)
        draft.add_note(TODO, "monitor-actions", element, path, text, action)


def record_omission(draft: Draft, element: Element, text: str, action: str) -> None:
    """Leave a monitor that is not imported to a person."""
    draft.comparisons.append(_identify(element))
    text = msg("monitor {monitor} is not imported; {text}", monitor=display_name(element.key), text=text)
    draft.add_todo("unsupported-monitor", element, (), text, action)


def note_general_differences(draft: Draft, checks: list[ImportedCheck]) -> None:
    """State the rules that are a TODO only if they can shift a recovery by more than one check interval."""
    if any(check.group is not None for check in checks):
        text = msg(
            "start_wait ends at the first good check; a monitor waits while the health check of a needed resource fails"
        )
        draft.add_note(SAFETY, "recovery-waits", draft.root, (), text, msg("see docs/reference/recovery.md"))


def _identify(element: Element) -> MonitorComparison:
    return MonitorComparison(display_name(element.key), display_name(element.tag), element.path, element.line)


def _describe_source_timing(polling: Polling) -> MonitorBehaviour:
    errors_s = polling.retries * polling.interval_s
    hang_s = {"retry": errors_s + (polling.retries + 1) * polling.timeout_s, "recover": polling.timeout_s}
    return MonitorBehaviour(polling.interval_s, polling.start_wait_s, errors_s, hang_s.get(polling.on_timeout))


def _describe_result_timing(keys: Mapping[str, Any]) -> MonitorBehaviour:
    def seconds(key: str) -> int:
        return round(Duration(keys[key]).seconds) if key in keys else 0

    errors_s = (keys["tries"] - 1) * seconds("retry_every")
    hang_s = {"retry": errors_s + keys["tries"] * seconds("within"), "recover": seconds("within")}
    return MonitorBehaviour(seconds("every"), seconds("start_wait"), errors_s, hang_s.get(keys["on_timeout"]))


def _list_source_actions(check: ImportedCheck, resource_names: Mapping[str, str]) -> list[RecoveryStage]:
    draft, element = check.job.draft, check.job.element
    if draft.is_recovery_disabled:
        return []

    def read(default: int, *paths: str) -> int:
        return draft.read_number(element.child("emergency").child(*paths), default)

    stages = [RecoveryStage("script", read(0, "threshold/script"))]
    kind, name = element.child("relation/type").text, element.child("relation/name").text
    if kind != monitor_recovery.LOCAL_SERVER and check.group is not None:
        if kind == "grp":
            is_own = name in ("", monitor_recovery.ALL_GROUPS, check.group.element.key)
            action, target = "restart-group", check.group.name if is_own else display_name(name)
        else:
            action, target = "restart-resource", resource_names.get(name, check.resource)
        restarts = read(DEFAULT_RESTARTS, "threshold/restart")
        stages.append(RecoveryStage(action, restarts, target, bool(read(0, "preaction/userestart"))))
        failovers = read(DEFAULT_MOVES, "threshold/fo2", "threshold/fo") if check.can_fail_over else 0
        stages.append(RecoveryStage("failover", failovers, "", bool(read(0, "preaction/usefailover"))))
    final = monitor_recovery.read_final_action(check.job)
    if final <= monitor_recovery.DO_NOTHING:
        return [*stages, RecoveryStage("script", read(0, "preaction/use"))]
    return [*stages, RecoveryStage(_FINAL_ACTIONS.get(final, "shut-down"), 1, "", bool(read(0, "preaction/use")))]


def _list_result_actions(check: ImportedCheck) -> list[RecoveryStage]:
    recovery = check.job.draft.get(check.job.key("recovery"), {})
    restarts = recovery.get("restarts", 0)
    final = recovery.get("final", "nothing")
    final_times = int(final != "nothing")
    if check.group is None:
        return [RecoveryStage("script", restarts), RecoveryStage(final, final_times, "", "script" in recovery)]
    scripted = recovery.get("script_before", ())
    if recovery.get("restart_scope") == "group":
        action, target = "restart-group", check.group.name
    else:
        action, target = "restart-resource", check.resource
    # A group that has failed in the same way on two nodes stays where it is, whatever `moves` allows.
    failovers = min(recovery.get("moves", 0), 1)
    return [
        RecoveryStage(action, restarts, target, "restart" in scripted and check.job.element.tag != "pidw"),
        RecoveryStage("failover", failovers, "", "move" in scripted),
        RecoveryStage(final, final_times, "", "final" in scripted and final != "reset-host"),
    ]


def _simplify(check: ImportedCheck, stages: list[RecoveryStage]) -> tuple[RecoveryStage, ...]:
    """Drop the stages that never run. The restart of a resource that all others need is a restart of its group."""
    group = check.group
    return tuple(
        stage._replace(action="restart-group", target=group.name)
        if group and stage.action == "restart-resource" and _is_needed_by_all(check.job.draft, group, stage.target)
        else stage
        for stage in stages
        if stage.times
    )


def _is_needed_by_all(draft: Draft, group: ImportedGroup, resource: str) -> bool:
    remaining = dict(draft.get((*group.path, "resources"), {}))
    reached = {resource}
    while reached:
        remaining = {name: spec for name, spec in remaining.items() if name not in reached}
        reached = {name for name, spec in remaining.items() if reached.intersection(spec.get("needs", ()))}
    return not remaining
