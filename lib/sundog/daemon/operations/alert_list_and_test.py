"""Operations on alerts. alertd sends the alerts; the coordinator reads its files and queries the other nodes."""

import asyncio
import json
import os
from functools import partial

from sundog import polling
from sundog.alertd import queue
from sundog.alertd.sender_election import STALE_S
from sundog.alertd.status_report import SILENT, UNUSED
from sundog.control.operation_table import BadRequest
from sundog.daemon.operations import Answer, ClientCall, SharedCall
from sundog.daemon.tasks import in_thread
from sundog.message_codec import restore
from sundog.messages import msg

_TEST_TIMEOUT_S = 120.0
_PEER_TIMEOUT_S = 3.0
_POLL_S = 0.2


async def list_alerts(call: SharedCall, here: bool, fresh: bool) -> Answer:
    daemon = call.daemon
    state, replies = await asyncio.gather(
        _sender_state(call, fresh),
        daemon.peers.ask_all(
            {"op": "alerts", "here": True, "fresh": fresh},
            [] if here else daemon.peers.up(),
            _PEER_TIMEOUT_S + (STALE_S if fresh else 0.0),
        ),
    )
    rows = await in_thread(daemon.loop, partial(queue.summarize_queue, _queue_directory(call), daemon.cluster.alerts))
    by_name = {row["alert"]: row for row in rows}
    local = daemon.alerting.summary()
    # The files hold nothing about lights or pings, and no messages if the disk is full.
    for channel in local["channels"] if local["state"] != SILENT else ():
        row = by_name.get(channel["alert"])
        if row is not None:
            row.update(waiting=max(row["waiting"], channel["waiting"]), trouble=channel["error"] or row["trouble"])
            _merge_holds(row, channel)
    senders = {daemon.name: state}
    for node, reply in replies.items():
        senders.update(reply.get("senders", {node: "unknown"}))
        for other in reply.get("alerts", ()):
            if other["alert"] in by_name:
                _merge_row(by_name[other["alert"]], other, node)
    return {
        "ok": True,
        "alerts": rows,
        "senders": senders,
        "missing": {node: reply["error"] for node, reply in replies.items() if not reply["ok"]},
    }


async def _sender_state(call: SharedCall, fresh: bool) -> str:
    """Return the state of alertd.

    With `fresh`, wait for its next report, because it may have hung since the last one.
    """
    loop = call.daemon.loop
    began = call.daemon.loop.time()
    async for _ in polling.attempts_async(STALE_S, _POLL_S):
        summary = call.daemon.alerting.summary()
        waited_s = loop.time() - began
        has_reported = summary["age_s"] is not None and summary["age_s"] < waited_s - _POLL_S / 2
        if not fresh or has_reported or summary["state"] in (UNUSED, SILENT):
            return str(summary["state"])
    return SILENT


def _merge_row(row: Answer, other: Answer, node: str) -> None:
    """Merge another node's row into this one. Every node queues a message until one delivers it, so count it once."""
    row["keys"] = list(dict.fromkeys([*row["keys"], *other.get("keys", ())]))
    row["waiting"] = max(len(row["keys"]), row["waiting"], other["waiting"])
    _merge_holds(row, other)
    row["trouble"] = row["trouble"] or other["trouble"] and msg("{node}: {error}", node=node, error=other["trouble"])


def _merge_holds(row: Answer, other: Answer) -> None:
    row["held"] = max(row["held"], other.get("held", 0))
    if other.get("awaits"):
        row["awaits"] = sorted({*row.get("awaits", ()), *other["awaits"]})


async def send_test_alerts(call: ClientCall, alert: str, by: str) -> Answer:
    daemon = call.daemon
    call.log_request(by, msg("test alert {alert}", alert=alert) if alert else msg("test all alerts"))
    return {
        "ok": True,
        **await daemon.child_runner.call(
            "sundog.alertd.alert_tests:send_tests",
            _TEST_TIMEOUT_S,
            file=os.path.join(daemon.rollout.bundles.etc, "cluster.yaml"),
            wanted=alert,
            folder=os.path.dirname(daemon.journal.path),
            control=daemon.control.path,
        ),
    }


async def get_receipts(call: SharedCall, nodes: list[str], keys: list[str]) -> Answer:
    daemon = call.daemon
    if not nodes:
        return {"ok": True, "reports": {daemon.name: daemon.alerting.for_peer(set(keys))}}
    replies = await daemon.peers.ask_all({"op": "alert-receipts", "keys": keys}, nodes, _PEER_TIMEOUT_S)
    merged: Answer = {"ok": True, "reports": {}}
    for reply in replies.values():
        merged["reports"].update(reply.get("reports", {}))
    return merged


async def receive_report(call: SharedCall, report: str) -> Answer:
    try:
        parsed = restore(json.loads(report))
        channels = [*parsed["channels"].values(), *parsed.get("deliveries", {}).values()]
    except (ValueError, RecursionError, TypeError, KeyError, AttributeError):
        raise BadRequest(msg("report is not a JSON object with channels")) from None
    if not all(isinstance(channel, dict) for channel in channels):
        raise BadRequest(msg("a channel of the report is not a JSON object"))
    call.daemon.alerting.receive(parsed)
    return {"ok": True}


def _queue_directory(call: SharedCall) -> str:
    return os.path.join(os.path.dirname(call.daemon.journal.path), queue.QUEUE_DIRECTORY)


HANDLERS = {
    "alerts": list_alerts,
    "alert-test": send_test_alerts,
    "alert-receipts": get_receipts,
    "alert-report": receive_report,
}
