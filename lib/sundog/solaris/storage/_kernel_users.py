"""Lists the volumes of a pool, and the files and devices that the kernel holds open: swap, dump and lofi devices.

An open volume holds its pool (zvol.c, zvol_first_open). Each function raises CommandFailed if it is cut off. Any other
failure gives an empty result, because the export itself decides whether the pool is busy.
"""

import os
import re
from collections.abc import Sequence

from sundog.solaris.storage._listing import ZFS
from sundog.solaris.storage.fuser import FUSER
from sundog.system._answers import require_end
from sundog.system.run import Run

SWAP = "/usr/sbin/swap"
DUMPADM = "/usr/sbin/dumpadm"
LOFIADM = "/usr/sbin/lofiadm"
VOLUME_DIRECTORY = "/dev/zvol"
QUERY_TIMEOUT_S = 20.0


def list_volume_devices(run: Run, pool: str) -> list[str]:
    """Return the block device and the raw device of each volume."""
    if not os.path.isdir(VOLUME_DIRECTORY):
        return []
    volumes = _query(run, [ZFS, "list", "-H", "-r", "-t", "volume", "-o", "name", pool]).splitlines()
    return [f"{VOLUME_DIRECTORY}/{kind}/{volume}" for volume in volumes for kind in ("dsk", "rdsk")]


def list_device_users(run: Run, devices: Sequence[str]) -> set[int]:
    """Return the processes that have one of the devices open.

    Without -f, fuser would report the users of a file system that is mounted from the device (fuser.c, main).
    """
    return {int(word) for word in _query(run, [FUSER, "-f", *devices]).split() if word.isdigit()} if devices else set()


def list_swap_devices(run: Run) -> list[str]:
    return re.findall(r"(?m)^/\S+", _query(run, [SWAP, "-l"]))


def read_dump_device(run: Run) -> str:
    match = re.search(r"Dump device: (/\S+)", _query(run, [DUMPADM]))
    return match[1] if match else ""


def list_lofi_devices(run: Run) -> dict[str, str]:
    """Map each lofi device to its file. The last column has the options (lofiadm's main.c, print_mappings)."""
    if not os.path.exists(LOFIADM):
        return {}
    return dict(re.findall(r"(?m)^(/dev/\S+) +(/.*?)\s+\S+$", _query(run, [LOFIADM])))


def _query(run: Run, argv: Sequence[str]) -> str:
    return require_end(run(argv, timeout_s=QUERY_TIMEOUT_S)).out
