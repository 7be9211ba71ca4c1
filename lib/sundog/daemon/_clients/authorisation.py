"""Decides whether a user may make a request. Does no I/O.

Every request passes `check_request` on the first coordinator that receives it, whether it comes from a command or from
a console. No handler checks rights, and a request that this coordinator then sends to another node runs there as root.

The same rules apply to a group and to one of its resources or monitors. `_describe_effect` therefore reduces each
operation to what it does, and the rules see only that effect. The administrator of a zone has the
rights of a group's administrator, but only over the parts of the group that are in that zone.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from sundog.control.operation_table import BadRequest
from sundog.control.rights import (
    Denied,
    Rights,
    check_affected_groups,
    check_bounds,
    check_group_suspension,
    check_permission,
    classify_request,
    list_affected_groups,
)
from sundog.core.ledger._suspensions import OWN
from sundog.daemon._clients.zone_parts import list_operable_parts
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.text import clean, read_user

#: The longest period of a suspension, a drain or a timeout multiplier.
MAX_PERIOD_S = 366 * 86400


class ClusterFacts(NamedTuple):
    """What the rules need to know about the cluster.

    `list_authors` returns who has suspended GROUP, GROUP.NAME, or with "" the cluster.
    `find_stopper` returns who has stopped a resource of a group on request, or None.
    `list_failed` returns the resources of a group that have failed.
    """

    groups: Mapping[str, Any]
    list_authors: Callable[[str], list[str]]
    find_stopper: Callable[[str, str], str | None]
    list_failed: Callable[[str], set[str]]


class _Effect(NamedTuple):
    """The effect of an operation on its group, or on the `part` of it. `suspensions` are those that it would override.

    `parts` are the resources or monitors that it concerns. They are empty if it concerns the whole group.
    """

    request: str
    part: str = ""
    suspensions: tuple[str, ...] = ()
    parts: frozenset[str] = frozenset()


def check_request(
    user: str, rights: Rights, name: str, fields: Mapping[str, Any], read_facts: Callable[[], ClusterFacts]
) -> None:
    """Raise `Denied` unless the user may make this request, and `BadRequest` if one of its values exceeds a limit."""
    check_permission(user, rights, name, fields)
    check_bounds(rights, fields)
    if not 0 <= fields.get("for_s", 0) <= MAX_PERIOD_S:
        raise BadRequest(msg("for_s must be from one second to one year"))
    if name == "preview-switch" and not rights.read and fields["group"] not in rights.groups:
        # The reply would name the resources of other zones.
        switch = _describe_effect("resource-switch", fields, read_facts)
        _check_zone_parts(user, rights, fields["group"], switch or _Effect(""), read_facts())
    if name == "preview-restart" and not rights.read:  # it tells about all that the restart would stop
        name = "resource-restart"
    effect = None if rights.manage else _describe_effect(name, fields, read_facts)
    if effect is None:
        return
    facts = read_facts()
    request = {**fields, "request": effect.request, "name": effect.part}
    if effect.parts and fields["group"] not in rights.groups:
        _check_zone_parts(user, rights, fields["group"], effect, facts)
        rights = rights._replace(groups=rights.groups | {fields["group"]})
    check_affected_groups(user, rights, request, facts.groups)
    for subject in effect.suspensions:
        authors = facts.list_authors(subject)
        others = [author for author in authors if read_user(author) != user]
        ends_own = effect.request == "resume" and fields["which"] == OWN and others != authors
        check_group_suspension(user, request, others[0] if others and not ends_own else None)
    stopper = facts.find_stopper(fields["group"], effect.part) if name == "resource-switch" else None
    if stopper is not None and read_user(stopper) != user:
        raise Denied(
            msg(
                "{user} may not ask for '{action}', because another user has stopped it: {other_user}",
                user=user,
                action=f"{effect.request} {fields['group']}.{effect.part}",
                other_user=stopper,
            ),
            msg("ask that user or an operator to start it"),
        )


def _check_zone_parts(user: str, rights: Rights, name: str, effect: _Effect, facts: ClusterFacts) -> None:
    """Raise `Denied` unless the effect stays within the user's zones: their resources, and the monitors of those.

    The refusal does not say what else is concerned, because that would name a neighbour.
    """
    zones = {zone for group, zone in rights.zones if group == name}
    group = facts.groups.get(name)
    own = set() if group is None else list_operable_parts(group, zones)
    spread = classify_request({"request": effect.request, "node": ""})
    affected = list_affected_groups(name, spread, facts.groups) if spread else []
    if group is None or not effect.parts <= own or set(affected) - rights.groups - {name}:
        raise Denied(
            msg(
                "{user} may not ask for '{action}', which concerns more than that user's zones",
                user=user,
                action=clean(f"{effect.request} {name}.{effect.part}", 200),
            ),
            msg("to grant the right, run as root: sundog allow {user} {group}", user=user, group=name),
        )
    needed = group.with_dependencies([effect.part]) - rights.parts_by_group[name] - own
    if effect.request in ("start", "restart") and any(facts.find_stopper(name, part) is not None for part in needed):
        raise NotPermitted(
            msg("{resource} needs a resource outside its zone that is stopped", resource=f"{name}.{effect.part}"),
            msg("ask an operator to start it"),
        )
    # A restart includes the failed resources that it needs, and all their dependents.
    if effect.request == "restart" and not needed.isdisjoint(facts.list_failed(name)):
        raise NotPermitted(
            msg("{resource} needs a resource outside its zone that has failed", resource=f"{name}.{effect.part}"),
            msg("if this lasts, ask an operator"),
        )


def _describe_effect(name: str, fields: Mapping[str, Any], read_facts: Callable[[], ClusterFacts]) -> _Effect | None:
    """Return the effect of an operation, or None if it starts, stops and suspends nothing."""
    group = fields.get("group", "")
    if name == "request":
        return _Effect(fields["request"], suspensions=_list_stopped_resources(fields, read_facts))
    if name == "maintain":
        return _Effect(fields["request"], suspensions=(group,))
    if name == "freeze":
        return _Effect(fields["request"], fields["name"], (f"{group}.{fields['name']}",), frozenset([fields["name"]]))
    if name not in ("resource-restart", "resource-switch"):
        return None
    resource = fields["resource"]
    configured = read_facts().groups.get(group)
    parts = frozenset([resource] if configured is None else with_dependents(configured, resource))
    if name == "resource-restart":
        return _Effect("restart", resource, parts=parts)
    switched = parts if fields["request"] == "stop" else [resource]
    return _Effect(fields["request"], resource, ("", group, *(f"{group}.{part}" for part in switched)), parts)


def _list_stopped_resources(fields: Mapping[str, Any], read_facts: Callable[[], ClusterFacts]) -> tuple[str, ...]:
    """Return each resource that a request for a group would stop, as GROUP.NAME."""
    effect = classify_request(fields)
    if not effect:
        return ()
    groups = read_facts().groups
    affected = list_affected_groups(fields["group"], effect, groups)
    return tuple(f"{name}.{resource.name}" for name in affected for resource in groups[name].resources)
