"""The `monitors` of groups and of the host. The keys of each type are defined in sundog/monitor/."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sundog._interfaces.monitor_type import MonitorType, load_monitor_type
from sundog.config.fields import Duration, Name, ZoneName, quoted
from sundog.config.model import Monitor, Resource, Steps, Watch
from sundog.config.schema_shapes import Key, ParsedSection, ProblemCollector, Scalar, closest_match
from sundog.config.sections import _monitor_targets, recovery, single_mode
from sundog.config.sections._monitor_targets import MonitorTarget, MonitorTargets
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

MAX_TRIES = recovery.MAX_TRIES


class StartWait(Duration):
    """The time after a start during which bad check results are ignored."""

    kind = msg("a start-up grace period")
    example = msg("30s; up to 1h")
    most_s = 3600


#: The keys that every monitor has.
KEYS: Mapping[str, Key] = {
    "resource": Key(Scalar(Name)),
    **recovery.CHECK_KEYS,
    "start_wait": Key(Scalar(StartWait)),
    "zone": Key(Scalar(ZoneName)),
    "recovery": Key(recovery.MONITOR_RECOVERY),
}


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Validate the monitors. A group's monitor must have its own name, and refer to a resource of that group."""
    _check_types(top.record("monitors"), report)
    _check_host_monitors(top, report)
    for name, group in top.record("groups").records():
        _check_types(group.record("monitors"), report)
        resources = group.record("resources").names
        for monitor, mark in group.record("monitors").names.items():
            if monitor in resources:
                report.say(
                    mark,
                    msg(
                        "monitor {monitor} of group {group} has the same name as one of its resources",
                        monitor=monitor,
                        group=name,
                    ),
                    msg("rename it, for example to {monitor}-check", monitor=monitor),
                )
        for monitor, params in group.record("monitors").records():
            target = params.value("resource")
            if target is not None and target not in resources:
                near = closest_match(target, resources)
                report.say(
                    params["resource"].mark,
                    msg(
                        "monitor {monitor} is for resource {resource}, which is not in group {group}",
                        monitor=monitor,
                        resource=quoted(target),
                        group=name,
                    ),
                    (msg("did you mean '{near}'? ", near=near) if near else "")
                    + msg("its resources are {resources}", resources=", ".join(resources)),
                )


def _check_types(monitors: ParsedSection, report: ProblemCollector) -> None:
    for name, spec in monitors.records():
        kind = load_monitor_type(str(spec.value("type")))
        # After an error, a key or list item may be missing, so the type's own validation is skipped.
        reason = ""
        if not report.failed and kind.defines(MonitorType.find_key_conflict):
            reason = kind.find_key_conflict(_monitor_targets.build_params(spec), spec.value("zone", ""))
        if reason:
            report.say(
                spec.mark,
                msg("monitor {name}: {reason}", name=name, reason=reason),
                msg("write it like {example}", example=kind.EXAMPLE),
            )
        recovery.check_tries(spec, report)
        if "of" in spec:
            _check_members(name, spec, monitors, report)


def _check_members(name: str, spec: ParsedSection, monitors: ParsedSection, report: ProblemCollector) -> None:
    members = [item.value for item in spec.value("of")]
    if len(set(members)) < max(2, len(members)):
        report.say(
            spec["of"].mark,
            msg("monitor {name} needs two or more different monitors", name=name),
            msg("list each monitor once"),
        )
    for member, mark, _ in spec.value("of"):
        if member not in monitors.names:
            report.say(
                mark,
                msg(
                    "monitor {name} combines {member}, which is not in the same section",
                    name=name,
                    member=quoted(member),
                ),
                msg(
                    "there are {names}", names=", ".join(item for item in monitors.names if item != name) or msg("none")
                ),
            )
        elif "of" in monitors.record(member):
            report.say(
                mark,
                msg("monitor {name} combines {member}, which is a combination itself", name=name, member=member),
                msg("list its members"),
            )
        elif "recovery" in monitors.record(member):
            report.say(
                mark,
                msg("the recovery of {member} is not used: it is a member of {name}", member=member, name=name),
                msg("move it to {name}", name=name),
                WARNING,
            )
    for key in sorted(spec.keys() & {*recovery.CHECK_KEYS, "start_wait", "zone"}):
        report.say(
            spec[key].key,
            msg("monitor {name} runs no check itself, so it cannot have '{key}'", name=name, key=key),
            msg("set it on the members"),
        )


def _check_host_monitors(top: ParsedSection, report: ProblemCollector) -> None:
    for name, spec in top.record("monitors").records():
        steps = spec.record("recovery")
        has_target = "resource" in spec or "restart_scope" in steps
        if has_target or steps.value("moves") or steps.value("final") == "stop-group":
            report.say(
                spec.mark,
                msg("monitor {name} is a host monitor, so it cannot act on a resource or group", name=name),
                msg("move it to groups.NAME.monitors"),
            )
        if steps.value("final") == "reset-host" and not single_mode.is_single_mode(top):
            report.say(
                steps["final"].mark,
                msg("monitor {name} runs on every host, and could reset all of them at once", name=name),
                msg("move it to groups.NAME.monitors"),
            )


def build(
    section: ParsedSection, resources: Sequence[Resource] = (), files: Mapping[str, str] = {}
) -> tuple[Monitor, ...]:
    """Build the monitors of a group with these resources. Without resources, build the host monitors."""
    search = MonitorTargets(resources, files)
    targets = _monitor_targets.find_targets(section, resources, search)
    ambiguous = {name for name, target in targets.items() if search.has_neighbours(target.candidates)}
    built = {name: _build_monitor(name, spec, targets.get(name), name in ambiguous) for name, spec in section.records()}
    return tuple(
        _with_slowest_timing(monitor, [built[member] for member in monitor.members]) if monitor.members else monitor
        for monitor in built.values()
    )


def _with_slowest_timing(monitor: Monitor, members: Sequence[Monitor]) -> Monitor:
    """A combination takes the timing of its slowest member, because it needs that long to verify a restart."""
    slowest = max(members, key=lambda member: member.start_wait_s + member.watch.confirmation_s(member.tries))
    return replace(monitor, watch=slowest.watch, tries=slowest.tries, start_wait_s=slowest.start_wait_s)


def _build_monitor(name: str, spec: ParsedSection, target: MonitorTarget | None, is_ambiguous: bool) -> Monitor:
    """`is_ambiguous` means that the target may be a healthy neighbour of the resource that the monitor checks."""
    kind = load_monitor_type(str(spec.value("type")))
    restart_scope = str(spec.record("recovery").value("restart_scope", Monitor.restart_scope))

    def seconds(key: str, of_type_s: float | None, usual_s: float) -> float:
        default_s = usual_s if of_type_s is None else of_type_s
        return float(spec.value(key).seconds if key in spec else default_s)

    inherited = Steps()
    if target is not None:
        restarts = target.resource.steps.restarts if kind.RESTARTS is None else kind.RESTARTS
        inherited = replace(target.resource.steps, restarts=restarts)
    steps = recovery.build_recovery_policy(spec.record("recovery"), inherited)
    if is_ambiguous and restart_scope != "group":
        # Only the actions on the whole group that the monitor itself asks for remain.
        steps = recovery.build_recovery_policy(spec.record("recovery"), replace(inherited, moves=0, final="nothing"))
        steps = replace(steps, restarts=0)
    watch = Watch(
        True,
        seconds("every", kind.EVERY_S, Monitor.watch.every_s),
        seconds("within", kind.WITHIN_S, Monitor.watch.within_s),
    )
    return Monitor(
        name,
        str(spec.value("type")),
        _monitor_targets.build_params(spec),
        target.resource.name if target else "",
        recovery.add_retry_settings(watch, spec),
        spec.value("tries", Monitor.tries),
        seconds("start_wait", kind.START_WAIT_S, Monitor.start_wait_s),
        str(spec.value("zone", "")),
        steps,
        kind.IS_COMPARED_WITH_PEERS,
        target is None or len(target.candidates) != 1,
        restart_scope=restart_scope,
    )


def runs_programs(resource: Resource) -> bool:
    """Return whether the resource's parameters name a command, a service or a zone of its own."""
    return _monitor_targets.runs_programs(resource)
