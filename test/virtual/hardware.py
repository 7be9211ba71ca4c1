"""The power, cables and shared disks of a virtual cluster, with the calls of `sunlab.lab.Lab`."""

import errno
import os
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from sundog import runtime
from sundog.daemon.quorum import worker_manager
from sundog.net.key_files import load_key
from sundog.net.serial_link import SerialLine
from sundog.quorum.disk.client import QuorumDiskClient
from virtual import threads

_DISK_BYTES = 1 << 20
_DISK_DELAY_S = 0.002
_BITS_PER_SERIAL_BYTE = 10


def call_at_once(action):
    """Call a function outside the test's thread. A coordinator is built in one piece, and must not block there."""

    async def call():
        action()

    runtime.current().run_loop(call())


class VirtualHardware:
    def __init__(self, cluster):
        self.cluster = cluster
        self.disk_faults = {}  # by node and disk
        self.disk_paths = {}  # by node and disk: a DevicePath, which every read and write passes
        self.disk_changed = threads.Condition()
        self.serial_ends = {}  # by node; a cluster has at most one line
        self.unplugged_lines = set()

    def kill(self, node, plug=False):
        """Cut the power. With `plug`, the fence device loses it too."""
        self.cluster[node].power_off()
        if plug:
            self.unplug(node, "bmc")

    def boot(self, node):
        call_at_once(self.cluster[node].boot)

    def wait_booted(self, node, within_s):
        deadline = self.cluster.scheduler.now + within_s
        while not self.cluster[node].is_on:
            assert self.cluster.scheduler.now < deadline, f"{node} has not booted"
            threads.sleep(0.1)

    def freeze(self, node):
        self.cluster[node].pause()

    def init_pids(self):
        """Return, for each node that is on, a value that changes at every boot."""
        return {machine.name: machine.failfast for machine in self.cluster.machines if machine.is_on}

    def path(self, node, name):
        """Return the file that stands for one in a directory of Sundog on the node."""
        paths = self.cluster[node].paths
        directories = {"/etc/sundog": paths.etc, "/var/sundog": paths.var, "/var/run/sundog": paths.run}
        return Path(directories[os.path.dirname(name)], os.path.basename(name))

    def cut(self, node, link=None, peer=None):
        """Cut one network or all: towards `peer`, or towards all hosts and ping targets."""
        others = {peer} if peer else {host.name for host in self.cluster.network.hosts.values()} - {node}
        self.cluster.partition([node], sorted(others), link=link)

    def heal(self):
        self.cluster.heal()

    def unplug(self, node, port):
        """Pull the cable of "bmc", or of the serial port "term/a"."""
        if port == "bmc":
            self.cluster[node].fence_device_answers = False
        else:
            assert port == "term/a"
            self.unplugged_lines.add(node)

    def plug(self, node, port):
        assert port == "term/a"
        self.unplugged_lines.remove(node)

    def disk(self, node, disk, fault):
        assert fault in ("ok", "fail", "hang")
        self.disk_faults[node, disk] = fault
        self.disk_changed.notify()


class FileDiskClient(QuorumDiskClient):
    """The real client of a quorum disk, with its label, slots and key, on a file."""

    def __init__(self, hardware, device, cluster, name, key):
        self._hardware = hardware
        self._path = (name, os.path.basename(device))
        file = hardware.cluster.tmp_path / os.path.basename(device)
        if not file.exists():
            file.write_bytes(bytes(_DISK_BYTES))
        super().__init__(str(file), cluster.name, tuple(sorted(cluster.nodes)), name, key)

    def _pread(self, size, at):
        self._reach_disk()
        return super()._pread(size, at)

    def _pwrite(self, raw, at):
        threads.sleep(_DISK_DELAY_S)
        self._reach_disk()
        super()._pwrite(raw, at)

    def _reach_disk(self):
        faults = self._hardware.disk_faults
        self._hardware.disk_changed.wait_for(lambda: faults.get(self._path) != "hang")
        path = self._hardware.disk_paths.get(self._path)
        is_carried = path is None or path.carry_request()
        if faults.get(self._path) == "fail" or not is_carried:
            raise OSError(errno.EIO, os.strerror(errno.EIO))


class VirtualSerialLine(SerialLine):
    """The real queue and framing of a serial line, at its configured speed."""

    def open(self):
        self._process = runtime.current()
        self._hardware = self._process.host.cluster.hardware
        self._hardware.serial_ends[self._process.host.name] = self
        self._port = -1
        self.on_open()

    def close(self):
        self._port = None

    def _on_writable(self):
        self._writing = self._outbox.take()
        if self._writing:
            self.loop.call_later(len(self._writing) * _BITS_PER_SERIAL_BYTE / self.speed, self._finish_write)

    def _finish_write(self):
        for end in self._hardware.serial_ends.values():
            if end is not self and end._process.is_alive and not self._hardware.unplugged_lines:
                end.loop.call_soon_threadsafe(end._receive, self._writing)
        self._on_writable()

    def _receive(self, data):
        if self._port is not None:
            for datagram in self.receiver.feed(data):
                self.deliver(datagram)


def _load_own_key(path):
    """A node that has the file /etc/sundog/key uses it in place of the one that all nodes share."""
    machine = runtime.current().host
    own = Path(machine.paths.etc, "key")
    return load_key(str(own) if path == machine.cluster.config.key_file and own.exists() else path)


def _own_config_path():
    return os.path.join(runtime.current().host.paths.etc, "cluster.yaml")


@contextmanager
def connect_hardware():
    """Have the nodes use the disks and the serial line of `cluster.hardware`, and their own files."""
    create_other_client = worker_manager.create_client
    disk_clients = []

    def create_client(holder, cluster, name, key, anew):
        if holder.kind != "disk":
            return create_other_client(holder, cluster, name, key, anew)
        hardware = runtime.current().host.cluster.hardware
        disk_clients.append(FileDiskClient(hardware, holder.on(name), cluster, name, key))
        return disk_clients[-1]

    with (
        patch.object(worker_manager, "create_client", create_client),
        patch("sundog.quorum.disk.client._new_store_id", lambda: runtime.current().random_bytes(8).hex()),
        patch("sundog.net.heartbeat_links.SerialLine", VirtualSerialLine),
        patch("sundog.daemon.config.node_name_and_key.load_key", _load_own_key),
        patch("sundog.cli.local.config_file.path", _own_config_path),
    ):
        try:
            yield
        finally:
            for client in disk_clients:
                client.close()
