"""Finds the problems of groups in the ledger: outages, broken placement rules and recorded failures."""

from typing import Collection, Iterator, Mapping, Optional, Sequence

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import dependencies
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOP_FAILED, GroupEntry, Ledger
from sundog.core.placement import manual_standbys
from sundog.core.placement.constraints import violated_constraint
from sundog.core.placement.node_load import LoadIndex
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem, join_names
from sundog.messages import msg

#: An owner's report of these problems is valid only while the group is online on that node.
_ONLINE_GROUP_PROBLEMS = (
    "group-down",
    "group-unhealthy",
    "group-in-transition",
    "check-failed",
    "check-warning",
    "check-unknown",
)
_PROBLEMS_HIDING_CHECKS = ("monitord-down", "monitord-hung", "report-missing", "node-detached")
_PLANNED = codes.PLANNED | {codes.NONE, codes.FIRST_START, codes.CLUSTER_STARTED, codes.FAILBACK}


def is_current(problem: Problem, evidence: Evidence) -> bool:
    """Return whether a problem from a node's report still matches the ledger, which may be newer than the report."""
    if problem.group is None or problem.code not in _ONLINE_GROUP_PROBLEMS:
        return True
    entry = evidence.ledger.groups.get(problem.group, NEW_ENTRY)
    if problem.code == "group-unhealthy" and _awaits_dependency(problem.group, entry, evidence):
        return False  # the problem from the ledger also names the other group
    return entry.state == ONLINE and entry.owner == problem.node


def _awaits_dependency(name: str, entry: GroupEntry, evidence: Evidence) -> bool:
    groups = evidence.cluster.groups
    return (
        evidence.has_quorum
        and entry.is_unhealthy
        and name in groups
        and maintenance.find_suspension(evidence.ledger.maintenance, name) is None
        and dependencies.find_awaited(groups[name], evidence.ledger, groups, bool(entry.cause.monitor)) is not None
    )


def is_owner_down(entry: GroupEntry, evidence: Evidence) -> bool:
    """Return whether the ledger assigns the group to a node that is down.

    The assignment stays until that node is fenced, or until a timeout that was lengthened by a multiplier ends.
    """
    if entry.state == OFFLINE or entry.owner is None:
        return False
    return not evidence.is_up(entry.owner) and not evidence.ledger.is_detached(entry.owner, entry.boot_id)


def availability_by_group(evidence: Evidence, known_problems: Sequence[Problem]) -> dict[str, Optional[bool]]:
    """Return for each group whether it is available, or None if the evidence is missing or old."""
    interrupted = {
        problem.group for problem in known_problems if problem.code in ("group-unhealthy", "group-in-transition")
    }
    unchecked = {
        problem.group
        for problem in known_problems
        if problem.code == "check-unknown" or (problem.code == "check-failed" and problem.planned)  # it is suspended
    }
    unchecked_nodes = {problem.node for problem in known_problems if problem.code in _PROBLEMS_HIDING_CHECKS}
    is_incomplete = any(problem.code == "health-failed" for problem in known_problems)
    states: dict[str, Optional[bool]] = {}
    for name in evidence.cluster.groups:
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        if not evidence.has_quorum:
            states[name] = None
        elif entry.state != ONLINE or name in interrupted or is_owner_down(entry, evidence):
            states[name] = False
        else:
            states[name] = None if is_incomplete or name in unchecked or entry.owner in unchecked_nodes else True
    return states


def find_group_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the problems of all groups."""
    load = LoadIndex(evidence.cluster).update(evidence.ledger.groups)
    for name, group in evidence.cluster.groups.items():
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        outage = _find_outage(name, entry, evidence)
        if outage is not None:
            yield outage
        yield from _placement_problems(group, entry, evidence, load)
        yield from _recorded_problems(name, entry)


def find_unreported_outages(
    evidence: Evidence, failed_checks: Mapping[str, Collection[str]], known: Sequence[Problem]
) -> Iterator[Problem]:
    """Yield the open outages that the reports lack. A new owner's report arrives after the ledger has it online."""
    records = evidence.ledger.maintenance
    for name, checks in failed_checks.items() if evidence.has_quorum else ():
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        is_suspended = maintenance.find_suspension(records, name) or maintenance.suspended_parts(records, name)
        is_known = entry.is_unhealthy or any((one.code, one.group) == ("group-unhealthy", name) for one in known)
        if entry.state == ONLINE and not (is_suspended or is_known):
            reason = msg("health check {check} has not passed since it failed", check=min(checks))
            message = msg(
                "group {group} is unhealthy on {owner}: {reason}", group=name, owner=entry.owner, reason=reason
            )
            yield Problem(
                "group-unhealthy", name, entry.owner, message, msg("see 'sundog explain {group}'", group=name), name
            )


def _find_outage(name: str, entry: GroupEntry, evidence: Evidence) -> Optional[Problem]:
    """Return the problem of a group that should be available and is not."""
    owner = entry.owner
    explain = msg("see 'sundog explain {group}'", group=name)
    if is_owner_down(entry, evidence):
        return Problem(
            "group-owner-down",
            name,
            owner,
            msg(
                "group {group} may be down: its owner {owner} is down, and the failover is waiting",
                group=name,
                owner=owner,
            ),
            msg(
                "{explain}; if you have verified that {owner} is powered off, run 'sundog fence confirm {owner}'",
                explain=explain,
                owner=owner,
            ),
            name,
        )
    if entry.state == STOP_FAILED:
        return Problem(
            "group-stop-failed",
            name,
            owner,
            msg("group {group} is blocked on {owner}: {reason}", group=name, owner=owner, reason=entry.reason),
            msg("remove the cause, then run 'sundog group clear {name}'", name=name),
            name,
        )
    if entry.state == ONLINE:
        if not entry.is_unhealthy or maintenance.find_suspension(evidence.ledger.maintenance, name) is not None:
            return None
        return Problem(
            "group-unhealthy",
            name,
            owner,
            msg("group {group} is unhealthy: {reason}", group=name, reason=entry.reason),
            explain,
            name,
        )
    if entry.wanted != ONLINE and not entry.restarter:
        return _find_offline_problem(name, entry)
    node = None if entry.state == OFFLINE else owner
    state = (
        msg("{state} on {node}", state=describe_group_state(entry.state), node=node)
        if node
        else describe_group_state(entry.state)
    )
    message = msg(
        "group {group} is {state}: {reason}",
        group=name,
        state=state,
        reason=entry.reason or msg("it has not been started yet"),
    )
    if _is_planned(entry, evidence.ledger):
        return Problem(
            "group-in-transition",
            name,
            None,
            message,
            msg("if this lasts, {explain}", explain=explain),
            name,
            planned=True,
        )
    if entry.state == OFFLINE:
        up = [node for node in evidence.cluster.nodes if evidence.is_up(node)]
        group = evidence.cluster.groups[name]
        takeover = manual_standbys.takeover_remedy(group, entry, up)
        if entry.replica and not entry.replica.source and not manual_standbys.is_home_site_lost(group, entry, up):
            takeover = ""  # the standby may have the oldest copy, or none; `explain` compares them
        remedy = (
            msg("{explain}; {takeover}", explain=explain, takeover=takeover)
            if takeover and entry.cause.code == codes.NO_NODE
            else explain
        )
        return Problem("group-down", name, None, message, remedy, name)
    return Problem("group-recovering", name, None, message, msg("if this lasts, {explain}", explain=explain), name)


def _find_offline_problem(name: str, entry: GroupEntry) -> Optional[Problem]:
    """Return a problem if the cluster keeps the group offline. A group that an operator took offline has none."""
    message = msg(
        "group {group} is {state}: {reason}", group=name, state=describe_group_state(entry.state), reason=entry.reason
    )
    remedy = msg("run 'sundog group online {name}'", name=name)
    if entry.cause.code in (codes.FINAL_STOP, codes.SPLIT_BRAIN):
        return Problem("group-down", name, None, message, msg("remove the cause, then {remedy}", remedy=remedy), name)
    if entry.cause.code == codes.MANUAL_START:
        return Problem("group-needs-start", name, None, message, remedy, name, planned=entry.epoch == 0)
    return None


def _is_planned(entry: GroupEntry, ledger: Ledger) -> bool:
    """Return whether a group is down for planned work. A group that only follows another is treated like that group."""
    if entry.cause.code in (codes.DEPENDENCY_OFFLINE, codes.FOLLOWS_PARTNER):
        other = ledger.groups.get(entry.cause.group, NEW_ENTRY)
        return other.state == ONLINE or other.cause.code in _PLANNED
    return entry.graceful or entry.cause.code in _PLANNED


def _placement_problems(group: Group, entry: GroupEntry, evidence: Evidence, load: LoadIndex) -> Iterator[Problem]:
    name = group.name
    owner = entry.owner or ""
    if entry.state != ONLINE:
        return
    if maintenance.find_drain(evidence.ledger.maintenance, owner) is not None:
        yield Problem(
            "group-on-drained-node",
            name,
            owner,
            msg("group {group} is still on {owner}, which is being drained", group=name, owner=owner),
            msg("see 'sundog explain {group}' before you shut {owner} down", group=name, owner=owner),
            name,
            planned=True,
        )
    broken_rule = violated_constraint(group, load)
    if broken_rule:
        yield Problem(
            "group-misplaced",
            name,
            owner,
            msg("group {group} breaks a placement rule: {broken_rule}", group=name, broken_rule=broken_rule),
            msg("see 'sundog balance'"),
            name,
        )


def _recorded_problems(name: str, entry: GroupEntry) -> Iterator[Problem]:
    if entry.failures:
        nodes = [failure.node for failure in entry.failures]
        last = entry.failures[-1]
        count = sum(failure.count for failure in entry.failures)
        template = (
            msg("group {group} failed on {nodes} {count} times: {reason}")
            if count > len(nodes)
            else msg("group {group} failed on {nodes}: {reason}")
        )
        yield Problem(
            "failure-recorded",
            name,
            last.node if len(nodes) == 1 else None,
            template.format(
                group=name, nodes=join_names(nodes), count=count, reason=last.reason or msg("no reason given")
            ),
            msg("the fail count expires by itself; 'sundog group clear {name}' resets it now", name=name),
            name,
        )
    for stray in entry.strays:
        yield Problem(
            "stray-resource",
            name,
            stray.node,
            msg("group {group} is {stray}", group=name, stray=stray),
            msg("stop the resource on {node}; until then the group starts on no other node", node=stray.node),
            name,
        )
    for identity, devices in entry.devices.items():
        if devices.stale_since:
            pool = identity.partition(" ")[2]
            remedy = msg("reconnect or replace the device; see 'zpool status {pool}'", pool=pool)
            if devices.accepted:
                remedy += "; " + msg("an operator has accepted the loss for the next start")
            elif entry.state == OFFLINE:
                remedy += "; " + msg(
                    "to start on the stale device, run 'sundog group online {group} --accept-loss'", group=name
                )
            yield Problem(
                "stale-mirror",
                pool,
                None,
                msg(
                    "pool {pool} of group {group} has a stale device: the group can start only on a node that "
                    "sees an up-to-date device",
                    pool=pool,
                    group=name,
                ),
                remedy,
                name,
            )
