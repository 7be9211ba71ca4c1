"""disk: can a raw device be read, and a directory be written, and how long does it take?"""

from typing import Annotated, NamedTuple, Optional

from sundog.config.fields import AbsPath, Duration, RawPartition
from sundog.monitor.parts import diskio
from sundog.monitor.parts.talk import Call

TITLE = "disk read and write"
EXAMPLE = "{type: disk, read: /dev/rdsk/c0t1d0s0, write: /data, slow: 500ms}"
WITHIN_S = 20.0
RESTARTS = 0


class Params(NamedTuple):
    read: Annotated[Optional[RawPartition], "a raw device; 8 KiB are read", "no read"] = None
    write: Annotated[Optional[AbsPath], "a directory; 8 KiB are written to a file and synced", "no write"] = None
    slow: Annotated[Duration, "a longer read or write is a warning"] = Duration("1s")


def is_per_host(p: Params) -> bool:
    return p.read is not None


def ask(p: Params, call: Call) -> str:
    return "; ".join(
        probe(call, path, p.slow)
        for probe, path in ((diskio.read, p.read), (diskio.write, p.write))
        if path is not None
    )


def objection(p: Params, zone: str) -> str:
    return "" if p.read or p.write else "it needs 'read: DEVICE', 'write: DIRECTORY', or both"
