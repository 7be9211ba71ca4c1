"""Tracks the fence operations of one leader, and the boots that are proven to have ended.

Proof is kept by node and boot ID, so it never applies to a later boot (rule 5). Times are seconds on the leader's
clock.
"""

from dataclasses import dataclass, replace
from typing import Optional

from sundog.core.ledger.effects import Fence
from sundog.core.ledger.events import FenceDone
from sundog.core.member.membership import NEVER

Key = tuple[str, str]  # node, boot ID
_LONGEST_PAUSE_S = 30.0


def key(node: str, boot_id: str) -> Key:
    """Return the key of a fence status.

    It includes the boot ID, so that proof never applies to another boot of the node.
    """
    return node, boot_id


@dataclass(frozen=True)
class Course:
    """The progress of fencing one boot."""

    tries: int = 0
    running: bool = False  # the devices are working, and a FenceDone will follow
    retry_at: float = NEVER
    over: bool = False  # the boot is proven to be off or barred
    at: float = NEVER  # when the devices replied, or the operator confirmed
    said: str = ""  # the text of that reply or confirmation
    barred: bool = False  # only its disk access is blocked, so it may still send frames


def leasable(status: Course) -> bool:
    """Return whether this boot may get another lease (rule 5).

    A barred boot may not, so that its IP addresses end with its last lease.
    """
    return not (status.over and status.barred)


_NONE = Course()


class Proofs:
    """The fence status of each boot. It is kept in memory only: a new leader asks the devices again."""

    def __init__(self) -> None:
        self.courses: dict[Key, Course] = {}
        self.ordered: set[Key] = set()  # boots that an operator wants fenced; each is tried once

    def course(self, node: str, boot_id: str) -> Course:
        return self.courses.get(key(node, boot_id), _NONE)

    def over(self, node: str, boot_id: str) -> bool:
        return self.course(node, boot_id).over

    def barred_at(self, node: str, boot_id: str) -> Optional[float]:
        """Return since when a barred boot has been granted no lease, or None if the boot is not barred."""
        course = self.course(node, boot_id)
        return None if leasable(course) else course.at

    def planned(
        self, now: float, fences: list[Fence], confirmed: dict[Key, str], ordered: set[Key], refuted: dict[Key, str]
    ) -> None:
        """Record a plan's fence operations, operator confirmations and orders, and refuted device replies."""
        for fence in fences:
            before = self.course(fence.node, fence.boot_id)
            self.courses[key(fence.node, fence.boot_id)] = replace(before, running=True)
        for boot, reason in confirmed.items():
            self.courses[boot] = Course(over=True, at=now, said=reason)
        for boot, reason in refuted.items():
            self.courses[boot] = replace(self.courses[boot], over=False, said=reason)
        self.ordered |= ordered

    def done(self, now: float, event: FenceDone, timeout_s: float) -> None:
        """Record the result of a fence operation.

        A failed one is retried after a pause that doubles from one timeout up to 30 s.
        """
        boot = key(event.node, event.boot_id)
        before = self.course(event.node, event.boot_id)
        self.ordered.discard(boot)
        pause_s = min(timeout_s * 2 ** min(before.tries, 10), _LONGEST_PAUSE_S)
        self.courses[boot] = Course(
            before.tries + 1,
            False,
            now + pause_s,
            before.over or event.ok,
            now,
            event.reason,
            event.barred if event.ok else before.barred,
        )
