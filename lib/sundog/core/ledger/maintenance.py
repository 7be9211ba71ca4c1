"""The ledger's maintenance records: a suspended cluster, group, resource or monitor, or a drained node.

A record applies until it is removed, regardless of any clock. Its times are informational. When its end has passed by
the wall clock of the leader's host, that host's coordinator requests its removal (daemon/maintenance_expiry.py). No
lease, and no proof that an owner is gone, depends on these records.
"""

from collections.abc import Container, Mapping
from dataclasses import field, replace

from sundog.core.ledger import formats
from sundog.messages import msg
from sundog.records import dataclass

#: The keys of `Ledger.maintenance` are CLUSTER, or one of the prefixes below followed by a name.
CLUSTER = ""
_GROUP = "group "
_NODE = "node "
#: The prefix for one resource or monitor. Requests name it in place of a group, as in Cluster.parts.
_PART = "part "


@dataclass(frozen=True)
class Suspension:
    """One of the suspensions of a subject, with the fields of `MaintenanceRecord`."""

    reason: str
    by: str
    since: int
    until: int
    fails_over: bool
    caller: str
    has_ended: bool = False

    def describe(self) -> str:
        return msg("{comment} ({user})", comment=self.reason, user=self.by)


@dataclass(frozen=True)
class MaintenanceRecord:
    """The reason, author and period of a drain, or of the strictest suspension of a subject (_suspensions.py)."""

    reason: str
    by: str
    since: int  # seconds since 1970, by the clock of the host where it was requested
    until: int = 0  # likewise; 0: until an operator resumes it
    fails_over: bool = False  # for a suspension: the group still fails over if its owner is lost
    caller: str = field(default="", metadata=formats.IN_SEVENTH)  # describes the process that has requested it
    others: tuple[Suspension, ...] = field(default=(), metadata=formats.IN_SEVENTH)
    # For a drain: groups also move to a node on which some of their applications would not start.
    accepts_outage: bool = field(default=False, metadata=formats.IN_EIGHTH)

    def __str__(self) -> str:
        return msg("{comment} ({user})", comment=self.reason, user=self.by)

    @property
    def text_length(self) -> int:
        return len(self.reason + self.caller) + sum(len(other.reason + other.caller) for other in self.others)

    def without_texts(self) -> "MaintenanceRecord":
        others = tuple(replace(other, reason="…", caller="") for other in self.others)
        return replace(self, reason="…", caller="", others=others)


MaintenanceRecords = Mapping[str, MaintenanceRecord]


def record_key(group: str = "", node: str = "") -> str:
    """Return the key of the record for a node, a group, a GROUP.PART, or else the cluster."""
    if "." in group and not node:
        return f"{_PART}{group}"
    if node:
        return f"{_NODE}{node}"
    return f"{_GROUP}{group}" if group else CLUSTER


def describe_subject(name: str) -> str:
    """Name the subject of a key, for use in a sentence."""
    if name.startswith(f"{_PART}."):
        return msg("monitor {monitor}", monitor=name.removeprefix(f"{_PART}."))
    if name.startswith(_PART):
        return name.removeprefix(_PART)
    if name.startswith(_GROUP):
        return msg("group {group}", group=name.removeprefix(_GROUP))
    if name.startswith(_NODE):
        return msg("node {node}", node=name.removeprefix(_NODE))
    return name or msg("the cluster")


def parse_key(name: str) -> dict[str, str]:
    """Return the node, the group, and the resource or monitor that a key names. All three are empty for the cluster."""
    if name.startswith(_NODE):
        return {"node": name.removeprefix(_NODE), "group": "", "name": ""}
    group, _, part = name.partition(" ")[2].partition(".")
    return {"node": "", "group": group, "name": part}


def describe_state(name: str, owners: Container[str | None] = ()) -> str:
    """Return "drained" for the key of a node, or "being drained" if it is among `owners`, and else "suspended"."""
    if not name.startswith(_NODE):
        return msg("suspended")
    return msg("being drained") if name.removeprefix(_NODE) in owners else msg("drained")


def find_drain(entries: MaintenanceRecords, node: str) -> MaintenanceRecord | None:
    """Return the record of a drained node, or None."""
    return entries.get(record_key(node=node))


def suspended_parts(entries: MaintenanceRecords, group: str) -> set[str]:
    """Return the suspended resources and monitors of a group, or the suspended host monitors if `group` is empty."""
    prefix = f"{_PART}{group}."
    return {name[len(prefix) :] for name in entries if name.startswith(prefix)}


def _records_for_group(entries: MaintenanceRecords, group: str) -> list[MaintenanceRecord]:
    return [entries[name] for name in (record_key(group), CLUSTER) if name in entries]


def find_suspension(entries: MaintenanceRecords, group: str) -> MaintenanceRecord | None:
    """Return the record that suspends the group or the cluster, or None.

    Sundog does not restart or move a suspended group.
    """
    return next(iter(_records_for_group(entries, group)), None)


def find_part_suspension(entries: MaintenanceRecords, group: str, name: str) -> MaintenanceRecord | None:
    """Return the record that suspends a resource: by itself, or with its group or the cluster."""
    return entries.get(record_key(f"{group}.{name}")) or find_suspension(entries, group)


def find_failover_block(entries: MaintenanceRecords, group: str) -> MaintenanceRecord | None:
    """Return the suspension that keeps the group from starting anywhere, even if its owner is lost, or None."""
    return next((record for record in _records_for_group(entries, group) if not record.fails_over), None)
