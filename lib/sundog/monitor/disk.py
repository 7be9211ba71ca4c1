"""Monitor type `disk`: times a read from a raw device and a write to a directory."""

from collections.abc import Callable
from typing import Annotated, NamedTuple

from sundog.config.fields import AbsPath, Duration, RawPartition
from sundog.messages import join, msg
from sundog.monitor.parts import disk_io
from sundog.monitor.parts.connection import CheckContext

TITLE = "disk read and write"
EXAMPLE = "{type: disk, read: /dev/rdsk/c0t1d0s0, write: /data, slow: 500ms}"
INSPECT_COMMAND = "iostat -En"
WITHIN_S = 20.0
RESTARTS = 0
HAS_NO_SERVER = True


class Params(NamedTuple):
    read: Annotated[RawPartition | None, "a raw device; 8 KiB are read", "no read"] = None
    write: Annotated[AbsPath | None, "a directory; 8 KiB are written to a file and synced", "no write"] = None
    slow: Annotated[Duration, "warn when a read or write takes longer"] = Duration("1s")


def is_per_host(params: Params) -> bool:
    return params.read is not None


def probe(p: Params, call: CheckContext) -> str:
    return _read_and_write(p, call, disk_io.read)


def probe_on_linux(p: Params, call: CheckContext) -> str:
    return _read_and_write(p, call, disk_io.read_on_linux)


def _read_and_write(p: Params, call: CheckContext, read: Callable[[CheckContext, str, Duration], str]) -> str:
    return join(
        "; ",
        (access(call, path, p.slow) for access, path in ((read, p.read), (disk_io.write, p.write)) if path is not None),
    )


def find_key_conflict(params: Params, zone: str) -> str:
    return "" if params.read or params.write else msg("'read: DEVICE', 'write: DIRECTORY' or both are required")
