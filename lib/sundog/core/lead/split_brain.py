"""Detects and resolves a split brain of two nodes with a ping tie-breaker (rule 9).

If both nodes reach the ping targets but not each other, each continues alone and changes its own copy of the ledger.
Their heartbeats show this when they hear each other again, and both apply the same rule to decide which node yields.
The losing node stops all its groups and waits for the winner's acknowledgement. It then discards its ledger, and joins
with a new store ID. With `on_double_owner: stop-both`, a group that was active on both nodes is stopped on both, and
stays offline until an operator has checked its data.

While a node is alone, it also holds back any group whose floating IP address still answers, because the other node may
be running that group.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, replace

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger.ledger import OFFLINE, GroupEntry, Ledger
from sundog.core.messages.effects import Effect, JournalMessage
from sundog.core.messages.events import FrameReceived
from sundog.core.messages.frames import GroupReport, Heartbeat
from sundog.core.placement import state_transitions
from sundog.core.vote.ping_tie_breaker import ALONE, DIVERGED, GAVE_WAY, LED_ALONE
from sundog.messages import msg
from sundog.records import dataclass

STOP_BOTH = "stop-both"


def is_split_brain(alone: bool, vote: str) -> bool:
    """Return whether both nodes have changed the ledger without the other.

    `alone` says that this node has. `vote` is the vote state in the other node's heartbeat.
    """
    return alone and vote in DIVERGED


def must_yield(me: str, order: Sequence[str], led: bool, vote: str) -> bool:
    """Return whether this node loses the split brain (rule 9).

    A node that has not led in this run yields to one that has. Otherwise the node that comes later in the configuration
    yields. Both cannot yield on current information: having led stays true while a coordinator runs, and a node that
    has yielded never leads.
    """
    if vote == GAVE_WAY:
        return False
    if led != (vote == LED_ALONE):
        return not led
    return me != order[0]


def doubly_owned_groups(
    on_double_owner: str, here: Iterable[GroupReport], there: Iterable[GroupReport]
) -> frozenset[str]:
    """Return the groups to stop on both nodes, because each node reports them as active (rule 9)."""
    if on_double_owner != STOP_BOTH:
        return frozenset()
    active = [{report.group for report in side if report.state != "stopped"} for side in (here, there)]
    return frozenset(active[0] & active[1])


@dataclass(frozen=True)
class SplitBrainView:
    """The split-brain state that planning needs. `answering` maps a group to its address that answers on the LAN."""

    absent: bool = False  # the other node has been silent, and has acknowledged nothing since
    doubled: frozenset[str] = frozenset()
    answering: Mapping[str, str] = field(default_factory=dict)


NO_SPLIT_BRAIN = SplitBrainView()


class SplitBrainResolver:
    """One node's state in the resolution of a split brain.

    The reason why this node yields is kept as text, which is empty if it does not yield.
    """

    def __init__(self, cluster: Cluster, me: str) -> None:
        self._me = me
        self.doubled: frozenset[str] = frozenset()
        self.answering: dict[str, str] = {}
        self.yield_reason = ""
        self.is_acknowledged = False  # the other node knows that we yield, and which groups we found on both
        self.succeeds = 0  # the incarnation of the other node that has yielded to us
        self.forgotten = self._told = False
        self.found: tuple[str, ...] = ()  # groups that either node found active on both; sent in heartbeats
        self.configure(cluster)

    def configure(self, cluster: Cluster) -> None:
        self._order = tuple(cluster.nodes)
        self._policy = cluster.on_double_owner

    def view(self, absent: bool) -> SplitBrainView:
        return SplitBrainView(absent, self.doubled, self.answering if absent else {})

    def handle_diverged_peer(
        self, event: FrameReceived, here: Sequence[GroupReport], beat: Heartbeat, led: bool
    ) -> list[Effect]:
        """Handle a heartbeat of the other node, which has continued alone as we have. Return the journal entries."""
        entries: list[Effect] = []
        other = event.sender
        self.succeeds = event.incarnation if beat.vote == GAVE_WAY else 0
        # The other node may have heard us long before we hear it, and may already have stopped the groups that it
        # found.
        both = doubly_owned_groups(self._policy, here, beat.groups) | (
            frozenset(beat.split_brain_groups) & {report.group for report in here}
        )
        for group in sorted(both - self.doubled):
            entries.append(
                JournalMessage(
                    "DOUBLE-OWNER",
                    "error",
                    msg(
                        "group {group} is active on {node} and on {other}: both nodes stop it; check its data, then "
                        "run: sundog group online {group}",
                        group=group,
                        node=self._me,
                        other=other,
                    ),
                    group,
                    self._me,
                )
            )
        self.doubled |= both
        self.found = tuple(sorted({*self.found, *both, *beat.split_brain_groups}))
        if must_yield(self._me, self._order, led, beat.vote):
            self.yield_reason = msg(
                "split brain: {other} and {node} have each continued alone, and {other} wins",
                other=other,
                node=self._me,
            )
        if not self._told:
            self._told = True
            for group in sorted(doubly_owned_groups(STOP_BOTH, here, beat.groups) - self.doubled):
                text = msg(
                    "group {group} is active on {node} and on {other}: the node that yields stops it",
                    group=group,
                    node=self._me,
                    other=other,
                )
                entries.append(JournalMessage("DOUBLE-OWNER", "error", text, group, self._me))
            entries.append(
                JournalMessage(
                    "FORK",
                    "error",
                    self.yield_reason
                    or msg(
                        "split brain: {other} and {node} have each continued alone, and {other} yields",
                        other=other,
                        node=self._me,
                    ),
                    "",
                    self._me,
                )
            )
        return entries

    def handle_peer_after_yield(self, other: str, run: int, beat: Heartbeat) -> list[Effect]:
        """Handle a heartbeat that arrives after this node has yielded. `run` is our incarnation.

        We may have yielded because of an outdated heartbeat. If the other node no longer has a ledger of its own, or
        has yielded too, this node withdraws its decision, and the split brain is judged again.
        """
        self.is_acknowledged = self.is_acknowledged or (
            beat.succeeds == run and set(self.found) <= set(beat.split_brain_groups)
        )
        if self.is_acknowledged or beat.vote in (ALONE, LED_ALONE):
            return []
        self.yield_reason = ""
        return [
            JournalMessage(
                "FORK",
                "warning",
                msg(
                    "split brain: {other} has given up its own ledger, so {node} continues", other=other, node=self._me
                ),
                "",
                self._me,
            )
        ]

    def learn_ledger(self, ledger: Ledger) -> None:
        """Stop tracking the doubly owned groups that the chosen ledger now keeps offline."""
        self.doubled = frozenset(
            name for name in self.doubled if ledger.groups.get(name, GroupEntry()).wanted != OFFLINE
        )
        if not ledger.chosen_alone_by:
            self._told = False
            self.found = ()


def record_in_ledger(ledger: Ledger, me: str, view: SplitBrainView) -> Ledger:
    """Return the ledger with the mark of a node that is alone, and with doubly owned groups offline until an operator
    starts them.
    """
    alone = me if view.absent else ""
    if ledger.chosen_alone_by != alone:
        ledger = replace(ledger, chosen_alone_by=alone)
    for name in sorted(view.doubled):
        entry = ledger.groups.get(name, GroupEntry())
        if entry.wanted != OFFLINE:
            cause = Cause(codes.SPLIT_BRAIN, group=name)
            stopped = replace(state_transitions.begin_stop(entry, cause), wanted=OFFLINE, target=None, graceful=False)
            ledger = ledger.with_group(name, stopped.with_causes(cause))
    return ledger


def held_groups(cluster: Cluster, me: str, view: SplitBrainView) -> dict[str, str]:
    """Return the groups that must not start because the other node may still run them, each with the reason
    (rule 9).
    """
    other = next((node for node in cluster.nodes if node != me), "")
    return {
        name: msg(
            "{address} of {name} still answers on the LAN: {other} may be alive",
            address=address,
            name=name,
            other=other,
        )
        for name, address in view.answering.items()
    }
