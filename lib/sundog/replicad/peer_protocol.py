"""The requests that the services of two nodes send each other. Each has one reply, after which the channel is free.

1. The source asks for the standby's INVENTORY, before its first round and after each failure.
2. The source offers a ROUND with its manifest. The standby plans it, so a peer never names a dataset to be written.
3. For each snapshot that it lacks, the standby requests a STREAM from the source, on connections of its own.
4. The standby records the round in its pool, and only then replies to the offer.

Readers ignore unknown fields, because nodes are upgraded one at a time.
"""

import enum

from sundog.json_types import Plain
from sundog.messages import msg
from sundog.records import dataclass
from sundog.replicad.faults import FaultError, classify_error
from sundog.replication._user_hold import UserHold
from sundog.replication.duties import Duty, DutyList, ReplicationFault, TimelineEnd, decode_message, encode_message
from sundog.replication.transport.channel import ChannelBroken, PeerChannel
from sundog.replication.zfs.interface import ZfsError


class PeerOperation(str, enum.Enum):
    INVENTORY = "inventory"
    ROUND = "round"
    STREAM = "stream"
    VERIFY = "verify"
    DROP = "drop"  # destroy the copy, if the round of the manifest can replace it


@dataclass(frozen=True)
class ReplicaAddressing:
    """The replica that a request is about, as its sender sees it. `path` is the dataset's name below its pool."""

    cluster: str
    group: str
    path: str
    source: str
    epoch: int
    standby: str


@dataclass(frozen=True)
class WantedStream:
    """The snapshot `guid` of the offered `round`, in full or from the snapshot `base`."""

    round: int
    guid: int
    base: int | None = None
    resume_token: str | None = None


@dataclass(frozen=True)
class ServiceRequest:
    operation: PeerOperation
    replica: ReplicaAddressing
    manifest: str = ""  # for ROUND, VERIFY and DROP
    stream: WantedStream | None = None
    kept: tuple[str, ...] = ()  # for DROP: the kept datasets that go too
    # `holds` and `inherited_holds` belong to the manifest, but 0.7.0 expects them here.
    holds: tuple[UserHold, ...] = ()
    inherited_holds: tuple[UserHold, ...] = ()


@dataclass(frozen=True)
class ServiceReply:
    fault: ReplicationFault | None = None
    zfs_failure: str = ""
    round: int = 0  # INVENTORY: the standby's last complete round
    needed: tuple[
        int, ...
    ] = ()  # INVENTORY: the GUIDs that the standby would go on from; ROUND: those of its kept data
    differences: tuple[str, ...] = ()  # VERIFY
    position: TimelineEnd | None = None  # INVENTORY: of `round`


def address_replica(duties: DutyList, duty: Duty, standby: str) -> ReplicaAddressing:
    return ReplicaAddressing(
        duties.cluster, duty.group, duty.dataset.partition("/")[2], duty.source, duty.epoch, standby
    )


def call_peer(channel: PeerChannel, request: ServiceRequest) -> ServiceReply:
    """Send a request and wait for its reply. Raises FaultError, ChannelBroken."""
    channel.send_message(encode_message(request))
    return check_reply(channel.receive_message())


def check_reply(message: Plain) -> ServiceReply:
    try:
        reply = decode_message(ServiceReply, message)
    except ValueError as error:
        raise ChannelBroken(msg("the peer sent an invalid reply: {error}", error=error)) from None
    if reply.fault is not None:
        raise FaultError(reply.fault, reply.zfs_failure)
    return reply


def failure_reply(error: Exception, node: str, peer: str) -> ServiceReply:
    return ServiceReply(classify_error(error, node, peer), error.failure.value if isinstance(error, ZfsError) else "")
