"""The runner of readiness checks: calls the hooks of resource types, and converts their results to findings.

The checks change nothing but the marks of _pool/blocked_mounts.py. Callers differ only in the hooks that they select.
"""

import contextlib
import re
import threading
from typing import Any, Callable, Iterator, Mapping, NamedTuple, Optional, Sequence

from sundog import platforms, resource
from sundog.config.fields import Cidr
from sundog.config.model import Group, Resource
from sundog.core.group import readiness
from sundog.core.group.readiness import ERROR, NOTICE, UNKNOWN, WARNING, Finding
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Problem, defect
from sundog.messages import edit, msg, strerror
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import activity_checks, group_surroundings
from sundog.solaris.host import Host
from sundog.system.log import log
from sundog.system.run import CommandFailed, CommandMissing, CommandResult, Run, never_cancelled

_COMMAND_FOR_GROUP = re.compile(r"\b(accept|online) GROUP")

#: The selections of hooks. "monitors" stands for the prerequisites of the group's monitors.
ON_STANDBY = ("preflight", "lacks", "monitors")
ADVISORY = ("standby_warnings",)
AFTER_FAILURE = ("preflight", "links_down")
ON_OWNER = ("next_start", "lacks", "prerequisites", "check_start")
#: On the owner these are present failures, which the health checks report.
_PRESENT_FAILURES = (readiness.LINK_DOWN, "server-unreachable")


class _Hook(NamedTuple):
    arguments: tuple[str, ...]
    code: str  # for a problem that has none
    severity: str = ERROR


_HOOKS = {
    "preflight": _Hook(("host", "params", "known"), "prerequisite-missing"),
    "prerequisites": _Hook(("host", "params", "known", "files"), "prerequisite-missing"),
    "lacks": _Hook(("params", "files"), "prerequisite-missing"),
    "check_start": _Hook(("host", "params", "files"), "start-refused"),
    "next_start": _Hook(("host", "params", "known"), "prerequisite-missing"),
    "conflicts": _Hook(("host", "params"), readiness.CONFLICT),
    "missing_data": _Hook(("host", "params"), readiness.DATA_MISSING),
    "links_down": _Hook(("host", "params"), readiness.LINK_DOWN),
    "standby_warnings": _Hook(("host", "params", "known"), "prerequisite-missing", NOTICE),
}


class GroupCheck(NamedTuple):
    """The hooks to call for a group. `known` has its resource identities, and `only` selects resources."""

    group: Group
    hooks: Sequence[str] = ON_STANDBY
    known: Mapping[str, str] = {}
    only: Optional[Sequence[Resource]] = None
    all_groups: Sequence[Group] = ()  # for ON_OWNER, which looks for zones that no group manages

    @property
    def resources(self) -> Sequence[Resource]:
        return self.group.resources if self.only is None else self.only

    def of_network(self) -> "GroupCheck":
        """Reduce the check to addresses and VNICs. That is fast, whereas a pool's check reads every disk."""
        only = [
            one
            for one in self.resources
            if any(isinstance(value, Cidr) or getattr(value, "exclusive", "") == "vnic" for value in one.param_values)
        ]
        return self._replace(hooks=("preflight",), only=only)


def cache_commands(run: Run, over: Callable[[], bool] = never_cancelled) -> Run:
    """Wrap `run` so that each command runs only once in a round of checks.

    All pools are then found by one `zpool import`, which reads every disk of the host. Once `over` returns True, the
    round is cancelled: the cache is bypassed, and `run` reports the cancellation itself.
    """
    results: dict[tuple[str, ...], CommandResult] = {}
    locks: dict[tuple[str, ...], threading.Lock] = {}

    def cached_run(argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None) -> CommandResult:
        key = (*argv, input or "")
        with locks.setdefault(key, threading.Lock()):
            if over() or key not in results:
                results[key] = run(argv, timeout_s=timeout_s, input=input)
            return results[key]

    return cached_run


def run_check(host: Host, check: GroupCheck, files: Mapping[str, str] = {}) -> list[Finding]:
    """Return the group's findings on this host. `files` are those of the configuration. Raises nothing."""
    return _check_owner(host, check, files) if check.hooks == ON_OWNER else _call_hooks(host, check, files)


def _check_owner(host: Host, check: GroupCheck, files: Mapping[str, str]) -> list[Finding]:
    """Check a running group for its next start. A finding is a warning, or says that a check had no result."""
    from sundog.resource.parts._zone import unmanaged_zones

    group = check.group
    try:
        for config in group.resources:
            # A file on a suspended pool would block this thread until the host is reset.
            find_loss = resource.hook(config.type, "lost")
            if find_loss is not None and (loss := find_loss(host, config.params)):
                return [readiness.not_checked(loss)]
        findings = _call_hooks(host, check._replace(only=_omit_in_halted_zones(host, check.resources)), files)
        if unmanaged_zones.has_storage(group) and platforms.current() is not platforms.LINUX:
            from sundog.resource.parts import _manual_mounts, _manual_shares

            findings += unmanaged_zones.find_unmanaged(host.run, group, check.all_groups)
            findings += _manual_mounts.find_manual_mounts(host.run, group, check.all_groups, files)
            findings += _manual_shares.find_manual_shares(host.run, group, check.all_groups)
    except Exception as error:  # noqa: BLE001 (as below)
        findings = [_read_error("", group.name, error)._replace(code=readiness.NOT_CHECKED)]
    return [
        one._replace(severity=UNKNOWN if one.code == readiness.NOT_CHECKED else WARNING, applies_to=readiness.ANY_START)
        for one in findings
        if one.code not in _PRESENT_FAILURES
    ]


def _omit_in_halted_zones(host: Host, resources: Sequence[Resource]) -> list[Resource]:
    """Raises CommandFailed."""
    from sundog.solaris.zone import zones

    def is_reachable(config: Resource) -> bool:
        name = None if config.exclusive_names("zone") else getattr(config.params, "zone", None)
        return not name or getattr(zones.list_zones(host.run).get(name), "state", "") == "running"

    return list(filter(is_reachable, resources))


def _call_hooks(host: Host, check: GroupCheck, files: Mapping[str, str]) -> list[Finding]:
    group = check.group
    known = check.known
    if check.resources and not {"preflight", "prerequisites"}.isdisjoint(check.hooks):
        known = {**known, **provided_by_group(host, group)}
    findings: list[Finding] = []
    for config in check.resources:
        if "activity" in check.hooks:
            findings += _find_adoptable(host, config)
        for name in filter(_HOOKS.__contains__, check.hooks):
            findings += run_hook(host, config, name, known, files, group)
    if "monitors" in check.hooks and group.monitors:
        findings += _check_monitors(group)
    return readiness.without_repeats(
        one._replace(text=_name_group(one.text, group.name), remedy=_name_group(one.remedy, group.name, one.resource))
        for one in findings
    )


def run_hook(
    host: Host,
    config: Resource,
    name: str,
    known: Mapping[str, str] = {},
    files: Mapping[str, str] = {},
    group: Optional[Group] = None,
) -> list[Finding]:
    """Call one hook, if the resource's type has it. Raises nothing."""
    arguments = {"host": host, "params": config.params, "known": known, "files": files}
    try:
        problems = _call_hook(config, name, arguments)
        return [_read_problem(config, name, one) for one in problems if not _may_be_supplied(one, config, group)]
    except Exception as error:  # noqa: BLE001  # a bug in one type must not abort the checks of all groups
        finding = _read_error(config.name, config.type, error)
        is_refusal = name == "check_start" and isinstance(error, SundogError) and not isinstance(error, CommandFailed)
        if is_refusal or isinstance(error, ConfigProblem):
            finding = finding._replace(code=_select_code(name, error), severity=ERROR)
        return [finding._replace(severity=NOTICE) if name in ADVISORY else finding]


def _select_code(hook: str, error: Exception) -> str:
    code = getattr(error, "code", "")
    return code if code in (readiness.USER_REQUIRED, readiness.LINK_DOWN) else _HOOKS[hook].code


def _may_be_supplied(problem: object, config: Resource, group: Optional[Group]) -> bool:
    if group is None or not (isinstance(problem, CodedProblem) and problem.may_be_supplied):
        return False
    rules = group.rules
    return bool(rules.uses or rules.together or rules.after) or group_surroundings.may_be_prepared(group, config)


def _call_hook(config: Resource, name: str, arguments: Mapping[str, Any]) -> Iterator[object]:
    if name == "preflight":
        unsupported = resource.platform_problems(config.type, config.params, platforms.current().name)
        yield from (CodedProblem("unsupported", one.what, one.remedy) for one in unsupported)
        if unsupported:
            return
    if name in ("preflight", "lacks"):
        yield from (
            CodedProblem("software-missing", one.what, one.remedy) for one in resource.RESOURCES.lacking(config.type)
        )
    hook = resource.hook(config.type, name)
    if hook is not None:
        yield from hook(*(arguments[one] for one in _HOOKS[name].arguments)) or ()


def _read_problem(config: Resource, name: str, problem: object) -> Finding:
    """Convert one result of a hook: a problem with or without a code, or a plain text."""
    hook = _HOOKS[name]
    text, remedy = problem if isinstance(problem, Problem) else (problem, "")
    if name == "links_down":
        text = msg("link {link} is down", link=text)
    finding = Finding(hook.code, config.name, hook.severity, str(text), str(remedy or ""))
    if not isinstance(problem, CodedProblem) or hook.code in (readiness.CONFLICT, readiness.DATA_MISSING):
        return finding
    finding = finding._replace(code=problem.code, severity=UNKNOWN if problem.is_doubtful else hook.severity)
    if problem.is_latent:
        return finding._replace(severity=WARNING)
    if name in ADVISORY and resource.trait(config.type, "MAY_FINISH_LATER") and not config.watch.on:
        # Only a health check finishes what a start has left pending, so this start tolerates nothing.
        return finding._replace(severity=ERROR if problem.fails_switchover else UNKNOWN)
    return finding._replace(severity=ERROR, applies_to=readiness.SWITCHOVER) if problem.fails_switchover else finding


def _read_error(name: str, type_name: str, error: Exception) -> Finding:
    if isinstance(error, OSError):
        subject = error.filename or msg("it cannot be checked")
        error = SundogError(msg("{filename}: {error}", filename=subject, error=strerror(error)))
    if not isinstance(error, SundogError):
        error = defect(type_name, error)
        return Finding("type-defective", name, UNKNOWN, error.what, error.remedy)
    text = str(SundogError(error.what, said=error.said))
    if isinstance(error, CommandMissing):
        return Finding("software-missing", name, ERROR, text, error.remedy)
    return Finding(readiness.NOT_CHECKED, name, UNKNOWN, text, error.remedy)


def _find_adoptable(host: Host, config: Resource) -> Iterator[Finding]:
    """Find a resource that was started here by hand. Its preflight fails, but the group's start takes it over."""
    if activity_checks.has_activity_check(config):
        active = activity_checks.check_resources(host, [(config, {})]).get(0)
        if active is not None and active.adoptable:
            text = msg("{what} outside the cluster", what=active.what)
            yield Finding(readiness.ADOPTABLE, config.name, NOTICE, text, active.remedy)


def _check_monitors(group: Group) -> Iterator[Finding]:
    from sundog import monitor

    for config in group.monitors:
        try:
            yield from (Finding("monitor-unusable", "", WARNING, text) for text in monitor.lacks(config))
        except Exception as error:  # noqa: BLE001 (as above)
            yield _read_error("", config.type, error)._replace(severity=WARNING)


def _name_group(text: str, group: str, name: str = "") -> str:
    """Complete the commands in a message. A type does not know which group it is checked for (`kinds.own_group`)."""
    text = edit(text, lambda part: part.replace("restart RESOURCE", f"restart {group}.{name}")) if name else text
    return edit(text, lambda part: _COMMAND_FOR_GROUP.sub(rf"\1 {group}", part))


def provided_by_group(host: Host, group: Group) -> dict[str, str]:
    """Return the objects that the group's resources would create on this host."""
    provided: dict[str, str] = {}
    for config in group.resources:
        with contextlib.suppress(Exception):  # the resource's own preflight reports the error
            brings = resource.hook(config.type, "brings")
            provided.update(brings(host, config.params) if brings is not None else {})
    return provided


def tidy_standby(host: Host, groups: Sequence[Group], known: Mapping[str, Mapping[str, str]] = {}) -> None:
    """Call the hooks `tidy` and `prepare_standby` of groups that do not run here.

    A hook that fails is retried in the next round. `known` has the resource identities of each group.
    """
    for group in groups:
        for config in group.resources:
            try:
                hook = resource.hook(config.type, "tidy")
                if hook is not None:
                    hook(host, config.params)
                prepare = resource.hook(config.type, "prepare_standby")
                if prepare is not None:
                    with contextlib.suppress(SundogError):  # the preflight or the start reports the problem
                        prepare(host, config.params, known.get(group.name, {}))
            except Exception as error:  # noqa: BLE001 (as above)
                log(f"sundog: cannot clean up after {group.name}.{config.name} on this host: {error}")


# only for old programs
def find_standby_warnings(host: Host, group: Group, known: Mapping[str, str]) -> dict[str, list[Problem]]:
    warnings: dict[str, list[Problem]] = {}
    for one in run_check(host, GroupCheck(group, ADVISORY, known)):
        warnings.setdefault(one.resource, []).append(Problem(one.text, one.remedy))
    return warnings
