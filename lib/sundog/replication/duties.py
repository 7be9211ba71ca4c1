"""The messages between a coordinator and the replication service of its host, and their JSON form.

The service subscribes to the control operation `replica-duties`, and receives the whole `DutyList` at every change.
It sends its whole `ServiceReport` with `replica-report` after each round, and at least once a second.

A round is identified by the GUID of its snapshot of the top dataset; 0 means none. Times are readings of the
coordinator's clock, `sundog.failfast.server.now`. Readers ignore unknown fields, because the two programs are upgraded
one after the other.
"""

import dataclasses
from dataclasses import field
from enum import Enum
from functools import cache
from types import UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints

from sundog.message_codec import attach, restore
from sundog.messages import msg
from sundog.records import dataclass

SERVICE_FMRI = "svc:/system/sundog/replication:default"
#: How long snapshots and records are retained after a replica or a standby has left the configuration.
RETENTION_S = 24 * 3600.0


class ReplicaRole(str, Enum):
    SOURCE = "source"  # this node has the newest data, and sends it
    STANDBY = "standby"  # this node receives from `Duty.source`
    NONE = "none"  # neither: this node is about to start the group, or no source is known


@dataclass(frozen=True)
class ReplicaPeer:
    """Another node of the group. Its `addresses` are tried in order."""

    node: str
    addresses: tuple[str, ...]
    port: int


@dataclass(frozen=True)
class StandbyPace:
    """The interval and the limit for one standby. Standbys with the same `limit_entry` share their limit."""

    node: str
    every_s: float
    limit: int = 0
    limit_entry: str = ""


@dataclass(frozen=True)
class FinalRequest:
    """The group has stopped here: take a last round now, and send it to `nodes`. Each stop has its own `token`."""

    token: str
    nodes: tuple[str, ...]
    name: str = ""  # if set, requests with this name send the same snapshot while the dataset is unchanged


@dataclass(frozen=True)
class Duty:
    """What this node does for the replica of one group.

    A standby accepts a stream only from `source`, and only at `epoch`. With the role NONE, the service sends and
    receives nothing, but still reports its copy.
    """

    group: str
    resource: str
    dataset: str
    role: ReplicaRole
    source: str  # "" if no source is known
    epoch: int
    peers: tuple[ReplicaPeer, ...] = ()
    addresses: tuple[str, ...] = ()  # this node's own addresses, on which a standby listens
    port: int = 0
    base: int = 0  # the round from which the source began
    every_s: float = 1.0
    max_loss_s: float = 0.0
    limit: int = 0  # bytes a second; 0 for no limit
    active: bool = False  # the dataset is in use here, so rounds follow the schedule
    final: FinalRequest | None = None
    paused: bool = False  # no scheduled rounds; a final round and a SYNC task are still carried out
    paces: tuple[StandbyPace, ...] = ()  # of the standbys to which `every_s` and `limit` do not apply

    def pace_of(self, node: str) -> StandbyPace:
        return next((pace for pace in self.paces if pace.node == node), StandbyPace(node, self.every_s, self.limit))


class TaskKind(str, Enum):
    SYNC = "sync"  # on the source: take a round now, and finish when `nodes` have acknowledged it or have failed
    VERIFY = "verify"  # on the source: compare the copies of `nodes` with the last round that each has acknowledged
    REBUILD = "rebuild"  # on the source: have `nodes` drop their copies, and the kept datasets in `kept`
    DISCARD = "discard"  # on any node: destroy the kept dataset `name`
    CHECK_RESTORE = "check-restore"  # on any node: fail if the kept dataset `name` could not be restored
    RELEASE = "release"  # on any node: the resource was removed, so remove Sundog's holds and snapshots


class ReleaseStage(str, Enum):
    """The snapshots and the record of a removed replica are retained for a while, because a rollback needs them."""

    BEGIN = "begin"  # return to the last complete round, and release the holds
    WATCH = "watch"  # remove what is retained if it is useless, or if the pool needs the space
    END = "end"  # remove what is retained


@dataclass(frozen=True)
class ReplicaTask:
    """A single job. It is listed until its result is reported, and the service carries out each `id` once."""

    id: str
    kind: TaskKind
    group: str
    dataset: str
    nodes: tuple[str, ...] = ()
    name: str = ""
    kept: tuple[str, ...] = ()
    stage: ReleaseStage | None = None  # for RELEASE


@dataclass(frozen=True)
class DutyList:
    """Everything that the service has to do. `node` is the name of this node in `cluster`."""

    cluster: str = ""
    node: str = ""
    duties: tuple[Duty, ...] = ()
    tasks: tuple[ReplicaTask, ...] = ()
    is_waiting: bool = False  # the coordinator has just started and knows no duties yet, so the earlier ones remain
    shared: tuple[str, ...] = ()  # the datasets on shared pools, which the service must never import
    shared_elsewhere: tuple[str, ...] = ()  # the datasets whose local pool has the name of other nodes' shared pool


class FaultCode(str, Enum):
    """Why replication fails."""

    UNREACHABLE = "unreachable"  # no connection to the peer's service, or it broke or stalled
    REFUSED = "refused"  # the peer does not accept this source or epoch yet
    NO_POOL = "no-pool"
    NO_DATASET = "no-dataset"
    FOREIGN_DATA = "foreign-data"  # the standby has other data under the dataset's name
    MIXED_PLATFORMS = "mixed-platforms"  # the hosts have different stream formats
    NO_SPACE = "no-space"
    BUSY = "busy"
    GIVEN_UP = "given-up"  # the source no longer keeps a base for this standby, which needs a full copy
    PROPERTY_REJECTED = "property-rejected"  # the standby's ZFS does not accept a property of the source
    DIFFERS = "differs"  # a verification found a difference
    FAILED = "failed"  # anything else; see the detail


@dataclass(frozen=True)
class ReplicationFault:
    """A failure with its cause. `detail` and `remedy` are only displayed."""

    code: FaultCode
    detail: str = ""
    remedy: str = ""


class CopyState(str, Enum):
    UNKNOWN = "unknown"  # not read yet, or the pool is unavailable
    NONE = "none"  # the dataset does not exist
    FOREIGN = "foreign"  # the dataset exists without any round; so does the original before its first start
    PARTIAL = "partial"  # the first copy is not complete
    COMPLETE = "complete"  # `CopyReport.round` is complete


@dataclass(frozen=True)
class KeptDataset:
    """Data that was set aside in place of being overwritten. Only an operator discards it."""

    name: str
    used: int | None = None  # bytes
    created: int | None = None  # seconds since 1970
    diverged: int | None = None  # the time of the last snapshot that it shares with the replica
    guid: int = 0


@dataclass(frozen=True)
class TimelineEnd:
    """A copy's last round on one timeline. `txg` is 0 if a source has taken none on its own timeline."""

    timeline: int
    txg: int


@dataclass(frozen=True)
class CopyReport:
    """This node's own copy."""

    state: CopyState = CopyState.UNKNOWN
    round: int = 0  # the last complete round
    ancestors: tuple[int, ...] = ()  # earlier rounds that this copy descends from, newest first
    was_source: bool = False  # the copy was last used as the source, so it may have writes beyond `round`
    kept: tuple[KeptDataset, ...] = ()
    fault: ReplicationFault | None = None
    created: int = 0  # when `round` was taken, in seconds since 1970; 0 if unknown
    # Just before the pool was read, on the clock of `StandbyReport.taken_at`; None if unknown.
    read_at: float | None = field(default=None, compare=False)
    skipped_properties: ReplicationFault | None = None  # what the last round could not set; it is complete anyway
    history: tuple[TimelineEnd, ...] = ()  # newest first
    started_txg: int = 0  # of a source: its latest round when the group last started on it
    started: int = 0  # of a source: the time of that start, in seconds since 1970; 0 if unknown


@dataclass(frozen=True)
class FullCopyProgress:
    sent: int  # bytes
    total: int | None = None  # estimated


@dataclass(frozen=True)
class StandbyReport:
    """What the source knows of one standby.

    `round` is the last round that the standby has acknowledged as durable, `taken_at` the time just before its
    snapshot, and `epoch` that of the duty under which it was taken.
    """

    node: str
    round: int = 0
    taken_at: float | None = None
    epoch: int = 0
    bytes_behind: int | None = None
    full_copy: FullCopyProgress | None = None
    fault: ReplicationFault | None = None
    suspended_s: float = 0.0  # the source's pool has been suspended for at least this long since `taken_at`
    is_outdated: bool = False  # the tree of the stopped group has changed since this standby's final round
    recopied: str = ""  # a dataset that the standby has had, and that the present or last round sends in full


@dataclass(frozen=True)
class FinalResult:
    """The outcome of a `FinalRequest`, once each of its nodes has the round or has failed. `nodes` have it."""

    token: str
    round: int = 0
    nodes: tuple[str, ...] = ()
    fault: ReplicationFault | None = None


@dataclass(frozen=True)
class ReplicaReport:
    """The state of one duty. `role`, `source` and `epoch` are those of the duty that the service has put into
    effect.
    """

    group: str
    dataset: str
    role: ReplicaRole
    source: str
    epoch: int
    copy: CopyReport = CopyReport()
    standbys: tuple[StandbyReport, ...] = ()
    final: FinalResult | None = None
    is_suspended: bool = False  # this node's pool
    may_hold: bool = False  # false once a pause is in effect, its holds are released, and no round is being sent
    release_fault: ReplicationFault | None = None  # why the holds could not be released for a pause


@dataclass(frozen=True)
class TaskOutcome:
    """The outcome of a task for one node. It has succeeded if there is no fault."""

    node: str
    fault: ReplicationFault | None = None
    round: int = 0
    differences: tuple[str, ...] = ()
    compared: str = ""  # of a verification: what it has compared, and what not; only displayed
    is_retained: bool = False  # of a release: the snapshots and the record are still there


@dataclass(frozen=True)
class TaskResult:
    """The result of a task. The service reports it for as long as the task is listed."""

    id: str
    outcomes: tuple[TaskOutcome, ...] = ()


@dataclass(frozen=True)
class ServiceReport:
    replicas: tuple[ReplicaReport, ...] = ()
    results: tuple[TaskResult, ...] = ()
    lossy_addresses: tuple[str, ...] = ()  # of peers; see net/tcp/_path_health.py


def encode_message(message: Any) -> Any:
    """Convert a message, or a part of one, to the values of JSON. The texts in an object keep their IDs."""
    plain = _encode(message)
    return attach(plain) if isinstance(plain, dict) else plain


def _encode(message: Any) -> Any:
    if isinstance(message, Enum):
        return message.value
    if isinstance(message, tuple):
        return [_encode(item) for item in message]
    if dataclasses.is_dataclass(message):
        return {field.name: _encode(getattr(message, field.name)) for field in dataclasses.fields(message)}
    return message


def decode_message[Message](message_class: type[Message], plain: Any) -> Message:
    """Reverse `encode_message`. Raise ValueError, which names the field, if `plain` is malformed."""
    message: Message = _decode(message_class, restore(plain), message_class.__name__)
    return message


@cache
def _field_types(message_class: type) -> dict[str, Any]:
    return get_type_hints(message_class)


def _decode(kind: Any, plain: Any, where: str) -> Any:
    if get_origin(kind) in (Union, UnionType):
        return None if plain is None else _decode(get_args(kind)[0], plain, where)
    if get_origin(kind) is tuple:
        if not isinstance(plain, list):
            raise ValueError(msg("{where} is not a list", where=where))
        return tuple(_decode(get_args(kind)[0], item, where) for item in plain)
    if issubclass(kind, Enum):
        return _decode_member(kind, plain, where)
    if isinstance(kind, type) and dataclasses.is_dataclass(kind):
        return _decode_object(kind, plain, where)
    if kind is str and isinstance(plain, str):
        return plain
    if type(plain) is kind or (kind is float and type(plain) is int):
        return kind(plain)
    raise ValueError(msg("{where} is not of type {name}", where=where, name=kind.__name__))


def _decode_member(kind: type[Enum], plain: Any, where: str) -> Enum:
    for member in kind:
        if member.value == plain:
            return member
    if kind is FaultCode:  # a cause of a later version is still a failure
        return FaultCode.FAILED
    raise ValueError(msg("{where} has the unknown value {value}", where=where, value=repr(plain)))


def _decode_object(kind: type, plain: Any, where: str) -> Any:
    if not isinstance(plain, dict):
        raise ValueError(msg("{where} is not an object", where=where))
    fields = {
        name: _decode(field_type, plain[name], f"{where}.{name}")
        for name, field_type in _field_types(kind).items()
        if name in plain
    }
    try:
        return kind(**fields)
    except TypeError as error:
        raise ValueError(msg("{where} lacks a field: {error}", where=where, error=error)) from error
