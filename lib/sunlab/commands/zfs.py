"""zfs share and unshare (zfs(8)): what zfs-fuse has no use for. The other subcommands never come here."""
from __future__ import annotations

import sys

from sunlab.storage import shares


def main(argv: list[str]) -> int:
    verb, names = argv[0], argv[1:]
    if names == ["-a"]:
        for place in shares.wanted().values():
            one(verb, place)
        return 0
    if len(names) != 1 or names[0].startswith("-"):
        sys.stderr.write(f"zfs: sunlab: {verb} {' '.join(names)}: not modelled in this lab\n")
        return 1
    place = shares.wanted(names[0]).get(names[0], "")
    if not place:
        sys.stderr.write(f"cannot {verb} '{names[0]}': legacy share\n")
        return 1
    if (place in shares.shared()) is (verb == "share"):
        sys.stderr.write(f"cannot {verb} '{names[0]}': filesystem {'already' if verb == 'share' else 'not currently'} "
                         "shared\n")
        return 1
    one(verb, place)
    return 0


def one(verb: str, place: str) -> None:
    if verb == "unshare":
        shares.unshare([place])
    elif place not in shares.shared():
        shares.add([place])
