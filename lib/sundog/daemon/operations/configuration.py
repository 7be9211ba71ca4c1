"""Operations on the cluster's configuration: export, diff, apply, rollback."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from sundog.config.model import Cluster
from sundog.control._change_effects import describe_effects
from sundog.core.cause import codes
from sundog.core.messages.requests import QueryQuorum
from sundog.core.placement._start_outlook import describe_override
from sundog.daemon.components import Daemon
from sundog.daemon.config_changes import impact, node_checks, past_versions_and_durations, version_list_sync
from sundog.daemon.config_changes._adopted_resources import check_additions
from sundog.daemon.config_changes._foreseen_outages import describe_outages
from sundog.daemon.config_changes._zone_changes import list_deferrable_zones, prepare_files
from sundog.daemon.config_changes.apply import ConfigChange
from sundog.daemon.config_changes.auto_rollback import roll_back_change
from sundog.daemon.config_changes.node_removal import NodeRemoval, RemovalDeadline
from sundog.daemon.config_changes.plan import ChangePlan, make_plan
from sundog.daemon.config_changes.version_list_sync import ChangeOrigin
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.operations.method_logs import collect_output
from sundog.daemon.status.forecast_inputs import query_conditions
from sundog.daemon.tasks import in_thread
from sundog.errors import ConfigProblem, NotPermitted, SundogError
from sundog.health.redundancy import describe_relay
from sundog.messages import join, msg


async def export_config(call: ClientCall, version: int, here: bool) -> Answer:
    return {"ok": True, **await past_versions_and_durations.get_configuration(call.daemon, version, here)}


async def get_layout_result(call: ClientCall, version: int) -> Answer:
    daemon = call.daemon
    return {"ok": True, "causes": await daemon.rollout.wait_for_layout(version), "run": str(daemon.boot.incarnation)}


async def receive_layout_report(call: ClientCall, node: str, run: str, causes: dict[str, str]) -> Answer:
    call.daemon.layout_reports.receive_report(node, run, causes)
    call.daemon.control.notify_watchers()
    return {"ok": True}


async def check_config_locally(call: ClientCall, source: str, files: dict[str, str]) -> Answer:
    return {"ok": True, "check": await node_checks.check_local_node(call.daemon, source, files)}


async def diff_config(
    call: ClientCall,
    source: str,
    files: dict[str, str],
    version: int,
    base_version: int | None,
    check: bool,
    keep_running: Sequence[str] = (),
    next_boot: bool = False,
    accept_outage: bool = False,
    stop: bool = False,
) -> Answer:
    daemon = call.daemon
    rollout = call.daemon.rollout
    adopted = await _list_adopted_since(daemon, version) if version else []
    if version:
        stored = await past_versions_and_durations.get_configuration(daemon, version)
        source = stored["source"]
        files = stored["files"]
    else:
        files = await prepare_files(rollout, source, files, next_boot)
    if base_version is None:
        base_version = daemon.node.ledger.config_version
    new = await rollout.parse_config(source, files)
    if rollout.version is None and daemon.node.ledger.config_digest and new.digest != rollout.cluster.digest:
        await rollout.wait_until_active(daemon.node.ledger.config_digest)
    plan = make_plan(rollout, rollout.cluster, new, base_version, keep=keep_running or adopted)
    old = plan.old
    ledger = plan.ledger
    change = plan.diff
    shown = rollout.visible_change(new, change)
    same = new.digest == ledger.config_digest
    refusal = str(
        plan.refusal or (keep_running and _refuse_stops(plan, stop)) or await _refuse_in_split(daemon, new) or ""
    )
    hosts = await node_checks.check_all_nodes(daemon, new) if check and not same and not refusal else {}
    refusal = refusal or node_checks.format_errors(hosts)
    outages = "" if refusal or accept_outage else await describe_outages(daemon, plan, hosts)
    times = await past_versions_and_durations.group_durations(daemon, old.groups)
    conditions = None
    with suppress(NotPermitted):
        conditions = await query_conditions(daemon)
    groups = await in_thread(daemon.loop, partial(plan.impacts, times, conditions=conditions))
    return {
        "ok": True,
        "diff": {
            "version": ledger.config_version,
            "same": same,
            "text": str(shown),
            "lines": await in_thread(daemon.loop, partial(impact.unified_diff_lines, old, new)),
            "groups": [group_impact._asdict() for group_impact in groups],
            "settings": shown.live + shown.fixed,
            "nodes_added": change.coming,
            "nodes_removed": change.going,
            "interrupts": any(group_impact.action in impact.INTERRUPTING for group_impact in groups),
            "refusal": refusal or outages or None,
            "needs_consent": bool(outages),
            "hosts": hosts,
            "next_boot": [] if version else await in_thread(daemon.loop, partial(list_deferrable_zones, plan)),
            "kept_running": list(plan.resources.kept),
        },
    }


async def apply_config(
    call: ClientCall,
    source: str,
    files: dict[str, str],
    base_version: int | None,
    stop: bool,
    check: bool,
    by: str,
    comment: str,
    rollback: bool,
    what: str = msg("apply a configuration"),
    keep_running: Sequence[str] = (),
    next_boot: bool = False,
    adopted: Sequence[str] | None = None,
    accept_outage: bool = False,
) -> Answer:
    """`adopted` marks a rollback, and has the resources that the undone changes have adopted."""
    origin = call.origin(by, comment)
    if source != call.control.unfinished_source:
        call.log_request(by, what)
    call.control.unfinished_source = ""
    if adopted is None:
        files = await prepare_files(call.daemon.rollout, source, files, next_boot)
    reply = await _apply(
        call.daemon, source, files, base_version, stop, check, origin, rollback, keep_running, adopted, accept_outage
    )
    call.control.unfinished_source = source if reply.get("leaving") else ""
    return reply


async def roll_back_config(
    call: ClientCall,
    version: int,
    base_version: int | None,
    stop: bool,
    check: bool,
    by: str,
    comment: str,
    accept_outage: bool = False,
) -> Answer:
    base = call.daemon.node.ledger.config_version if base_version is None else base_version
    if not version and base < 2:
        raise SundogError(msg("there is no earlier configuration: the first one is active"))
    stored = await past_versions_and_durations.get_configuration(
        call.daemon, await past_versions_and_durations.rollback_target(call.daemon, version, base)
    )
    reply = await apply_config(
        call,
        stored["source"],
        stored["files"],
        base,
        stop,
        check,
        by,
        comment,
        False,
        msg("roll back to configuration {version}", version=stored["version"]),
        adopted=await _list_adopted_since(call.daemon, stored["version"]),
        accept_outage=accept_outage,
    )
    return {**reply, "restored": stored["version"]}


async def _list_adopted_since(daemon: Daemon, version: int) -> list[str]:
    summaries = await version_list_sync.list_versions(daemon, daemon.node.ledger.config_version, here=False)
    return [path for summary in summaries if summary["version"] > version for path in summary["adopted"].split()]


def _refuse_stops(plan: ChangePlan, may_stop_others: bool) -> ConfigProblem | None:
    """Return an error if a change that is meant to leave resources running would stop one of them, or another."""
    resources = plan.resources
    for name in {path.partition(".")[0] for path in resources.kept} - plan.list_releases().keys():
        return ConfigProblem(msg("group {group} is not online, so it cannot keep running", group=name))
    if not resources.obstacles and (may_stop_others or not resources.stopped):
        return None
    reason = resources.describe_obstacles() or msg("{names} would stop", names=", ".join(resources.stopped))
    return ConfigProblem(
        msg("not everything can keep running: {reason}", reason=reason),
        msg("see 'Resources that cannot keep running' in docs/leave.md"),
    )


async def _refuse_in_split(daemon: Daemon, new: Cluster) -> ConfigProblem | None:
    """Return an error if a member could not fetch a new configuration, which does not fit on a quorum device."""
    relayed = daemon.list_relayed_nodes()
    if not relayed or new.digest == daemon.node.ledger.config_digest:
        return None
    replies = await daemon.peers.ask_all({"op": "versions", "here": True}, relayed)
    unreached = ", ".join(node for node in relayed if not replies[node].get("ok"))
    if not unreached:
        return None  # only the heartbeats are blocked
    return ConfigProblem(
        describe_relay(daemon.name, unreached),
        msg("repair a heartbeat link, or shut nodes down until the rest reach each other; see 'sundog link list'"),
    )


async def _apply(
    daemon: Daemon,
    source: str,
    files: dict[str, str],
    base: int | None,
    stop: bool,
    check: bool,
    origin: ChangeOrigin,
    undoes: bool,
    keep_running: Sequence[str],
    adopted: Sequence[str] | None,
    accepts_outage: bool,
) -> Answer:
    rollout = daemon.rollout
    if base is None and daemon.node.ledger.config_version:
        base = daemon.node.ledger.config_version
    new = await rollout.parse_config(source, files)
    if daemon.node.leader is None and new.digest == daemon.node.ledger.config_digest:
        await daemon.request(QueryQuorum())  # only a leader knows whether this configuration is still active
    if (split := await _refuse_in_split(daemon, new)) is not None:
        raise split
    hosts = await node_checks.check_all_nodes(daemon, new) if check else {}
    if refusal := node_checks.format_errors(hosts):
        raise ConfigProblem(msg("nothing was applied: {reason}", reason=refusal))
    keep = keep_running or adopted or ()
    plan = make_plan(rollout, rollout.cluster, new, base, keep=keep)
    if keep_running and (problem := plan.refusal or _refuse_stops(plan, stop)) is not None:
        raise problem
    if stop and not (accepts_outage or plan.refusal) and (outages := await describe_outages(daemon, plan, hosts)):
        text = msg("nothing was applied: {reason}", reason=outages)
        raise NotPermitted(text, describe_override(), code=codes.OUTAGE_FORESEEN)
    deadline = RemovalDeadline(daemon, plan.diff.going)
    return await _execute_plan(daemon, plan, stop, origin, undoes, deadline, adopted is not None)


async def _execute_plan(
    daemon: Daemon,
    plan: ChangePlan,
    stop: bool,
    origin: ChangeOrigin,
    undoes: bool,
    deadline: RemovalDeadline,
    is_rollback: bool,
) -> Answer:
    """Carry out the plan. A reply with `leaving` means that nodes to be removed are not empty yet."""
    if plan.conflict is not None:
        raise plan.conflict
    async with NodeRemoval(daemon, plan.new, plan.diff) as removal:
        if plan.diff.going:
            plan = plan.updated(daemon.rollout)
            if plan.refusal is not None:
                raise plan.refusal
            leaving = await removal.evacuate(plan.groups_to_stop, stop, deadline)
            if leaving:
                return {"ok": True, "text": msg("nothing was applied"), "version": plan.base, "leaving": leaving}
            plan = plan.updated(daemon.rollout)
        change = ConfigChange(daemon, plan, stop, is_rollback=is_rollback)
        if undoes:
            await change.protect_healthy_groups()
        reply = await change.commit(origin)
    reply.update(await change.finish(reply["version"]), rolled_back=None)
    await change.report_release(reply)
    if is_rollback:
        reply["stopped"] = list(plan.resources.stopped)
    reply["text"] = join("; ", [reply["text"], *describe_effects(reply)])
    # The rollback starts the resources again, after which their logs show no failure.
    output = await collect_output(daemon, reply.get("failed", {}))
    if output:
        reply["output"] = output
    if change.unhealthy:
        reply.update(await roll_back_change(change, reply["version"], origin.author))
    return reply


async def _list_adoptable(call: ClientCall, source: str, files: dict[str, str]) -> Answer:
    new = await call.daemon.rollout.parse_config(source, files)
    return await check_additions(call.daemon, new)


async def _finish_release(call: ClientCall, owners: dict[str, str], boots: bool) -> Answer:
    return {"ok": True, "notes": await call.daemon.releases.wait_for_notes(owners)}


async def _is_released(call: ClientCall, group: str, resource: str) -> Answer:
    return {"ok": True, "released": call.daemon.releases.is_released(group, resource)}


HANDLERS = {
    "adoptable": _list_adoptable,
    "release-finish": _finish_release,
    "released": _is_released,
    "export": export_config,
    "check": check_config_locally,
    "diff": diff_config,
    "apply": apply_config,
    "rollback": roll_back_config,
    "layout": get_layout_result,
    "layout-report": receive_layout_report,
}
