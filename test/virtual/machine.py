"""One virtual node: its power, its daemons, its resources and its operator's commands."""

import asyncio
import io
import json
import os
import shutil
import signal
from functools import partial
from pathlib import Path
from typing import NamedTuple

from sundog.cli import main as cli
from sundog.daemon.main import MISCONFIGURED, DaemonPaths, DaemonRun
from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from sundog.monitord.loop import CheckLoop
from sundog.unavailability import Unavailability
from sundog.units import RUNNING, STOPPED, WAITING, Unit, UnitStatus
from virtual import threads
from virtual.failfast import VirtualFailfast
from virtual.host_operations import InMemoryHost
from virtual.process import Host, Process, until
from virtual.resources import VirtualResource

_RESTART_S = 0.3
_NO_LINK_TEXT = "the address is inaccessible: net0 has no link"
NO_LINK = ProbeResult(
    GOOD, _NO_LINK_TEXT, warning=_NO_LINK_TEXT, unavailable=Unavailability("no-connection", _NO_LINK_TEXT)
)


class Ran(NamedTuple):
    status: int | None  # None if the host went down
    out: str
    err: str

    def json(self):
        return json.loads(self.out.splitlines()[0])


class _Output(io.StringIO):
    encoding = "utf-8"  # a command prints only a language that fits the encoding


class Machine(Host):
    """`run` is the latest run of the coordinator, `coordinator` its process, and `task` its main task."""

    def __init__(self, cluster, name, text, hostid):
        super().__init__(name, cluster.network)
        self.cluster = cluster
        self.paths = DaemonPaths(*(str(cluster.tmp_path / name / part) for part in ("etc", "var", "run")))
        self.paths.create_directories()
        Path(self.paths.etc, "cluster.yaml").write_text(text, encoding="utf-8")
        self.control = os.path.join(self.paths.run, "control")
        self.smf = InMemoryHost(self, hostid)
        self.resources = {}
        self.check_results = {}  # by GROUP.NAME: a ProbeResult, or a blocking function that returns one
        self.identities = {}  # by GROUP.NAME: what its check reads, such as the ID of a zone
        self.host_problems = {}  # by probe: "processes", "memory", "root_disk" or "space"
        self.fence_device_answers = True
        self.fence_device_shows_off = False  # whatever the power is
        self.reaches_fence_devices = True
        self.reservation_error = ""  # why the disks refuse this host's SCSI key
        self.reboot_s = 10.0
        self.resets = []  # the true time of each
        self.punishments = []  # for each time that Sundog has reset or fenced it: the true time, and by which means
        self.has_link = True  # of net0, which has all floating addresses
        self.route_listener = None  # monitord's process, and the function that it wants called
        self.entries = []  # the journal entries of all runs
        self.service_log = []
        self.is_on = False
        self.has_power = False
        self.is_shutting_down = False
        self.run = None
        self.task = None
        self.coordinator = None
        self.power_cuts = 0
        self.has_crash_dump = False  # a kernel panic has ended the previous boot
        self._runs = []

    def note(self, text):
        self.cluster.note(self.name, text)

    # ---- power

    def boot(self):
        """Boot at once."""
        assert not self.is_on
        self.note("boots")
        if not self.smf.packages.boot():
            return
        if self.power_cuts:
            shutil.rmtree(self.paths.run)
            self.paths.create_directories()
        self.is_on = True
        self.has_power = True
        self._init = Process(self)
        self.failfast = VirtualFailfast(self)
        self.deadline = self.failfast.state
        self.start()
        if self.cluster.has_monitord:
            self.start_monitord()

    def power_off(self):
        self.note("goes down")
        self.power_cuts += 1
        self.has_crash_dump = False
        self.has_power = False
        self.is_shutting_down = False
        self.smf.power_off_begun = False
        self.cut_power()
        self.smf.reset()
        for one in self.resources.values():
            one.is_active = False

    def power_on(self):
        """Boot after `reboot_s`."""
        self.has_power = True
        self.scheduler.call_later(self.reboot_s, partial(self._finish_reboot, self.power_cuts))

    def _finish_reboot(self, power_cuts):
        if power_cuts == self.power_cuts and not self.is_on:
            self.boot()

    def reset(self, by="the test", how="panic"):
        if self.is_on:
            self.note(f"is reset by {by}")
            self.resets.append(self.scheduler.now)
            if by != "the test":
                self.punishments.append((self.scheduler.now, by))
            self.power_off()
            if how != "halt":
                self.power_on()

    def panic(self):
        """Reboot after a fault of the kernel. Unlike `reset`, this leaves evidence for the next boot."""
        if self.is_on:
            self.reset()
            self.has_crash_dump = True

    def shut_down(self, is_reboot=False):
        """Begin an orderly shutdown, as `init 5` or `init 6` does."""

        def run_level_change():
            self.smf.stop_everything()
            self.terminate()
            while self.coordinator.is_alive:
                threads.sleep(0.1)
            self.power_off()
            if is_reboot:
                self.power_on()

        self.smf.disabled = [True]
        self.is_shutting_down = True
        self.smf.power_off_begun = not is_reboot
        self.cluster.invariants.watch_shutdown(self)
        self._init.start_thread(run_level_change, "init")

    # ---- daemons

    def start(self):
        """Start the coordinator."""
        if self.task is not None and self.task.done():
            self.coordinator.kill()
        assert self.is_on and not self.is_running
        self.close_files()
        process = Process(self)
        self.run = process.call(lambda: DaemonRun(self.paths, self.smf, self.cluster.types, self.name))
        self._runs.append(self.run)
        self.coordinator = process
        self.run.journal.follow(self._record_entry)
        self.cluster.invariants.watch(self)
        self.task = process.loop.create_task(self.run.serve())
        self.task.add_done_callback(self._handle_exit)

    @property
    def is_running(self):
        return self.coordinator is not None and self.coordinator.is_alive

    @property
    def is_member(self):
        is_up = self.is_running and not self.is_shutting_down
        return is_up and self.run.node.leader is not None and self.run.node.lease_until is not None

    def _record_entry(self, entry):
        self.entries.append(entry)
        self.note(f"{entry['code']} {entry['text']}")

    def _handle_exit(self, task):
        error = task.exception()
        self.note(f"the coordinator exits with {error or task.result()!r}")
        crash = self.run.crash or (None if isinstance(error, SundogError) else error)
        if crash is not None and not self.cluster.allows_crashes:
            self.scheduler.fail(crash)
        if error is None and task.result() == MISCONFIGURED:
            self.coordinator.kill()
        else:
            self.kill()

    def kill(self):
        """Send SIGKILL to the coordinator. Its groups keep running."""
        self.coordinator.kill()
        if self.cluster.restarts_coordinators:
            self._init.call_later(_RESTART_S, self._start_if_enabled)

    def _start_if_enabled(self):
        if self.smf.disabled == [False] and not self.is_running:
            self.start()

    def terminate(self):
        """Send SIGTERM to the coordinator, as `svcadm restart` does."""
        loop = self.coordinator.loop
        loop.call_soon(loop.signal_handlers.get(signal.SIGTERM, self.kill))

    def disable(self):
        """Run `svcadm disable` on the coordinator."""
        self.smf.disabled = [True]
        self.terminate()

    def enable(self):
        self.smf.disabled = [False]
        self._start_if_enabled()

    def start_monitord(self):
        self.monitord = Process(self)
        self.monitord.start_main(lambda: CheckLoop(-1, self.control).run())

    def close_files(self):
        """Close the real descriptors that killed coordinators have left open."""
        while self._runs:
            run = self._runs.pop()
            run._lock.close()
            if not self.task.done() or self.task.exception():
                run.store.close()
                run.journal.close()
                if hasattr(run, "daemon"):
                    run.daemon.history_recorder.close()

    # ---- resources and their health

    def resource(self, group, name):
        if (group, name) not in self.resources:
            self.resources[group, name] = VirtualResource(self, group, name)
        return self.resources[group, name]

    def define_resource(self, group, config, cluster):
        """Record the definition of a resource. What a removed group has left running passes to its new group."""
        left = self.find_leftover(config, cluster)
        if left is not None:
            self.resources[group, config.name] = self.resources.pop((left.group, left.name))
            left.group = group
        self.resource(group, config.name).config = config

    def find_leftover(self, config, cluster):
        """Return the active resource that `config` describes, if it belongs to no group of `cluster`."""
        for resource in self.resources.values():
            if resource.name == config.name and resource.is_active:
                group = cluster.groups.get(resource.group)
                is_same = resource.config is None or resource.config.params == config.params
                if is_same and not (group and group.find_resource(config.name)):
                    return resource
        return None

    def is_up(self, group, name):
        """Return whether the resource has started here, and has neither stopped nor crashed since."""
        resource = self.resources.get((group, name))
        return resource is not None and resource.has_started and bool(resource.effects)

    def active_groups(self):
        """Return the groups of which any resource is active here, whatever the service manager shows."""
        return sorted({group for (group, _), one in self.resources.items() if one.is_active})

    def runs(self, group="web"):
        """Return whether all resources of the group have started, and the group has not stopped since.

        The group's unit waits for those that are stopped on request, and they do not count.
        """
        status = self.smf.now.get(Unit(group), UnitStatus(STOPPED))
        if status == UnitStatus(WAITING) and group in self.smf.defined.groups:
            configured = self.smf.defined.groups[group]
            running = self.cluster.entry(self.name, group).without_stopped(configured)
            states = (self.smf.now[config.unit(group)].state for config in running.resources)
            return running is not configured and all(state is RUNNING for state in states)
        return status.state is RUNNING or status == UnitStatus(WAITING, in_transition=True)

    def set_link(self, has_link):
        """Change the link state of net0, and tell monitord as the routing socket does. cabling.py drops the frames."""
        if has_link != self.has_link and self.route_listener:
            process, changed = self.route_listener
            process.call_later(0.0, changed)
        self.has_link = has_link

    def lacks_link(self, order):
        """Return whether the check is that of an active address, and net0 has no link."""
        is_address = not self.has_link and order.spec.type == "floating-ip"
        return is_address and self.resource(order.group, order.resource).is_active

    def run_check(self, order):
        result = self.check_results.get(f"{order.group}.{order.resource}")
        if result is not None:
            return result() if callable(result) else result
        if self.lacks_link(order):
            return NO_LINK
        names = order.spec.needs if order.spec.is_monitor else [order.resource]
        if all(self.resource(order.group, name).is_whole for name in names):
            return ProbeResult(GOOD)
        return ProbeResult(BAD, "it is not running")

    def codes(self):
        return [entry["code"] for entry in self.entries]

    # ---- clients

    async def execute(self, main, **environment):
        """Run a blocking function that returns an exit status as a process of this machine."""
        assert self.is_on, f"{self.name} is down"
        process = Process(self)
        process.streams = _Output(), _Output()
        process.environment = environment
        process.start_main(main)
        status = await asyncio.wrap_future(process.ended)
        return Ran(status, *(stream.getvalue() for stream in process.streams))

    async def sundog(self, *words):
        """Run the real `sundog` command."""
        return await self.execute(partial(cli.run, ["--control", self.control, *map(str, words)]))

    async def call(self, work):
        """Run a coroutine in the coordinator's event loop, and return its result."""
        return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self.coordinator.loop))

    async def ask(self, **request):
        """Send a request to the control socket, once the coordinator has started. Return the first reply."""
        await until(
            lambda: self.is_running and any(one.address == self.control for one in self.coordinator.sockets.values())
        )
        reader, writer = await asyncio.open_unix_connection(self.control, limit=1 << 24)
        writer.write(json.dumps(request).encode() + b"\n")
        try:
            return json.loads(await asyncio.wait_for(reader.readline(), 15))
        finally:
            writer.close()

    async def status(self):
        return (await self.ask(op="status"))["status"]
