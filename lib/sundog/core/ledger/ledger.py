"""The ledger, which records which node may run which group.

The ledger is one immutable value that is replaced as a whole by a majority of the voters. A group's entry changes state
only as `LEGAL_TRANSITIONS` allows, and every start has a new epoch. This module makes no decisions about when a state
changes.
"""

from collections.abc import Collection, Mapping
from dataclasses import field, replace
from typing import Final, Literal

from sundog.config.model import Cluster, Group, Timing
from sundog.core.cause import codes, legacy, sentences
from sundog.core.cause.codes import Cause, Causes
from sundog.core.cause.truncation import truncate_details
from sundog.core.cause.truncation import truncate_reason as truncate_reason
from sundog.core.ledger import failure_causes, formats
from sundog.core.ledger._features import is_newest
from sundog.core.ledger._host_loss import HostLoss
from sundog.core.ledger._patch_run import PatchRun
from sundog.core.ledger._release import Release
from sundog.core.ledger._resource_stops import StopRecord, find_stop_origins, without_resources
from sundog.core.ledger.fence_records import FenceRecord, PowerOff
from sundog.core.ledger.forced_quorum_generations import ForcedQuorum
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.ledger.pool_devices import PoolDevices, without_accepted
from sundog.core.ledger.replicas import RemovedReplica, ReplicaRecord
from sundog.core.ledger.right_records import RightRecord
from sundog.core.ledger.timeouts import LongLease, TimeoutMultiplier, Timeouts
from sundog.core.ledger.voter_locations import NO_LOCATIONS, VoterLocations
from sundog.messages import msg
from sundog.records import dataclass

#: States are plain strings, so that they are stored and sent unchanged, and a state from a later version passes
#: through.
GroupState = Literal["offline", "starting", "online", "stopping", "stop-failed"]
#: "stopped" means offline until the cluster is started again (core/lead/cluster_stop.py).
WantedState = Literal["online", "offline", "stopped"]

OFFLINE: Final = "offline"
STARTING: Final = "starting"
ONLINE: Final = "online"
STOPPING: Final = "stopping"
STOP_FAILED: Final = "stop-failed"

#: For each state, the states that one change may lead to. A failover after a node failure leads from any state to
#: OFFLINE.
LEGAL_TRANSITIONS: Mapping[GroupState, frozenset[GroupState]] = {
    OFFLINE: frozenset({STARTING, OFFLINE}),
    STARTING: frozenset({ONLINE, STOPPING, OFFLINE}),
    ONLINE: frozenset({STOPPING, OFFLINE, ONLINE}),
    STOPPING: frozenset({OFFLINE, STOP_FAILED, ONLINE}),  # ONLINE in the same epoch: the stop was aborted
    STOP_FAILED: frozenset({OFFLINE, STOPPING, STARTING}),  # STARTING in the same epoch: the stop was unproven
}
_FAILURES = (
    *(codes.FAILED, codes.FAILOVER, codes.FINAL_RESET, codes.STOP_FAILED, codes.STOP_FAILED_RESET),
    *(codes.STOP_UNPROVEN, codes.STOP_PROVEN),
    *(codes.NODE_SILENT, codes.NODE_OFF, codes.NODE_BARRED, codes.NODE_RESET, codes.NODE_REBOOTED),
)


@dataclass(frozen=True)
class Failure:
    """The record that a group failed on a node, which keeps it off that node for `recovery.window` (rule 13).

    `count` is the number of failures so far. The leader measures the window on its own clock, from when it learned of
    the failure.
    """

    node: str
    count: int
    reason: str  # `finding` as a sentence, for people only
    was_online: bool = field(
        default=False, metadata=formats.IN_SECOND
    )  # the whole group was online there, although unhealthy
    cause: str = field(default=failure_causes.UNCHECKED, metadata=formats.IN_THIRD)
    stored_finding: Cause | None = field(default=None, metadata=formats.IN_THIRD)  # read it as `finding`
    epoch: int = field(default=0, metadata=formats.IN_THIRD)  # the epoch in which the group failed
    # A checksum of the resource's configuration, and the newest configuration version known to have it; 0 if not yet
    # set.
    definition: int = field(default=0, metadata=formats.IN_THIRD)
    config_version: int = field(default=0, metadata=formats.IN_THIRD)
    # the host monitors that were failing then
    bad_monitors: tuple[str, ...] = field(default=(), metadata=formats.IN_THIRD)
    # after a failed start: the `failovers` of the record that this one has replaced
    earlier_failovers: int = field(default=0, metadata=formats.IN_FOURTH)
    # It belongs to a retry (core/recovery/retries.py), for which no write of a replica is given up.
    is_retry: bool = field(default=False, metadata=formats.IN_FIFTH)

    @property
    def failovers(self) -> int:
        """How many of the failures on this node count against `recovery.moves`."""
        return self.count if self.was_online else self.earlier_failovers

    @property
    def finding(self) -> Cause:
        """The failed resource and its message, in any format. `cause` explains why it failed."""
        return self.stored_finding or legacy.finding_of(self.reason)

    @property
    def resource(self) -> str:
        """The name of the failed resource; empty if it is unknown, or if the group failed as a whole."""
        return self.finding.resource

    def without_sentence(self) -> "Failure":
        """Return the failure as it is stored and sent. The reader renders `reason` from the stored finding."""
        return self if self.stored_finding is None else replace(self, reason="")

    def with_sentence(self) -> "Failure":
        """Return the failure with `reason` rendered from the stored finding."""
        return (
            self if self.stored_finding is None else replace(self, reason=sentences.render_cause(self.stored_finding))
        )


@dataclass(frozen=True)
class Stray:
    """Resources of a group that a node reports as active without a permit (core/lead/strays.py)."""

    node: str
    adoptable: bool  # a start of the group on that node would adopt them safely
    text: str = ""  # the resource and the remedy; empty if the ledger has no room for it
    # The resources that may be active there. Empty if they are not known, which stands for all.
    resources: tuple[str, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    # What those resources hold in the configuration that the node had, as in "vip address 10.0.0.9". It may be empty.
    holds: tuple[str, ...] = field(default=(), metadata=formats.IN_EIGHTH)

    def includes(self, resource: str, holds: Collection[str] = ()) -> bool:
        """Return whether the resource may be active there. `holds` is what it holds in the caller's configuration.

        A report about another address, pool or service of that resource is from another configuration.
        """
        seen = {held for name, _, held in (entry.partition(" ") for entry in self.holds) if name == resource}
        if seen and holds and seen.isdisjoint(holds):
            return False
        return resource in self.resources or not self.resources

    def __str__(self) -> str:
        return msg(
            "active outside the cluster on {node}: {text}", node=self.node, text=self.text or msg("see sundog log")
        )


@dataclass(frozen=True)
class GroupEntry:
    """The ledger's record of one group."""

    state: GroupState = OFFLINE
    owner: str | None = None  # the node that the group is assigned to; while OFFLINE, the last owner
    epoch: int = 0  # grows by one with every start of an offline group
    boot_id: str = ""  # the owner's boot that this epoch was given to
    force: bool = False  # zpool import -f is allowed, because the previous owner was fenced or its lease expired
    reason: str = ""  # `causes` as a sentence, for people only. Set both with `with_causes`
    wanted: WantedState = ONLINE  # the state that the operator wants
    target: str | None = None  # the node to which the group is being moved
    failures: tuple[Failure, ...] = ()
    exclusive_resources: tuple[
        str, ...
    ] = ()  # the pools, zones, addresses and so on that the group was started with (Group.holds)
    changed: bool = False  # the active configuration, which some nodes may not have yet, changes the group
    # while stopping: the owner resets its host to stop the group
    stops_by_reset: bool = field(default=False, metadata=formats.IN_SECOND)
    # while stopping: the stop is aborted if the group is in use
    graceful: bool = field(default=False, metadata=formats.IN_SECOND)
    # The unique ID of each exclusive resource, such as "pool tank" -> GUID. A resource with the same name and another
    # ID is refused.
    identities: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SECOND)
    # While offline or stopping: the groups that this group's start or stop waits for.
    waits_for: tuple[str, ...] = field(default=(), metadata=formats.IN_SECOND)
    # A configuration was applied since the group last started or stopped. The group then displaces no other group, and
    # fails back only to the nodes in `failback_nodes`.
    reconfigured: bool = field(default=False, metadata=formats.IN_SECOND)
    failback_nodes: tuple[str, ...] = field(default=(), metadata=formats.IN_SECOND)
    # If the group is offline only for a restart: the node that will start it again
    # (core/placement/pending_restart_marks.py).
    restarter: str = field(default="", metadata=formats.IN_SECOND)
    # NODE/VERSION while that node's coordinator verifies that configuration version. Recovery waits meanwhile
    # (core/lead/config_change_probation.py).
    probation: str = field(default="", metadata=formats.IN_THIRD)
    # Node -> the number of failures there that were cleared recently because their cause was gone
    # (core/lead/failure_clearing.py).
    repairs: Mapping[str, int] = field(default_factory=dict, metadata=formats.IN_THIRD)
    strays: tuple[Stray, ...] = field(default=(), metadata=formats.IN_THIRD)
    # For each redundant pool ("pool tank"), the devices that hold every acknowledged write.
    devices: Mapping[str, PoolDevices] = field(default_factory=dict, metadata=formats.IN_THIRD)
    stored_causes: tuple[Cause, ...] = field(default=(), metadata=formats.IN_THIRD)  # read them as `causes`
    replica: ReplicaRecord | None = field(default=None, metadata=formats.IN_THIRD)  # where replicated data is
    removed_replica: RemovedReplica | None = field(default=None, metadata=formats.IN_FOURTH)
    # While online, if other groups depend on it: a resource is stopped, or is not verified since a start or an error.
    is_interrupted: bool = field(default=False, metadata=formats.IN_FOURTH)
    # The `target`, if it is a manual standby that an operator has named (core/placement/manual_standbys.py).
    requested_node: str = field(default="", metadata=formats.IN_FOURTH)
    # Until a start has succeeded, if the group has manual standbys: the node where it was last online.
    origin: str = field(default="", metadata=formats.IN_FOURTH)
    # The silent sites that may have taken the group over, so that it must not start (core/lead/silent_sites.py).
    awaited_sites: tuple[str, ...] = field(default=(), metadata=formats.IN_FIFTH)
    host_loss: HostLoss | None = field(default=None, metadata=formats.IN_SIXTH)  # the group has cost a host
    # The failures since which the group has not served: its checks that must pass again, as its owners report them,
    # or a cause that an operator's request has replaced.
    open_failures: tuple[Cause, ...] = field(default=(), metadata=formats.IN_SIXTH)
    # By resource: who has stopped it, and why (_resource_stops.py). Read them with `list_stop_records`.
    stop_records: Mapping[str, StopRecord] = field(default_factory=dict, metadata=formats.IN_SEVENTH)
    # Each resource for whose failure the group has moved -> the node that it left (core/lead/_used_moves.py).
    used_moves: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SEVENTH)
    # The nodes that were lost while the group was online there, and have reported no kernel panic so far.
    lost_hosts: tuple[str, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    # The resources whose last stop on the owner was unproven (core/lead/_unproven_stops.py). They may run again.
    unproven: tuple[str, ...] = field(default=(), metadata=formats.IN_EIGHTH)
    # While stopping: an operator has agreed that applications may not start again.
    accepts_outage: bool = field(default=False, metadata=formats.IN_EIGHTH)
    # The exclusive resources that the group has gained, and that no owner has held yet. `force` does not cover them.
    unforced: tuple[str, ...] = field(default=(), metadata=formats.IN_NINTH)

    @property
    def causes(self) -> Causes:
        """The causes of the group's state, in any format. The main cause comes first."""
        return self.stored_causes or legacy.causes_of(self.reason, (self.owner or "") if self.state == ONLINE else "")

    @property
    def cause(self) -> Cause:
        return self.causes[0]

    @property
    def is_unhealthy(self) -> bool:
        """Whether the group is online and fails a health check."""
        return self.cause.code == codes.UNHEALTHY and self.state == ONLINE

    @property
    def may_abort_stop(self) -> bool:
        """Whether the owner may keep this stopping group. It declines a failover only before the stop has begun."""
        is_ordered = self.wanted != ONLINE or self.stops_by_reset or bool(self.replica and self.replica.accepted)
        return self.graceful or (self.cause.code == codes.FAILOVER and not is_ordered)

    @property
    def awaits_recovery(self) -> bool:
        """Whether the group is online, and has not been seen to serve since it was unhealthy."""
        return self.cause.code in (codes.UNHEALTHY, codes.UNVERIFIED) and self.state == ONLINE

    def with_causes(self, *given: Cause) -> "GroupEntry":
        """Return the entry with these causes and their sentence, or the same object if it already has them."""
        stored = truncate_details(given)
        return self if stored == self.causes else replace(self, stored_causes=stored).with_sentence()

    def without_sentence(self) -> "GroupEntry":
        """Return the entry as it is stored and sent. Every reader renders the causes itself (net/codec.py)."""
        return replace(self, reason="") if self.stored_causes else self

    def with_sentence(self) -> "GroupEntry":
        """Return the entry with its reason rendered from the stored causes."""
        return replace(self, reason=sentences.render_reason(self.stored_causes)) if self.stored_causes else self

    def is_assigned_to(self, node: str, boot_id: str) -> bool:
        """Return whether the group is assigned to this boot of the node."""
        return self.owner == node and self.boot_id == boot_id and self.state != OFFLINE

    def list_stop_records(self) -> dict[str, StopRecord]:
        """Return the records that keep their resources off in this epoch."""
        return {name: record for name, record in self.stop_records.items() if not 0 < record.halted_in == self.epoch}

    def find_stopped(self, group: Group) -> dict[str, str]:
        """Map each resource that is off on request to the one whose record says so: itself, or one that it needs."""
        return find_stop_origins(group, self.list_stop_records()) if self.stop_records else {}

    def without_stopped(self, group: Group) -> Group:
        """Return the part of the group that should run."""
        return without_resources(group, self.find_stopped(group))

    def find_copy(self, resource: str, holds: Collection[str] = ()) -> Stray | None:
        """Return the stray on another node that keeps the owner from starting this resource, or None (rule 14)."""
        for stray in self.strays if resource else ():
            if stray.node != self.owner and stray.includes(resource, holds):
                return stray
        return None

    def reduced(self, to: int) -> "GroupEntry":
        """Return the entry and its failures without the fields that formats later than `to` added."""
        entry = formats.reduce_to_format(self, to)
        failures = tuple(formats.reduce_to_format(failure, to) for failure in self.failures)
        return entry if failures == self.failures else replace(entry, failures=failures)


#: The entry of a group that the ledger does not have yet.
NEW_ENTRY = GroupEntry()


def _carry_failures(old: GroupEntry, entry: GroupEntry) -> GroupEntry:
    """Keep a failure whose cause planned work replaces, until the group is online or is not wanted."""
    failures = entry.open_failures
    if entry.state == OFFLINE and entry.wanted != ONLINE and not entry.restarter:
        failures = ()
    elif entry.state == ONLINE:
        failures = tuple(failure for failure in failures if failure.code == codes.RESOURCE_FAILED)
    elif not failures and entry.cause.code in codes.PLANNED:
        has_failed = old.is_unhealthy or (old.state != ONLINE and old.cause.code in _FAILURES)
        failures = (old.cause,) if has_failed else ()
    return entry if failures == entry.open_failures else replace(entry, open_failures=failures)


@dataclass(frozen=True)
class Member:
    """A node as the cluster last admitted it."""

    boot_id: str
    incarnation: int
    hostid: str
    joined: bool = True  # False: the node was expelled, and may rejoin only with no group active (rule 11)
    traits: tuple[str, ...] = field(default=(), metadata=formats.IN_NINTH)  # as in config/lease_doubts.py


@dataclass(frozen=True)
class Detached:
    """A boot whose groups run without a coordinator or lease, so that its silence proves nothing
    (core/lead/coordinator_detach.py).
    """

    boot_id: str
    incarnation: int  # the run of the coordinator that may disarm failfast
    version: int  # of the first ledger that contains this record


@dataclass(frozen=True)
class Ledger:
    """The replicated state of the cluster."""

    version: int = 0
    config_version: int = 0
    config_digest: str = ""
    members: Mapping[str, Member] = field(default_factory=dict)
    groups: Mapping[str, GroupEntry] = field(default_factory=dict)
    voters: Mapping[str, str] = field(default_factory=dict)  # voter -> store ID; empty: the configured voters
    # the new voters while a change is in progress; otherwise empty
    next_voters: Mapping[str, str] = field(default_factory=dict)
    distrusted: Mapping[str, str] = field(default_factory=dict)  # voter -> a store ID that must never vote again
    chosen_alone_by: str = ""  # the node that chose this ledger with the ping tie-breaker's vote, without its peer
    recent_requests: tuple[
        str, ...
    ] = ()  # the IDs of the last requests that changed the ledger, so that none runs twice
    format: int = field(default=formats.FIRST, metadata=formats.IN_SECOND)  # supported by every node (formats.py)
    # keys are made by `maintenance.record_key`
    maintenance: Mapping[str, MaintenanceRecord] = field(default_factory=dict, metadata=formats.IN_SECOND)
    # node -> its version of Sundog
    releases: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SECOND)
    timeouts: Timeouts | None = field(default=None, metadata=formats.IN_SECOND)
    # by group; "" for the cluster
    stretches: Mapping[str, TimeoutMultiplier] = field(default_factory=dict, metadata=formats.IN_SECOND)
    detached: Mapping[str, Detached] = field(default_factory=dict, metadata=formats.IN_SECOND)  # by node
    forced: ForcedQuorum | None = field(default=None, metadata=formats.IN_THIRD)  # the last `sundog quorum force`
    long_leases: Mapping[str, LongLease] = field(default_factory=dict, metadata=formats.IN_FIFTH)  # by node
    fence_records: Mapping[str, FenceRecord] = field(default_factory=dict, metadata=formats.IN_FIFTH)  # by node
    locations: VoterLocations = field(default=NO_LOCATIONS, metadata=formats.IN_FIFTH)
    # While a group has `awaited_sites`: each node not heard since a break in quorum -> whether the run in `members`
    # began before the first such break.
    unheard_nodes: Mapping[str, bool] = field(default_factory=dict, metadata=formats.IN_FIFTH)
    # The generations that were given up. A generation ends with the ledger that lists it.
    abandoned: tuple[int, ...] = field(default=(), metadata=formats.IN_FIFTH)
    # The site that has the votes in place of the configured voters (core/vote/site_votes.py).
    vote_site: str = field(default="", metadata=formats.IN_FIFTH)
    patch: PatchRun | None = field(default=None, metadata=formats.IN_SIXTH)  # the last `sundog upgrade --os`
    # The resources that the active configuration has removed without a stop (core/lead/_releases.py).
    release: Release | None = field(default=None, metadata=formats.IN_SEVENTH)
    # A silent voter that counts towards no majority until it answers -> its store ID (core/vote/voter_changes.py).
    set_aside: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SEVENTH)
    rights: tuple[RightRecord, ...] = field(default=(), metadata=formats.IN_NINTH)  # see core/lead/user_rights.py
    # Node -> what releases have left running in its present boot, as in `GroupRelease.holds` (core/lead/_releases.py).
    released: Mapping[str, tuple[str, ...]] = field(default_factory=dict, metadata=formats.IN_NINTH)

    @property
    def voter_names(self) -> set[str]:
        """The names in both voter sets, and that of a voter that is set aside."""
        return {*self.voters, *self.next_voters, *self.set_aside}

    @property
    def admitted_voters(self) -> Mapping[str, str]:
        """The voters with their store IDs, including one that is set aside."""
        return {**self.set_aside, **self.voters}

    @property
    def generation(self) -> int:
        return 0 if self.forced is None else self.forced.generation

    @property
    def written_off(self) -> tuple[str, ...]:
        """The members that a forced quorum has declared to be off, and that have not joined again."""
        return () if self.forced is None else self.forced.written_off

    @property
    def rejoined(self) -> list[str]:
        """The nodes that have been admitted since quorum was forced without them."""
        if self.forced is None:
            return []
        return sorted(set(self.members).difference(self.forced.survivors, self.written_off))

    def timing(self, configured: Cluster) -> Timing:
        """Return the timing for a node that has this configuration."""
        if self.timeouts is None:
            return configured.timing
        # Editing cluster.yaml by hand is the way to recover from a timeout that is too short for any election.
        own_s = 0.0 if configured.digest == self.config_digest else configured.timing.timeout_s
        return Timing(max(self.timeouts.timeout_s, own_s))

    def lease_s(self, timing: Timing, node: str | None = None) -> float:
        """Return the length of the leases that a leader grants to the node, before the guard time is subtracted.

        Without a node, return the longest.
        """
        lease_s = timing.timeout_s if self.timeouts is None else self.timeouts.lease_s
        for name, long_lease in self.long_leases.items():
            if node in (None, name):
                lease_s = max(lease_s, long_lease.lease_s)
        return lease_s

    def wait_s(self, timing: Timing, node: str | None = None) -> float:
        """Return how long the node, or else any node, must be silent before all its leases have expired."""
        wait_s = timing.timeout_s if self.timeouts is None else self.timeouts.wait_s
        for name, long_lease in self.long_leases.items():
            if node in (None, name):
                wait_s = max(wait_s, long_lease.wait_s)
        return wait_s

    def active_owners(self) -> set[str | None]:
        """Return the nodes that have a group which is not offline."""
        return {entry.owner for entry in self.groups.values() if entry.state != OFFLINE}

    def list_released(self, group: str) -> tuple[str, ...]:
        """Return the resources that have left the group without a stop, and whose units may still exist."""
        part = self.release.groups.get(group) if self.release else None
        return part.resources if part is not None and part.is_pending else ()

    def is_off(self, node: str) -> bool:
        """Return whether an absent member is known to be off: by an operator's word, or fenced with `stay-off`."""
        member = self.members.get(node)
        if member is None or member.joined:
            return False
        record = self.fence_records.get(node)
        return node in self.written_off or (record is not None and record.power_off == PowerOff(member.boot_id))

    def is_unchecked(self, node: str) -> bool:
        """Return whether the node has left the cluster, and may be running anything. A new node has not left it."""
        return node in self.members and not self.members[node].joined and not self.is_off(node)

    def is_detached(self, node: str, boot_id: str) -> bool:
        return node in self.detached and self.detached[node].boot_id == boot_id

    def groups_assigned_to(self, node: str, boot_id: str) -> dict[str, GroupEntry]:
        """Return the groups that are assigned to this boot of the node."""
        return {name: entry for name, entry in self.groups.items() if entry.is_assigned_to(node, boot_id)}

    def with_group(self, name: str, entry: GroupEntry) -> "Ledger":
        """Return the ledger with one group's entry replaced. Raise ValueError if the change of state is illegal."""
        return self.with_groups({name: entry})

    def with_groups(self, entries: Mapping[str, GroupEntry]) -> "Ledger":
        """Return the ledger with several entries replaced, as `with_group` does.

        Reset fields that the new state makes obsolete.
        """
        groups: dict[str, GroupEntry] = dict(self.groups)
        for name, entry in entries.items():
            old_state = groups[name].state if name in groups else OFFLINE
            if entry.state != old_state and entry.state not in LEGAL_TRANSITIONS[old_state]:
                raise ValueError(f"group {name}: {old_state} -> {entry.state} is not a legal change")
            if entry.state != STOPPING and (entry.graceful or entry.stops_by_reset):
                entry = replace(entry, graceful=False, stops_by_reset=False)
            if entry.waits_for and (entry.state != old_state or (old_state == OFFLINE and entry.wanted != ONLINE)):
                entry = replace(entry, waits_for=())
            if entry.reconfigured and (entry.state == OFFLINE) != (old_state == OFFLINE):
                entry = replace(entry, reconfigured=False, failback_nodes=())
            if entry.unproven and entry.state == OFFLINE:
                entry = replace(entry, unproven=())
            if entry.restarter and entry.wanted != OFFLINE:
                entry = replace(entry, restarter="")
            if entry.devices and (entry.wanted != ONLINE or old_state == STARTING != entry.state):
                entry = replace(entry, devices=without_accepted(entry.devices))
            if entry.replica is not None and entry.replica.accepted not in ("", entry.target):
                entry = replace(entry, replica=entry.replica.without_consent())
            if entry.requested_node and entry.requested_node != entry.target:
                entry = replace(entry, requested_node="")
            groups[name] = _carry_failures(groups.get(name, NEW_ENTRY), entry)
        return replace(self, groups=groups)

    def reduced_to_format(self) -> "Ledger":
        """Return the ledger without the fields that its format lacks, or the same object if it uses none of them."""
        if is_newest(self.format):
            return self
        groups = {name: entry.reduced(self.format) for name, entry in self.groups.items()}
        return self if groups == self.groups else replace(self, groups=groups)

    def with_member(self, name: str, member: Member) -> "Ledger":
        members: dict[str, Member] = dict(self.members)
        members[name] = member
        return replace(self, members=members)

    def without_fence_record(self, node: str) -> "Ledger":
        return replace(
            self, fence_records={name: record for name, record in self.fence_records.items() if name != node}
        )
