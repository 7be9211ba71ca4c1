"""svc.zones: the restarter of the zones' instances on Solaris 11.4, svc:/system/zones:default (svc.zones(8)).

The daemon runs zoneadm(8) for the actions that zones/instance_state_machine.py decides. zoneadmd and zoneadm notify it
of zone state changes (`registry.notify_restarter`), and each zone's svc.startd reports the state of its goals. A zone's
log is
/var/log/zones/NAME.messages.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import signal
import socket
import time

from sunlab.process_calls import open_pidfd
from sunlab.smf import client
from sunlab.zones import config, registry, smf_instance
from sunlab.zones.goals import RETRY_DELAY_S, GoalsWatch
from sunlab.zones.install import boot_environment
from sunlab.zones.instance_state_machine import RestarterAction, ZoneInstanceState

LOGS = "/var/log/zones"
SHUTDOWN_S = 75  # three quarters of the timeout of the service's stop method
ZONEADM = "/usr/sbin/zoneadm"
PRIORITIES = ("high", "normal", "low")


class NotBound(Exception):
    """svc.startd does not accept this process as the restarter."""


def bind() -> socket.socket:
    """Connect to svc.startd as the restarter (restarter_bind_handle). Raises NotBound."""
    request = {"command": "restarter", "args": [smf_instance.RESTARTER], "folder": "/", "terminal": False, "input": ""}
    startd = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        startd.connect(client.DOOR)
        startd.sendall(json.dumps(request).encode() + b"\n")
    except OSError as error:
        raise NotBound(str(error)) from error
    return startd


class SvcZones:
    def __init__(self) -> None:
        self.instances: dict[str, ZoneInstanceState] = {}
        self.watches: dict[str, GoalsWatch] = {}
        self.retries: dict[str, float] = {}  # zone -> when its goals are queried again
        self.jobs: dict[int, tuple[int, str]] = {}  # pidfd -> (pid, zone)
        self.acting: dict[int, tuple[int, str]] = {}  # pidfd of another process's zoneadm -> (pid, zone)
        self.reply_addresses: list[bytes] = []  # senders that wait until their notification has been handled
        self.waiting: list[tuple[int, str, str]] = []  # (priority, zone, job)
        self.busy: set[str] = set()  # zones that count as booting or shutting down
        self.startd_buffer = b""
        self.is_stopping = False
        self.read_properties()
        self.notify_socket = self.listen()
        self.signals = self.open_signal_pipe()
        with open(f"{registry.RUN}/.svc.zones.pid", "w") as file:
            file.write(f"{os.getpid()}\n")
        self.sync_instances()
        self.startd = bind()

    def read_properties(self) -> None:
        self.tracks_goals = self.read_property("config/track-zone-goals") != "false"
        self.max_concurrent = int(self.read_property("config/concurrent-boot-shutdown") or 0)

    def read_property(self, name: str) -> str:
        reply = client.call("svcprop", ["-p", name, smf_instance.RESTARTER]) or []
        return "".join(text for key, text in reply if key == "out").strip()

    def listen(self) -> socket.socket:
        os.makedirs(registry.RUN, exist_ok=True)
        if os.path.exists(registry.NOTIFY_SOCKET):
            os.unlink(registry.NOTIFY_SOCKET)
        news = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        news.bind(registry.NOTIFY_SOCKET)
        return news

    def open_signal_pipe(self) -> int:
        """Return a descriptor that becomes readable when SIGTERM arrives."""
        read_end, write_end = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        signal.signal(signal.SIGTERM, lambda *_: None)
        signal.set_wakeup_fd(write_end)
        return read_end

    def sync_instances(self) -> None:
        """Create missing instances and delete obsolete ones. Mark zones whose files are missing as unavailable."""
        zones = registry.index()
        for zone in zones.values():
            if (
                zone.state == "installed"
                and registry.running(zone.name) is None
                and not boot_environment.is_reachable(zone.path)
            ):
                registry.set_state(zone.name, "unavailable")
                zone.state = "unavailable"
        wanted = {name for name, zone in zones.items() if zone.state in ("installed", "unavailable")}
        existing = set(smf_instance.zones_with_instance())
        for name in sorted(existing - wanted):
            smf_instance.remove(name)
        for name in sorted(wanted - existing):
            smf_instance.add(name)
        self.autoboot = {
            name
            for name in wanted
            if (zone_config := config.load(name)) is not None and zone_config.get("autoboot") == "true"
        }

    # --- the loop

    def serve(self) -> None:
        """Handle events until SIGTERM has arrived and all zones are down."""
        while not (self.is_stopping and self.finish_if_idle()):
            poll = select.poll()
            descriptors = [self.startd.fileno(), self.notify_socket.fileno(), self.signals, *self.jobs, *self.acting]
            for descriptor in descriptors + [d for watch in self.watches.values() for d in watch.descriptors()]:
                poll.register(descriptor, select.POLLIN)
            for descriptor, _ in poll.poll(self.poll_timeout_ms()):
                self.handle_readable(descriptor)
            now = time.monotonic()
            for zone in [zone for zone, due in self.retries.items() if due <= now]:
                self.query_goals(zone)
            self.run_actions()
            self.send_replies()

    def poll_timeout_ms(self) -> float | None:
        if not self.retries:
            return None
        return max(0.0, min(self.retries.values()) - time.monotonic()) * 1000 + 1

    def handle_readable(self, descriptor: int) -> None:
        if descriptor == self.startd.fileno():
            self.read_startd_events()
        elif descriptor == self.notify_socket.fileno():
            self.read_notifications()
        elif descriptor == self.signals:
            os.read(self.signals, 4096)
            self.is_stopping = True
        elif descriptor in self.jobs:
            self.job_ended(descriptor)
        elif descriptor in self.acting:
            os.close(descriptor)
            self.reconcile(self.acting.pop(descriptor)[1])
        else:
            self.read_goals(descriptor)

    def read_startd_events(self) -> None:
        self.read_notifications()  # First apply the zone changes that a command made before it called svc.startd.
        chunk = self.startd.recv(65536)
        if not chunk:
            os._exit(1)  # svc.startd has closed the connection, and will restart this daemon.
        *lines, self.startd_buffer = (self.startd_buffer + chunk).split(b"\n")
        for line in lines:
            event = json.loads(line)
            self.handle_startd_event(event["fmri"].rpartition(":")[2], event["event"], event)

    def handle_startd_event(self, zone: str, kind: str, event: dict[str, str]) -> None:
        if kind == "add":
            self.add(zone, event["state"])
            return
        keeper = self.instances.get(zone)
        if keeper is None:
            return
        if kind == "remove":
            del self.instances[zone]
            self.stop_goals_watch(zone)
            return
        self.reconcile(zone)
        if kind == "start" and not self.is_stopping:
            keeper.start()
        elif kind in ("stop", "restart", "maintenance"):
            keeper.stop("maintenance" if kind == "maintenance" else "offline", event["detail"] or "restart_request")
        elif kind in ("clear", "restore"):
            keeper.clear()
        elif kind == "degraded":
            keeper.degrade(event["detail"])

    def add(self, zone: str, state: str) -> None:
        keeper = self.instances[zone] = ZoneInstanceState("configured", self.tracks_goals)
        self.refresh_state(zone, keeper)
        if zone in self.autoboot:
            self.autoboot.discard(zone)
            if not keeper.enabled and keeper.zone == "installed":
                smf_instance.set_temporarily(zone, "enable")
                keeper.enabled = True
        keeper.add(state)

    # --- actual state

    def reconcile(self, zone: str) -> None:
        """Refresh the zone's state after an event, and decide the next step."""
        keeper = self.instances.get(zone)
        if keeper is not None:
            self.refresh_state(zone, keeper)
            keeper.reconcile()

    def refresh_state(self, zone: str, keeper: ZoneInstanceState) -> None:
        entry = registry.index().get(zone)
        keeper.zone = registry.current_state(entry) if entry is not None else "configured"
        keeper.enabled = smf_instance.is_enabled(zone)
        keeper.acting = any(name == zone for _, name in self.acting.values())
        self.update_goals_watch(zone)

    def read_notifications(self) -> None:
        while select.select([self.notify_socket], [], [], 0)[0]:
            text, sender = self.notify_socket.recvfrom(4096)
            if sender:
                self.reply_addresses.append(sender)
            zone, _, message = text.decode().partition("\x1f")
            word, _, pid = message.partition(" ")
            if word == "acting":
                try:
                    self.acting[open_pidfd(int(pid))] = (int(pid), zone)
                except ProcessLookupError:
                    pass  # The process has already exited.
            elif word == "acted":
                # Keep the pidfd until the process exits, because this poll round may already have reported it.
                self.acting = {fd: (0, "") if entry == (int(pid), zone) else entry for fd, entry in self.acting.items()}
            elif word == "down" and zone in self.instances:
                self.instances[zone].goals = "offline"  # The zone is rebooting.
            self.reconcile(zone)

    def send_replies(self) -> None:
        while self.reply_addresses:
            with contextlib.suppress(OSError):  # The sender has exited.
                self.notify_socket.sendto(b".", self.reply_addresses.pop())

    # --- zones and their goals

    def update_goals_watch(self, zone: str) -> None:
        """Watch the zone's goals if it is running, and otherwise stop watching them."""
        run_state = registry.running(zone)
        watch = self.watches.get(zone)
        if run_state is None or run_state.state != "running":
            self.stop_goals_watch(zone)
        elif watch is None or watch.init != run_state.init:
            self.stop_goals_watch(zone)
            self.watches[zone] = GoalsWatch(run_state.init)
            self.query_goals(zone)

    def stop_goals_watch(self, zone: str) -> None:
        self.retries.pop(zone, None)
        watch = self.watches.pop(zone, None)
        if watch is not None:
            watch.close()

    def query_goals(self, zone: str) -> None:
        self.retries.pop(zone, None)
        if zone in self.watches and not self.watches[zone].send_requests():
            self.retries[zone] = time.monotonic() + RETRY_DELAY_S

    def read_goals(self, descriptor: int) -> None:
        for zone, watch in list(self.watches.items()):
            if descriptor not in watch.descriptors():
                continue
            state = watch.read_state(descriptor)
            if state is None:
                return
            if state and zone in self.instances:
                self.instances[zone].goals = state
                self.reconcile(zone)
            if not state or not watch.is_waiting():
                self.retries[zone] = time.monotonic() + (0 if state else RETRY_DELAY_S)

    # --- actions

    def run_actions(self) -> None:
        for zone, keeper in list(self.instances.items()):
            if self.is_stopping and not keeper.job and keeper.up and keeper.state != "maintenance":
                self.stop_zone(zone, keeper)
            for order in keeper.take_actions():
                self.run_action(zone, order)
            if keeper.next == "none":
                self.busy.discard(zone)
        while self.waiting and not (self.max_concurrent and len(self.busy) >= self.max_concurrent):
            _, zone, job = self.waiting.pop(0)
            self.start_job(zone, job)

    def run_action(self, zone: str, order: RestarterAction) -> None:
        if order.what == "report":
            state, next_state, aux = order.words
            line = {"fmri": smf_instance.fmri(zone), "state": state, "next": next_state, "aux": aux}
            self.startd.sendall(json.dumps(line).encode() + b"\n")
        elif order.what == "disable":
            smf_instance.set_temporarily(zone, "disable")
        elif order.what == "log":
            self.log(zone, order.words[0])
        elif order.words[0] in ("halt", "attach") or zone in self.busy:
            self.start_job(zone, order.words[0])
        else:
            zone_config = config.load(zone)
            priority = zone_config.get("boot-priority") if zone_config is not None else ""
            self.waiting.append((PRIORITIES.index(priority or "normal"), zone, order.words[0]))
            self.waiting.sort(key=lambda entry: entry[0])

    def log(self, zone: str, text: str) -> None:
        os.makedirs(LOGS, exist_ok=True)
        with open(f"{LOGS}/{zone}.messages", "a") as file:
            file.write(f"{time.strftime('%Y-%m-%d %H:%M:%S')} {text}\n")

    def start_job(self, zone: str, job: str) -> None:
        """Start zoneadm for the job."""
        if job in ("boot", "shutdown"):
            self.busy.add(zone)
        self.log(zone, f"zoneadm -z {zone} {job}")
        log = os.open(f"{LOGS}/{zone}.messages", os.O_WRONLY | os.O_APPEND)
        null = os.open("/dev/null", os.O_RDONLY)
        limit = ["/usr/bin/timeout", str(SHUTDOWN_S)] if job == "shutdown" else []
        argv = [*limit, ZONEADM, "-z", zone, job]
        pid = os.posix_spawn(
            argv[0],
            argv,
            {**os.environ, "SVC_ZONES": "1"},
            file_actions=[(os.POSIX_SPAWN_DUP2, null, 0), (os.POSIX_SPAWN_DUP2, log, 1), (os.POSIX_SPAWN_DUP2, log, 2)],
        )
        os.close(log)
        os.close(null)
        self.jobs[open_pidfd(pid)] = (pid, zone)

    def job_ended(self, descriptor: int) -> None:
        pid, zone = self.jobs.pop(descriptor)
        os.close(descriptor)
        _, status = os.waitpid(pid, 0)
        keeper = self.instances.get(zone)
        if keeper is not None:
            self.refresh_state(zone, keeper)
            keeper.job_finished(status == 0)

    # --- shutdown

    def stop_zone(self, zone: str, keeper: ZoneInstanceState) -> None:
        """Stop a zone according to its autoshutdown, because the host or the service is stopping.

        Suspend is not modelled.
        """
        zone_config = config.load(zone)
        keeper.shut_down(
            "uninitialized", "none", halt=zone_config is not None and zone_config.get("autoshutdown") == "halt"
        )

    def finish_if_idle(self) -> bool:
        if self.jobs or self.waiting or any(k.up and k.state != "maintenance" for k in self.instances.values()):
            return False
        for keeper in self.instances.values():
            keeper.report("uninitialized")
        self.run_actions()
        return True


def main() -> int:
    """Run the start method: fork the daemon, and return once it is bound to svc.startd as the restarter."""
    read_end, write_end = os.pipe()
    if os.fork():
        os.close(write_end)
        return 0 if os.read(read_end, 16) == b"bound" else 95
    os.close(read_end)
    os.chdir("/")
    daemon = SvcZones()
    os.write(write_end, b"bound")
    os.close(write_end)
    daemon.serve()
    os.unlink(registry.NOTIFY_SOCKET)
    return 0
