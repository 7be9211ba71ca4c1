"""Simulated fence devices, which can be slow, fail, hang, report late, or be unreachable from some nodes."""

from typing import TYPE_CHECKING

from sundog.config.model import FenceLevel
from sundog.core.messages import effects
from sundog.core.messages.events import FenceDone, PowerRead

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

#: The daemon's total timeout for one fencing attempt (`FenceLevel.timeout_s`).
FENCE_TIMEOUT_S = 20.0


class PowerSwitch:
    """A fence device that powers one host off and on, together with the daemon's code that drives it.

    `acts_s` is the time until the power is off, and `reads_s` the further time until the device reports that.
    """

    def __init__(self, world: "World", node: str) -> None:
        self.world = world
        self.node = node
        self.orders = 0
        self.readings = 0
        self.reads_host = node  # the machine whose power it reports
        self.stale_state: bool | None = None  # a state that it reports whatever the power is
        self.last_ended_boot = -1  # the last boot of the host that is known to have ended
        self.unreachable: set[str] = set()  # machines that cannot reach the device
        self.repair()

    def repair(self) -> None:
        self.acts_s = 0.3
        self.reads_s = 0.05
        self.failing = False
        self.hanging = False
        self.is_miswired = False  # connected to a host outside the cluster, which is off
        self.unreachable.clear()

    @property
    def is_faulty(self) -> bool:
        is_slow = self.acts_s + self.reads_s > 1.0
        return is_slow or self.failing or self.hanging or bool(self.unreachable)

    @property
    def machine(self) -> "Machine":
        return self.world.machines[self.node]

    @property
    def level(self) -> FenceLevel:
        """The configured fence level, or the original one if the node has been removed."""
        world = self.world
        return world.cluster.fence.get(self.node, world.first.fence[self.node])[0]

    def is_confirmed_off(self, boot_id: str) -> bool:
        """Return whether this boot is confirmed to have ended. That is never so for another host with the same name."""
        key, _, number = boot_id.rpartition(".")
        return key == self.node and int(number) <= self.last_ended_boot

    def read_power(self, requester: "Machine", order: effects.ReadPower) -> None:
        """Read the power state at some time between the request and the reply."""
        self.readings += 1
        if self.failing or self.hanging or requester.key in self.unreachable or self.reads_s >= FENCE_TIMEOUT_S:
            failed = PowerRead(order.request, order.node, None, "no answer")
            requester.daemon_later(FENCE_TIMEOUT_S if self.hanging else 0.2, requester.handle_event, failed)
            return
        before_s = self.reads_s * self.world.random.random()
        requester.daemon_later(before_s, self._sample, requester, order, self.reads_s - before_s)

    def _sample(self, requester: "Machine", order: effects.ReadPower, reply_s: float) -> None:
        if not self.machine.power:
            self.last_ended_boot = max(self.last_ended_boot, self.machine.boot)
        is_on = self.world.machines[self.reads_host].power if self.stale_state is None else self.stale_state
        result = PowerRead(order.request, order.node, is_on, "it reads on" if is_on else "it reads off")
        requester.daemon_later(reply_s, requester.handle_event, result)

    def order(self, requester: "Machine", order: effects.Fence) -> None:
        """Power the host off, verify that, and report.

        After a configured delay, act only if fencing is still needed.
        """
        delay_s = self.level.delay_s
        if delay_s:
            requester.daemon_later(delay_s, self._after_delay, requester, order)
        else:
            self._act(requester, order)

    def _after_delay(self, requester: "Machine", order: effects.Fence) -> None:
        if requester.node is not None and requester.node.is_fence_wanted(order.node, order.boot_id):
            self._act(requester, order)
        else:
            self._answer(requester, order, False, "it is not needed any more")

    def _act(self, requester: "Machine", order: effects.Fence) -> None:
        self.orders += 1
        if self.failing or requester.key in self.unreachable:
            requester.daemon_later(0.2, self._answer, requester, order, False, "no answer")
        elif self.is_miswired:
            requester.daemon_later(0.1, self._answer, requester, order, True, "it reads off")
        elif self.hanging:
            requester.daemon_later(FENCE_TIMEOUT_S, self._answer, requester, order, False, "no answer in time")
        else:
            # The device continues even if the requester dies.
            self.world.timeline.at(self.world.now + self.acts_s, self._off, order.boot_id)
            took_s = self.acts_s + self.reads_s
            if took_s < FENCE_TIMEOUT_S:
                requester.daemon_later(took_s, self._read, requester, order)
            else:
                requester.daemon_later(
                    FENCE_TIMEOUT_S, self._answer, requester, order, False, "it does not go off in time"
                )

    def _off(self, boot_id: str) -> None:
        machine = self.machine
        if machine.power:
            machine.power_off(f"switched off by its device (asked for {boot_id})")
        self.world.timeline.at(self.world.now + self.reads_s + self.world.boot_s(), self._on, machine.boot)

    def _on(self, boot: int) -> None:
        # Power on only a host that this device powered off, and not one that has lost power since.
        if self.machine.boot == boot and self.level.after == "start":
            self.machine.power_on()

    def _read(self, requester: "Machine", order: effects.Fence) -> None:
        off = not self.machine.power
        if off:
            self.last_ended_boot = max(self.last_ended_boot, self.machine.boot)
        self._answer(requester, order, off, "it reads off" if off else "it reads on")

    def _answer(self, requester: "Machine", order: effects.Fence, ok: bool, text: str) -> None:
        requester.handle_event(FenceDone(order.node, order.boot_id, ok, text))


class DiskReservations(PowerSwitch):
    """Fencing by SCSI reservations: the host keeps running, but its pools cannot write until it reboots."""

    def _off(self, boot_id: str) -> None:
        machine = self.machine
        if machine.power and machine.boot_id == boot_id:
            machine.fence_from_disks()
        elif machine.smf is not None and machine.smf.active:
            # The host's next boot has registered its key by now, and notices that the key is gone.
            machine.reset("its key was taken away")

    def _read(self, requester: "Machine", order: effects.Fence) -> None:
        barred = not self.machine.power or self.machine.is_disk_fenced
        if barred:
            self.last_ended_boot = max(self.last_ended_boot, self.machine.boot)
        self._answer(requester, order, barred, "it has no key" if barred else "it has a key")

    def _answer(self, requester: "Machine", order: effects.Fence, ok: bool, text: str) -> None:
        requester.handle_event(FenceDone(order.node, order.boot_id, ok, text, ok))
