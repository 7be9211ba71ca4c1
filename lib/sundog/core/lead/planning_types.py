"""The input (`LeaderView`) and the output (`PlanDraft`) of the leader's planning."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import field

from sundog.config.model import Cluster
from sundog.core.lead import split_brain
from sundog.core.lead.backoff import GroupBackoff
from sundog.core.lead.condition_timer import Stopwatch
from sundog.core.lead.fence_status import BootKey, FenceTracker
from sundog.core.lead.silent_sites import SiteWait
from sundog.core.ledger import formats
from sundog.core.ledger.forced_quorum_generations import Abandonment
from sundog.core.ledger.ledger import NEW_ENTRY, GroupEntry, Ledger
from sundog.core.member import lease_expiry
from sundog.core.member.membership import NEVER, Membership
from sundog.core.messages.effects import Effect, Fence
from sundog.core.messages.frames import Told
from sundog.core.placement.cut_off_nodes import LostNetworks
from sundog.core.placement.manual_start import ColdStart
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery._rounds import Rounds
from sundog.records import dataclass


@dataclass(frozen=True)
class Departure:
    """A node that is being removed from the cluster (core/lead/node_removal.py)."""

    config_version: int
    asked_at: float
    groups: tuple[str, ...]  # the groups that it has owned since the removal began
    empty: bool = False  # all of them run elsewhere, so its vote can be removed
    blocked_at: float | None = None  # since when the removal has been blocked


@dataclass(frozen=True)
class LeaderView:
    """The leader's knowledge beyond the ledger.

    `led_at` is the latest acknowledgement on which an earlier leader can have based a lease.
    """

    now: float
    me: str
    cluster: Cluster
    peers: Membership
    elected_at: float
    led_at: float
    proofs: FenceTracker = field(default_factory=FenceTracker)
    fork: split_brain.SplitBrainView = split_brain.NO_SPLIT_BRAIN
    leaving: Mapping[str, float] = field(default_factory=dict)  # node -> when it announced its shutdown
    # for groups whose graceful stop was aborted
    in_use_backoff: GroupBackoff = field(default_factory=GroupBackoff)
    #: Groups that an operator has placed: the epoch, and when this leader first saw it.
    operator_placed: dict[str, tuple[int, float]] = field(default_factory=dict)
    configured_s: float = 0.0  # `timing.timeout` as configured; `cluster` has the active value
    retimed_at: float = 0.0  # when this leader learned that the ledger's timeouts and long leases were chosen
    cold_start: ColdStart = field(default_factory=ColdStart)
    #: The configuration, ledger and node conditions of the last placement that changed nothing.
    unchanged_inputs: list[object] = field(default_factory=list)
    load: LoadIndex | None = None  # derived from `cluster`, and kept between plans
    departures: dict[str, Departure] = field(default_factory=dict)  # by node, kept between plans
    # how long each condition has held that must last before the leader acts, such as the evidence of a repair
    evidence: Stopwatch = field(default_factory=Stopwatch)
    # time since the failure of (group, node) was cleared by such evidence
    repaired: Stopwatch = field(default_factory=Stopwatch)
    # the groups for which this leader has accepted a request that names a manual standby
    takeover_requests: set[str] = field(default_factory=set)
    retries: defaultdict[str, Rounds] = field(default_factory=lambda: defaultdict(Rounds))  # by group
    long_leased_at: float = float("inf")  # like `led_at`, for long leases only
    site_wait: SiteWait = field(default_factory=SiteWait)
    abandoned: tuple[Abandonment, ...] = ()  # the abandoned generations that this node has heard of
    admitted_at: dict[str, float] = field(default_factory=dict)  # of the nodes that have joined under this leader

    @property
    def lost_networks(self) -> LostNetworks:
        beats = {node: peer.beat for node, peer in self.peers.peers.items()}
        return {node: beat.lost_networks for node, beat in beats.items() if beat is not None and beat.lost_networks}

    def formats_by_node(self) -> dict[str, int]:
        """Return the newest ledger format that each node has announced in its heartbeats."""
        return {
            node: formats.FIRST if peer.beat is None else peer.beat.unfit.format
            for node, peer in self.peers.peers.items()
        }

    def have_earlier_leases_expired(self, ledger: Ledger, node: str | None = None) -> bool:
        """Return whether every lease that an earlier leader granted, to this node or to any, has expired."""
        return self.now >= lease_expiry.leases_expire_at(NEVER, self.led_at, ledger.wait_s(self.cluster.timing, node))


@dataclass
class PlanDraft:
    """The next ledger while it is being planned, and the effects that go with it.

    `wake_at` is the time at which the plan may change without any event.
    """

    ledger: Ledger
    wake_at: float = float("inf")
    effects: list[Effect] = field(default_factory=list)  # emitted at once
    replies: list[tuple[str, Told]] = field(default_factory=list)  # (node, reply), sent when the change is chosen
    fences: list[Fence] = field(default_factory=list)  # emitted at once
    confirmed: dict[BootKey, str] = field(default_factory=dict)  # boots that an operator confirms as off
    refuted: dict[BootKey, str] = field(default_factory=dict)  # boots that were reported as off but are still heard
    ordered: set[BootKey] = field(default_factory=set)  # boots that an operator wants fenced
    stop_aborted: set[str] = field(default_factory=set)  # groups whose graceful stop was aborted
    windows: set[str] = field(default_factory=set)  # groups whose failback window is open
    vacated: set[str] = field(default_factory=set)  # nodes that are about to be removed from the cluster
    waits: str = ""  # the reason why a change of the voters has to wait
    outdated_nodes: str = ""  # nodes that may not support the newest ledger format
    blocked: set[str] = field(default_factory=set)  # groups whose owner knows that the ledger has them as STOP_FAILED

    def entry(self, group: str) -> GroupEntry:
        return self.ledger.groups.get(group, NEW_ENTRY)

    def put(self, group: str, entry: GroupEntry) -> None:
        if entry != self.ledger.groups.get(group):
            self.ledger = self.ledger.with_group(group, entry)
