"""Operations that show the state of the cluster and change nothing."""

import json
from collections.abc import Mapping
from contextlib import nullcontext
from typing import Any

from sundog.control.replies.status import ClusterStatus
from sundog.daemon._clients.log_follower_buffer import LogBacklog
from sundog.daemon.operations import Answer, ClientCall, SharedCall


async def get_status(call: SharedCall, brief: bool = False) -> Answer:
    await call.control.wait_for_status_turn()
    return {"ok": True, "status": call.daemon.status(brief)}


async def explain_placement(call: ClientCall, group: str) -> Answer:
    return {"ok": True, "explain": await call.daemon.explain(group)}


async def get_quorum(call: ClientCall) -> Answer:
    return {"ok": True, "quorum": await call.daemon.quorum()}


async def get_links(call: ClientCall) -> Answer:
    return {"ok": True, "links": await call.daemon.links()}


async def get_standbys(call: ClientCall) -> Answer:
    return {"ok": True, "alone": await call.daemon.standbys()}


async def watch_status(call: SharedCall) -> None:
    """Send the status now, and again at every change other than the passing of time."""
    last: str | None = None
    with call.control.register_watcher(call) as changed:
        while True:
            await call.control.wait_for_status_turn()
            changed.clear()
            with call.control.measure_status_cost():
                current = call.daemon.status()
                comparable = _comparable_status(current)
            if comparable != last:
                last = comparable
                await call.send_reply({"ok": True, "status": current})
            await call.await_while_connected(changed.wait())
            await call.control.throttle(call)


async def stream_journal(call: SharedCall, lines: int, follow: bool) -> Answer:
    last = call.control.journal.last(lines)
    entries = LogBacklog()
    with call.control.register_follower(call) if follow else nullcontext():
        unfollow = call.control.journal.follow(entries.add) if follow else None
        try:
            for entry in last:
                await call.send_reply({"entry": entry})
            while follow:
                await call.send_reply({"entry": await call.await_while_connected(entries.next())})
        finally:
            if unfollow is not None:
                unfollow()
    return {"ok": True}


def _comparable_status(status: ClusterStatus) -> str:
    """Return the status as JSON, without the fields that change only because time passes."""
    stable = {key: value for key, value in status.items() if key not in ("lease_s", "counters", "reports")}
    stable["problems"] = [_without_ages(problem) for problem in status.get("problems", ())]
    stable["nodes"] = _without_field("since_s", status["nodes"])
    stable["groups"] = _without_ages(status["groups"])
    stable["monitors"] = _without_ages(status.get("monitors"))
    stable["arbiter"] = {
        **status["arbiter"],
        "targets": _without_field("answered_s", status["arbiter"].get("targets", {})),
    }
    return json.dumps(stable, sort_keys=True)


def _without_ages(data: Any) -> Any:
    """Return the value without its age fields, at any depth."""
    if not isinstance(data, dict):
        return data
    return {key: _without_ages(value) for key, value in data.items() if key not in ("since_s", "for_s", "age_s")}


def _without_field(field: str, rows: Mapping[str, Mapping[str, Any]]) -> dict[str, Answer]:
    return {name: {key: value for key, value in row.items() if key != field} for name, row in rows.items()}


HANDLERS = {
    "status": get_status,
    "explain": explain_placement,
    "quorum": get_quorum,
    "links": get_links,
    "standbys": get_standbys,
    "watch": watch_status,
    "log": stream_journal,
}
