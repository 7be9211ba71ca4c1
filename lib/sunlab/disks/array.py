"""A disk array: a client in the lab file that serves disks over iSCSI with tgtd (Debian's tgt).

Each array has one target, whose logical units are numbered from 1 in the order of the lab file. tgtd keeps persistent
reservations in memory. It does not support PREEMPT AND ABORT, READ FULL STATUS, or keys that survive a power loss.
"""

import contextlib
import os
import shutil
import subprocess
import time
from pathlib import Path

from sunlab import cgroups
from sunlab.disks.iscsi import PORT
from sunlab.disks.lun import Lun
from sunlab.paths import LabPaths
from sunlab.spec import Spec

TGTD = "/usr/sbin/tgtd"
TGTADM = "/usr/sbin/tgtadm"
IQN_PREFIX = "iqn.2026-01.lab.sundog"
START_TIMEOUT_S = 10.0
#: A command prefix that leaves the caller's session and joins the control group whose cgroup.procs is the next
#: argument.
ENTER_CGROUP = ("/usr/bin/setsid", "--fork", "/bin/sh", "-c", 'echo $$ > "$0" && exec "$@"')


class ArrayFailed(RuntimeError):
    """The array could not be started. The message gives the reason."""


def array_names(spec: Spec) -> list[str]:
    return list(dict.fromkeys(spec.arrays.values()))


def disks_of(spec: Spec, array: str) -> list[str]:
    return [disk for disk in spec.disks if spec.arrays.get(disk) == array]


def luns_of_node(spec: Spec, node: str) -> dict[str, Lun]:
    """Return the logical unit for each of the node's disks that is on an array."""
    luns = {}
    for disk in spec.nodes[node].disks:
        if disk in spec.arrays:
            array = spec.arrays[disk]
            address = next(iter(spec.clients[array].values())).partition("/")[0]
            luns[disk] = Lun(
                address, f"{IQN_PREFIX}:{array}", 1 + disks_of(spec, array).index(disk), f"{IQN_PREFIX}:{node}"
            )
    return luns


def start(spec: Spec, places: LabPaths, array: str) -> None:
    """Start the array, and return when it serves its disks. Raise `ArrayFailed` on failure."""
    if not os.access(TGTD, os.X_OK) or shutil.which("sg_persist") is None:
        raise ArrayFailed("an array needs the Debian packages tgt and sg3-utils: bin/bootstrap test")
    directory = _directory(places, array)
    directory.mkdir(parents=True, exist_ok=True)
    procs = cgroups.create(places.client_cgroup(array)) / "cgroup.procs"
    with (directory / "log").open("a") as log:
        subprocess.run(
            [
                *ENTER_CGROUP,
                str(procs),
                "nsenter",
                f"--net=/run/netns/{places.client_netns(array)}",
                "--",
                TGTD,
                "-f",
                "-C",
                "0",
                "--iscsi",
                f"portal=0.0.0.0:{PORT}",
            ],
            check=True,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            env=_environment(directory),
        )
    deadline = time.monotonic() + START_TIMEOUT_S
    while True:
        with contextlib.suppress(ArrayFailed):
            _run_tgtadm(directory, "--op", "show", "--mode", "target")
            break
        if time.monotonic() > deadline:
            raise ArrayFailed(f"array {array} does not answer; see {directory}/log")
        time.sleep(0.01)
    _run_tgtadm(directory, "--op", "new", "--mode", "target", "--tid", "1", "-T", f"{IQN_PREFIX}:{array}")
    for number, disk in enumerate(disks_of(spec, array), 1):
        _run_tgtadm(
            directory,
            "--op",
            "new",
            "--mode",
            "logicalunit",
            "--tid",
            "1",
            "--lun",
            str(number),
            "-b",
            str(places.disks / disk),
        )
    _run_tgtadm(directory, "--op", "bind", "--mode", "target", "--tid", "1", "-I", "ALL")


def delete_lun(spec: Spec, places: LabPaths, array: str, disk: str) -> None:
    """Delete a disk's logical unit. The array then answers its commands with ILLEGAL REQUEST. Raises ArrayFailed."""
    lun = str(disks_of(spec, array).index(disk) + 1)
    _run_tgtadm(_directory(places, array), "--op", "delete", "--mode", "logicalunit", "--tid", "1", "--lun", lun)


def _directory(places: LabPaths, array: str) -> Path:
    return places.top / "arrays" / array


def _environment(directory: Path) -> dict[str, str]:
    return {**os.environ, "TGT_IPC_SOCKET": str(directory / "socket")}


def _run_tgtadm(directory: Path, *args: str) -> None:
    result = subprocess.run(
        [TGTADM, "-C", "0", "--lld", "iscsi", *args],
        capture_output=True,
        text=True,
        check=False,
        env=_environment(directory),
    )
    if result.returncode != 0:
        raise ArrayFailed(f"tgtadm {' '.join(args)}: {result.stderr.strip()}")
