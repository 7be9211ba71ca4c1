"""zfs share and unshare (zfs(8)): what zfs-fuse has no use for. The other subcommands never come here."""

from __future__ import annotations

import sys

from sunlab.storage import datasets, shares


def main(argv: list[str]) -> int:
    verb = argv[0]
    names = argv[1:]
    if names != ["-a"] and (len(names) != 1 or names[0].startswith("-")):
        sys.stderr.write(f"zfs: sunlab: {verb} {' '.join(names)}: not modelled in this lab\n")
        return 1
    systems = [one for one in datasets.listed(*(() if names == ["-a"] else names)) if one.mounted and one.protocols]
    if names != ["-a"]:
        if not systems:
            sys.stderr.write(f"cannot {verb} '{names[0]}': legacy share\n")
            return 1
        there = {row[2] for row in shares.rows() if row[0] == systems[0].place}
        if there >= set(systems[0].protocols) if verb == "share" else not there:
            state = "filesystem already" if verb == "share" else "not currently"
            sys.stderr.write(f"cannot {verb} '{names[0]}': {state} shared\n")
            return 1
    if verb == "share":
        shares.share_all(systems)
    else:
        shares.unshare([one.place for one in systems])
    return 0
