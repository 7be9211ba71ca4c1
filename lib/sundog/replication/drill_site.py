"""Where a drill keeps its clones, how replication makes it give way, and how all of it is removed.

Every name follows from the replicated dataset, so the removal needs nothing that a crashed drill knew.
"""

import contextlib
import os
import signal
import threading
import time
import zlib
from collections.abc import Iterator, Sequence

from sundog import directories, polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.processes import is_process_alive, send_signal
from sundog.replication._drill_markers import MARKERS as MARKERS
from sundog.replication.model import PlanStep, PoolView, PromoteClone, Rename
from sundog.replication.planning.names import is_within
from sundog.replication.store import drill_name
from sundog.replication.zfs.invocation import call_zfs
from sundog.solaris.storage import fuser, mnttab
from sundog.solaris.zone import zones
from sundog.system.lock import exclusive_lock, is_locked
from sundog.system.log import log
from sundog.system.run import run

#: The servers' users must be able to enter this directory.
MOUNTS = "/var/sundog-drill"
LOCKS = os.path.join(directories.RUN, directories.PRIVATE, "drills")
UMOUNT = "/usr/sbin/umount"
COMMAND_TIMEOUT_S = 120.0
#: How long a round or a takeover waits for a drill that is in its way.
GIVE_WAY_S = 10.0
QUIT_TIMEOUT_S = 2.0
RETRY_DELAYS_S = (0.1, 0.3, 1.0, 2.0, 4.0)
_POLL_INTERVAL_S = 0.05
_ACTIVE_STATES = ("ready", "running", "shutting_down", "down")


class DrillSite:
    """The clones, mounts, zones and files of the drill of one replicated dataset."""

    def __init__(self, dataset: str) -> None:
        stem = dataset.replace("/", "+")
        self.dataset = dataset
        self.top = drill_name(dataset)
        # The name is short, because the path of a Unix socket has at most 107 bytes.
        self.directory = f"{MOUNTS}/{zlib.crc32(dataset.encode()):08x}"
        self.marker = os.path.join(MARKERS, stem)
        self._locks = os.path.join(LOCKS, stem)
        #: While this lock is held, the standby prunes no snapshot.
        self.cloning_lock = f"{self._locks}/cloning"
        self._lock = f"{self._locks}/site"
        self._end_request = f"{self._locks}/end"

    @property
    def is_cloning(self) -> bool:
        return is_locked(self.cloning_lock)

    @property
    def is_end_requested(self) -> bool:
        return os.path.exists(self._end_request)

    @contextlib.contextmanager
    def occupy(self, evict_within_s: float = 0.0) -> Iterator[None]:
        """Hold the site's lock. With `evict_within_s`, ask a running drill to end. Raises SundogError, OSError."""
        directories.make_directory(self._locks, 0o700)
        deadline = time.monotonic() + evict_within_s
        while True:
            with exclusive_lock(self._lock, wait=False) as has_lock:
                if has_lock:
                    with contextlib.suppress(FileNotFoundError):
                        os.unlink(self._end_request)
                    yield
                    return
            if time.monotonic() >= deadline:
                raise SundogError(
                    msg("a drill of {dataset} is still running on this host", dataset=self.dataset),
                    msg("wait until it has ended"),
                )
            os.close(os.open(self._end_request, os.O_WRONLY | os.O_CREAT, 0o600))
            time.sleep(_POLL_INTERVAL_S)

    def remove(self) -> None:
        """Remove whatever exists, and last the marker. The caller occupies the site. Raises SundogError, OSError."""
        for pause_s in RETRY_DELAYS_S:
            with contextlib.suppress(SundogError):
                return self._remove_once()
            time.sleep(pause_s)
        return self._remove_once()

    def _remove_once(self) -> None:
        self._remove_zones()
        mounts = [mount for mount in mnttab.list_mounts(run) if is_within(mount.place, self.directory)]
        own = [mount.place for mount in mounts if is_within(mount.source, self.top)]
        users = [user.pid for user in fuser.find_processes(run, own)]
        # Nothing that a drill starts has a terminal. The forced unmount takes the clone away from an operator's shell.
        spared = fuser.select_interactive(run, users)
        kill_processes([pid for pid in users if pid not in spared])
        for mount in reversed(mounts):
            if not run([UMOUNT, mount.place], timeout_s=COMMAND_TIMEOUT_S).ok:
                run([UMOUNT, "-f", mount.place], timeout_s=COMMAND_TIMEOUT_S)
        # A pool that is not imported must not look like one without clones.
        pool = self.dataset.partition("/")[0]
        call_zfs("read", pool, "get", "-H", "-o", "value", "type", pool)
        try:
            # Never -R: if a clone was promoted, other datasets may depend on it.
            call_zfs("destroy", self.top, "destroy", "-r", self.top, harmless=("does not exist",))
        except SundogError:
            kill_processes(spared)
            raise
        self._remove_files()

    def _remove_zones(self) -> None:
        if not os.path.exists(zones.ZONEADM):
            return
        for name, zone in zones.list_zones(run).items():
            if is_within(zone.path, self.directory):
                if zone.state in _ACTIVE_STATES or zone.state == "installed" and zones.has_zoneadmd(name):
                    _halt_zone(name)
                for path in zones.list_attach_logs(name):
                    os.unlink(path)
                zones.delete_config(run, name)

    def _remove_files(self) -> None:
        """A boot after a crash may have written a zone's log below the mount point."""
        import shutil  # imported late, because it loads the compression libraries

        for mount in mnttab.list_mounts(run):
            if is_within(mount.place, self.directory):
                raise SundogError(msg("{place} is still mounted", place=mount.place), f"umount -f {mount.place}")
        shutil.rmtree(self.directory, ignore_errors=True)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.marker)


def _halt_zone(name: str) -> None:
    """An installed zone with a zoneadmd may be booting. On Solaris it may also be halted, and refuse another halt."""
    try:
        zones.run_zoneadm(run, name, "halt", timeout_s=COMMAND_TIMEOUT_S)
    except zones.ZoneFailed:
        zone = zones.list_zones(run).get(name)
        if zone is not None and zone.state in _ACTIVE_STATES:
            raise


def kill_processes(pids: Sequence[int]) -> None:
    """Kill processes. PostgreSQL first gets SIGQUIT, or its shared memory would stay until the next boot."""
    others = [pid for pid in pids if pid != os.getpid()]
    names = fuser.command_names(run, others) if others else {}
    servers = [pid for pid, name in names.items() if name.startswith(("postgres", "postmast"))]
    for pid in others:
        send_signal(pid, signal.SIGQUIT if pid in servers else signal.SIGKILL)
    for _ in polling.attempts(QUIT_TIMEOUT_S, _POLL_INTERVAL_S):
        servers = list(filter(is_process_alive, servers))
        if not servers:
            return
    for pid in servers:
        send_signal(pid, signal.SIGKILL)


def is_in_the_way(view: PoolView, steps: Sequence[PlanStep]) -> bool:
    """Tell whether these steps would promote or unmount a drill's clones. Receives and rollbacks do neither."""
    top = drill_name(view.live.root)
    origins = [each.origin for each in view.store.datasets if each.origin and is_within(each.name, top)]
    return any(
        isinstance(step, PromoteClone) or (isinstance(step, Rename) and is_within(origin.partition("@")[0], step.name))
        for origin in origins
        for step in steps
    )


def evict_drill(dataset: str) -> None:
    """End and remove a drill. Return after GIVE_WAY_S in any case, because the planner can work around clones."""
    site = DrillSite(dataset)

    def evict() -> None:
        try:
            with site.occupy(GIVE_WAY_S):
                if os.path.exists(site.marker):
                    site.remove()
        except (SundogError, OSError) as error:
            log(f"sundog: the drill of {dataset} is not removed yet: {error}")

    if os.path.exists(site.marker):
        thread = threading.Thread(target=evict, daemon=True)
        with contextlib.suppress(RuntimeError):  # the host is out of threads
            thread.start()
            thread.join(GIVE_WAY_S)
