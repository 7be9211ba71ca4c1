"""Collects proof that another node's boot has ended before its lease, and hands it to the leader (rules 22 and 23)."""

from sundog.config.sections.fencing import must_reach
from sundog.core.member import reset_announcements
from sundog.core.member.power_readings import PowerWatch, Verification
from sundog.core.member.reset_announcements import ResetAnnouncements
from sundog.core.messages import events
from sundog.core.messages.effects import AnnounceReset, FindOwnController, Send
from sundog.core.messages.frames import AskController, ControllerIs, Resetting
from sundog.core.node_state import NodeState
from sundog.core.vote import voters
from sundog.messages import msg

#: The first candidates verify the fence devices in advance. One of them may be the leader that fails.
_WATCHING_CANDIDATES = 3


class ProofHandlers:
    """Connects power readings and reset announcements with the frames, events and timers of this node."""

    def __init__(self, state: NodeState) -> None:
        self._state = state
        self._power = PowerWatch(state.peers, state.out)
        self._resets = ResetAnnouncements(state.peers)
        self._askers: set[str] = set()  # the nodes that wait for the address of this host's controller
        self._watched: list[str] = []
        self._watched_for: tuple[object, object, bool] = (None, None, False)
        self._has_news = False  # a reading or an announcement may prove something

    @property
    def _is_enabled(self) -> bool:
        """Whether the ledger is the only one.

        With a ping tie-breaker the other node may have continued alone, and only the wait for its leases covers that.
        """
        state = self._state
        return state.cluster.arbiter is None and not any(
            voters.ARBITER in voter_set for voter_set in voters.active_sets(state.ledger, {})
        )

    def verification_of(self, node: str) -> Verification | None:
        """Return whether a device of this node is verified, or None if other nodes verify it, or if it is no member."""
        state = self._state
        levels = state.cluster.fence.get(node, ())
        if not any(level.controller and must_reach(state.cluster, state.name, node, level) for level in levels):
            if any(level.early_failover is False for level in levels):
                return Verification(None, msg("its fence device has 'early_failover: false'"))
            if not any(level.early_failover for level in levels):
                return Verification(None, msg("it has no fence device with 'early_failover: true'"))
            return Verification(None, msg("it has no fence device of a kind that can be verified"))
        if not self._is_enabled:
            return Verification(None, msg("the cluster uses 'arbiter: ping'"))
        return self._power.verification_of(node)

    def run_interval(self, now: float) -> None:
        """Verify the devices of the nodes that are heard, and read those of the owners that have fallen silent."""
        state = self._state
        if not state.cluster.fence:
            return
        self._update_watched()
        for node in self._watched:
            if self._power.check_node(now, node, state.timing) and self._is_reading_useful(node):
                self._power.read_silent_node(now, node, state.timing)

    def _update_watched(self) -> None:
        state = self._state
        watches = state.leadership is not None or state.voting.roll.candidate_place < _WATCHING_CANDIDATES
        ledger, cluster, watched = self._watched_for
        if ledger is state.ledger and cluster is state.cluster and watched == watches:
            return
        self._watched_for = (state.ledger, state.cluster, watches)
        members = {
            node: member
            for node, member in (state.ledger.members.items() if watches and self._is_enabled else ())
            if node != state.name and any(level.controller for level in state.cluster.fence.get(node, ()))
        }
        self._power.watch(members, state.cluster.fence)
        self._watched = list(members)

    def _is_reading_useful(self, node: str) -> bool:
        """Return whether groups wait for the lease of this node, which is the leader or has this node as its leader.

        Other nodes send us no heartbeats, so their silence means nothing. Nor does that of a detached node.
        """
        state = self._state
        member = state.ledger.members[node]
        return (
            (state.leadership is not None or node == state.following.leader)
            and member.joined
            and not state.ledger.is_detached(node, member.boot_id)
            and bool(state.ledger.groups_assigned_to(node, member.boot_id))
        )

    def hand_to_leader(self, now: float) -> None:
        """Give the current proofs to this node's term as leader, if it leads."""
        state = self._state
        leadership = state.leadership
        if not self._has_news or leadership is None:
            return
        self._has_news = False
        if not self._is_enabled:
            return
        self._update_watched()
        for end in (*self._resets.ended_boots(now, state.timing), *self._power.ended_boots(now, state.timing)):
            leadership.record_boot_end(now, end)

    def build_announcement(self) -> AnnounceReset | None:
        """Return the effect that announces a reset of this host, or None if no node could make use of it.

        A host that may have been paused past its lease must not lose time before its reset.
        """
        state = self._state
        others = state.other_nodes()
        may_have_paused = state.is_evicted or state.following.is_lease_in_doubt
        if not others or not self._is_enabled or may_have_paused or state.voting.is_superseded:
            return None
        return reset_announcements.build_announcement(others)

    # ---- frames

    def _ask_controller(self, now: float, event: events.FrameReceived, body: AskController) -> None:
        if not self._askers:
            self._state.out.append(FindOwnController())
        self._askers.add(event.sender)

    def _controller_is(self, now: float, event: events.FrameReceived, body: ControllerIs) -> None:
        self._power.handle_controller_address(now, event.sender, event.boot_id, body.address)

    def _resetting(self, now: float, event: events.FrameReceived, body: Resetting) -> None:
        self._resets.record(now, event.sender, event.boot_id, body, self._state.timing)
        self._has_news = True

    # ---- events

    def on_own_controller_found(self, now: float, event: events.OwnControllerFound) -> None:
        self._state.out += [
            Send(node, ControllerIs(event.address)) for node in self._state.other_nodes() if node in self._askers
        ]
        self._askers.clear()

    def on_power_read(self, now: float, event: events.PowerRead) -> None:
        self._power.handle_reading(now, event)
        self._has_news = self._has_news or event.is_on is False
