"""Monitor type `root-disk`: checks that /var is writable and has space, and that each root pool disk is readable."""

import os
import re
from collections.abc import Callable
from typing import Annotated, NamedTuple

from sundog.config.fields import Duration
from sundog.linux import host_statistics
from sundog.messages import join, msg
from sundog.monitor.parts import disk_io
from sundog.monitor.parts.check_errors import CheckFailed, CheckInconclusive
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.host_checks import (
    ImportedPoolName,
    Percent,
    apply_thresholds,
    percent,
    read_output,
    run_command,
    unparsable_output_error,
)
from sundog.monitor.parts.linux_checks import read_linux
from sundog.system._answers import require_answer

TITLE = "root disk"
EXAMPLE = "{type: root-disk, slow: 2s}"
INSPECT_COMMAND = "zpool status -xv; iostat -En"
EVERY_S = 60.0
IS_GAUGE = True
WITHIN_S = 20.0
RESTARTS = 0
HAS_NO_SERVER = True
SOLARIS_KEYS = ("pool",)
ZFS = "/usr/sbin/zfs"
ZPOOL = "/usr/sbin/zpool"
DF = "/usr/bin/df"
#: Only root can write to this directory, and every zone has it.
TEST_DIRECTORY = "/var"
DISK = re.compile(r"^\t +(?:/dev/r?dsk/)?(c\d+(?:t[0-9A-Fa-f]+)?d\d+)([sp]\d+)?\s", re.MULTILINE)


class Params(NamedTuple):
    pool: Annotated[ImportedPoolName | None, "the pool whose disks are read", "the one that holds `/`"] = None
    slow: Annotated[Duration, "warn when a read or write takes longer"] = Duration("1s")
    warn: Annotated[Percent, "warn when `/var` is this full"] = Percent("90%")


def probe(p: Params, call: CheckContext) -> str:
    return _check(p, call, lambda: [] if call.zone else _list_disks(p, call), disk_io.read)


def probe_on_linux(p: Params, call: CheckContext) -> str:
    return _check(p, call, _list_linux_disks, disk_io.read_on_linux)


def _check(
    p: Params,
    call: CheckContext,
    list_disks: Callable[[], list[str]],
    read: Callable[[CheckContext, str, Duration], str],
) -> str:
    full = _percent_full(call)
    summaries = [
        apply_thresholds(
            call, msg("{test_directory} is {full} % full", test_directory=TEST_DIRECTORY, full=full), full, p.warn, None
        ),
        disk_io.write(call, TEST_DIRECTORY, p.slow),
    ]
    disks = list_disks()
    failed = []
    for disk in disks:
        # A hung half of a mirror must leave time for the other half.
        disk_call = CheckContext(call.within_s / (len(disks) + 1))
        try:
            summaries.append(read(disk_call, disk, p.slow))
        except (CheckFailed, CheckInconclusive) as error:
            failed.append(error)
            disk_call.warn(error.what)
        if disk_call.warning:
            call.warn(disk_call.warning)
    if disks and len(failed) == len(disks):
        raise failed[0]
    return join("; ", summaries)


def _percent_full(call: CheckContext) -> int:
    text = read_output(call, DF, "-k", TEST_DIRECTORY, inside=True)
    match = re.search(r"(\d+)\s+(\d+)\s+\d+%", text)
    if match is None:
        raise unparsable_output_error("df", text)
    return percent(int(match[1]), int(match[1]) + int(match[2]))


def _list_disks(params: Params, call: CheckContext) -> list[str]:
    """Return the raw devices of the root pool. The list is empty if the root file system is not ZFS."""
    query = (ZFS, "list", "-H", "-o", "name", "/")
    pool = params.pool or require_answer(run_command(call, *query), "not a ZFS").out.strip().partition("/")[0]
    status = read_output(call, ZPOOL, "status", pool) if pool else ""
    return [os.path.join("/dev/rdsk", disk + (part or "s0")) for disk, part in DISK.findall(status)]


def _list_linux_disks() -> list[str]:
    """Return the devices below the root file system. A container sees them in /sys, but has no files for them."""
    return list(filter(os.path.exists, (f"/dev/{name}" for name in read_linux(host_statistics.list_root_devices))))
