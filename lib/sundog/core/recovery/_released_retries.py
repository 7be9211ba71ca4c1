"""The names that core/recovery/retries.py had in 0.4.0. Only aliases.txt refers to this module.

They accept the released calls, and answer by today's rules.
"""

from typing import Mapping, Optional, Sequence

from sundog.config.model import Group
from sundog.core.ledger.ledger import GroupEntry, Member
from sundog.core.recovery._applications import list_optional_resources
from sundog.core.recovery._doubling_pause import DoublingPause
from sundog.core.recovery._rounds import DisplacingRounds, Rounds
from sundog.core.recovery.retries import LONGEST_PAUSE_S, has_working_part


def list_dispensable(group: Group, entry: GroupEntry, node: str) -> tuple[str, ...]:
    return list_optional_resources(group)


def first_round_pause_s(group: Group, failed: str, has_working_follower: bool) -> float:
    return float("inf") if has_working_follower or has_working_part(group, [failed]) else LONGEST_PAUSE_S


class DisruptiveRounds(DisplacingRounds):
    def choose_start(
        self, now: float, able: Sequence[str], displaces: bool, has_working_partner: bool
    ) -> Optional[str]:
        return None if has_working_partner else self.choose_node(now, able, displaces)


class GroupRetries(Rounds):
    def __init__(self) -> None:
        super().__init__()
        self.disruptive = DisruptiveRounds()
        self._failover_pauses = {False: DoublingPause(), True: DoublingPause()}

    def failover_pause(self, host_fault: bool) -> DoublingPause:
        return self._failover_pauses[host_fault]

    def record_unhealthy(self, entry: GroupEntry, members: Mapping[str, Member]) -> None:
        self.record_failure(self.failed_at, entry, entry.cause.resource, has_served=False)

    def choose_move(
        self, now: float, entry: GroupEntry, able: Sequence[str], spared_s: Optional[float], has_served: bool
    ) -> Optional[str]:
        self.record_failure(now, entry, entry.cause.resource, has_served)
        if spared_s is not None and spared_s > LONGEST_PAUSE_S and self.has_moved(entry) and not has_served:
            return None
        return self.choose_target(now, entry, able, is_down=spared_s is None)
