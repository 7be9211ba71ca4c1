"""Checks a configuration on every node before it is applied. The checks change nothing.

A problem is an error if it would affect a running group on its current node, leave a group without any node, or keep a
coordinator from starting. Any other problem is a warning.
"""

import asyncio
from dataclasses import replace
from functools import partial
from typing import Any, Callable, Mapping, Protocol

from sundog import alert
from sundog.config.fault_tolerance import no_redundancy_warnings
from sundog.config.model import Cluster, Group, Resource, ZooKeeperHolder
from sundog.core.cause import legacy
from sundog.core.lead import cluster_stop
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE
from sundog.core.recovery.local import transitive_dependencies
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config_changes.impact import changed_resources, owner
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.tasks import in_thread
from sundog.errors import ConfigProblem, SundogError
from sundog.fence.parts.required_files import check_fence_files
from sundog.messages import join, msg
from sundog.peer_requests import PeerClient
from sundog.resource import RESOURCES
from sundog.resource.parts.config_change_checks import PlannedResource, PrecheckProblem
from sundog.resource.parts.platform_limits import describe_host_limits
from sundog.system import host_speed
from sundog.system.async_wait import wait_for

#: Listing the pools reads every disk of a host.
CHECK_TIMEOUT_S = 60.0
_NETWORK_MARGIN_S = 10.0
#: The kinds of exclusive resources that other resources of the group may depend on implicitly.
_BASE_RESOURCE_PREFIXES = ("pool ", "dataset ", "mountpoint ", "vnic ")

NodeCheckResult = dict[str, Any]


class NodeCheckContext(Coordinator, Protocol):
    execution: GroupExecutor
    peers: PeerClient
    rollout: ConfigRollout


async def check_all_nodes(daemon: NodeCheckContext, new: Cluster) -> dict[str, NodeCheckResult]:
    """Check `new` on all its nodes. Return `checked`, `errors` and `warnings` for each node.

    A node that is down is not checked. It gets the configuration when it returns.
    """
    request = {"op": "check", "source": new.source, "files": dict(new.files)}
    own, others = await asyncio.gather(
        check_local_node(daemon, new.source, new.files),
        daemon.peers.ask_all(
            request,
            [node for node in daemon.peers.up() if node in new.nodes],
            host_speed.scale(CHECK_TIMEOUT_S) + _NETWORK_MARGIN_S,
        ),
    )
    replies = {**others, daemon.name: {"check": own}}
    results = {
        node: replies.get(node, {}).get("check")
        or _unchecked_result(replies.get(node, {}).get("error", msg("it is not up")))
        for node in new.nodes
    }
    _refuse_unstartable_groups(daemon, new, results)
    _report_unready_copies(daemon, new, results)
    _report_missing_data(daemon, new, results)
    remaining = _leftovers(new)
    for text, group in _leftovers(daemon.rollout.cluster).items():
        if text not in remaining:
            # Warn once, under the node where the operator has to run the remedy.
            result = results.get(owner(daemon.node.ledger, group) or "") or next(iter(results.values()))
            result["warnings"].append(msg("group {group}: {text}", group=group, text=text))
    if daemon.name in results and daemon.rollout.cluster.nodes.keys() - new.nodes.keys():
        results[daemon.name]["warnings"] += no_redundancy_warnings(new)
    return results


async def check_local_node(daemon: NodeCheckContext, source: str, files: Mapping[str, str]) -> NodeCheckResult:
    """Check a configuration on this node. The keys of the result are sent to other nodes."""
    try:
        new = await daemon.rollout.parse_config(source, files)
        await daemon.rollout.save_to_history()
    except SundogError as error:
        return {"checked": True, "errors": [str(error)], "warnings": []}
    limits = describe_host_limits(new)
    if limits:
        return {"checked": True, "errors": limits, "warnings": []}
    old = daemon.rollout.cluster
    active = daemon.execution.active()
    groups = _groups_new_to_node(old, new, daemon.name)
    plans = _plan_checks(daemon, new, groups)
    try:
        preflight_problems = await dry_start(daemon, new, _filter_for_preflight(groups, plans))
        precheck_findings = await _run_with_timeout(daemon, partial(daemon.execution.host.precheck, plans, new.files))
    except SundogError as error:
        return _unchecked_result(str(error))
    missing_data = {finding.group: finding.text for finding in precheck_findings if finding.is_missing_data}
    findings = [
        *(finding for finding in precheck_findings if not finding.is_missing_data),
        *(PrecheckProblem(group, text, False) for group, problems in preflight_problems.items() for text in problems),
    ]
    is_error = {
        _describe_finding(finding): finding.is_conflict or finding.group in active
        for finding in reversed(findings)
        if not finding.is_adoptable
    }
    missing: dict[str, list[str]] = {}
    for finding in dict.fromkeys(findings):
        if not finding.is_adoptable and not is_error[_describe_finding(finding)]:
            missing.setdefault(finding.group, []).append(finding.text)
    warnings = [text for text in reversed(is_error) if not is_error[text]]
    alert_warnings = await in_thread(daemon.loop, partial(_alert_warnings, new))
    fence_warnings = await in_thread(daemon.loop, partial(check_fence_files, new, daemon.name))
    fatal = await in_thread(daemon.loop, partial(_coordinator_start_errors, old, new))
    return {
        "checked": True,
        "errors": [text for text in reversed(is_error) if is_error[text]] + fatal,
        "warnings": note_adoptions(findings, warnings) + alert_warnings + fence_warnings,
        "lacks": missing,
        **({"missing_data": missing_data} if missing_data else {}),
        "unfit": sorted(
            {finding.group for finding in findings} - {finding.group for finding in findings if finding.is_adoptable}
        ),
    }


def note_adoptions(findings: list[PrecheckProblem], warnings: list[str]) -> list[str]:
    """Return the warnings, with a note in place of each advice to stop a resource that its group will adopt."""
    adoptable = [finding for finding in findings if finding.is_adoptable]
    return [
        next((_describe_adoption(finding) for finding in adoptable if _advises_stop(warning, finding)), warning)
        for warning in warnings
    ]


def _describe_finding(finding: PrecheckProblem) -> str:
    return msg("group {group}: {text}", group=finding.group, text=finding.text)


def _advises_stop(warning: str, finding: PrecheckProblem) -> bool:
    subject = _describe_finding(finding).replace(finding.text, finding.text.partition(": ")[0] + ": ")
    return warning.startswith(subject) and finding.stop_command in warning.split("; ")


def _describe_adoption(finding: PrecheckProblem) -> str:
    return msg(
        "group {group}: {text}; if it is active on no other host, leave it so, and the group adopts it",
        group=finding.group,
        text=finding.text,
    )


async def dry_start(daemon: NodeCheckContext, cluster: Cluster, groups: list[Group]) -> dict[str, list[str]]:
    """Return, by group, the problems that would keep it from starting on this node. Raises SundogError."""
    identities = {group.name: daemon.node.resource_identities(group.name) for group in groups}
    return dict(
        await _run_with_timeout(
            daemon, partial(daemon.execution.host.dry_start, cluster, daemon.name, groups, identities)
        )
    )


async def _run_with_timeout(daemon: NodeCheckContext, check: Callable[[], Any]) -> Any:
    try:
        return await wait_for(in_thread(daemon.loop, check), host_speed.scale(CHECK_TIMEOUT_S))
    except asyncio.TimeoutError:
        raise SundogError(
            msg(
                "the checks on {node} did not finish within {seconds:g} s",
                node=daemon.name,
                seconds=host_speed.scale(CHECK_TIMEOUT_S),
            ),
            msg("check whether 'zpool import' hangs there"),
        ) from None


def format_errors(results: Mapping[str, NodeCheckResult]) -> str:
    """Join the errors of all nodes into one message, which is empty if there are none."""
    return join(
        "; ",
        (msg("{node}: {text}", node=node, text=text) for node, result in results.items() for text in result["errors"]),
    )


def _groups_new_to_node(old: Cluster, new: Cluster, node: str) -> list[Group]:
    """Return the node's groups, reduced to the resources and monitors that are new to the node."""
    groups = []
    for group in (group for group in new.groups.values() if node in group.nodes):
        before = old.groups.get(group.name)
        if before is not None and node in before.nodes:
            names = changed_resources(old, new, group)
            group = replace(
                group,
                resources=tuple(item for item in group.resources if item.name in names),
                monitors=tuple(item for item in group.monitors if item not in before.monitors),
            )
        groups.append(group)
    return groups


def _plan_checks(daemon: NodeCheckContext, new: Cluster, groups: list[Group]) -> list[PlannedResource]:
    """Decide which checks can run on this node for each resource of `groups`."""
    old = daemon.rollout.cluster
    active = daemon.execution.active()
    # A preflight would mistake a running resource for a leftover, and would read the old version of a changed file.
    running = {held for name in active for held in old.groups[name].holds}
    unwritten = [name for name, text in new.files.items() if old.files.get(name) != text]
    # A resource that the cluster already knows may be active without a permit. That is not for this check to report.
    claimed = {held for group in old.groups.values() for held in group.holds}
    claimed.update(held for entry in daemon.node.ledger.groups.values() for held in entry.exclusive_resources)
    plans = []
    for reduced in groups:
        group = new.groups[reduced.name]
        online = (
            {name for name, state in daemon.execution.states(group.name).items() if state == ONLINE}.difference(
                resource.name for resource in reduced.resources
            )
            if group.name in active
            else set()
        )
        for resource in reduced.resources:
            has_preflight = running.isdisjoint(resource.local_holds) and not any(
                argument in unwritten for argument in resource.param_values
            )
            plans.append(
                PlannedResource(
                    group,
                    resource,
                    has_preflight,
                    _has_prerequisites_online(group, resource, online),
                    claimed.isdisjoint(resource.local_holds),
                )
            )
    return plans


def _has_prerequisites_online(group: Group, resource: Resource, online: set[str]) -> bool:
    """Return whether the resource's dependencies are online here, including storage and datalinks that it may use
    implicitly.
    """
    implicit = {
        other.name for other in group.resources if any(held.startswith(_BASE_RESOURCE_PREFIXES) for held in other.holds)
    }
    dependents = with_dependents(group, resource.name)
    return (
        bool(online or group.rules.is_independent)
        and (transitive_dependencies(group, resource) | implicit) - dependents <= online
    )


def _filter_for_preflight(groups: list[Group], plans: list[PlannedResource]) -> list[Group]:
    skipped = {(item.group.name, item.resource.name) for item in plans if not item.has_preflight}
    reduced = [
        replace(group, resources=tuple(item for item in group.resources if (group.name, item.name) not in skipped))
        for group in groups
    ]
    return [group for group in reduced if group.resources or group.monitors]


def _refuse_unstartable_groups(daemon: NodeCheckContext, new: Cluster, results: Mapping[str, NodeCheckResult]) -> None:
    """Add an error for each group that is meant to start, but could start on none of its nodes."""
    ledger = daemon.node.ledger
    for name, group in new.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        wanted = entry.wanted if name in daemon.rollout.cluster.groups else cluster_stop.default_wanted_state(ledger)
        if (
            wanted == ONLINE
            and entry.state == OFFLINE
            and group.rules.start == "automatic"
            and all(name in results[node].get("unfit", ()) for node in group.nodes)
        ):
            first = results[group.nodes[0]]
            missing = (
                first["lacks"].get(name, []) if "lacks" in first else legacy.warnings_about(name, first["warnings"])
            )
            first["errors"].append(
                msg("group {name} could start on none of its nodes: {missing}", name=name, missing=join("; ", missing))
            )


def _report_unready_copies(daemon: NodeCheckContext, new: Cluster, results: Mapping[str, NodeCheckResult]) -> None:
    """Report each node for which a running group would wait. A new replica starts once every pool has been read."""
    known = {group.replica.dataset for group in daemon.rollout.cluster.groups.values() if group.replica}
    for name, group in new.groups.items():
        is_running = daemon.node.ledger.groups.get(name, NEW_ENTRY).state != OFFLINE
        if not is_running or group.replica is None or group.replica.dataset in known:
            continue
        for node in group.nodes:
            result = results[node]
            has_pool = node in group.pool_nodes or name in result.get("missing_data", {})
            if has_pool:
                continue
            effect = msg(
                "group {name} would stop, and may stay offline until {node} is ready for its copy", name=name, node=node
            )
            if not result["checked"]:
                result["warnings"].append(effect)
            # Nodes send each problem as "RESOURCE: TEXT", so that form must not change.
            for problem in result.get("lacks", {}).get(name, ()):
                if problem.partition(": ")[0] == group.replica.resource:
                    result["errors"].append(msg("{effect}; {problem}", effect=effect, problem=problem))


def _report_missing_data(daemon: NodeCheckContext, new: Cluster, results: Mapping[str, NodeCheckResult]) -> None:
    """Report each group whose data is on none of the nodes that were checked. For a running group it is an error."""
    missing = {node: result.pop("missing_data", {}) for node, result in results.items() if result["checked"]}
    for name, group in new.groups.items():
        checked = [node for node in group.nodes if node in missing]
        if checked and all(name in missing[node] for node in checked):
            is_running = daemon.node.ledger.groups.get(name, NEW_ENTRY).state != OFFLINE
            results[checked[0]]["errors" if is_running else "warnings"].append(
                msg("group {name}: {missing}", name=name, missing=missing[checked[0]][name])
            )


def _coordinator_start_errors(old: Cluster, new: Cluster) -> list[str]:
    """Return the missing prerequisites of new quorum devices, without which this coordinator would not restart."""
    try:
        for name, device in new.holders.items():
            if isinstance(device, ZooKeeperHolder) and old.holders.get(name) != device:
                from sundog.quorum.zookeeper import require_client

                require_client(device)
    except ConfigProblem as error:
        return [msg("its coordinator would not start again: {error}", error=error)]
    return []


def _leftovers(cluster: Cluster) -> dict[str, str]:
    """Return a description of what each resource would leave behind if it were removed, mapped to its group."""
    types = RESOURCES.names()  # a type whose file is gone must not block the change that removes it
    return {
        str(leaves(resource.params)): group.name
        for group in cluster.groups.values()
        for resource in group.resources
        if resource.type in types and (leaves := RESOURCES.hook(resource.type, "leaves")) is not None
    }


def _alert_warnings(new: Cluster) -> list[str]:
    """Return the missing prerequisites of the alerts.

    They are only warnings, because no group needs an alert to run.
    """
    return [
        msg("alert {name}: {text}", name=name, text=text)
        for name, config in new.alerts.items()
        for text in alert.lacks(config.type, config.params)
    ]


def _unchecked_result(reason: str) -> NodeCheckResult:
    return {"checked": False, "errors": [], "warnings": [msg("not checked: {reason}", reason=reason)]}
