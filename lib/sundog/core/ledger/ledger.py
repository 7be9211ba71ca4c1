"""The ledger's value: who may run what. One frozen value, replaced whole through a majority of vote holders.

A group's entry moves only along LEGAL; every activation has a new epoch. Nothing here decides when to move.
"""

from dataclasses import dataclass, field, replace
from typing import Final, Literal, Mapping, Optional

from sundog.config.model import Cluster, Timing
from sundog.core.cause import codes, legacy, sentences
from sundog.core.cause.codes import Cause, Causes
from sundog.core.cause.cutting import fitted
from sundog.core.cause.cutting import shortened as shortened
from sundog.core.ledger import causes, formats
from sundog.core.ledger.devices import PoolDevices, without_consent
from sundog.core.ledger.generations import Forced
from sundog.core.ledger.timeouts import Stretch, Timeouts
from sundog.core.ledger.upkeep import Upkeep

#: States are plain strings, so that they are stored and sent as they are, and a state of a later version passes
#: through.
GroupState = Literal["offline", "starting", "online", "stopping", "stop-failed"]
#: "stopped": offline until the cluster is started again (core/lead/whole.py).
WantedState = Literal["online", "offline", "stopped"]

OFFLINE: Final = "offline"
STARTING: Final = "starting"
ONLINE: Final = "online"
STOPPING: Final = "stopping"
STOP_FAILED: Final = "stop-failed"

#: From each state, the states that one change may lead to. Takeover is any state -> OFFLINE, with the reason.
LEGAL: Mapping[GroupState, frozenset[GroupState]] = {
    OFFLINE: frozenset({STARTING, OFFLINE}),
    STARTING: frozenset({ONLINE, STOPPING, OFFLINE}),
    ONLINE: frozenset({STOPPING, OFFLINE, ONLINE}),
    STOPPING: frozenset({OFFLINE, STOP_FAILED, ONLINE}),  # online on the same epoch: a gentle stop was given up
    STOP_FAILED: frozenset({OFFLINE, STOPPING}),
}


@dataclass(frozen=True)
class Failure:
    """A group failed on a node: it is not placed there again within recovery.window (rule 13).

    `count` failures so far; the window is counted by the leader's own clock from when it learned of it.
    """

    node: str
    count: int
    reason: str  # `finding` as a sentence, for people only
    ran: bool = field(default=False, metadata=formats.IN_SECOND)  # all of it was online, though not well
    cause: str = field(default=causes.UNCHECKED, metadata=formats.IN_THIRD)
    stored_finding: Optional[Cause] = field(default=None, metadata=formats.IN_THIRD)  # read it as `finding`
    epoch: int = field(default=0, metadata=formats.IN_THIRD)  # in which it failed
    # A checksum of the resource's configuration, and the newest version that is known to have it; 0: none yet.
    definition: int = field(default=0, metadata=formats.IN_THIRD)
    config_version: int = field(default=0, metadata=formats.IN_THIRD)
    bad_monitors: tuple[str, ...] = field(default=(), metadata=formats.IN_THIRD)  # of the host, at that time

    @property
    def finding(self) -> Cause:
        """What has failed, in any format. `cause` is what explains that."""
        return self.stored_finding or legacy.finding_of(self.reason)

    @property
    def resource(self) -> str:
        """Empty: not known, or the group as a whole."""
        return self.finding.resource

    def reduced(self, to: int) -> "Failure":
        """Without what later formats than `to` have added to it."""
        failure = formats.reduced(self, to)
        if failure.stored_finding == self.stored_finding:
            return failure
        return replace(failure, reason=legacy.text_of((self.finding,)))

    def without_sentence(self) -> "Failure":
        return self if self.stored_finding is None else replace(self, reason="")

    def with_sentence(self) -> "Failure":
        return self if self.stored_finding is None else replace(self, reason=sentences.sentence(self.stored_finding))


@dataclass(frozen=True)
class Stray:
    """A node reports resources of a group as active without the cluster's permit (lead/strays.py)."""

    node: str
    adoptable: bool  # a start of the group on that node would take them over safely
    text: str = ""  # the resource and the remedy; empty if the ledger has no room for it

    def __str__(self) -> str:
        return f"active outside the cluster on {self.node}: {self.text or 'see sundog log'}"


@dataclass(frozen=True)
class GroupEntry:
    state: GroupState = OFFLINE
    owner: Optional[str] = None  # the node it is assigned to; kept while OFFLINE only as "last owner"
    epoch: int = 0  # grows by one with every STARTING
    boot_id: str = ""  # the owner's boot that this epoch was given to
    force: bool = False  # zpool import -f is allowed: the previous owner was fenced or its lease ran out
    why: str = ""  # `causes` as a sentence, for people only. Set both with `because`
    wanted: WantedState = ONLINE  # what the operator wants
    target: Optional[str] = None  # the node an orderly move goes to
    failures: tuple[Failure, ...] = ()
    holds: tuple[str, ...] = ()  # pools, zones, addresses, … that it was started with (Group.holds)
    changed: bool = False  # by the configuration in force, which some nodes may not have yet
    resets: bool = field(default=False, metadata=formats.IN_SECOND)  # stopping: by a reset of its owner
    gentle: bool = field(default=False, metadata=formats.IN_SECOND)  # stopping: not if somebody uses it
    # Of what it holds, what tells it from others of that name ("pool tank" -> its GUID): nothing else is taken for it.
    known: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SECOND)
    # Offline or stopping: the groups that its start, or its stop, waits for.
    waits_for: tuple[str, ...] = field(default=(), metadata=formats.IN_SECOND)
    # A configuration was applied in this run or wait. It then displaces no group, and is due back only at `homes`.
    reconfigured: bool = field(default=False, metadata=formats.IN_SECOND)
    homes: tuple[str, ...] = field(default=(), metadata=formats.IN_SECOND)
    # Wanted offline for a restart only: who starts it again (place/restarts.py).
    restarter: str = field(default="", metadata=formats.IN_SECOND)
    # NODE/VERSION: that coordinator verifies the change of that configuration. Recovery waits (lead/probation.py).
    probation: str = field(default="", metadata=formats.IN_THIRD)
    # Node -> how many failures there were cleared lately because their cause was gone (lead/repairs.py).
    repairs: Mapping[str, int] = field(default_factory=dict, metadata=formats.IN_THIRD)
    strays: tuple[Stray, ...] = field(default=(), metadata=formats.IN_THIRD)
    # Of its redundant pools ("pool tank"): the devices that hold every acknowledged write.
    devices: Mapping[str, PoolDevices] = field(default_factory=dict, metadata=formats.IN_THIRD)
    stored_causes: tuple[Cause, ...] = field(default=(), metadata=formats.IN_THIRD)  # read them as `causes`

    @property
    def causes(self) -> Causes:
        """Why the group is in its state, in any format: the main cause, and then those that add to it."""
        return self.stored_causes or legacy.causes_of(self.why, (self.owner or "") if self.state == ONLINE else "")

    @property
    def cause(self) -> Cause:
        return self.causes[0]

    @property
    def is_unhealthy(self) -> bool:
        """Is it online, and failing a health check?"""
        return self.cause.code == codes.UNHEALTHY and self.state == ONLINE

    def because(self, *given: Cause) -> "GroupEntry":
        """Return the entry with these causes and their sentence; the same one if it has them already."""
        stored = fitted(given)
        return self if stored == self.causes else replace(self, stored_causes=stored).with_sentence()

    def without_sentence(self) -> "GroupEntry":
        """Return the entry as it is stored and sent: every reader renders the causes itself (link/codec.py)."""
        return replace(self, why="") if self.stored_causes else self

    def with_sentence(self) -> "GroupEntry":
        return replace(self, why=sentences.reason(self.stored_causes)) if self.stored_causes else self

    def is_with(self, node: str, boot_id: str) -> bool:
        """Does the ledger have it with this boot of the node?"""
        return self.owner == node and self.boot_id == boot_id and self.state != OFFLINE

    def reduced(self, to: int) -> "GroupEntry":
        """Without what later formats than `to` have added to it and to its failures."""
        entry = formats.reduced(self, to)
        if entry.stored_causes != self.stored_causes:
            entry = replace(entry, why=legacy.text_of(self.stored_causes))
        failures = tuple(one.reduced(to) for one in self.failures)
        return entry if failures == self.failures else replace(entry, failures=failures)


#: The entry of a group that the ledger does not have yet.
NEW = GroupEntry()


@dataclass(frozen=True)
class Member:
    """A node as the cluster last admitted it."""

    boot_id: str
    incarnation: int
    hostid: str
    joined: bool = True  # False: deposed; comes back clean or not at all (rule 11)


@dataclass(frozen=True)
class Detached:
    """A boot whose groups run without coordinator and lease: its silence proves nothing (lead/detaching.py)."""

    boot_id: str
    incarnation: int  # the run of the coordinator that may disarm failfast
    version: int  # of the first ledger that says so


@dataclass(frozen=True)
class Ledger:
    version: int = 0
    config_version: int = 0
    config_digest: str = ""
    members: Mapping[str, Member] = field(default_factory=dict)
    groups: Mapping[str, GroupEntry] = field(default_factory=dict)
    voters: Mapping[str, str] = field(default_factory=dict)  # holder -> life; empty: the configuration's
    next_voters: Mapping[str, str] = field(default_factory=dict)  # the set to come, during a change; else empty
    distrusted: Mapping[str, str] = field(default_factory=dict)  # holder -> its life that never votes again
    alone: str = ""  # the node that has made this by the arbiter's vote, without the other
    carried_out: tuple[str, ...] = ()  # the last requests that changed it, by name: none is carried out twice
    format: int = field(default=formats.FIRST, metadata=formats.IN_SECOND)  # every node knows it (formats.py)
    upkeep: Mapping[str, Upkeep] = field(default_factory=dict, metadata=formats.IN_SECOND)  # see upkeep.key
    releases: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_SECOND)  # node -> its Sundog
    timeouts: Optional[Timeouts] = field(default=None, metadata=formats.IN_SECOND)
    stretches: Mapping[str, Stretch] = field(default_factory=dict, metadata=formats.IN_SECOND)  # by group; "": all
    detached: Mapping[str, Detached] = field(default_factory=dict, metadata=formats.IN_SECOND)  # by node
    forced: Optional[Forced] = field(default=None, metadata=formats.IN_THIRD)  # the last `sundog quorum force`

    @property
    def generation(self) -> int:
        return 0 if self.forced is None else self.forced.generation

    @property
    def written_off(self) -> tuple[str, ...]:
        """The members that a forced quorum has declared to be off, and that have not joined again."""
        return () if self.forced is None else self.forced.written_off

    def timing(self, configured: Cluster) -> Timing:
        """The pace of a node with this configuration."""
        if self.timeouts is None:
            return configured.timing
        # A cluster.yaml edited by hand is the way out of a timeout that is too short to elect anybody.
        own_s = 0.0 if configured.digest == self.config_digest else configured.timing.timeout_s
        return Timing(max(self.timeouts.timeout_s, own_s))

    def lease_s(self, timing: Timing) -> float:
        """L for the leases that a leader grants by this ledger."""
        return timing.timeout_s if self.timeouts is None else self.timeouts.lease_s

    def wait_s(self, timing: Timing) -> float:
        """How long a node must be silent before all its leases are over."""
        return timing.timeout_s if self.timeouts is None else self.timeouts.wait_s

    def is_detached(self, node: str, boot_id: str) -> bool:
        return node in self.detached and self.detached[node].boot_id == boot_id

    def held(self, node: str, boot_id: str) -> dict[str, GroupEntry]:
        """The groups that it has with this boot of the node."""
        return {name: entry for name, entry in self.groups.items() if entry.is_with(node, boot_id)}

    def with_group(self, name: str, entry: GroupEntry) -> "Ledger":
        """The same ledger with one group's entry replaced. Raises ValueError on an illegal change of state."""
        return self.with_groups({name: entry})

    def with_groups(self, entries: Mapping[str, GroupEntry]) -> "Ledger":
        """As `with_group`, for many at once."""
        groups: dict[str, GroupEntry] = dict(self.groups)
        for name, entry in entries.items():
            was = groups[name].state if name in groups else OFFLINE
            if entry.state != was and entry.state not in LEGAL[was]:
                raise ValueError(f"group {name}: {was} -> {entry.state} is not a legal change")
            if entry.state != STOPPING and (entry.gentle or entry.resets):
                entry = replace(entry, gentle=False, resets=False)
            if entry.waits_for and (entry.state != was or (was == OFFLINE and entry.wanted != ONLINE)):
                entry = replace(entry, waits_for=())
            if entry.reconfigured and (entry.state == OFFLINE) != (was == OFFLINE):
                entry = replace(entry, reconfigured=False, homes=())
            if entry.restarter and entry.wanted != OFFLINE:
                entry = replace(entry, restarter="")
            if entry.devices and (entry.wanted != ONLINE or was == STARTING != entry.state):
                entry = replace(entry, devices=without_consent(entry.devices))
            groups[name] = entry
        return replace(self, groups=groups)

    def allowed(self) -> "Ledger":
        """Without what its format does not have; the same one if there is nothing of it."""
        if self.format >= formats.NEWEST:
            return self
        groups = {name: entry.reduced(self.format) for name, entry in self.groups.items()}
        return self if groups == self.groups else replace(self, groups=groups)

    def with_member(self, name: str, member: Member) -> "Ledger":
        members: dict[str, Member] = dict(self.members)
        members[name] = member
        return replace(self, members=members)
