"""What a trial has made on this host, noted before it is made: one that was killed can be cleaned up by that."""

import contextlib
import fcntl
import json
import os
from typing import Optional

from sundog.errors import SundogError
from sundog.resource import zone
from sundog.solaris.storage import pooldisks

FOLDER = "/var/sundog/trial"
#: Of the pool and the zone.
NAME = "sundog-trial"
#: Made by the cluster's code at its first need.
EMPTIED = (pooldisks.FOLDER, zone.CONFIGURED)


class TrialFailed(SundogError):
    """Something did not go as Sundog expects, or the trial cannot be made here."""


class Made:
    """Kind of thing -> what it is known by: "pool" -> its GUID, "" until that is known."""

    def __init__(self, folder: str = FOLDER) -> None:
        self.folder = folder
        self.path = f"{folder}/made"
        self.lock: Optional[int] = None
        self.things: dict[str, str] = {}

    def open(self) -> None:
        """Read the notes, and keep other trials away until `close`. Raises TrialFailed, OSError."""
        for folder in (os.path.dirname(self.folder), self.folder):
            os.makedirs(folder, 0o700, exist_ok=True)
        lock = os.open(f"{self.folder}/lock", os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            pid = os.read(lock, 20).decode().strip()
            os.close(lock)
            raise TrialFailed(f"another trial runs on this host, as process {pid}", "wait for its end") from None
        self.lock = lock
        with contextlib.suppress(OSError):  # a full disk is to be cleaned up all the same
            os.ftruncate(lock, 0)
            os.write(lock, f"{os.getpid()}\n".encode())
        try:
            with open(self.path, encoding="utf-8") as file:
                self.things = dict(json.load(file))
        except FileNotFoundError:
            self.things = {}
        except ValueError:  # the host went down as it was written: each of them is looked for
            self.things = dict.fromkeys(("pool", "zone", "network"), "")

    def note(self, kind: str, known_by: str = "") -> None:
        self.things[kind] = known_by
        self._write()

    def gone(self, kind: str) -> None:
        if self.things.pop(kind, None) is not None:
            with contextlib.suppress(OSError):  # on a full disk it stays noted, and is looked for in vain
                self._write()

    def _write(self) -> None:
        with open(f"{self.path}.new", "w", encoding="utf-8") as file:
            json.dump(self.things, file)
            file.flush()
            os.fsync(file.fileno())
        os.replace(f"{self.path}.new", self.path)

    def close(self) -> None:
        """Without a trace if nothing is left."""
        if self.lock is None:
            return
        if not self.things:
            for name in ("made", "lock"):
                if os.path.exists(f"{self.folder}/{name}"):
                    os.unlink(f"{self.folder}/{name}")
            for folder in (self.folder, *EMPTIED):
                with contextlib.suppress(OSError):  # it has something of others
                    os.rmdir(folder)
        os.close(self.lock)
        self.lock = None
