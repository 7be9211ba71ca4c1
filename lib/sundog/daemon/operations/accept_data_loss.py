"""Operations behind `sundog group online --accept-loss`: find the stale data, and record the operator's consent."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from sundog import polling
from sundog.config.model import Group
from sundog.core.group import pool_device_records, stale_pool_devices
from sundog.core.ledger import device_tags
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry
from sundog.core.messages.requests import AcceptDataLoss
from sundog.core.placement import manual_standbys
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.replication import accept_replica_loss
from sundog.daemon.request_labels import describe_request
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.tasks import in_thread
from sundog.daemon.timestamps.service_times import format_utc
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource._callers.preflight import cache_commands
from sundog.resource.parts._pool import pool_labels, pool_stale_check
from sundog.solaris.storage import zpool
from sundog.system.run import CommandFailed, Run

_SETTLE_TIMEOUT_S = 10.0
#: An automatic retry of the group voids the check of its devices, which is repeated when that start has failed.
_ATTEMPTS = 3
_RETRY_TIMEOUT_S = 30.0
_POLL_S = 0.05

StalePoolInfo = dict[str, Any]


async def find_stale_devices(call: ClientCall, group: str) -> Answer:
    daemon = call.daemon
    _require_group(daemon, group)
    entry = _ledger_entry(daemon, group)
    run = daemon.pool_device_recorder.run
    survey = {} if run is None else await in_thread(daemon.loop, partial(_survey_pools, cache_commands(run), entry))
    return {"ok": True, "stale": [], "missing_logs": {}, "usable": False, **survey}


def _survey_pools(run: Run, entry: GroupEntry) -> Answer:
    """Return the stale pools and the missing logs of a group.

    `usable` says whether this host sees devices of every pool, stale or not.
    """
    known = pool_device_records.identities_with_devices(entry)
    verdicts = {}
    for key in sorted(pool_device_records.list_pools(entry)):
        has_record = bool(device_tags.current_tags(known, key))
        if has_record or device_tags.lost_owner_key(key) in known:
            verdict = pool_stale_check.StaleDeviceCheck(run, key.removeprefix("pool "), known).assess_all_devices()
            if has_record or verdict.behind:
                verdicts[key] = verdict
    stale = [
        {
            "pool": identity_key.removeprefix("pool "),
            "devices": pool_stale_check.disk_names(verdict.behind),
            "last_written": format_utc(pool_stale_check.written_at(verdict.behind)),
            "is_unconfirmed": not verdict.stale,
            "tags": stale_pool_devices.tags_after_accepting(device_tags.current_tags(known, identity_key), verdict),
        }
        for identity_key, verdict in verdicts.items()
        if verdict.behind
    ]
    listed = _find_importable(run, entry)
    is_unrecorded_visible = all(key in listed or key in verdicts for key in _list_pools(entry))
    missing_logs = {
        key.removeprefix("pool "): list(pool.missing_logs) for key, pool in listed.items() if pool.missing_logs
    }
    return {
        "stale": stale,
        "missing_logs": missing_logs,
        "usable": is_unrecorded_visible and all(verdict.usable for verdict in verdicts.values()),
    }


def _list_pools(entry: GroupEntry) -> list[str]:
    return [key for key in entry.exclusive_resources if key.startswith("pool ")]


def _find_importable(run: Run, entry: GroupEntry) -> dict[str, zpool.ImportablePool]:
    """Return the group's pools that `zpool import` lists, by their identity keys. Raises CommandFailed."""
    try:
        listed = zpool.list_importable(run)
    except CommandFailed as failed:
        # With multihost=on a listing may time out, which must not prevent the consent to stale devices.
        if failed.done.timed_out:
            return {}
        raise
    return {
        key: pool
        for key in _list_pools(entry)
        for pool in listed
        if (pool.guid == entry.identities[key] if key in entry.identities else key == f"pool {pool.name}")
    }


async def accept_loss(call: ClientCall, group: str, node: str, dry_run: bool, by: str) -> Answer:
    daemon = call.daemon
    nodes = _require_group(daemon, group).nodes
    if node and node not in nodes:
        raise SundogError(
            msg("{node} is not among the nodes of group {group}", node=node, group=group),
            msg("choose one of {nodes}", nodes=", ".join(nodes)),
        )
    if not dry_run:
        call.log_request(by, describe_request("accept-loss", group, node), group)
    attempts_left = _ATTEMPTS
    while True:
        await polling.wait_until_async(
            lambda: _ledger_entry(daemon, group).state in (OFFLINE, ONLINE), _RETRY_TIMEOUT_S, _POLL_S
        )
        entry = _ledger_entry(daemon, group)
        attempts_left -= 1
        try:
            return await _accept_in_epoch(call, group, entry, node, dry_run, by)
        except SundogError:
            if not attempts_left or _ledger_entry(daemon, group).epoch == entry.epoch:
                raise


async def _accept_in_epoch(
    call: ClientCall, group: str, entry: GroupEntry, node: str, dry_run: bool, by: str
) -> Answer:
    """Find the loss, and record the consent. The leader refuses it if the group has been started since `entry`."""
    daemon = call.daemon
    can_fail_over = entry.is_unhealthy and entry.replica is not None and node != entry.owner
    if entry.state != OFFLINE and not can_fail_over:
        return {"ok": True, "node": None, "stale": []}
    node, replica_loss = await accept_replica_loss.find_loss(
        daemon.replication, _require_group(daemon, group), entry, node
    )
    stale: list[StalePoolInfo] = []
    logs: dict[str, list[str]] = {}
    chosen = ""
    may_lack_log = replica_loss is None and bool(_list_pools(entry))
    may_lack_half = entry.force and bool(_list_pools(entry))
    if (entry.devices or may_lack_half or may_lack_log) and entry.state == OFFLINE:
        automatic = tuple(manual_standbys.automatic_nodes(_require_group(daemon, group), entry))
        replies = await _ask_nodes(call, group, (node,) if node else automatic)
        chosen, stale = _choose_least_loss(replies)
        if chosen and may_lack_log:
            logs = replies[chosen].get("missing_logs", {})
    node = chosen if replica_loss is None else node
    if (stale or logs or replica_loss) and not dry_run:
        tags = {f"pool {pool['pool']}": tuple(pool["tags"]) for pool in stale}
        without_logs = tuple(f"pool {name}" for name in logs)
        await daemon.request(AcceptDataLoss(group, node, entry.epoch, tags, replica_loss is not None, without_logs))
        for name, devices in logs.items():
            daemon.log(
                "LOSS-ACCEPTED",
                "warning",
                msg(
                    "{user} accepts the loss of data: group {group} starts on {node} without log device {devices} "
                    "of pool {pool}",
                    user=one_line(by) or msg("a program"),
                    group=group,
                    node=node,
                    pool=name,
                    devices=", ".join(devices),
                ),
                group,
            )
        if replica_loss is not None:
            daemon.log(
                "LOSS-ACCEPTED",
                "warning",
                msg(
                    "{user} accepts the loss of data: group {group} starts on {node} {with_copy}",
                    user=one_line(by) or msg("a program"),
                    group=group,
                    node=node,
                    with_copy=accept_replica_loss.describe_loss(replica_loss),
                ),
                group,
            )
        on_stale = msg(
            "{user} accepts the loss of data: group {group} starts on {node} with pool {pool} on "
            "stale {devices}, last written {last_written}"
        )
        on_half = msg(
            "{user} accepts the loss of data: group {group} starts on {node} with pool {pool} on {devices}, "
            "last written {last_written}, without the half that has vanished together with the owner"
        )
        for pool in stale:
            daemon.log(
                "LOSS-ACCEPTED",
                "warning",
                (on_half if pool.get("is_unconfirmed") else on_stale).format(
                    user=one_line(by) or msg("a program"),
                    group=group,
                    node=node,
                    pool=pool["pool"],
                    devices=", ".join(pool["devices"]),
                    last_written=pool["last_written"],
                ),
                group,
            )
        await polling.wait_until_async(
            lambda: _ledger_entry(daemon, group).epoch != entry.epoch, _SETTLE_TIMEOUT_S, _POLL_S
        )
    return {
        "ok": True,
        "node": node or None,
        "stale": [{key: value for key, value in pool.items() if key != "tags"} for pool in stale],
        **({"missing_logs": logs} if logs else {}),
        **({} if replica_loss is None else {"replica": replica_loss}),
    }


async def _ask_nodes(call: ClientCall, group: str, nodes: tuple[str, ...]) -> dict[str, Answer]:
    """Return the devices that each running node sees.

    Raises SundogError if a node does not respond, because that node might see a current device.
    """
    daemon = call.daemon
    replies = await daemon.peers.ask_all(
        {"op": "stale-devices", "group": group},
        [node for node in daemon.peers.up() if node in nodes],
        pool_labels.ALL_DISKS_TIMEOUT_S + zpool.QUERY_TIMEOUT_S + _SETTLE_TIMEOUT_S,
    )
    if daemon.name in nodes:
        replies[daemon.name] = await find_stale_devices(call, group)
    for node, reply in replies.items():
        if not reply.get("ok"):
            raise SundogError(
                msg(
                    "no data loss was accepted, because {node} did not report which devices it sees: {error}",
                    node=node,
                    error=reply.get("error"),
                ),
                msg("repeat the command, or choose another node with --node"),
            )
    return {node: replies[node] for node in nodes if node in replies}


def _choose_least_loss(replies: Mapping[str, Answer]) -> tuple[str, list[StalePoolInfo]]:
    """Return the node with the newest devices and the fewest missing logs, and its stale pools.

    Return no node if any node sees current devices and every log.
    """
    usable = {node: reply for node, reply in replies.items() if reply["usable"]}
    if not usable or not all(reply["stale"] or reply.get("missing_logs") for reply in usable.values()):
        return "", []

    def rank(node: str) -> tuple[bool, bool, str, int]:
        written = [pool["last_written"] for pool in usable[node]["stale"]]
        may_be_complete = all(pool.get("is_unconfirmed") for pool in usable[node]["stale"])
        missing_logs = sum(map(len, usable[node].get("missing_logs", {}).values()))
        return not written, may_be_complete, min(written, default=""), -missing_logs

    best = max(usable, key=rank)
    return best, usable[best]["stale"]


def _require_group(daemon: Daemon, name: str) -> Group:
    if name not in daemon.rollout.cluster.groups:
        raise UnknownGroup(msg("there is no group {group}", group=name), msg("see 'sundog group list'"))
    return daemon.rollout.cluster.groups[name]


def _ledger_entry(daemon: Daemon, group: str) -> GroupEntry:
    return daemon.node.ledger.groups.get(group, NEW_ENTRY)


HANDLERS = {"stale-devices": find_stale_devices, "accept-loss": accept_loss}
