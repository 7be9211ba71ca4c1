"""Adds the dependencies that follow from an application's zone and paths to its `needs`.

An application in a zone needs that zone. One in the global zone needs the storage of its group that lies above or below
its paths. The configuration does not show every mount point, so if no storage matches, it needs all storage of the
group.
"""

from collections.abc import Iterator
from typing import NamedTuple

from sundog.config._resource_values import ResourceValue, all_dependencies, resource_values
from sundog.config.application_fields import ApplicationPath, ApplicationValue, ApplicationZone, ZoneFmri
from sundog.config.fields import Field, Fmri, Name, quoted
from sundog.config.schema_shapes import LocatedValue, ParsedSection, ProblemCollector
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

#: The values of `Field.exclusive` that denote storage.
STORAGE = ("pool", "dataset", "mountpoint")


class ApplicationUse(NamedTuple):
    """The values of one application resource, the paths among them, and its zone if it has one."""

    group: str
    resource: str
    values: list[ResourceValue]
    paths: list[ResourceValue]
    zones: list[ResourceValue]


def add_implied_needs(top: ParsedSection, report: ProblemCollector) -> None:
    _mark_zone_services(top)
    values = list(resource_values(top))
    storage = [value for value in values if value.word.exclusive in STORAGE]
    zone_resources = {(value.group, str(value.word)): value for value in values if value.word.exclusive == "zone"}
    applications = list(_find_applications(values))
    _check_unique(applications, report)
    for use in applications:
        resources = top.record("groups").record(use.group).record("resources")
        for zone in use.zones:
            base = zone_resources.get((use.group, str(zone.word)))
            if base is None:
                report.say(
                    zone.mark,
                    msg(
                        "{group}.{resource} runs in zone {zone}, which is not in group {group}",
                        group=use.group,
                        resource=use.resource,
                        zone=quoted(zone.word),
                    ),
                    msg("add a resource of type zone to the group, or correct the name"),
                )
            else:
                _add_need(resources, zone, base.resource)
        if not use.zones:
            _add_storage(use, storage, resources, report)


def _mark_zone_services(top: ParsedSection) -> None:
    """Keep the services in zones from counting as services of the host."""
    for _, group in top.record("groups").records():
        for _, params in group.record("resources").records():
            if isinstance(params.value("zone"), ApplicationZone) and isinstance(params.value("fmri"), Fmri):
                params["fmri"] = params["fmri"]._replace(value=ZoneFmri(params.value("fmri")))


def _find_applications(values: list[ResourceValue]) -> Iterator[ApplicationUse]:
    by_resource: dict[tuple[str, str], list[ResourceValue]] = {}
    for value in values:
        if isinstance(value.word, (ApplicationValue, ApplicationZone)):
            by_resource.setdefault((value.group, value.resource), []).append(value)
    for (group, resource), own in by_resource.items():
        paths = [value for value in own if isinstance(value.word, ApplicationPath)]
        zones = [value for value in own if isinstance(value.word, ApplicationZone)]
        if paths or zones:
            yield ApplicationUse(group, resource, own, paths, zones)


def _check_unique(applications: list[ApplicationUse], report: ProblemCollector) -> None:
    """Check that no two resources manage the same server, because each would stop the other's processes."""
    owners: dict[tuple[str, str, str], ResourceValue] = {}
    for use in applications:
        zone = str(use.zones[0].word) if use.zones else ""
        for value in use.values:
            what = getattr(value.word, "unique_in_zone", "")
            first = owners.setdefault((zone, what, value.word.identity), value) if what else value
            if first is not value:
                report.say(
                    value.mark,
                    msg(
                        "{kind} {value} of {group}.{resource} is already used by {other_group}.{other_resource} "
                        "on line {line}",
                        kind=what,
                        value=quoted(value.word),
                        group=use.group,
                        resource=use.resource,
                        other_group=first.group,
                        other_resource=first.resource,
                        line=first.mark.line,
                    ),
                    msg("give each resource its own {kind}", kind=what),
                )


def _add_storage(
    use: ApplicationUse, storage: list[ResourceValue], resources: ParsedSection, report: ProblemCollector
) -> None:
    own = [base for base in storage if base.group == use.group]
    needs_all = False
    for path in use.paths:
        matching = [base for base in own if _overlaps(path.word, base.word)]
        for base in matching:
            _add_need(resources, path, base.resource)
        is_data = bool(getattr(path.word, "unique_in_zone", ""))
        needs_all = needs_all or getattr(path.word, "is_incomplete", False) or (is_data and not matching)
        foreign = next((base for base in storage if _overlaps(path.word, base.word)), None)
        if foreign is not None and not matching:
            report.say(
                path.mark,
                msg(
                    "{path} of {group}.{resource} is on {other_group}.{other_resource}, which may stop or "
                    "move without it",
                    path=path.word,
                    group=use.group,
                    resource=use.resource,
                    other_group=foreign.group,
                    other_resource=foreign.resource,
                ),
                msg("put both into one group"),
                WARNING,
            )
    for base in own if needs_all else ():
        if use.resource not in all_dependencies(base.resource, resources):
            _add_need(resources, use.paths[0], base.resource)


def _overlaps(path: Field, storage: Field) -> bool:
    """Return whether the path is on the storage, or contains it. By default, ZFS mounts a dataset under its name."""
    mount_point = f"/{storage.identity.strip('/')}/"
    directory = f"{path.identity}/"
    return directory.startswith(mount_point) or mount_point.startswith(directory)


def _add_need(resources: ParsedSection, cause: ResourceValue, needed: str) -> None:
    """Make the resource of `cause` depend on `needed`, unless it does already. A cycle is reported at `cause`."""
    if needed in all_dependencies(cause.resource, resources):
        return
    params = resources.record(cause.resource)
    needs = (*params.value("needs", ()), LocatedValue(Name(needed), cause.mark, cause.mark))
    given = params.get("needs", LocatedValue((), cause.mark, cause.mark))
    params["needs"] = given._replace(value=needs)
