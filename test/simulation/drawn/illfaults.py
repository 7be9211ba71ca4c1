"""Faults of running resources and of their health checks, and processes that block a stop."""

from typing import TYPE_CHECKING

from simulation.hardware.ills import Illness
from simulation.hardware.part import Kind, Part
from sundog.core.ledger.events import PreflightChecked
from sundog.kinds import MOVE, RESET, RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

_PARTS = ("data", "ip")  # of each group that `with_group` builds
_LATE_S = (1.0, 5.0, 30.0)


class IllFaults(Part):
    """The resource faults of `Storm`."""

    def ill_kinds(self) -> list[Kind]:
        return [
            ("cable pulled", 3, self.cable_pulled),
            ("disks lost", 3, self.disks_lost),
            ("ill here", 3, self.ill_here),
            ("ill everywhere", 3, self.ill_everywhere),
            ("outage", 1, self.outage),
            ("lying check", 2, self.lying_check),
            ("late checks", 2, self.late_checks),
            ("held up", 4, self.held_up),
        ]

    def _for_a_while(self, fault: Illness) -> None:
        self.world.ills.begin(fault)
        self.later(self.a_while() * 4, lambda: self.world.ills.end(fault))

    # ---- faults of one host

    def cable_pulled(self) -> bool:
        """Make every address on a host unreachable. Groups still start there."""

        def pull(machine: "Machine") -> None:
            self._for_a_while(Illness(MOVE, resource="ip", host=machine.key))
            self._seen_by_preflight(machine, tuple(self.world.cluster.groups), "the public link is down")

        return self._on_a_machine(pull)

    def disks_lost(self) -> bool:
        """Suspend the pools of a host. Starts and stops fail there, and only a reset helps."""

        def lose(machine: "Machine") -> None:
            groups = tuple(
                name
                for name, configured in self.world.cluster.groups.items()
                if configured.resources[0].type == "zpool"
            )
            blocked = {(machine.key, group, method) for group in groups for method in ("start", "stop")}
            fault = Illness(RESET, resource="data", host=machine.key)
            self.world.failing |= blocked
            self.world.ills.begin(fault)
            self._seen_by_preflight(machine, groups, "a device of the pool is not visible")

            def repair() -> None:
                self.world.failing -= blocked
                self.world.ills.end(fault)

            self.later(self.a_while() * 4, repair)

        return self._on_a_machine(lose)

    def _seen_by_preflight(self, machine: "Machine", groups: tuple[str, ...], reason: str) -> None:
        """Usually let the host's preflight report the fault after a while. Sometimes the preflight misses it."""
        if self.random.random() < 0.3:
            return

        def show(unfit: tuple[str, ...]) -> None:
            machine.unfit = dict.fromkeys(unfit, reason)
            machine.happen(PreflightChecked(dict(machine.unfit)))

        self.later(self.a_while(), lambda: show(groups))
        self.later(self.a_while() * 5, lambda: show(()))

    def ill_here(self) -> bool:
        """Make a resource unhealthy on one host, either until it is restarted or regardless of restarts."""

        def inject(machine: "Machine") -> None:
            self._for_a_while(
                Illness(
                    RESTART,
                    self._group(),
                    self.random.choice(_PARTS),
                    machine.key,
                    until_restart=self.random.random() < 0.5,
                )
            )

        return self._on_a_machine(inject)

    # ---- faults that follow the group

    def ill_everywhere(self) -> bool:
        """Make a resource unhealthy on every host, like a corrupt database."""
        self._for_a_while(
            Illness(
                self.random.choice((RESTART, RESTART, MOVE)),
                self._group(),
                self.random.choice(_PARTS),
                until_restart=self.random.random() < 0.3,
            )
        )
        return True

    def outage(self) -> bool:
        """Fail an external service that every group needs."""
        self._for_a_while(Illness(self.random.choice((RESTART, MOVE)), resource="ip"))
        return True

    # ---- health checks

    def lying_check(self) -> bool:
        """Make the health check of a healthy resource fail, on one host or on all."""
        machine = self.machine()
        if machine is None:
            return False
        self._for_a_while(
            Illness(
                self.random.choice((RESTART, MOVE, RESET)),
                self._group(),
                self.random.choice(_PARTS),
                machine.key if self.random.random() < 0.6 else "",
                lies=True,
            )
        )
        return True

    def late_checks(self) -> bool:
        """Delay a host's check results, so that they may predate a restart or concern a group that has left."""

        def slow(machine: "Machine") -> None:
            machine.monitor.slow_s = self.random.choice(_LATE_S)
            self.later(self.a_while() * 4, lambda: machine.monitor.restart())

        return self._on_a_machine(slow)

    # ---- blocking processes

    def held_up(self) -> bool:
        """Stop a group that has a blocking process. The owner's coordinator may die meanwhile."""
        group = self._group()
        owner = self.world.online(group)
        asked_at = self.machine()
        if owner is None or asked_at is None:
            return False
        machine = self.world.machines[owner]
        self.world.held.add((owner, group))
        self.world.note(owner, f"somebody sits in {group}")
        self.later(self.a_while() * 2, lambda: self.world.held.discard((owner, group)))
        op = self.random.choice(("move", "move", "offline", "move-anyway", "offline-anyway"))
        self.world.ask(op, group, at=asked_at.key)
        if op.startswith("offline"):
            self.later(self.random.uniform(2.0, 12.0), lambda: self._online(group))
        if self.random.random() < 0.3:
            self.later(self.random.uniform(0.0, 1.0), lambda: self._restart_daemon(machine))
        return True

    def _online(self, group: str) -> None:
        machine = self.machine()
        if machine is not None:
            self.world.ask("online", group, at=machine.key)

    def _restart_daemon(self, machine: "Machine") -> None:
        machine.kill_daemon()
        machine.later(self.random.uniform(0.2, 0.8), machine.start_daemon)
