"""Pure functions that convert the output of zfs-fuse (pool version 23) to that of zpool(8) on illumos and Solaris.

The module imports almost nothing, because every failover waits for zpool.
"""

from __future__ import annotations

#: The header of each column of `zpool list`. zfs-fuse has only the properties in `ZFS_FUSE_PROPERTIES`.
HEADERS = {
    "name": "NAME",
    "size": "SIZE",
    "allocated": "ALLOC",
    "alloc": "ALLOC",
    "free": "FREE",
    "checkpoint": "CKPOINT",
    "expandsize": "EXPANDSZ",
    "expandsz": "EXPANDSZ",
    "fragmentation": "FRAG",
    "frag": "FRAG",
    "capacity": "CAP",
    "cap": "CAP",
    "dedupratio": "DEDUP",
    "dedup": "DEDUP",
    "health": "HEALTH",
    "altroot": "ALTROOT",
    "guid": "GUID",
    "version": "VERSION",
    "bootfs": "BOOTFS",
    "delegation": "DELEGATION",
    "autoreplace": "REPLACE",
    "cachefile": "CACHEFILE",
    "failmode": "FAILMODE",
    "listsnapshots": "LISTSNAPS",
    "autoexpand": "EXPAND",
    "dedupditto": "DEDUPDITTO",
    "freeing": "FREEING",
    "leaked": "LEAKED",
    "multihost": "MULTIHOST",
    "readonly": "RDONLY",
    "comment": "COMMENT",
    "ashift": "ASHIFT",
}
ALIASES = {
    "alloc": "allocated",
    "cap": "capacity",
    "dedup": "dedupratio",
    "frag": "fragmentation",
    "expandsz": "expandsize",
}
#: The properties that zfs-fuse does not have, with their values in a pool that has never used them.
NEWER_PROPERTIES = {
    "checkpoint": "-",
    "expandsize": "-",
    "fragmentation": "0%",
    "freeing": "0",
    "leaked": "0",
    "readonly": "off",
    "comment": "-",
    "feature@encryption": "disabled",
}
ZFS_FUSE_PROPERTIES = (
    "size",
    "capacity",
    "altroot",
    "health",
    "guid",
    "version",
    "bootfs",
    "delegation",
    "autoreplace",
    "cachefile",
    "failmode",
    "listsnapshots",
    "autoexpand",
    "dedupditto",
    "dedupratio",
    "free",
    "allocated",
    "ashift",
)
SIZES = ("size", "free", "allocated", "freeing", "leaked")
RATIOS = ("capacity", "fragmentation", "dedupratio")
DEFAULT_COLUMNS = {
    "illumos": "name,size,allocated,free,checkpoint,expandsize,fragmentation,capacity,dedupratio,health,altroot",
    "solaris11.4": "name,size,allocated,free,capacity,dedupratio,health,altroot",
}
UNITS = "KMGTPE"
ZFS_FUSE_MESSAGE_URL = "http://www.sun.com/msg/"


def property_of(column: str) -> str:
    return ALIASES.get(column, column)


def format_exact(prop: str, value: str) -> str:
    """Format a value as -p does: sizes in bytes, and ratios without a suffix.

    Sizes have only the precision of zfs-fuse.
    """
    if prop in SIZES and value[-1:] in UNITS:
        return str(int(float(value[:-1]) * 1024 ** (UNITS.index(value[-1]) + 1)))
    return value.rstrip("%x") if prop in RATIOS else value


def format_table(columns: list[str], rows: list[list[str]], scripted: bool) -> str:
    """Format the table of `zpool list`.

    With `scripted` (-H), tabs separate the fields. Otherwise names are aligned left and numbers right, two spaces
    apart.
    """
    if scripted:
        return "".join("\t".join(row) + "\n" for row in rows)
    cells = [[HEADERS[c] for c in columns], *rows]
    widths = [max(len(row[index]) for row in cells) for index in range(len(columns))]
    left = ("name", "health", "altroot", "guid", "cachefile", "bootfs", "comment")
    lines = []
    for row in cells:
        parts = [
            text.ljust(width) if property_of(column) in left else text.rjust(width)
            for column, text, width in zip(columns, row, widths)
        ]
        lines.append("  ".join(parts).rstrip() + "\n")
    return "".join(lines)


def shorten_disk_names(text: str) -> str:
    """Shorten the disk names in a device tree. zfs-fuse prints dsk/c0t1d0s0, and both platforms print c0t1d0s0."""
    lines = []
    for line in text.splitlines(True):
        name = line.strip().partition(" ")[0]
        lines.append(line.replace(name, name[4:] + "    ", 1) if name.startswith("dsk/") else line)
    return "".join(lines)


def convert_status(text: str, base: str, tells_suspended: bool) -> str:
    """Convert the output of `zpool status`. `base` is the platform's URL for message IDs."""
    blocks = (
        shorten_disk_names(text)
        .replace("\n scrub: ", "\n  scan: ")
        .replace(ZFS_FUSE_MESSAGE_URL, base)
        .split("  pool: ")
    )
    if not tells_suspended:
        blocks = [prefer_resilver_status(block) for block in blocks]
    return "  pool: ".join(
        "\n".join(" state: SUSPENDED" if line.startswith(" state: ") else line for line in block.split("\n"))
        if tells_suspended and is_suspended(block)
        else block
        for block in blocks
    )


def prefer_resilver_status(block: str) -> str:
    """Report a running resilver instead of any other problem, without a message ID, as illumos does
    (libzfs_status.c).
    """
    head, status_key, _ = block.partition("\nstatus: ")
    if not status_key or "\n  scan: resilver in progress" not in block:
        return block
    return (
        f"{head}\nstatus: One or more devices is currently being resilvered.  The pool will\n"
        "\tcontinue to function, possibly in a degraded state.\naction: Wait for the resilver to complete."
        + block[block.index("\n  scan: ") :]
    )


def suspended_pools(text: str) -> list[str]:
    """Return the pools in `zpool status` whose I/O is suspended until the devices return and `zpool clear` is run."""
    return [block.partition("\n")[0] for block in text.split("  pool: ")[1:] if is_suspended(block)]


def is_suspended(block: str) -> bool:
    return any(f"/ZFS-8000-{code}\n" in block for code in ("HC", "JQ"))


def convert_import_listing(text: str, base: str, indented: bool) -> str:
    """Convert the output of `zpool import` without operands. illumos indents each key except `see` by one
    more space.
    """
    text = shorten_disk_names(text).replace(ZFS_FUSE_MESSAGE_URL, base)
    if not indented:
        return text
    keys = ("  pool:", "    id:", " state:", "status:", "action:", "config:")
    return "".join((" " + line if line.startswith(keys) else line) for line in text.splitlines(True))


def convert_import_error(text: str, newer: bool) -> str:
    """Convert the error for a pool that another host has used.

    `newer` selects the three lines that illumos has printed since 2019. Other systems print two.
    """
    head, middle, tail = text.partition(": pool may be in use from other system, it was last accessed by ")
    if not middle or not newer:
        return text
    owner, _, when = tail.partition("\n")[0].partition(" on ")
    host, _, hostid = owner.partition(" (hostid: 0x")
    return (
        f"{head}: pool was previously in use from another system.\n"
        f"Last accessed by {host} (hostid={hostid.rstrip(')')}) at {when}\n"
        "The pool can be imported, use 'zpool import -f' to import the pool.\n"
    )
