"""Faults of resources that run and do not serve, of the checks that look at them, and of people who hold up a stop."""

from typing import TYPE_CHECKING

from simulation.hardware.ills import Illness
from simulation.hardware.part import Kind, Part
from sundog.core.ledger.events import Preflight
from sundog.kinds import MOVE, RESET, RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

_PARTS = ("data", "ip")  # of a group, as layout.with_group makes them
_LATE_S = (1.0, 5.0, 30.0)


class IllFaults(Part):
    """`Storm` has the rest."""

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

    def _for_a_while(self, illness: Illness) -> None:
        self.world.ills.begin(illness)
        self.later(self.a_while() * 4, lambda: self.world.ills.end(illness))

    # ---- what one host has

    def cable_pulled(self) -> bool:
        """Every address on the host is there, and nobody reaches it; what comes there starts all the same."""

        def pull(machine: "Machine") -> None:
            self._for_a_while(Illness(MOVE, resource="ip", host=machine.key))
            self._seen_by_preflight(machine, tuple(self.world.cluster.groups), "the public link is down")

        return self._on_a_machine(pull)

    def disks_lost(self) -> bool:
        """Pools are suspended: neither a start nor a stop works on that host, nor does anything but a reset help."""

        def lose(machine: "Machine") -> None:
            groups = tuple(name for name, one in self.world.cluster.groups.items() if one.resources[0].type == "zpool")
            blocked = {(machine.key, group, method) for group in groups for method in ("start", "stop")}
            illness = Illness(RESET, resource="data", host=machine.key)
            self.world.failing |= blocked
            self.world.ills.begin(illness)
            self._seen_by_preflight(machine, groups, "a device of the pool is not visible")

            def mend() -> None:
                self.world.failing -= blocked
                self.world.ills.end(illness)

            self.later(self.a_while() * 4, mend)

        return self._on_a_machine(lose)

    def _seen_by_preflight(self, machine: "Machine", groups: tuple[str, ...], why: str) -> None:
        """On a host that could take groups, when it looks next; or it does not see that."""
        if self.random.random() < 0.3:
            return

        def show(unfit: tuple[str, ...]) -> None:
            machine.unfit = dict.fromkeys(unfit, why)
            machine.happen(Preflight(dict(machine.unfit)))

        self.later(self.a_while(), lambda: show(groups))
        self.later(self.a_while() * 5, lambda: show(()))

    def ill_here(self) -> bool:
        """A process that hangs until it is started anew; or it does not work on this host, however often."""

        def falls_ill(machine: "Machine") -> None:
            self._for_a_while(
                Illness(
                    RESTART,
                    self._group(),
                    self.random.choice(_PARTS),
                    machine.key,
                    until_restart=self.random.random() < 0.5,
                )
            )

        return self._on_a_machine(falls_ill)

    # ---- what goes where the group goes

    def ill_everywhere(self) -> bool:
        """A broken database."""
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
        """A service outside, which everybody needs."""
        self._for_a_while(Illness(self.random.choice((RESTART, MOVE)), resource="ip"))
        return True

    # ---- checks

    def lying_check(self) -> bool:
        """What is well is called ill, by one host or by all."""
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
        """They hang; what they say at last is of before a restart, or of a group that is gone."""

        def slow(machine: "Machine") -> None:
            machine.monitor.slow_s = self.random.choice(_LATE_S)
            self.later(self.a_while() * 4, lambda: machine.monitor.restart())

        return self._on_a_machine(slow)

    # ---- people

    def held_up(self) -> bool:
        """Somebody sits in a group that is to stop; its owner's daemon may die over that."""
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
