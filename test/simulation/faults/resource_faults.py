"""Faults of running resources and of their health checks, and processes that block a stop."""

from typing import TYPE_CHECKING

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.hardware.health_checks import ResourceFault
from sundog.core.messages.events import PreflightChecked
from sundog.kinds import MOVE, RESET, RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

_RESOURCES = ("data", "ip")  # of each group that `with_group` builds
_LATE_S = (1.0, 5.0, 30.0)


class ResourceFaults(FaultMixin):
    """The resource faults of `Storm`."""

    def resource_kinds(self) -> list[FaultKind]:
        return [
            ("cable pulled", 3, self.cable_pulled),
            ("disks lost", 3, self.disks_lost),
            ("ill here", 3, self.unhealthy_on_one_host),
            ("ill everywhere", 3, self.unhealthy_everywhere),
            ("broken everywhere", 1, self.broken_everywhere),
            ("outage", 1, self.outage),
            ("lying check", 2, self.false_alarm),
            ("late checks", 2, self.late_checks),
            ("held up", 4, self.blocked_stop),
        ]

    def _inject_temporarily(self, fault: ResourceFault) -> None:
        self.world.resource_faults.begin(fault)
        self.later(self.random_duration() * 4, lambda: self.world.resource_faults.end(fault))

    # ---- faults of one host

    def cable_pulled(self) -> bool:
        """Make every address on a host unreachable. Groups still start there."""

        def pull(machine: "Machine") -> None:
            self._inject_temporarily(ResourceFault(MOVE, resource="ip", host=machine.key))
            self._show_in_preflight(machine, tuple(self.world.cluster.groups), "the public link is down")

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
            fault = ResourceFault(RESET, resource="data", host=machine.key)
            self.world.failing |= blocked
            self.world.resource_faults.begin(fault)
            self._show_in_preflight(machine, groups, "a device of the pool is not visible")

            def repair() -> None:
                self.world.failing -= blocked
                self.world.resource_faults.end(fault)

            self.later(self.random_duration() * 4, repair)

        return self._on_a_machine(lose)

    def _show_in_preflight(self, machine: "Machine", groups: tuple[str, ...], reason: str) -> None:
        """Usually let the host's preflight report the fault after a while. Sometimes the preflight misses it."""
        if self.random.random() < 0.3:
            return

        def show(unfit: tuple[str, ...]) -> None:
            machine.unfit = dict.fromkeys(unfit, reason)
            machine.handle_event(PreflightChecked(dict(machine.unfit)))

        self.later(self.random_duration(), lambda: show(groups))
        self.later(self.random_duration() * 5, lambda: show(()))

    def unhealthy_on_one_host(self) -> bool:
        """Make a resource unhealthy on one host, either until it is restarted or regardless of restarts."""

        def inject(machine: "Machine") -> None:
            self._inject_temporarily(
                ResourceFault(
                    RESTART,
                    self._pick_group(),
                    self.random.choice(_RESOURCES),
                    machine.key,
                    until_restart=self.random.random() < 0.5,
                )
            )

        return self._on_a_machine(inject)

    # ---- faults that follow the group

    def unhealthy_everywhere(self) -> bool:
        """Make a resource unhealthy on every host, like a corrupt database."""
        self._inject_temporarily(
            ResourceFault(
                self.random.choice((RESTART, RESTART, MOVE)),
                self._pick_group(),
                self.random.choice(_RESOURCES),
                until_restart=self.random.random() < 0.3,
            )
        )
        return True

    def broken_everywhere(self) -> bool:
        """Make a group unhealthy, and fail its start and its stop on every host, as a full thin LUN does."""
        group = self._pick_group()
        blocked = {(key, group, method) for key in self.world.machines for method in ("start", "stop")}
        fault = ResourceFault(MOVE, group, "ip")
        self.world.failing |= blocked
        self.world.resource_faults.begin(fault)

        def repair() -> None:
            self.world.failing -= blocked
            self.world.resource_faults.end(fault)

        self.later(self.random_duration() * 4, repair)
        return True

    def outage(self) -> bool:
        """Fail an external service that every group needs."""
        self._inject_temporarily(ResourceFault(self.random.choice((RESTART, MOVE)), resource="ip"))
        return True

    # ---- health checks

    def false_alarm(self) -> bool:
        """Make the health check of a healthy resource fail, on one host or on all."""
        machine = self.pick_machine()
        if machine is None:
            return False
        self._inject_temporarily(
            ResourceFault(
                self.random.choice((RESTART, MOVE, RESET)),
                self._pick_group(),
                self.random.choice(_RESOURCES),
                machine.key if self.random.random() < 0.6 else "",
                is_false_alarm=True,
            )
        )
        return True

    def late_checks(self) -> bool:
        """Delay a host's check results, so that they may predate a restart or concern a group that has left."""

        def slow(machine: "Machine") -> None:
            machine.monitor.slow_s = self.random.choice(_LATE_S)
            self.later(self.random_duration() * 4, lambda: machine.monitor.restart())

        return self._on_a_machine(slow)

    # ---- blocking processes

    def blocked_stop(self) -> bool:
        """Stop a group that has a blocking process. The owner's coordinator may die meanwhile."""
        group = self._pick_group()
        owner = self.world.online(group)
        asked_at = self.pick_machine()
        if owner is None or asked_at is None:
            return False
        machine = self.world.machines[owner]
        self.world.blocked_stops.add((owner, group))
        self.world.note(owner, f"somebody sits in {group}")
        self.later(self.random_duration() * 2, lambda: self.world.blocked_stops.discard((owner, group)))
        op = self.random.choice(("move", "move", "offline", "move-anyway", "offline-anyway"))
        self.world.ask(op, group, at=asked_at.key)
        if op.startswith("offline"):
            self.later(self.random.uniform(2.0, 12.0), lambda: self._online(group))
        if self.random.random() < 0.3:
            self.later(self.random.uniform(0.0, 1.0), lambda: self._restart_daemon(machine))
        return True

    def _online(self, group: str) -> None:
        machine = self.pick_machine()
        if machine is not None:
            self.world.ask("online", group, at=machine.key)

    def _restart_daemon(self, machine: "Machine") -> None:
        machine.kill_daemon()
        machine.later(self.random.uniform(0.2, 0.8), machine.start_daemon)
