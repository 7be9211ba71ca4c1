"""svc.zones: the restarter of the zones' instances on Solaris 11.4, svc:/system/zones:default (svc.zones(8)).

The daemon runs zoneadm(8) for the actions that zones/keeper.py decides. zoneadmd and zoneadm notify it of zone state
changes (`registry.announce`), and each zone's svc.startd reports the state of its goals. A zone's log is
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

from sunlab.smf import client
from sunlab.zones import config, instance, registry
from sunlab.zones.goals import AGAIN_S, Watch
from sunlab.zones.install import environment
from sunlab.zones.keeper import Keeper, Order

LOGS = "/var/log/zones"
SHUTDOWN_S = 75  # three quarters of the timeout of the service's stop method
ZONEADM = "/usr/sbin/zoneadm"
PRIORITIES = ("high", "normal", "low")


class NotBound(Exception):
    """svc.startd does not accept this process as the restarter."""


def bind() -> socket.socket:
    """Connect to svc.startd as the restarter (restarter_bind_handle). Raises NotBound."""
    request = {"command": "restarter", "args": [instance.RESTARTER], "folder": "/", "terminal": False, "input": ""}
    startd = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        startd.connect(client.DOOR)
        startd.sendall(json.dumps(request).encode() + b"\n")
    except OSError as error:
        raise NotBound(str(error)) from error
    return startd


class SvcZones:
    def __init__(self) -> None:
        self.keepers: dict[str, Keeper] = {}
        self.watches: dict[str, Watch] = {}
        self.retries: dict[str, float] = {}  # zone -> when its goals are queried again
        self.jobs: dict[int, tuple[int, str]] = {}  # pidfd -> (pid, zone)
        self.acting: dict[int, tuple[int, str]] = {}  # pidfd of another process's zoneadm -> (pid, zone)
        self.askers: list[bytes] = []  # senders that wait until their notification has been handled
        self.waiting: list[tuple[int, str, str]] = []  # (priority, zone, job)
        self.busy: set[str] = set()  # zones that count as booting or shutting down
        self.heard = b""
        self.ending = False
        self.read_properties()
        self.news = self.listen()
        self.signals = self.await_signals()
        with open(f"{registry.RUN}/.svc.zones.pid", "w") as file:
            file.write(f"{os.getpid()}\n")
        self.tidy()
        self.startd = bind()

    def read_properties(self) -> None:
        self.tracks_goals = self.property_of("config/track-zone-goals") != "false"
        self.at_once = int(self.property_of("config/concurrent-boot-shutdown") or 0)

    def property_of(self, name: str) -> str:
        reply = client.call("svcprop", ["-p", name, instance.RESTARTER]) or []
        return "".join(text for key, text in reply if key == "out").strip()

    def listen(self) -> socket.socket:
        os.makedirs(registry.RUN, exist_ok=True)
        if os.path.exists(registry.NEWS):
            os.unlink(registry.NEWS)
        news = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        news.bind(registry.NEWS)
        return news

    def await_signals(self) -> int:
        """Return a descriptor that becomes readable when SIGTERM arrives."""
        read_end, write_end = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        signal.signal(signal.SIGTERM, lambda *_: None)
        signal.set_wakeup_fd(write_end)
        return read_end

    def tidy(self) -> None:
        """Create missing instances and delete obsolete ones. Mark zones whose files are missing as unavailable."""
        zones = registry.index()
        for zone in zones.values():
            if (
                zone.state == "installed"
                and registry.running(zone.name) is None
                and not environment.reachable(zone.path)
            ):
                registry.set_state(zone.name, "unavailable")
                zone.state = "unavailable"
        wanted = {name for name, zone in zones.items() if zone.state in ("installed", "unavailable")}
        existing = set(instance.existing())
        for name in sorted(existing - wanted):
            instance.remove(name)
        for name in sorted(wanted - existing):
            instance.add(name)
        self.autoboot = {
            name
            for name in wanted
            if (zone_config := config.load(name)) is not None and zone_config.get("autoboot") == "true"
        }

    # --- the loop

    def serve(self) -> None:
        """Handle events until SIGTERM has arrived and all zones are down."""
        while not (self.ending and self.ended()):
            poll = select.poll()
            descriptors = [self.startd.fileno(), self.news.fileno(), self.signals, *self.jobs, *self.acting]
            for descriptor in descriptors + [d for watch in self.watches.values() for d in watch.descriptors()]:
                poll.register(descriptor, select.POLLIN)
            for descriptor, _ in poll.poll(self.patience_ms()):
                self.ready(descriptor)
            now = time.monotonic()
            for zone in [zone for zone, due in self.retries.items() if due <= now]:
                self.ask_goals(zone)
            self.carry_out()
            self.answer()

    def patience_ms(self) -> float | None:
        if not self.retries:
            return None
        return max(0.0, min(self.retries.values()) - time.monotonic()) * 1000 + 1

    def ready(self, descriptor: int) -> None:
        if descriptor == self.startd.fileno():
            self.hear_startd()
        elif descriptor == self.news.fileno():
            self.hear_news()
        elif descriptor == self.signals:
            os.read(self.signals, 4096)
            self.ending = True
        elif descriptor in self.jobs:
            self.job_ended(descriptor)
        elif descriptor in self.acting:
            os.close(descriptor)
            self.look(self.acting.pop(descriptor)[1])
        else:
            self.hear_goals(descriptor)

    def hear_startd(self) -> None:
        self.hear_news()  # First apply the zone changes that a command made before it called svc.startd.
        chunk = self.startd.recv(65536)
        if not chunk:
            os._exit(1)  # svc.startd has closed the connection, and will restart this daemon.
        *lines, self.heard = (self.heard + chunk).split(b"\n")
        for line in lines:
            event = json.loads(line)
            self.told(event["fmri"].rpartition(":")[2], event["event"], event)

    def told(self, zone: str, kind: str, event: dict[str, str]) -> None:
        if kind == "add":
            self.add(zone, event["state"])
            return
        keeper = self.keepers.get(zone)
        if keeper is None:
            return
        if kind == "remove":
            del self.keepers[zone]
            self.forget(zone)
            return
        self.look(zone)
        if kind == "start" and not self.ending:
            keeper.start()
        elif kind in ("stop", "restart", "maintenance"):
            keeper.stop("maintenance" if kind == "maintenance" else "offline", event["detail"] or "restart_request")
        elif kind in ("clear", "restore"):
            keeper.clear()
        elif kind == "degraded":
            keeper.degrade(event["detail"])

    def add(self, zone: str, state: str) -> None:
        keeper = self.keepers[zone] = Keeper("configured", self.tracks_goals)
        self.learn(zone, keeper)
        if zone in self.autoboot:
            self.autoboot.discard(zone)
            if not keeper.enabled and keeper.zone == "installed":
                instance.follow(zone, "enable")
                keeper.enabled = True
        keeper.add(state)

    # --- actual state

    def look(self, zone: str) -> None:
        """Refresh the zone's state after an event, and decide the next step."""
        keeper = self.keepers.get(zone)
        if keeper is not None:
            self.learn(zone, keeper)
            keeper.look()

    def learn(self, zone: str, keeper: Keeper) -> None:
        entry = registry.index().get(zone)
        keeper.zone = registry.state_of(entry) if entry is not None else "configured"
        keeper.enabled = instance.enabled(zone)
        keeper.acting = any(name == zone for _, name in self.acting.values())
        self.look_after(zone)

    def hear_news(self) -> None:
        while select.select([self.news], [], [], 0)[0]:
            text, sender = self.news.recvfrom(4096)
            if sender:
                self.askers.append(sender)
            zone, _, message = text.decode().partition("\x1f")
            word, _, pid = message.partition(" ")
            if word == "acting":
                try:
                    self.acting[os.pidfd_open(int(pid))] = (int(pid), zone)
                except ProcessLookupError:
                    pass  # The process has already exited.
            elif word == "acted":
                # Keep the pidfd until the process exits, because this poll round may already have reported it.
                self.acting = {fd: (0, "") if entry == (int(pid), zone) else entry for fd, entry in self.acting.items()}
            elif word == "down" and zone in self.keepers:
                self.keepers[zone].goals = "offline"  # The zone is rebooting.
            self.look(zone)

    def answer(self) -> None:
        while self.askers:
            with contextlib.suppress(OSError):  # The sender has exited.
                self.news.sendto(b".", self.askers.pop())

    # --- zones and their goals

    def look_after(self, zone: str) -> None:
        """Watch the zone's goals if it is running, and otherwise stop watching them."""
        run_state = registry.running(zone)
        watch = self.watches.get(zone)
        if run_state is None or run_state.state != "running":
            self.forget(zone)
        elif watch is None or watch.init != run_state.init:
            self.forget(zone)
            self.watches[zone] = Watch(run_state.init)
            self.ask_goals(zone)

    def forget(self, zone: str) -> None:
        self.retries.pop(zone, None)
        watch = self.watches.pop(zone, None)
        if watch is not None:
            watch.close()

    def ask_goals(self, zone: str) -> None:
        self.retries.pop(zone, None)
        if zone in self.watches and not self.watches[zone].ask():
            self.retries[zone] = time.monotonic() + AGAIN_S

    def hear_goals(self, descriptor: int) -> None:
        for zone, watch in list(self.watches.items()):
            if descriptor not in watch.descriptors():
                continue
            state = watch.ready(descriptor)
            if state is None:
                return
            if state and zone in self.keepers:
                self.keepers[zone].goals = state
                self.look(zone)
            if not state or not watch.waits():
                self.retries[zone] = time.monotonic() + (0 if state else AGAIN_S)

    # --- actions

    def carry_out(self) -> None:
        for zone, keeper in list(self.keepers.items()):
            if self.ending and not keeper.job and keeper.up and keeper.state != "maintenance":
                self.end(zone, keeper)
            for order in keeper.taken():
                self.carry(zone, order)
            if keeper.next == "none":
                self.busy.discard(zone)
        while self.waiting and not (self.at_once and len(self.busy) >= self.at_once):
            _, zone, job = self.waiting.pop(0)
            self.begin(zone, job)

    def carry(self, zone: str, order: Order) -> None:
        if order.what == "report":
            state, next_state, aux = order.words
            line = {"fmri": instance.fmri(zone), "state": state, "next": next_state, "aux": aux}
            self.startd.sendall(json.dumps(line).encode() + b"\n")
        elif order.what == "disable":
            instance.follow(zone, "disable")
        elif order.what == "log":
            self.log(zone, order.words[0])
        elif order.words[0] in ("halt", "attach") or zone in self.busy:
            self.begin(zone, order.words[0])
        else:
            zone_config = config.load(zone)
            priority = zone_config.get("boot-priority") if zone_config is not None else ""
            self.waiting.append((PRIORITIES.index(priority or "normal"), zone, order.words[0]))
            self.waiting.sort(key=lambda entry: entry[0])

    def log(self, zone: str, text: str) -> None:
        os.makedirs(LOGS, exist_ok=True)
        with open(f"{LOGS}/{zone}.messages", "a") as file:
            file.write(f"{time.strftime('%Y-%m-%d %H:%M:%S')} {text}\n")

    def begin(self, zone: str, job: str) -> None:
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
        self.jobs[os.pidfd_open(pid)] = (pid, zone)

    def job_ended(self, descriptor: int) -> None:
        pid, zone = self.jobs.pop(descriptor)
        os.close(descriptor)
        _, status = os.waitpid(pid, 0)
        keeper = self.keepers.get(zone)
        if keeper is not None:
            self.learn(zone, keeper)
            keeper.done(status == 0)

    # --- shutdown

    def end(self, zone: str, keeper: Keeper) -> None:
        """Stop a zone according to its autoshutdown, because the host or the service is stopping.

        Suspend is not modelled.
        """
        zone_config = config.load(zone)
        keeper.come_down(
            "uninitialized", "none", halt=zone_config is not None and zone_config.get("autoshutdown") == "halt"
        )

    def ended(self) -> bool:
        if self.jobs or self.waiting or any(k.up and k.state != "maintenance" for k in self.keepers.values()):
            return False
        for keeper in self.keepers.values():
            keeper.report("uninitialized")
        self.carry_out()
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
    os.unlink(registry.NEWS)
    return 0
