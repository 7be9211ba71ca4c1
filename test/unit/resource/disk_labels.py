"""Test helpers: device files with ZFS labels, and a host with a scripted zpool but the real label reader."""

import struct

from sundog.resource.parts._pool import pool_labels
from sundog.solaris.host import Host
from sundog.solaris.storage import label_reader
from sundog.system.run import run
from unit.scripted import Script

POOL_GUID = 7696109849094162648


def _string(text):
    return struct.pack(">I", len(text)) + text.encode().ljust(-(-len(text) // 4) * 4, b"\0")


def _nvlist(pairs):
    packed = struct.pack(">II", 0, 1)
    for name, value in pairs.items():
        if isinstance(value, int):
            kind, count, data = 8, 1, struct.pack(">Q", value)
        elif isinstance(value, str):
            kind, count, data = 9, 1, _string(value)
        elif isinstance(value, dict):
            kind, count, data = 19, 1, _nvlist(value)
        elif value is None:
            kind, count, data = 1, 0, b""
        else:
            kind, count, data = 20, len(value), b"".join(map(_nvlist, value))
        body = _string(name) + struct.pack(">II", kind, count) + data
        packed += struct.pack(">II", len(body) + 8, 0) + body
    return packed + bytes(8)


def write_label(path, guid, members, txg=10, history=0, order="<", state=1, vdev=0, vdevs=0):
    """Write the label of one device of a mirror, or of a plain disk if there are no `members`.

    The uberblock of transaction group N is dated N s after 1970.
    """
    children = [{"type": "disk", "guid": one, "path": f"/dev/dsk/c0t{one % 10}d0s0"} for one in members]
    tree = {"type": "mirror", "id": vdev, "guid": 9, "children": children}
    if not members:
        tree = {"type": "disk", "id": vdev, "guid": guid}
    config = {
        "name": "tank",
        "state": state,
        "txg": txg,
        "pool_guid": POOL_GUID,
        "flag": None,
        "guid": guid,
        "vdev_children": vdevs,
        "vdev_tree": tree,
    }
    front = (bytes(label_reader.CONFIG_OFFSET) + b"\1\1\0\0" + _nvlist(config)).ljust(
        label_reader.UBERBLOCKS_OFFSET, b"\0"
    )
    uberblock = struct.pack(f"{order}6Q", label_reader.UBERBLOCK_MAGIC, 5000, txg, 0, txg, history)
    path.write_bytes(2 * (front + uberblock).ljust(label_reader.LABEL_SIZE, b"\0"))


def status(*rows, scan="none requested", more=""):
    """Return `zpool status` output for a mirror. Each row has a name, a state, write errors and an optional note."""
    lines = "".join("\t    {}  {}  0  {}  0  {}\n".format(*f"{row} ".split(" ", 3)) for row in rows)
    return (
        0,
        f"  pool: tank\n state: DEGRADED\n{more}  scan: {scan}\nconfig:\n\n\tNAME  STATE  READ WRITE CKSUM\n"
        f"\ttank  DEGRADED  0  0  0\n\t  mirror-0  DEGRADED  0  0  0\n{lines}\nerrors: No known data errors\n",
        "",
    )


def host(**answers):
    script = Script({name.replace("_", " "): answer for name, answer in answers.items()})

    def dispatch(argv, **options):
        return (run if tuple(argv[: len(pool_labels.READER)]) == pool_labels.READER else script)(argv, **options)

    return Host(dispatch), script
