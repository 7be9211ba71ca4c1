"""The hosts, guests and tasks of an imitated Proxmox VE cluster. Tests inject faults by setting attributes."""

import itertools
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

USER = "fence@pve"
PASSWORD = "sunlab"
TOKEN = f"{USER}!sundog"
SECRET = "00000000-1111-4222-8333-444444444444"


class PveError(Exception):
    """A request or a task has failed."""

    def __init__(self, reason: str, status: int = 500, errors: dict[str, str] | None = None) -> None:
        super().__init__(reason)
        self.status = status
        self.errors = errors


@dataclass
class PveGuest:
    """A guest. `is_running` tells whether its process exists, paused or not. Any thread may call the callbacks."""

    host: str
    is_running: Callable[[], bool]
    stop: Callable[[], object]
    start: Callable[[], object]
    uuid: str = ""
    pending_uuid: str = ""
    lock: str = ""
    is_paused: bool = False
    has_saved_memory: bool = False
    is_shutting_down: bool = False  # another user's shutdown task holds the guest's lock file
    ha_state: str = ""  # "started", "stopped", "freeze" or "error" if the HA manager controls the guest
    cached_status: str = "unknown"  # what /cluster/resources reports; it is never refreshed

    def hibernate(self) -> None:
        self.lock = "suspending"
        self.has_saved_memory = True
        self.stop()
        self.lock = "suspended"


class PveCluster:
    """A cluster, or a standalone host if there is only one. `time_scale` multiplies all of Proxmox's delays."""

    def __init__(self, hosts: Sequence[str], time_scale: float = 1.0) -> None:
        self.hosts = list(hosts)
        self.time_scale = time_scale
        self.guests: dict[int, PveGuest] = {}
        #: The (path, privilege) pairs of each login. A token has only those that its user has too.
        self.privileges = {login: {("/", "Sys.Audit")} for login in (USER, TOKEN)}
        #: Hosts that answer nothing. They stay members until `isolate` is called.
        self.dead: set[str] = set()
        #: For each host that has left the cluster, its outdated copy of the guests.
        self.isolated: dict[str, dict[int, PveGuest]] = {}
        #: Isolated hosts that have booted without corosync, and so know no members.
        self.without_corosync: set[str] = set()
        #: The parameters of a stop. Older versions lack "overrule-shutdown".
        self.stop_parameters: tuple[str, ...] = ("timeout", "skiplock", "overrule-shutdown")
        #: The exit status of each task, or None while it runs.
        self.tasks: dict[str, str | None] = {}
        self.requests: list[str] = []
        #: Called with "METHOD PATH" before each request is handled.
        self.before_request: Callable[[str], object] = lambda request: None
        self._pids = itertools.count(4096)

    def add_guest(self, vmid: int, guest: PveGuest) -> PveGuest:
        """Add a guest, and grant the privileges to fence it."""
        guest.cached_status = "running" if guest.is_running() else "stopped"
        self.guests[vmid] = guest
        for granted in self.privileges.values():
            granted.update((f"/vms/{vmid}", privilege) for privilege in ("VM.Audit", "VM.PowerMgmt"))
        return guest

    def isolate(self, host: str) -> None:
        """Cut a host's cluster link, but not its API. It reports its guests as stopped once they have moved away."""
        self.isolated[host] = {
            vmid: replace(guest, is_running=lambda: False, is_paused=False) for vmid, guest in self.guests.items()
        }

    def members_seen_by(self, host: str) -> list[str]:
        return [host] if host in self.isolated else [name for name in self.hosts if name not in self.isolated]

    def has_quorum(self, host: str) -> bool:
        return 2 * len(self.members_seen_by(host)) > len(self.hosts)

    def guests_seen_by(self, host: str) -> dict[int, PveGuest]:
        local = {vmid: guest for vmid, guest in self.guests.items() if guest.host == host}
        return {**self.isolated.get(host, self.guests), **local}

    def load_guest(self, host: str, vmid: int) -> PveGuest:
        guest = self.guests_seen_by(host).get(vmid)
        if guest is None or guest.host != host:
            raise PveError(f"Configuration file 'nodes/{host}/qemu-server/{vmid}.conf' does not exist")
        return guest

    def wait(self, seconds: float) -> None:
        time.sleep(seconds * self.time_scale)

    def start_task(self, host: str, vmid: int, action: str, login: str) -> str:
        """Begin a "start" or "stop", and return the task's ID. Only the task notices a lock or a missing guest."""
        if action == "start":
            self._check_quorum(host)
        is_managed = vmid in self.guests and bool(self.guests[vmid].ha_state)
        kind, work = ("ha", self._queue_for_ha) if is_managed else ("qm", self._switch)
        task_id = f"UPID:{host}:{next(self._pids):08X}:00000001:{int(time.time()):08X}:{kind}{action}:{vmid}:{login}:"
        self.tasks[task_id] = None

        def run() -> None:
            self.wait(0.3)
            try:
                work(host, vmid, action)
                self.wait(1)
            except Exception as error:  # noqa: BLE001 - a callback that fails is a task that fails
                self.tasks[task_id] = str(error) or "unexpected status"
            else:
                self.tasks[task_id] = "OK"

        threading.Thread(target=run, daemon=True).start()
        return task_id

    def _check_quorum(self, host: str) -> None:
        if not self.has_quorum(host):
            raise PveError("cluster not ready - no quorum?")

    def _switch(self, host: str, vmid: int, action: str) -> None:
        guest = self.load_guest(host, vmid)
        if guest.is_shutting_down:
            self.wait(10)
            raise PveError(f"can't lock file '/var/lock/qemu-server/lock-{vmid}.conf' - got timeout")
        if action == "stop" and not guest.is_running():
            return  # this succeeds for a hibernated guest too, and keeps its memory
        if guest.lock and (action, guest.lock) != ("start", "suspended"):
            raise PveError(f"VM is locked ({guest.lock})")
        if action == "stop":
            guest.stop()
            guest.is_paused = False
        elif guest.is_running():
            raise PveError(f"VM {vmid} already running")
        else:
            guest.start()
            guest.lock = ""
            guest.has_saved_memory = False

    def _queue_for_ha(self, host: str, vmid: int, action: str) -> None:
        """The task succeeds once the command is queued, whatever becomes of it."""
        self._check_quorum(host)
        if self.guests[vmid].ha_state == "error":
            raise PveError(f"command 'ha-manager' failed for vm:{vmid}: exit code 255")
        threading.Thread(target=self._run_ha_command, args=(vmid, action), daemon=True).start()

    def _run_ha_command(self, vmid: int, action: str) -> None:
        self.wait(20)  # a round of the cluster's manager, and one of the host's
        guest = self.guests[vmid]
        wanted = "started" if action == "start" else "stopped"
        if guest.ha_state in ("error", "freeze", wanted) or guest.host in self.dead or not self.has_quorum(guest.host):
            return
        guest.ha_state = wanted
        try:
            self._switch(guest.host, vmid, action)
        except Exception:  # noqa: BLE001 - a callback may raise anything
            guest.ha_state = "error"
