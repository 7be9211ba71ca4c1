"""Generates the svccfg(8) subcommands that define the SMF instances of a configuration.

Every parameter of a type is written on each instance, empty if it is absent, and all dependencies of an instance form
one property group. A change therefore needs only setprop, and needs no knowledge of the previous state except the names
of the instance and its property groups. resource/_callers/smf_sync.py runs the batches.
"""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import NamedTuple

from sundog import fmris
from sundog._interfaces.resource_type import load_type, load_type_or_defaults
from sundog.config.fields import ZoneName
from sundog.config.model import Cluster, Group, Resource
from sundog.config.smf_values import is_long_list, split_long_list
from sundog.config.smf_values import property_value as property_value
from sundog.control.operation_table import CONFIGURE, MANAGE
from sundog.control.rights import AUTHORISATIONS, group_authorisations
from sundog.resource.parts._method_line import COMMON_PROPERTIES, format_method_line
from sundog.resource.parts._method_line import METHOD as METHOD
from sundog.solaris import smf
from sundog.solaris.smf import quote_value
from sundog.system.run import Run

COORDINATOR = "svc:/system/sundog/coordinator:default"
GROUP_PREFIX = fmris.GROUP_PREFIX
GROUP_METHODS_S = (60, 60)
#: Set on each service. `recovery.restarts` limits restarts; illumos would also refuse a fifth start in 40 minutes.
NO_THROTTLE = (
    "setprop startd/critical_failure_count = integer: 1000000\nsetprop startd/critical_failure_period = integer: 1\n"
)


class RepositoryState(NamedTuple):
    """The contents of the SMF repository. An instance that is not in `property_groups` has all its property groups.

    `unfinished` are the instances that svc.startd does not manage yet.
    """

    instances: AbstractSet[str] = frozenset()
    property_groups: Mapping[str, AbstractSet[str]] = {}
    unfinished: AbstractSet[str] = frozenset()


class InstanceDefinition(NamedTuple):
    """The property groups of one instance as "NAME TYPE", and the subcommands that set all its properties."""

    property_groups: list[str]
    lines: list[str]


def group_batch(
    group: Group, present: RepositoryState, previous: Group | None = None, separator: str = fmris.COMMA
) -> str:
    """Return the batch that makes the instances of one group match its configuration."""
    before = instance_definitions(previous, separator) if previous is not None else {}
    lines: list[str] = []
    for fmri, wanted in instance_definitions(group, separator).items():
        if fmri not in present.instances:
            service, _, name = fmri.rpartition(":")
            lines += [
                f"select {service}",
                f"add {name}",
                f"select {name}",
                *_full_definition(wanted, set()),
                *_completion_lines(fmri),
                "refresh",
            ]
            continue
        if fmri in present.property_groups:
            changes = _upgrade_lines(group, fmri, present) + _full_definition(wanted, present.property_groups[fmri])
        elif fmri in before:
            changes = [
                f"addpg {property_group}"
                for property_group in wanted.property_groups
                if property_group not in before[fmri].property_groups
            ]
            changes += [line for line in wanted.lines if line not in before[fmri].lines]
        else:
            changes = wanted.lines
        if changes:
            lines += [
                f"select {fmri}",
                *changes,
                *(_completion_lines(fmri) if fmri in present.unfinished else ()),
                "refresh",
            ]
    return "".join(line + "\n" for line in lines)


def _upgrade_lines(group: Group, fmri: str, present: RepositoryState) -> list[str]:
    name = fmris.split_fmri(fmri)[2]
    resource = next((candidate for candidate in group.resources if candidate.name == name), None)
    if resource is None or fmri in present.unfinished:
        return []
    return list(load_type(resource.type).list_upgrade_commands(resource.params, present.property_groups[fmri]))


def _full_definition(wanted: InstanceDefinition, property_groups: AbstractSet[str]) -> list[str]:
    return [
        *(
            f"addpg {property_group}"
            for property_group in wanted.property_groups
            if property_group.split()[0] not in property_groups
        ),
        *wanted.lines,
    ]


def _completion_lines(fmri: str) -> list[str]:
    """Return the lines that complete a new instance. Solaris also needs general/complete, which illumos ignores.

    They must come last: svc.startd then manages the instance at once, and puts it in maintenance if `needs` is only
    partly written.
    """
    return [f"setprop general/complete = astring: {quote_value(fmri)}", "setprop general/enabled = boolean: false"]


def instance_definitions(group: Group, separator: str = fmris.COMMA) -> dict[str, InstanceDefinition]:
    """Return the definition of each instance of the group, by FMRI."""
    definitions = {}
    # SMF cannot require authorisations for several groups, so only operators may stop or move what others need.
    operators = authorisation_line([AUTHORISATIONS[MANAGE], AUTHORISATIONS[CONFIGURE]])
    is_needed = group.rules.before or group.pool_users
    allowed = operators if is_needed else authorisation_line(group_authorisations(group.name))
    for resource in group.resources:
        values = {**instance_properties(group, resource), **_split_long_lists(resource)}
        common = base_definition(values, dependency_fmris(group, resource, separator))
        extra = type_specific_definition(resource)
        definitions[fmris.fmri_of(resource.unit(group.name), separator)] = InstanceDefinition(
            common.property_groups + extra.property_groups, [*common.lines, *extra.lines, allowed]
        )
    if group.rules.together or group.pool_group:
        allowed = operators
    common = base_definition({"group": group.name, "resource": ""}, list(definitions))
    definitions[fmris.fmri_of(group.unit)] = InstanceDefinition(common.property_groups, [*common.lines, allowed])
    return definitions


def group_fmris(group: Group, separator: str = fmris.COMMA) -> list[str]:
    """Return the FMRIs of the group's resources, followed by that of the group itself."""
    return [fmris.fmri_of(unit, separator) for unit in group.units]


def group_types(group: Group) -> set[str]:
    """Return the types of the group's instances, including "group" for the group's own instance."""
    return {"group", *(member.type for member in group.resources)}


def service_batch(type_name: str) -> str:
    """Return the batch that gives a type's service the methods and parameters of this release's manifest.

    svccfg ignores a changed manifest for a service that has instances, none of which came from a manifest
    (lscf_service_import). An instance gets the change at its next refresh.
    """
    is_group = type_name == "group"
    lines = [f"select {GROUP_PREFIX.rstrip(':') if is_group else fmris.RESOURCE_PREFIX + type_name}"]
    lines += [f'setprop sundog/{key} = astring: ""' for key in _property_names(type_name)]
    for method, timeout_s in zip(
        ("start", "stop"), GROUP_METHODS_S if is_group else load_type_or_defaults(type_name).METHOD_TIMEOUTS_S
    ):
        lines += [
            f"setprop {method}/exec = astring: {quote_value(method_line(type_name, method))}",
            f"setprop {method}/timeout_seconds = count: {timeout_s}",
        ]
    in_contract = not is_group and load_type_or_defaults(type_name).IN_CONTRACT
    lines.append(f"setprop startd/duration = astring: {'contract' if in_contract else 'transient'}")
    return "".join(line + "\n" for line in lines)


def group_zones(group: Group) -> list[str]:
    """Return the names of the zones that the group boots."""
    return [
        value
        for resource in group.resources
        for value in resource.params
        if isinstance(value, ZoneName) and value.exclusive
    ]


def authorisation_line(names: Sequence[str]) -> str:
    """Return the line that makes svcadm require any one of these authorisations."""
    # svc.configd compares whole names. Unlike chkauthattr, it does not let a name without /OBJECT cover all objects.
    names = list(dict.fromkeys([*names, *(name.partition("/")[0] for name in names)]))
    return f"setprop general/action_authorization = astring: ({' '.join(map(quote_value, names))})"


def timeouts_batch(cluster: Cluster, factors: Mapping[str, float], separator: str = fmris.COMMA) -> str:
    """Return the batch that applies each group's timeout multiplier to its SMF method timeouts.

    The timeouts of a service are shared by all groups, so they get the largest multiplier.
    """
    largest = max(factors.values(), default=1.0)
    lines = []
    resources = [(group.name, member) for group in cluster.groups.values() for member in group.resources]
    for type_name in dict.fromkeys(member.type for _, member in resources):
        lines.append(f"select {fmris.RESOURCE_PREFIX}{type_name}")
        lines += [
            f"setprop {method}/timeout_seconds = count: {timeout_s * largest:.0f}"
            for method, timeout_s in zip(("start", "stop"), load_type_or_defaults(type_name).METHOD_TIMEOUTS_S)
        ]
    for group, member in resources:
        lines.append(f"select {fmris.fmri_of(member.unit(group), separator)}")
        lines += [
            f"setprop {method}/timeout_seconds = count: {timeout_s * factors.get(group, 1.0):.0f}"
            for method, timeout_s in _instance_timeouts_s(member).items()
        ]
        lines.append("refresh")
    return "".join(line + "\n" for line in lines)


def _instance_timeouts_s(resource: Resource) -> dict[str, int]:
    """Return, by method, the timeouts with which the instance overrides those of its service."""
    groups = load_type(resource.type).get_smf_properties(resource.params)
    limits = {method: groups.get(f"{method} method", {}).get("timeout_seconds") for method in ("start", "stop")}
    return {method: int(limit.removeprefix("count: ")) for method, limit in limits.items() if limit}


def running_groups(run: Run) -> list[str]:
    """Return the names of the groups that are running or starting on this host. Raises CommandFailed."""
    states = smf.read_states(run, f"{GROUP_PREFIX}*")
    return sorted(
        fmri[len(GROUP_PREFIX) :]
        for fmri, status in states.items()
        if status.state not in (smf.DISABLED, *smf.UNFINISHED) or status.moving
    )


def deletion_batch(obsolete: AbstractSet[str]) -> str:
    """Return the batch that deletes instances. Sorting puts groups before the resources that they depend on."""
    return "".join(f"delete {fmri}\n" for fmri in sorted(obsolete))


def instance_properties(group: Group, resource: Resource) -> Mapping[str, str]:
    values = {name: property_value(getattr(resource.params, name)) for name in param_names(resource.type)}
    return {"group": group.name, "resource": resource.name, **values}


def _split_long_lists(resource: Resource) -> dict[str, list[str]]:
    values = {name: getattr(resource.params, name) for name in param_names(resource.type)}
    return {name: split_long_list(value) for name, value in values.items() if is_long_list(value)}


def _format_values(value: Sequence[str]) -> str:
    return quote_value(value) if isinstance(value, str) else f"({' '.join(map(quote_value, value))})"


def param_names(type_name: str) -> Sequence[str]:
    return tuple(load_type(type_name).Params.__annotations__)


def dependency_fmris(group: Group, resource: Resource, separator: str = fmris.COMMA) -> list[str]:
    by_name = {member.name: fmris.fmri_of(member.unit(group.name), separator) for member in group.resources}
    return [by_name[name] for name in resource.needs]


def base_definition(values: Mapping[str, Sequence[str]], needs: Sequence[str]) -> InstanceDefinition:
    """Return the part of the definition that every instance has: its parameters and dependencies."""
    lines = [f"setprop sundog/{key} = astring: {_format_values(value)}" for key, value in values.items()]
    # An instance without dependencies in its group depends on the coordinator, which grants its permit. It keeps
    # running when the coordinator restarts.
    entities, restart_on = (needs, "restart") if needs else ([COORDINATOR], "none")
    lines += [
        "setprop needs/grouping = astring: require_all",
        f"setprop needs/restart_on = astring: {restart_on}",
        "setprop needs/type = astring: service",
        f"setprop needs/entities = fmri: ({' '.join(quote_value(fmri) for fmri in entities)})",
    ]
    return InstanceDefinition(["general framework", "sundog application", "needs dependency"], lines)


def type_specific_definition(resource: Resource) -> InstanceDefinition:
    """Return the additional property groups that the resource's type defines."""
    groups = load_type(resource.type).get_smf_properties(resource.params)
    return InstanceDefinition(
        list(groups),
        [
            f"setprop {group.partition(' ')[0]}/{name} = {value}"
            for group, values in groups.items()
            for name, value in values.items()
        ],
    )


def method_line(type_name: str, method: str) -> str:
    """Return a method's command line as it appears in the type's manifest, with svc.startd's tokens."""
    if type_name == "group":
        return format_method_line(type_name, method, {})
    annotations = load_type(type_name).Params.__annotations__
    return format_method_line(type_name, method, {name: annotations.get(name) for name in param_names(type_name)})


def _property_names(type_name: str) -> Sequence[str]:
    return (*COMMON_PROPERTIES, *(() if type_name == "group" else param_names(type_name)))
