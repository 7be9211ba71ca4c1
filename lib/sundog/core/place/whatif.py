"""Computes the results of `sundog simulate` and `sundog balance`, as plain values for JSON."""

from dataclasses import replace
from typing import Iterable, Optional

from sundog.config.model import Cluster, DiskHolder
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import moves
from sundog.core.group.load import Load
from sundog.core.group.objections import Nodes
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.place import balance, forecast, outage, stranded
from sundog.json_types import Plain

_LOST = {
    outage.FAILED: "it has failed",
    outage.DOWN: "it is not in the cluster now",
    outage.CUT_OFF: "it is cut off from the leader",
    outage.NO_QUORUM: "no quorum",
}


def simulated(cluster: Cluster, nodes: Nodes, ledger: Ledger, present: outage.Present, failing: Iterable[str]) -> Plain:
    """Forecast the state of nodes and groups if everything in `failing` fails at once.

    Raise ConfigProblem for an unknown name.
    """
    kinds = outage.kinds(cluster, failing)
    result = outage.outage(cluster, ledger, present, kinds)
    lost = {node: _LOST[state] for node, state in result.states.items() if state != outage.UP}
    freed = {
        name: moves.free(entry, Cause(codes.OTHER, detail=f"{entry.owner} is lost"))
        for name, entry in ledger.groups.items()
        if _host(entry) in lost
    }
    cut = stranded.addresses(cluster, kinds)
    nodes = replace(nodes, down={**nodes.down, **lost}, unfit=stranded.unfit(nodes, cut))
    leaving = stranded.leaving(cluster, nodes, ledger.with_groups(freed), cut)
    after, reasons = forecast.played(cluster, nodes, ledger.with_groups({**freed, **leaving}))
    reasons.update((name, f"{entry.why}; {reasons.get(name, '')}") for name, entry in leaving.items())
    has_quorum = result.votes >= result.needed
    groups = {
        name: _fate(
            ledger.groups.get(name, NEW), entry, reasons.get(name, "") if has_quorum else _LOST[outage.NO_QUORUM]
        )
        for name, entry in after.groups.items()
    }
    for name, outcome in groups.items():
        address = cut.get(outcome["to"], {}).get(name)
        if address is not None:
            outcome.update(
                outcome="homeless",
                to=None,
                why=f"{address.why}; it stays on {outcome['to']}, where no client reaches it",
            )
    return {
        "failed": [{"name": name, "kind": kind} for name, kind in kinds.items()],
        "quorum": {"holds": has_quorum, "votes": result.votes, "needed": result.needed, "of": result.of},
        "nodes": {name: {"state": result.states[name], **load} for name, load in loads(cluster, after).items()},
        "groups": groups,
        "homeless": [name for name, group in groups.items() if group["outcome"] == "homeless"],
        "notes": [*result.notes, *_assumed(cluster, kinds, freed.values())] if has_quorum else [],
    }


def _host(entry: GroupEntry) -> Optional[str]:
    return None if entry.state == OFFLINE else entry.owner


def _fate(before: GroupEntry, after: GroupEntry, reason: str) -> Plain:
    source = _host(before)
    target = _host(after)
    if target is None:
        outcome, reason = ("homeless", reason) if after.wanted == ONLINE else ("offline", after.why)
    elif target == source:
        outcome = "stays"
    else:
        outcome = "moves" if source else "starts"
    return {"outcome": outcome, "from": source, "to": target, "why": reason}


def _assumed(cluster: Cluster, kinds: dict[str, str], freed: Iterable[GroupEntry]) -> list[str]:
    """Return notes on the assumptions that the configuration cannot confirm."""
    notes = []
    fenced = sorted({entry.owner for entry in freed if entry.owner and entry.owner in cluster.fence})
    if fenced and cluster.recovery.fencing == "required":
        notes.append(f"groups leave {', '.join(fenced)} only after a fence device has confirmed the fencing")
    if any(name.rpartition(":")[2] in cluster.links for name in kinds):
        remote = [name for name, device in cluster.holders.items() if not isinstance(device, DiskHolder)]
        notes += [
            f"{name} is assumed to be reachable; fail it too if it is behind that link"
            for name in remote
            if name not in kinds
        ]
    return notes


def loads(cluster: Cluster, ledger: Ledger) -> dict[str, Plain]:
    """Return the groups, usage and capacity of each node."""
    load = Load(cluster).follow(ledger.groups)
    return {
        node: {"groups": sorted(load.on[node]), "used": load.used[node], "capacity": dict(load.capacity[node])}
        for node in cluster.nodes
    }


def balanced(cluster: Cluster, nodes: Nodes, ledger: Ledger) -> Plain:
    """Return the planned moves, and the load of each node before and after them."""
    planned, after = balance.plan(cluster, nodes, ledger)
    return {
        "moves": [
            {"group": move.group, "with": list(move.partners), "from": move.source, "to": move.target, "why": move.why}
            for move in planned
        ],
        "before": loads(cluster, ledger),
        "after": loads(cluster, after),
    }
