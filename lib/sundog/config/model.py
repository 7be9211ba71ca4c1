"""The cluster as configured: frozen, validated objects. Durations are seconds, sizes are bytes.

Made only by config.load; every name in it is known to exist and every reference to resolve.
"""

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, ClassVar, Mapping, Optional, Union

from sundog import fmris


@dataclass(frozen=True)
class Timing:
    """Everything is derived from `timeout_s` (L): docs/developer/timing.md."""

    timeout_s: float = 2.0

    @property
    def beat_s(self) -> float:
        return self.timeout_s / 10

    @property
    def guard_s(self) -> float:
        return max(self.timeout_s / 10, 0.1)

    @property
    def promise_s(self) -> float:
        """How long a vote holder refuses a new ballot after it acknowledged a leader (docs/developer/timing.md)."""
        return self.timeout_s * 0.42

    @property
    def authority_s(self) -> float:
        """How long a leader leads by that: its clock may run 5 % slow where the holder's runs 5 % fast."""
        return self.timeout_s * 0.38


@dataclass(frozen=True)
class NodeSpec:
    name: str
    addresses: tuple[str, ...]  # one per LAN it is on
    votes: int = 1
    capacity: Mapping[str, float] = field(default_factory=dict, compare=False)  # a unit not named has no limit


@dataclass(frozen=True)
class LanLink:
    name: str
    network: str  # "10.0.0.0/24" or IPv6; a node uses its address inside it
    port: int = 3121  # UDP


@dataclass(frozen=True)
class SerialLink:
    """A null-modem line between two nodes."""

    name: str
    devices: Mapping[str, str]  # node -> its port, /dev/cua/a
    speed: int = 115200  # bits a second, 8N1


@dataclass(frozen=True)
class DiskLink:
    """A shared raw partition that beats and, unless a holder has it too, does not vote. As DiskHolder."""

    name: str
    device: str
    devices: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class DiskHolder:
    """A shared raw partition that votes and beats: every node has a slot in it."""

    kind: ClassVar[str] = "disk"
    idle: ClassVar[str] = "pulse"  # what a node that neither leads nor stands does there: core/vote/watching.py
    name: str
    device: str  # on every node; "": as `devices` says
    devices: Mapping[str, str] = field(default_factory=dict)  # node -> its path, where they differ

    def on(self, node: str) -> str:
        """Its path there."""
        return self.devices.get(node, self.device)


@dataclass(frozen=True)
class PingArbiter:
    """Rule 9: of two nodes the one that reaches `threshold` of the targets carries on without the other."""

    targets: tuple[str, ...]
    threshold: int = 1


@dataclass(frozen=True)
class WitnessHolder:
    """A witness (sundogd --witness) that votes: it keeps a block of every node."""

    kind: ClassVar[str] = "witness"
    idle: ClassVar[str] = "watch"
    name: str
    address: str
    port: int = 3122  # TCP


@dataclass(frozen=True)
class ZooKeeperHolder:
    """A ZooKeeper ensemble as the only holder: no node votes beside it."""

    kind: ClassVar[str] = "zookeeper"
    idle: ClassVar[str] = "wait"
    name: str
    servers: tuple[str, ...]  # "10.0.0.5:2181", "[fd00::5]:2181"
    path: str = "/sundog"  # the znode below which this cluster keeps its own
    user: str = ""  # of ZooKeeper's digest authentication; "": nobody's
    password_file: str = ""
    certificate: str = ""  # of the servers, or who issued them; "": no TLS
    client_certificate: str = ""  # our own, with its private key


PassiveHolder = Union[DiskHolder, WitnessHolder, ZooKeeperHolder]


@dataclass(frozen=True)
class Steps:
    """What is done about a resource that is ill, in this order: it is restarted, its group moves, the final action."""

    restarts: int = 2  # on this host within `restart_window_s`
    restart_window_s: float = 600.0
    moves: int = 1  # of the group within Recovery.window_s
    final: str = "nothing"  # or "stop-group", "reset-host"
    script: str = ""  # run before each step


@dataclass(frozen=True)
class Watch:
    """How a resource of an online group is looked at."""

    on: bool = True
    every_s: float = 10.0
    within_s: float = 30.0
    standby: bool = True  # it is also checked where it is stopped


@dataclass(frozen=True)
class Recovery:
    window_s: float = 3600.0  # rule 13
    on_stop_failed: str = "fence"  # or "block"
    fencing: str = "required"  # or "tried": take over though no device confirms that the node is off


@dataclass(frozen=True)
class FenceLevel:
    """One way to switch a node off; the levels of a node are tried in turn."""

    type: str
    params: Any  # the Params of its type, in sundog/fence/
    timeout_s: float = 20.0  # for the whole of it, until the device reads back "off"
    delay_s: float = 0.0  # waited before it is tried
    after: str = "start"  # or "stay-off": what becomes of a node that was switched off


@dataclass(frozen=True)
class Probe:
    """`action` reset, report or ignore, once the trouble has lasted `within_s`."""

    action: str
    within_s: float


@dataclass(frozen=True)
class Watchdog:
    """A controller's watchdog, stroked by failfast. `addresses`: node -> controller, for lanplus alone."""

    timeout_s: float
    interface: str = "bmc"
    interrupt: str = "none"  # a second before: or "nmi", "message"
    addresses: Mapping[str, str] = field(default_factory=dict)
    user: str = ""
    password_file: str = ""
    cipher: Optional[int] = None


@dataclass(frozen=True)
class Protection:
    expiry: str = "panic"
    watchdog: Optional[Watchdog] = None
    processes: Probe = Probe("reset", 30.0)
    memory: Probe = Probe("report", 60.0)
    reserve_bytes: int = 16 << 20
    root_disk: Probe = Probe("reset", 60.0)
    shutdown_s: float = 300.0
    is_shutdown_given: bool = field(default=False, compare=False)  # otherwise long stops add to it (time_limits.py)


@dataclass(frozen=True)
class Resource:
    name: str
    type: str
    needs: tuple[str, ...]  # other resources of the group
    params: Any  # the type's own frozen parameters class
    # Neither changes what runs: they take effect while the group is online.
    watch: Watch = field(default=Watch(), compare=False)
    steps: Steps = field(default=Steps(), compare=False)
    separator: str = field(default=fmris.COMMA, compare=False)  # in the name of its instance on this host

    @property
    def words(self) -> tuple[Any, ...]:
        """The values of the parameters that it has, those of a list one by one."""
        values = self.params if isinstance(self.params, tuple) else vars(self.params).values()
        return tuple(
            word for value in values for word in (value if isinstance(value, tuple) else (value,)) if word is not None
        )

    @property
    def settles_s(self) -> float:
        """So long after its start, and a few looks, it may yet be about to come up, if its type knows `timeout`."""
        timeout = getattr(self.params, "timeout", None)
        return float(timeout.seconds) if timeout is not None else 0.0

    @property
    def holds(self) -> tuple[str, ...]:
        """As Group.holds, of this one alone."""
        return tuple(f"{word.exclusive} {word.identity}" for word in self.words if getattr(word, "exclusive", ""))

    def held_names(self, kind: str) -> tuple[str, ...]:
        """The names of the exclusive things of one kind, such as "pool", that this resource holds."""
        return tuple(str(word) for word in self.words if getattr(word, "exclusive", "") == kind)

    def instance(self, group: str) -> str:
        return fmris.of_resource(self.type, group, self.name, self.separator)


@dataclass(frozen=True)
class Monitor:
    """A question to what runs on a group's resources; `resource` is the one that is ill when the answer is bad."""

    name: str
    type: str
    params: Any  # the type's own parameters class
    resource: str
    watch: Watch = Watch(within_s=5.0)
    tries: int = 2  # so many bad answers in a row count
    start_wait_s: float = 30.0  # so long after a start a bad answer is none
    zone: str = ""  # from inside which it asks
    steps: Steps = Steps()
    compared: bool = False  # a bad answer counts only if another host fares better

    @property
    def members(self) -> tuple[str, ...]:
        """The monitors that it combines."""
        return tuple(getattr(self.params, "of", ()))


@dataclass(frozen=True)
class Rules:
    """Where and when a group runs. Relations and priority include what other groups' rules imply."""

    place: str = "order"  # or "spread", "ready"
    uses: Mapping[str, float] = field(default_factory=dict)  # unit -> amount
    priority: int = 0
    together: tuple[str, ...] = ()
    apart: tuple[str, ...] = ()
    after: tuple[str, ...] = ()
    start: str = "automatic"  # or "manual"
    before: tuple[str, ...] = ()  # the groups that are `after` this one
    depth: int = 0  # length of its longest chain of `after`

    @property
    def independent(self) -> bool:
        """Can it start wherever other groups are?"""
        return not (self.uses or self.together or self.apart or self.after)


@dataclass(frozen=True)
class Group:
    name: str
    nodes: tuple[str, ...]  # in order of preference
    resources: tuple[Resource, ...]  # in the file's order
    failback: str = "manual"  # or "automatic", or a window of the day: "02:00-04:00"
    # As Resource.watch: they change nothing of what runs.
    monitors: tuple[Monitor, ...] = field(default=(), compare=False)
    rules: Rules = field(default_factory=Rules, compare=False)

    @property
    def instance(self) -> str:
        return f"svc:/system/sundog/group:{self.name}"

    @cached_property
    def holds(self) -> tuple[str, ...]:
        """What no other group may have at the same time, whatever either is called: "pool tank", "address 10.0.0.9"."""
        return tuple(sorted(thing for resource in self.resources for thing in resource.holds))

    @property
    def pools(self) -> tuple[str, ...]:
        """The names of the group's ZFS pools."""
        return tuple(pool for resource in self.resources for pool in resource.held_names("pool"))


@dataclass(frozen=True)
class Alert:
    """Somebody who is told of incidents."""

    name: str
    type: str
    params: Any  # the type's own parameters class
    when: tuple[str, ...] = ()  # it has come to this (alerts.News); empty: of all
    groups: tuple[str, ...] = ()  # of which groups; empty: of all, and of hosts
    ping_s: float = 0.0  # it gets a ping so often, and nothing else; 0: no ping


@dataclass(frozen=True)
class Trigger:
    """When an event is sent to another cluster."""

    group: str
    when: str  # "online" or "offline"


@dataclass(frozen=True)
class Reaction:
    """What an event of another cluster does for each of `groups`: a resource is restarted, or a command run."""

    groups: tuple[str, ...]
    restart: str
    run: str


@dataclass(frozen=True)
class ClusterLink:
    name: str  # of the other cluster
    key_file: str
    addresses: tuple[str, ...]
    port: int
    listen: tuple[str, ...]
    send: Mapping[str, Trigger]
    receive: Mapping[str, Reaction]


@dataclass(frozen=True)
class Cluster:
    name: str
    key_file: str
    nodes: Mapping[str, NodeSpec]
    links: Mapping[str, Union[LanLink, SerialLink, DiskLink]]
    groups: Mapping[str, Group]
    timing: Timing = Timing()
    holders: Mapping[str, PassiveHolder] = field(default_factory=dict)
    recovery: Recovery = Recovery()
    arbiter: Optional[PingArbiter] = None
    on_double_owner: str = "stop-both"  # or "yield"
    protection: Protection = Protection()
    fence: Mapping[str, tuple[FenceLevel, ...]] = field(default_factory=dict)  # by node
    networks: Mapping[str, str] = field(default_factory=dict)  # those without a link: name -> "10.1.0.0/24"
    alerts: Mapping[str, Alert] = field(default_factory=dict)
    cluster_links: Mapping[str, ClusterLink] = field(default_factory=dict)
    source: str = ""  # the file's text, as it travels to the other nodes
    files: Mapping[str, str] = field(default_factory=dict)  # files it names (zones/web1.cfg) -> their text
    retired: Mapping[str, PassiveHolder] = field(default_factory=dict)  # of configurations before this
    monitors: tuple[Monitor, ...] = ()  # each host's own; they have no resource
    single: bool = False  # one host, which no lease ever resets
    separator: str = fmris.COMMA  # as Resource.separator

    def with_separator(self, separator: str) -> "Cluster":
        """The same configuration for a host whose instance names have this separator."""
        if separator == self.separator:
            return self
        groups = {
            name: replace(group, resources=tuple(replace(one, separator=separator) for one in group.resources))
            for name, group in self.groups.items()
        }
        return replace(self, groups=groups, separator=separator)

    @cached_property
    def parts(self) -> "frozenset[str]":
        """GROUP.NAME of every resource and monitor; .NAME of a host's own monitors."""
        return frozenset(
            [
                *(
                    f"{group.name}.{one.name}"
                    for group in self.groups.values()
                    for some in (group.resources, group.monitors)
                    for one in some
                ),
                *(f".{one.name}" for one in self.monitors),
            ]
        )

    @property
    def beating(self) -> Mapping[str, DiskHolder]:
        """The partitions that are links and no holders: written and read like these, without a vote."""
        taken = [(holder.device, holder.devices) for holder in self.holders.values() if isinstance(holder, DiskHolder)]
        return {
            name: DiskHolder(name, link.device, link.devices)
            for name, link in self.links.items()
            if isinstance(link, DiskLink) and (link.device, link.devices) not in taken
        }

    @cached_property
    def digest(self) -> str:
        """SHA-256 over the text and the files, in hex: two nodes with the same digest run the same configuration."""
        import hashlib

        whole = hashlib.sha256(self.source.encode())
        for name in sorted(self.files):
            whole.update(f"\0{name}\0{self.files[name]}".encode())
        return whole.hexdigest()
