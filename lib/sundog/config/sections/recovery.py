"""The keys `watch` and `recovery`: the health checks of resources, and the recovery actions for
unhealthy ones.

A resource inherits the `recovery` settings that it does not set from its group, and the group from the cluster.
"""

from collections.abc import Mapping
from dataclasses import replace

from sundog.config.fields import AbsPath, Duration, Word
from sundog.config.model import Steps, Watch
from sundog.config.schema_shapes import (
    OFF,
    Integer,
    Key,
    ListOf,
    OnOff,
    ParsedSection,
    ProblemCollector,
    Scalar,
    Section,
    Shape,
    Switch,
)
from sundog.config.script_files import ScriptEnvironment, ScriptFile, is_script
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

MAX_RESTARTS = 100
MAX_FAILOVERS = 31
MAX_TRIES = 1000
#: More tries than this need `retry_every`.
MAX_QUICK_TRIES = 20


class CheckInterval(Duration):
    """The time from the start of one health check to the start of the next."""

    kind = msg("a health check interval")
    example = msg("10s; from 1s to 1h")
    least_s = 1
    most_s = 3600


class CheckTimeout(Duration):
    """The timeout of one health check."""

    kind = msg("a health check timeout")
    example = msg("30s; from 1s to 10m")
    least_s = 1
    most_s = 600


class TimeoutAction(Word):
    allowed = ("confirm", "retry", "recover", "warn")


class RestartScope(Word):
    allowed = ("resource", "group")


class FinalAction(Word):
    allowed = ("nothing", "stop-group", "reset-host")


class RecoveryStep(Word):
    example = msg("restart, move or final")
    allowed = Steps.script_before


class RecoveryScript(AbsPath):
    """The path of a program or of a distributed script, which is run without arguments."""

    kind = msg("the path of a program")
    example = "/opt/ha/notify"

    @classmethod
    def objection(cls, text: str) -> str:
        if is_script(text):
            return ScriptFile.objection(text)
        return super().objection(text) or (msg("it must not have arguments") if len(text.split()) > 1 else "")


STEPS: Mapping[str, Key] = {
    "restarts": Key(Integer(0, MAX_RESTARTS)),
    "restart_window": Key(Scalar(Duration)),
    "moves": Key(Integer(0, MAX_FAILOVERS)),
    "final": Key(Scalar(FinalAction)),
    "script": Key(Scalar(RecoveryScript)),
    "script_before": Key(ListOf(Scalar(RecoveryStep))),
    "script_environment": Key(Scalar(ScriptEnvironment)),
}
RECOVERY = Section(STEPS)
MONITOR_RECOVERY = Section({**STEPS, "restart_scope": Key(Scalar(RestartScope))})
#: The keys that a resource's `watch` and a monitor have in common.
CHECK_KEYS: Mapping[str, Key] = {
    "every": Key(Scalar(CheckInterval)),
    "within": Key(Scalar(CheckTimeout)),
    "tries": Key(Integer(1, MAX_TRIES)),
    "retry_every": Key(Scalar(CheckInterval)),
    "on_timeout": Key(Scalar(TimeoutAction)),
}
WATCH: Shape = Switch(
    Section(
        {**CHECK_KEYS, "tries": Key(Integer(1, MAX_TRIES)), "standby": Key(OnOff())},
        {"interval": "every", "period": "every", "timeout": "within"},
    )
)


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Warn of recovery actions that can never be reached."""
    cluster = build_recovery_policy(top.record("recovery"), Steps())
    check_restart_window(top.record("recovery"), "recovery", cluster, Watch(), report)
    for name, group in top.record("groups").records():
        group_steps = build_recovery_policy(group.record("recovery"), cluster)
        has_one_node = len(group.value("nodes", ())) == 1
        check_can_fail_over(group.record("recovery"), f"groups.{name}.recovery", has_one_node, report)
        check_restart_window(group.record("recovery"), f"groups.{name}.recovery", group_steps, Watch(), report)
        for resource, params in group.record("resources").records():
            where = f"groups.{name}.resources.{resource}"
            checks = build_check_settings(params)
            check_tries(params.record("watch"), report)
            resource_recovery = params.record("recovery")
            check_can_fail_over(resource_recovery, f"{where}.recovery", has_one_node, report)
            check_restart_window(
                resource_recovery if resource_recovery.names else params,
                f"{where}.recovery",
                build_recovery_policy(resource_recovery, group_steps),
                checks,
                report,
            )


def check_tries(record: ParsedSection, report: ProblemCollector) -> None:
    if record.value("tries", 0) > MAX_QUICK_TRIES and "retry_every" not in record.names:
        report.say(
            record["tries"].mark,
            msg("more than {max_quick_tries} tries need a retry interval", max_quick_tries=MAX_QUICK_TRIES),
            msg("set retry_every"),
        )


def check_can_fail_over(record: ParsedSection, where: str, has_one_node: bool, report: ProblemCollector) -> None:
    """Warn if `moves` is set for a group that has only one node."""
    if has_one_node and record.value("moves", 0):
        report.say(
            record["moves"].mark,
            msg("{where}: the group has one node, so it never fails over", where=where),
            msg("add nodes to the group, or remove 'moves'"),
            WARNING,
        )


def check_restart_window(
    record: ParsedSection, where: str, policy: Steps, checks: Watch, report: ProblemCollector
) -> None:
    """Warn if the restart window is too short for health checks to reach the restart limit.

    The warning is given only for the section that sets one of the keys involved.
    """
    if not {"restarts", "restart_window", "watch"} & record.names.keys():
        return
    least_s = policy.restarts * checks.every_s
    if checks.on and policy.restarts and policy.restart_window_s < least_s:
        report.say(
            record.mark,
            msg(
                "{where}: the limit of {restarts} restarts within {restart_window_s:g} s is never reached with "
                "health checks every {every_s:g} s, so the resource would be restarted forever",
                where=where,
                restarts=policy.restarts,
                restart_window_s=policy.restart_window_s,
                every_s=checks.every_s,
            ),
            msg("make restart_window longer than {least_s:g}s", least_s=least_s),
            WARNING,
        )


def build_recovery_policy(record: ParsedSection, inherited: Steps) -> Steps:
    """Build the settings of a `recovery` section, and inherit those that it does not set."""
    window = record.value("restart_window")
    steps = record.value("script_before")
    return replace(
        inherited,
        restarts=record.value("restarts", inherited.restarts),
        moves=record.value("moves", inherited.moves),
        restart_window_s=inherited.restart_window_s if window is None else window.seconds,
        final=str(record.value("final", inherited.final)),
        forbids_retries=inherited.forbids_retries or record.value("final") == "nothing",
        script=str(record.value("script", inherited.script)),
        script_before=inherited.script_before if steps is None else tuple(str(step.value) for step in steps),
        script_environment=str(record.value("script_environment", inherited.script_environment)),
    )


def build_check_settings(resource: ParsedSection) -> Watch:
    """Build a resource's health check settings from its key `watch`."""
    setting = resource.value("watch")
    if setting == OFF:
        return Watch(on=False)
    section = resource.record("watch")
    every = section.value("every")
    within = section.value("within")
    watch = Watch(
        True,
        Watch.every_s if every is None else every.seconds,
        Watch.within_s if within is None else within.seconds,
        section.value("standby") != OFF,
        section.value("tries", Watch.tries),
    )
    return add_retry_settings(watch, section)


def add_retry_settings(watch: Watch, section: ParsedSection) -> Watch:
    interval = section.value("retry_every")
    return replace(
        watch,
        retry_every_s=None if interval is None else float(interval.seconds),
        on_timeout=str(section.value("on_timeout", Watch.on_timeout)),
    )
