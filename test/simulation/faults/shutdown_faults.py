"""Planned work during a storm: coordinators that are disabled and enabled again, drains and suspensions."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from sundog.core.lead import vote_handover
from sundog.core.ledger._node_readiness import SHUTDOWN_MARK
from sundog.core.ledger.ledger import OFFLINE
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.effects import Deactivate
from sundog.core.messages.events import PreflightChecked
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance, LeaderRequest, QueryShutdown

if TYPE_CHECKING:
    from simulation.fault_script import RecordingRandom
    from simulation.hardware.machine import Machine
    from simulation.world import World

# as daemon/local_node.py waits for the leader's replies, and daemon/handover/keep_quorum_at_shutdown.py for the ledger
_TIMEOUT_S = 5.0
_POLL_S = 0.05
_REPLY_TIMEOUTS = 2  # in L, as in daemon/handover/keep_quorum_at_shutdown.py


class ShutdownFaults:
    world: "World"
    random: "RecordingRandom"
    later: Callable[[float, Callable[[], object]], None]
    random_duration: Callable[[], float]
    _on_a_machine: Callable[[Callable[["Machine"], object]], bool]

    def shutdown_kinds(self) -> list[tuple[str, int, Callable[[], bool]]]:
        """Return the fault kinds, which occur only in profiles that give them a weight."""
        return [("leave", 0, self.shut_down_coordinator), ("maintenance", 0, self.maintenance)]

    def maintenance(self) -> bool:
        """Suspend the cluster or a group, or drain a node, for a while."""

        def ask(request: LeaderRequest) -> bool:
            return self._on_a_machine(lambda machine: self.world.submit(request, machine.key))

        scope = self.random.choice(("cluster", "group", "node", "node"))
        group = ""
        node = ""
        if scope == "group":
            group = self.random.choice(sorted(self.world.cluster.groups))
        elif scope == "node":
            node = self.random.choice(sorted(self.world.cluster.nodes))
        record = MaintenanceRecord("patching", "ann", 0, 0, self.random.random() < 0.3)
        for_s = self.random_duration() * 4
        self.later(for_s, lambda: ask(EndMaintenance(group, node)))
        return ask(BeginMaintenance(record, group, node))

    def shut_down_coordinator(self) -> bool:
        """Shut down as the daemon does: release all groups, stop the rest, and exit when the ledger has none on this
        node.
        """

        def begin(machine: "Machine") -> None:
            self._report_preflight(machine, vote_handover.SHUTDOWN_REASON)
            assert machine.smf is not None
            for group in machine.smf.active:
                self.world.ask("leave", group, at=machine.key)
            self._await_groups_stopped(machine, machine.run, self.world.now + _TIMEOUT_S)

        return self._on_a_machine(begin)

    def _report_preflight(self, machine: "Machine", reason: str = "") -> None:
        machine.unfit = dict.fromkeys((*self.world.cluster.groups, SHUTDOWN_MARK), reason) if reason else {}
        machine.handle_event(PreflightChecked(dict(machine.unfit)))

    def _await_groups_stopped(self, machine: "Machine", run: int, until: float) -> None:
        if not self._is_same_run(machine, run) or machine.node is None or machine.smf is None:
            self._report_preflight(machine)  # the coordinator died meanwhile, and restarts normally
            return
        late = self.world.now >= until
        active = any(map(machine.smf.is_active, self.world.cluster.groups))
        if (
            self.world.is_up(machine.key)
            and not active
            and (late or not machine.node.ledger.groups_assigned_to(machine.name, machine.boot_id))
        ):
            self._hand_over_vote(machine, run)
            return
        if late and self.world.is_up(machine.key):
            for group in machine.smf.active:
                machine.smf.deactivate(Deactivate(group, machine.smf.groups[group].epoch, "the coordinator is stopped"))
        self.later(_POLL_S, lambda: self._await_groups_stopped(machine, run, until))

    def _hand_over_vote(self, machine: "Machine", run: int) -> None:
        """Keep voting until no other node needs this vote or there is no leader, as
        daemon/handover/keep_quorum_at_shutdown.py does.
        """
        if not self._is_same_run(machine, run):
            self._report_preflight(machine)
            return
        serves = any(
            entry.state != OFFLINE and entry.owner != machine.name for entry in machine.node.ledger.groups.values()
        )  # type: ignore[union-attr]
        if not serves and not vote_handover.pending_final_rounds(machine.name, machine.node.ledger):
            self._exit(machine)
            return
        ask = self.world.submit(QueryShutdown(machine.name), at=machine.key)
        self._await_reply(machine, run, ask, self.world.now + _REPLY_TIMEOUTS * self.world.cluster.timing.timeout_s)

    def _await_reply(self, machine: "Machine", run: int, ask: str, until: float) -> None:
        answer = self.world.answers.get(ask)
        if not self._is_same_run(machine, run):
            self._report_preflight(machine)
        elif answer is not None and answer.ok and not answer.text:
            self._exit(machine)
        elif answer is not None:
            self.later(_POLL_S, lambda: self._hand_over_vote(machine, run))
        elif self.world.now < until:
            self.later(_POLL_S, lambda: self._await_reply(machine, run, ask, until))
        elif machine.node.leader is None:  # type: ignore[union-attr]
            self._exit(machine)
        else:
            self._hand_over_vote(machine, run)

    def _is_same_run(self, machine: "Machine", run: int) -> bool:
        return machine.run == run and machine.node is not None and machine.smf is not None

    def _exit(self, machine: "Machine") -> None:
        assert machine.smf is not None
        if any(map(machine.smf.is_active, self.world.cluster.groups)):
            for group in machine.smf.active:  # assigned to this node just now
                self.world.ask("leave", group, at=machine.key)
            self._await_groups_stopped(machine, machine.run, self.world.now + _TIMEOUT_S)
            return
        machine.deadline = None
        machine.kill_daemon()
        self.later(self.random_duration(), lambda: self._enable(machine))

    def _enable(self, machine: "Machine") -> None:
        machine.start_daemon()
        self._report_preflight(machine)
