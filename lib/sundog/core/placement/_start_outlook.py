"""Answers, for each application of a group and a node: would it start there?

The node's own findings count, and those of the group's owner whose cause would move with the group. The leader has both
from the heartbeats, and a coordinator that has just checked the nodes reads them from the findings. An application
needs its own resources, and every critical one, because the group does not stay on a node without those.
"""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from sundog.config.model import Group
from sundog.core.ledger._start_facts import StartFacts
from sundog.messages import join, msg

YES = "yes"
NO = "no"
UNKNOWN = "unknown"
_MAX_NAMED = 5


class Outlook(NamedTuple):
    answer: str
    resource: str = ""  # the one whose finding has decided; empty for a finding about the node
    cause: str = ""


def judge_starts(group: Group, of_node: StartFacts, of_owner: StartFacts) -> dict[str, Outlook]:
    """Return the outlook of each application on a node. For a restart, both facts are the owner's."""
    faults = {**of_node.fails_everywhere, **of_node.fails_here, **of_owner.fails_everywhere}
    doubts = {**of_owner.doubts, **of_node.doubts}
    shared = {"", *(resource.name for resource in group.resources if resource.critical)}
    shared_faults = shared & faults.keys()
    shared_doubts = shared & doubts.keys()

    def judge(parts: frozenset[str]) -> Outlook:
        if failing := sorted(faults.keys() & parts or shared_faults):
            return Outlook(NO, failing[0], faults[failing[0]])
        if doubtful := sorted(doubts.keys() & parts or shared_doubts):
            return Outlook(UNKNOWN, doubtful[0], doubts[doubtful[0]])
        return Outlook(YES)

    return {name: judge(parts) for name, parts in group.resources_by_application.items()}


def list_outages(
    group: Group, of_node: StartFacts, of_owner: StartFacts, stopping: Collection[str] | None = None
) -> dict[str, Outlook]:
    """Return the applications that serve now, and would not start on the node.

    `stopping` are the resources that stop and start, if those are not all.
    """
    if stopping is not None:
        of_node = of_node.about(stopping)
        of_owner = of_owner.about(stopping)
    outlooks = judge_starts(group, of_node, of_owner)
    return {name: outlook for name, outlook in outlooks.items() if outlook.answer == NO and name not in of_owner.down}


def split_outages(
    group: Group, of_node: StartFacts, of_owner: StartFacts
) -> tuple[dict[str, Outlook], dict[str, Outlook]]:
    """Return the outages that hold up a drain, and the zones that only their own faults take down.

    A zone's administrator can cause a fault that fails on every node, and must not block the work on the hosts with
    it. It holds up nothing if the zone is not critical, and no other application needs the failing resource.
    """
    inside = {name: cause for name, cause in of_owner.fails_everywhere.items() if find_sole_zone(group, name)}
    others = {name: cause for name, cause in of_owner.fails_everywhere.items() if name not in inside}
    blocking = list_outages(group, of_node, of_owner._replace(fails_everywhere=others))
    outages = list_outages(group, of_node, of_owner)
    return blocking, {name: outlook for name, outlook in outages.items() if name not in blocking}


def find_sole_zone(group: Group, name: str) -> str:
    """Return the application that is a non-critical zone and has this resource, if no other needs that. Else ""."""
    resource = group.find_resource(name)
    users = [application for application, parts in group.resources_by_application.items() if name in parts]
    zone = group.find_resource(users[0]) if len(users) == 1 else None
    if resource is None or zone is None or zone.recovery_role != "container" or zone.critical:
        return ""
    return zone.name if resource.zone_name == zone.zone_name else ""


def describe_outages(outages: Mapping[str, Outlook]) -> str:
    """Name the first applications, each with the cause and its repair. Return "" if there is none."""
    by_cause: dict[Outlook, list[str]] = {}
    for name, outlook in list(outages.items())[:_MAX_NAMED]:
        by_cause.setdefault(outlook, []).append(name)
    texts = [_describe_outage(", ".join(names), outlook) for outlook, names in by_cause.items()]
    if len(outages) > _MAX_NAMED:
        texts.append(msg("further applications that would not start: {count}", count=len(outages) - _MAX_NAMED))
    return join("; ", texts)


def _describe_outage(names: str, outlook: Outlook) -> str:
    cause = outlook.cause or msg("see 'sundog preflight'")
    if outlook.resource not in ("", names):
        cause = msg("{name}: {text}", name=outlook.resource, text=cause)
    return msg("{applications} would not start: {cause}", applications=names, cause=cause)


def describe_override() -> str:
    return msg("to go on without that repair, add --accept-outage")
