"""Lists the nodes whose heartbeats are missing, and what will happen to their groups if they stay silent.

Only the leader hears every node in every interval, and only its clock decides when a lease has expired. A node without
a leader therefore reports the silence, but no deadline.
"""

import hashlib
from typing import NamedTuple

from sundog.control.replies.nodes import SilentNode
from sundog.core.lead import fencing, ledger_planner
from sundog.core.lead.planning_types import LeaderView
from sundog.core.ledger.ledger import OFFLINE, ONLINE, Ledger
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.member import lease_expiry
from sundog.core.member.membership import NEVER
from sundog.core.node import Node
from sundog.core.placement import manual_standbys
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.standby_forecast import groups_without_standby
from sundog.core.replica.data_placement import failover_objection
from sundog.health.core_evidence import has_quorum

#: A node counts as silent after this fraction of the timeout. That is longer than `Timing.authority_s`, so a leader
#: that needs the silent node's vote has stepped down before it could promise a failover.
SILENT_FRACTION = 0.4


class Silence(NamedTuple):
    """One silent node. Times are on this node's clock."""

    node: str
    heard_at: float
    expires_at: float | None
    groups: dict[str, str]

    def as_reply(self, now: float) -> SilentNode:
        return {
            "node": self.node,
            "silent_s": None if self.heard_at == NEVER else round(now - self.heard_at, 2),
            "expires_in_s": None if self.expires_at is None else round(max(self.expires_at - now, 0.0), 2),
            "groups": self.groups,
        }


def digest_of(silences: list[Silence]) -> str:
    return hashlib.sha256(repr(silences).encode()).hexdigest()[:16]


def find_silent_nodes(node: Node, now: float) -> list[Silence]:
    """Return the silent nodes as the leader, or a node without a leader, sees them."""
    view = node.leader_view(now)
    return _seen_without_leader(node, now) if view is None else _seen_by_leader(view, node.ledger)


def _seen_by_leader(view: LeaderView, ledger: Ledger) -> list[Silence]:
    timing = view.cluster.timing
    silences = []
    nodes = None
    for name, member in ledger.members.items():
        heard_at = view.peers.heard_at(name, member.boot_id)
        # Before the election, only the previous leader had to send frames to this node in every interval.
        patience_s = SILENT_FRACTION * timing.timeout_s
        if heard_at < view.elected_at and view.now < view.elected_at + patience_s:
            patience_s += len(ledger.members) * timing.beat_s
        if name == view.me or view.now < heard_at + patience_s:
            continue
        owned = [group for group in _active_groups(ledger, name) if group in view.cluster.groups]
        if not owned and not member.joined:
            continue
        nodes = nodes or ledger_planner.node_availability(view, ledger)
        expires_at = lease_expiry.leases_expire_at(heard_at, view.led_at, ledger.wait_s(timing, name))
        stranded = groups_without_standby([view.cluster.groups[group] for group in owned], nodes, ledger)
        outlooks = {group: _outlook(view, ledger, nodes, name, group, group in stranded) for group in owned}
        silences.append(Silence(name, heard_at, expires_at, outlooks))
    return silences


def _outlook(view: LeaderView, ledger: Ledger, nodes: NodeConditions, owner: str, name: str, is_stranded: bool) -> str:
    group = view.cluster.groups[name]
    entry = ledger.groups[name]
    boot_id = ledger.members[owner].boot_id
    standbys = [node for node in manual_standbys.automatic_nodes(group, entry) if node != owner]
    if fencing.runs_detached(owner, boot_id, ledger, view.proofs):
        return "detached"
    if entry.wanted != ONLINE:
        return "stopping"
    if find_failover_block(ledger.maintenance, name) is not None:
        return "suspended"
    if standbys and all(failover_objection(entry, node) for node in standbys):
        return "needs-consent"
    if all(node in nodes.down for node in standbys) or is_stranded:
        return "no-standby"
    return "failover" if fencing.check_fenced(owner, name, ledger, view.cluster, view.proofs) is None else "fencing"


def _seen_without_leader(node: Node, now: float) -> list[Silence]:
    ledger = node.ledger
    timing = node.cluster.timing
    # A follower greets one other follower in each interval.
    patience_s = SILENT_FRACTION * timing.timeout_s + len(ledger.members) * timing.beat_s
    outlook = "election" if has_quorum(node, now) else "no-quorum"
    silences = []
    for name, member in ledger.members.items():
        if name == node.name or not member.joined or name not in node.cluster.nodes:
            continue
        heard_at = max(node.last_heard_by_link(name).values(), default=NEVER)
        if now >= heard_at + patience_s:
            silences.append(Silence(name, heard_at, None, dict.fromkeys(_active_groups(ledger, name), outlook)))
    return silences


def _active_groups(ledger: Ledger, node: str) -> list[str]:
    return [name for name, entry in ledger.groups.items() if entry.owner == node and entry.state != OFFLINE]
