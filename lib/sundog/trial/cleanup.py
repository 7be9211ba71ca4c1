"""Records each object before the self-test creates it, so that the leftovers of a killed test can be removed."""

import contextlib
import fcntl
import glob
import json
import os

from sundog.atomic_files import TEMP_SUFFIX, write_atomically
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts._zone import host_config
from sundog.solaris.storage import pool_disk_cache

TRIAL_DIRECTORY = "/var/sundog/trial"
#: The name of the test pool and the test zone.
NAME = "sundog-trial"
#: Directories that the resource code creates on first use. They are removed afterwards if they are empty.
REMOVE_IF_EMPTY = (pool_disk_cache.CACHE_DIRECTORY, host_config.CONFIG_COPIES_DIR)


class TrialFailed(SundogError):
    """A step did not behave as expected, or the self-test cannot run on this host."""


def label_object(kind: str) -> str:
    """Return how messages name a kind of object that the trial creates."""
    labels = {
        "address": msg("address"),
        "coordinator": msg("coordinator"),
        "network": msg("network"),
        "nfs": msg("NFS server"),
        "pool": msg("pool"),
        "replica": msg("replica"),
        "zone": msg("zone"),
    }
    return labels.get(kind, kind)


class CreatedObjects:
    """The persistent record of created objects.

    `things` maps each kind of object to its identity, such as "pool" to its GUID. The identity is empty until it is
    known.
    """

    def __init__(self, folder: str = TRIAL_DIRECTORY) -> None:
        self.folder = folder
        self.path = f"{folder}/made"
        self.lock: int | None = None
        self.things: dict[str, str] = {}

    def open(self) -> None:
        """Read the record, and lock out other self-tests until `close`. Raises TrialFailed, OSError."""
        for folder in (os.path.dirname(self.folder), self.folder):
            os.makedirs(folder, 0o700, exist_ok=True)
        lock = os.open(f"{self.folder}/lock", os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            pid = os.read(lock, 20).decode().strip()
            os.close(lock)
            raise TrialFailed(
                msg("another trial is running on this host, as process {pid}", pid=pid), msg("wait until it finishes")
            ) from None
        self.lock = lock
        with contextlib.suppress(OSError):  # cleanup must also work on a full disk
            os.ftruncate(lock, 0)
            os.write(lock, f"{os.getpid()}\n".encode())
        try:
            with open(self.path, encoding="utf-8") as file:
                self.things = dict(json.load(file))
        except FileNotFoundError:
            self.things = {}
        except ValueError:  # the host went down during the write, so look for every kind of object
            self.things = dict.fromkeys(("pool", "zone", "network", "replica"), "")

    def note(self, kind: str, known_by: str = "") -> None:
        self.things[kind] = known_by
        self._write()

    def forget(self, kind: str) -> None:
        if self.things.pop(kind, None) is not None:
            # on a full disk the entry stays, and the next cleanup finds nothing to remove
            with contextlib.suppress(OSError):
                self._write()

    def _write(self) -> None:
        write_atomically(self.path, json.dumps(self.things).encode())

    def close(self) -> None:
        """Release the lock. If no object is left, also remove the record and its directories."""
        if self.lock is None:
            return
        if not self.things:
            for unfinished in glob.glob(f"{glob.escape(self.path)}*{TEMP_SUFFIX}"):  # left by a trial that was killed
                os.unlink(unfinished)
            for name in ("made", "lock"):
                if os.path.exists(f"{self.folder}/{name}"):
                    os.unlink(f"{self.folder}/{name}")
            for folder in (self.folder, *REMOVE_IF_EMPTY):
                with contextlib.suppress(OSError):  # the directory contains other files
                    os.rmdir(folder)
        os.close(self.lock)
        self.lock = None
