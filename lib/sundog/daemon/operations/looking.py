"""Operations that show the state of the cluster and change nothing."""

import json
from contextlib import nullcontext
from typing import Any, Mapping, Optional

from sundog.control.replies.status import ClusterStatus
from sundog.daemon.backlog import Backlog
from sundog.daemon.operations import Answer, Call


async def status(call: Call) -> Answer:
    return {"ok": True, "status": call.daemon.status()}


async def explain(call: Call, group: str) -> Answer:
    return {"ok": True, "explain": await call.daemon.explain(group)}


async def quorum(call: Call) -> Answer:
    return {"ok": True, "quorum": await call.daemon.quorum()}


async def links(call: Call) -> Answer:
    return {"ok": True, "links": await call.daemon.links()}


async def standbys(call: Call) -> Answer:
    return {"ok": True, "alone": await call.daemon.standbys()}


async def watch(call: Call) -> None:
    """Send the status now, and again at every change other than the passing of time."""
    last: Optional[str] = None
    with call.control.watching(call) as changed:
        while True:
            with call.control.looking():
                current = call.daemon.status()
                comparable = _essence(current)
            if comparable != last:
                last = comparable
                await call.say({"ok": True, "status": current})
            await call.unless_gone(changed.wait())
            await call.control.pace(call)
            changed.clear()


async def log(call: Call, lines: int, follow: bool) -> Answer:
    last = call.control.journal.last(lines)
    entries = Backlog()
    with call.control.following(call) if follow else nullcontext():
        unfollow = call.control.journal.follow(entries.add) if follow else None
        try:
            for entry in last:
                await call.say({"entry": entry})
            while follow:
                await call.say({"entry": await call.unless_gone(entries.next())})
        finally:
            if unfollow is not None:
                unfollow()
    return {"ok": True}


def _essence(status: ClusterStatus) -> str:
    """Return the status as JSON, without the fields that change only because time passes."""
    stable = {key: value for key, value in status.items() if key not in ("lease_s", "counters", "reports")}
    stable["problems"] = [_ageless(problem) for problem in status.get("problems", ())]
    stable["nodes"] = _without("since_s", status["nodes"])
    stable["groups"] = _ageless(status["groups"])
    stable["monitors"] = _ageless(status.get("monitors"))
    stable["arbiter"] = {**status["arbiter"], "targets": _without("answered_s", status["arbiter"].get("targets", {}))}
    return json.dumps(stable, sort_keys=True)


def _ageless(data: Any) -> Any:
    """Return the value without its age fields, at any depth."""
    if not isinstance(data, dict):
        return data
    return {key: _ageless(value) for key, value in data.items() if key not in ("since_s", "for_s", "age_s")}


def _without(field: str, rows: Mapping[str, Mapping[str, Any]]) -> dict[str, Answer]:
    return {name: {key: value for key, value in row.items() if key != field} for name, row in rows.items()}


HANDLERS = {
    "status": status,
    "explain": explain,
    "quorum": quorum,
    "links": links,
    "standbys": standbys,
    "watch": watch,
    "log": log,
}
