"""Keeps a coordinator running after its groups have stopped, for as long as nodes with groups need its vote.

The leader knows which voters are reachable. It reassigns votes if the nodes that run groups would lose quorum
(core/lead/vote_handover.py).

A leader of an earlier version cannot do that. The node then decides by itself, and assumes that the quorum devices are
reachable. Nodes that shut down together leave in rounds, ordered by name, with as many in a round as the votes allow. A
node of a later round sees that the earlier ones are silent.
"""

import asyncio
from collections.abc import Callable, Sequence
from collections.abc import Set as AbstractSet
from typing import NamedTuple

from sundog import polling
from sundog.config import start_stop_timeouts
from sundog.core.lead.vote_handover import TOGETHER_S, pending_distant_rounds, pending_final_rounds
from sundog.core.ledger.ledger import OFFLINE
from sundog.core.messages.requests import QueryShutdown
from sundog.core.vote import voters
from sundog.daemon.handover.move_groups_at_shutdown import HandoverContext, hand_over_groups
from sundog.errors import NotPermitted
from sundog.messages import msg

_ROUND_TIMEOUTS = 1.2  # times timing.timeout: after that, a node that has exited is known to be silent
_REPLY_TIMEOUTS = 2  # times timing.timeout: after that long without a leader, no node has a lease to lose


class ShutdownView(NamedTuple):
    """A node's view of the cluster once it has nothing left to stop.

    `owners` are the nodes that have groups, and `sets` are the voter sets with their store IDs.
    """

    name: str
    nodes: AbstractSet[str]
    sets: Sequence[voters.VoterSet]
    silent: AbstractSet[str]
    owners: AbstractSet[str]

    @property
    def other_owners(self) -> AbstractSet[str]:
        """The other nodes that still run groups and are not silent."""
        return self.owners - self.silent - {self.name}


def is_vote_needed(view: ShutdownView) -> bool:
    """Return whether the nodes with groups would lose quorum without this node."""
    return (
        bool(view.other_owners)
        and any(view.name in voter_set for voter_set in view.sets)
        and not voters.can_reach_quorum(view.sets, {view.name, *view.silent})
    )


def shutdown_round(view: ShutdownView) -> int:
    """Return how many rounds of other nodes leave before this one; 0 if no other node has groups."""
    if not view.other_owners:
        return 0
    spare = min((len(set(voter_set) - view.silent) - voters.majority(voter_set) for voter_set in view.sets), default=0)
    voting = {node for voter_set in view.sets for node in voter_set}.intersection(view.nodes)
    leaving = sorted((voting - view.silent - view.other_owners) | {view.name})
    return leaving.index(view.name) // max(1, spare)


async def keep_voting_while_needed(daemon: HandoverContext) -> None:
    """Return when no node needs this node's vote or its part in a final round, or at the latest after
    `protection.shutdown`.
    """
    until = daemon.loop.time() + start_stop_timeouts.shutdown_s(daemon.cluster)
    logged = False
    await _poll_until(daemon, lambda: not _shutdown_view(daemon).other_owners, TOGETHER_S)  # they may shut down too
    while (
        _shutdown_view(daemon).owners
        or daemon.node.ledger.long_leases
        or pending_final_rounds(daemon.name, daemon.node.ledger)
        or pending_distant_rounds(daemon.name, daemon.cluster.groups, daemon.node.ledger)
    ) and daemon.loop.time() < until:
        # A detached coordinator stops no group any more, so a handover would wait forever.
        if not daemon.node.ledger.is_detached(daemon.name, daemon.boot.boot_id):
            await hand_over_groups(daemon)  # a group may just have been assigned to this node
        try:
            reason = await _query_leader(daemon)
        except NotPermitted:
            await _wait_by_local_view(daemon, until)
            return
        if not reason:
            return
        if not logged:
            logged = True
            daemon.log(
                "VOTE-NEEDED",
                "warning",
                msg("{node} delays its shutdown to keep voting: {reason}", node=daemon.name, reason=reason),
            )
        await asyncio.sleep(daemon.cluster.timing.beat_s)


async def _query_leader(daemon: HandoverContext) -> str | None:
    """Return why the leader wants this node to wait, if it does.

    Raises NotPermitted if the leader has an earlier version.
    """
    while True:
        try:
            answer = await asyncio.wait_for(
                daemon.request(QueryShutdown(daemon.name)), _REPLY_TIMEOUTS * daemon.cluster.timing.timeout_s
            )
            return str(answer["text"])
        except TimeoutError:
            if daemon.node.leader is None:
                return None


async def _wait_by_local_view(daemon: HandoverContext, until: float) -> None:
    """Wait for this node's round, and then until its own view shows that its vote is not needed."""
    await _poll_until(
        daemon,
        lambda: False,
        shutdown_round(_shutdown_view(daemon)) * _ROUND_TIMEOUTS * daemon.cluster.timing.timeout_s,
    )
    if is_vote_needed(_shutdown_view(daemon)):
        daemon.log(
            "VOTE-NEEDED",
            "warning",
            msg(
                "{node} delays its shutdown to keep voting: the nodes that still have groups would lose "
                "quorum and reset themselves",
                node=daemon.name,
            ),
        )
        await _poll_until(daemon, lambda: not is_vote_needed(_shutdown_view(daemon)), until - daemon.loop.time())


def _shutdown_view(daemon: HandoverContext) -> ShutdownView:
    since = daemon.loop.time() - daemon.cluster.timing.timeout_s
    silent = {
        name
        for name in daemon.cluster.nodes
        if name != daemon.name and max(daemon.node.last_heard_by_link(name).values(), default=0.0) < since
    }
    owners = {entry.owner or "" for entry in daemon.node.ledger.groups.values() if entry.state != OFFLINE}
    return ShutdownView(daemon.name, set(daemon.cluster.nodes), daemon.node.voting.electorate(), silent, owners)


async def _poll_until(daemon: HandoverContext, condition: Callable[[], bool], timeout_s: float) -> None:
    """Poll `condition` several times per heartbeat interval. Incoming frames change it without any notification."""
    await polling.wait_until_async(condition, timeout_s, daemon.cluster.timing.beat_s / 4)
