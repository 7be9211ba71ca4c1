"""Operations behind `sundog quorum force`.

The coordinator queries every node that responds, decides with core/lead/forced_quorum.py, and begins a new generation.
Only the last step changes anything: this node stores the forced ledger. The other survivors receive it with the
heartbeats.

Two operators may force quorum on different nodes at once, because both commands wait for the end of the same silence.
That would begin two generations, and such a takeover cannot be abandoned. So a node's report says whether it is forcing
quorum, from before its second query of the others until it has stored the ledger. Of two such nodes, at least one sees
the other, and the first by name goes on.
"""

import asyncio
import base64
import math
from collections.abc import Sequence

from sundog import runtime
from sundog._cautions import stopping_groups
from sundog.core.lead import forced_quorum
from sundog.core.lead.forced_quorum import ForceRefusal, Survivor
from sundog.core.ledger import maintenance
from sundog.core.ledger._features import is_obsolete
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, Ledger
from sundog.core.messages import events
from sundog.core.placement import manual_standbys
from sundog.core.vote import voters
from sundog.daemon._history.takeover_record import record_takeover
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.quorum._second_quorum import find_second_quorum
from sundog.daemon.request_labels import describe_request
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.net import codec
from sundog.text import clean

_REPORT_REQUEST = {"op": "quorum-survivor"}
_MAX_NAME_LENGTH = 50  # characters of the operator's name in the ledger
_RIVAL_POLL_S = 0.1
_GIVE_WAY_S = 1.0


async def report_survivor(call: ClientCall) -> Answer:
    packed = codec.pack(call.daemon.node.build_survivor_report(call.daemon.loop.time()))
    return {"ok": True, "survivor": base64.b64encode(packed).decode(), "forcing": call.daemon.running_forces > 0}


async def force_quorum(call: ClientCall, dry_run: bool, lost: list[str] | None, by: str) -> Answer:
    daemon = call.daemon
    if daemon.node.leader is not None:
        return _decide(call, [], dry_run, lost, by)
    # This takes seconds. If it counted as forcing, nodes that give way could keep the first one waiting by turns.
    present = await call.await_while_connected(_find_present(daemon))
    daemon.running_forces += not dry_run
    try:
        others = await call.await_while_connected(_query_survivors(daemon, present))
        if others is None:
            return {"ok": True, "wait_s": _GIVE_WAY_S, "changed": False}
        return _decide(call, others, dry_run, lost, by)
    finally:
        daemon.running_forces -= not dry_run


def _decide(call: ClientCall, others: list[Survivor], dry_run: bool, lost: list[str] | None, by: str) -> Answer:
    """Nothing is awaited here, so this node's report still holds when the ledger is stored."""
    daemon = call.daemon
    survivors = [daemon.node.build_survivor_report(daemon.loop.time()), *others]
    objection = forced_quorum.check_force(daemon.cluster, survivors)
    if objection is not None and objection.cause == forced_quorum.LISTENING:
        return {"ok": True, "wait_s": round(objection.seconds, 3), "changed": False}
    lost_now = forced_quorum.lost_nodes(daemon.cluster, forced_quorum.newest_ledger(survivors)[0], survivors)
    if not dry_run:
        call.log_request(
            by,
            msg("quorum force without {nodes}", nodes=", ".join(lost_now))
            if lost_now and objection is None
            else describe_request("quorum force"),
        )
    if objection is not None:
        raise _refusal_error(objection, lost_now)
    if lost is not None and sorted(lost) != list(lost_now):
        raise NotPermitted(
            msg(
                "the nodes that are down are now {nodes}, but you confirmed {confirmed}",
                nodes=_join_names(lost_now),
                confirmed=_join_names(lost),
            ),
            msg("run 'sundog quorum force' again"),
        )
    operator = clean(by, _MAX_NAME_LENGTH) or msg("a program")
    ledger = forced_quorum.build_first_ledger(
        daemon.cluster, survivors, int(runtime.current().time() * 1_000_000), operator
    )
    plan = _describe_plan(daemon, survivors, ledger, lost_now)
    if not dry_run:
        daemon.submit(events.QuorumForced(ledger))
        if daemon.node.ledger.generation != ledger.generation:
            raise NotPermitted(
                msg("the coordinator of {node} is shutting down", node=daemon.name),
                msg("run the command again when it is back"),
            )
        record_takeover(
            daemon, daemon.history_recorder, daemon.cluster.nodes[daemon.name].site, plan["survivors"], operator
        )
    return {"ok": True, "force": plan, "changed": not dry_run}


async def _find_present(daemon: Daemon) -> list[str]:
    first = await daemon.peers.ask_all(_REPORT_REQUEST)
    return [node for node, reply in first.items() if not reply.get("unreachable")]


async def _query_survivors(daemon: Daemon, present: list[str]) -> list[Survivor] | None:
    """Return the reports of these nodes, or None if one of them is to force quorum instead.

    This is their second query, because the first reports become outdated while the queries to the lost nodes time out.
    """
    while True:
        replies = await daemon.peers.ask_all(_REPORT_REQUEST, present)
        rivals = [node for node, reply in replies.items() if reply.get("forcing")]
        if not rivals:
            return [_unpack_report(node, reply) for node, reply in replies.items()]
        if min(rivals) < daemon.name:
            return None
        await asyncio.sleep(_RIVAL_POLL_S)  # the rival gives way, or had finished its query before this one began


def _unpack_report(node: str, reply: Answer) -> Survivor:
    """Decode a node's report. Raises NotPermitted if the node cannot take part."""
    if reply.get("unreachable"):
        raise NotPermitted(
            msg("{node} responded a moment ago, but no longer does", node=node), msg("run the command again")
        )
    try:
        report: Survivor = codec.unpack(Survivor, base64.b64decode(reply["survivor"]))
    except (KeyError, ValueError, codec.FrameError):
        raise NotPermitted(
            msg(
                "{node} responds, but cannot take part in a forced quorum: it has a different Sundog version "
                "or cluster key, or no openssl",
                node=node,
            ),
            stopping_groups(msg("give {node} the same version and key as this node, or power it off", node=node)),
        ) from None
    return report


def _refusal_error(objection: ForceRefusal, lost: Sequence[str]) -> NotPermitted:
    node = objection.node
    if objection.cause == forced_quorum.HAS_QUORUM:
        return NotPermitted(
            msg("the cluster has quorum: {node} is its leader", node=node),
            msg(
                "there is no need to force quorum; 'sundog fence confirm NODE' releases groups that wait for "
                "fencing, and 'sundog quorum remove NAME' removes a lost quorum disk"
            ),
        )
    if objection.cause == forced_quorum.STILL_HEARD:
        return NotPermitted(
            msg(
                "{node} is not lost: {seen_by} still receives its heartbeats on link {link}",
                node=node,
                seen_by=objection.seen_by,
                link=objection.link,
            ),
            stopping_groups(msg("repair the network to {node}, or power it off and run the command again", node=node)),
        )
    if objection.cause == forced_quorum.HOLDS_LEASE:
        return NotPermitted(
            msg("{node} still holds a lease, for {seconds} s", node=node, seconds=math.ceil(objection.seconds)),
            msg("run the command again when the lease has ended"),
        )
    return NotPermitted(
        msg(
            "not every node is known to run a Sundog version that supports forced quorum: {nodes} could "
            "return and start groups that also run on the survivors",
            nodes=_join_names(lost, msg(" or ")),
        ),
        msg(
            "bring back enough votes for a majority, or begin a new cluster with a new key: "
            "docs/upgrade-older.md, 'Begin a new cluster'"
        ),
    )


def _join_names(names: Sequence[str], separator: str = ", ") -> str:
    return separator.join(names) or "none"


def _describe_plan(daemon: Daemon, survivors: Sequence[Survivor], ledger: Ledger, lost: Sequence[str]) -> Answer:
    """Describe the consequences of the forced ledger for the operator."""
    old, source = forced_quorum.newest_ledger(survivors)
    voted = {name for item in voters.active_sets(old, voters.configured_set(daemon.cluster)) for name in item}
    answering = {name for item in survivors for name in (item.node, *item.answering)}
    return {
        "survivors": sorted(item.node for item in survivors),
        "lost_nodes": list(lost),
        "lost_holders": sorted(voted - answering - set(lost)),
        "voters": sorted(ledger.voters),
        "ledger": old.version,
        "ledger_of": source,
        "config_version": ledger.config_version,
        "config_replaced": ledger.config_digest != old.config_digest,
        "detached": sorted(node for node in old.detached if node in lost),
        "redundant_pools": sorted(
            identity_key.removeprefix("pool ") for entry in ledger.groups.values() for identity_key in entry.devices
        ),
        "wait_s": ledger.wait_s(daemon.cluster.timing),
        "groups": _group_outcomes(daemon, ledger, lost),
        "lost_sites_wait": _is_return_guarded(daemon, old, lost),
        "second_quorum": find_second_quorum(daemon.cluster, old, survivors, lost),
    }


def _is_return_guarded(daemon: Daemon, old: Ledger, lost: Sequence[str]) -> bool:
    """Return whether the lost nodes, if they boot alone, will wait for the survivors' sites (rule 24)."""
    cluster = daemon.cluster
    if not lost or is_obsolete(old.format) or cluster.silent_site != "wait":
        return False
    at_lost_sites = {node for nodes in cluster.sites.values() if set(nodes) <= set(lost) for node in nodes}
    survivors = cluster.nodes.keys() - set(lost)
    return at_lost_sites == set(lost) and all(node in old.members and node not in old.written_off for node in survivors)


def _group_outcomes(daemon: Daemon, ledger: Ledger, lost: Sequence[str]) -> dict[str, Answer]:
    """Return the previous owner of each group, and what happens to the group."""
    groups = {}
    for name, group in daemon.cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        if entry.state != OFFLINE and entry.owner not in lost and not entry.force:
            outcome = "runs"
        elif entry.wanted != ONLINE:
            outcome = "offline"
        elif maintenance.find_failover_block(ledger.maintenance, name) is not None:
            outcome = "suspended"
        elif all(node in lost or maintenance.find_drain(ledger.maintenance, node) for node in group.nodes):
            outcome = "no-node"
        elif all(node in lost for node in manual_standbys.automatic_nodes(group, entry)):
            outcome = "needs-request"
        elif group.replica is not None and any(node in lost for node in group.nodes):
            outcome = "needs-consent"  # a lost node may have the newest copy
        else:
            outcome = "manual" if group.rules.start == "manual" else "starts"
        groups[name] = {"owner": None if entry.state == OFFLINE else entry.owner, "outcome": outcome}
    down = [name for name, row in groups.items() if row["outcome"] not in ("runs", "starts", "manual")]
    while down:
        required = down.pop()
        for name, group in daemon.cluster.groups.items():
            if required in group.rules.after and groups[name]["outcome"] == "starts":
                groups[name]["outcome"] = "waits"
                down.append(name)
    return groups


HANDLERS = {"quorum-force": force_quorum, "quorum-survivor": report_survivor}
