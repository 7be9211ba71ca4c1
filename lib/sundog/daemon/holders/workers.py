"""The passive holders that this node writes to, each with its worker."""

import asyncio
from dataclasses import replace
from typing import Callable, Collection

from sundog.config.model import Cluster, PassiveHolder, Timing, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger.effects import WriteDisk
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.holders.aliases import Aliases
from sundog.daemon.holders.known import Racks
from sundog.daemon.holders.worker import Answer, HolderWorker, Tell
from sundog.link.holder import Passive
from sundog.link.partition.disk import SlotDisk
from sundog.link.witness import Witness

Make = Callable[[PassiveHolder], HolderWorker]


def within_s(cluster: Cluster) -> float:
    """How long an exchange over the network may take: beyond it another try, or another server, is worth more."""
    return cluster.timing.timeout_s / 2


def passive(holder: PassiveHolder, cluster: Cluster, name: str, key: bytes, anew: bool) -> Passive:
    """This node's access to `holder`. `anew`: it may be set up empty.

    Raises ConfigProblem when something for it is not installed here.
    """
    if isinstance(holder, WitnessHolder):
        return Witness(holder.address, holder.port, cluster.name, name, key, within_s(cluster), holder.name)
    if isinstance(holder, ZooKeeperHolder):
        from sundog.link.zookeeper import ZooKeeper

        return ZooKeeper(holder, cluster.name, key, within_s(cluster), anew)
    return SlotDisk(holder.on(name), cluster.name, tuple(sorted(cluster.nodes)), name, key)


def _may_be_new(holder: str, ledger: Ledger) -> bool:
    """Is nothing lost if the holder begins empty? There is no ledger yet, or quorum was forced without it."""
    return ledger.version == 0 or (ledger.forced is not None and holder not in {*ledger.voters, *ledger.next_voters})


def maker(
    loop: asyncio.AbstractEventLoop,
    cluster: Cluster,
    name: str,
    key: bytes,
    ledger: Callable[[], Ledger],
    aliases: Aliases,
    answer: Answer,
    tell: Tell,
    timing: Callable[[], Timing],
) -> Make:
    """What makes a holder's worker; a disk that hangs is given all of the timeout. Raises ConfigProblem."""

    def make(holder: PassiveHolder) -> HolderWorker:
        made = passive(holder, replace(cluster, timing=timing()), name, key, _may_be_new(holder.name, ledger()))
        return HolderWorker(loop, name, holder.name, holder.kind, made, timing().timeout_s, aliases, answer, tell)

    for holder in cluster.holders.values():
        if isinstance(holder, ZooKeeperHolder):
            passive(holder, cluster, name, key, False).close()  # what it needs is missed now, not at failover
    return make


class Holders:
    """The workers of all passive holders that this node writes to, each begun when it is needed first."""

    def __init__(self, racks: Racks, make: Make) -> None:
        self.racks = racks
        self._make = make
        self._workers: dict[str, tuple[PassiveHolder, HolderWorker]] = {}
        self._ending: list[tuple[PassiveHolder, HolderWorker]] = []  # closed, and perhaps about something yet
        self._needed: Collection[str] = ()

    def write(self, order: WriteDisk) -> None:
        holder = self.racks.known[order.holder]
        known = self._workers.get(order.holder)
        if known is None or known[0] != holder:
            self._end(order.holder)
            if self._in_use(order.holder, holder):
                return  # another write may land yet, over a newer one
            known = self._workers[order.holder] = (holder, self._make(holder))
        known[1].write(order)

    def configured(self, cluster: Cluster) -> None:
        """Another configuration is in force: its holders are known from now on."""
        self.racks.follow(cluster, self._needed)

    def keep(self, needed: Collection[str]) -> None:
        """End the workers of holders that neither the configuration nor the ledger names any more."""
        if needed is not self._needed:
            self._needed = needed
            for name in set(self._workers) - set(needed):
                self._end(name)

    def _in_use(self, name: str, holder: PassiveHolder) -> bool:
        """Is a worker of that name, or of another name for the same place, still there?"""
        others = [*self._ending, *self._workers.values()]
        return any(
            not worker.ended and (one.name == name or replace(one, name=name) == holder) for one, worker in others
        )

    def _end(self, name: str) -> None:
        known = self._workers.pop(name, None)
        if known is not None:
            known[1].close()
            self._ending = [one for one in self._ending if not one[1].ended] + [known]

    def close(self) -> None:
        """End all workers; a later write makes a new one, with the timing that is in force then."""
        for name in list(self._workers):
            self._end(name)
