"""The runner of readiness checks: calls the operations of resource types, and converts their results to findings.

The checks change nothing but the marks of _pool/blocked_mounts.py. Callers differ only in the checks that they select.
"""

import contextlib
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sundog import platforms, resource
from sundog._interfaces.resource_type import ResourceType, load_type, load_type_or_defaults
from sundog.config.fields import Cidr
from sundog.config.model import Group, Resource
from sundog.core.group import readiness
from sundog.core.group.readiness import ERROR, NOTICE, UNKNOWN, WARNING, Finding
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Problem, defect
from sundog.messages import edit, msg, strerror
from sundog.platforms._ratings import NextStart, StartRating, read_rating
from sundog.platforms.problems import CodedProblem
from sundog.resource._account_checks import StorageProblem
from sundog.resource._callers import activity_checks
from sundog.resource._callers.check_kinds import CheckKind
from sundog.resource.parts import group_surroundings
from sundog.resource.parts._command_cache import CommandCache
from sundog.solaris.host import Host
from sundog.system.log import log
from sundog.system.run import CommandFailed, CommandMissing, CommandNotRun, Run, never_cancelled

_COMMAND_FOR_GROUP = re.compile(r"\b(accept|online) GROUP")

#: The usual selections of checks.
ON_STANDBY = (CheckKind.PREFLIGHT, CheckKind.STATIC_PREREQUISITES, CheckKind.MONITORS)
ADVISORY = (CheckKind.STANDBY_WARNINGS,)
AFTER_FAILURE = (CheckKind.PREFLIGHT, CheckKind.DOWN_LINKS)
ON_OWNER = (CheckKind.NEXT_START, CheckKind.STATIC_PREREQUISITES, CheckKind.HOST_PREREQUISITES, CheckKind.START)
#: On the owner these are present failures, which the health checks report.
_PRESENT_FAILURES = (readiness.LINK_DOWN, "server-unreachable")


class _Arguments(NamedTuple):
    host: Host
    params: Any
    known: Mapping[str, str]
    files: Mapping[str, str]


class _Check(NamedTuple):
    call: Callable[[ResourceType, _Arguments], Iterable[object] | None]
    code: str = "prerequisite-missing"  # for a problem that has none
    severity: str = ERROR


_CHECKS: Mapping[CheckKind, _Check] = {
    CheckKind.PREFLIGHT: _Check(lambda kind, given: kind.preflight(given.host, given.params, given.known)),
    CheckKind.HOST_PREREQUISITES: _Check(
        lambda kind, given: kind.check_host_prerequisites(given.host, given.params, given.known, given.files)
    ),
    CheckKind.STATIC_PREREQUISITES: _Check(
        lambda kind, given: kind.check_static_prerequisites(given.params, given.files)
    ),
    CheckKind.START: _Check(
        lambda kind, given: kind.check_start(given.host, given.params, given.files), "start-refused"
    ),
    CheckKind.NEXT_START: _Check(lambda kind, given: kind.check_next_start(given.host, given.params, given.known)),
    CheckKind.OUTSIDE_USES: _Check(
        lambda kind, given: kind.find_outside_uses(given.host, given.params), readiness.CONFLICT
    ),
    CheckKind.MISSING_DATA: _Check(
        lambda kind, given: kind.find_missing_data(given.host, given.params), readiness.DATA_MISSING
    ),
    CheckKind.DOWN_LINKS: _Check(
        lambda kind, given: kind.list_down_links(given.host, given.params), readiness.LINK_DOWN
    ),
    CheckKind.STANDBY_WARNINGS: _Check(
        lambda kind, given: kind.list_standby_warnings(given.host, given.params, given.known), severity=NOTICE
    ),
}


class GroupCheck(NamedTuple):
    """The checks to run for a group. `known` has its resource identities, and `only` selects resources."""

    group: Group
    hooks: Sequence[CheckKind] = ON_STANDBY
    known: Mapping[str, str] = {}
    only: Sequence[Resource] | None = None
    all_groups: Sequence[Group] = ()  # for ON_OWNER, which looks for zones that no group manages

    @property
    def resources(self) -> Sequence[Resource]:
        return self.group.resources if self.only is None else self.only

    def of_network(self) -> "GroupCheck":
        """Reduce the check to addresses and VNICs. That is fast, whereas a pool's check reads every disk."""
        only = [
            configured
            for configured in self.resources
            if any(
                isinstance(value, Cidr) or getattr(value, "exclusive", "") == "vnic"
                for value in configured.param_values
            )
        ]
        return self._replace(hooks=(CheckKind.PREFLIGHT,), only=only)


def cache_commands(run: Run, over: Callable[[], bool] = never_cancelled) -> Run:
    """Wrap `run` so that each command runs only once in a round of checks.

    All pools are then found by one `zpool import`, which reads every disk of the host. Once `over` returns True, the
    round is cancelled: the cache is bypassed, and `run` reports the cancellation itself.
    """
    return CommandCache(run, over)


def run_check(host: Host, check: GroupCheck, files: Mapping[str, str] = {}) -> list[Finding]:
    """Return the group's findings on this host. `files` are those of the configuration. Raises nothing."""
    return _check_owner(host, check, files) if check.hooks == ON_OWNER else _run_checks(host, check, files)


def _check_owner(host: Host, check: GroupCheck, files: Mapping[str, str]) -> list[Finding]:
    """Check a running group for its next start. A finding is a warning, or says that a check had no result."""
    from sundog.resource.parts._zone import unmanaged_zones

    group = check.group
    try:
        for config in group.resources:
            # A file on a suspended pool would block this thread until the host is reset.
            if loss := load_type(config.type).explain_impossible_stop(host, config.params):
                return [readiness.not_checked(loss)]
        findings = _run_checks(host, check._replace(only=_omit_in_halted_zones(host, check.resources)), files)
        if unmanaged_zones.has_storage(group) and platforms.current() is not platforms.LINUX:
            from sundog.resource._callers import manual_mounts, manual_shares

            findings += unmanaged_zones.find_unmanaged(host.run, group, check.all_groups)
            mount_findings = manual_mounts.find_manual_mounts(host.run, group, check.all_groups, files)
            findings += (finding._replace(resource_start=readiness.DOUBTFUL) for finding in mount_findings)
            findings += manual_shares.find_manual_shares(host.run, group, check.all_groups)
    except Exception as error:  # noqa: BLE001 (as below)
        findings = [_read_error("", group.name, error)._replace(code=readiness.NOT_CHECKED)]
    return [
        finding._replace(
            severity=UNKNOWN if finding.code == readiness.NOT_CHECKED else WARNING, applies_to=readiness.ANY_START
        )
        for finding in findings
        if finding.code not in _PRESENT_FAILURES
    ]


def _omit_in_halted_zones(host: Host, resources: Sequence[Resource]) -> list[Resource]:
    """Raises CommandFailed."""
    from sundog.solaris.zone import zones

    def is_reachable(config: Resource) -> bool:
        name = group_surroundings.find_enclosing_zone(config)
        return not name or getattr(zones.list_zones(host.run).get(name), "state", "") == "running"

    return list(filter(is_reachable, resources))


def _run_checks(host: Host, check: GroupCheck, files: Mapping[str, str]) -> list[Finding]:
    group = check.group
    known = check.known
    if check.resources and not {CheckKind.PREFLIGHT, CheckKind.HOST_PREREQUISITES}.isdisjoint(check.hooks):
        known = {**known, **provided_by_group(host, group)}
    findings: list[Finding] = []
    for config in check.resources:
        if CheckKind.ADOPTABLE in check.hooks:
            findings += _find_adoptable(host, config)
        for name in filter(_CHECKS.__contains__, check.hooks):
            findings += run_hook(host, config, name, known, files, group, is_owner=check.hooks == ON_OWNER)
    if CheckKind.MONITORS in check.hooks and group.monitors:
        findings += _check_monitors(group)
    return readiness.without_repeats(
        finding._replace(
            text=_name_group(finding.text, group.name), remedy=_name_group(finding.remedy, group.name, finding.resource)
        )
        for finding in findings
    )


def run_hook(
    host: Host,
    config: Resource,
    name: CheckKind,
    known: Mapping[str, str] = {},
    files: Mapping[str, str] = {},
    group: Group | None = None,
    is_owner: bool = False,
) -> list[Finding]:
    """Run one check of a resource. With `is_owner`, the findings say whether its next start fails. Raises nothing."""
    arguments = _Arguments(host, config.params, known, files)

    def add_rating(finding: Finding, rating: StartRating) -> Finding:
        if not is_owner or group is None or finding.code == readiness.NOT_CHECKED:
            return finding
        from sundog.resource._callers.start_ratings import resolve_rating

        start = resolve_rating(host, group, config, rating)
        # Sundog itself would refuse this start, so an earlier script of the operator is no reason for doubt.
        is_refused = finding.code == readiness.USER_REQUIRED and start == readiness.DOUBTFUL
        return finding._replace(resource_start=readiness.FAILS_HERE if is_refused else start)

    try:
        return [
            add_rating(_read_problem(config, name, problem), _rate_problem(problem))
            for problem in _list_problems(config, name, arguments)
            if not _is_ignored(problem, config, group)
        ]
    except Exception as error:  # noqa: BLE001  # a bug in one type must not abort the checks of all groups
        finding = _read_error(config.name, config.type, error)
        is_refusal = name == CheckKind.START and isinstance(error, SundogError) and not isinstance(error, CommandFailed)
        if is_refusal or isinstance(error, ConfigProblem):
            finding = finding._replace(code=_select_code(name, error), severity=ERROR)
        finding = add_rating(finding, _rate_error(name, error))
        return [finding._replace(severity=NOTICE) if name in ADVISORY else finding]


def _rate_problem(problem: object) -> StartRating:
    is_latent = isinstance(problem, CodedProblem) and problem.is_latent
    return read_rating(problem) or (NextStart.UNHARMED if is_latent else NextStart.MAY_FAIL)


def _rate_error(name: CheckKind, error: Exception) -> StartRating:
    """`check_start` raises what the start would raise, but only a ConfigProblem says that a retry cannot help."""
    is_certain = name == CheckKind.START and isinstance(error, ConfigProblem)
    if isinstance(error, (CommandFailed, CommandNotRun)):
        return NextStart.MAY_FAIL
    return read_rating(error) or (NextStart.FAILS_HERE if is_certain else NextStart.MAY_FAIL)


def _select_code(name: CheckKind, error: Exception) -> str:
    code = getattr(error, "code", "")
    return code if code in (readiness.USER_REQUIRED, readiness.LINK_DOWN) else _CHECKS[name].code


def _is_ignored(problem: object, config: Resource, group: Group | None) -> bool:
    if group is None or not isinstance(problem, CodedProblem):
        return False
    if isinstance(problem, StorageProblem):
        kinds = ("pool", "dataset", "mountpoint")
        has_storage = any(member.exclusive_names(kind) for member in group.resources for kind in kinds)
        return not (has_storage or _may_be_prepared(config, group))
    return problem.may_be_supplied and _may_be_prepared(config, group)


def _may_be_prepared(config: Resource, group: Group) -> bool:
    """An earlier script, service or group may supply anything, including storage."""
    rules = group.rules
    return bool(rules.uses or rules.together or rules.after) or group_surroundings.may_be_prepared(group, config)


def _list_problems(config: Resource, name: CheckKind, arguments: _Arguments) -> Iterator[object]:
    if name == CheckKind.PREFLIGHT:
        unsupported = resource.platform_problems(config.type, config.params, platforms.current().name)
        yield from (CodedProblem("unsupported", facet.what, facet.remedy) for facet in unsupported)
        if unsupported:
            return
    if name in (CheckKind.PREFLIGHT, CheckKind.STATIC_PREREQUISITES):
        yield from (
            CodedProblem("software-missing", facet.what, facet.remedy)
            for facet in resource.RESOURCES.lacking(config.type)
        )
    yield from _CHECKS[name].call(load_type(config.type), arguments) or ()


def _read_problem(config: Resource, name: CheckKind, problem: object) -> Finding:
    """Convert one result of a check: a problem with or without a code, or a plain text."""
    check = _CHECKS[name]
    text, remedy = problem if isinstance(problem, Problem) else (problem, "")
    if name == CheckKind.DOWN_LINKS:
        text = msg("link {link} is down", link=text)
    finding = Finding(check.code, config.name, check.severity, str(text), str(remedy or ""))
    if not isinstance(problem, CodedProblem) or check.code in (readiness.CONFLICT, readiness.DATA_MISSING):
        return finding
    finding = finding._replace(code=problem.code, severity=UNKNOWN if problem.is_doubtful else check.severity)
    if problem.is_latent:
        return finding._replace(severity=WARNING)
    if name in ADVISORY and load_type_or_defaults(config.type).MAY_FINISH_LATER and not config.watch.on:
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
            provided.update(load_type(config.type).list_provided_objects(host, config.params))
    return provided


def tidy_standby(host: Host, groups: Sequence[Group], known: Mapping[str, Mapping[str, str]] = {}) -> None:
    """Call `clean_up_standby` and `prepare_standby` for groups that do not run here.

    A call that fails is retried in the next round. `known` has the resource identities of each group.
    """
    for group in groups:
        for config in group.resources:
            try:
                resource_type = load_type(config.type)
                resource_type.clean_up_standby(host, config.params)
                with contextlib.suppress(SundogError):  # the preflight or the start reports the problem
                    resource_type.prepare_standby(host, config.params, known.get(group.name, {}))
            except Exception as error:  # noqa: BLE001 (as above)
                log(f"sundog: cannot clean up after {group.name}.{config.name} on this host: {error}")
