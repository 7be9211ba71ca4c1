"""The SMF instances of a configuration, as one batch of svccfg(8) subcommands.

Every parameter of a type is written on each instance, empty where it is absent, and the needs of an instance are one
dependency group: so a change is only ever setprop, and nothing has to be known of what was there but the names of the
instance and of its property groups. layout.py gives the batches to the host.
"""

from typing import AbstractSet, Mapping, NamedTuple, Optional, Sequence

from sundog import fmris
from sundog.config.fields import ZoneName
from sundog.config.model import Cluster, Group, Resource
from sundog.config.smf_values import placed as placed
from sundog.config.smf_values import written as written
from sundog.control.operations import CONFIGURE, MANAGE
from sundog.control.rights import AUTHORISATIONS, group_authorisations
from sundog.resource import hook, module, trait
from sundog.solaris import smf
from sundog.solaris.run import Run
from sundog.solaris.smf import quoted

METHOD = "/lib/svc/method/sundog-resource"
COORDINATOR = "svc:/system/sundog/coordinator:default"
GROUPS = "svc:/system/sundog/group:"
GROUP_METHODS_S = (60, 60)
#: For each service. `recovery.restarts` limits restarts; illumos would also refuse any fifth start within 40 minutes.
NO_THROTTLE = (
    "setprop startd/critical_failure_count = integer: 1000000\nsetprop startd/critical_failure_period = integer: 1\n"
)


class Present(NamedTuple):
    """What the repository has. An instance that `property_groups` does not name has all of its groups.

    `unfinished`: instances that svc.startd has not taken up yet.
    """

    instances: AbstractSet[str] = frozenset()
    property_groups: Mapping[str, AbstractSet[str]] = {}
    unfinished: AbstractSet[str] = frozenset()


class Settings(NamedTuple):
    """Of one instance: its property groups as "NAME TYPE", and the subcommands that set all its properties."""

    property_groups: list[str]
    lines: list[str]


def batch(cluster: Cluster, existing: AbstractSet[str], made: Mapping[str, Group] = {}) -> str:
    """What makes the instances those of `cluster`; `existing` are the FMRIs that there are of ours now.

    Instances of groups that are gone are deleted last, and only if they do not run: svccfg refuses otherwise.
    `made`: the groups that the existing instances were made from; properties that stay the same are left out.
    """
    groups = cluster.groups.values()
    wanted = {fmri for group in groups for fmri in of_group(group)}
    return "".join(group_batch(group, Present(existing), made.get(group.name)) for group in groups) + deletion(
        existing - wanted
    )


def group_batch(group: Group, present: Present, made_from: Optional[Group] = None) -> str:
    """The part of `batch` for one group."""
    before = settings(made_from) if made_from is not None else {}
    lines: list[str] = []
    for fmri, wanted in settings(group).items():
        if fmri not in present.instances:
            service, _, name = fmri.rpartition(":")
            lines += [
                f"select {service}",
                f"add {name}",
                f"select {name}",
                *_rewritten(wanted, set()),
                *_finished(fmri),
                "refresh",
            ]
            continue
        if fmri in present.property_groups:
            changes = _rewritten(wanted, present.property_groups[fmri])
        elif fmri in before:
            changes = [f"addpg {one}" for one in wanted.property_groups if one not in before[fmri].property_groups]
            changes += [line for line in wanted.lines if line not in before[fmri].lines]
        else:
            changes = wanted.lines
        if changes:
            lines += [f"select {fmri}", *changes, *(_finished(fmri) if fmri in present.unfinished else ()), "refresh"]
    return "".join(line + "\n" for line in lines)


def _rewritten(wanted: Settings, property_groups: AbstractSet[str]) -> list[str]:
    return [*(f"addpg {one}" for one in wanted.property_groups if one.split()[0] not in property_groups), *wanted.lines]


def _finished(fmri: str) -> list[str]:
    """These come last: svc.startd takes the instance up at once, and puts it in maintenance if `needs` is half written.

    Solaris also wants general/complete, which illumos ignores.
    """
    return [f"setprop general/complete = astring: {quoted(fmri)}", "setprop general/enabled = boolean: false"]


def settings(group: Group) -> dict[str, Settings]:
    """By FMRI, for each instance of the group."""
    found = {}
    allowed = authorisation(group_authorisations(group.name, zones_of(group)))
    for resource in group.resources:
        common = instance(properties(group, resource), needed(group, resource))
        own = own_groups(resource)
        found[resource.instance(group.name)] = Settings(
            common.property_groups + own.property_groups, [*common.lines, *own.lines, allowed]
        )
    if group.rules.before or group.rules.together:
        # Its stop or move takes other groups along, and SMF cannot ask for the rights to several.
        allowed = authorisation([AUTHORISATIONS[MANAGE], AUTHORISATIONS[CONFIGURE]])
    common = instance({"group": group.name, "resource": ""}, list(found))
    return {**found, group.instance: Settings(common.property_groups, [*common.lines, allowed])}


def of_group(group: Group) -> list[str]:
    """The FMRIs of its instances."""
    return [*(one.instance(group.name) for one in group.resources), group.instance]


def types_of(group: Group) -> set[str]:
    """The types of its instances; "group" is that of its own."""
    return {"group", *(one.type for one in group.resources)}


def service_batch(type_name: str) -> str:
    """What gives the service of a type the methods and parameters of its manifest in this release.

    svccfg ignores a changed manifest for a service that has instances of which none came from a manifest
    (lscf_service_import). An instance gets the change with its next refresh.
    """
    is_group = type_name == "group"
    lines = [f"select {GROUPS.rstrip(':') if is_group else fmris.RESOURCES + type_name}"]
    lines += [f'setprop sundog/{key} = astring: ""' for key in _keys(type_name)]
    for method, limit_s in zip(("start", "stop"), GROUP_METHODS_S if is_group else trait(type_name, "METHODS_S")):
        lines += [
            f"setprop {method}/exec = astring: {quoted(method_line(type_name, method))}",
            f"setprop {method}/timeout_seconds = count: {limit_s}",
        ]
    in_contract = not is_group and trait(type_name, "IN_CONTRACT")
    lines.append(f"setprop startd/duration = astring: {'contract' if in_contract else 'transient'}")
    return "".join(line + "\n" for line in lines)


def zones_of(group: Group) -> list[str]:
    """The names of the zones that the group boots."""
    return [
        value
        for resource in group.resources
        for value in resource.params
        if isinstance(value, ZoneName) and value.exclusive
    ]


def authorisation(names: Sequence[str]) -> str:
    """The line by which svcadm asks for any of these."""
    # svc.configd compares whole names: unlike chkauthattr, it does not take one without /OBJECT for all objects.
    names = list(dict.fromkeys([*names, *(name.partition("/")[0] for name in names)]))
    return f"setprop general/action_authorization = astring: ({' '.join(map(quoted, names))})"


def time_limits(cluster: Cluster, factors: Mapping[str, float]) -> str:
    """What gives SMF's limits of methods these factors, by group. Those of a service are shared, and get the most."""
    most = max(factors.values(), default=1.0)
    lines = []
    every = [(group.name, one) for group in cluster.groups.values() for one in group.resources]
    for service, kind in {one.instance(group).rpartition(":")[0]: one.type for group, one in every}.items():
        lines.append(f"select {service}")
        lines += [
            f"setprop {method}/timeout_seconds = count: {limit_s * most:.0f}"
            for method, limit_s in zip(("start", "stop"), trait(kind, "METHODS_S"))
        ]
    for group, one in every:
        lines.append(f"select {one.instance(group)}")
        lines += [
            f"setprop {method}/timeout_seconds = count: {limit_s * factors.get(group, 1.0):.0f}"
            for method, limit_s in _own_limits_s(one).items()
        ]
        lines.append("refresh")
    return "".join(line + "\n" for line in lines)


def _own_limits_s(resource: Resource) -> dict[str, int]:
    """By method, the time limits that its instance has in place of its service's."""
    own = hook(resource.type, "in_smf")
    groups = own(resource.params) if own is not None else {}
    limits = {method: groups.get(f"{method} method", {}).get("timeout_seconds") for method in ("start", "stop")}
    return {method: int(limit.removeprefix("count: ")) for method, limit in limits.items() if limit}


def running(run: Run) -> list[str]:
    """The names of the groups that run on this host, or are about to. Raises CommandFailed."""
    found = smf.states(run, f"{GROUPS}*")
    return sorted(
        fmri[len(GROUPS) :]
        for fmri, seen in found.items()
        if seen.state not in (smf.DISABLED, *smf.UNFINISHED) or seen.moving
    )


def deletion(obsolete: AbstractSet[str]) -> str:
    """Groups before what they depend on."""
    return "".join(f"delete {fmri}\n" for fmri in sorted(obsolete))


def properties(group: Group, resource: Resource) -> Mapping[str, str]:
    values = {name: written(getattr(resource.params, name)) for name in names(resource.type)}
    return {"group": group.name, "resource": resource.name, **values}


def names(type_name: str) -> Sequence[str]:
    return tuple(module(type_name).Params.__annotations__)


def needed(group: Group, resource: Resource) -> list[str]:
    by_name = {one.name: one.instance(group.name) for one in group.resources}
    return [by_name[name] for name in resource.needs]


def instance(values: Mapping[str, str], needs: Sequence[str]) -> Settings:
    """What every instance has: its parameters and its needs."""
    lines = [f"setprop sundog/{key} = astring: {quoted(value)}" for key, value in values.items()]
    # What needs nothing of its group needs the coordinator, to ask it; it goes on when that is restarted.
    entities, restart_on = (needs, "restart") if needs else ([COORDINATOR], "none")
    lines += [
        "setprop needs/grouping = astring: require_all",
        f"setprop needs/restart_on = astring: {restart_on}",
        "setprop needs/type = astring: service",
        f"setprop needs/entities = fmri: ({' '.join(quoted(fmri) for fmri in entities)})",
    ]
    return Settings(["general framework", "sundog application", "needs dependency"], lines)


def own_groups(resource: Resource) -> Settings:
    """The property groups that a type gives its instances besides."""
    own = hook(resource.type, "in_smf")
    groups = own(resource.params) if own is not None else {}
    return Settings(
        list(groups),
        [
            f"setprop {group.partition(' ')[0]}/{name} = {value}"
            for group, values in groups.items()
            for name, value in values.items()
        ],
    )


def method_line(type_name: str, method: str) -> str:
    """The command of a method as the manifest of its type has it, with svc.startd's tokens."""
    return f"{METHOD} {type_name} {method} " + " ".join(f"{key}=%{{sundog/{key}}}" for key in _keys(type_name))


def _keys(type_name: str) -> Sequence[str]:
    return ("group", "resource", *(() if type_name == "group" else names(type_name)))
