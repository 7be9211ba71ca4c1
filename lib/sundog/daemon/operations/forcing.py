"""`sundog quorum force`: ask every node that answers, decide by core/lead/forcing.py, and begin the new generation.

Only the last step changes anything: this node stores the forced ledger. The other survivors get it as heartbeats do.
"""

import base64
import math
import time
from typing import Optional, Sequence

from sundog.core.lead import forcing
from sundog.core.lead.forcing import Objection, Survivor
from sundog.core.ledger import events, upkeep
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, Ledger
from sundog.core.vote import voters
from sundog.daemon.loop import Daemon
from sundog.daemon.operations import Answer, Call
from sundog.errors import NotPermitted
from sundog.link import codec
from sundog.text import clean

_REPORT = {"op": "quorum-survivor"}
_LONGEST_NAME = 50  # characters of the operator's name in the ledger


async def survivor(call: Call) -> Answer:
    packed = codec.pack(call.daemon.node.survivor(call.daemon.loop.time()))
    return {"ok": True, "survivor": base64.b64encode(packed).decode()}


async def force(call: Call, dry_run: bool, lost: Optional[list[str]], by: str) -> Answer:
    daemon = call.daemon
    others = [] if daemon.node.leader is not None else await call.unless_gone(_other_survivors(daemon))
    # Nothing is awaited from here on, so this node's report still holds when the ledger is stored.
    survivors = [daemon.node.survivor(daemon.loop.time()), *others]
    objection = forcing.objection(daemon.cluster, survivors)
    if objection is not None and objection.cause == forcing.LISTENING:
        return {"ok": True, "wait_s": round(objection.seconds, 3), "changed": False}
    gone = forcing.lost_nodes(daemon.cluster, forcing.newest(survivors)[0], survivors)
    if not dry_run:
        call.asked(by, "quorum force" + (f" without {', '.join(gone)}" if gone and objection is None else ""))
    if objection is not None:
        raise _refusal(objection, gone)
    if lost is not None and sorted(lost) != list(gone):
        raise NotPermitted(
            f"the lost nodes are {_listed(gone)} now, and {_listed(lost)} were confirmed",
            "run 'sundog quorum force' again",
        )
    operator = clean(by, _LONGEST_NAME) or "a program"
    ledger = forcing.first_ledger(daemon.cluster, survivors, time.time_ns() // 1000, operator)
    plan = _plan(daemon, survivors, ledger, gone)
    if not dry_run:
        daemon.happen(events.QuorumForced(ledger))
        if daemon.node.ledger.generation != ledger.generation:
            raise NotPermitted(f"the coordinator of {daemon.name} is ending", "run the command again when it is back")
    return {"ok": True, "force": plan, "changed": not dry_run}


async def _other_survivors(daemon: Daemon) -> list[Survivor]:
    """Those that answer are asked twice: their first answers grow old while the lost nodes time out."""
    first = await daemon.peers.ask_all(_REPORT)
    present = [node for node, answer in first.items() if answer.get("older") or not answer.get("unreachable")]
    return [_unpacked(node, answer) for node, answer in (await daemon.peers.ask_all(_REPORT, present)).items()]


def _unpacked(node: str, answer: Answer) -> Survivor:
    """Raises NotPermitted if the node cannot take part."""
    if answer.get("unreachable") and not answer.get("older"):
        raise NotPermitted(f"{node} answered a moment ago, and now does not", "run the command again")
    try:
        report: Survivor = codec.unpack(Survivor, base64.b64decode(answer["survivor"]))
    except (KeyError, ValueError, codec.FrameError):
        raise NotPermitted(
            f"{node} answers, but cannot take part in a forced quorum: it has another version of "
            "Sundog, another key, or no openssl",
            f"give {node} the version and the key of this node, or switch it off",
        ) from None
    return report


def _refusal(objection: Objection, lost: Sequence[str]) -> NotPermitted:
    node = objection.node
    if objection.cause == forcing.HAS_QUORUM:
        return NotPermitted(
            f"the cluster has quorum: {node} is its leader",
            "nothing needs forcing; 'sundog fence confirm NODE' frees groups that wait for fencing, "
            "and 'sundog quorum remove NAME' takes out a lost vote disk",
        )
    if objection.cause == forcing.STILL_HEARD:
        return NotPermitted(
            f"{node} is not lost: {objection.seen_by} still hears it on link {objection.link}",
            f"repair the network to {node}, or switch it off and run the command again",
        )
    if objection.cause == forcing.HOLDS_LEASE:
        return NotPermitted(
            f"{node} still holds a lease, for {math.ceil(objection.seconds)} s",
            "run the command again when the lease has ended",
        )
    return NotPermitted(
        f"not every node was known to run a version of Sundog that knows forced quorums: on its "
        f"return, {_listed(lost, ' or ')} could start groups beside the survivors",
        "bring back enough votes for a majority, or begin a new cluster with a new key: "
        "docs/reference/quorum.md, 'Begin a new cluster'",
    )


def _listed(names: Sequence[str], separator: str = ", ") -> str:
    return separator.join(names) or "none"


def _plan(daemon: Daemon, survivors: Sequence[Survivor], ledger: Ledger, lost: Sequence[str]) -> Answer:
    """What the forced ledger means, for the operator."""
    old, source = forcing.newest(survivors)
    voted = {name for one in voters.in_force(old, voters.configured(daemon.cluster)) for name in one}
    answering = {name for one in survivors for name in (one.node, *one.answering)}
    return {
        "survivors": sorted(one.node for one in survivors),
        "lost_nodes": list(lost),
        "lost_holders": sorted(voted - answering - set(lost)),
        "voters": sorted(ledger.voters),
        "ledger": old.version,
        "ledger_of": source,
        "config_version": ledger.config_version,
        "config_replaced": ledger.config_digest != old.config_digest,
        "detached": sorted(node for node in old.detached if node in lost),
        "redundant_pools": sorted(
            thing.removeprefix("pool ") for entry in ledger.groups.values() for thing in entry.devices
        ),
        "wait_s": ledger.wait_s(daemon.cluster.timing),
        "groups": _groups(daemon, ledger, lost),
    }


def _groups(daemon: Daemon, ledger: Ledger, lost: Sequence[str]) -> dict[str, Answer]:
    """Where each group was, and what becomes of it."""
    groups = {}
    for name, group in daemon.cluster.groups.items():
        entry = ledger.groups.get(name, NEW)
        if entry.state != OFFLINE and entry.owner not in lost and not entry.force:
            outcome = "runs"
        elif entry.wanted != ONLINE:
            outcome = "offline"
        elif upkeep.held(ledger.upkeep, name) is not None:
            outcome = "suspended"
        elif all(node in lost or upkeep.drained(ledger.upkeep, node) for node in group.nodes):
            outcome = "no-node"
        else:
            outcome = "manual" if group.rules.start == "manual" else "starts"
        groups[name] = {"owner": None if entry.state == OFFLINE else entry.owner, "outcome": outcome}
    return groups


HANDLERS = {"quorum-force": force, "quorum-survivor": survivor}
