"""COMSTAR of a node: what the host keeps over a boot, and what its kernel has now. No data is served.

After libstmf (stmf.c), stmf_sbd (sbd.c) and stmfsvc.c of illumos. They keep the first in SMF's repository; here it is
a file. A unit's GUID is in its volume; the host keeps only which files it is to import when it loads its configuration.
"""

from __future__ import annotations

import fcntl
import marshal  # not json: each move of a pool asks stmfadm, and json takes longer to load than all the rest
import os

KEPT = "/etc/svc/stmf.store"
RUN = "/run/stmf"
#: There while the kernel has a volume open: all that zpool and zfs look at otherwise.
OPEN = f"{RUN}/open"
ALL = "All"


class Refused(Exception):
    """What a command says, without its own name."""

    def __init__(self, text: str, status: int = 1) -> None:
        super().__init__(text)
        self.status = status


class Kept:
    def __init__(self) -> None:
        self.files: dict[str, str] = {}  # GUID -> device
        self.groups: dict[str, dict[str, list[str]]] = {"hg": {}, "tg": {}}
        self.views: dict[str, dict[int, tuple[str, str, int]]] = {}  # GUID -> entry -> host group, target group, LUN
        self.targets: list[str] = []


class Kernel:
    def __init__(self) -> None:
        self.loaded = False
        self.stmf = False
        self.iscsi = False
        self.units: dict[str, tuple[str, int]] = {}  # GUID -> device, size
        self.offline: list[str] = []  # units that were taken offline
        self.targets: dict[str, bool] = {}  # name -> is it online?


class Comstar:
    """A context, in which no other command sees or changes either."""

    def __init__(self) -> None:
        self.kept = Kept()
        self.kernel = Kernel()
        self.parts = {KEPT: vars(self.kept), f"{RUN}/kernel": vars(self.kernel)}

    def __enter__(self) -> Comstar:
        """Raises Refused."""
        if os.geteuid():
            raise Refused("permission denied")
        os.makedirs(RUN, exist_ok=True)
        self.lock = os.open(RUN, os.O_RDONLY)
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.before = {path: _read(path) or marshal.dumps(part) for path, part in self.parts.items()}
        for path, part in self.parts.items():
            part.update(marshal.loads(self.before[path]))
        # Any command loads the configuration, also while the service is disabled (initializeConfig).
        if not self.kernel.loaded:
            self.load()
        return self

    def __exit__(self, *_: object) -> None:
        for path, part in self.parts.items():
            if part != marshal.loads(self.before[path]):
                _write(path, marshal.dumps(part))
        if self.kernel.units:
            _write(OPEN, "".join(f"{device}\n" for device, _ in self.kernel.units.values()).encode())
        elif os.path.exists(OPEN):
            os.unlink(OPEN)
        os.close(self.lock)

    def load(self) -> None:
        """A file that is not there is passed over, and stays in the store (sbd_lp_cb)."""
        self.kernel.loaded = True
        for device in list(self.kept.files.values()):
            try:
                self.register(device)
            except Refused:
                continue

    def register(self, device: str, create: bool = False) -> str:
        """Open a volume as the unit that it was, or as a new one; its GUID. Raises Refused."""
        from sunlab.storage import volumes  # here: a listing needs no ZFS

        name = volumes.named(device)
        if not name:
            raise Refused("sunlab: a unit that is no volume: not modelled in this lab")
        if any(volumes.named(other) == name for other, _ in self.kernel.units.values()):
            raise Refused(f"filename {device}: in use")
        found = volumes.properties(name)
        if create and not found:
            raise Refused("data file error")
        guid = "600144F0" + os.urandom(12).hex().upper() if create else found.get(volumes.UNIT, "")
        if not guid:
            raise Refused("meta file error")
        if guid in self.kernel.units:
            raise Refused("guid in use")
        if create and volumes.keep(name, volumes.UNIT, guid)[0]:
            raise Refused("could not create meta file")
        self.kernel.units[guid] = (device, int(found[volumes.SIZE]))
        return guid

    def switch(self, service: str, on: bool) -> None:
        """The methods of both services. Units stay registered when stmf stops, and their volumes open."""
        kernel = self.kernel
        if service == "stmf":
            if on:
                self.load()
            kernel.stmf = on
            kernel.offline = []
            kernel.targets = dict.fromkeys(kernel.targets, on)
        else:
            kernel.iscsi = on
            kernel.targets = dict.fromkeys(self.kept.targets if on else (), kernel.stmf)


def open_in(dataset: str) -> list[str]:
    """The volumes at or below a pool or file system that are logical units now."""
    names = [device.split("/", 4)[4] for device in _read(OPEN).decode().splitlines()]
    return [name for name in names if f"{name}/".startswith(f"{dataset}/")]


def options(argv: list[str], flags: str, valued: str) -> tuple[dict[str, str], list[str]]:
    """Short options, each in a word of its own, and the operands. Raises Refused."""
    found = {}
    rest = list(argv)
    while rest and rest[0].startswith("-"):
        word = rest.pop(0)
        if len(word) != 2 or word[1] not in flags + valued or (word[1] in valued and not rest):
            raise Refused(f"sunlab: {word}: not modelled in this lab")
        found[word[1]] = rest.pop(0) if word[1] in valued else ""
    return found, rest


def _read(path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except FileNotFoundError:
        return b""


def _write(path: str, content: bytes) -> None:
    with open(f"{path}.new", "wb") as file:
        file.write(content)
    os.replace(f"{path}.new", path)
