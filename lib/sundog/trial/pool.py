"""The trial's pool, in a file: to ZFS that is as good as a disk. It moves by the code of resource/zpool.py."""

import errno
import glob
import os
import shutil
import subprocess
import zlib
from base64 import b64decode, b64encode
from typing import Any, Iterator, Optional

from sundog.config.fields import PoolName
from sundog.kinds import Permit
from sundog.resource import zpool as resource
from sundog.resource.parts import mounts
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import pooldisks, zpool
from sundog.trial.made import FOLDER, NAME, Made, TrialFailed

DISK = f"{FOLDER}/disk"
#: The disk as a power cut would have left it.
CRASHED = f"{FOLDER}/crashed"
PLACE = f"/{NAME}"
#: A coordinator finds a pool by searching these folders, which may hold links to files (zutil_import.c).
DEVICE = "sdtrial0s0"
DEVICE_LINKS = (f"{pooldisks.DISKS}/{DEVICE}", f"{pooldisks.RAW}/{DEVICE}")
PARAMS = resource.Params(PoolName(NAME))
MAKE_S = 120.0
#: It ends with the trial, also with one that is killed, as its input does then.
CAT = "/usr/bin/cat"
#: ZFS keeps two labels at each end of a disk, and in them what it last wrote (vdev_label.c).
LABELS = 1 << 19
CHUNK = 1 << 20


class Pool:
    def __init__(self, host: Host, made: Made) -> None:
        self.host = host
        self.made = made

    @property
    def guid(self) -> str:
        return self.made.things.get("pool", "")

    def make(self, size: int) -> None:
        """Raises CommandFailed."""
        self.made.note("pool")
        with open(DISK, "wb") as file:
            os.fchmod(file.fileno(), 0o600)
            file.truncate(size)
        done = self.host.run([zpool.ZPOOL, "create", "-o", "cachefile=none", NAME, DISK], timeout_s=MAKE_S)
        if not done.ok:
            raise CommandFailed(done)
        self.made.note("pool", zpool.pools(self.host.run)[NAME].guid)

    def start(self, force: bool = False) -> None:
        """Import it from the folder of links that hosts keep of a pool's disks, as a file is in no other."""
        folder = f"{pooldisks.FOLDER}/{self.guid}"
        os.makedirs(folder, 0o700, exist_ok=True)
        if not os.path.lexists(f"{folder}/disk"):
            os.symlink(DISK, f"{folder}/disk")
        os.utime(folder)
        resource.start(self.host, PARAMS, Permit(1, force, "a trial", {resource.thing(PARAMS): self.guid}))

    def link_as_device(self) -> None:
        """Make a plain `zpool import` find the pool."""
        for path in DEVICE_LINKS:
            if not os.path.lexists(path):
                os.symlink(DISK, path)

    def recognise(self) -> None:
        """Raises TrialFailed."""
        if resource.known(self.host, PARAMS) != {resource.thing(PARAMS): self.guid}:
            raise TrialFailed(f"pool {NAME} is not known by its GUID {self.guid}")

    def stop(self) -> None:
        resource.stop(self.host, PARAMS)

    def probe(self) -> str:
        return resource.probe(self.host, PARAMS).condition.value

    def hold(self) -> str:
        """Have somebody use it: who that is must be told, and no export may succeed. Raises TrialFailed."""
        with subprocess.Popen([CAT], cwd=PLACE, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as user:
            try:
                named = resource.holders(self.host, PARAMS)
                if not any(f"process {user.pid} " in one for one in named):
                    raise TrialFailed(
                        f"process {user.pid} sits in {PLACE} and is not among those who use it: "
                        + (", ".join(named) or "nobody"),
                        "fuser -cu tells them",
                    )
                try:
                    zpool.export_pool(self.host.run, NAME, timeout_s=MAKE_S)
                except zpool.PoolBusy:
                    return named[0]
                raise TrialFailed(f"pool {NAME} was exported under a process that sits in it")
            finally:
                user.kill()

    def write(self, text: str) -> None:
        synced(f"{PLACE}/notes", text)

    def read(self) -> str:
        with open(f"{PLACE}/notes", encoding="utf-8") as file:
            return " ".join(file.read().split())

    def crash(self) -> None:
        """Keep the disk as it is with the pool imported, which is as a power cut would leave it."""
        copy(DISK, CRASHED)

    def take_crashed(self) -> None:
        os.replace(CRASHED, DISK)

    # ---- to another host

    def disk(self) -> dict[str, Any]:
        return {"size": os.path.getsize(DISK), "guid": self.guid}

    def part(self, begin: int, crashed: bool) -> Optional[dict[str, Any]]:
        """The next part of the disk that has something in it; None after the last."""
        with open(CRASHED if crashed else DISK, "rb") as file:
            for at, end in written(file.fileno(), begin, os.fstat(file.fileno()).st_size):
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
        """Its disk is on the other host now."""
        for path in (DISK, CRASHED):
            if os.path.exists(path):
                os.unlink(path)

    def remove(self) -> None:
        """Destroy the pool, if it is the trial's, and its traces. Raises TrialFailed, CommandFailed."""
        here = zpool.pools(self.host.run).get(NAME)
        if here is not None:
            done = self.host.run([zpool.ZPOOL, "status", NAME], timeout_s=MAKE_S)
            if not any(name in done.out for name in (FOLDER, pooldisks.FOLDER, DEVICE)):
                raise TrialFailed(f"pool {NAME} is on other disks than the trial's", f"zpool status {NAME}")
            if NAME in zpool.suspended(self.host.run):  # its file found no room, and has some again
                self.host.run([zpool.ZPOOL, "clear", NAME], timeout_s=MAKE_S)
            done = self.host.run([zpool.ZPOOL, "destroy", "-f", NAME], timeout_s=MAKE_S)
            if "busy" in done.said:
                raise TrialFailed(
                    f"pool {NAME} is in use{resource.held_by(self.host, PARAMS)}",
                    "have them let go of it",
                    done.last_line,
                )
            if not done.ok:
                raise CommandFailed(done)
        guid = self.guid or (here.guid if here else "")
        if guid:
            shutil.rmtree(f"{pooldisks.FOLDER}/{guid}", ignore_errors=True)
        notes = [path for name in (NAME, guid) if name for path in glob.glob(f"{pooldisks.FOLDER}/{name}.*")]
        for path in (DISK, CRASHED, *DEVICE_LINKS, *filter(os.path.isfile, notes)):
            if os.path.lexists(path):
                os.unlink(path)
        if os.path.isdir(PLACE):
            mounts.clear(PLACE)  # a host that was reset has booted without it
            os.rmdir(PLACE)
        self.made.gone("pool")


def synced(path: str, text: str) -> None:
    """Write as a database does: it is on the disk when this returns."""
    with open(path, "a", encoding="utf-8") as file:
        file.write(f"{text}\n")
        file.flush()
        os.fsync(file.fileno())


def copy(source: str, target: str) -> None:
    """The labels first: what they lead to is not overwritten for some transactions more. Holes stay holes."""
    with open(source, "rb") as old, open(target, "wb") as new:
        os.fchmod(new.fileno(), 0o600)
        size = os.fstat(old.fileno()).st_size
        new.truncate(size)
        for begin, end in ((0, LABELS), (size - LABELS, size), *written(old.fileno(), LABELS, size - LABELS)):
            while begin < end:
                part = os.pread(old.fileno(), min(CHUNK, end - begin), begin)
                if part.strip(b"\0"):
                    os.pwrite(new.fileno(), part, begin)
                begin += len(part)


def written(file: int, begin: int, end: int) -> Iterator[tuple[int, int]]:
    """The parts of a file that are no holes, between two places."""
    while begin < end:
        try:
            begin = os.lseek(file, begin, os.SEEK_DATA)
        except OSError as error:
            if error.errno != errno.ENXIO:  # its file system knows no holes
                yield begin, end
            return
        after = os.lseek(file, begin, os.SEEK_HOLE)
        yield begin, min(after, end)
        begin = after
