"""What the start of a new or changed resource would refuse, beyond its preflight. Nothing is changed."""

from typing import Iterator, Mapping, NamedTuple, Sequence

from sundog import resource
from sundog.config.model import Group, Resource
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import defect
from sundog.resource.parts import activity
from sundog.resource.parts.preflight import brought
from sundog.solaris.host import Host


class Planned(NamedTuple):
    """A resource of a configuration that is not in force yet, and how things stand for it on this host."""

    group: Group
    resource: Resource
    has_preflight: bool  # else its previous form is active here, or its file is not written yet
    is_supported: bool  # all that its start needs is running here
    is_unclaimed: bool  # no running group has what it holds


class Finding(NamedTuple):
    """`is_conflict`: it concerns every host of the group, though only this one may have seen it.

    `is_adoptable`: the resource was started here by hand. Its preflight objects, but the group's start takes it over.
    """

    group: str
    text: str
    is_conflict: bool
    is_adoptable: bool = False


def findings(host: Host, plans: Sequence[Planned], files: Mapping[str, str]) -> list[Finding]:
    return [one for plan in plans for one in _of(host, plan, files)]


def _of(host: Host, plan: Planned, files: Mapping[str, str]) -> Iterator[Finding]:
    one = plan.resource
    if plan.has_preflight:
        active = activity.check_resources(host, [(one, {})]).get(0) if activity.has_check(one) else None
        if active is not None and active.adoptable:
            yield Finding(plan.group.name, f"{one.name}: {active.what} outside the cluster", False, is_adoptable=True)
    else:
        yield from _ask(plan, "lacks", one.params, files)
        yield from _ask(plan, "prerequisites", host, one.params, brought(host, plan.group), files)
    if plan.is_supported:
        yield from _ask(plan, "check_start", host, one.params, files)
    if plan.is_unclaimed:
        yield from _ask(plan, "conflicts", host, one.params)


def _ask(plan: Planned, name: str, *arguments: object) -> list[Finding]:
    """A check that cannot be made is no evidence of a conflict."""
    one = plan.resource
    is_conflict = name == "conflicts"
    try:
        hook = resource.hook(one.type, name)
        problems = list(map(str, hook(*arguments) or ())) if hook is not None else []
    except ConfigProblem as error:
        problems = [str(error)]
    except SundogError as error:
        problems = [str(error)]
        is_conflict = False
    except OSError as error:
        problems = [f"{error.filename or 'it cannot be checked'}: {error.strerror}"]
        is_conflict = False
    except Exception as error:  # noqa: BLE001 (a defect in one type must not end the coordinator)
        problems = [str(defect(one.type, error))]
        is_conflict = False
    return [Finding(plan.group.name, f"{one.name}: {text}", is_conflict) for text in problems]
