"""Reads /etc/vfstab (vfstab(5)), which has seven fields on each line and `-` for an empty field."""

from __future__ import annotations

FILE = "/etc/vfstab"
REMOTE = "/etc/dfs/fstypes"
LOCAL = "/etc/default/fs"


class VfstabEntry:
    """A line of vfstab. `raw` is the device to fsck. A field that is `-` in the file is "" here."""

    def __init__(
        self, special: str, raw: str, point: str, kind: str, fsck_pass: str, at_boot: str, options: str
    ) -> None:
        self.special = special
        self.raw = raw
        self.point = point
        self.kind = kind
        self.fsck_pass = fsck_pass
        self.at_boot = at_boot
        self.options = options


def parse_vfstab(text: str) -> tuple[list[VfstabEntry], list[tuple[str, str]]]:
    """Parse a vfstab. Return its entries and its malformed lines.

    Each malformed line is given as its first field, and "few" or "many" for its number of fields.
    """
    parsed = []
    malformed = []
    for line in text.splitlines():
        fields = line.split()
        if not fields or fields[0].startswith("#"):
            continue
        if len(fields) != 7:
            malformed.append((fields[0], "few" if len(fields) < 7 else "many"))
            continue
        parsed.append(VfstabEntry(*("" if field == "-" else field for field in fields)))
    return parsed, malformed


def match(
    candidates: list[VfstabEntry], special: str = "", point: str = "", kind: str = "", raw: str = ""
) -> VfstabEntry | None:
    """Return the first entry that matches all the given fields, or None (getvfsany(3C))."""
    return next(
        (
            entry
            for entry in candidates
            if special in ("", entry.special)
            and point in ("", entry.point)
            and kind in ("", entry.kind)
            and raw in ("", entry.raw)
        ),
        None,
    )


def read(path: str = FILE) -> tuple[list[VfstabEntry], list[tuple[str, str]]]:
    """Return the entries and the malformed lines of the file. Raise OSError if it cannot be read."""
    with open(path, encoding="utf-8") as file:
        return parse_vfstab(file.read())


def default_type(special: str) -> str:
    """Return the type for a special that is not in vfstab (default_fs(5)).

    HOST:PATH has the first remote type, and any other special has the default local type.
    """
    if ":" in special:
        return (remote_types() or ["nfs"])[0]
    try:
        with open(LOCAL, encoding="utf-8") as file:
            return next((line.strip()[6:] for line in file if line.startswith("LOCAL=")), "ufs")
    except FileNotFoundError:
        return "ufs"


def remote_types() -> list[str]:
    """Return the types of remote file systems."""
    try:
        with open(REMOTE, encoding="utf-8") as file:
            return [line.split()[0] for line in file if line.strip()]
    except FileNotFoundError:
        return []
