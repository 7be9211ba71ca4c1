"""Turns the errors of replication into the faults that the service reports, and logs them."""

import threading
from collections.abc import Sequence

from sundog.errors import SundogError
from sundog.messages import msg, text_of
from sundog.replication.damage import rebuild_command
from sundog.replication.duties import FaultCode, ReplicationFault
from sundog.replication.model import PlanRefused, RefusalCode
from sundog.replication.receive_guard import CopyInUse
from sundog.replication.transport.channel import ChannelBroken, MessageTooLarge
from sundog.replication.transport.streams import TransferCancelled
from sundog.replication.zfs.interface import ZfsError, ZfsFailure
from sundog.system.log import log
from sundog.text import shorten

#: The errors that a job may end with. Any other is a defect, and ends the service so that SMF starts a new one.
EXPECTED_ERRORS = (SundogError, ChannelBroken, TransferCancelled, OSError)
MAX_DETAIL_LENGTH = 500

_REFUSALS = {
    RefusalCode.NO_DATASET: FaultCode.NO_DATASET,
    RefusalCode.FOREIGN_DATA: FaultCode.FOREIGN_DATA,
    RefusalCode.NOT_SOURCE: FaultCode.REFUSED,
    RefusalCode.STREAM_FORMAT: FaultCode.MIXED_PLATFORMS,
    RefusalCode.TREE_CHANGED: FaultCode.BUSY,
    RefusalCode.KEPT_IN_USE: FaultCode.BUSY,
}
_ZFS_FAILURES = {
    ZfsFailure.NO_SPACE: (
        FaultCode.NO_SPACE,
        msg("free space in the pool on {node}, or raise the quota: zfs list -o space"),
    ),
    ZfsFailure.BUSY: (FaultCode.BUSY, msg("end the programs that use this dataset on {node}")),
    ZfsFailure.SUSPENDED: (FaultCode.NO_POOL, msg("run 'zpool status -x' on {node}")),
}


class FaultError(SundogError):
    """A failure that already has its fault, such as one that a peer has reported."""

    def __init__(self, fault: ReplicationFault, zfs_failure: str = "") -> None:
        super().__init__(fault.detail, fault.remedy, code=f"replica-{fault.code.value}")
        self.fault = fault
        self.zfs_failure = zfs_failure


class SourceFull(FaultError):
    """The source has no space for a round. The standby is not to blame."""

    def __init__(self, node: str, dataset: str) -> None:
        detail = on_node(node, msg("there is no space for a snapshot of {dataset}", dataset=dataset))
        remedy = msg(
            "delete files or your own snapshots in {dataset} on {node}; if that frees nothing within a "
            "minute, free space elsewhere in the pool, or add a disk",
            dataset=dataset,
            node=node,
        )
        super().__init__(ReplicationFault(FaultCode.NO_SPACE, detail, remedy))


def old_copy_fault(group: str, node: str, has_kept: bool) -> ReplicationFault:
    command = rebuild_command(group, node, has_kept)
    return ReplicationFault(
        FaultCode.NO_SPACE,
        on_node(node, msg("the pool has no room for a new copy beside the old one")),
        msg("to drop the old copy, run '{command}'", command=command),
    )


def on_node(node: str, detail: str) -> str:
    """Name the node of a fault. Where the node is already shown, the coordinator uses only the argument `detail`."""
    return msg("{node}: {detail}", node=node, detail=detail)


def limit_detail(detail: str, limit: int = MAX_DETAIL_LENGTH) -> str:
    return shorten(detail, limit)


def refusal(detail: str, remedy: str = "") -> FaultError:
    return FaultError(ReplicationFault(FaultCode.REFUSED, detail, remedy))


def property_fault(node: str, rejections: Sequence[str]) -> ReplicationFault:
    """Return the fault for properties that the ZFS of `node` rejects. Only the first rejection is quoted."""
    more = ", " + msg("and {count} more", count=len(rejections) - 1) if len(rejections) > 1 else ""
    room = MAX_DETAIL_LENGTH - len(on_node(node, more))
    return ReplicationFault(
        FaultCode.PROPERTY_REJECTED,
        on_node(node, limit_detail(rejections[0], room) + more),
        msg(
            "change the property on the source, or give the pool on {node} the feature ('zpool upgrade') or "
            "the space that it needs",
            node=node,
        ),
    )


def classify_error(error: Exception, node: str, peer: str = msg("the peer")) -> ReplicationFault:
    """Return the fault for one of EXPECTED_ERRORS. It has occurred on `node`, possibly in talking to `peer`."""
    if isinstance(error, FaultError):
        return error.fault
    if isinstance(error, MessageTooLarge):
        return ReplicationFault(FaultCode.FAILED, str(error), msg("destroy snapshots that are no longer needed"))
    if isinstance(error, ChannelBroken):
        return ReplicationFault(
            FaultCode.UNREACHABLE,
            limit_detail(msg("{node} has no connection to {peer}: {error}", node=node, peer=peer, error=error)),
            msg("check the replication link, and run 'svcs -x sundog/replication' on {peer}", peer=peer),
        )
    if isinstance(error, TransferCancelled):
        return ReplicationFault(FaultCode.REFUSED, msg("{node} has given up the round", node=node))
    if not isinstance(error, SundogError):
        return ReplicationFault(FaultCode.FAILED, limit_detail(on_node(node, text_of(error))))
    code, remedy = FaultCode.FAILED, error.remedy
    if isinstance(error, CopyInUse):
        code = FaultCode.REFUSED
    elif isinstance(error, PlanRefused):
        code = _REFUSALS.get(error.refusal, code)
    elif isinstance(error, ZfsError) and error.failure in _ZFS_FAILURES:
        code, template = _ZFS_FAILURES[error.failure]
        remedy = template.format(node=node)
    said = msg(" ({output})", output=error.said) if error.said else ""
    return ReplicationFault(code, limit_detail(on_node(node, error.what + said)), remedy)


def log_line(text: str) -> None:
    """Write a line to the SMF log."""
    log(f"sundog-replicad: {text}")


class FaultLog:
    """Logs the beginning and the end of a fault, but not its repetitions."""

    def __init__(self, subject: str) -> None:
        self._subject = subject
        self._code: FaultCode | None = None
        self._lock = threading.Lock()

    def note(self, fault: ReplicationFault | None) -> None:
        with self._lock:
            previous, self._code = self._code, None if fault is None else fault.code
        if fault is not None and fault.code is not previous:
            log_line(f"{self._subject} fails ({fault.code.value}): {fault.detail}")
        elif fault is None and previous is not None:
            log_line(f"{self._subject} works again")
