"""share and unshare(8) for NFS and SMB: rows of sharetab (sharemgr, sa_legacy_share). Nothing is served."""

from __future__ import annotations

import os
import sys

from sunlab import getopt, platform
from sunlab.storage import shares, smbserver

USAGE = "usage: share [-F fstype] [-p] [-o optionlist][-d description] [pathname [resourcename]]\n"
UNUSAGE = "usage: unshare [-F fstype] [-p] [-o optionlist] sharepath\n"
FAILED = 32
INVALID_PROTOCOL = 13


def main(argv: list[str]) -> int:
    """As share."""
    try:
        pairs, operands = getopt.getopt(argv, "?hF:d:o:p")
    except getopt.GetoptError:
        sys.stderr.write(USAGE)
        return FAILED
    said = dict(pairs)
    kind = said.get("-F", "nfs")
    if kind not in ("nfs", "smb"):
        sys.stderr.write(f"Invalid protocol specified: {kind}\n")
        return INVALID_PROTOCOL
    if not operands and set(said) - {"-F"}:
        sys.stderr.write(USAGE)
        return FAILED
    if not operands:
        for place, name, _, options, *about in (row for row in shares.rows() if row[2] == kind):
            sys.stdout.write(f'{name:<14.14}  {place}   {options or "rw"}   "{"".join(about)}"  \n')
        return 0
    place = os.path.realpath(operands[0])
    name = (operands[1:] or ["-"])[0]
    if kind == "nfs" and "-p" in said:
        sys.stderr.write("share: sunlab: -p for NFS: not modelled in this lab\n")
        return FAILED
    with shares.Table() as table:
        wrong = objection(table, kind, place, name)
        if wrong:
            sys.stderr.write(f"Could not share: {operands[0]}: {wrong}\n")
            return FAILED
        if kind == "smb" and not platform.here().smb_names:
            # Neither a server that does not run nor one that refuses the share is an error (smb_enable_resource).
            if not smbserver.add(name, place, persistent="-p" in said):
                return 0
            name = "-@smb"
        options = said.get("-o", "rw" if kind == "nfs" else "")
        table[:] = [
            *(row for row in table if row[:3] != [place, name, kind]),
            [place, name, kind, options, said.get("-d", "")],
        ]
    return 0


def objection(table: list[list[str]], kind: str, place: str, name: str) -> str:
    """Why libshare refuses the share, in the words of sa_errorstr; "" if it does not."""
    if not os.path.isdir(place):
        return "bad path"
    if "@" in name:
        return "operation not allowed"
    if kind == "smb" and name == "-":
        return "sunlab: an SMB share without a name: not modelled in this lab"
    if name != "-" and any(row[1:3] == [name, kind] and row[0] != place for row in table):
        return "name in use"
    if kind == "smb" or any(row[0] == place for row in table):
        return ""
    for other, *_ in table:
        below = f"{place}/".startswith(f"{other}/")
        above = f"{other}/".startswith(f"{place}/")
        if (below or above) and os.path.exists(other) and os.stat(other).st_dev == os.stat(place).st_dev:
            return "path is a subpath of share" if below else "path is parent of a share"
    return ""


def unshare(argv: list[str]) -> int:
    try:
        pairs, operands = getopt.getopt(argv, "?hF:o:p")
    except getopt.GetoptError:
        pairs = []
        operands = []
    said = dict(pairs)
    if len(operands) != 1 or "-o" in said:
        sys.stdout.write(UNUSAGE)
        return FAILED
    kind = said.get("-F", "nfs")
    places = [row[0] for row in shares.rows() if row[2] == kind]
    place = operands[0] if operands[0] in places else os.path.realpath(operands[0])
    if place not in places:
        sys.stdout.write(f"{operands[0]}: not shared\n")
        return FAILED
    shares.unshare([place], kind)
    if kind == "smb":
        smbserver.remove(place, persistent="-p" in said)
    return 0
