"""A node's crash dump, the event that savecore(8) raises for it at the next boot, and the time of that boot."""

from __future__ import annotations

import contextlib
import os
import time
from pathlib import Path
from typing import NamedTuple

EVENT_CLASS = "ireport.os.sunos.panic.dump_pending_on_device"
#: Stands in for the dump device, and holds the panic's message. standin/libc.c leaves it empty for a requested panic.
_DUMP = Path("/var/sunlab-dump")
_REQUESTED = "forced crash dump initiated at user request"  # uadmin.c, kadmin
_INFO_LOG = Path("/var/fm/fmd/infolog_hival")
_BOOT_TIME = Path("/run/sunlab-boot-time")


class DumpEvent(NamedTuple):
    """A boot has found a dump. Both times are in seconds since the epoch."""

    found_at: float
    crashed_at: int
    message: str


def write_dump(message: str) -> None:
    """Leave a dump for the next boot. Without a message, it is that of a requested panic."""
    with contextlib.suppress(OSError):  # a failed dump does not stop a panic
        _DUMP.write_text(" ".join(message.split()))


def record_boot() -> None:
    """Note the time of this boot in whole seconds, as clkset() of clock.c does, and log the event for a dump."""
    _BOOT_TIME.write_text(str(int(time.time())))
    with contextlib.suppress(OSError):  # there is no dump, or /var is full
        line = f"{time.time()}\t{int(_DUMP.stat().st_mtime)}\t{_DUMP.read_text() or _REQUESTED}\n"
        os.makedirs(_INFO_LOG.parent, exist_ok=True)
        with _INFO_LOG.open("a") as log:
            log.write(line)
        _DUMP.unlink()


def read_boot_time() -> int | None:
    """Return the time of this node's boot, or None in a zone."""
    return int(_BOOT_TIME.read_text()) if _BOOT_TIME.exists() else None


def list_events() -> list[DumpEvent]:
    """Return the events of all boots, oldest first."""
    lines = _INFO_LOG.read_text().splitlines() if _INFO_LOG.exists() else []
    rows = (line.split("\t") for line in lines)
    return [DumpEvent(float(found_at), int(crashed_at), message) for found_at, crashed_at, message in rows]
