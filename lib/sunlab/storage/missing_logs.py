"""Names a pool's missing log devices, and provides `zpool import -m`. zfs-fuse can do neither.

Real ZFS finds its logs in the pool's own configuration (spa.c, spa_check_for_missing_logs). Here, each disk has a copy
of the logs' labels at offset 2 MiB, in the boot block region. For -m, an empty file with such a label stands in for the
log, so the log's records are really lost. `zpool status` then shows that file as UNAVAIL, not a GUID.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import time
import zlib
from typing import NamedTuple

RECORD_OFFSET = 2 << 20
RECORD_SIZE = 64 << 10
CONFIG_OFFSET = 16 << 10
CONFIG_SIZE = 112 << 10
STAND_INS = "/run/missing-logs"


class LogDevice(NamedTuple):
    name: str
    mirror: str  # such as mirror-1, or "" if the log is not mirrored
    size: int
    packed_config: str

    @property
    def config(self) -> bytes:
        return zlib.decompress(bytes.fromhex(self.packed_config))


def _read(path: str, offset: int, size: int) -> bytes:
    try:
        with open(path, "rb") as device:
            return os.pread(device.fileno(), size, offset)
    except OSError:
        return b""


def _parse_guid(config: bytes) -> bytes:
    """Return the device's own GUID from the XDR list in its label."""
    return config.partition(b"\0\0\0\4guid")[2][8:16]


def record_logs(pool: str, guid: str, status: str) -> None:
    """Copy the labels of an imported pool's logs to its data disks. `status` is the output of zfs-fuse."""
    disks = []
    logs = []
    section = ""
    mirror = ""
    for indent, name, state in re.findall(r"(?m)^\t( *)(\S+) *(\S*)", status):
        if not indent:
            section = name
        if len(indent) == 2:
            mirror = "" if "/" in name else name
        if "/" not in name or state != "ONLINE":
            continue
        path = os.path.join("/dev", name)
        if section == pool:
            disks.append(path)
        elif section == "logs":
            config = zlib.compress(_read(path, CONFIG_OFFSET, CONFIG_SIZE)).hex()
            logs.append(LogDevice(name.removeprefix("dsk/"), mirror, os.path.getsize(path), config))
    record = json.dumps({"names": [pool, guid], "at": time.time_ns(), "logs": logs})
    for path in disks:
        with contextlib.suppress(OSError), open(path, "r+b") as disk:
            os.pwrite(disk.fileno(), record.encode().ljust(RECORD_SIZE), RECORD_OFFSET)
            os.fsync(disk.fileno())


def find_missing(pool: str, directories: list[str]) -> list[LogDevice]:
    """Return the devices of each log that has no device in these directories. `pool` is a name or a GUID."""
    paths = [f"{directory}/{name}" for directory in directories for name in os.listdir(directory)]
    texts = (_read(path, RECORD_OFFSET, RECORD_SIZE) for path in paths)
    records = (json.loads(text) for text in texts if text.startswith(b'{"names"'))
    own = [record for record in records if pool in record["names"]]
    if not own:
        return []
    logs = [LogDevice(*fields) for fields in max(own, key=lambda record: record["at"])["logs"]]
    visible = {_parse_guid(_read(path, CONFIG_OFFSET, CONFIG_SIZE)) for path in paths}
    working = {log.mirror or log.name for log in logs if _parse_guid(log.config) in visible}
    return [log for log in logs if (log.mirror or log.name) not in working]


def _group_by_vdev(logs: list[LogDevice]) -> dict[str, list[str]]:
    """Return the children of each top-level vdev."""
    return {
        log.mirror or log.name: [each.name for each in logs if log.mirror and each.mirror == log.mirror] for log in logs
    }


def format_refusal(logs: list[LogDevice]) -> str:
    """Return the standard output of an import without -m (libzfs_pool.c, zpool_import_props)."""
    text = "The devices below are missing or corrupted, use '-m' to import the pool anyway:\n"
    for vdev, children in _group_by_vdev(logs).items():
        text += f"\t    {vdev} [log]\n" + "".join(f"\t      {child}\n" for child in children)
    return text + "\n"


def add_to_listing(listing: str, directories: list[str]) -> str:
    """Add the missing logs to each pool that `zpool import` lists (zpool_main.c, print_class_vdevs)."""

    def add_logs(pool: re.Match[str]) -> str:
        rows = ""
        for vdev, children in _group_by_vdev(find_missing(pool[1], directories)).items():
            rows += f"\t  {vdev}  UNAVAIL  {'insufficient replicas' if children else 'cannot open'}\n"
            rows += "".join(f"\t    {child}  UNAVAIL  cannot open\n" for child in children)
        heading = "\tlogs\t\n" if rows and "\n\tlogs" not in pool[0] else ""
        return pool[0] + heading + rows

    return re.sub(r" id: (\d+)\n(?s:.*?)config:\n\n(?:\t.*\n)+", add_logs, listing)


def create_stand_ins(logs: list[LogDevice]) -> None:
    """Create an empty device in STAND_INS for each log. No import without -m searches there."""
    os.makedirs(STAND_INS, exist_ok=True)
    for log in logs:
        with open(f"{STAND_INS}/{os.path.basename(log.name)}", "wb") as device:
            device.truncate(log.size)
            os.pwrite(device.fileno(), log.config, CONFIG_OFFSET)


def mark_stand_ins(status: str) -> str:
    """Show the stand-ins and their mirrors as dead. They keep working: zfs-fuse hangs in the removal of a dead log."""
    rows = rf"(?:\t  mirror.*\n)?\t +{STAND_INS}/.*"
    return re.sub(rows, lambda match: match[0].replace("ONLINE ", "UNAVAIL"), status)
