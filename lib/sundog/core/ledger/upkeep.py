"""What is set aside for maintenance: the cluster or a group is suspended, a node is drained. Values of the ledger.

An entry holds until it is taken out, whatever any clock says. Its times are for people; when its end has passed by the
wall clock of the leader's host, the coordinator there asks for it to be taken out (daemon/ends.py). No lease, and no
proof that an owner is gone, depends on any of it.
"""

from dataclasses import dataclass
from typing import Mapping, Optional

#: Keys of Ledger.upkeep: the cluster, or one of these and a name.
CLUSTER = ""
_GROUP = "group "
_NODE = "node "
#: One resource or monitor. Requests name it in place of a group, as in Cluster.parts.
_PART = "part "


@dataclass(frozen=True)
class Upkeep:
    reason: str
    by: str
    since: int  # seconds since 1970, by the clock of the host where it was asked for
    until: int = 0  # the same; 0: until somebody resumes it
    fails_over: bool = False  # suspended: a group whose owner is gone starts elsewhere all the same

    def __str__(self) -> str:
        return f"{self.reason} ({self.by})"


Entries = Mapping[str, Upkeep]


def key(group: str = "", node: str = "") -> str:
    if "." in group and not node:
        return f"{_PART}{group}"
    return f"{_NODE}{node}" if node else f"{_GROUP}{group}" if group else CLUSTER


def subject(name: str) -> str:
    """What a key means, for a sentence."""
    if name.startswith(_PART):
        return name.replace(f"{_PART}.", "monitor ").removeprefix(_PART)
    return name or "the cluster"


def scope(name: str) -> dict[str, str]:
    """The node, the group, and the resource or monitor that a key names. All three are empty for the cluster."""
    if name.startswith(_NODE):
        return {"node": name.removeprefix(_NODE), "group": "", "name": ""}
    group, _, part = name.partition(" ")[2].partition(".")
    return {"node": "", "group": group, "name": part}


def done(name: str) -> str:
    """What was done to it."""
    return "drained" if name.startswith(_NODE) else "suspended"


def drained(entries: Entries, node: str) -> Optional[Upkeep]:
    return entries.get(key(node=node))


def parts(entries: Entries, group: str) -> set[str]:
    """The suspended resources and monitors of a group; with no group, the host's own monitors."""
    prefix = f"{_PART}{group}."
    return {name[len(prefix) :] for name in entries if name.startswith(prefix)}


def _of(entries: Entries, group: str) -> list[Upkeep]:
    return [entries[name] for name in (key(group), CLUSTER) if name in entries]


def suspended(entries: Entries, group: str) -> Optional[Upkeep]:
    """Why nothing is done about what runs of a group."""
    return next(iter(_of(entries, group)), None)


def held(entries: Entries, group: str) -> Optional[Upkeep]:
    """Why it does not start anywhere, though its owner may be gone."""
    return next((one for one in _of(entries, group) if not one.fails_over), None)
