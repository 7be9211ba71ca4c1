"""The answers of `sundog simulate` and `sundog balance`, as plain values for JSON. Pure."""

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
    outage.NO_QUORUM: "no majority of the votes is left",
}


def simulated(cluster: Cluster, nodes: Nodes, ledger: Ledger, present: outage.Present, failing: Iterable[str]) -> Plain:
    """What becomes of nodes and groups when all of `failing` fail at once. Raises ConfigProblem."""
    kinds = outage.kinds(cluster, failing)
    found = outage.outage(cluster, ledger, present, kinds)
    lost = {node: _LOST[state] for node, state in found.states.items() if state != outage.UP}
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
    holds = found.votes >= found.needed
    groups = {
        name: _fate(ledger.groups.get(name, NEW), entry, reasons.get(name, "") if holds else _LOST[outage.NO_QUORUM])
        for name, entry in after.groups.items()
    }
    for name, fate in groups.items():
        address = cut.get(fate["to"], {}).get(name)
        if address is not None:
            fate.update(
                outcome="homeless", to=None, why=f"{address.why}; it stays on {fate['to']}, where no client reaches it"
            )
    return {
        "failed": [{"name": name, "kind": kind} for name, kind in kinds.items()],
        "quorum": {"holds": holds, "votes": found.votes, "needed": found.needed, "of": found.of},
        "nodes": {name: {"state": found.states[name], **load} for name, load in loads(cluster, after).items()},
        "groups": groups,
        "homeless": [name for name, one in groups.items() if one["outcome"] == "homeless"],
        "notes": [*found.notes, *_assumed(cluster, kinds, freed.values())] if holds else [],
    }


def _host(entry: GroupEntry) -> Optional[str]:
    return None if entry.state == OFFLINE else entry.owner


def _fate(before: GroupEntry, after: GroupEntry, reason: str) -> Plain:
    was = _host(before)
    now = _host(after)
    if now is None:
        outcome, reason = ("homeless", reason) if after.wanted == ONLINE else ("offline", after.why)
    else:
        outcome = "stays" if now == was else "moves" if was else "starts"
    return {"outcome": outcome, "from": was, "to": now, "why": reason}


def _assumed(cluster: Cluster, kinds: dict[str, str], freed: Iterable[GroupEntry]) -> list[str]:
    """What the configuration cannot tell."""
    notes = []
    fenced = sorted({entry.owner for entry in freed if entry.owner and entry.owner in cluster.fence})
    if fenced and cluster.recovery.fencing == "required":
        notes.append(f"groups leave {', '.join(fenced)} only after a fence device has confirmed it")
    if any(name.rpartition(":")[2] in cluster.links for name in kinds):
        remote = [name for name, holder in cluster.holders.items() if not isinstance(holder, DiskHolder)]
        notes += [
            f"{name} is taken to be reachable; fail it too if it is behind that link"
            for name in remote
            if name not in kinds
        ]
    return notes


def loads(cluster: Cluster, ledger: Ledger) -> dict[str, Plain]:
    load = Load(cluster).follow(ledger.groups)
    return {
        node: {"groups": sorted(load.on[node]), "used": load.used[node], "capacity": dict(load.capacity[node])}
        for node in cluster.nodes
    }


def balanced(cluster: Cluster, nodes: Nodes, ledger: Ledger) -> Plain:
    planned, after = balance.plan(cluster, nodes, ledger)
    return {
        "moves": [
            {"group": one.group, "with": list(one.partners), "from": one.source, "to": one.target, "why": one.why}
            for one in planned
        ],
        "before": loads(cluster, ledger),
        "after": loads(cluster, after),
    }
