"""A coordinator in this process with real sockets, threads and clocks. Tests of policy use test/virtual instead."""

import asyncio
import os
import socket
from contextlib import closing, suppress
from pathlib import Path

from sundog.control.connection import Connection
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.main import DaemonPaths, DaemonRun
from sundog.failfast.server import FailfastState
from sundog.units import FAILED, RUNNING, STOPPED, UnitStatus
from unit.daemon.fake_manager import FakeManager
from virtual.resources import Task


class InstantHost(HostOperations, FakeManager):
    """A host whose methods only request their permit and report their outcome."""

    def __init__(self, control, hostid):
        self.manager = self
        self.now = {}
        self._control = control
        self._hostid = hostid

    def hostid(self):
        return self._hostid

    def is_coordinator_disabled(self):
        return False

    def is_powering_off(self):
        return False

    def states(self):
        return dict(self.now)

    def define_units(self, cluster):
        for group in cluster.groups.values():
            for unit in group.units:
                self.now.setdefault(unit, UnitStatus(STOPPED))

    def start(self, units):
        for unit in units:
            is_permitted = self._ask(unit, op="permit")
            self.now[unit] = UnitStatus(RUNNING if is_permitted else FAILED)
            self._ask(unit, op="outcome", method="start", ok=is_permitted)

    def stop(self, units, is_permanent=False):
        for unit in (one for one in reversed(units) if self.now[one].state is not STOPPED):
            self._ask(unit, op="outcome", method="stop", ok=True)
            self.now[unit] = UnitStatus(STOPPED)

    def _ask(self, unit, **request):
        with suppress(OSError), closing(Connection(self._control, None)) as connection:
            connection.say({"fmri": self.name_of(unit), "group": unit.group, "resource": unit.resource, **request})
            return connection.hear(None)["ok"]
        return False


class RealMachine:
    def __init__(self, top, name, text):
        self.name = name
        self.paths = DaemonPaths(*(os.path.join(top, part) for part in ("etc", "var", "run")))
        self.paths.create_directories()
        Path(self.paths.etc, "cluster.yaml").write_text(text)
        self.control = os.path.join(self.paths.run, "control")
        self.smf = InstantHost(self.control, f"0000000{name[1:]}")

    def boot(self):
        self._failfast = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._failfast.setblocking(False)
        self._failfast.bind(os.path.join(self.paths.run, "failfast"))
        self.deadline = FailfastState(os.path.join(self.paths.run, "deadline"))
        asyncio.get_running_loop().add_reader(self._failfast, self._answer)
        self.run = DaemonRun(self.paths, self.smf, {"task": Task}, self.name)
        self.run.signals = ()
        self.task = asyncio.create_task(self.run.serve())

    def _answer(self):
        datagram, sender = self._failfast.recvfrom(256)
        with suppress(ConnectionRefusedError):  # the coordinator may be gone
            self._failfast.sendto(self.deadline.handle_request(datagram), sender)

    async def kill(self):
        await self.run.daemon.close()
        self.task.cancel()
        asyncio.get_running_loop().remove_reader(self._failfast)
        self._failfast.close()
