"""Checks, beyond the preflight, whether a new or changed resource could start. The checks change nothing."""

from typing import Iterator, Mapping, NamedTuple, Sequence

from sundog import resource
from sundog.config.model import Group, Resource
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import defect
from sundog.messages import msg, strerror
from sundog.resource.parts import activity_checks
from sundog.resource.parts.preflight import provided_by_group
from sundog.solaris.host import Host


class PlannedResource(NamedTuple):
    """A resource of a configuration that is not active yet, and its situation on this host."""

    group: Group
    resource: Resource
    has_preflight: bool  # False if its previous version is active here, or its file is not written yet
    is_supported: bool  # all its dependencies are running here
    is_unclaimed: bool  # no running group has its exclusive resources


class PrecheckProblem(NamedTuple):
    """A problem that would keep a planned resource from starting.

    `is_conflict` means that it affects every node of the group, even if only this one has seen it. `is_adoptable` means
    that the resource was started here by hand: its preflight fails, but the group's start takes it over.
    `stop_command` is then the command with which the preflight advises to stop it. `is_missing_data` marks a problem
    that counts only if every node has it.
    """

    group: str
    text: str
    is_conflict: bool
    is_adoptable: bool = False
    stop_command: str = ""
    is_missing_data: bool = False


def check_planned_resources(
    host: Host, plans: Sequence[PlannedResource], files: Mapping[str, str]
) -> list[PrecheckProblem]:
    return [problem for plan in plans for problem in _check_resource(host, plan, files)]


def _check_resource(host: Host, plan: PlannedResource, files: Mapping[str, str]) -> Iterator[PrecheckProblem]:
    config = plan.resource
    if plan.has_preflight:
        active = (
            activity_checks.check_resources(host, [(config, {})]).get(0)
            if activity_checks.has_activity_check(config)
            else None
        )
        if active is not None and active.adoptable:
            text = msg("{resource}: {what} outside the cluster", resource=config.name, what=active.what)
            yield PrecheckProblem(plan.group.name, text, False, is_adoptable=True, stop_command=active.remedy)
    else:
        yield from _run_hook(plan, "lacks", config.params, files)
        yield from _run_hook(plan, "prerequisites", host, config.params, provided_by_group(host, plan.group), files)
    if plan.is_supported:
        yield from _run_hook(plan, "check_start", host, config.params, files)
    if plan.is_unclaimed:
        yield from _run_hook(plan, "conflicts", host, config.params)
        for problem in _run_hook(plan, "missing_data", host, config.params):
            yield problem._replace(is_missing_data=True)


def _run_hook(plan: PlannedResource, name: str, *arguments: object) -> list[PrecheckProblem]:
    """Call one hook and return its problems. A check that cannot be run is no evidence of a conflict."""
    config = plan.resource
    is_conflict = name == "conflicts"
    try:
        hook = resource.hook(config.type, name)
        problems = list(map(str, hook(*arguments) or ())) if hook is not None else []
    except ConfigProblem as error:
        problems = [str(error)]
    except SundogError as error:
        problems = [str(error)]
        is_conflict = False
    except OSError as error:
        problems = [
            msg("{filename}: {error}", filename=error.filename or msg("it cannot be checked"), error=strerror(error))
        ]
        is_conflict = False
    except Exception as error:  # noqa: BLE001  # a bug in one type must not crash the coordinator
        problems = [str(defect(config.type, error))]
        is_conflict = False
    return [
        PrecheckProblem(plan.group.name, msg("{resource}: {text}", resource=config.name, text=text), is_conflict)
        for text in problems
    ]
