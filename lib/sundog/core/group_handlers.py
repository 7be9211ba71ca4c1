"""Manages a node's own groups: reconciles them with the ledger, ties the failfast deadline to the lease, and issues
permits.
"""

from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import permits
from sundog.core.group.failfast_deadline import FailfastDeadline
from sundog.core.ledger.ledger import STARTING
from sundog.core.messages import events
from sundog.core.messages.effects import Effect, JournalMessage
from sundog.core.node_state import NodeState
from sundog.core.proof_handlers import ProofHandlers
from sundog.core.replica_handlers import ReplicaHandlers
from sundog.messages import join, msg


class GroupHandlers:
    """Passes group and resource events to the node's `Agent`, and decides whether it may start groups."""

    def __init__(self, state: NodeState, replicas: ReplicaHandlers, proofs: ProofHandlers) -> None:
        self._proofs = proofs
        self._is_reset_begun = False
        self._state = state
        self._replicas = replicas
        self.name = state.name
        self.boot = state.boot
        self._out = state.out
        self._agent = state.agent
        self._following = state.following
        self._voting = state.voting
        self._applicants = permits.PermitQueue(state.name, state.boot.boot_id, state.timing.timeout_s)
        self._standing = FailfastDeadline()
        self.detached = False

    def reconcile(self, now: float) -> None:
        """Start and stop the local groups as the ledger says, and update the failfast deadline first."""
        self._state.reset_if_evicted(self._state.ledger)
        self.detached = self._is_detached()
        until = None if self.detached else self._may_start_until(now)
        is_config_outdated = self._state.ledger.config_digest not in ("", self._state.digest)
        may_start = until is not None and now < until
        self._replicas.hold_stops(now)
        orders = self._agent.reconcile(self._state.ledger, may_start, is_config_outdated)
        if self._agent.needs_recovery:
            orders += self._agent.recover(now, self._state.ledger, may_start)
        self._replicas.give_orders(now)  # first, so that a standby stops receiving before it starts the group
        if self._agent.fenced and not self._is_reset_begun:
            self._is_reset_begun = True
            # Failfast lets no more code run once it has the order, so the reason is logged first.
            self._out += [order for order in orders if isinstance(order, JournalMessage)]
            orders = [order for order in orders if not isinstance(order, JournalMessage)]
            announcement = self._proofs.build_announcement()
            self._out += [] if announcement is None else [announcement]
        self._out += self._standing.update(now, self._agent, self._following.lease_until, self.detached)
        self._out += self._without_false_stops(orders)
        if self._state.ledger.long_leases:
            self._confirm_short_lease(now)

    def _without_false_stops(self, effects: list[Effect]) -> list[Effect]:
        """Leave out the journal entries for the stop of a group whose released resources keep running."""
        return [
            effect
            for effect in effects
            if not isinstance(effect, JournalMessage)
            or effect.code not in ("GROUP-STOPPING", "GROUP-STOPPED")
            or not self._state.ledger.list_released(effect.group)
        ]

    def _confirm_short_lease(self, now: float) -> None:
        state = self._state
        probed_at = self._voting.acknowledged_at if self._voting.is_leading(now) else None
        request_id = state.shortening.next_request_id(now, state.ledger, state.timing, probed_at)
        if request_id:
            self._out += self._standing.request_acknowledgement(request_id)

    def _is_detached(self) -> bool:
        """Return whether every future leader will know that the groups here run without a lease (rule 4)."""
        ledger = self._state.ledger
        boot = self.boot
        record = ledger.detached.get(self.name)
        if record is None or (record.boot_id, record.incarnation) != (boot.boot_id, boot.incarnation):
            return False
        if ledger.chosen_alone_by and not self.detached:
            return False  # the other node may continue from a ledger without this record
        assigned = ledger.groups_assigned_to(self.name, boot.boot_id)
        return all(report.state == "stopped" or report.group in assigned for report in self._agent.reports)

    def answer_permits(self) -> None:
        """Grant or refuse the pending requests for permits."""
        if self._applicants.is_empty:
            return
        if not self._agent.has_adopted:
            return  # wait until the running groups are adopted, because a refusal is final
        until = self._may_start_until(self._state.now) if self._standing.at is not None else None
        state = self._state
        self._out += self._applicants.take_replies(
            state.now, state.ledger, until, self._agent.is_stopping, state.cluster.groups
        )

    def _may_start_until(self, now: float) -> float | None:
        """Return the end of the lease under which groups may start here, or None if our ledger may be outdated."""
        if self._agent.fenced or self._has_start_from_before_break(now):
            return None
        return self._following.may_start_until(self._state.ledger.version) if self._voting.may_start(now) else None

    def _has_start_from_before_break(self, now: float) -> bool:
        """Return whether a start is assigned here that the leader may yet cancel for a silent site (rule 24)."""
        state = self._state
        is_unbroken = state.continuity.is_unbroken(now)
        if not state.has_sites_to_await or (is_unbroken and not state.ledger.unheard_nodes):
            return False
        return any(
            entry.state == STARTING and (entry.awaited_sites or not is_unbroken)
            for entry in state.ledger.groups_assigned_to(self.name, self.boot.boot_id).values()
        )

    # ---- events

    def on_permit_requested(self, now: float, event: events.PermitRequested) -> None:
        self._applicants.add(now, event)

    def on_restart_requested(self, now: float, event: events.RestartRequested) -> None:
        self._out.append(self._agent.handle_restart_request(now, event, self._state.ledger))

    def on_adopted(self, now: float, event: events.Adopted) -> None:
        self._state.inherited_deadline = event.deadline
        self._state.continuity.extend(event.deadline)
        self._agent.adopt(event.groups, self._state.ledger)
        if event.groups:
            listed = join(
                ", ",
                (
                    msg("{group} ({state})", group=group, state=describe_group_state(state))
                    for group, state in sorted(event.groups.items())
                ),
            )
            self._state.log(
                "ADOPTED", "notice", msg("{node} adopts running groups: {groups}", node=self.name, groups=listed)
            )

    def on_activated(self, now: float, event: events.Activated) -> None:
        self._out += self._agent.handle_activated(event, now)

    def on_deactivated(self, now: float, event: events.Deactivated) -> None:
        self._out += self._without_false_stops(self._agent.handle_deactivated(event))

    def on_proofs_missing(self, now: float, event: events.ProofsMissing) -> None:
        self._agent.handle_proofs_missing(event)

    def on_host_fault_checked(self, now: float, event: events.HostFaultChecked) -> None:
        self._agent.handle_host_fault_checked(event)

    def on_group_failed(self, now: float, event: events.GroupFailed) -> None:
        self._out += self._agent.handle_group_failed(now, event)

    def on_resource_unhealthy(self, now: float, event: events.ResourceUnhealthy) -> None:
        self._out += self._agent.handle_unhealthy(event)

    def on_resource_healthy(self, now: float, event: events.ResourceHealthy) -> None:
        self._out += self._agent.handle_healthy(event)

    def on_restarted(self, now: float, event: events.Restarted) -> None:
        self._out += self._agent.handle_restarted(now, event)

    def on_service_assessed(self, now: float, event: events.ServiceAssessed) -> None:
        self._agent.handle_assessed(event)

    def on_interruption_changed(self, now: float, event: events.InterruptionChanged) -> None:
        self._agent.set_interrupted(event.group, event.is_interrupted)

    def on_devices_checked(self, now: float, event: events.DevicesChecked) -> None:
        self._agent.handle_devices_checked(event)

    def on_identities_found(self, now: float, event: events.IdentitiesFound) -> None:
        self._out += self._agent.handle_identities(event)
