"""The self-test's pool, which uses a file as its disk. The code of resource/zpool.py imports and exports it."""

import errno
import glob
import os
import re
import shutil
import subprocess
import zlib
from base64 import b64decode, b64encode
from collections.abc import Iterator
from typing import Any

from sundog.atomic_files import rename
from sundog.config.fields import PoolName
from sundog.kinds import Permit
from sundog.messages import join, msg
from sundog.resource import zpool as resource
from sundog.resource.parts._pool import pool_mounting
from sundog.solaris.host import Host
from sundog.solaris.storage import pool_disk_cache, zpool
from sundog.system.run import CommandFailed
from sundog.trial.cleanup import NAME, TRIAL_DIRECTORY, CreatedObjects, TrialFailed

DISK = f"{TRIAL_DIRECTORY}/disk"
#: A copy of the disk in the state that a power cut would have left.
CRASHED = f"{TRIAL_DIRECTORY}/crashed"
MOUNT_POINT = f"/{NAME}"
#: A coordinator finds a pool by searching these directories, which may contain links to files (zutil_import.c).
DEVICE = "sdtrial0s0"
DEVICE_LINKS = (f"{pool_disk_cache.BLOCK_DEVICES}/{DEVICE}", f"{pool_disk_cache.RAW_DEVICES}/{DEVICE}")
PARAMS = resource.Params(PoolName(NAME))
COMMAND_TIMEOUT_S = 120.0
#: cat exits when its input closes, so it ends with the self-test even if that is killed.
CAT = "/usr/bin/cat"
#: ZFS keeps two labels at each end of a disk, which point to its latest writes (vdev_label.c).
LABELS = 1 << 19
CHUNK = 1 << 20


class TrialPool:
    def __init__(self, host: Host, made: CreatedObjects) -> None:
        self.host = host
        self.made = made

    @property
    def guid(self) -> str:
        return self.made.things.get("pool", "")

    def make(self, size: int) -> None:
        """Create the pool in a sparse file of `size` bytes. Raises CommandFailed."""
        self.made.note("pool")
        with open(DISK, "wb") as file:
            os.fchmod(file.fileno(), 0o600)
            file.truncate(size)
        result = self.host.run([zpool.ZPOOL, "create", "-o", "cachefile=none", NAME, DISK], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
        self.made.note("pool", zpool.list_imported(self.host.run)[NAME].guid)

    def start(self, force: bool = False) -> None:
        """Import the pool through the host's directory of links to its disks, because no other search finds a file."""
        directory = f"{pool_disk_cache.CACHE_DIRECTORY}/{self.guid}"
        os.makedirs(directory, 0o700, exist_ok=True)
        if not os.path.lexists(f"{directory}/disk"):
            os.symlink(DISK, f"{directory}/disk")
        os.utime(directory)
        resource.start(self.host, PARAMS, Permit(1, force, msg("a trial"), {resource.identity_key(PARAMS): self.guid}))

    def link_as_device(self) -> None:
        """Make a plain `zpool import` find the pool."""
        for path in DEVICE_LINKS:
            if not os.path.lexists(path):
                os.symlink(DISK, path)

    def check_identity(self) -> None:
        """Raise TrialFailed unless the resource type identifies the pool by its GUID."""
        if resource.read_identities(self.host, PARAMS).get(resource.identity_key(PARAMS)) != self.guid:
            raise TrialFailed(msg("pool {name} is not known by its GUID {guid}", name=NAME, guid=self.guid))

    def stop(self) -> None:
        resource.stop(self.host, PARAMS)

    def probe(self) -> str:
        return resource.probe(self.host, PARAMS).condition.value

    def check_blocking_process(self) -> str:
        """Keep the pool busy with a process, and check that the process is reported and the export fails.

        Return the description of the blocking process. Raises TrialFailed.
        """
        with subprocess.Popen([CAT], cwd=MOUNT_POINT, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as user:
            try:
                blockers = resource.list_holders(self.host, PARAMS)
                if not any(str(user.pid) in re.findall(r"\d+", blocker) for blocker in blockers):
                    raise TrialFailed(
                        msg(
                            "process {pid} uses {mount_point}, but is not among the blocking processes "
                            "found:{blockers}",
                            pid=user.pid,
                            mount_point=MOUNT_POINT,
                            blockers=join(", ", blockers) or msg("none"),
                        ),
                        msg("check the output of 'fuser -cu'"),
                    )
                try:
                    zpool.export_pool(self.host.run, NAME, timeout_s=COMMAND_TIMEOUT_S)
                except zpool.PoolBusy:
                    return blockers[0]
                raise TrialFailed(msg("pool {name} was exported although a process was using it", name=NAME))
            finally:
                user.kill()

    def write(self, text: str) -> None:
        append_synced(f"{MOUNT_POINT}/notes", text)

    def read(self) -> str:
        with open(f"{MOUNT_POINT}/notes", encoding="utf-8") as file:
            return " ".join(file.read().split())

    def crash(self) -> None:
        """Copy the disk while the pool is imported, which gives the state after a power cut."""
        copy_disk(DISK, CRASHED)

    def take_crashed(self) -> None:
        rename(CRASHED, DISK, sync=False)

    # ---- transfer to another host

    def disk(self) -> dict[str, Any]:
        return {"size": os.path.getsize(DISK), "guid": self.guid}

    def part(self, begin: int, crashed: bool) -> dict[str, Any] | None:
        """Return the next chunk of the disk that contains data, or None after the last."""
        with open(CRASHED if crashed else DISK, "rb") as file:
            for at, end in data_ranges(file.fileno(), begin, os.fstat(file.fileno()).st_size):
                while at < end:
                    data = os.pread(file.fileno(), min(CHUNK, end - at), at)
                    if data.strip(b"\0"):
                        return {"at": at, "data": b64encode(zlib.compress(data, 1)).decode(), "next": at + len(data)}
                    at += len(data)
        return None

    def receive(self, size: int, guid: str) -> None:
        self.made.note("pool", guid)
        with open(DISK, "wb") as file:
            os.fchmod(file.fileno(), 0o600)
            file.truncate(size)

    def put(self, at: int, data: str) -> None:
        with open(DISK, "r+b") as file:
            os.pwrite(file.fileno(), zlib.decompress(b64decode(data)), at)

    def give_away(self) -> None:
        """Delete the local disk, which has been transferred to the other host."""
        for path in (DISK, CRASHED):
            if os.path.exists(path):
                os.unlink(path)

    def remove(self) -> None:
        """Destroy the pool if it belongs to the self-test, and remove its files. Raises TrialFailed, CommandFailed."""
        imported = zpool.list_imported(self.host.run).get(NAME)
        if imported is not None:
            result = self.host.run([zpool.ZPOOL, "status", NAME], timeout_s=COMMAND_TIMEOUT_S)
            if not any(name in result.out for name in (TRIAL_DIRECTORY, pool_disk_cache.CACHE_DIRECTORY, DEVICE)):
                raise TrialFailed(
                    msg("pool {name} is on other disks than the trial's", name=NAME), f"zpool status {NAME}"
                )
            if NAME in zpool.list_suspended(self.host.run):  # the file system was full, and has space again
                self.host.run([zpool.ZPOOL, "clear", NAME], timeout_s=COMMAND_TIMEOUT_S)
            result = self.host.run([zpool.ZPOOL, "destroy", "-f", NAME], timeout_s=COMMAND_TIMEOUT_S)
            if "busy" in result.said:
                raise TrialFailed(
                    msg(
                        "pool {name} is in use{blockers}",
                        name=NAME,
                        blockers=resource.format_blockers(self.host, PARAMS),
                    ),
                    msg("stop the processes that use it"),
                    result.last_line,
                )
            if not result.ok:
                raise CommandFailed(result)
        guid = self.guid or (imported.guid if imported else "")
        # The pool's replicas have notes too. A process that is killed may leave the directory of links as GUID.aside.
        patterns = (f"{NAME}.*", f"{NAME}+*", *((guid, f"{guid}.*") if guid else ()))
        notes = [path for pattern in patterns for path in glob.glob(f"{pool_disk_cache.CACHE_DIRECTORY}/{pattern}")]
        for path in (DISK, CRASHED, *DEVICE_LINKS, *notes):
            if os.path.isdir(path) and not os.path.islink(path):
                shutil.rmtree(path, ignore_errors=True)
            elif os.path.lexists(path):
                os.unlink(path)
        if os.path.isdir(MOUNT_POINT):
            pool_mounting.clear_mountpoint(MOUNT_POINT)  # left behind if the host was reset and booted without the pool
            os.rmdir(MOUNT_POINT)
        self.made.forget("pool")


def append_synced(path: str, text: str) -> None:
    """Append a line and flush it to disk, as a database would."""
    with open(path, "a", encoding="utf-8") as file:
        file.write(f"{text}\n")
        file.flush()
        os.fsync(file.fileno())


def copy_disk(source: str, target: str) -> None:
    """Copy a live pool's disk, and preserve its holes.

    The labels are copied first, because the data that they point to is not overwritten for several more transactions.
    """
    with open(source, "rb") as old, open(target, "wb") as new:
        os.fchmod(new.fileno(), 0o600)
        size = os.fstat(old.fileno()).st_size
        new.truncate(size)
        for begin, end in ((0, LABELS), (size - LABELS, size), *data_ranges(old.fileno(), LABELS, size - LABELS)):
            while begin < end:
                part = os.pread(old.fileno(), min(CHUNK, end - begin), begin)
                if part.strip(b"\0"):
                    os.pwrite(new.fileno(), part, begin)
                begin += len(part)


def data_ranges(file: int, begin: int, end: int) -> Iterator[tuple[int, int]]:
    """Yield the ranges of a file between two offsets that are not holes."""
    while begin < end:
        try:
            begin = os.lseek(file, begin, os.SEEK_DATA)
        except OSError as error:
            if error.errno != errno.ENXIO:  # the file system does not support holes
                yield begin, end
            return
        after = os.lseek(file, begin, os.SEEK_HOLE)
        yield begin, min(after, end)
        begin = after
