"""What a request for a group would do: what stops, how long by experience, and what could hold it up."""
from graphlib import TopologicalSorter
from typing import Any, Dict, List, Optional

from sundog.config.model import Group
from sundog.core.group.placement import nodes_by_ledger
from sundog.core.lead import requests
from sundog.core.ledger.frames import Ask
from sundog.core.place.forecast import played
from sundog.daemon.changes import past
from sundog.daemon.changes.impact import owner
from sundog.daemon.groups.attend import ANSWER_WITHIN_S, Attendant
from sundog.daemon.loop import Daemon
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError


async def preview(daemon: Daemon, group: Group, request: str, node: str) -> Dict[str, Any]:
    """The leader's own rules are played on this node's ledger, with the leader's verdicts on the nodes."""
    verdicts = {one["node"]: one["verdict"] for one in (await daemon.explain(group.name))["candidates"]}
    cluster, ledger = daemon.settlement.cluster, daemon.node.ledger
    if cluster.groups.get(group.name) is not group:
        raise SundogError("the configuration has just changed", "ask again")
    source = owner(ledger, group.name)
    nodes = nodes_by_ledger(cluster, ledger, {name: {group.name: verdict} for name, verdict in verdicts.items()
                                              if not verdict.startswith(("chosen", "fits"))})
    outcome = requests.carry_out(Ask("", request, group.name, node), ledger, group, nodes)
    async with daemon.forecasting:
        before, after = await in_thread(daemon.loop, lambda: [played(cluster, nodes, one)[0]
                                                              for one in (ledger, outcome.ledger)])
    target = owner(after, group.name) if outcome.ok else source
    refusal = None if outcome.ok else outcome.text
    if outcome.ok and target is None and request != "offline":
        refusal = after.groups[group.name].why
    stops, starts = source not in (None, target), target not in (None, source)
    order = list(TopologicalSorter({one.name: one.needs for one in group.resources}).static_order())
    times = (await past.times(daemon, [group.name]))[group.name]
    return {"group": group.name, "request": request, "from": source, "to": target, "refusal": refusal,
            "stops": order[::-1] if stops else [], "starts": order if starts else [],
            "stop_s": times.stop_s if stops else None, "start_s": times.start_s if starts else None,
            "away_s": times.away_s if stops and starts else None, "samples": len(times.starts),
            "others": [name for name in cluster.groups if name != group.name
                       and (owner(before, name), before.groups[name].epoch)
                       != (owner(after, name), after.groups[name].epoch)],
            "obstacles": await _asked(daemon, group, source) if stops else []}


async def obstacles(daemon: Daemon, group: Group) -> List[str]:
    """Who would hold up the stop of the group on this host."""
    if group.name not in daemon.execution.active():
        return []
    found = await Attendant(daemon.loop, daemon.execution.smf).before(group)
    return [*filter(None, [found.lost]), *found.holders]


async def _asked(daemon: Daemon, group: Group, node: Optional[str]) -> List[str]:
    if node is None or node == daemon.name:
        return await obstacles(daemon, group)
    try:
        answer = await daemon.peers.ask(node, {"op": "obstacles", "group": group.name}, 2 * ANSWER_WITHIN_S)
    except SundogError as error:
        return [f"{node} could not be asked who uses the group: {error.what}"]
    return list(answer["obstacles"])
