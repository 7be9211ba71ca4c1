"""What the leader plans from, and what a plan is made of."""

from dataclasses import dataclass, field
from typing import Mapping, Optional

from sundog.config.model import Cluster
from sundog.core.group.load import Load
from sundog.core.lead import fork as double
from sundog.core.lead.holdups import Holdups
from sundog.core.lead.proofs import Key, Proofs
from sundog.core.lead.stopwatch import Stopwatch
from sundog.core.ledger import formats
from sundog.core.ledger.effects import Effect, Fence
from sundog.core.ledger.frames import Told
from sundog.core.ledger.ledger import NEW, GroupEntry, Ledger
from sundog.core.member import takeover
from sundog.core.member.membership import NEVER, Membership
from sundog.core.place.manual import ColdStart


@dataclass(frozen=True)
class Departure:
    """A node that is being removed from the cluster (departure.py)."""

    config_version: int
    asked_at: float
    groups: tuple[str, ...]  # those that it has had since the removal began
    empty: bool = False  # all of them run elsewhere, so its vote is taken
    blocked_at: Optional[float] = None  # since when something prevents the removal


@dataclass(frozen=True)
class View:
    """What the leader sees. `led_at`: no other leader has granted a lease by a later acknowledgement."""

    now: float
    me: str
    cluster: Cluster
    peers: Membership
    elected_at: float
    led_at: float
    proofs: Proofs = field(default_factory=Proofs)
    fork: double.View = double.NO_FORK
    leaving: Mapping[str, float] = field(default_factory=dict)  # nodes that are about to end: since when
    holdups: Holdups = field(default_factory=Holdups)
    tours: Holdups = field(default_factory=Holdups)  # of groups that have moved since they were ill
    retries: Holdups = field(default_factory=Holdups)  # of groups that have failed on all their nodes
    #: Groups that an operator has put where they are: the epoch, and when this leader first saw it.
    chosen: dict[str, tuple[int, float]] = field(default_factory=dict)
    configured_s: float = 0.0  # timing.timeout of the configuration; `cluster` has the one in force
    retimed_at: float = 0.0  # since when this leader knows the ledger's time-outs to be chosen
    cold_start: ColdStart = field(default_factory=ColdStart)
    #: The inputs of the last placement that changed nothing.
    in_vain: list[object] = field(default_factory=list)
    load: Optional[Load] = None  # of `cluster`, kept from plan to plan
    departures: dict[str, Departure] = field(default_factory=dict)  # by node, kept from plan to plan
    evidence: Stopwatch = field(default_factory=Stopwatch)  # that the cause of a failure is gone
    repaired: Stopwatch = field(default_factory=Stopwatch)  # (group, node) whose failure was cleared for that

    def shown_formats(self) -> dict[str, int]:
        """Return the newest format that each node has shown in its heartbeats."""
        return {
            node: formats.FIRST if peer.beat is None else formats.shown(peer.beat.unfit)
            for node, peer in self.peers.peers.items()
        }

    def earlier_leases_over(self, ledger: Ledger) -> bool:
        """Can no lease that an earlier leader granted be alive any more?"""
        return self.now >= takeover.due(NEVER, self.led_at, ledger.wait_s(self.cluster.timing))


@dataclass
class Draft:
    """A ledger in the making, and what is to be said. `wake_at`: when time alone may change the plan."""

    ledger: Ledger
    wake_at: float = float("inf")
    said: list[Effect] = field(default_factory=list)  # at once
    answers: list[tuple[str, Told]] = field(default_factory=list)  # when the change is chosen: node, answer
    fences: list[Fence] = field(default_factory=list)  # at once
    confirmed: dict[Key, str] = field(default_factory=dict)  # an operator says that these boots are over
    refuted: dict[Key, str] = field(default_factory=dict)  # boots that are not over, though it was said
    ordered: set[Key] = field(default_factory=set)  # an operator wants these boots fenced
    held_up: set[str] = field(default_factory=set)  # groups that go on, though they were to stop
    relieved: set[str] = field(default_factory=set)  # groups that move since they are ill (relief.tour)
    failed: set[str] = field(default_factory=set)  # groups that wait, as they have failed everywhere
    windows: set[str] = field(default_factory=set)  # groups whose failback window is open
    vacated: set[str] = field(default_factory=set)  # nodes that are about to leave the cluster
    waits: str = ""  # why a change of the voters waits
    behind: str = ""  # nodes that may not know the newest format

    def entry(self, group: str) -> GroupEntry:
        return self.ledger.groups.get(group, NEW)

    def put(self, group: str, entry: GroupEntry) -> None:
        if entry != self.ledger.groups.get(group):
            self.ledger = self.ledger.with_group(group, entry)
