"""Released names of the decision core. They accept the released calls, and answer by today's rules."""

from typing import Collection, Iterable, Mapping, Optional, Sequence

from sundog.config._disk_link import MAX_NODES_ON_DISK_LINK
from sundog.config.model import Group, Timing
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.dependencies import DependencyState, list_awaited
from sundog.core.lead.backoff import DoublingPause
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import GroupEntry, Ledger, Member
from sundog.core.member.membership import Membership
from sundog.core.messages.frames import Block
from sundog.core.placement.constraints import NodeConditions as NodeConditions
from sundog.core.placement.group_placement import list_retry_nodes
from sundog.core.placement.standby_forecast import StandbyForecast
from sundog.core.recovery._applications import list_optional_resources
from sundog.core.recovery._rounds import DisplacingRounds, Rounds
from sundog.core.recovery.retries import LONGEST_PAUSE_S, has_working_part
from sundog.core.vote.paxos import PaxosWriter
from sundog.core.vote.quorum_devices import list_correspondents
from sundog.core.vote.voter_view import VoterView
from sundog.json_types import Plain


def with_chosen_data(entry: GroupEntry, node: str) -> GroupEntry:
    """Return the entry as it is, because naming a node no longer chooses between two histories of a replica."""
    return entry


def start_failure_of(resource: str, text: str) -> Cause:
    """Derive the cause from the reason of a failed start, which may begin with the name of its resource."""
    detail = text.removeprefix(f"{resource}: ") if resource else text
    return Cause(codes.RESOURCE_FAILED, resource=resource, detail=detail)


def first_down(group: Group, ledger: Ledger) -> Optional[str]:
    """Return a direct dependency that is not online, or whose owner has left the cluster, or None."""
    return next(
        (awaited.name for awaited in list_awaited(group, ledger, {}) if awaited.state is DependencyState.DOWN), None
    )


def backoff_key(group: str, host_fault: bool) -> str:
    """Return the group's key in `LeaderView.failover_backoff`."""
    return f"{group}/host" if host_fault else group


def choose_retry_node(group: Group, nodes: NodeConditions, ledger: Ledger) -> Optional[str]:
    """Return the first of `list_retry_nodes`, or None."""
    return next(iter(list_retry_nodes(group, nodes, ledger)), None)


def assess_standbys(group: Group, nodes: NodeConditions, ledger: Ledger) -> Plain:
    return StandbyForecast(nodes, ledger).assess(group)


def list_dispensable(group: Group, entry: GroupEntry, node: str) -> tuple[str, ...]:
    return list_optional_resources(group)


def sort_by_oldest_failure(nodes: Iterable[str], entry: GroupEntry) -> list[str]:
    order = {failure.node: position for position, failure in enumerate(entry.failures)}
    return sorted(nodes, key=lambda node: order.get(node, -1))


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
        self.record_failure(self._failed_at, entry, has_served=False)

    def choose_move(
        self, now: float, entry: GroupEntry, able: Sequence[str], spared_s: Optional[float], has_served: bool
    ) -> Optional[str]:
        self.record_failure(now, entry, has_served)
        has_moved = any(node != entry.owner for node in entry.used_moves.values())
        if spared_s is not None and spared_s > LONGEST_PAUSE_S and has_moved and not has_served:
            return None
        return self.choose_target(now, entry, sort_by_oldest_failure(able, entry), is_down=spared_s is None)


def find_sole_owner(ledger: Ledger) -> Optional[str]:
    """Return the member that has all active groups under a lease, if there is exactly one other member."""
    joined = [node for node, member in ledger.members.items() if member.joined]
    if len(joined) != 2 or ledger.detached:
        return None
    owners = ledger.active_owners()
    return next((node for node in joined if owners == {node}), None)


class OwnerPriority:
    """Does nothing, because no leader resigns for an owner (core/disk_relay.py)."""

    def __init__(self, roll: VoterView, writer: PaxosWriter, peers: Membership) -> None:
        """Keep nothing."""

    @property
    def has_priority(self) -> bool:
        return False

    def record_blocks(self, device: str, blocks: Iterable[Block], sent_at: Optional[float], beat_s: float) -> None:
        """Record nothing."""

    def find_cut_off_owner(self, now: float, timing: Timing) -> Optional[str]:
        return None


def is_disk_a_link(nodes: Collection[str], ledger: Ledger) -> bool:
    """Return whether a quorum disk, if there is one, carries the frames between all of these nodes."""
    return len(nodes) <= MAX_NODES_ON_DISK_LINK and supports(ledger.format, Feature.NOTE_SECTIONS)


def find_partner(node: str, nodes: Collection[str], ledger: Ledger) -> Optional[str]:
    """Return the other node of a pair, or of the last two members of a larger cluster, if it can read notes."""
    pair = list_correspondents(nodes, ledger, False)
    return next((name for name in pair if name != node), None) if node in pair else None
