"""Finds the problems of groups: outages, broken placement rules and recorded failures."""

from collections.abc import Collection, Iterator

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.sentences import render_cause, render_check_result
from sundog.core.cause.state_words import describe_check_remedy, describe_group_state
from sundog.core.group.service_verdict import FAILED, INTERRUPTED, SERVING
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOP_FAILED, GroupEntry
from sundog.core.ledger.pool_devices import describe_given_up
from sundog.core.placement import manual_standbys
from sundog.core.placement.constraints import describe_site_wait, violated_constraint
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import _host_losses
from sundog.health import service_state
from sundog.health.evidence import Evidence, NodeReport
from sundog.health.problem import Problem, join_names
from sundog.health.service_state import ServiceState, is_owner_down
from sundog.messages import msg

#: An owner of 0.7.0 reports these problems beside its verdicts, from which they are derived here.
_VERDICT_PROBLEMS = ("group-down", "group-unhealthy", "group-in-transition")
#: An owner's report of these problems is valid only while the group is online on that node.
_CHECK_PROBLEMS = ("check-failed", "check-warning", "check-unknown", "next-start-at-risk", "pool-filling")
#: A planned stop or start that lasts this long is an outage. No incident reports it, because nothing has failed.
_OVERDUE_S = 300.0


def is_current(problem: Problem, evidence: Evidence) -> bool:
    """Return whether a problem from a node's report counts. The ledger may be newer than the report."""
    if problem.group is None or problem.code not in _CHECK_PROBLEMS:
        return problem.code not in _VERDICT_PROBLEMS
    entry = evidence.ledger.groups.get(problem.group, NEW_ENTRY)
    return entry.state == ONLINE and entry.owner == problem.node


def find_group_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the problems of all groups."""
    load = LoadIndex(evidence.cluster).update(evidence.ledger.groups)
    for name, group in evidence.cluster.groups.items():
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        service = service_state.read_with_quorum(name, evidence)
        outage = None if service.state == SERVING else _describe_outage(name, entry, service, evidence)
        if outage is not None:
            if is_planned_interruption(entry, service) and evidence.interrupted_s.get(name, 0.0) >= _OVERDUE_S:
                outage = outage._replace(planned=False, is_critical=True, is_overdue=True)
            yield from _divide_outage(outage, evidence) if outage.code == "group-unhealthy" else [outage]
            yield from _site_wait_problems(group, entry, evidence)
        yield from _placement_problems(group, entry, evidence, load)
        yield from _recorded_problems(name, entry, service, evidence)
        for resource in list_unproven(name, entry, evidence):
            yield _describe_unproven(name, resource, entry.owner or "")


def list_unproven(name: str, entry: GroupEntry, evidence: Evidence) -> list[str]:
    """Return the resources whose stop is unproven, without those that run again or are stopping for a switchover."""
    if not entry.unproven or entry.graceful:
        return []
    not_online = evidence.reports.get(entry.owner or "", NodeReport()).resources.get(name, {})
    return [resource for resource in entry.unproven if entry.state != ONLINE or resource in not_online]


def _describe_unproven(group: str, resource: str, owner: str) -> Problem:
    name = f"{group}.{resource}"
    message = msg(
        "the stop of {resource} on {node} is unproven, so group {group} cannot start on another node",
        resource=name,
        node=owner,
        group=group,
    )
    remedy = msg(
        "check that nothing of it is left on {node}, then run 'sundog resource confirm-stop {resource}'; "
        "if it consists only of processes, give it the key 'only_processes: true'",
        node=owner,
        resource=name,
    )
    return Problem("stop-unproven", name, owner, message, remedy, group, resource=resource)


def is_planned_interruption(entry: GroupEntry, service: ServiceState) -> bool:
    """Return whether a planned stop or start is under way. An offline group only waits, for example for another."""
    return service.state == INTERRUPTED and service.is_planned and entry.state != OFFLINE


def find_unexplained_doubts(evidence: Evidence, explained: Collection[str | None]) -> Iterator[Problem]:
    """Yield the unverified groups without another problem, as while a bad result awaits the state of the units."""
    doubts = [codes.CHECK_INCONCLUSIVE]
    if not evidence.ledger.maintenance:
        doubts.append(codes.PART_SUSPENDED)  # the report is from before the end of the suspension
    for node, report in evidence.reports.items():
        for name, verdict in report.verdicts.items():
            if verdict.cause.code not in doubts or name in explained:
                continue
            service = service_state.read_with_quorum(name, evidence)
            problem = describe_online_group(name, node, service._replace(label=service_state.VERIFYING))
            if service.code in doubts and problem is not None:
                yield problem


def find_lost_groups(evidence: Evidence) -> Iterator[Problem]:
    """Yield the groups whose owners have rebooted. Nothing else is certain about a group without quorum."""
    for name in evidence.cluster.groups:
        if service_state.has_owner_rebooted(name, evidence):
            yield _describe_reboot(name, evidence.ledger.groups[name].owner or "")


def _describe_reboot(name: str, owner: str) -> Problem:
    message = msg("group {name} is down on {node}, which has rebooted", name=name, node=owner)
    return Problem("group-down", name, owner, message, msg("see 'sundog explain {group}'", group=name), name)


def describe_online_group(name: str, owner: str, service: ServiceState) -> Problem | None:
    """Return the problem of a group that the ledger has online.

    A missing report, a check without a result and a suspension are problems of their own, so they add none here.
    """
    explain = msg("see 'sundog explain {group}'", group=name)
    fields = {"group": name, "node": owner, "reason": service.reason}
    if service.code == codes.NODE_REBOOTED:
        return _describe_reboot(name, owner)
    if service.state == FAILED:
        code = "group-unhealthy"
        template = msg("group {group} is unhealthy on {node}: {reason}")
    elif service.state == INTERRUPTED:
        code = "group-in-transition"
        template = msg("group {group} is interrupted on {node}: {reason}")
    elif service.label == service_state.VERIFYING:
        code = "group-in-transition"
        template = msg("group {group} is not verified on {node} yet: {reason}")
    else:
        return None
    message = template.format(**fields)
    remedy = explain if service.state == FAILED else msg("if this lasts, {explain}", explain=explain)
    if service.code == codes.CLIENTS_BLOCKED:
        remedy = msg("repair the cause: Sundog restarts nothing for this, and moves a group only for a lost link")
    return Problem(code, name, owner, message, remedy, name, service.is_planned)


def _describe_outage(name: str, entry: GroupEntry, service: ServiceState, evidence: Evidence) -> Problem | None:
    """Return the problem of a group that is not known to serve."""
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
            explain,
            name,
        )
    if entry.state == STOP_FAILED:
        remedy = msg("remove the cause, then run 'sundog group clear {name}'", name=name)
        if entry.cause.code == codes.STOP_UNPROVEN and list_unproven(name, entry, evidence):
            return None  # each of those resources has the problem `stop-unproven`
        return Problem(
            "group-stop-failed",
            name,
            owner,
            msg("group {group} is blocked on {owner}: {reason}", group=name, owner=owner, reason=entry.reason),
            remedy,
            name,
        )
    if entry.state == ONLINE:
        return describe_online_group(name, owner or "", service)
    if entry.wanted != ONLINE and not entry.restarter:
        return _find_offline_problem(name, entry, service)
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
        reason=service.reason,
    )
    if service.is_planned:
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
        return Problem("group-down", name, None, message, explain, name)
    return Problem("group-recovering", name, None, message, msg("if this lasts, {explain}", explain=explain), name)


def _divide_outage(outage: Problem, evidence: Evidence) -> Iterator[Problem]:
    """Give each failed resource that is not critical a problem of its own. Its group neither moves nor stops for it.

    The first is the group's problem, unless that is about a critical resource.
    """
    group = outage.name
    failures = service_state.list_contained_failures(group, evidence)
    first = service_state.find_failure(group, evidence).resource
    if first not in failures:
        yield outage
    for resource, cause in failures.items():
        message = _describe_contained_failure(group, outage.node or "", cause, evidence)
        if resource == first:
            yield outage._replace(message=message, resource=resource)
        else:
            name = f"{group}.{resource}"
            yield Problem("application-down", name, outage.node, message, outage.remedy, group, resource=resource)


def _describe_contained_failure(group: str, node: str, cause: codes.Cause, evidence: Evidence) -> str:
    name = f"{group}.{cause.resource}"
    error = evidence.reports[node].start_errors.get(group, {}).get(cause.resource)
    resource = evidence.cluster.groups[group].find_resource(cause.resource)
    if error is None:
        reason = render_check_result(cause) if cause.code == codes.RESOURCE_FAILED else render_cause(cause)
        is_only_reported = cause.monitor in evidence.cluster.groups[group].reporting_monitors
        if resource is not None and resource.recovery_role == "container" and not is_only_reported:
            return msg("zone {zone} has failed: {reason}", zone=resource.zone_name, reason=reason)
        return msg("resource {resource} is unhealthy: {reason}", resource=name, reason=reason)
    if resource is not None and resource.recovery_role == "container":
        return error.text  # it names the zone
    return msg("resource {resource} cannot start: {error}", resource=name, error=error.text)


def _find_offline_problem(name: str, entry: GroupEntry, service: ServiceState) -> Problem | None:
    """Return a problem if the cluster keeps the group offline. A group that an operator took offline has none."""
    message = msg(
        "group {group} is {state}: {reason}", group=name, state=describe_group_state(entry.state), reason=entry.reason
    )
    remedy = msg("run 'sundog group online {name}'", name=name)
    if service.state == FAILED:
        return Problem("group-down", name, None, message, msg("remove the cause, then {remedy}", remedy=remedy), name)
    if entry.cause.code == codes.MANUAL_START:
        if entry.awaited_sites:
            remedy = msg("when the silent site answers, {remedy}", remedy=remedy)
        return Problem("group-needs-start", name, None, message, remedy, name, planned=entry.epoch == 0)
    return None


def _site_wait_problems(group: Group, entry: GroupEntry, evidence: Evidence) -> Iterator[Problem]:
    """Yield the wait for a silent site. A group that could not start here anyway needs a takeover instead."""
    if not entry.awaited_sites or entry.state != OFFLINE:
        return
    if any(map(evidence.is_up, manual_standbys.automatic_nodes(group, entry))):
        yield Problem(
            "group-awaits-site",
            group.name,
            None,
            msg("group {group} waits: {reason}", group=group.name, reason=describe_site_wait(entry)),
            msg("restore the connection to that site's nodes"),
            group.name,
        )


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


def _recorded_problems(name: str, entry: GroupEntry, service: ServiceState, evidence: Evidence) -> Iterator[Problem]:
    # A failure on the node where the group serves again keeps it off no node.
    failures = [failure for failure in entry.failures if service.state != SERVING or failure.node != entry.owner]
    if failures:
        nodes = [failure.node for failure in failures]
        last = failures[-1]
        count = sum(failure.count for failure in failures)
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
    if restriction := _host_losses.describe_restriction(name, entry):
        yield Problem("group-cost-host", name, None, restriction, _host_losses.describe_remedy(name), name)
    for stray in entry.strays:
        remedy = msg("stop the resource on {node}; until then the group starts on no other node", node=stray.node)
        if evidence.ledger.is_unchecked(stray.node):
            remedy = describe_check_remedy(stray.node)
        elif stray.adoptable and stray.resources and maintenance.find_suspension(evidence.ledger.maintenance, name):
            remedy = msg("if you have moved it on purpose, leave it running: the group can follow it when you resume")
        yield Problem(
            "stray-resource", name, stray.node, msg("group {group} is {stray}", group=name, stray=stray), remedy, name
        )
    for identity, devices in entry.devices.items():
        pool = identity.partition(" ")[2]
        if devices.gave_up_in:
            remedy = msg(
                "to rescue those writes, import that half on a host outside the cluster that sees no other device of "
                "the pool; then restore the mirror with 'zpool attach -f {pool} DEVICE NEW-DEVICE', which overwrites "
                "the new device",
                pool=pool,
            )
            yield Problem("half-detached", pool, None, describe_given_up(pool, name), remedy, name)
        if devices.stale_since:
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
