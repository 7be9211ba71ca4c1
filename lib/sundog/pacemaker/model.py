"""One reading of a Pacemaker cluster, in Pacemaker's terms."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from sundog.errors import SundogError

#: Pacemaker's score INFINITY, which is also the fail count after a failed start or stop.
INFINITY = 1000000
STOPPED = "stopped"
PROMOTED = "promoted"
UNPROMOTED = "unpromoted"
STARTED = "started"
#: The roles of a resource that runs and has no action in progress.
RUNNING_ROLES = (STARTED, PROMOTED, UNPROMOTED)


class PacemakerDown(SundogError):
    """Pacemaker is not installed, does not run, or does not respond."""

    code = "manager-down"


class UnreadableOutput(SundogError):
    """The output of a Pacemaker command is damaged, too large, or in an unknown format."""

    code = "manager-unreadable"


class ClusterNode(NamedTuple):
    """A node. `kind` is member, remote or guest, and `flags` has those of crm_mon's attributes that are true."""

    name: str
    id: str
    kind: str
    flags: frozenset[str]
    health: str

    @property
    def is_up(self) -> bool:
        return "online" in self.flags and self.flags.isdisjoint(("unclean", "pending"))


class Primitive(NamedTuple):
    """A primitive resource, or one instance of it. `nodes` are the nodes on which it is active."""

    id: str
    agent: str
    role: str
    target_role: str
    nodes: tuple[str, ...]
    is_failed: bool
    is_blocked: bool
    is_managed: bool

    @property
    def is_fence_device(self) -> bool:
        return self.agent.startswith("stonith:")

    @property
    def is_running(self) -> bool:
        return bool(self.nodes) and self.role in RUNNING_ROLES and not self.is_failed


#: The primitives that run together: a group, an instance of a clone, or a replica of a bundle.
Instance = tuple[Primitive, ...]


class TopResource(NamedTuple):
    """A resource without a parent, which Sundog presents as a group. `kind` is primitive, group, clone or bundle."""

    id: str
    kind: str
    instances: tuple[Instance, ...]
    is_promotable: bool = False

    @property
    def is_cloned(self) -> bool:
        return self.kind in ("clone", "bundle")

    @property
    def primitives(self) -> Iterator[Primitive]:
        return (primitive for instance in self.instances for primitive in instance)

    @property
    def nodes(self) -> list[str]:
        """The nodes on which any part is active."""
        return list(dict.fromkeys(node for primitive in self.primitives for node in primitive.nodes))

    @property
    def is_managed(self) -> bool:
        """False if any part is in maintenance or has is-managed=false. A blocked resource is unmanaged too."""
        return all(primitive.is_managed or primitive.is_blocked for primitive in self.primitives)


class FailedAction(NamedTuple):
    """The failures of a primitive on a node. `call` identifies the last; it is empty if only a fail count is left."""

    resource: str
    node: str
    fail_count: int
    action: str
    reason: str
    call: str
    is_at_threshold: bool
    interval_s: float = 0.0  # of a recurring action


class Ban(NamedTuple):
    """A location constraint that keeps a resource off a node."""

    constraint: str
    resource: str
    node: str

    @property
    def is_from_command(self) -> bool:
        """True if a move without a target, or a ban, has left it. `crm_resource --clear` removes it."""
        return self.constraint.startswith("cli-ban-")


class ClusterReport(NamedTuple):
    """The output of crm_mon. `surprises` describes the parts of it that this version does not understand."""

    dc: str | None
    has_quorum: bool
    is_in_maintenance: bool
    stops_all: bool
    nodes: Mapping[str, ClusterNode]
    resources: Mapping[str, TopResource]
    fence_devices: tuple[Primitive, ...]
    orphans: tuple[Primitive, ...]
    failures: tuple[FailedAction, ...]
    bans: tuple[Ban, ...]
    surprises: tuple[str, ...]
    is_fencing_enabled: bool = False

    @property
    def is_reliable(self) -> bool:
        """False without a DC or without quorum, when the resources may be active in another partition."""
        return self.dc is not None and self.has_quorum

    def bans_of(self, resource: TopResource) -> list[Ban]:
        ids = {resource.id, *(primitive.id for primitive in resource.primitives)}
        return [ban for ban in self.bans if ban.resource in ids]

    def failures_of(self, resource: TopResource) -> list[FailedAction]:
        ids = {primitive.id for primitive in resource.primitives}
        return [failure for failure in self.failures if failure.resource in ids]


def strip_instance_number(resource_id: str) -> str:
    """Return the ID in the configuration: `web` for `web:1`."""
    name, colon, number = resource_id.rpartition(":")
    return name if colon and number.isdecimal() else resource_id
