"""Manages a node's own groups: reconciles them with the ledger, ties the failfast deadline to the lease, and issues
permits.
"""

from typing import Optional

from sundog.core.group import permits
from sundog.core.group.deadline import Standing
from sundog.core.ledger import events
from sundog.core.member import join
from sundog.core.state import State


class Tending:
    """Passes group and resource events to the node's `Agent`, and decides whether it may start groups."""

    def __init__(self, state: State) -> None:
        self._state = state
        self.name = state.name
        self.boot = state.boot
        self._out = state.out
        self._agent = state.agent
        self._following = state.following
        self._voting = state.voting
        self._applicants = permits.Applicants(state.name, state.boot.boot_id, state.timing.timeout_s)
        self._standing = Standing()
        self.detached = False

    def reconcile(self, now: float) -> None:
        """Start and stop the local groups as the ledger says, and update the failfast deadline first."""
        if self._following.doubtful and not join.is_member(self.name, self.boot.boot_id, self._state.ledger):
            self._out += self._agent.depose("it was paused past its lease, and the cluster has continued without it")
        self.detached = self._is_detached()
        until = None if self.detached else self._right_until(now)
        is_config_outdated = self._state.ledger.config_digest not in ("", self._state.digest)
        may_start = until is not None and now < until
        orders = self._agent.reconcile(self._state.ledger, may_start, is_config_outdated)
        if self._agent.tends:
            orders += self._agent.tend(now, self._state.ledger, may_start)
        self._out += self._standing.follow(now, self._agent, self._following.lease_until, self.detached)
        self._out += orders

    def _is_detached(self) -> bool:
        """Return whether every future leader will know that the groups here run without a lease (rule 4)."""
        ledger = self._state.ledger
        boot = self.boot
        record = ledger.detached.get(self.name)
        if record is None or (record.boot_id, record.incarnation) != (boot.boot_id, boot.incarnation):
            return False
        if ledger.alone and not self.detached:
            return False  # the other node may continue from a ledger without this record
        assigned = ledger.held(self.name, boot.boot_id)
        return all(report.state == "stopped" or report.group in assigned for report in self._agent.reports)

    def answer_permits(self) -> None:
        """Grant or refuse the pending requests for permits."""
        if not self._agent.known:
            return  # wait until the running groups are adopted, because a refusal is final
        until = self._right_until(self._state.now) if self._standing.at is not None else None
        self._out += self._applicants.answers(self._state.now, self._state.ledger, until, self._agent.stopping)

    def _right_until(self, now: float) -> Optional[float]:
        """Return the end of the lease under which groups may start here, or None if our ledger may be outdated."""
        return self._following.right_until(self._state.ledger.version) if self._voting.may_start(now) else None

    # ---- events

    def on_permit_asked(self, now: float, event: events.PermitAsked) -> None:
        self._applicants.ask(now, event)

    def on_restart_asked(self, now: float, event: events.RestartAsked) -> None:
        self._out.append(self._agent.restart_asked(now, event, self._state.ledger))

    def on_adopted(self, now: float, event: events.Adopted) -> None:
        self._agent.adopt(event.groups, self._state.ledger)
        if event.groups:
            listed = ", ".join(f"{group} ({state})" for group, state in sorted(event.groups.items()))
            self._state.say("ADOPTED", "notice", f"{self.name} adopts running groups: {listed}")

    def on_activated(self, now: float, event: events.Activated) -> None:
        self._out += self._agent.activated(event)

    def on_deactivated(self, now: float, event: events.Deactivated) -> None:
        self._out += self._agent.deactivated(event)

    def on_group_failed(self, now: float, event: events.GroupFailed) -> None:
        self._out += self._agent.failed(now, event, self._state.ledger)

    def on_resource_ill(self, now: float, event: events.ResourceIll) -> None:
        self._out += self._agent.fell_ill(event)

    def on_resource_well(self, now: float, event: events.ResourceWell) -> None:
        self._out += self._agent.well(event)

    def on_restarted(self, now: float, event: events.Restarted) -> None:
        self._out += self._agent.restarted(now, event)

    def on_devices_checked(self, now: float, event: events.DevicesChecked) -> None:
        self._agent.devices_checked(event)

    def on_identified(self, now: float, event: events.Identified) -> None:
        self._out += self._agent.identified(event)
