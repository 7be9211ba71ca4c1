"""Keeps a coordinator running after its groups have stopped, for as long as nodes with groups need its vote.

The leader knows which voters are reachable. It reassigns votes if the nodes that run groups would lose quorum
(core/lead/parting.py).

A leader of an earlier version cannot do that. The node then decides by itself, and assumes that the quorum devices are
reachable. Nodes that shut down together leave in rounds, ordered by name, with as many in a round as the votes allow. A
node of a later round sees that the earlier ones are silent.
"""

import asyncio
from typing import AbstractSet, Callable, NamedTuple, Optional, Sequence

from sundog.core.ledger.ledger import OFFLINE
from sundog.core.ledger.requests import QueryShutdown
from sundog.core.vote import voters
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.leaving.handover import hand_over
from sundog.errors import NotPermitted

_SEEN_SILENT = 1.2  # times timing.timeout: after that, a node that has exited is known to be silent
_ANSWERS_WITHIN = 2  # times timing.timeout: after that long without a leader, no node has a lease to lose


class Around(NamedTuple):
    """A node's view of the cluster once it has nothing left to stop.

    `owners` are the nodes that have groups, and `sets` are the voter sets with their store IDs.
    """

    name: str
    nodes: AbstractSet[str]
    sets: Sequence[voters.VoterSet]
    silent: AbstractSet[str]
    owners: AbstractSet[str]

    @property
    def others(self) -> AbstractSet[str]:
        """The other nodes that still run groups and are not silent."""
        return self.owners - self.silent - {self.name}


def is_needed(view: Around) -> bool:
    """Return whether the nodes with groups would lose quorum without this node."""
    return (
        bool(view.others)
        and any(view.name in voter_set for voter_set in view.sets)
        and not voters.can_reach_quorum(view.sets, {view.name, *view.silent})
    )


def turn(view: Around) -> int:
    """Return how many rounds of other nodes leave before this one; 0 if no other node has groups."""
    if not view.others:
        return 0
    spare = min((len(set(voter_set) - view.silent) - voters.majority(voter_set) for voter_set in view.sets), default=0)
    voting = {node for voter_set in view.sets for node in voter_set}.intersection(view.nodes)
    leaving = sorted((voting - view.silent - view.others) | {view.name})
    return leaving.index(view.name) // max(1, spare)


async def vote_on(daemon: Coordinator) -> None:
    """Return when no node needs this node's vote, or at the latest after half of `protection.shutdown`."""
    until = daemon.loop.time() + daemon.cluster.protection.shutdown_s / 2
    logged = False
    while _around(daemon).owners and daemon.loop.time() < until:
        await hand_over(daemon)  # a group may just have been assigned to this node
        try:
            reason = await _wait_for(daemon)
        except NotPermitted:
            await _vote_in_turn(daemon, until)
            return
        if not reason:
            return
        if not logged:
            logged = True
            daemon.tell("VOTE-NEEDED", "warning", f"{daemon.name} delays its shutdown to keep voting: {reason}")
        await asyncio.sleep(daemon.cluster.timing.beat_s)


async def _wait_for(daemon: Coordinator) -> Optional[str]:
    """Return why the leader wants this node to wait, if it does.

    Raises NotPermitted if the leader has an earlier version.
    """
    while True:
        try:
            answer = await asyncio.wait_for(
                daemon.request(QueryShutdown(daemon.name)), _ANSWERS_WITHIN * daemon.cluster.timing.timeout_s
            )
            return str(answer["text"])
        except asyncio.TimeoutError:
            if daemon.node.leader is None:
                return None


async def _vote_in_turn(daemon: Coordinator, until: float) -> None:
    """Wait for this node's round, and then until its own view shows that its vote is not needed."""
    await _until(daemon, lambda: False, turn(_around(daemon)) * _SEEN_SILENT * daemon.cluster.timing.timeout_s)
    if is_needed(_around(daemon)):
        daemon.tell(
            "VOTE-NEEDED",
            "warning",
            f"{daemon.name} delays its shutdown to keep voting: the nodes that still have groups would lose quorum and "
            "reset themselves",
        )
        await _until(daemon, lambda: not is_needed(_around(daemon)), until - daemon.loop.time())


def _around(daemon: Coordinator) -> Around:
    since = daemon.loop.time() - daemon.cluster.timing.timeout_s
    silent = {
        name
        for name in daemon.cluster.nodes
        if name != daemon.name and max(daemon.node.last_heard_by_link(name).values(), default=0.0) < since
    }
    owners = {entry.owner or "" for entry in daemon.node.ledger.groups.values() if entry.state != OFFLINE}
    return Around(daemon.name, set(daemon.cluster.nodes), daemon.node.voting.electorate(), silent, owners)


async def _until(daemon: Coordinator, condition: Callable[[], bool], timeout_s: float) -> None:
    """Poll `condition` several times per heartbeat interval. Incoming frames change it without any notification."""
    until = daemon.loop.time() + timeout_s
    while not condition() and daemon.loop.time() < until:
        await asyncio.sleep(daemon.cluster.timing.beat_s / 4)
