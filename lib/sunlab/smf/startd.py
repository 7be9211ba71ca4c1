"""svc.startd and svc.configd as pid 1 of a node or zone: the event loop that connects the state machine, methods,
contracts and door.
"""

import contextlib
import heapq
import os
import select
import signal
import time
from collections import deque
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from sunlab import platform
from sunlab.smf import milestone
from sunlab.smf.configd import incomplete_instances
from sunlab.smf.configd.fmri import Fmri, log_name
from sunlab.smf.configd.properties import Group, Prop
from sunlab.smf.configd.repository import fingerprint
from sunlab.smf.configd.store import Store
from sunlab.smf.door import Door
from sunlab.smf.restarter import instance_spec, startd_log, throttle
from sunlab.smf.restarter.contracts import CORE_SIGNALS, Contracts
from sunlab.smf.restarter.messages import (
    Abandon,
    Configured,
    Delay,
    DelayExpired,
    DisableTemporarily,
    Event,
    Fault,
    InstanceBroken,
    Loaded,
    Log,
    NotifyRestarter,
    Order,
    Removed,
    Run,
    State,
    TakeStartSnapshot,
)
from sunlab.smf.restarter.methods import MethodRunner, StartdPaths
from sunlab.smf.restarter.state_machine import StartdMachine

if TYPE_CHECKING:
    from sunlab.smf.shutdown import HostShutdown

#: Manifests of packages that only the global zone has. A lab zone shares its node's files, so it must skip these.
GLOBAL_ONLY = ("/system/zones.xml", "/system/stmf.xml")
NONPERSISTENT = "/etc/svc/volatile/svc_nonpersist.db"
REAP_DELAY_S = 0.005  # from a contract becoming empty until its last member's death is reported


class Startd:
    def __init__(self, paths: StartdPaths, zone: str = "global", system: platform.Platform = platform.ILLUMOS) -> None:
        for directory in (os.path.dirname(paths.repository), os.path.dirname(paths.door), paths.logs):
            os.makedirs(directory, exist_ok=True)
        self.paths = paths
        self.platform = system
        self.zone = zone
        self.milestone = ""  # from this boot's arguments
        self.store = Store(paths.repository)
        self.repository = self.store.load()
        self.contracts = Contracts(paths.contracts)
        self.queue: deque[Event] = deque()
        self.methods = MethodRunner(self.repository, self.contracts, paths, zone, self.queue.append)
        self.machine = StartdMachine(
            throttle.throttle_for(system), system.exits, os.path.exists, self.methods.is_contract_empty
        )
        self.timers: list[tuple[float, int, Callable[[], None]]] = []
        self.watched: dict[int, int] = {}  # descriptor of cgroup.events -> contract
        self.unreleased_contracts: list[int] = []  # empty contracts that the kernel has not released yet
        self.epoll = select.epoll()
        self.door = Door(paths.door, self)
        self.shutdown: HostShutdown | None = None
        self.outside_milestone: set[str] = set()  # instances outside the milestone, while any of them is up

    # --- boot

    def boot(self) -> None:
        """Import new and changed manifests, then start the enabled instances."""
        for path in sorted(self.manifest_files()):
            self.import_file(path)
        for instance in self.repository.instances():
            if "running" not in instance.snapshots and incomplete_instances.can_be_managed(self.platform, instance):
                self.repository.take_snapshot(instance, "running")
        milestone.apply_boot_milestone(self)
        self.load(i.fmri for i in self.repository.instances())
        self.store.commit(self.repository)
        self.process_queue()

    def manifest_files(self) -> list[str]:
        paths = [
            os.path.join(directory, name)
            for top in self.paths.manifests
            for directory, _, names in os.walk(top)
            for name in names
            if name.endswith(".xml")
        ]
        return paths if self.zone == "global" else [path for path in paths if not path.endswith(GLOBAL_ONLY)]

    def import_file(self, path: str) -> None:
        """Import a manifest unless it is unchanged since its last import.

        An invalid manifest is reported on the console and skipped.
        """
        with open(path, encoding="utf-8") as file:
            text = file.read()
        checksum = fingerprint(text)
        if self.repository.manifests.get(path) == checksum:
            return
        # Imported here, so that a zone without new manifests boots faster.
        from sunlab.smf.configd import manifest, upgrade

        try:
            services = manifest.parse_bundle(text, path)
            manifest.check_names(services, self.platform.dotted_names)
            result = upgrade.import_services(self.repository, services, path)
        except manifest.ManifestInvalid as error:
            self.write_console("\n".join([*error.details, f"svccfg: {path}: {error}"]))
            return
        for name in result.touched:
            instance = self.repository.instance(name)
            if instance is not None:
                self.repository.take_snapshot(instance, "running")
        self.repository.manifests[path] = checksum
        self.repository.changed = True

    def write_console(self, text: str) -> None:
        os.write(2, f"{text}\n".encode())

    # --- operations for the door's commands

    def load(self, names: Iterable[Fmri]) -> None:
        """Pass new or refreshed instances to the state machine, except those that are incomplete."""
        configs = []
        for name in names:
            instance = self.repository.instance(name)
            if instance is not None and incomplete_instances.can_be_managed(self.platform, instance):
                if "running" not in instance.snapshots:
                    self.repository.take_snapshot(instance, "running")
                configs.append(
                    Configured(str(name), instance_spec.read_spec(instance.running()), milestone.is_enabled(instance))
                )
        self.queue.append(Loaded(tuple(configs)))

    def refresh(self, names: Iterable[Fmri]) -> None:
        """Copy the current values into the running snapshots and load them. No refresh method is run."""
        names = list(names)
        for name in names:
            instance = self.repository.instance(name)
            if instance is not None and incomplete_instances.can_be_managed(self.platform, instance):
                self.repository.take_snapshot(instance, "running")
        self.load(names)

    def remove_instance(self, name: Fmri) -> None:
        self.queue.append(Removed(str(name)))
        self.touch_nonpersistent()

    def touch_nonpersistent(self) -> None:
        """Modify the file of the non-persistent groups, as svc.configd does for each of their changes (backend.c).

        The groups themselves stay in memory.
        """
        if self.paths.nonpersistent:
            with contextlib.suppress(OSError), open(self.paths.nonpersistent, "ab") as file:
                os.utime(file.fileno())

    # --- orders

    def process_queue(self) -> None:
        """Pass queued events to the state machine and execute its orders, until the queue is empty."""
        while self.queue:
            event = self.queue.popleft()
            for order in self.step(event):
                self.run_guarded(order.fmri, lambda order=order: self.execute_order(order))  # type: ignore[misc]
            if not self.queue:
                milestone.disable_leaves(self)

    def step(self, event: Event) -> list[Order]:
        orders: list[Order] = []
        self.run_guarded(event.fmri, lambda: orders.extend(self.machine.step(time.monotonic(), event)))
        return orders

    def run_guarded(self, fmri: str, act: Callable[[], None]) -> None:
        """Run an action for an instance.

        If it raises an exception, the instance goes to maintenance, because pid 1 must not die.
        """
        try:
            act()
        except Exception as bug:  # noqa: BLE001
            self.write_console(f"svc.startd: {fmri}: {bug!r}")
            unit = self.machine.units.get(fmri)
            if unit is not None and unit.state != "maintenance":
                self.queue.append(InstanceBroken(fmri))

    def execute_order(self, order: Order) -> None:
        if isinstance(order, State):
            self.write_state(order)
        elif isinstance(order, Run):
            self.methods.run(order.fmri, order.method, self.machine.units[order.fmri].spec.duration)
            self.watch_contracts()
            self.write_contract(order.fmri)
        elif isinstance(order, Abandon):
            self.methods.abandon(order.fmri)
            self.write_contract(order.fmri)
        elif isinstance(order, Log):
            self.methods.log(order.fmri, order.text)
        elif isinstance(order, TakeStartSnapshot):
            instance = self.methods.instance(order.fmri)
            if instance is not None and instance.snapshots.get("start") != instance.snapshots.get("running"):
                instance.snapshots["start"] = instance.snapshots["running"]
        elif isinstance(order, DisableTemporarily):
            self.disable_temporarily(order.fmri)
        elif isinstance(order, NotifyRestarter):
            self.door.bindings.send_event(order)
        elif isinstance(order, Delay):
            self.call_later(order.seconds, lambda: self.queue.append(DelayExpired(order.fmri)))

    def write_state(self, order: State) -> None:
        instance = self.methods.instance(order.fmri)
        if instance is None:
            return
        old = instance.groups.get("restarter")
        log = os.path.join(self.paths.logs, log_name(instance.service.name, instance.name))
        now = time.time_ns()
        if old is None or order.state not in old.props["state"].values:
            self.log_transition(order)
        props = {
            **(old.props if old is not None else {}),
            "logfile": Prop("astring", (log,)),
            "state": Prop("astring", (order.state,)),
            "next_state": Prop("astring", (order.next,)),
            "auxiliary_state": Prop("astring", (order.aux,)),
            "state_timestamp": Prop("time", (f"{now // 10**9}.{now % 10**9:09d}",)),
        }
        instance.groups["restarter"] = Group("framework", props, persistent=False)
        self.write_contract(order.fmri)
        self.door.on_group_written(instance.fmri, "restarter")

    def log_transition(self, order: State) -> None:
        """Log to syslog that an instance enters maintenance. When syslogd comes online, send it the queued messages."""
        message = startd_log.describe_maintenance(order.aux, self.methods.last_results.get(order.fmri))
        if order.state == "maintenance" and message is not None:
            self.methods.notices.log("err", "%s %s", order.fmri.removeprefix("svc:/"), message)
        elif order.state == "online" and order.fmri == "svc:/system/system-log:default":
            self.methods.notices.flush()

    def disable_temporarily(self, fmri: str) -> None:
        instance = self.methods.instance(fmri)
        if instance is not None:
            milestone.set_override(instance, False)
            self.door.on_group_written(instance.fmri, "general_ovr")

    def write_contract(self, fmri: str) -> None:
        """Write the contracts and the start method's status to the restarter group, which svcs -p reads
        (libscf_write_method_status).
        """
        instance = self.methods.instance(fmri)
        if instance is None or "restarter" not in instance.groups:
            return
        contracts = {"contract": self.methods.primary.get(fmri), "transient_contract": self.methods.transient.get(fmri)}
        props = {
            name: Prop("count", (str(number),) if number is not None else ()) for name, number in contracts.items()
        }
        start = self.methods.starts.get(fmri)
        if start is not None and start.pid:
            props["start_pid"] = Prop("count", (str(start.pid),))
        if start is not None and start.status is not None:
            props["start_method_timestamp"] = Prop("time", (f"{start.at // 10**9}.{start.at % 10**9:09d}",))
            props["start_method_waitstatus"] = Prop("integer", (str(start.status),))
        group = instance.groups["restarter"]
        instance.groups["restarter"] = group._replace(props={**group.props, **props})
        self.touch_nonpersistent()

    # --- the event loop

    def watch_contracts(self) -> None:
        """Register new contracts with epoll, which reports when they become empty."""
        for contract, descriptor in self.contracts.events.items():
            if descriptor not in self.watched:
                self.watched[descriptor] = contract
                self.epoll.register(descriptor, select.EPOLLPRI)

    def call_later(self, seconds: float, act: Callable[[], None]) -> None:
        heapq.heappush(self.timers, (time.monotonic() + seconds, len(self.timers), act))

    def reap(self) -> None:
        """Reap dead children. A zombie still names its contract, so a kill from outside can be distinguished from an
        exit.
        """
        while True:
            try:
                dead = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            except ChildProcessError:
                return
            if dead is None:
                return
            contract = self.contracts.find_by_pid(dead.si_pid)
            group = os.getpgid(dead.si_pid)
            os.waitpid(dead.si_pid, 0)
            killed = dead.si_code != os.CLD_EXITED
            self.methods.on_exited(dead.si_pid, 0 if killed else dead.si_status, dead.si_status if killed else 0)
            if contract is not None:
                if killed:
                    self.on_member_killed(contract, "core" if dead.si_status in CORE_SIGNALS else "signal", group)
                self.check_contract(contract)

    def on_member_killed(self, contract: int, kind: str, group: int) -> None:
        """Handle a member that a signal has killed. This is an event for the service, unless one of its methods is
        running.

        For a child service, the member's process group is killed (CT_PR_PGRPONLY; method.c, process.c).
        """
        for fmri, primary in self.methods.primary.items():
            if primary != contract or fmri in self.methods.running:
                continue
            if fmri not in self.methods.children.values():
                self.queue.append(Fault(fmri, kind))
            elif kind in self.machine.units[fmri].spec.events:
                self.contracts.kill_group(contract, group)

    def on_contract_changed(self, contract: int) -> None:
        """Handle a change of cgroup.events.

        An empty contract is checked a moment later, when reaping has shown how its last member died.
        """
        if not self.contracts.is_populated(contract):
            self.call_later(REAP_DELAY_S, lambda: self.check_contract(contract))

    def check_contract(self, contract: int) -> None:
        """Remove the contract if it is empty, and queue an exit event if that was unexpected."""
        if contract not in self.contracts.events or self.contracts.is_populated(contract):
            return
        descriptor = self.contracts.events[contract]
        if self.watched.pop(descriptor, None) is not None:
            self.epoll.unregister(descriptor)
        starting = {f for f, r in self.methods.running.items() if r.method == "start"}
        fmri = self.methods.on_contract_empty(contract)
        if contract in self.contracts.events:
            self.unreleased_contracts.append(contract)
        if fmri is not None and fmri not in starting and fmri not in self.methods.children.values():
            self.queue.append(Fault(fmri, "exit"))

    def poll_timeout(self) -> float:
        """Return the seconds until the next timer or deadline, or -1 if there is none."""
        now = time.monotonic()
        method = self.methods.next_deadline()
        due = [method] if method is not None else []
        due += [self.timers[0][0]] if self.timers else []
        due += [now + 0.05] if self.unreleased_contracts else []
        return max(0.0, min(due) - now) if due else -1

    def run_once(self) -> None:
        """Run one turn of the event loop: wait for events and handle them."""
        self.process_queue()
        for descriptor, _ in self.epoll.poll(self.poll_timeout()):
            if descriptor in self.watched:
                self.on_contract_changed(self.watched[descriptor])
            elif descriptor == self.wakeup:
                os.read(self.wakeup, 4096)
            else:
                self.door.on_readable(descriptor)
        self.reap()
        now = time.monotonic()
        self.methods.kill_timed_out(now)
        while self.timers and self.timers[0][0] <= now:
            heapq.heappop(self.timers)[2]()
        self.unreleased_contracts = [c for c in self.unreleased_contracts if not self.contracts.remove(c)]
        self.process_queue()
        self.store.commit(self.repository)
        if self.shutdown is not None:
            self.shutdown.finish_if_down()

    def serve(self) -> None:
        """Boot, then run the event loop forever."""
        self.wakeup, wakeup_writer = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        signal.set_wakeup_fd(wakeup_writer)
        self.epoll.register(self.wakeup, select.EPOLLIN)
        self.door.open()
        self.boot()
        while True:
            self.run_once()


def run(zone: str = "global", milestone: str = "") -> None:
    """Run svc.startd as pid 1 of a node or of `zone`; never return. `milestone` is the target of this boot."""
    paths = StartdPaths(nonpersistent=NONPERSISTENT if zone == "global" else "")
    startd = Startd(paths, zone, platform.here())
    startd.milestone = milestone
    startd.serve()
