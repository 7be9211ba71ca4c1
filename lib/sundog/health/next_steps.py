"""Chooses the next step for a root cause, and words it as the remedy. Incidents, alerts and the console repeat it.

The step has up to two parts: a command that shows why something has failed, and the one action that an operator can
take in Sundog.
"""

from collections.abc import Sequence

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.lead import cluster_stop
from sundog.core.lead._resource_stops import find_refusal
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, GroupEntry
from sundog.core.placement import manual_standbys
from sundog.health import service_state
from sundog.health._takeover_state import ABANDONED, REVERSIBLE
from sundog.health.evidence import Evidence, NodeReport
from sundog.health.problem import NextStep, Problem
from sundog.health.service_state import is_blame_uncertain
from sundog.health.votes import VoteCount
from sundog.messages import join, msg

_UNHEALTHY = ("group-unhealthy", "application-down")
#: The text that follows the problem's own remedy. For any other action, that remedy already names the command.
_ADVICE = {
    "site-takeover": msg("if you have verified that the site is powered off, run 'sundog site takeover {site}'"),
    "force-quorum": msg("if you have verified that the missing nodes are powered off, run 'sundog quorum force'"),
    "fence-confirm": msg("if you have verified that {node} is powered off, run 'sundog fence confirm {node}'"),
    "restart": msg("after the repair, run 'sundog resource restart {group}.{resource}'"),
}
#: The arguments of `sundog` for each action.
_COMMANDS = {
    "site-takeover": "site takeover {site}",
    "site-abandon": "site abandon {site}",
    "move-votes": "site switchover {site} --move-votes",
    "force-quorum": "quorum force",
    "fence-confirm": "fence confirm {node}",
    "restart": "resource restart {group}.{resource}",
    "clear": "group clear {group}",
    "start-despite-silent-site": "group online {group} --despite-silent-site",
    "start-cluster": "cluster start",
    "online": "group online {group}",
    "move": "group move {group}",
    "drill": "drill {group} --node {node}",
    "replica-resume": "replica resume {group}",
    "fence-test": "fence test {node}",
    "alert-test": "alert test {alert}",
}
#: The problems whose action needs no further evidence, and the fields of that action.
_ROUTINE_STEPS = {
    "cluster-stopped": ("start-cluster",),
    "group-needs-start": ("online", "group"),
    "group-misplaced": ("move", "group"),
    "action-failed": ("clear", "group"),
    "drill-overdue": ("drill", "group", "node"),
    "replica-paused": ("replica-resume", "group"),
    "fence-device-failed": ("fence-test", "node"),
    "fence-device-untested": ("fence-test", "node"),
    "alert-channel-failed": ("alert-test", "alert"),
    "maintenance": ("end-maintenance", "what"),
}


def choose_routine_step(problem: Problem) -> NextStep | None:
    """Return the step that follows from the problem alone, also under another cluster manager."""
    if problem.code not in _ROUTINE_STEPS:
        return problem.next_step
    action, *names = _ROUTINE_STEPS[problem.code]
    known = {"group": problem.group, "node": problem.node, "alert": problem.name, "what": problem.name}
    fields = {name: known[name] or "" for name in names}
    return {"action": action, **fields} if all(fields.values()) else None


def add_next_step(root: Problem, consequences: Sequence[Problem], evidence: Evidence, votes: VoteCount) -> Problem:
    """Return the root cause with its next step, if it has one."""
    if root.site is not None and root.site["takeover"] == ABANDONED:
        return root  # the site lacks quorum on purpose
    if remedy := _advise_on_awaited_device(root, evidence):
        return root._replace(remedy=remedy)
    step = _choose_takeover(root, evidence) or _choose_release([root, *consequences], evidence, votes)
    step = step or _choose_group_step(root, consequences, evidence) or choose_routine_step(root)
    advice = _advise_start(root, evidence)
    if step is not None and step["action"] in _ADVICE:
        advice = _ADVICE[step["action"]].format(**step)
    elif step is not None and step["action"] == "start-despite-silent-site":
        advice = msg(
            "if you have verified that the site has not taken over, run "
            "'sundog group online {groups} --despite-silent-site'",
            groups=" ".join(_list_waiting_groups([root, *consequences], evidence)),
        )
    elif step is not None and step["action"] == "clear" and root.code == "group-down":
        repair = msg("remove the cause, then run 'sundog group clear {name}'", name=root.name)
        advice = join("; ", filter(None, (repair, advice)))
    advice = join("; ", filter(None, (advice, _advise_on_storage(root, evidence))))
    root = _add_inspection(root, evidence)
    if step is not None and step["action"] in _COMMANDS:
        command = {"action": step["action"], "command": "sundog " + _COMMANDS[step["action"]].format(**step)}
        root = root._replace(commands=(*root.commands, {**command, "node": None}))
    return root._replace(next_step=step, remedy=join("; ", (root.remedy, advice)) if advice else root.remedy)


def _add_inspection(root: Problem, evidence: Evidence) -> Problem:
    """Begin the remedy with the command that shows the cause. It replaces a remedy that only repeats the symptom."""
    failure = _find_failure(root, evidence)
    if failure is None:
        return root
    entry = evidence.ledger.groups.get(root.group or "", NEW_ENTRY)
    owner = (entry.target or entry.owner) if root.group else root.node
    report = evidence.reports.get(failure.node, NodeReport())
    error = report.start_errors.get(root.group or "", {}).get(failure.resource)
    if error is not None and error.remedy and root.code in _UNHEALTHY:
        return root._replace(remedy=error.remedy)
    if error is not None:
        failure = failure.with_code(codes.CANNOT_START, failure.node)
    services = report.failed_services.get(root.group or "", {})
    found = evidence.find_inspection(evidence.cluster, root.group or "", failure, owner or "", services)
    if found is None:
        return root
    node, command = found
    remedy = msg("to find the cause on {node}, run '{command}'", node=node, command=command)
    is_kept_off = root.code == "group-down" and entry.wanted == OFFLINE
    if root.code == "failure-recorded" or is_kept_off or failure.code == codes.CLIENTS_BLOCKED:
        remedy = join("; ", (remedy, root.remedy))
    return root._replace(remedy=remedy, commands=({"action": "inspect", "command": command, "node": node},))


def _find_failure(root: Problem, evidence: Evidence) -> Cause | None:
    """Return the resource or monitor behind a problem, in the form that `Evidence.find_inspection` takes."""
    group = evidence.cluster.groups.get(root.group or "")
    node = root.node or ""
    if root.code in ("host-monitor-failed", "check-failed", "check-unknown", "check-warning"):
        code = codes.NONE if root.code == "check-warning" else codes.UNHEALTHY
        if group is None:
            return Cause(code, node, monitor=root.name)
        name = root.name.partition(".")[2]
        resource = next((monitor.resource for monitor in group.monitors if monitor.name == name), name)
        return Cause(code, node, resource=resource, monitor=name)
    if group is None or root.code not in (*_UNHEALTHY, "group-recovering", "group-down", "failure-recorded"):
        return None
    entry = evidence.ledger.groups.get(group.name, NEW_ENTRY)
    failure = service_state.find_failure(group.name, evidence, root.resource)
    if entry.failures and (root.code == "failure-recorded" or not failure.resource):
        last = entry.failures[-1]
        if root.code != "failure-recorded" and entry.cause.code not in (codes.NO_NODE, codes.RETRIED):
            return None
        failure = last.finding.with_code(codes.UNHEALTHY if last.was_online else codes.CANNOT_START, last.node)
    elif not failure.node:
        node = entry.owner or ""
        stopped = evidence.reports.get(node, NodeReport()).resources.get(group.name, {})
        is_stopped = failure.resource in stopped and not failure.monitor
        failure = failure.with_code(codes.FAILED if is_stopped else failure.code, node)
    return None if is_blame_uncertain(group, failure) else failure


def _choose_takeover(root: Problem, evidence: Evidence) -> NextStep | None:
    """Name the surviving site that can run the most of the groups that will not start by themselves.

    A lost quorum also stops the groups of the survivors, and a forced quorum alone starts no replicated group.
    """
    if root.site is None or not root.is_critical:
        return None
    names = root.site["groups"]
    if not names and evidence.has_quorum:
        return None
    if not names and evidence.ledger.version and not cluster_stop.is_stopped(evidence.ledger):
        names = sorted(evidence.cluster.groups.keys() & evidence.ledger.groups.keys())
    sites: list[str] = []
    for name in names:
        group = evidence.cluster.groups[name]
        entry = evidence.ledger.groups[name]
        is_automatic = any(map(evidence.is_up, manual_standbys.automatic_nodes(group, entry)))
        if not (evidence.has_quorum and is_automatic):
            sites += dict.fromkeys(evidence.cluster.nodes[node].site for node in group.nodes if evidence.is_up(node))
    return {"action": "site-takeover", "site": max(dict.fromkeys(sites), key=sites.count)} if sites else None


def _choose_release(problems: Sequence[Problem], evidence: Evidence, votes: VoteCount) -> NextStep | None:
    """Return the step that ends a wait for silent voters, or for a fence device."""
    for problem in problems:
        if problem.code == "no-quorum" and not evidence.is_outside:
            # Without a consequence, the silence is too short to tell a lost site from lost nodes.
            is_certain = evidence.has_listened and len(problems) > 1 and votes.present < votes.needed
            return (
                {"action": "force-quorum"} if is_certain and evidence.ledger.version and not problem.planned else None
            )
        entry = evidence.ledger.groups.get(problem.name, NEW_ENTRY)
        if problem.code == "group-owner-down" and entry.cause.code == codes.WAITS_FOR_FENCE:
            return {"action": "fence-confirm", "node": problem.node or ""}
    return None


def _choose_group_step(root: Problem, consequences: Sequence[Problem], evidence: Evidence) -> NextStep | None:
    group = root.group or ""
    entry = evidence.ledger.groups.get(group, NEW_ENTRY)
    has_failures = any(
        consequence.code == "failure-recorded" and consequence.group == group for consequence in consequences
    )
    is_kept_down = root.code == "group-down" and has_failures and entry.cause.code == codes.NO_NODE
    if root.code == "group-stop-failed" and entry.cause.code == codes.STOP_UNPROVEN:
        return None  # the remedy asks for a check first
    if root.code in ("group-stop-failed", "group-cost-host", "failure-recorded") or is_kept_down:
        return {"action": "clear", "group": group}
    if root.code in _UNHEALTHY and entry.is_unhealthy:  # before that, the owner restarts it by itself
        failure = service_state.find_failure(group, evidence, root.resource)
        is_guess = group in evidence.cluster.groups and is_blame_uncertain(evidence.cluster.groups[group], failure)
        if failure.resource and failure.code != codes.CLIENTS_BLOCKED and not is_guess:
            return {"action": "restart", "group": group, "resource": failure.resource}
    if root.code == "wan-dependent":
        return {"action": "move-votes", "site": root.name}
    if waiting := _list_waiting_groups([root, *consequences], evidence):
        return {"action": "start-despite-silent-site", "group": waiting[0]}
    if root.site is not None and root.site["takeover"] == REVERSIBLE:
        return {"action": "site-abandon", "site": evidence.cluster.nodes[evidence.observer].site}
    return None


def _list_waiting_groups(problems: Sequence[Problem], evidence: Evidence) -> list[str]:
    """Return the groups that wait for a silent site, beginning with those that require none of the others."""
    names = {problem.name for problem in problems if problem.code == "group-awaits-site"}
    return sorted(names, key=lambda name: (not names.isdisjoint(evidence.cluster.groups[name].rules.after), name))


def _needs_accepted_loss(group: Group, entry: GroupEntry, evidence: Evidence) -> bool:
    """Return whether the newest data may be on a dead node, and an automatic standby is left with an outdated copy."""
    record = entry.replica
    if record is None or entry.failures:
        return False
    holders = (
        [record.source] if record.source else [node for node in group.nodes if node in evidence.ledger.written_off]
    )
    survivors = [node for node in group.nodes if evidence.is_up(node)]
    if set(holders) <= set(survivors) or any(
        node in record.in_step or record.has_every_write(node) for node in survivors
    ):
        return False
    return any(node in survivors for node in manual_standbys.automatic_nodes(group, entry))


def _advise_on_awaited_device(root: Problem, evidence: Evidence) -> str:
    """Say which half of a mirror a group waits for. It then starts by itself, and clearing its failures is useless."""
    entry = evidence.ledger.groups.get(root.group or "", NEW_ENTRY)
    if root.code not in ("group-down", "group-recovering") or entry.cause.code not in (codes.NO_NODE, codes.RETRIED):
        return ""
    for node, report in sorted(evidence.reports.items()):
        if evidence.is_up(node) and root.name in report.awaited_devices:
            return msg(
                "on {node}, {problem}; reconnect the missing half, and the group starts by itself; to give up its "
                "writes instead, run 'sundog group online {group} --accept-loss'",
                node=node,
                problem=report.awaited_devices[root.name],
                group=root.name,
            )
    return ""


def _advise_on_storage(root: Problem, evidence: Evidence) -> str:
    """Say how to reach the storage of a group that starts nowhere. Each retry mounts it only for seconds."""
    group = evidence.cluster.groups.get(root.group or "")
    if group is None or root.code not in ("group-down", "group-recovering"):
        return ""
    entry = evidence.ledger.groups.get(group.name, NEW_ENTRY)
    if not entry.failures or entry.cause.code not in (codes.NO_NODE, codes.RETRIED):
        return ""
    name = entry.failures[-1].finding.resource
    has_storage = any(resource.recovery_role == "storage" for resource in group.resources)
    if not has_storage or find_refusal(group, name, True, evidence.ledger) is not None:
        return ""
    return msg(
        "to repair a file on its storage, start the rest of the group with 'sundog resource stop {resource}' and "
        "'sundog group clear {group}', and afterwards run 'sundog resource start {resource}'",
        group=group.name,
        resource=f"{group.name}.{name}",
    )


def _advise_start(root: Problem, evidence: Evidence) -> str:
    entry = evidence.ledger.groups.get(root.name, NEW_ENTRY)
    if root.code != "group-down" or entry.state != OFFLINE or entry.cause.code != codes.NO_NODE:
        return ""
    group = evidence.cluster.groups[root.name]
    if _needs_accepted_loss(group, entry, evidence):
        # Without a node, the command compares the copies, and names a manual standby only if that has the newest.
        return msg(
            "to give up any newer writes on the nodes that are down, run 'sundog group online {group} --accept-loss'",
            group=root.name,
        )
    if entry.replica and not entry.replica.source:
        return ""  # the standby may have the oldest copy, or none; `explain` compares them
    up = [node for node in evidence.cluster.nodes if evidence.is_up(node)]
    return manual_standbys.takeover_remedy(group, entry, up)
