"""The state that the parts of a node share: configuration, ledger, vote, lease and the effects of the current step."""

from dataclasses import replace
from typing import Optional

from sundog.config.model import Cluster
from sundog.core.group.agent import Agent
from sundog.core.lead.fork import Fork
from sundog.core.lead.leadership import Leadership
from sundog.core.lead.links import Watch
from sundog.core.ledger import events, incarnation
from sundog.core.ledger.effects import Deactivate, Effect, Journal, Stored
from sundog.core.ledger.ledger import Ledger
from sundog.core.member import join
from sundog.core.member.following import Following
from sundog.core.member.membership import Membership
from sundog.core.member.open_requests import Asking
from sundog.core.vote.voting import Voting


class State:
    """Shared state of one node.

    `configured` is the node's configuration, and `cluster` is the same with the timing that is currently active. These
    two, `digest`, `timing`, `ledger`, `leadership` and `now` are reassigned, so other objects must not cache them. The
    remaining attributes last as long as the coordinator runs.
    """

    def __init__(self, cluster: Cluster, name: str, boot: events.Boot, stored: Stored) -> None:
        self.name = name
        self.boot = boot
        self.configured = self.cluster = cluster
        self.digest = cluster.digest
        self.timing = cluster.timing
        self.ledger: Ledger = stored.ledger
        self.leadership: Optional[Leadership] = None
        self.now = float("-inf")  # time of the last step
        self.out: list[Effect] = []
        self.links = Watch(name, cluster)
        self.peers = Membership(cluster.nodes, cluster.timing.timeout_s)
        self.peers.learned(self.ledger)
        self.voting = Voting(cluster, name, boot, stored, self.peers, self.out)
        self.fork = Fork(cluster, name)
        self.agent = Agent(
            name, boot.boot_id, cluster, incarnation.is_first(boot.incarnation) or self.voting.roll.knows_all
        )
        self.asking = Asking(name, f"{boot.incarnation}.{boot.boot_id}")
        self.following = Following(stored.ledger.version, cluster.timing)
        self._follow_timing()

    @property
    def leader(self) -> Optional[str]:
        """The leader, as far as this node knows."""
        if self.voting.leading(self.now):
            return self.name
        return self.following.leader_now(self.now)

    def say(self, code: str, severity: str, text: str, group: str = "", node: str = "") -> None:
        """Add a journal entry to the effects of this step."""
        self.out.append(Journal(code, severity, text, group, node or self.name))

    def others(self) -> list[str]:
        return [node for node in self.peers.peers if node != self.name]

    def is_member(self, node: str, boot_id: str) -> bool:
        """Return whether this boot is a member by both the chosen and the proposed ledger.

        Checking both keeps a node from getting a lease while its eviction is being chosen.
        """
        return join.is_member(node, boot_id, self.ledger) and join.is_member(
            node, boot_id, self.voting.writer.own.ledger or self.ledger
        )

    def learn(self, ledger: Ledger) -> None:
        """Adopt a chosen ledger if it is newer than ours."""
        if ledger.version > self.ledger.version:
            self.take(ledger)

    def take(self, ledger: Ledger) -> None:
        """Act on this chosen ledger from now on. A ledger of a later generation may have a lower version than ours."""
        self.peers.learned(ledger)
        self.ledger = ledger
        self.agent.learned(ledger)
        self.voting.roll.learned(ledger)
        self.following.knows_of(ledger.version)
        self.fork.learned(ledger)
        self._follow_timing()

    def _follow_timing(self) -> None:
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
        self.peers.follow(cluster.nodes)
        self.links.follow(cluster)
        self.fork.configured(cluster)
        self.voting.configure(configured, cluster)
        self.agent.configured(cluster)
        if self.leadership is not None:
            self.leadership.dirty = True

    def stop_refused(self, now: float, reason: str, remedy: str) -> None:
        """Log that the cluster does not admit this node, and stop its groups. The stop is retried once per timeout."""
        is_new, is_due = self.following.refused(now, reason)
        stops = self.agent.stop_all(reason, self.following.doubtful) if is_due else []
        if is_new or any(isinstance(effect, Deactivate) for effect in stops):
            self.say("REFUSED", "error", f"the cluster does not admit {self.name} yet: {reason}; {remedy}")
        self.out += stops
