"""Reads the power state of a silent node, so that its groups need not wait for its lease to expire (rule 22).

A reading of "off" takes the place of the lease, so it counts only from a *verified* device. A device is verified for
one boot of a node in two steps. The node first asks its own controller, through the local driver, for the controller's
address, which must be the address of the fence device. The device must then read "on". Any later "off" from it shows
that this boot has ended, whatever the host has done since.

Each node verifies and reads for itself, because the silent node may be the leader. To spare the controllers, only the
leader and the first candidates do so, and the number of readings is limited. Without a reading, the failover waits for
the lease as usual. Times are seconds on this node's clock.
"""

from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import NamedTuple

from sundog.config.model import FenceLevel, Timing
from sundog.core.ledger.ledger import Member
from sundog.core.member.lease_expiry import BootEnd
from sundog.core.member.membership import NEVER, Membership
from sundog.core.messages.effects import Effect, JournalMessage, ReadPower, Send
from sundog.core.messages.events import PowerRead
from sundog.core.messages.frames import AskController
from sundog.messages import msg
from sundog.records import dataclass

#: Heartbeat intervals of silence after which the power is read, and between two readings.
SILENT_BEATS = 2
#: A silent node's device is read at most this often within the window.
MAX_READINGS = 4
READING_WINDOW_S = 60.0
_MAX_PENDING_READINGS = 4  # of all devices together; each may start a process
_LONGEST_RETRY_S = 600.0
READ_OFF_WHILE_HEARD = msg("its fence device has read off while it was sending heartbeats")


class Verification(NamedTuple):
    """The verified device of a node, or the reason why it has none."""

    level: FenceLevel | None
    reason: str = ""


@dataclass
class DeviceRecord:
    """What this node knows about the fence device of one boot of another node."""

    boot_id: str
    levels: Sequence[FenceLevel]  # as configured; a change begins a new record
    own_level: FenceLevel | None = None  # the level that is the host's own controller
    has_read_on: bool = False
    is_distrusted: bool = False  # it has read "off" while the boot was running
    retry_at: float = NEVER  # of the verification
    tries: int = 0
    logged: str = ""  # the last reason why it is not verified
    request: int = 0  # the reading in progress, or 0
    began_at: float = NEVER  # when the last reading was requested
    off_at: float | None = None  # when the last reading returned, if it was "off"
    reason: str = ""  # the text of that reading
    recent: deque[float] = field(default_factory=lambda: deque(maxlen=MAX_READINGS))  # when it was read for a silence


def is_own_controller(level: FenceLevel, address: str) -> bool:
    """Return whether the level is the controller whose address the host has read through its local driver (rule 22)."""
    return bool(address) and level.controller == address


def is_verified(record: DeviceRecord) -> bool:
    """Return whether "off" from this device proves that the boot has ended (rule 22).

    A controller may report a state that it has cached. An "off" that follows an "on" of this boot is not that old.
    """
    return record.own_level is not None and record.has_read_on and not record.is_distrusted


class PowerWatch:
    """Verifies the other nodes' devices, and reads them when a node falls silent. Effects are appended to `out`."""

    def __init__(self, peers: Membership, out: list[Effect]) -> None:
        self._peers = peers
        self._out = out
        self._records: dict[str, DeviceRecord] = {}
        self._requests = 0

    def watch(self, members: Mapping[str, Member], fence: Mapping[str, Sequence[FenceLevel]]) -> None:
        """Keep a record for the boot of each of these members, and forget all other boots."""
        before = self._records
        self._records = {}
        for node, member in members.items():
            record = before.get(node)
            if record is None or record.boot_id != member.boot_id or record.levels != fence[node]:
                record = DeviceRecord(member.boot_id, fence[node])
            self._records[node] = record

    def verification_of(self, node: str) -> Verification | None:
        """Return the result of the verification, or None if the node is not watched."""
        record = self._records.get(node)
        if record is None:
            return None
        if is_verified(record):
            return Verification(record.own_level)
        if record.is_distrusted:
            return Verification(None, READ_OFF_WHILE_HEARD)
        return Verification(None, record.logged or msg("its fence device has not been verified yet"))

    def check_node(self, now: float, node: str, timing: Timing) -> bool:
        """Continue the verification of a node that is heard. Return whether the node is silent instead."""
        record = self._records[node]
        heard_at = self._peers.last_frame_at(node, record.boot_id)
        if record.off_at is not None and heard_at > record.off_at + timing.timeout_s / 2:
            self._distrust(node, record)
        if now >= self._peers.last_heard(node) + SILENT_BEATS * timing.beat_s:
            return True
        if now >= record.retry_at and not (is_verified(record) or record.is_distrusted or record.request):
            record.retry_at = now + min(timing.timeout_s * 2 ** min(record.tries, 12), _LONGEST_RETRY_S)
            record.tries += 1
            self._out.append(Send(node, AskController()))
        return False

    def _distrust(self, node: str, record: DeviceRecord) -> None:
        text = msg(
            "{reason}, but {node} is still sending heartbeats: check that this is {node}'s fence device",
            reason=record.reason,
            node=node,
        )
        self._out.append(JournalMessage("FENCE-WRONG", "error", text, "", node))
        record.is_distrusted = True
        record.off_at = None

    def handle_controller_address(self, now: float, node: str, boot_id: str, address: str) -> None:
        """Handle a boot's report of its controller's address, and read that controller if it is a fence device."""
        record = self._records.get(node)
        if record is None or record.boot_id != boot_id or record.has_read_on or record.is_distrusted or record.request:
            return
        record.own_level = next((level for level in record.levels if is_own_controller(level, address)), None)
        if record.own_level is not None:
            self._read(now, node, record)
        elif address:
            self._log_unverified(
                node,
                record,
                msg("its own controller has the address {address}, and no fence device has", address=address),
            )
        else:
            self._log_unverified(
                node, record, msg("it cannot read the address of its controller with 'ipmitool lan print'")
            )

    def _log_unverified(self, node: str, record: DeviceRecord, reason: str) -> None:
        if reason != record.logged:
            record.logged = reason
            text = msg(
                "a failover after a power loss of {node} will wait for its lease: {reason}", node=node, reason=reason
            )
            self._out.append(JournalMessage("FENCE-UNVERIFIED", "info", text, "", node))

    def read_silent_node(self, now: float, node: str, timing: Timing) -> None:
        """Read the power state of a silent node, if its device is verified and has not been read too often."""
        record = self._records[node]
        if (
            not is_verified(record)
            or record.request
            or now < record.began_at + SILENT_BEATS * timing.beat_s
            or self._find_end(now, node, record, timing) is not None
            or (len(record.recent) == MAX_READINGS and now < record.recent[0] + READING_WINDOW_S)
            or sum(is_verified(other) for other in self._records.values() if other.request) >= _MAX_PENDING_READINGS
        ):
            return
        record.recent.append(now)
        self._read(now, node, record)

    def _read(self, now: float, node: str, record: DeviceRecord) -> None:
        assert record.own_level is not None
        self._requests += 1
        record.request = self._requests
        record.began_at = now
        record.off_at = None
        self._out.append(ReadPower(record.request, node, record.own_level))

    def handle_reading(self, now: float, event: PowerRead) -> None:
        """Record the result of a reading, unless it was requested for another boot or another device."""
        record = self._records.get(event.node)
        if record is None or record.request != event.request:
            return
        record.request = 0
        record.reason = event.reason
        if event.is_on is False:
            record.off_at = now
        elif event.is_on and not record.has_read_on:
            record.has_read_on = True
            text = msg(
                "a failover after a power loss of {node} need not wait for its lease: {reason}",
                node=event.node,
                reason=event.reason,
            )
            self._out.append(JournalMessage("FENCE-VERIFIED", "info", text, "", event.node))
        if not record.has_read_on:
            self._log_unverified(event.node, record, event.reason)

    def ended_boots(self, now: float, timing: Timing) -> list[BootEnd]:
        """Return the boots that a current reading proves to have ended."""
        found = (self._find_end(now, node, record, timing) for node, record in self._records.items())
        return [end for end in found if end is not None]

    def _find_end(self, now: float, node: str, record: DeviceRecord, timing: Timing) -> BootEnd | None:
        # A host that has been heard since, or has had time to boot, may have come up with active resources (rule 11).
        if (
            record.off_at is None
            or not is_verified(record)
            or self._peers.last_heard(node) >= record.began_at
            or now >= record.began_at + timing.timeout_s
        ):
            return None
        return BootEnd(node, record.boot_id, record.off_at, True, record.reason)
