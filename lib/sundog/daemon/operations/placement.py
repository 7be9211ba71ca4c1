"""Forecasts of placement. The leader says which nodes could take a group; the rest is worked out on this host."""

import asyncio

from sundog.core.group.objections import Nodes
from sundog.core.lead import upkeep
from sundog.core.ledger import formats
from sundog.core.ledger.requests import QueryFitness, QueryLinks, QueryQuorum
from sundog.core.place import outage, whatif
from sundog.core.vote import voters
from sundog.daemon.changes import preview
from sundog.daemon.operations import Answer, Call
from sundog.errors import NotPermitted


async def simulate(call: Call, fail: str) -> Answer:
    daemon = call.daemon
    failing = list(outage.kinds(call.daemon.cluster, fail.replace(",", " ").split()))
    nodes = await _nodes(call)
    present = await _present(call)
    async with daemon.forecasting:
        return {
            "ok": True,
            "simulate": await asyncio.to_thread(
                whatif.simulated, daemon.cluster, nodes, daemon.node.ledger, present, failing
            ),
        }


async def balance(call: Call) -> Answer:
    daemon = call.daemon
    nodes = await _nodes(call)
    async with daemon.forecasting:
        return {
            "ok": True,
            "balance": await asyncio.to_thread(whatif.balanced, daemon.cluster, nodes, daemon.node.ledger),
        }


async def preview_drain(call: Call, node: str) -> Answer:
    return {"ok": True, "previews": await preview.of_drain(call.daemon, node, await _nodes(call))}


async def _nodes(call: Call) -> Nodes:
    daemon = call.daemon
    if daemon.node.leader is None:
        raise NotPermitted(
            "no leader is known here, and only a leader knows which hosts could take a group",
            "see 'sundog status'; 'sundog simulate --config FILE' works without a cluster",
        )
    if daemon.node.ledger.format < formats.SECOND:
        raise NotPermitted(
            "not every host has shown yet that its version of Sundog knows of forecasts", upkeep.TOO_EARLY[1]
        )
    found = await daemon.request(QueryFitness())
    return Nodes(found["verdicts"], found["unfit"], held=upkeep.keeps(daemon.node.ledger, daemon.cluster.groups))


async def _present(call: Call) -> outage.Present:
    daemon = call.daemon
    holders = (await daemon.request(QueryQuorum()))["holders"]
    silent = (await daemon.request(QueryLinks()))["silent"]
    named = daemon.node.ledger.voters
    answering = {
        name
        for name, (age_s, life) in holders.items()
        if age_s <= daemon.cluster.timing.timeout_s and named.get(name) == life
    }
    if voters.ARBITER in named and daemon.pinger.state().get("reached"):
        answering.add(voters.ARBITER)
    ways = ((node, *way.partition("/")) for node, ways in silent.items() for way in ways)
    return outage.Present(
        daemon.node.leader,
        frozenset(named.keys() - answering),
        frozenset((node, peer, link) for node, peer, _, link in ways),
    )


HANDLERS = {"simulate": simulate, "balance": balance, "preview-drain": preview_drain}
