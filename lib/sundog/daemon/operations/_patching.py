"""Operations that plan, begin and cancel the patching of the operating system (daemon/_patching/)."""

import asyncio
import re
from collections.abc import Collection
from dataclasses import replace

from sundog import runtime
from sundog.control.operation_table import BadRequest
from sundog.core.cause import codes
from sundog.core.cause.truncation import truncate_reason
from sundog.core.group.readiness import ZONE_EDITED
from sundog.core.ledger import _patch_run
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger._patch_run import PatchRun, find_running
from sundog.core.placement._start_outlook import describe_outages, describe_override
from sundog.daemon._patching import plan
from sundog.daemon._patching.turn import find_lasting_hazards
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.past_versions_and_durations import group_durations
from sundog.daemon.config_changes.preflight import check_node
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.operations.placement_forecasts import get_drain_status
from sundog.daemon.status import _patch_progress as progress
from sundog.daemon.status.forecast_inputs import query_conditions
from sundog.daemon.tasks import in_thread
from sundog.errors import NotPermitted, SundogError
from sundog.messages import join, msg
from sundog.procedures._upgrade_conditions import DOWN, find_patch_blockers, rank_troubled_services
from sundog.solaris import _system_update
from sundog.solaris.storage._state_file_system import require_own_file_system

#: The ledger stores the arguments and the author.
_MAX_ARGUMENTS_LENGTH = 300
_MAX_AUTHOR_LENGTH = 50
#: With these options, pkg activates no new boot environment. The run would notice that only after a drain.
_NO_ACTIVATION = re.compile(r"-[fqrvI]*n[fqrvI]*|--no-be-activate|--deny-new-be")
_RETRY_S = 0.1


async def patch_cluster(
    call: ClientCall,
    nodes: list[str],
    pkg_args: list[str],
    timeout_s: int,
    dry_run: bool,
    by: str,
    fixed_timeout: bool = False,
    accept_outage: bool = False,
) -> Answer:
    daemon = call.daemon
    earlier = daemon.node.ledger.patch
    _validate(call, nodes, pkg_args, timeout_s)
    _require_ready(call)
    hosts = await _check_hosts(call, pkg_args)
    baseline = _require_ready(call)  # the checks can take minutes
    ledger = daemon.node.ledger
    # A node at which an earlier run has stopped may lack only its verification.
    due = [node for node, host in hosts.items() if host["has_updates"] or progress.is_drained_by_run(ledger, node)]
    order = plan.order_nodes(ledger, [node for node in due if not nodes or node in nodes])
    previous = dict(zip(earlier.nodes, earlier.boot_environments)) if earlier else {}
    previous.update({node: hosts[node]["boot_environment"] for node in order if hosts[node]["has_updates"]})
    now = int(runtime.current().time())
    run = PatchRun(
        revision=earlier.revision if earlier else 0,
        by=truncate_reason(one_line(by) or call.caller.user, _MAX_AUTHOR_LENGTH),
        since=now,
        within_s=timeout_s,
        pkg_args=tuple(pkg_args),
        nodes=order,
        boot_environments=tuple(previous.get(node) or hosts[node]["boot_environment"] for node in order),
        updates_resources=len(order) == len(due),
        node=order[0] if order else daemon.name,
        step=_patch_run.CHECK if order else _patch_run.RESOURCES,
        changed_at=now,
        baseline=baseline,
        accepts_outage=accept_outage,
        is_timeout_fixed=fixed_timeout,
    )
    forecast, lost = await _forecast(call, run)
    if any("outage" in move for move in forecast["switchovers"]) and not (dry_run or accept_outage):
        reasons = (
            msg(
                "group {group} on {target}: {reason}", group=move["group"], target=move["target"], reason=move["outage"]
            )
            for move in forecast["switchovers"]
            if "outage" in move
        )
        text = msg("nothing is upgraded: {problems}", problems=join("; ", reasons))
        raise NotPermitted(text, describe_override(), code=codes.OUTAGE_FORESEEN)
    run = replace(run, baseline={**baseline, **dict.fromkeys(lost, DOWN)})
    has_failed = earlier is not None and earlier.state == _patch_run.FAILED
    starts = not dry_run and bool(order or forecast["restarts"] or has_failed)
    if starts:
        call.log_request(by, msg("patch the operating system"))
        await daemon.patching.record(run)
    up_to_date = [node for node in hosts if node not in due]
    return {"ok": True, "nodes": list(order), "up_to_date": up_to_date, **forecast, "started": starts}


def _validate(call: ClientCall, nodes: Collection[str], pkg_args: Collection[str], timeout_s: int) -> None:
    for node in nodes:
        if node not in call.daemon.cluster.nodes:
            raise BadRequest(msg("there is no node {node}", node=node), msg("see 'sundog node list'"))
    if timeout_s < 1:
        raise BadRequest(msg("timeout_s must be at least 1"))
    for option in filter(_NO_ACTIVATION.fullmatch, pkg_args):
        raise BadRequest(
            msg("with {option}, pkg would activate no update", option=option),
            msg("omit it; for a preview, use --dry-run"),
        )
    arguments = " ".join(pkg_args)
    if len(arguments) > _MAX_ARGUMENTS_LENGTH or not arguments.isprintable():
        raise BadRequest(
            msg("the arguments of pkg must be at most {limit} printable characters", limit=_MAX_ARGUMENTS_LENGTH)
        )


def _require_ready(call: ClientCall) -> dict[str, int]:
    """Return the baseline of a new run. Raises NotPermitted."""
    ledger = call.daemon.node.ledger
    if running := find_running(ledger.patch):
        raise NotPermitted(
            msg("{user} is already patching the cluster: {step}", user=running.by, step=progress.summarise(running)),
            msg("follow it with 'sundog status --watch', or stop it with 'sundog upgrade --os --cancel'"),
            code="patch-running",
        )
    status = call.daemon.status()
    baseline = rank_troubled_services(status)
    problems = find_patch_blockers(status, baseline)
    if problems:
        raise NotPermitted(
            msg("nothing is upgraded: {problems}", problems=join("; ", problems)),
            msg("see 'sundog status', and try again when the cluster is healthy"),
        )
    return baseline


async def _check_hosts(call: ClientCall, pkg_args: list[str]) -> dict[str, Answer]:
    """Check all hosts at once. Raises the error of the first one that cannot be patched."""
    daemon = call.daemon

    async def check(node: str) -> Answer:
        try:
            return await check_host(call, node, pkg_args)
        except SundogError as error:
            if node != daemon.name:
                raise  # a peer's error has its name
            raise SundogError(f"{node}: " + error.what, error.remedy, error.said, code=error.code) from None

    names = list(daemon.cluster.nodes)
    return dict(zip(names, await asyncio.gather(*map(check, names))))


async def _forecast(call: ClientCall, run: PatchRun) -> tuple[Answer, list[str]]:
    """Return the switchovers and restarts of the run, and the services that it would cost, as in its baseline.

    Raises SundogError if a node cannot be spared.
    """
    daemon = call.daemon
    cluster = daemon.cluster
    for node in run.nodes:
        for hazard in find_lasting_hazards(daemon.status(), (await get_drain_status(call, node))["hazards"]):
            raise NotPermitted(hazard["message"], hazard["remedy"], code=hazard["code"])
    found = await _check_groups(call) if run.nodes else {}
    conditions = await query_conditions(daemon)
    ledger = daemon.node.ledger
    async with daemon.forecast_lock:
        moves = await in_thread(daemon.loop, lambda: plan.forecast_switchovers(cluster, conditions, ledger, run))
    for problem in daemon.assess_health().problems:
        if problem.code == ZONE_EDITED and any(move.group == problem.group for move in moves):
            raise NotPermitted(problem.message, problem.remedy, code=problem.code)
    times = await group_durations(daemon, cluster.groups)
    switchovers = [{**move._asdict(), "away_s": times[move.group].away_s} for move in moves]
    lost = []
    for move, row in zip(moves if found else (), switchovers):
        outages, zones = ({}, {}) if move.is_failback else plan.list_outages(cluster, run, move, found, conditions)
        if not supports(ledger.format, Feature.ZONE_FAULTS):
            outages, zones = {**outages, **zones}, {}
        if outages:
            row["outage"] = describe_outages(outages)
        if zones:
            row["zone_faults"] = describe_outages(zones)
        is_divided = bool(cluster.groups[move.group].applications)
        lost += [f"{move.group}.{name}" if is_divided else move.group for name in (*outages, *zones)]
    forecast = {
        "switchovers": switchovers,
        "unready": plan.list_unready(run, found),
        "restarts": [
            {"resource": f"{name}.{resource.name}", "away_s": times[name].away_s}
            for name in sorted(cluster.groups)
            if run.updates_resources and owner(ledger, name)
            for resource in progress.list_updatable(
                ledger.groups[name].without_stopped(cluster.groups[name]), cluster.files
            )
        ],
    }
    return forecast, lost


async def _check_groups(call: ClientCall) -> plan.Findings:
    """Check all groups afresh on every node."""
    daemon = call.daemon
    names = list(daemon.cluster.groups)
    checks = (check_node(daemon, node, names, tests_fencing=False) for node in daemon.cluster.nodes)
    return dict(zip(daemon.cluster.nodes, await asyncio.gather(*checks)))


async def check_host(call: ClientCall, node: str, pkg_args: list[str]) -> Answer:
    if node != call.daemon.name:
        request = {"op": "patch-check", "node": node, "pkg_args": pkg_args}
        return await call.daemon.peers.ask(node, request, 2 * _system_update.PLAN_TIMEOUT_S)
    run = call.daemon.patching.get_host().run

    def check() -> Answer:
        require_own_file_system(run)
        current = _system_update.read_boot_environments(run).current
        return {"ok": True, "has_updates": _system_update.has_updates(run, pkg_args), "boot_environment": current}

    reply: Answer = await in_thread(call.daemon.loop, check)
    return reply


async def refresh_catalogs(call: ClientCall, node: str) -> Answer:
    daemon = call.daemon
    if node != daemon.name:
        return await daemon.peers.ask(node, {"op": "patch-refresh", "node": node}, 2 * _system_update.REFRESH_TIMEOUT_S)
    await in_thread(daemon.loop, lambda: _system_update.refresh_catalogs(daemon.patching.get_host().run))
    return {"ok": True}


async def cancel_run(call: ClientCall, by: str) -> Answer:
    """Stop the run, or give up one that has failed. The node whose turn it is may store a revision meanwhile."""
    daemon = call.daemon
    notice = msg("{user} has cancelled it", user=one_line(by) or call.caller.user)
    deadline = runtime.current().monotonic() + daemon.cluster.timing.timeout_s
    while (run := daemon.node.ledger.patch) and run.state != _patch_run.DONE and not run.is_cancelled:
        problem = notice if run.state == _patch_run.RUNNING else run.problem
        try:
            await daemon.patching.record(replace(run, state=_patch_run.FAILED, problem=problem, is_cancelled=True))
            return {"ok": True, "changed": True}
        except NotPermitted:
            if runtime.current().monotonic() >= deadline:
                raise
            await asyncio.sleep(_RETRY_S)
    return {"ok": True, "changed": False}


HANDLERS = {
    "patch": patch_cluster,
    "patch-check": check_host,
    "patch-refresh": refresh_catalogs,
    "patch-cancel": cancel_run,
}
