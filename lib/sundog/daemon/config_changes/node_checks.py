"""Checks a configuration on every node before it is applied. The checks change nothing.

A problem is an error if it would affect a running group on its current node, leave a group without any node, or keep a
coordinator from starting. Any other problem is a warning.
"""

import asyncio
from collections.abc import Awaitable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Protocol

from sundog import alert
from sundog._interfaces.resource_type import load_type
from sundog.config.diff import resources_to_stop
from sundog.config.fault_tolerance import missed_removal_warnings
from sundog.config.model import Cluster, Group, Monitor, Resource, ZooKeeperHolder
from sundog.config.risks import find_missing_tie_breaker
from sundog.core.group import readiness
from sundog.core.group.readiness import Finding
from sundog.core.lead import cluster_stop
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE
from sundog.core.recovery.local import transitive_dependencies
from sundog.daemon._readiness.node_findings import find_lost_secrets
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config_changes._second_copies import SecondCopyContext, list_second_copies
from sundog.daemon.config_changes.impact import changed_resources, owner
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.strays._early_copies import EarlyCopies
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread
from sundog.errors import ConfigProblem, SundogError
from sundog.fence.parts.required_files import check_fence_files
from sundog.kinds import STOPPING_PREFIX
from sundog.messages import join, msg
from sundog.peer_requests import PeerClient
from sundog.resource import RESOURCES
from sundog.resource._callers.config_change_checks import PlannedResource, describe_adoption
from sundog.resource._callers.needed_facets import list_missing_facets
from sundog.resource._callers.platform_limits import describe_host_limits
from sundog.resource._callers.preflight import ON_OWNER, GroupCheck
from sundog.system import host_speed

#: Listing the pools reads every disk of a host.
CHECK_TIMEOUT_S = 60.0
_NETWORK_MARGIN_S = 10.0
_OWNER_TIMEOUT_S = 5.0
#: The kinds of exclusive resources that other resources of the group may depend on implicitly.
_BASE_RESOURCE_PREFIXES = ("pool ", "dataset ", "mountpoint ", "vnic ")

NodeCheckResult = dict[str, Any]


class NodeCheckContext(SecondCopyContext, Protocol):
    early_copies: EarlyCopies
    group_runner: GroupRunner
    peers: PeerClient
    readiness: Readiness
    rollout: ConfigRollout
    secret_replicator: SecretReplicator
    stray_scanner: StrayScanner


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
    for text, (group, name) in _leftovers(daemon.rollout.cluster).items():
        if text not in remaining:
            # Warn once, under the node where the operator has to run the remedy.
            result = results.get(owner(daemon.node.ledger, group) or "") or next(iter(results.values()))
            is_still_configured = (group, name) in remaining.values()
            warning = msg("unless you have only renamed it, {text}", text=text) if is_still_configured else text
            result["warnings"].append(msg("group {group}: {text}", group=group, text=warning))
    for node in results.keys() - replies.keys():
        results[node]["warnings"] += missed_removal_warnings(daemon.rollout.cluster, new, node)
    if daemon.name in results and daemon.rollout.cluster.nodes.keys() - new.nodes.keys():
        results[daemon.name]["warnings"] += [risk.text for risk in find_missing_tie_breaker(new)]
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
    active = daemon.group_runner.active()
    groups = _groups_new_to_node(old, new, daemon.name)
    try:
        found = await run_checks(daemon, new, _plan_checks(daemon, new, groups))
        copies = await limit_check_time(daemon.name, list_second_copies(daemon, new))
        start_faults = await _list_unrepaired(daemon, new, groups)
    except SundogError as error:
        return _unchecked_result(str(error))
    daemon.stray_scanner.expect_adoptions(
        {
            name: [finding.resource for finding in found.get(name, ()) if finding.code == readiness.ADOPTABLE]
            for name in new.groups.keys() - old.groups.keys()
        }
    )
    result: NodeCheckResult = {"checked": True, "errors": [], "warnings": [], "lacks": {}, "unfit": [], "findings": {}}
    for group in groups:
        findings = [*found.get(group.name, ()), *find_lost_secrets(daemon.secret_replicator, group, new.files)]
        if findings:
            _add_findings(result, group.name, readiness.without_repeats(findings), group.name in active)
        adoptable = [finding.resource for finding in findings if finding.code == readiness.ADOPTABLE]
        if adoptable:
            running = [item.name for item in old.groups[group.name].resources] if group.name in active else []
            result["warnings"] += await daemon.early_copies.describe_restarts(
                new.groups[group.name], adoptable, running
            )
    if start_faults:
        result["start_faults"] = start_faults
    result["errors"] += copies
    result["unfit"].sort()
    checked = [monitor for group in groups for monitor in group.monitors]
    result["warnings"] += await in_thread(daemon.loop, partial(_list_prerequisite_warnings, new, daemon.name, checked))
    result["warnings"] += await in_thread(daemon.loop, partial(check_fence_files, new, daemon.name))
    result["errors"] += await in_thread(daemon.loop, partial(_coordinator_start_errors, old, new))
    return result


async def _list_unrepaired(daemon: NodeCheckContext, new: Cluster, changed: Sequence[Group]) -> dict[str, list[str]]:
    """Return, by group, the changed resources that run here, and would start neither before nor after the change."""

    def list_failing(findings: Sequence[Finding]) -> set[str]:
        facts = readiness.collect_facts(findings)
        return {*facts.fails_here, *facts.fails_everywhere}

    groups = {group.name: group for group in changed if group.resources}
    checks = []
    for name, findings in (await daemon.readiness.of_owner.check_now(groups, _OWNER_TIMEOUT_S)).items():
        failing = list_failing(findings)
        if resources := [resource for resource in groups[name].resources if resource.name in failing]:
            checks.append(GroupCheck(new.groups[name], ON_OWNER, only=resources))
    found = await run_checks(daemon, new, checks) if checks else {}
    return {name: sorted(list_failing(findings)) for name, findings in found.items()}


def _add_findings(result: NodeCheckResult, group: str, findings: Sequence[Finding], is_active: bool) -> None:
    """Sort a group's findings into errors and warnings. Missing data counts only if every node lacks it."""
    result["findings"][group] = [finding._asdict() for finding in findings]
    adoptable = {finding.resource: finding for finding in findings if finding.code == readiness.ADOPTABLE}
    if not adoptable and any(
        finding.code != readiness.DATA_MISSING and not finding.is_resource_warning for finding in findings
    ):
        result["unfit"].append(group)
    for reported in (finding for finding in findings if finding.code != readiness.ADOPTABLE):
        text = msg("group {group}: {text}", group=group, text=str(reported))
        stray = adoptable.get(reported.resource)
        # The running group adopts the added resource.
        if stray and is_active and reported.code == readiness.ACTIVE_HERE:
            result["warnings"].append(describe_adoption(group, str(stray._replace(remedy=""))))
        elif reported.code == readiness.DATA_MISSING:
            result.setdefault("missing_data", {})[group] = str(reported)
        elif reported.is_resource_warning:
            result["warnings"].append(text)
        elif is_active or reported.code == readiness.CONFLICT:
            result["errors"].append(text)
        else:
            # A type without codes shows by its stop command that it means the same thing.
            if stray and (reported.code == readiness.ACTIVE_HERE or reported.remedy == stray.remedy != ""):
                text = describe_adoption(group, str(stray._replace(remedy="")))
            result["warnings"].append(text)
            result["lacks"].setdefault(group, []).append(str(reported))


def _read_findings(result: NodeCheckResult, group: Group) -> list[Finding]:
    """Return a node's findings for a group."""
    return list(map(readiness.read_finding, result.get("findings", {}).get(group.name, ())))


async def run_checks(
    daemon: NodeCheckContext, cluster: Cluster, checks: Sequence[GroupCheck]
) -> dict[str, list[Finding]]:
    def add_identities(check: GroupCheck) -> GroupCheck:
        identities = daemon.node.resource_identities(check.group.name)
        return check._replace(known={**identities, **check.known} if check.known else identities)

    checks = list(map(add_identities, checks))
    run = partial(daemon.group_runner.host.check_readiness, cluster, daemon.name, checks)
    return dict(await limit_check_time(daemon.name, in_thread(daemon.loop, run)))


async def limit_check_time[Result](
    node: str, check: Awaitable[Result], within_s: float | None = None, limit_s: float | None = None
) -> Result:
    """Wait for a check of this node. Raises SundogError."""
    seconds = min(host_speed.scale(limit_s or CHECK_TIMEOUT_S), within_s or float("inf"))
    try:
        return await asyncio.wait_for(check, seconds)
    except TimeoutError:
        raise SundogError(
            msg("the checks on {node} did not finish within {seconds:g} s", node=node, seconds=seconds),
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


def _plan_checks(daemon: NodeCheckContext, new: Cluster, groups: list[Group]) -> list[GroupCheck]:
    """Decide which checks can run on this node for each resource of `groups`."""
    old = daemon.rollout.cluster
    active = daemon.group_runner.active()
    # A preflight would mistake a running resource for a leftover, and would read the old version of a changed file.
    running = {held for name in active for held in old.groups[name].holds}
    unwritten = [name for name, text in new.files.items() if old.files.get(name) != text]
    # A resource that the cluster already knows may be active without a permit. That is not for this check to report.
    claimed = {held for group in old.groups.values() for held in group.holds}
    claimed.update(held for entry in daemon.node.ledger.groups.values() for held in entry.exclusive_resources)
    checks = []
    for reduced in groups:
        group = new.groups[reduced.name]
        online = (
            {name for name, state in daemon.group_runner.states(group.name).items() if state == ONLINE}.difference(
                resource.name for resource in reduced.resources
            )
            if group.name in active
            else set()
        )
        stopped = []
        for resource in reduced.resources:
            has_preflight = running.isdisjoint(resource.local_holds) and not any(
                argument in unwritten for argument in resource.param_values
            )
            is_supported = _has_prerequisites_online(group, resource, online)
            plan = PlannedResource(
                group, resource, has_preflight, is_supported, claimed.isdisjoint(resource.local_holds)
            )
            checks.append(GroupCheck(group, plan.select_hooks(), only=[resource]))
            if has_preflight:
                stopped.append(resource)
        if stopped or reduced.monitors:
            checks.append(GroupCheck(replace(group, monitors=reduced.monitors), only=stopped))
    stopping = {STOPPING_PREFIX + held: "" for name in active for held in _list_stopping(old, new, name, daemon.name)}
    return [check._replace(known=stopping) for check in checks]


def _list_stopping(old: Cluster, new: Cluster, group: str, node: str) -> list[str]:
    """Return the zones and VNICs of a running group that the change itself stops. That frees their links."""
    names = resources_to_stop(old, new, group, node) if group in new.groups else None
    stopping = [resource for resource in old.groups[group].resources if names is None or resource.name in names]
    return [held for resource in stopping for held in resource.local_holds if held.startswith(("zone ", "vnic "))]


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
            lacking = [
                str(finding) for finding in _read_findings(first, group) if finding.code != readiness.DATA_MISSING
            ]
            first["errors"] += [
                msg("group {name} could start on none of its nodes: {missing}", name=name, missing=missing)
                for missing in lacking or [""]
            ]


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
            if name not in result.get("lacks", ()):
                continue  # on the owner, the findings are errors already
            for finding in _read_findings(result, group):
                if finding.resource == group.replica.resource and finding.is_obstacle:
                    result["errors"].append(msg("{effect}; {problem}", effect=effect, problem=str(finding)))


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
    """Return the missing prerequisites of new quorum devices, without which this coordinator could not lead."""
    try:
        for name, device in new.holders.items():
            if isinstance(device, ZooKeeperHolder) and old.holders.get(name) != device:
                from sundog.quorum.zookeeper import require_client

                require_client(device)
    except ConfigProblem as error:
        return [msg("its coordinator could not use ZooKeeper: {error}", error=error)]
    return []


def _leftovers(cluster: Cluster) -> dict[str, tuple[str, str]]:
    """Describe what each resource would leave behind if it were removed, mapped to its group and name."""
    types = RESOURCES.names()  # a type whose file is gone must not block the change that removes it
    return {
        str(leftovers): (group.name, resource.name)
        for group in cluster.groups.values()
        for resource in group.resources
        if resource.type in types and (leftovers := load_type(resource.type).describe_leftovers(resource.params))
    }


def _list_prerequisite_warnings(new: Cluster, node: str, checked: Sequence[Monitor]) -> list[str]:
    """Return the missing prerequisites of the alerts, and the missing optional parts that no `checked` monitor names.

    They are only warnings, because no group needs an alert to run, and a resource reports its own needs.
    """
    of_alerts = [
        msg("alert {name}: {text}", name=name, text=text)
        for name, config in new.alerts.items()
        for text in alert.lacks(config.type, config.params)
    ]
    return [*of_alerts, *map(str, list_missing_facets(new, node, checked))]


def _unchecked_result(reason: str) -> NodeCheckResult:
    return {"checked": False, "errors": [], "warnings": [msg("not checked: {reason}", reason=reason)]}
