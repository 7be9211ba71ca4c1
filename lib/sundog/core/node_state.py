"""The state that the parts of a node share: configuration, ledger, vote, lease and the effects of the current step."""

from collections.abc import Iterable
from dataclasses import replace

from sundog.config.model import Cluster
from sundog.core._linked_quorum import LinkedQuorum
from sundog.core.group.group_agent import GroupAgent
from sundog.core.lead.leader_state import Leadership
from sundog.core.lead.link_health import LinkMonitor
from sundog.core.lead.split_brain import SplitBrainResolver
from sundog.core.ledger import incarnation
from sundog.core.ledger.ledger import Ledger
from sundog.core.member import eviction, join
from sundog.core.member.follower import FollowerState
from sundog.core.member.lease_shortening import LeaseShortening
from sundog.core.member.membership import Membership
from sundog.core.member.pending_operator_requests import OpenRequests
from sundog.core.member.quorum_continuity import QuorumContinuity
from sundog.core.messages import events
from sundog.core.messages.effects import Deactivate, Effect, JournalMessage, VoteState
from sundog.core.messages.frames import Block, Heartbeat
from sundog.core.replica import lag_bound
from sundog.core.vote.former_generation import FormerGeneration
from sundog.core.vote.voting import Voting
from sundog.messages import msg


class NodeState:
    """Shared state of one node.

    `configured` is the node's configuration, and `cluster` is the same with the timing that is currently active. These
    two, `digest`, `timing`, `ledger`, `leadership` and `now` are reassigned, so other objects must not cache them. The
    remaining attributes last as long as the coordinator runs.
    """

    def __init__(self, cluster: Cluster, name: str, boot: events.Boot, stored: VoteState) -> None:
        self.name = name
        self.boot = boot
        self.configured = self.cluster = cluster
        self.digest = cluster.digest
        self.timing = cluster.timing
        self.ledger: Ledger = stored.ledger
        self.leadership: Leadership | None = None
        self.now = float("-inf")  # time of the last step
        self.is_evicted = False  # the host resets itself, because the cluster has continued without it
        self.inherited_deadline: float | None = None  # as in `Adopted`
        self.out: list[Effect] = []
        self.links = LinkMonitor(name, cluster)
        self.peers = Membership(cluster.nodes, cluster.timing.timeout_s)
        self.peers.learn_ledger(self.ledger)
        self.voting = Voting(cluster, name, boot, stored, self.peers, self.out)
        self.gate = self.voting.roll.gate
        self.linked_quorum = LinkedQuorum(name, self.voting, self.out)
        self.former = FormerGeneration(stored)
        self.fork = SplitBrainResolver(cluster, name)
        self.agent = GroupAgent(
            name,
            boot.boot_id,
            cluster,
            incarnation.is_first_of_boot(boot.incarnation) or self.voting.roll.has_complete_history,
        )
        self.asking = OpenRequests(name, f"{boot.incarnation}.{boot.boot_id}")
        self.following = FollowerState(stored.ledger.version, cluster.timing)
        self.continuity = QuorumContinuity()
        self.shortening = LeaseShortening(name, self.following)
        self.bounded_groups = lag_bound.BoundedGroups()
        self._update_timing()

    @property
    def leader(self) -> str | None:
        """The leader, as far as this node knows."""
        if self.voting.is_leading(self.now):
            return self.name
        return None if self.gate.is_closed else self.following.current_leader(self.now)

    @property
    def has_earlier_lease(self) -> bool:
        """Whether the groups that this coordinator has adopted run under the lease of an earlier run.

        A partly active group looks like the remains of a finished stop, but such a stop would have disarmed failfast.
        """
        is_armed = self.inherited_deadline is not None and self.now < self.inherited_deadline
        return is_armed or self.agent.has_online_group

    @property
    def has_sites_to_await(self) -> bool:
        """Whether a break in quorum can make groups wait for a silent site (rule 24)."""
        return len(self.cluster.sites) > 1

    def remaining_lease_s(self, now: float) -> float:
        """Return what is left of this run's lease, or of the earlier run's lease under which groups are active."""
        until = self.following.lease_until
        if until is None and self.agent.active:
            until = self.inherited_deadline
        return 0.0 if until is None else max(0.0, until - now)

    def log(self, code: str, severity: str, text: str, group: str = "", node: str = "") -> None:
        """Add a journal entry to the effects of this step."""
        self.out.append(JournalMessage(code, severity, text, group, node or self.name))

    def other_nodes(self) -> list[str]:
        return [node for node in self.peers.peers if node != self.name]

    def is_member(self, node: str, boot_id: str) -> bool:
        """Return whether this boot is a member by both the chosen and the proposed ledger.

        Checking both keeps a node from getting a lease while its eviction is being chosen.
        """
        return join.is_member(node, boot_id, self.ledger) and join.is_member(
            node, boot_id, self.voting.writer.own.ledger or self.ledger
        )

    def is_standby_falling_behind(self, node: str, body: Heartbeat) -> bool:
        """Return whether this heartbeat shows that the leader is due to drop a standby of one of the node's groups."""
        groups = self.bounded_groups.of_owner(node, self.ledger)
        if not groups:
            return False
        lease_s = lag_bound.lease_with_margin_s(self.ledger.wait_s(self.timing, node), self.timing.timeout_s)
        return not lag_bound.allows_lease(groups, body.replicas, body.groups, lease_s)

    def learn_ledger(self, ledger: Ledger) -> None:
        """Adopt a chosen ledger if it is newer than ours."""
        if ledger.version > self.ledger.version:
            self.adopt_ledger(ledger)

    def adopt_ledger(self, ledger: Ledger) -> None:
        """Act on this chosen ledger from now on. A ledger of a later generation may have a lower version than ours."""
        self.peers.learn_ledger(ledger)
        self.ledger = ledger
        self.former.follow_ledger(ledger, self.voting.generation)
        self.agent.adopt_from_ledger(ledger)
        self.voting.roll.learn_ledger(ledger)
        self.following.note_version(ledger.version)
        self.fork.learn_ledger(ledger)
        self._update_timing()
        self.reset_if_evicted(ledger)

    def reset_if_evicted(self, chosen: Ledger) -> None:
        """Reset this host if it has active groups, although this ledger has evicted it (rule 12)."""
        if not self.agent.active or join.is_member(self.name, self.boot.boot_id, chosen):
            return
        # An outdated vote file may hold an eviction after which this boot has joined again.
        has_earlier_lease = not self.agent.unsure and self.has_earlier_lease
        if eviction.has_outlived_lease(
            self.now, self.name, self.boot.boot_id, chosen, self.following, has_earlier_lease
        ):
            self.is_evicted = True
            self.out += self.agent.self_fence(
                msg("it was paused past its lease, and the cluster has continued without it")
            )

    def look_for_eviction(self, blocks: Iterable[Block]) -> None:
        """Reset this host if another writer's block shows its eviction, which is sooner than a leader can tell it."""
        chosen = eviction.newest_chosen_ledger(blocks, self.ledger)
        if chosen is not self.ledger and not self.voting.alone.has_diverged:
            self.reset_if_evicted(chosen)

    def _update_timing(self) -> None:
        if self.ledger.timing(self.configured) != self.timing:
            self.configure(self.configured)

    def configure(self, configured: Cluster) -> None:
        """Activate a new configuration, or new timing, on this node."""
        timing = self.ledger.timing(configured)
        cluster = configured if timing == configured.timing else replace(configured, timing=timing)
        self.configured = configured
        self.cluster = cluster
        self.digest = configured.digest
        if timing != self.timing:
            self.timing = timing
            self.peers.retime(timing.timeout_s)
            self.following.retime(self.now, timing)
            self.voting.leader_seen_at = self.following.seen_at
        self.peers.set_nodes(cluster.nodes)
        self.links.configure(cluster)
        self.fork.configure(cluster)
        self.voting.configure(configured, cluster)
        self.agent.set_configuration(cluster)
        if self.leadership is not None:
            self.leadership.dirty = True

    def stop_groups_after_refusal(self, now: float, reason: str, remedy: str) -> None:
        """Log that the cluster does not admit this node, and stop its groups. The stop is retried once per timeout."""
        is_new, is_due = self.following.record_refusal(now, reason)
        stops = self.agent.stop_all(reason, self.following.is_lease_in_doubt) if is_due else []
        if is_new or any(isinstance(effect, Deactivate) for effect in stops):
            self.log(
                "REFUSED",
                "error",
                msg(
                    "the cluster does not admit {node} yet: {reason}; {remedy}",
                    node=self.name,
                    reason=reason,
                    remedy=remedy,
                ),
            )
        self.out += stops
