"""The COMSTAR state of a node: its persistent configuration and its kernel state. No data is served.

The model follows libstmf (stmf.c), stmf_sbd (sbd.c) and stmfsvc.c of illumos. They store the configuration in the SMF
repository; the lab uses a file. A logical unit's GUID is stored in its volume. The host only records which files to
import when it loads its configuration.
"""

from __future__ import annotations

import fcntl
import marshal  # Every pool move runs stmfadm, and json would take longer to import than all the rest.
import os

SERVICE = "svc:/system/stmf"
STORE = "/etc/svc/stmf.store"
RUN = "/run/stmf"
#: This file exists while the kernel has a volume open. If it is missing, zpool and zfs skip all other COMSTAR checks.
OPEN = f"{RUN}/open"
ALL = "All"


class ComstarError(Exception):
    """A command fails. The message does not include the command's name, and `status` is the exit status."""

    def __init__(self, text: str, status: int = 1) -> None:
        super().__init__(text)
        self.status = status


class StoredConfig:
    """The persistent configuration. The attributes are stored by name."""

    def __init__(self) -> None:
        self.files: dict[str, str] = {}  # GUID -> device
        self.groups: dict[str, dict[str, list[str]]] = {"hg": {}, "tg": {}}
        self.views: dict[str, dict[int, tuple[str, str, int]]] = {}  # GUID -> entry -> host group, target group, LUN
        self.targets: list[str] = []
        self.authentication: dict[str, str] = {}  # target -> method, unless it has the default
        self.initiators: dict[str, dict[str, str]] = {}  # name -> chapuser, chapsecret


class KernelState:
    """The kernel's state, which a reboot clears. The attributes are stored by name."""

    def __init__(self) -> None:
        self.loaded = False
        self.stmf = False
        self.iscsi = False
        self.units: dict[str, tuple[str, int]] = {}  # GUID -> device, size
        self.offline: list[str] = []  # GUIDs of the units that were taken offline
        self.targets: dict[str, bool] = {}  # name -> whether the target is online
        self.offlining: dict[str, float] = {}  # name -> the time until which the target waits for initiators to log out


class Comstar:
    """A context manager that locks and loads the configuration and the kernel state, and saves them on exit."""

    def __init__(self) -> None:
        self.stored = StoredConfig()
        self.kernel = KernelState()
        self.parts = {STORE: vars(self.stored), f"{RUN}/kernel": vars(self.kernel)}

    def __enter__(self) -> Comstar:
        """Lock and load the state. Raise `ComstarError` if the user is not root."""
        if os.geteuid():
            raise ComstarError("permission denied")
        os.makedirs(RUN, exist_ok=True)
        self.lock = os.open(RUN, os.O_RDONLY)
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.before = {path: _read(path) or marshal.dumps(part) for path, part in self.parts.items()}
        for path, part in self.parts.items():
            part.update(marshal.loads(self.before[path]))
        # Every command loads the configuration, even while the service is disabled (initializeConfig).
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
        """Register the configured units. A missing file is skipped, but stays in the configuration (sbd_lp_cb)."""
        self.kernel.loaded = True
        for device in list(self.stored.files.values()):
            try:
                self.register(device)
            except ComstarError:
                continue

    def register(self, device: str, create: bool = False, guid: str = "") -> str:
        """Register a volume as the logical unit that it already was, or as a new one, which may be given a GUID.

        Return the GUID, or raise `ComstarError`.
        """
        from sunlab.storage import volumes  # imported late: a listing does not need ZFS

        name = volumes.name_from_device(device)
        if not name:
            raise ComstarError("sunlab: a unit that is no volume: not modelled in this lab")
        if any(volumes.name_from_device(other) == name for other, _ in self.kernel.units.values()):
            raise ComstarError(f"filename {device}: in use")
        properties = volumes.properties(name)
        if create and not properties:
            raise ComstarError("data file error")
        # The unit keeps the size that its volume had at create-lu, until modify-lu changes it.
        stored_guid, _, size = ("" if create else properties.get(volumes.UNIT, "")).partition(" ")
        guid = (guid or "600144F0" + os.urandom(12).hex().upper()) if create else stored_guid
        if not guid:
            raise ComstarError("meta file error")
        if guid in self.kernel.units:
            raise ComstarError("guid in use")
        size = size or properties[volumes.SIZE]
        if create and volumes.set_property(name, volumes.UNIT, f"{guid} {size}")[0]:
            raise ComstarError("could not create meta file")
        self.kernel.units[guid] = (device, int(size))
        return guid

    def set_service_state(self, service: str, on: bool) -> None:
        """Run the start or stop method of stmf or the iSCSI target service.

        When stmf stops, the units stay registered and their volumes stay open.
        """
        kernel = self.kernel
        if service == "stmf":
            if on:
                self.load()
            kernel.stmf = on
            kernel.offline = []
            kernel.targets = dict.fromkeys(kernel.targets, on)
        else:
            kernel.iscsi = on
            kernel.targets = dict.fromkeys(self.stored.targets if on else (), kernel.stmf)


def open_volumes_in(dataset: str) -> list[str]:
    """Return the volumes at or below a pool or file system that are registered as logical units."""
    names = [device.split("/", 4)[4] for device in _read(OPEN).decode().splitlines()]
    return [name for name in names if f"{name}/".startswith(f"{dataset}/")]


def read_property_groups() -> dict[str, dict[str, tuple[str, str]]]:
    """Return the stored views as libstmf writes them to its service (store.c), with each property's type and value."""
    content = _read(STORE)
    if not content:
        return {}
    groups = {"stmf_data": {"version_name": ("count", "1"), "persist_method": ("astring", "smf")}}
    for guid, views in marshal.loads(content)["views"].items():
        for entry, (hosts, targets, number) in views.items():
            groups[f"view_entry-{entry}-{guid}"] = {
                "all_hosts": ("boolean", str(hosts == ALL).lower()),
                "all_targets": ("boolean", str(targets == ALL).lower()),
                "host_group": ("ustring", "" if hosts == ALL else hosts),
                "lu_nbr": ("opaque", f"{number:04x}".ljust(16, "0")),
                "target_group": ("ustring", "" if targets == ALL else targets),
            }
    return groups


def parse_options(argv: list[str], flags: str, valued: str) -> tuple[dict[str, str], list[str]]:
    """Parse short options, each of which is a separate argument. Repeated values are joined by line feeds.

    Return the options and operands, or raise `ComstarError`.
    """
    opts: dict[str, str] = {}
    rest = list(argv)
    while rest and rest[0].startswith("-"):
        arg = rest.pop(0)
        if len(arg) != 2 or arg[1] not in flags + valued or (arg[1] in valued and not rest):
            raise ComstarError(f"sunlab: {arg}: not modelled in this lab")
        value = rest.pop(0) if arg[1] in valued else ""
        opts[arg[1]] = f"{opts[arg[1]]}\n{value}" if arg[1] in opts else value
    return opts, rest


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
