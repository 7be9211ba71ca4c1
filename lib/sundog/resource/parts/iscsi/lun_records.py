"""Reads and writes the ZFS user property in which a volume keeps its LUN.

Sundog writes `3 guid=GUID target=TARGET volume=NAME`, followed by `hosts=GROUP,…` if only some of the target's host
groups see the volume, and by `served=no` once it is removed. An operator writes only the number, or `none`.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from sundog.method_args import decode_value, encode_value
from sundog.solaris.storage import zfs
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.storage.comstar import run_change
from sundog.system.run import CommandFailed, Run

PROPERTY = "sundog:lun"
NOT_SERVED = "none"
UNKNOWN = "unknown"
MAX_LUN = 16383


class LunRecord(NamedTuple):
    """`hosts` is None for all host groups of the target. `volume` lacks the pool's name, which an import can change."""

    lun: int
    guid: str = ""
    target: str = ""
    volume: str = ""
    hosts: tuple[str, ...] | None = None
    is_retired: bool = False

    def collides_with(self, other: "LunRecord") -> bool:
        """Return whether an initiator would see both volumes at one LUN."""
        if self.lun != other.lun:
            return False
        return self.hosts is None or other.hosts is None or not set(self.hosts).isdisjoint(other.hosts)

    def is_from_other_volume(self, volume: str) -> bool:
        """Return whether the record came with a copy (zfs send -p) or a rename."""
        return self.volume not in ("", name_in_pool(volume))


class VolumeProperties(NamedTuple):
    """`text` is the value of the property, or "" if it is unset or inherited. `record` is None unless that is valid."""

    text: str
    record: LunRecord | None
    sync: str


def name_in_pool(volume: str) -> str:
    return volume.partition("/")[2]


def format_record(record: LunRecord) -> str:
    fields = {
        "guid": record.guid,
        "target": record.target,
        "volume": encode_value(record.volume, "% "),
        "hosts": ",".join(encode_value(group, "%, ") for group in record.hosts or ()),
        "served": "no" if record.is_retired else "",
    }
    return " ".join([str(record.lun), *(f"{name}={value}" for name, value in fields.items() if value)])


def parse_record(text: str) -> LunRecord | None:
    """Return the record, or None if the text is not one. Fields of later releases are ignored."""
    number, *words = text.split() or [""]
    if not re.fullmatch("[0-9]{1,5}", number) or int(number) > MAX_LUN:
        return None
    try:
        fields = dict(word.split("=", 1) for word in words)
        return LunRecord(
            int(number),
            fields.get("guid", "").upper(),
            fields.get("target", ""),
            decode_value(fields.get("volume", "")),
            tuple(map(decode_value, fields["hosts"].split(","))) if "hosts" in fields else None,
            fields.get("served") == "no",
        )
    except ValueError:
        return None


def read_volumes(run: Run, datasets: Iterable[str]) -> dict[str, VolumeProperties]:
    """Return all volumes below the datasets. Raises CommandFailed, also if a dataset is missing."""
    tops = sorted(set(datasets))
    if not tops:
        return {}
    # `zfs get -r` would also visit every snapshot, and Solaris cannot restrict it to volumes.
    listing = run([zfs.ZFS, "list", "-H", "-r", "-t", "volume", "-o", "name", *tops], timeout_s=zfs.QUERY_TIMEOUT_S)
    if not listing.ok:
        raise CommandFailed(listing)
    names = list(dict.fromkeys(listing.out.splitlines()))
    if not names:
        return {}
    query = ("get", "-H", "-o", "name,property,value,source", f"{PROPERTY},sync", *names)
    rows = read_listing(run, *query, timeout_s=zfs.QUERY_TIMEOUT_S).checked_rows()
    texts = {name: value for name, prop, value, source in rows if prop == PROPERTY and source in ("local", "received")}
    return {
        name: VolumeProperties(texts.get(name, ""), parse_record(texts.get(name, "")), value)
        for name, prop, value, _ in rows
        if prop == "sync"
    }


def mark_unknown(run: Run, volume: str) -> None:
    """Replace the record with a value that no start accepts. Raises CommandFailed."""
    run_change(run, zfs.ZFS, "set", f"{PROPERTY}={UNKNOWN}", volume)


def write_record(run: Run, volume: str, record: LunRecord) -> None:
    """Set the property, which is on disk when this returns. Raises CommandFailed."""
    run_change(run, zfs.ZFS, "set", f"{PROPERTY}={format_record(record)}", volume)
