"""Faults of clocks, which stop or are set, and of fence devices."""

from typing import TYPE_CHECKING

from simulation.faults.fault_mixin import FaultKind, FaultMixin
from simulation.hardware.fence_devices import PowerSwitch

_UNDETECTED_PAUSE_S = 2.0

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine


class DeviceFaults(FaultMixin):
    """The clock and fence device faults of `Storm`."""

    def device_kinds(self) -> list[FaultKind]:
        return [
            ("suspend", 3, self.suspend),
            ("suspend in a step", 2, self.suspend_in_a_step),
            ("wall clock set", 2, self.set_wall_clock),
            ("all wall clocks set", 1, self.set_all_wall_clocks),
            ("sick device", 8, self.degrade_fence_device),
            ("device out of reach", 3, self.device_out_of_reach),
            ("operator fences", 2, self.operator_fences),
            ("operator confirms", 2, self.operator_confirms),
        ]

    # ---- clocks

    def suspend(self) -> bool:
        return self._on_a_machine(self._suspend)

    def _suspend(self, machine: "Machine") -> None:
        """Pause a host with its clock.

        illumos reads the time-of-day chip every second, and ignores a difference below 2 s. By default it also ignores
        a chip that has ever jumped, so that no clock shows a pause of any length.
        """
        machine.suspend()
        pause_s = self.random_duration()
        seen_in_s = self.random.choice((0.0, 0.0, 0.4, 0.9, float("inf"), float("inf")))
        unseen_s = float("inf") if seen_in_s and pause_s < _UNDETECTED_PAUSE_S else seen_in_s
        self.later(pause_s, lambda: machine.thaw(unseen_s))

    def suspend_in_a_step(self) -> bool:
        return self._on_a_machine(lambda machine: self._interrupt_step(machine, self._suspend))

    def _step_s(self) -> float:
        return self.random.choice((-3600.0, -1.0, 0.15, 1.0, 3600.0))

    def set_wall_clock(self) -> bool:
        return self._on_a_machine(lambda machine: machine.set_wall_clock(self._step_s()))

    def set_all_wall_clocks(self) -> bool:
        by_s = self._step_s()
        for machine in self.world.machines.values():
            # Setting the clock back by the length of a pause hides the pause (docs/reference/daemons.md).
            if by_s != -1.0 or not machine.clock.is_stopped:
                machine.set_wall_clock(by_s)
        return True

    # ---- fence devices

    def _device(self) -> PowerSwitch | None:
        return self.world.devices[self.random.choice(sorted(self.world.devices))] if self.world.devices else None

    def degrade_fence_device(self) -> bool:
        """Make a fence device slow to act or to report, or make it fail or hang."""
        device = self._device()
        if device is None:
            return False
        device.acts_s, device.reads_s = self.random.choice(((0.3, 0.05), (5.0, 0.1), (0.3, 8.0), (0.2, 30.0)))
        device.failing, device.hanging = self.random.choice(((False, False), (True, False), (False, True)))
        self.later(self.random_duration() * 4, device.repair)
        return True

    def device_out_of_reach(self) -> bool:
        device = self._device()
        if device is None:
            return False
        away = self.random.sample(sorted(self.world.machines), self.random.randint(1, len(self.world.machines)))
        device.unreachable.update(away)
        self.later(self.random_duration() * 4, device.unreachable.clear)
        return True

    def operator_fences(self) -> bool:
        device = self._device()
        machine = self.pick_machine()
        if device is None or machine is None:
            return False
        self.world.ask_fence(self.random.choice(("fence", "fence-forced")), device.node, machine.key)
        return True

    def operator_confirms(self) -> bool:
        """Confirm the fencing of a host that is off."""
        off = sorted(name for name, device in self.world.devices.items() if not device.machine.power)
        machine = self.pick_machine()
        if not off or machine is None:
            return False
        self.world.confirm(self.random.choice(off), at=machine.key)
        return True
