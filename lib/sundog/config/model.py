"""The configuration model: immutable, validated objects. Durations are in seconds and sizes in bytes.

Only config/load.py builds the model, and it guarantees that every name exists and every reference resolves.
"""

import math
from collections.abc import Iterable, Mapping
from dataclasses import field, replace
from functools import cached_property
from typing import Any, ClassVar

from sundog.config._disk_link import MAX_NODES_ON_DISK_LINK
from sundog.config.fields import Assignment, Field
from sundog.records import dataclass
from sundog.units import Unit

#: The limits that keep the ledger within the slot of a quorum disk, and the reports on replicas within a few datagrams.
MAX_REPLICATED_GROUPS = 64
MAX_REPLICA_NODES = 8
#: The slot holds this many groups. One with a replica takes the room of REPLICATED_GROUP_WEIGHT others.
LEDGER_ROOM_GROUPS = 500
REPLICATED_GROUP_WEIGHT = 3
#: The `timing.timeout` that `sundog init` and the builder write. A file without the key has the default of `Timing`.
NEW_CLUSTER_TIMEOUT_S = 10.0
NEW_CLUSTER_TIMEOUT = f"{NEW_CLUSTER_TIMEOUT_S:g}s"


@dataclass(frozen=True)
class Timing:
    """The cluster's timing, all of which derives from `timing.timeout`. See docs/developer/timing.md."""

    timeout_s: float = 2.0

    @cached_property
    def beat_s(self) -> float:
        return self.timeout_s / 10

    @cached_property
    def guard_s(self) -> float:
        return max(self.timeout_s / 10, 0.1)

    @cached_property
    def promise_s(self) -> float:
        """How long a voter rejects a new ballot after it has acknowledged a leader (docs/developer/timing.md)."""
        return self.timeout_s * 0.42

    @cached_property
    def authority_s(self) -> float:
        """How long a leader may rely on that acknowledgement.

        Its clock may run 5 % slow while the voter's runs 5 % fast.
        """
        return self.timeout_s * 0.38

    def smallest_max_loss_s(self, every_s: float, round_s: float = 0.0) -> float:
        """Return the smallest `max_loss` under which a standby can stay in step, with rounds at this interval.

        It allows `round_s` and at least 0.25 s for a round, and has the margins of core/replica/lag_bound.py.
        """
        peak_lag_s = max(every_s, round_s) + max(0.25, round_s)
        return math.ceil(10 * (peak_lag_s / 0.95 + 1.3 * self.timeout_s)) / 10


@dataclass(frozen=True)
class NodeSpec:
    name: str
    addresses: tuple[str, ...]  # one for each LAN to which the node is connected
    votes: int = 1
    capacity: Mapping[str, float] = field(default_factory=dict, compare=False)  # a unit that is not listed has no limit
    site: str = ""  # empty in a cluster without sites


@dataclass(frozen=True)
class LanLink:
    name: str
    network: str  # "10.0.0.0/24" or IPv6; each node uses its address in this network
    port: int = 3121  # UDP
    routed: tuple[str, ...] = ()  # further subnets of the link, which routers connect with `network`

    @property
    def networks(self) -> tuple[str, ...]:
        return (self.network, *self.routed)


@dataclass(frozen=True)
class SerialLink:
    """A null-modem line between two nodes."""

    name: str
    devices: Mapping[str, str]  # node -> its serial port, such as /dev/cua/a
    speed: int = 115200  # bits per second, 8N1


@dataclass(frozen=True)
class DiskLink:
    """A shared raw partition that carries disk heartbeats. It votes only if it is also a quorum disk.

    The fields are those of `DiskHolder`.
    """

    name: str
    device: str
    devices: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class DiskHolder:
    """A quorum disk: a shared raw partition that votes and carries disk heartbeats. Every node has a slot on it."""

    kind: ClassVar[str] = "disk"
    # how a node that is neither leader nor candidate uses the device: core/vote/device_polling.py
    idle: ClassVar[str] = "pulse"
    name: str
    device: str  # the path on every node; empty if `devices` is used
    devices: Mapping[str, str] = field(default_factory=dict)  # node -> its path, if the paths differ

    def on(self, node: str) -> str:
        """Return the partition's path on `node`."""
        return self.devices.get(node, self.device)

    def is_attached_to(self, node: str) -> bool:
        """Return False for a node at a site that does not see this disk."""
        return not self.devices or node in self.devices


@dataclass(frozen=True)
class PingArbiter:
    """The tie-breaker of two nodes: the node that reaches `threshold` of the targets continues alone (rule 9)."""

    targets: tuple[str, ...]
    threshold: int = 1


@dataclass(frozen=True)
class WitnessHolder:
    """A witness (sundogd --witness): a quorum device that stores one block for each node."""

    kind: ClassVar[str] = "witness"
    idle: ClassVar[str] = "watch"
    name: str
    address: str
    port: int = 3122  # TCP


@dataclass(frozen=True)
class ZooKeeperHolder:
    """A ZooKeeper ensemble as the only voter. No node has a vote in this mode."""

    kind: ClassVar[str] = "zookeeper"
    idle: ClassVar[str] = "wait"
    name: str
    servers: tuple[str, ...]  # "10.0.0.5:2181", "[fd00::5]:2181"
    path: str = "/sundog"  # the znode below which this cluster stores its data
    user: str = ""  # for ZooKeeper's digest authentication; empty for no authentication
    password_file: str = ""
    certificate: str = ""  # of the servers or their issuer; empty for no TLS
    client_certificate: str = ""  # the client's certificate, with its private key


PassiveHolder = DiskHolder | WitnessHolder | ZooKeeperHolder


@dataclass(frozen=True)
class Steps:
    """The recovery actions for an unhealthy resource, in order: local restarts, failovers, and the final action."""

    restarts: int = 2  # on this node, within `restart_window_s`
    restart_window_s: float = 600.0
    moves: int = 1  # failovers of the group within `Recovery.window_s`
    final: str = "nothing"  # or "stop-group", "reset-host"
    script: str = ""  # runs before each recovery action in `script_before`
    script_before: tuple[str, ...] = ("restart", "move", "final")
    script_environment: str = "sundog"  # or "clusterpro"
    forbids_retries: bool = False  # `final: nothing` is written, and not just the default (core/recovery/retries.py)


@dataclass(frozen=True)
class Watch:
    """The health check settings of a resource. Its repr is part of a stored checksum
    (core/lead/failure_clearing.py).
    """

    on: bool = True
    every_s: float = 10.0
    within_s: float = 30.0
    standby: bool = True  # also check the resource on nodes where it is stopped
    tries: int = field(default=2, repr=False)  # of a resource; a monitor has `Monitor.tries`
    retry_every_s: float | None = field(default=None, repr=False)  # from a bad result to the next check
    on_timeout: str = field(default="confirm", repr=False)  # or "retry", "recover", "warn"

    @property
    def retry_settings(self) -> dict[str, Any]:
        """The keys for retries and timeouts that differ from their defaults, with their values."""
        settings = (
            ("tries", self.tries, Watch.tries),
            ("retry_every", self.retry_every_s, None),
            ("on_timeout", self.on_timeout, Watch.on_timeout),
        )
        return {key: value for key, value, default in settings if value != default}

    @property
    def retry_interval_s(self) -> float:
        """The time between the tries of a check that has `retry_settings`."""
        return self.retry_every_s or min(5.0, self.every_s)

    def tolerance_s(self, tries: int) -> float:
        """Return how long `retry_every` tolerates errors, or 0 without that key."""
        return (tries - 1) * (self.retry_every_s or 0.0)

    def confirmation_s(self, tries: int) -> float:
        """Return the time within which a lasting error gives this many bad results."""
        if self.retry_settings:  # a check that is already running may not count
            return self.every_s + (tries + 1) * self.within_s + tries * self.retry_interval_s
        return tries * (self.every_s + self.within_s)


@dataclass(frozen=True)
class Recovery:
    window_s: float = 3600.0  # rule 13
    on_stop_failed: str = "fence"  # or "block"
    fencing: str = "required"  # or "tried": fail over even if no device confirms that the node is off


@dataclass(frozen=True)
class FenceLevel:
    """One way to fence a node. The levels of a node are tried in order."""

    type: str
    params: Any  # the `Params` of its type, in sundog/fence/
    timeout_s: float = 20.0  # for the whole operation, until the device reports "off"
    delay_s: float = 0.0  # the delay before this level is tried
    after: str = "start"  # or "stay-off": whether a fenced node is powered on again
    controller: str = field(default="", compare=False)  # the device's address, if it is the controller of a single host
    early_failover: bool | None = None  # as configured; `controller` is empty unless this is True


@dataclass(frozen=True)
class Probe:
    """A self-check of the host. `action` (reset, report or ignore) is taken once a failure has lasted `within_s`."""

    action: str
    within_s: float


@dataclass(frozen=True)
class Watchdog:
    """The watchdog of a management controller, to which failfast sends keepalives.

    `addresses` maps each node to its controller, and is used only with the interface lanplus.
    """

    timeout_s: float
    interface: str = "bmc"
    interrupt: str = "none"  # or "nmi", "message": raised one second before the watchdog expires
    addresses: Mapping[str, str] = field(default_factory=dict)
    user: str = ""
    password_file: str = ""
    cipher: int | None = None


@dataclass(frozen=True)
class Protection:
    expiry: str = "panic"
    watchdog: Watchdog | None = None
    processes: Probe = Probe("reset", 30.0)
    memory: Probe = Probe("report", 60.0)
    reserve_bytes: int = 16 << 20
    root_disk: Probe = Probe("reset", 60.0)
    shutdown_s: float = 300.0
    # if False, long stop timeouts extend `shutdown_s` (config/start_stop_timeouts.py)
    is_shutdown_given: bool = field(default=False, compare=False)


def _canonical_value(value: object) -> object:
    """Return a parameter without its notation. Order counts in a list, but not in a mapping."""
    if isinstance(value, tuple):
        is_mapping = all(isinstance(item, Assignment) for item in value)
        return tuple(map(_canonical_value, sorted(value) if is_mapping else value))
    return value.canonical if isinstance(value, Field) else value


@dataclass(frozen=True)
class Resource:
    name: str
    type: str
    needs: tuple[str, ...]  # other resources of the group
    params: Any  # an instance of the type's frozen parameter class
    # These two fields do not affect what runs, so changes take effect while the group is online.
    watch: Watch = field(default=Watch(), compare=False)
    steps: Steps = field(default=Steps(), compare=False)
    # The parameters at each site, if they depend on it. `params` is then one of them: see `Cluster.at_node`.
    site_params: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    recovery_role: str = field(default="application", compare=False, repr=False)  # the type's trait RECOVERY_ROLE
    # False if its own failure never moves the group, as written or inherited (config/_critical.py).
    critical: bool = field(default=True, compare=False, repr=False)
    can_stop_alone: bool = field(default=True, compare=False, repr=False)  # as its type says
    # The operator declares that the end of its processes proves its stop (resource/_callers/observation.py).
    only_processes: bool = field(default=False, compare=False, repr=False)
    on_unproven_stop: str = field(default="wait", compare=False, repr=False)  # "reset": it counts as a failed stop
    # Of a pool: "accept" or "wait" if a half of a mirror vanishes with the owner; "" if the user has not chosen.
    lost_half: str = field(default="", compare=False, repr=False)

    def at_site(self, site: str) -> "Resource":
        params = self.site_params.get(site, next(iter(self.site_params.values()), self.params))
        return self if params is self.params else replace(self, params=params)

    @cached_property
    def canonical(self) -> "Resource":
        """A copy for comparisons only, which depends neither on notation nor on whether defaults are written out."""
        if isinstance(self.params, tuple):
            values = dict(zip(getattr(self.params, "_fields", range(len(self.params))), self.params))
        else:
            values = vars(self.params)
        defaults = self.params.defaults() if callable(getattr(self.params, "defaults", None)) else {}
        params = {key: _canonical_value(defaults.get(key) if value is None else value) for key, value in values.items()}
        return replace(self, needs=tuple(sorted(self.needs)), params=params)

    @property
    def has_clients(self) -> bool:
        is_one_shot = getattr(self.params, "oneshot", None) == "true"
        return self.recovery_role in ("application", "container") and not is_one_shot

    @property
    def zone_name(self) -> str:
        """The zone that this resource is, or in which it runs; "" for the global zone."""
        return str(getattr(self.params, "zone", None) or "")

    @property
    def live_keys(self) -> tuple[str, ...]:
        """The keys whose changes the running resource follows. It does so after its health checks."""
        return tuple(self.params.live_keys()) if self.watch.on and hasattr(self.params, "live_keys") else ()

    def can_change_live(self, new: "Resource") -> bool:
        """Return whether the running resource can become `new` without a restart."""
        live = {key: value for key, value in new.canonical.params.items() if key in new.live_keys}
        if self.changes_prefix(new):
            live["address"] = new.canonical.params["address"]
        return replace(self.canonical, params={**self.canonical.params, **live}) == new.canonical

    def changes_prefix(self, new: "Resource") -> bool:
        """Return whether `new` has the same address with another prefix length, which it follows like a live key."""
        if not (self.type == new.type and new.watch.on and getattr(new.params, "follows_prefix", False)):
            return False
        before, after = self.params.address, new.params.address
        return bool(before.identity == after.identity and before.prefix != after.prefix)

    @property
    def param_values(self) -> tuple[Any, ...]:
        """The values of the parameters that are set, with lists flattened."""
        values = self.params if isinstance(self.params, tuple) else vars(self.params).values()
        return tuple(
            item for value in values for item in (value if isinstance(value, tuple) else (value,)) if item is not None
        )

    @property
    def is_shared_storage(self) -> bool:
        """Whether the resource is a pool or a disk, which the writes of a second host would corrupt."""
        return any(getattr(value, "fragile", False) for value in self.param_values)

    @property
    def startup_timeout_s(self) -> float:
        """The resource's `timeout`, or 0 if it has none.

        For this long after its start, plus a few health checks, the resource may still be coming up.
        """
        timeout = getattr(self.params, "timeout", None)
        return float(timeout.seconds) if timeout is not None else 0.0

    @property
    def holds(self) -> tuple[str, ...]:
        """The exclusive resources of this resource at all sites, in the form of `Group.holds`."""
        held = dict.fromkeys(key for site in self.site_params for key in self.at_site(site).local_holds)
        return tuple(held) or self.local_holds

    @property
    def local_holds(self) -> tuple[str, ...]:
        """The exclusive resources in `params`."""
        return tuple(
            f"{value.exclusive} {value.identity}" for value in self.param_values if getattr(value, "exclusive", "")
        )

    def exclusive_names(self, kind: str) -> tuple[str, ...]:
        """Return the names of this resource's exclusive values of one category, such as "pool"."""
        return tuple(str(value) for value in self.param_values if getattr(value, "exclusive", "") == kind)

    def unit(self, group: str) -> Unit:
        return Unit(group, self.name, self.type)


@dataclass(frozen=True)
class Monitor:
    """A configured health check of an application. A bad check result makes `resource` unhealthy."""

    name: str
    type: str
    params: Any  # an instance of the type's parameter class
    resource: str
    watch: Watch = Watch(within_s=5.0)
    tries: int = 2  # the number of consecutive bad results that confirm a failure
    start_wait_s: float = 30.0  # bad results are ignored for this long after a start
    zone: str = ""  # the zone in which the check runs
    steps: Steps = Steps()
    compared: bool = False  # a bad result counts only if another node gets a better one
    is_resource_guessed: bool = field(default=False, compare=False)  # neither `resource` nor `zone` has selected it
    site_params: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)  # as in `Resource`
    restart_scope: str = "resource"  # or "group"

    def at_site(self, site: str) -> "Monitor":
        params = self.site_params.get(site, next(iter(self.site_params.values()), self.params))
        return self if params is self.params else replace(self, params=params)

    @property
    def members(self) -> tuple[str, ...]:
        """The names of the monitors that this monitor combines."""
        return tuple(getattr(self.params, "of", ()))


@dataclass(frozen=True)
class Rules:
    """The placement rules of a group. Relations and priority include the effects of other groups' rules."""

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
    def is_independent(self) -> bool:
        """Whether the group can start regardless of where other groups run."""
        return not (self.uses or self.together or self.apart or self.after)


@dataclass(frozen=True)
class ReplicaRoute:
    """How a replica is copied from one source to one standby. The first four fields are as in `ReplicaSpec`."""

    every_s: float
    max_loss_s: float
    link: str = ""
    limit: int = 0
    limit_entry: str = ""  # the entry of `standbys` that sets `limit`; routes with the same entry share the limit
    is_distant: bool = False  # the standby is remote, manual or slowed down, so the others do not wait for it


@dataclass(frozen=True)
class ReplicaSpec:
    """A group's replicated dataset, and how it is copied."""

    resource: str
    dataset: str
    every_s: float
    max_loss_s: float  # 0: only an operator may accept a loss
    link: str = ""  # the LAN link or network that carries the data; empty for any LAN link
    limit: int = 0  # bytes a second; 0 for no limit
    standbys: tuple[str, ...] = ()  # the names of the entries of that key
    # By source and standby: the routes that differ from the settings above.
    routes: Mapping[tuple[str, str], ReplicaRoute] = field(default_factory=dict)
    lacks_max_loss: bool = False  # the bound of some standby is 0 without the user having chosen that

    @cached_property
    def default_route(self) -> ReplicaRoute:
        return ReplicaRoute(self.every_s, self.max_loss_s, self.link, self.limit)

    def route(self, source: str, standby: str) -> ReplicaRoute:
        """`source` is empty if it is not known."""
        return self.routes.get((source, standby), self.default_route)


@dataclass(frozen=True)
class DrillSettings:
    """The schedule and the limits of a group's drills."""

    every_s: float = 0.0  # 0: only on request
    window: str = ""  # the daily time window in which a scheduled drill may begin; empty for any time
    timeout_s: float = 900.0
    space: int = 1 << 30  # bytes


@dataclass(frozen=True)
class ApplicationParts:
    """One independent application. It serves only if all that it needs does, so a pool is a part of many."""

    resources: frozenset[str]
    interval_s: float  # the longest interval of their health checks and monitors


@dataclass(frozen=True)
class Group:
    name: str
    nodes: tuple[str, ...]  # in order of preference
    resources: tuple[Resource, ...]  # in the file's order
    failback: str = "manual"  # or "automatic", or a daily time window such as "02:00-04:00"
    # Like `Resource.watch`, these fields do not affect what runs.
    monitors: tuple[Monitor, ...] = field(default=(), compare=False)
    rules: Rules = field(default_factory=Rules, compare=False)
    replica: ReplicaSpec | None = field(default=None, compare=False, repr=False)  # derived from `resources`
    drill: DrillSettings | None = field(default=None, compare=False, repr=False)
    manual_nodes: tuple[str, ...] = field(default=(), compare=False, repr=False)  # they take over only on request
    # The site of every node of the cluster, if the group has several sites and changes between them only on request.
    node_sites: Mapping[str, str] = field(default_factory=dict, compare=False, repr=False)
    # If the replicated dataset is on a shared pool: the group of that pool, and its nodes. Other nodes have their own.
    pool_group: str = field(default="", compare=False, repr=False)
    pool_nodes: tuple[str, ...] = field(default=(), compare=False, repr=False)
    pool_users: tuple[str, ...] = field(default=(), compare=False, repr=False)  # the groups whose `pool_group` this is

    @cached_property
    def has_manual_standbys(self) -> bool:
        return bool(self.manual_nodes or self.node_sites)

    @cached_property
    def depends_on_site(self) -> bool:
        return any(resource.site_params for resource in self.resources)

    @cached_property
    def _resources_by_name(self) -> dict[str, Resource]:
        return {resource.name: resource for resource in self.resources}

    def find_resource(self, name: str) -> Resource | None:
        return self._resources_by_name.get(name)

    def with_dependencies(self, names: Iterable[str]) -> set[str]:
        """Return these resources and all that they need, directly or indirectly."""
        found: set[str] = set()
        pending = list(names)
        while pending:
            name = pending.pop()
            if name not in found and name in self._resources_by_name:
                pending += self._resources_by_name[name].needs
            found.add(name)
        return found

    @cached_property
    def applications(self) -> Mapping[str, ApplicationParts]:
        """The independent applications, by the names of their main resources. Empty if there is only one."""
        members = self._list_application_members()
        intervals_s = {resource.name: resource.watch.every_s for resource in self.resources}
        for monitor in self.monitors:
            intervals_s[monitor.resource] = max(intervals_s.get(monitor.resource, 0.0), monitor.watch.every_s)
        applications = {}
        for name in members if len(members) > 1 else ():
            resources = frozenset(self.with_dependencies(members[name]))
            applications[name] = ApplicationParts(resources, max(intervals_s.get(part, 0.0) for part in resources))
        return applications

    @cached_property
    def resources_by_application(self) -> Mapping[str, frozenset[str]]:
        """The resources of each application, also of the only one. A group without servers stands for itself."""
        if self.applications:
            return {name: parts.resources for name, parts in self.applications.items()}
        name = next(iter(self._list_application_members()), self.name)
        return {name: frozenset(resource.name for resource in self.resources)}

    def _list_application_members(self) -> dict[str, set[str]]:
        """An application is a zone with all that runs in it, or a server outside the zones that no other needs."""
        servers = [resource for resource in self.resources if resource.has_clients]
        zones = {item.zone_name: item.name for item in servers if item.recovery_role == "container" and item.zone_name}
        needed = self.with_dependencies(name for server in servers for name in server.needs)
        members = {
            server.name: {server.name}
            for server in servers
            if server.recovery_role == "container" or not (server.name in needed or server.zone_name in zones)
        }
        for resource in self.resources:
            if resource.zone_name in zones:
                members[zones[resource.zone_name]].add(resource.name)
            elif resource.recovery_role == "support":  # such as an address that comes up after its server
                for name in resource.needs:
                    if name in members and self.with_dependencies([name]).issuperset(resource.needs):
                        members[name].add(resource.name)
        return members

    @cached_property
    def applications_by_resource(self) -> Mapping[str, list[str]]:
        """The applications that each resource is a part of."""
        users: dict[str, list[str]] = {}
        for name, application in self.applications.items():
            for resource in application.resources:
                users.setdefault(resource, []).append(name)
        return users

    @cached_property
    def monitors_by_resource(self) -> Mapping[str, list[Monitor]]:
        monitors: dict[str, list[Monitor]] = {}
        for monitor in self.monitors:
            monitors.setdefault(monitor.resource, []).append(monitor)
        return monitors

    @cached_property
    def reporting_monitors(self) -> frozenset[str]:
        """The monitors that only report, because they have no recovery action."""
        return frozenset(
            monitor.name
            for monitor in self.monitors
            if not (monitor.steps.restarts or monitor.steps.moves) and monitor.steps.final == "nothing"
        )

    def at_site(self, site: str) -> "Group":
        """Return the group with its parameters at a site. A site that has none gets those of the first one."""
        if not self.depends_on_site:
            return self
        resources = tuple(resource.at_site(site) for resource in self.resources)
        return replace(self, resources=resources, monitors=tuple(monitor.at_site(site) for monitor in self.monitors))

    @property
    def unit(self) -> Unit:
        return Unit(self.name)

    @property
    def units(self) -> tuple[Unit, ...]:
        """The units of the resources, followed by the group's own."""
        return (*(resource.unit(self.name) for resource in self.resources), self.unit)

    @cached_property
    def holds(self) -> tuple[str, ...]:
        """The exclusive resources, such as "pool tank" or "address 10.0.0.9". No other group may use them at the same
        time.
        """
        return tuple(sorted(held for resource in self.resources for held in resource.holds))

    @property
    def pools(self) -> tuple[str, ...]:
        """The names of the group's ZFS pools."""
        return tuple(pool for resource in self.resources for pool in resource.exclusive_names("pool"))


@dataclass(frozen=True)
class Alert:
    """A recipient of notifications about incidents."""

    name: str
    type: str
    params: Any  # an instance of the type's parameter class
    when: tuple[str, ...] = ()  # the conditions to report (`AlertCondition`); empty for all
    groups: tuple[str, ...] = ()  # the groups to report on; empty for all groups and the hosts
    ping_s: float = 0.0  # if not 0, the recipient gets only a ping at this interval


@dataclass(frozen=True)
class Trigger:
    """The group state change that sends an event to a remote cluster."""

    group: str
    when: str  # "online" or "offline"


@dataclass(frozen=True)
class Reaction:
    """The response to a remote cluster's event: for each of `groups`, restart a resource or run a command."""

    groups: tuple[str, ...]
    restart: str
    run: str


@dataclass(frozen=True)
class ClusterLink:
    name: str  # the name of the remote cluster
    key_file: str
    addresses: tuple[str, ...]
    port: int
    listen: tuple[str, ...]
    send: Mapping[str, Trigger]
    receive: Mapping[str, Reaction]


@dataclass(frozen=True)
class FormerName:
    """The name that an object had under CLUSTERPRO, and the objects that have taken its place."""

    name: str
    targets: tuple[str, ...]  # names of nodes, links or groups; GROUP.NAME for resources and monitors
    type: str = ""  # CLUSTERPRO's type, such as fip or genw
    comment: str = ""


@dataclass(frozen=True)
class ClusterproNames:
    """The former names of an imported cluster. The servers are in order of priority."""

    cluster: str = ""
    servers: tuple[FormerName, ...] = ()
    heartbeats: tuple[FormerName, ...] = ()
    groups: tuple[FormerName, ...] = ()
    resources: tuple[FormerName, ...] = ()
    monitors: tuple[FormerName, ...] = ()


@dataclass(frozen=True)
class Cluster:
    name: str
    key_file: str
    nodes: Mapping[str, NodeSpec]
    links: Mapping[str, LanLink | SerialLink | DiskLink]
    groups: Mapping[str, Group]
    timing: Timing = Timing()
    holders: Mapping[str, PassiveHolder] = field(default_factory=dict)
    recovery: Recovery = Recovery()
    arbiter: PingArbiter | None = None
    on_double_owner: str = "stop-both"  # or "yield"
    protection: Protection = Protection()
    fence: Mapping[str, tuple[FenceLevel, ...]] = field(default_factory=dict)  # by node
    # networks without a heartbeat link: name -> "10.1.0.0/24"
    networks: Mapping[str, str] = field(default_factory=dict)
    alerts: Mapping[str, Alert] = field(default_factory=dict)
    cluster_links: Mapping[str, ClusterLink] = field(default_factory=dict)
    source: str = ""  # the text of cluster.yaml, as it is sent to the other nodes
    files: Mapping[str, str] = field(default_factory=dict)  # referenced files, such as zones/web1.cfg -> their contents
    retired: Mapping[str, PassiveHolder] = field(default_factory=dict)  # quorum devices of earlier configurations
    monitors: tuple[Monitor, ...] = ()  # host monitors, which have no resource
    single: bool = False  # single mode: one host, which is never reset by an expired lease
    scripts: tuple[str, ...] = ()  # the names of the `files` that are distributed scripts
    clusterpro: ClusterproNames = ClusterproNames()
    unfenced_vms: str = "warn"  # or "wait", "accept"; "notice" acts as "warn"
    site_failover: str = "manual"  # or "automatic"
    device_sites: Mapping[str, str] = field(default_factory=dict)  # quorum device or disk link -> its site, if known
    routed_networks: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # the further subnets of `networks`
    # each setting in `source` that the previous release cannot read, as "PATH" or "PATH: VALUE" -> its format
    setting_formats: Mapping[str, int] = field(default_factory=dict, compare=False, repr=False)
    silent_site: str = "wait"  # or "ignore"
    # the group and name of each share and target with neither an access list nor `access: all`
    unconfirmed_shares: tuple[tuple[str, str], ...] = field(default=(), compare=False)
    no_tie_breaker: str = "warn"  # or "accept"

    @cached_property
    def subnets(self) -> Mapping[str, tuple[str, ...]]:
        """The subnets of each LAN link, and of each network without a link."""
        return {
            **{name: link.networks for name, link in self.links.items() if isinstance(link, LanLink)},
            **{name: (first, *self.routed_networks.get(name, ())) for name, first in self.networks.items()},
        }

    def is_attached(self, node: str, device: str) -> bool:
        """Return False if `device` names a quorum disk or disk link that the node's site does not see."""
        disk = self.holders.get(device) or self.heartbeat_disks.get(device) or self.retired.get(device)
        return not isinstance(disk, DiskHolder) or disk.is_attached_to(node)

    @cached_property
    def linking_disks(self) -> tuple[str, ...]:
        """The quorum disks and disk links that carry the frames between all nodes when the networks fail."""
        if not 1 < len(self.nodes) <= MAX_NODES_ON_DISK_LINK:
            return ()
        return tuple(
            name
            for name, disk in {**self.holders, **self.heartbeat_disks}.items()
            if isinstance(disk, DiskHolder) and all(map(disk.is_attached_to, self.nodes))
        )

    @cached_property
    def sites(self) -> Mapping[str, tuple[str, ...]]:
        """The nodes of each site, in the file's order. Empty in a cluster without sites."""
        names = dict.fromkeys(node.site for node in self.nodes.values() if node.site)
        return {site: tuple(node.name for node in self.nodes.values() if node.site == site) for site in names}

    def list_sites_to_await(self, group: str) -> tuple[str, ...]:
        """Return the sites that must be heard before the group starts after a break in quorum (rule 24)."""
        nodes = set(self.groups[group].nodes)
        sites = tuple(site for site, members in self.sites.items() if not nodes.isdisjoint(members))
        return sites if len(sites) > 1 and self.silent_site == "wait" else ()

    def is_unused(self, node: str) -> bool:
        """Return whether there are groups, and none of them may run on the node."""
        return bool(self.groups) and not any(node in group.nodes for group in self.groups.values())

    def group_at_node(self, name: str, node: str) -> Group:
        return self.groups[name].at_site(self.nodes[node].site if node in self.nodes else "")

    def at_node(self, node: str) -> "Cluster":
        """Return the configuration with the parameters of the node's site. Whatever acts on a host must use this."""
        if not any(group.depends_on_site for group in self.groups.values()):
            return self
        return replace(self, groups={name: self.group_at_node(name, node) for name in self.groups})

    @cached_property
    def parts(self) -> "frozenset[str]":
        """GROUP.NAME for every resource and monitor, and .NAME for every host monitor."""
        return frozenset(
            [
                *(
                    f"{group.name}.{part.name}"
                    for group in self.groups.values()
                    for members in (group.resources, group.monitors)
                    for part in members
                ),
                *(f".{part.name}" for part in self.monitors),
            ]
        )

    @property
    def heartbeat_disks(self) -> Mapping[str, DiskHolder]:
        """The partitions that are heartbeat links but not quorum disks.

        They are read and written alike, but do not vote.
        """
        quorum_disks = [
            (holder.device, holder.devices) for holder in self.holders.values() if isinstance(holder, DiskHolder)
        ]
        return {
            name: DiskHolder(name, link.device, link.devices)
            for name, link in self.links.items()
            if isinstance(link, DiskLink) and (link.device, link.devices) not in quorum_disks
        }

    @cached_property
    def digest(self) -> str:
        """The SHA-256 of the text and the referenced files, in hex.

        Nodes with equal digests run the same configuration.
        """
        import hashlib

        checksum = hashlib.sha256(self.source.encode())
        for name in sorted(self.files):
            checksum.update(f"\0{name}\0{self.files[name]}".encode())
        return checksum.hexdigest()
