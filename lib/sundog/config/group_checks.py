"""Validates groups and their resources: nodes, dependencies, exclusive resources, fencing and referenced files.

Each check reports all problems that it finds. _address_checks.py has those of addresses.
"""

from collections.abc import Callable, Iterator

from sundog.config import iscsi_checks, nested_share_warnings
from sundog.config._address_checks import check_address_order, check_floating_addresses, check_zone_addresses
from sundog.config._resource_values import all_dependencies, has_dns_record, resource_values
from sundog.config.application_fields import ApplicationZone
from sundog.config.fields import BadValue, Field, FileName, quoted
from sundog.config.implied_dependencies import implied_uses
from sundog.config.schema import COMMON_RESOURCE_KEYS
from sundog.config.schema_shapes import OFF, LocatedValue, ParsedSection, ProblemCollector, closest_match
from sundog.config.sections import disk_paths, single_mode
from sundog.config.shared_dataset_checks import check_shared_datasets
from sundog.config.smf_values import length_problem
from sundog.config.topology_checks import Topology
from sundog.config.validation_errors import WARNING, SourcePosition
from sundog.messages import join, msg, msg_in

#: Returns the contents of a file that the configuration references. Raises BadValue.
Fetch = Callable[[str], str]

#: How messages name the categories of `Field.exclusive`.
_CATEGORY_LABELS = {
    "address": msg("address"),
    "dataset": msg("dataset"),
    "disk": msg("disk"),
    "iSCSI target": msg("iSCSI target"),
    "MAC address": msg("MAC address"),
    "mountpoint": msg("mountpoint"),
    "name": msg("name"),
    "pool": msg("pool"),
    "service": msg("service"),
    "SMB folder": msg("SMB folder"),
    "SMB share": msg("SMB share"),
    "volume": msg("volume"),
    "volume tree": msg("dataset"),
    "zone": msg("zone"),
}


def check(top: ParsedSection, topology: Topology, fetch: Fetch, report: ProblemCollector) -> dict[str, str]:
    """Run all checks of the groups. Return the contents of the referenced files, by name."""
    texts = read_files(top, fetch, report)
    for group, spec in top.record("groups").records():
        check_nodes(group, spec, top.record("nodes"), report)
        check_needs(group, spec.record("resources"), report)
        check_zone_addresses(group, spec.record("resources"), texts, report)
        check_address_order(group, spec.record("resources"), report)
        check_shared_datasets(group, spec.record("resources"), all_dependencies, report)
        check_lengths(group, spec.record("resources"), report)
        check_oneshots(group, spec.record("resources"), report)
        check_unwatched_names(group, spec.record("resources"), report)
    check_refusals(top, report)
    check_exclusive(top, report)
    iscsi_checks.check_targets(top, report)
    check_partitions(top, report)
    check_implied_dependencies(top, texts, report)
    nested_share_warnings.check_nesting(top, mount_points(top), all_dependencies, report)
    if not single_mode.is_single_mode(top):
        check_floating_addresses(top, topology, texts, report)
    return texts


def check_nodes(group: str, spec: ParsedSection, nodes: ParsedSection, report: ProblemCollector) -> None:
    seen = set()
    for name, mark, _ in spec.value("nodes", ()):
        if nodes.names and name not in nodes.names:
            near = closest_match(name, nodes.names)
            report.say(
                mark,
                msg("group {group} names node {node}, which does not exist", group=group, node=quoted(name)),
                (msg("did you mean '{near}'? ", near=near) if near else "")
                + msg("nodes are {nodes}", nodes=", ".join(nodes.names)),
            )
        elif name in seen:
            report.say(
                mark,
                msg("group {group} names node {name} twice", group=group, name=name),
                msg("list each node once, in order of preference"),
            )
        seen.add(name)
    if len(seen) == 1 and len(nodes.names) > 1:
        report.say(
            spec["nodes"].mark,
            msg("group {group} has one node and cannot fail over", group=group),
            msg("add another node"),
            WARNING,
        )


def check_lengths(group: str, resources: ParsedSection, report: ProblemCollector) -> None:
    """Check that each parameter fits into one token of svccfg."""
    for resource, params in resources.records():
        for key, found in params.items():
            if key not in COMMON_RESOURCE_KEYS:
                value = tuple(item.value for item in found.value) if isinstance(found.value, tuple) else found.value
                problem = length_problem(f"groups.{group}.resources.{resource}.{key}", value)
                if problem is not None:
                    report.refuse(found.mark, *problem)


def check_oneshots(group: str, resources: ParsedSection, report: ProblemCollector) -> None:
    for resource, params in resources.records():
        if params.value("oneshot") == "true" and params.value("pidfile"):
            report.say(
                params["pidfile"].mark,
                msg(
                    "{group}.{resource} is a one-shot, so it has no process for a pidfile",
                    group=group,
                    resource=resource,
                ),
                msg("remove oneshot if the command starts a server, otherwise remove pidfile"),
            )
        if params.value("background") == "true" and params.value("pidfile"):
            report.say(
                params["pidfile"].mark,
                msg(
                    "{group}.{resource} runs in the background, so its main process is the start command itself",
                    group=group,
                    resource=resource,
                ),
                msg("remove pidfile, or remove background if the command starts a server and returns"),
            )


def check_unwatched_names(group: str, resources: ParsedSection, report: ProblemCollector) -> None:
    for resource, params in resources.records():
        if has_dns_record(params) and params.value("watch") == OFF:
            report.say(
                params["watch"].mark,
                msg(
                    "{group}.{resource} cannot start without its name server, because no health check retries "
                    "the update",
                    group=group,
                    resource=resource,
                ),
                msg("remove 'watch: off'"),
                WARNING,
            )


def check_needs(group: str, resources: ParsedSection, report: ProblemCollector) -> None:
    """Check that each dependency names another resource of the group, only once, and that there is no cycle."""
    needs: dict[str, list[LocatedValue]] = {}
    for resource, params in resources.records():
        known: list[LocatedValue] = []
        for found in params.value("needs", ()):
            name = found.value
            if name == resource:
                report.say(
                    found.mark,
                    msg("resource {group}.{resource} needs itself", group=group, resource=resource),
                    msg("remove it"),
                )
            elif name not in resources.names:
                near = closest_match(name, resources.names)
                report.say(
                    found.mark,
                    msg(
                        "resource {group}.{resource} needs {needed}, which is not in group {group}",
                        group=group,
                        resource=resource,
                        needed=quoted(name),
                    ),
                    (msg("did you mean '{near}'? ", near=near) if near else "")
                    + msg("its resources are {resources}", resources=", ".join(resources.names)),
                )
            elif any(name == other.value for other in known):
                report.say(
                    found.mark,
                    msg("resource {group}.{resource} needs {name} twice", group=group, resource=resource, name=name),
                    msg("remove the duplicate"),
                )
            else:
                known.append(found)
        needs[resource] = known
    check_cycles(group, needs, report)


def check_cycles(group: str, needs: dict[str, list[LocatedValue]], report: ProblemCollector) -> None:
    """Report each dependency cycle once, at the entry that closes it.

    The depth-first search is iterative, because chains may be long.
    """
    done: dict[str, bool] = {}
    for start in needs:
        path: list[str] = []
        stack: list[tuple[str, Iterator[LocatedValue]]] = [
            ("", iter((LocatedValue(start, SourcePosition(1, 1), SourcePosition(1, 1)),)))
        ]
        while stack:
            found = next(stack[-1][1], None)
            if found is None:
                leaving, _ = stack.pop()
                if leaving:
                    done[leaving] = True
                    path.pop()
            elif found.value in path:
                cycle = path[path.index(found.value) :] + [found.value]
                report.say(
                    found.mark,
                    msg(
                        "group {group}: dependency cycle: {cycle}",
                        group=group,
                        cycle=join(msg_in("between the members of a cycle", " needs "), cycle),
                    ),
                    msg("remove one of these needs"),
                )
            elif found.value not in done:
                path.append(found.value)
                stack.append((found.value, iter(needs.get(found.value, ()))))


def check_refusals(top: ParsedSection, report: ProblemCollector) -> None:
    for place in resource_values(top):
        word = place.word
        if word.refusal:
            report.refuse(
                place.mark,
                msg("{value} is not {kind}: {reason}", value=word.told(word), kind=word.kind, reason=word.refusal),
                msg("write {hint}", hint=word.hint()),
            )


def check_exclusive(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that each pool, zone or address belongs to only one resource, and that no floating address is a node's."""
    owners: dict[tuple[str, str], tuple[str, SourcePosition]] = {}
    for node, spec in top.record("nodes").records():
        for address, mark, _ in spec.value("addresses", ()):
            owners.setdefault(("address", address.identity), (msg("node {node}", node=node), mark))
    for place in resource_values(top):
        if not place.word.exclusive:
            continue
        here = f"{place.group}.{place.resource}"
        key = (place.word.exclusive, place.word.identity)
        if key in owners:
            owner, where = owners[key]
            report.say(
                place.mark,
                msg(
                    "{kind} {value} of {resource} is already used by {owner} on line {line}",
                    kind=_describe_category(place.word),
                    value=quoted(place.word),
                    resource=here,
                    owner=owner,
                    line=where.line,
                ),
                msg("it can have only one owner: remove it from one of them"),
            )
        else:
            owners[key] = (here, place.mark)


def _describe_category(value: Field) -> str:
    return _CATEGORY_LABELS.get(value.exclusive, value.exclusive)


def check_partitions(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that no resource uses the partition of a quorum disk or disk link."""
    sections = {"quorum.holders": top.record("quorum").record("holders"), "links": top.record("links")}
    taken = {
        place: f"{section}.{name}"
        for section, named in sections.items()
        for name, spec in named.records()
        for place in disk_paths.node_devices(spec, top.record("nodes").names)
    }
    for place in resource_values(top):
        for node, _, _ in top.record("groups").record(place.group).value("nodes", ()):
            user = taken.get((node, getattr(place.word, "raw", "")))
            if user:
                report.say(
                    place.mark,
                    msg(
                        "{device} of {group}.{resource} is the partition of {other}",
                        device=place.word,
                        group=place.group,
                        resource=place.resource,
                        other=user,
                    ),
                    msg("use a separate partition for each"),
                )


def check_implied_dependencies(top: ParsedSection, texts: dict[str, str], report: ProblemCollector) -> None:
    """Warn if a resource uses the storage or datalink of another resource without depending on it.

    Independent resources start and stop in parallel, so one mount may hide another, and a stop may find its pool busy.
    """
    held = {
        (value.word.exclusive, value.word.identity): value for value in resource_values(top) if value.word.exclusive
    }
    reported = set()
    in_zones = {value[:2] for value in resource_values(top) if isinstance(value.word, ApplicationZone)}
    on_host = [value for value in resource_values(top) if value[:2] not in in_zones]
    for place, use in ((value, use) for value in on_host for use in implied_uses(value.word, texts)):
        here = place[:2]
        itself = (place.word.exclusive, place.word.identity)
        base = next((held[key] for key in use.beneath if key in held and key != itself and held[key][:2] != here), None)
        if base is None or (here, base[:2]) in reported:
            continue
        resources = top.record("groups").record(place.group).record("resources")
        if not use.sure and (base.group != place.group or place.resource in all_dependencies(base.resource, resources)):
            continue
        reported.add((here, base[:2]))
        if base.group != place.group:
            report.say(
                place.mark,
                msg(
                    "{path} of {group}.{resource} is on {other_group}.{other_resource}, which may stop or "
                    "move without it",
                    path=use.shown,
                    group=place.group,
                    resource=place.resource,
                    other_group=base.group,
                    other_resource=base.resource,
                ),
                msg("put both into one group"),
                WARNING,
            )
        elif base.resource not in all_dependencies(place.resource, resources):
            report.say(
                place.mark,
                msg(
                    "{path} of {group}.{resource} is on {group}.{other_resource} and does not need it: they "
                    "start and stop in any order",
                    path=use.shown,
                    group=place.group,
                    resource=place.resource,
                    other_resource=base.resource,
                ),
                msg("add {resource} to its needs", resource=base.resource),
                WARNING,
            )


def mount_points(top: ParsedSection) -> set[str]:
    """Return the mount points that the configuration shows. By default, ZFS mounts a dataset under its name."""
    values = list(resource_values(top))
    placed = {value[:2] for value in values if value.word.exclusive == "mountpoint"}
    return {
        *(str(value.word) for value in values if value.word.exclusive == "mountpoint"),
        *(
            f"/{value.word}"
            for value in values
            if value.word.exclusive in ("pool", "dataset") and value[:2] not in placed
        ),
    }


def read_files(top: ParsedSection, fetch: Fetch, report: ProblemCollector) -> dict[str, str]:
    """Read and validate the files that resources reference. Return their contents, by name."""
    texts: dict[str, str] = {}
    for place in resource_values(top):
        if isinstance(place.word, FileName) and str(place.word) not in texts:
            try:
                text = texts[str(place.word)] = fetch(str(place.word))
            except BadValue as error:
                report.say(
                    place.mark,
                    msg("{group}.{resource}: {what}", group=place.group, resource=place.resource, what=error.what),
                    error.remedy,
                )
                continue
            for what, remedy in place.word.remarks(text):
                report.say(
                    place.mark,
                    msg("{group}.{resource}: {what}", group=place.group, resource=place.resource, what=what),
                    remedy,
                    WARNING,
                )
            for what, remedy in place.word.refusals(text):
                report.refuse(
                    place.mark,
                    msg("{group}.{resource}: {what}", group=place.group, resource=place.resource, what=what),
                    remedy,
                )
    return texts
