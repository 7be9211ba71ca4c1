"""When may a node end whose groups have stopped? Not while others that run groups need its vote.

The leader knows who answers, and passes votes on where those that serve would lose their majority
(core/lead/parting.py).

One of an earlier version knows nothing of that. Then passive holders are taken to be there, and several that end at
once go in turns, by name, so many at a time as the votes allow; who comes later sees that the others are silent.
"""

import asyncio
from typing import AbstractSet, Callable, NamedTuple, Optional, Sequence

from sundog.core.ledger.ledger import OFFLINE
from sundog.core.ledger.requests import QueryShutdown
from sundog.core.vote import voters
from sundog.daemon.coordinator import Coordinator
from sundog.daemon.leaving.handover import hand_over
from sundog.errors import NotPermitted

_SEEN_SILENT = 1.2  # of L: after that a node that has ended is known to be silent
_ANSWERS_WITHIN = 2  # L: after that without a leader nobody has a lease that could be lost


class Around(NamedTuple):
    """What a node knows when it has nothing left to stop. `owners` have groups; `sets`: who votes, with lives."""

    name: str
    nodes: AbstractSet[str]
    sets: Sequence[voters.Lives]
    silent: AbstractSet[str]
    owners: AbstractSet[str]

    @property
    def others(self) -> AbstractSet[str]:
        """Those that run groups yet, and are heard."""
        return self.owners - self.silent - {self.name}


def is_needed(here: Around) -> bool:
    """Would those with groups lose their majority without this node?"""
    return (
        bool(here.others)
        and any(here.name in one for one in here.sets)
        and not voters.possible(here.sets, {here.name, *here.silent})
    )


def turn(here: Around) -> int:
    """How many rounds of others go first; 0 where nobody with groups is left."""
    if not here.others:
        return 0
    spare = min((len(set(one) - here.silent) - voters.majority(one) for one in here.sets), default=0)
    voting = {node for one in here.sets for node in one}.intersection(here.nodes)
    leaving = sorted((voting - here.silent - here.others) | {here.name})
    return leaving.index(here.name) // max(1, spare)


async def vote_on(daemon: Coordinator) -> None:
    """Until nobody needs this node's vote; for half of protection.shutdown at most."""
    until = daemon.loop.time() + daemon.cluster.protection.shutdown_s / 2
    told = False
    while _around(daemon).owners and daemon.loop.time() < until:
        await hand_over(daemon)  # what it was given just then
        try:
            why = await _wait_for(daemon)
        except NotPermitted:
            await _vote_in_turn(daemon, until)
            return
        if not why:
            return
        if not told:
            told = True
            daemon.tell("VOTE-NEEDED", "warning", f"{daemon.name} goes on voting for now: {why}")
        await asyncio.sleep(daemon.cluster.timing.beat_s)


async def _wait_for(daemon: Coordinator) -> Optional[str]:
    """Why the leader wants this node to wait. Raises NotPermitted where that is of an earlier version."""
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
    """By what this node knows itself."""
    await _until(daemon, lambda: False, turn(_around(daemon)) * _SEEN_SILENT * daemon.cluster.timing.timeout_s)
    if is_needed(_around(daemon)):
        daemon.tell(
            "VOTE-NEEDED",
            "warning",
            f"{daemon.name} goes on voting: the nodes that have groups yet would "
            "lose their majority, and reset themselves",
        )
        await _until(daemon, lambda: not is_needed(_around(daemon)), until - daemon.loop.time())


def _around(daemon: Coordinator) -> Around:
    since = daemon.loop.time() - daemon.cluster.timing.timeout_s
    silent = {
        name
        for name in daemon.cluster.nodes
        if name != daemon.name and max(daemon.node.heard(name).values(), default=0.0) < since
    }
    owners = {entry.owner or "" for entry in daemon.node.ledger.groups.values() if entry.state != OFFLINE}
    return Around(daemon.name, set(daemon.cluster.nodes), daemon.node.voting.electorate(), silent, owners)


async def _until(daemon: Coordinator, claim: Callable[[], bool], within_s: float) -> None:
    """What the cluster knows changes with frames of others, which tell nobody: look several times a beat."""
    until = daemon.loop.time() + within_s
    while not claim() and daemon.loop.time() < until:
        await asyncio.sleep(daemon.cluster.timing.beat_s / 4)
