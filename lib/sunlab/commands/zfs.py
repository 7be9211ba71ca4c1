"""`zfs share` and `zfs unshare` (zfs(8)), which the lab implements itself. No other subcommand reaches this module."""

from __future__ import annotations

import sys

from sunlab.storage import datasets, shares


def main(argv: list[str]) -> int:
    verb = argv[0]
    names = argv[1:]
    if names != ["-a"] and (len(names) != 1 or names[0].startswith("-")):
        sys.stderr.write(f"zfs: sunlab: {verb} {' '.join(names)}: not modelled in this lab\n")
        return 1
    filesystems = [
        dataset
        for dataset in datasets.list_filesystems(*(() if names == ["-a"] else names))
        if dataset.mounted and dataset.protocols
    ]
    if names != ["-a"]:
        if not filesystems:
            sys.stderr.write(f"cannot {verb} '{names[0]}': legacy share\n")
            return 1
        shared_protocols = {row[2] for row in shares.read_sharetab() if row[0] == filesystems[0].mountpoint}
        if shared_protocols >= set(filesystems[0].protocols) if verb == "share" else not shared_protocols:
            state = "filesystem already" if verb == "share" else "not currently"
            sys.stderr.write(f"cannot {verb} '{names[0]}': {state} shared\n")
            return 1
    if verb == "share":
        shares.share_all(filesystems)
    else:
        shares.unshare([dataset.mountpoint for dataset in filesystems])
    return 0
