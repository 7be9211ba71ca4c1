"""The SMF instances of a configuration, as one batch of svccfg(8) subcommands.

Every parameter of a type is written on each instance, empty where it is absent, and the needs of an instance are one
dependency group: so a change is only ever setprop, and nothing has to be known of what was there but its name.
"""
from typing import AbstractSet, Any, Dict, List, Mapping, Sequence

from sundog.config.fields import FileName, ZoneName
from sundog.config.model import Cluster, Group, Resource
from sundog.control.operations import CONFIGURE, MANAGE
from sundog.control.rights import AUTHORISATIONS, group_authorisations
from sundog.kinds import CARRIED
from sundog.resource import hook, module, trait
from sundog.solaris import smf
from sundog.solaris.run import Run
from sundog.solaris.smf import quoted
from sundog.words import encoded, text_of

METHOD = "/lib/svc/method/sundog-resource"
COORDINATOR = "svc:/system/sundog/coordinator:default"
GROUPS = "svc:/system/sundog/group:"


def batch(cluster: Cluster, existing: AbstractSet[str], made: Mapping[str, Group] = {}) -> str:
    """What makes the instances those of `cluster`; `existing` are the FMRIs that there are of ours now.

    Instances of groups that are gone are deleted last, and only if they do not run: svccfg refuses otherwise.
    `made`: the groups that the existing instances were made from; properties that stay the same are left out.
    """
    lines: List[str] = []
    wanted: List[str] = []
    for group in cluster.groups.values():
        before = settings(made[group.name], existing) if group.name in made else {}
        for fmri, (select, *changes) in settings(group, existing).items():
            wanted.append(fmri)
            if fmri in existing and fmri in before:
                changes = [line for line in changes if line not in before[fmri]]
            lines += [select, *changes, "refresh"] if changes else []
    return "".join(line + "\n" for line in lines) + deletion(existing - set(wanted))


def settings(group: Group, existing: AbstractSet[str]) -> Dict[str, List[str]]:
    """For each instance of the group, the subcommands that select it and set all its properties."""
    found, allowed = {}, authorisation(group_authorisations(group.name, zones_of(group)))
    for resource in group.resources:
        fmri = resource.instance(group.name)
        found[fmri] = [*instance(fmri, fmri in existing, properties(group, resource), needed(group, resource)),
                       *own_groups(resource, fmri in existing), allowed]
    if group.rules.before or group.rules.together:
        # Its stop or move takes other groups along, and SMF cannot ask for the rights to several.
        allowed = authorisation([AUTHORISATIONS[MANAGE], AUTHORISATIONS[CONFIGURE]])
    own = instance(group.instance, group.instance in existing, {"group": group.name, "resource": ""}, list(found))
    return {**found, group.instance: [*own, allowed]}


def zones_of(group: Group) -> List[str]:
    """The names of the zones that the group boots."""
    return [value for resource in group.resources for value in resource.params
            if isinstance(value, ZoneName) and value.exclusive]


def authorisation(names: Sequence[str]) -> str:
    """The line by which svcadm asks for any of these."""
    # svc.configd compares whole names: unlike chkauthattr, it does not take one without /OBJECT for all objects.
    names = list(dict.fromkeys([*names, *(name.partition("/")[0] for name in names)]))
    return f"setprop general/action_authorization = astring: ({' '.join(map(quoted, names))})"


def time_limits(cluster: Cluster, factors: Mapping[str, float]) -> str:
    """What gives SMF's limits of methods these factors, by group. Those of a service are shared, and get the most."""
    most, lines = max(factors.values(), default=1.0), []
    every = [(group.name, one) for group in cluster.groups.values() for one in group.resources]
    for service, kind in {one.instance(group).rpartition(":")[0]: one.type for group, one in every}.items():
        lines.append(f"select {service}")
        lines += [f"setprop {method}/timeout_seconds = count: {limit_s * most:.0f}"
                  for method, limit_s in zip(("start", "stop"), trait(kind, "METHODS_S"))]
    for group, one in every:
        lines.append(f"select {one.instance(group)}")
        own, within_s = hook(one.type, "in_smf"), hook(one.type, "stopped_within_s")
        if own is not None and within_s is not None and "stop method" in own(one.params):
            lines.append(f"setprop stop/timeout_seconds = count: {within_s(one.params) * factors.get(group, 1.0):.0f}")
        lines.append("refresh")
    return "".join(line + "\n" for line in lines)


def running(run: Run) -> List[str]:
    """The names of the groups that run on this host, or are about to. Raises CommandFailed."""
    found = smf.states(run, f"{GROUPS}*")
    return sorted(fmri[len(GROUPS):] for fmri, seen in found.items() if seen.state != "disabled" or seen.moving)


def deletion(fmris: AbstractSet[str]) -> str:
    """Groups before what they depend on."""
    return "".join(f"delete {fmri}\n" for fmri in sorted(fmris))


def properties(group: Group, resource: Resource) -> Mapping[str, str]:
    values = {name: written(getattr(resource.params, name)) for name in names(resource.type)}
    return {"group": group.name, "resource": resource.name, **values}


def names(type_name: str) -> Sequence[str]:
    return tuple(module(type_name).Params.__annotations__)


def written(value: Any) -> str:
    """A parameter as it stands in its property; a file of the configuration by its path on the host."""
    return encoded(text_of(placed(value)))


def placed(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(placed, value))
    return f"{CARRIED}/{value}" if isinstance(value, FileName) else value


def needed(group: Group, resource: Resource) -> List[str]:
    by_name = {one.name: one.instance(group.name) for one in group.resources}
    return [by_name[name] for name in resource.needs]


def instance(fmri: str, exists: bool, values: Mapping[str, str], needs: Sequence[str]) -> List[str]:
    """Select the instance, made if it is not there, with its parameters and its needs."""
    service, _, name = fmri.rpartition(":")
    lines = [f"select {fmri}"] if exists else [
        f"select {service}", f"add {name}", f"select {name}",
        "addpg general framework", "setprop general/enabled = boolean: false",
        "addpg sundog application", "addpg needs dependency"]
    lines += [f"setprop sundog/{key} = astring: {quoted(value)}" for key, value in values.items()]
    # What needs nothing of its group needs the coordinator, to ask it; it goes on when that is restarted.
    entities, restart_on = (needs, "restart") if needs else ([COORDINATOR], "none")
    lines += ["setprop needs/grouping = astring: require_all", f"setprop needs/restart_on = astring: {restart_on}",
              "setprop needs/type = astring: service",
              f"setprop needs/entities = fmri: ({' '.join(quoted(fmri) for fmri in entities)})"]
    return lines


def own_groups(resource: Resource, exists: bool) -> List[str]:
    """The property groups that a type gives its instances besides."""
    own, lines = hook(resource.type, "in_smf"), []
    for group, values in (own(resource.params) if own is not None else {}).items():
        lines += [] if exists else [f"addpg {group}"]
        lines += [f"setprop {group.partition(' ')[0]}/{name} = {value}" for name, value in values.items()]
    return lines


def method_line(type_name: str, method: str) -> str:
    """The command of a method as the manifest of its type has it, with svc.startd's tokens."""
    keys = ("group", "resource", *(() if type_name == "group" else names(type_name)))
    return f"{METHOD} {type_name} {method} " + " ".join(f"{key}=%{{sundog/{key}}}" for key in keys)
