"""Planned work during a storm: coordinators that are disabled and enabled again, drains and suspensions."""

from typing import TYPE_CHECKING, Callable

from sundog.core.lead import parting
from sundog.core.ledger.effects import Deactivate
from sundog.core.ledger.events import PreflightChecked
from sundog.core.ledger.ledger import OFFLINE
from sundog.core.ledger.requests import BeginMaintenance, EndMaintenance, LeaderRequest, QueryShutdown
from sundog.core.ledger.upkeep import MaintenanceRecord

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.script import Draws
    from simulation.world import World

_PATIENCE_S = 5.0  # as daemon/loop.py waits for the leader's replies, and farewell.py for the ledger
_LOOK_S = 0.05
_ANSWERS_WITHIN = 2  # in L, as in farewell.py


class LeavingFaults:
    world: "World"
    random: "Draws"
    later: Callable[[float, Callable[[], object]], None]
    a_while: Callable[[], float]
    _on_a_machine: Callable[[Callable[["Machine"], object]], bool]

    def leaving_kinds(self) -> list[tuple[str, int, Callable[[], bool]]]:
        """Return the fault kinds, which occur only in profiles that give them a weight."""
        return [("leave", 0, self.leave), ("maintenance", 0, self.maintenance)]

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
        for_s = self.a_while() * 4
        self.later(for_s, lambda: ask(EndMaintenance(group, node)))
        return ask(BeginMaintenance(record, group, node))

    def leave(self) -> bool:
        """Shut down as the daemon does: release all groups, stop the rest, and exit when the ledger has none on this
        node.
        """

        def begin(machine: "Machine") -> None:
            self._fit(machine, parting.SHUTDOWN_REASON)
            assert machine.smf is not None
            for group in machine.smf.active:
                self.world.ask("leave", group, at=machine.key)
            self._go_on(machine, machine.run, self.world.now + _PATIENCE_S)

        return self._on_a_machine(begin)

    def _fit(self, machine: "Machine", reason: str = "") -> None:
        machine.unfit = dict.fromkeys((*self.world.cluster.groups, parting.MARK), reason) if reason else {}
        machine.happen(PreflightChecked(dict(machine.unfit)))

    def _go_on(self, machine: "Machine", run: int, until: float) -> None:
        if not self._is_same(machine, run) or machine.node is None or machine.smf is None:
            self._fit(machine)  # the coordinator died meanwhile, and restarts normally
            return
        late = self.world.now >= until
        active = any(map(machine.smf.is_active, self.world.cluster.groups))
        if (
            self.world.is_up(machine.key)
            and not active
            and (late or not machine.node.ledger.groups_assigned_to(machine.name, machine.boot_id))
        ):
            self._retire(machine, run)
            return
        if late and self.world.is_up(machine.key):
            for group in machine.smf.active:
                machine.smf.deactivate(Deactivate(group, machine.smf.groups[group].epoch, "the coordinator is stopped"))
        self.later(_LOOK_S, lambda: self._go_on(machine, run, until))

    def _retire(self, machine: "Machine", run: int) -> None:
        """Keep voting until no other node needs this vote or there is no leader, as farewell.py does."""
        if not self._is_same(machine, run):
            self._fit(machine)
            return
        serves = any(
            entry.state != OFFLINE and entry.owner != machine.name for entry in machine.node.ledger.groups.values()
        )  # type: ignore[union-attr]
        if not serves:
            self._end(machine)
            return
        ask = self.world.submit(QueryShutdown(machine.name), at=machine.key)
        self._hear(machine, run, ask, self.world.now + _ANSWERS_WITHIN * self.world.cluster.timing.timeout_s)

    def _hear(self, machine: "Machine", run: int, ask: str, until: float) -> None:
        answer = self.world.answers.get(ask)
        if not self._is_same(machine, run):
            self._fit(machine)
        elif answer is not None and answer.ok and not answer.text:
            self._end(machine)
        elif answer is not None:
            self.later(_LOOK_S, lambda: self._retire(machine, run))
        elif self.world.now < until:
            self.later(_LOOK_S, lambda: self._hear(machine, run, ask, until))
        elif machine.node.leader is None:  # type: ignore[union-attr]
            self._end(machine)
        else:
            self._retire(machine, run)

    def _is_same(self, machine: "Machine", run: int) -> bool:
        return machine.run == run and machine.node is not None and machine.smf is not None

    def _end(self, machine: "Machine") -> None:
        assert machine.smf is not None
        if any(map(machine.smf.is_active, self.world.cluster.groups)):
            for group in machine.smf.active:  # assigned to this node just now
                self.world.ask("leave", group, at=machine.key)
            self._go_on(machine, machine.run, self.world.now + _PATIENCE_S)
            return
        machine.deadline = None
        machine.kill_daemon()
        self.later(self.a_while(), lambda: self._enable(machine))

    def _enable(self, machine: "Machine") -> None:
        machine.start_daemon()
        self._fit(machine)
