"""Tracks the fence operations of one leader, and the boots that are proven to have ended.

Proof is kept by node and boot ID, so it never applies to a later boot (rule 5). Times are seconds on the leader's
clock.
"""

from dataclasses import replace

from sundog.core.member.lease_expiry import BootEnd
from sundog.core.member.membership import NEVER
from sundog.core.messages.effects import Fence
from sundog.core.messages.events import FenceDone
from sundog.records import dataclass

BootKey = tuple[str, str]  # node, boot ID
_LONGEST_PAUSE_S = 30.0


def boot_key(node: str, boot_id: str) -> BootKey:
    """Return the key of a fence status.

    It includes the boot ID, so that proof never applies to another boot of the node.
    """
    return node, boot_id


@dataclass(frozen=True)
class FenceStatus:
    """The progress of fencing one boot."""

    tries: int = 0
    running: bool = False  # the devices are working, and a FenceDone will follow
    retry_at: float = NEVER
    is_fenced: bool = False  # the boot is proven to be off or barred
    at: float = NEVER  # when the devices replied, or the operator confirmed
    reason: str = ""  # the text of that reply or confirmation
    barred: bool = False  # only its disk access is blocked, so it may still send frames


def is_leasable(status: FenceStatus) -> bool:
    """Return whether this boot may get another lease (rule 5).

    A barred boot may not, so that its IP addresses end with its last lease.
    """
    return not (status.is_fenced and status.barred)


_NOT_STARTED = FenceStatus()


class FenceTracker:
    """The fence status of each boot. It is kept in memory only: a new leader asks the devices again."""

    def __init__(self) -> None:
        self.statuses: dict[BootKey, FenceStatus] = {}
        self.ordered: set[BootKey] = set()  # boots that an operator wants fenced; each is tried once
        self.ends: dict[BootKey, BootEnd] = {}  # boots that are proven to end before their leases

    def record_end(self, now: float, end: BootEnd) -> None:
        """Record proof that a boot ends before its lease. Only a device's reading also counts as fencing."""
        boot = boot_key(end.node, end.boot_id)
        self.ends[boot] = end
        if end.is_off:
            before = self.status_of(end.node, end.boot_id)
            self.statuses[boot] = replace(before, is_fenced=True, at=now, reason=end.reason, barred=False)

    def end_of(self, node: str, boot_id: str) -> BootEnd | None:
        return self.ends.get(boot_key(node, boot_id))

    def has_ended(self, now: float, node: str, boot_id: str) -> bool:
        """Return whether this boot is proven to have ended, so that none of its leases matters."""
        end = self.end_of(node, boot_id)
        return end is not None and now >= end.at

    def is_read_off(self, node: str, boot_id: str) -> bool:
        """Return whether a verified device has read this boot's host as off."""
        end = self.end_of(node, boot_id)
        return end is not None and end.is_off

    def status_of(self, node: str, boot_id: str) -> FenceStatus:
        return self.statuses.get(boot_key(node, boot_id), _NOT_STARTED)

    def is_fenced(self, node: str, boot_id: str) -> bool:
        return self.status_of(node, boot_id).is_fenced

    def barred_at(self, node: str, boot_id: str) -> float | None:
        """Return since when a barred boot has been granted no lease, or None if the boot is not barred."""
        course = self.status_of(node, boot_id)
        return None if is_leasable(course) else course.at

    def record_plan(
        self,
        now: float,
        fences: list[Fence],
        confirmed: dict[BootKey, str],
        ordered: set[BootKey],
        refuted: dict[BootKey, str],
    ) -> None:
        """Record a plan's fence operations, operator confirmations and orders, and refuted device replies."""
        for fence in fences:
            before = self.status_of(fence.node, fence.boot_id)
            self.statuses[boot_key(fence.node, fence.boot_id)] = replace(before, running=True)
        for boot, reason in confirmed.items():
            self.statuses[boot] = FenceStatus(is_fenced=True, at=now, reason=reason)
        for boot, reason in refuted.items():
            self.statuses[boot] = replace(self.statuses[boot], is_fenced=False, reason=reason)
            self.ends.pop(boot, None)
        self.ordered |= ordered

    def record_result(self, now: float, event: FenceDone, timeout_s: float) -> None:
        """Record the result of a fence operation.

        A failed one is retried after a pause that doubles from one timeout up to 30 s.
        """
        boot = boot_key(event.node, event.boot_id)
        before = self.status_of(event.node, event.boot_id)
        self.ordered.discard(boot)
        pause_s = min(timeout_s * 2 ** min(before.tries, 10), _LONGEST_PAUSE_S)
        self.statuses[boot] = FenceStatus(
            before.tries + 1,
            False,
            now + pause_s,
            before.is_fenced or event.ok,
            now,
            event.reason,
            event.barred if event.ok else before.barred,
        )
