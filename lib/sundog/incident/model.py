"""An incident, as commands, the console and alerts get it."""

from typing import Any, Mapping, NamedTuple, Optional

Entry = Mapping[str, Any]

#: How a group is. All but the first and the last: nobody can use it, or not all of it.
SERVES = "serves"
STARTING = "starting"
STOPPING = "stopping"
DOWN = "down"
NOWHERE = "nowhere"
WAITS = "waits"
BLOCKED = "blocked"
ILL = "ill"
OFF = "off"


class Fared(NamedTuple):
    """How a group fared in an incident.

    `away_s`: its downtime, up to now if it is still down; None: no node has seen the outage begin and end.
    """

    group: str
    state: str
    was: str  # where it served before; "": nowhere
    node: str  # where it is, or is going to
    since: str  # in this state, UTC
    away_s: Optional[float]
    why: str  # of what it is in now
    code: str  # which said so


class Lost(NamedTuple):
    node: str
    since: str
    back: str  # when it joined again or was removed; "": not yet
    removed: bool = False


class Finding(NamedTuple):
    """What moves no group: a bad answer to a host's own monitor, or a warning of any monitor or resource."""

    node: str
    group: str
    name: str
    warning: bool


class Incident(NamedTuple):
    """`ended` is empty while it lasts. A host may come back later, which is the last of it."""

    id: str
    began: str
    ended: str
    changed: str  # when the last of it happened
    asked: bool  # planned work, and all of it went well
    cause: str
    groups: tuple[Fared, ...]
    nodes: tuple[Lost, ...]
    leaderless: str  # the host that hears no leader; "": it hears one
    late: bool  # no node has seen it happen, only its result
    own: bool  # it has changed nothing in the ledger, so `by` reports it, not the leader
    entries: tuple[Entry, ...]
    finding: Optional[Finding] = None  # it is about this alone
    by: str = ""  # the node that has opened an `own` incident
    lasted_s: Optional[float] = None  # by a monotonic clock; None while it lasts
