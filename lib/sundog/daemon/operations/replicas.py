"""Operations on replicated datasets: those of `sundog replica`, of the replication service, and between nodes."""

import asyncio
from functools import partial

from sundog import runtime
from sundog.config.fields import quoted
from sundog.config.model import Group, ReplicaSpec
from sundog.control.operation_table import MAX_RESTART_WAIT_S, BadRequest
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE
from sundog.core.messages.requests import PauseReplica, RestoreKeptData
from sundog.daemon.components import Daemon
from sundog.daemon.config_changes import target_checks
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.operations._replica_pause import await_released_holds
from sundog.daemon.replication.copy_histories import format_reported_time
from sundog.daemon.replication.replica_status import describe_fault_on, silent_service_fault
from sundog.daemon.request_labels import describe_request
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.errors import NotPermitted, SundogError
from sundog.health._kept_data import sort_newest_first
from sundog.messages import join, msg
from sundog.replication.duties import DutyList, KeptDataset, ReplicaTask, TaskKind, TaskResult, encode_message

#: The time that another node's reply may take in addition to the requested wait.
_FORWARDING_MARGIN_S = 25.0
_SERVICE_CHECK_INTERVAL_S = 1.0
_RESTORE_CHECK_S = 60.0


class NotReplicated(SundogError):
    """The group has no resource of type zfs-replica."""

    code = "not-replicated"


def require_replica(daemon: Daemon, name: str, remedy: str = "") -> tuple[Group, ReplicaSpec]:
    group = daemon.rollout.cluster.groups.get(name)
    if group is None:
        raise UnknownGroup(msg("there is no group {group}", group=quoted(name)), msg("see 'sundog group list'"))
    if group.replica is None:
        raise NotReplicated(
            msg("group {name} has no resource of type zfs-replica", name=name),
            remedy or msg("see 'sundog replica list'"),
        )
    return group, group.replica


async def list_replicas(call: ClientCall, group: str) -> Answer:
    daemon = call.daemon
    groups = [require_replica(daemon, group)[0]] if group else daemon.rollout.cluster.groups.values()
    nodes = {node for configured in groups if configured.replica is not None for node in configured.nodes}
    unreached = await daemon.replication.exchange.fetch(nodes)
    replicas = [status for name, status in daemon.replication.statuses().items() if group in ("", name)]
    return {"ok": True, "replicas": replicas, "unreached": unreached}


async def run_on_source(
    kind: TaskKind,
    call: ClientCall,
    group: str,
    node: str,
    wait_s: int,
    here: bool,
    by: str,
    kept: tuple[str, ...] = (),
) -> Answer:
    daemon = call.daemon
    configured, spec = require_replica(daemon, group)
    _check_request(configured, node, wait_s)
    record = daemon.node.ledger.groups.get(group, NEW_ENTRY).replica
    if record is None or not record.source:
        raise NotPermitted(
            msg("no node is known to have the data of group {group}", group=group),
            msg("see 'sundog explain {group}'", group=group),
        )
    node = record.keeper_of(node)
    standbys = tuple(
        other for other in record.copy_nodes(configured.nodes) if other != record.source and node in ("", other)
    )
    if not standbys:
        raise BadRequest(
            msg("{node} is the source of group {group}, not a standby", node=node, group=group)
            if node
            else msg("group {group} has no standby", group=group),
            msg("see 'sundog replica list {group}'", group=group),
        )
    if record.source != daemon.name:
        return await _forward(call, record.source)
    task = ReplicaTask("", kind, group, spec.dataset, standbys, kept=kept)
    return await _run_task(call, task, describe_request(f"replica {kind.value}", group, node))


async def rebuild_copy(call: ClientCall, group: str, node: str, kept: str, wait_s: int, here: bool, by: str) -> Answer:
    """The two services decide whether the copy may go, from their pools as they are at that moment."""
    if not node:
        raise BadRequest(msg("name the standby whose copy is to be dropped"))
    names = tuple(filter(None, kept.split(",")))
    return await run_on_source(TaskKind.REBUILD, call, group, node, wait_s, here, by, names)


async def locate_kept(daemon: Daemon, configured: Group, name: str, node: str) -> tuple[str, KeptDataset]:
    """Return the one node that keeps a dataset with this name or last component, and its report. Raises BadRequest."""
    group = configured.name
    nodes = [node] if node else list(configured.nodes)
    unreached = {} if node == daemon.name else await daemon.replication.exchange.fetch(set(nodes))
    keepers = {
        keeper: kept
        for keeper in nodes
        for kept in daemon.replication.knowledge(group, keeper).copy.kept
        if name in (kept.name, kept.name.rpartition("/")[2])
    }
    if not keepers:
        refusal = (
            msg("{dataset} is not a kept dataset of group {group} on {node}")
            if node
            else msg("{dataset} is not a kept dataset of group {group}")
        )
        silent = [msg("{node} did not reply", node=other) for other in unreached]
        raise BadRequest(
            join("; ", [refusal.format(dataset=quoted(name), group=group, node=node), *silent]),
            msg("'sundog replica list {group}' shows them", group=group),
        )
    if len(keepers) > 1:
        raise BadRequest(
            msg("{keepers} each keep a dataset {name}", keepers=join(msg(" and "), keepers), name=name),
            msg("name one of these nodes"),
        )
    return keepers.popitem()


async def discard_kept(call: ClientCall, group: str, name: str, node: str, wait_s: int, here: bool, by: str) -> Answer:
    daemon = call.daemon
    configured, spec = require_replica(daemon, group)
    _check_request(configured, node, wait_s)
    keeper, kept = await locate_kept(daemon, configured, name, node)
    if keeper != daemon.name:
        return await _forward(call, keeper, node=keeper, name=kept.name)
    record = daemon.node.ledger.groups.get(group, NEW_ENTRY).replica
    if record is not None and (record.accepted_restore or record.restoring):
        raise NotPermitted(
            msg("kept data of group {group} is being restored", group=group), msg("wait until it has ended")
        )
    task = ReplicaTask("", TaskKind.DISCARD, group, spec.dataset, name=kept.name)
    return await _run_task(call, task, describe_request("replica discard", group, kept.name))


async def restore_kept(
    call: ClientCall, group: str, name: str, node: str, plan: str, dry_run: bool, here: bool, by: str
) -> Answer:
    daemon = call.daemon
    configured, spec = require_replica(daemon, group)
    _check_request(configured, node, 0)
    keeper, kept = await locate_kept(daemon, configured, name, node)
    if keeper != daemon.name:
        return await _forward(call, keeper, node=keeper)
    entry = daemon.node.ledger.groups.get(group, NEW_ENTRY)
    present_plan = f"{kept.guid:x}.{entry.epoch}"
    if plan not in ("", present_plan):
        raise NotPermitted(
            msg("group {group} or its kept data has changed since the plan was made", group=group),
            msg("repeat the command"),
        )
    unreached = await daemon.replication.exchange.fetch(set(configured.nodes))
    await target_checks.check_before_request(daemon, "move", group, keeper)
    await _check_restore(daemon, ReplicaTask("", TaskKind.CHECK_RESTORE, group, spec.dataset, name=kept.name))
    if not dry_run:
        call.log_request(by, describe_request("replica restore", group, kept.name), group)
    timeline = int.from_bytes(runtime.current().random_bytes(8), "big")
    await daemon.request(RestoreKeptData(group, keeper, entry.epoch, kept.guid, timeline, dry_run))
    last_round = max(daemon.replication.knowledge(group, each).copy.created for each in configured.nodes)
    kept_until = format_reported_time(kept.created or 0)
    copies = daemon.replication.statuses()[group]["copies"]
    newer = [
        {**kept_dataset, "node": each}
        for each, copy in copies.items()
        for kept_dataset in copy["kept"]
        if (kept_dataset["created"] or "") > (kept_until or "")
    ]
    return {
        "ok": True,
        "node": keeper,
        "dataset": kept.name,
        "kept_until": kept_until,
        "newer": sort_newest_first(newer),
        "common_until": format_reported_time(kept.diverged or 0),
        "displaced_until": format_reported_time(last_round),
        "stops_on": None if entry.state == OFFLINE else entry.owner,
        "unreached": sorted(unreached),
        "plan": present_plan,
        "restore": None if dry_run else f"{timeline:x}",
    }


async def _check_restore(daemon: Daemon, task: ReplicaTask) -> None:
    """Have the service read the pool, after any discard that is running, so that the group does not stop in vain."""
    _require_service(daemon)
    result = daemon.replication.bridge.begin_task(task)
    await asyncio.wait([result], timeout=_RESTORE_CHECK_S)
    if not result.done():
        raise NotPermitted(
            msg("the replication service on {node} is busy with {dataset}", node=daemon.name, dataset=task.dataset),
            msg("see 'sundog replica list {group}'", group=task.group),
        )
    for outcome in result.result().outcomes:
        if outcome.fault is not None:
            raise NotPermitted(outcome.fault.detail, outcome.fault.remedy)


def _check_request(group: Group, node: str, wait_s: int) -> None:
    if not 0 <= wait_s <= MAX_RESTART_WAIT_S:
        raise BadRequest(msg("wait_s must be from 0 to {max_restart_wait_s}", max_restart_wait_s=MAX_RESTART_WAIT_S))
    if node and node not in group.nodes:
        raise BadRequest(
            msg("{node} is not among the nodes of group {group}", node=quoted(node), group=group.name),
            msg("choose one of {nodes}", nodes=", ".join(group.nodes)),
        )


async def _forward(call: ClientCall, target: str, **changes: str) -> Answer:
    daemon = call.daemon
    group = call.params["group"]
    if call.params["here"]:
        raise NotPermitted(msg("the source of group {group} has just changed", group=group), msg("repeat the command"))
    if target not in daemon.peers.up():
        raise NotPermitted(
            msg("{target}, which has to carry out the request, is down", target=target),
            msg("see 'sundog status {group}'", group=group),
        )
    request = {**call.params, **changes, "op": call.name, "here": True}
    return await daemon.peers.ask(
        target, request, within_s=call.params.get("wait_s", _RESTORE_CHECK_S) + _FORWARDING_MARGIN_S
    )


async def _run_task(call: ClientCall, task: ReplicaTask, action: str) -> Answer:
    daemon = call.daemon
    bridge = daemon.replication.bridge
    _require_service(daemon)
    if not bridge.is_running(task):
        call.log_request(call.params["by"], action, task.group)
        if task.kind is TaskKind.DISCARD:
            bridge.begin_task(task).add_done_callback(partial(_log_discard, daemon, task, call.params["by"]))
    result = bridge.begin_task(task)
    deadline = daemon.loop.time() + call.params["wait_s"]
    while not result.done() and daemon.loop.time() < deadline:
        _require_service(daemon)
        await asyncio.wait([result], timeout=min(_SERVICE_CHECK_INTERVAL_S, deadline - daemon.loop.time()))
    if not result.done():
        return {"ok": True, "node": daemon.name, "result": "running", "outcomes": []}
    outcomes = result.result().outcomes
    return {
        "ok": True,
        "node": daemon.name,
        "result": "failed" if any(outcome.fault for outcome in outcomes) else "done",
        "outcomes": [
            {
                "node": outcome.node,
                "cause": describe_fault_on(outcome.node, outcome.fault),
                "differences": list(outcome.differences),
                "compared": outcome.compared,
            }
            for outcome in outcomes
        ],
    }


def _require_service(daemon: Daemon) -> None:
    if not daemon.replication.bridge.is_reporting:
        fault = silent_service_fault(daemon.name)
        raise SundogError(fault["detail"], fault["remedy"], code=fault["code"])


def _log_discard(daemon: Daemon, task: ReplicaTask, by: str, result: "asyncio.Future[TaskResult]") -> None:
    if not result.cancelled() and not any(outcome.fault for outcome in result.result().outcomes):
        daemon.log(
            "KEPT-DATA-DISCARDED",
            "notice",
            msg("{dataset} was destroyed on {node}", dataset=task.name, node=daemon.name),
            task.group,
        )


async def set_paused(paused: bool, call: ClientCall, group: str, by: str) -> Answer:
    daemon = call.daemon
    configured, _ = require_replica(daemon, group)
    asked_at = daemon.loop.time()
    call.log_request(by, describe_request("replica pause" if paused else "replica resume", group), group)
    record = daemon.node.ledger.groups.get(group, NEW_ENTRY).replica
    await daemon.request(PauseReplica(group, paused))
    if paused:
        await await_released_holds(daemon, configured, asked_at)
    return {"ok": True, "changed": paused != (record is not None and record.paused)}


async def exchange_reports(call: ClientCall, node: str, message: str) -> Answer:
    return {"ok": True, "message": call.daemon.replication.exchange.handle_message(node, message)}


async def stream_duties(call: ClientCall) -> None:
    """Send the replication service its duties, now and at every change."""
    bridge = call.daemon.replication.bridge
    changed = asyncio.Event()
    sent: DutyList | None = None
    with bridge.subscribe(changed):
        while True:
            changed.clear()
            duties = bridge.duty_list()
            if duties != sent:
                sent = duties
                await call.send_reply({"ok": True, "duties": encode_message(duties)})
            await call.await_while_connected(changed.wait())


async def receive_report(call: ClientCall, report: str) -> Answer:
    call.daemon.replication.bridge.receive_report(report)
    return {"ok": True}


HANDLERS = {
    "replicas": list_replicas,
    "replica-sync": partial(run_on_source, TaskKind.SYNC),
    "replica-verify": partial(run_on_source, TaskKind.VERIFY),
    "replica-rebuild": rebuild_copy,
    "replica-discard": discard_kept,
    "replica-restore": restore_kept,
    "replica-pause": partial(set_paused, True),
    "replica-resume": partial(set_paused, False),
    "replica-exchange": exchange_reports,
    "replica-duties": stream_duties,
    "replica-report": receive_report,
}
