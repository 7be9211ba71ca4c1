"""Quorum devices and fence devices in memory."""

from random import Random

from sundog import runtime
from sundog.fence.parts.device import OFF, ON, Device, NoAnswer
from sundog.quorum.device import QuorumDeviceClient, QuorumDeviceFailed
from virtual import threads


class DevicePath:
    """The quality of one node's path to a quorum device. `seed` decides which requests fail."""

    def __init__(self, delay_s, error_rate=0.0, seed=0):
        self.delay_s = delay_s
        self.error_rate = error_rate
        self._random = Random(seed)

    def carry_request(self):
        """Block for the time of one request, and return whether it has succeeded."""
        threads.sleep(self.delay_s)
        return self._random.random() >= self.error_rate


class QuorumDevice:
    """A disk, a witness or a ZooKeeper ensemble. A partition that names it cuts it off like a host."""

    def __init__(self, name):
        self.name = name
        self.repair()
        self.wipe()

    def repair(self):
        self.error = ""  # every exchange fails with it
        self.is_hung = False  # every exchange waits until this is reset
        self.delay_s = 0.002  # before the write, and again before the read
        self.paths = {}  # by node: a DevicePath, which the write and the read pass too

    def wipe(self):
        self.blocks = {}
        self.store_id = runtime.current().random_bytes(8).hex()


class VirtualDeviceClient(QuorumDeviceClient):
    def __init__(self, machine, device, address=None):
        self._address = address  # only a witness has one
        self._machine = machine
        self._device = device

    def exchange(self, block):
        device = self._device
        self._travel(self._machine.name, device.name)
        if block is not None:
            device.blocks[block.writer] = block
        self._travel(device.name, self._machine.name)
        self.store_id = device.store_id
        blocks = tuple(device.blocks.values())
        if block is not None:
            self._machine.cluster.invariants.check_device_read(device, block, blocks)
        return blocks

    def _travel(self, sender, receiver):
        threads.sleep(self._device.delay_s)
        path = self._device.paths.get(self._machine.name)
        if path is not None and not path.carry_request():
            raise QuorumDeviceFailed("the connection was reset")
        while self._device.is_hung:
            threads.sleep(0.1)
        network = self._machine.network
        is_unplugged = network.has_dead_port(self._machine.name, self._address)
        if self._device.error or is_unplugged or network.is_cut(sender, receiver, self._address):
            raise QuorumDeviceFailed(self._device.error or "it cannot be reached")

    def close(self):
        pass


class PowerSwitch(Device):
    """The fence device of a machine, for every type but `manual`."""

    def __init__(self, level, machine):
        super().__init__(level, machine.name)
        self._machine = machine

    def status(self, timeout_s):
        self._reach(timeout_s)
        return ON if self._machine.has_power and not self._machine.fence_device_shows_off else OFF

    def off(self, timeout_s):
        self._reach(timeout_s)
        self._machine.cluster.fenced_nodes.add(self._machine.name)
        if self._machine.is_on:
            self._machine.punishments.append((self._machine.scheduler.now, "a fence device"))
        self._machine.power_off()

    def on(self, timeout_s):
        self._reach(timeout_s)
        if not self._machine.has_power:
            self._machine.power_on()

    def _reach(self, timeout_s):
        if not (self._machine.fence_device_answers and runtime.current().host.reaches_fence_devices):
            threads.sleep(timeout_s)
            raise NoAnswer(f"{self.name} does not answer", "")
        threads.sleep(0.05)
