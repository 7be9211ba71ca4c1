"""Reads the listings of zfs-fuse exactly, although values can contain tabs and line breaks.

Each row is printed twice on its line. If every line then has the expected number of tabs, no value has such a
character. Otherwise each value is fetched with a command of its own.
"""

from __future__ import annotations

TYPE_CHECKING = False  # importing `typing` would double the time of each zpool command
if TYPE_CHECKING:
    from collections.abc import Callable

    #: Runs zfs-fuse's command with these arguments, and returns what it prints.
    Query = Callable[..., str]


def _split(output: str, width: int) -> list[list[str]] | None:
    rows = [line.split("\t") for line in output.split("\n")[:-1]]
    return rows if all(len(row) == width for row in rows) else None


def _read_value(zfs: Query, name: str, prop: str, *options: str) -> str:
    return name if prop == "name" else zfs("get", "-H", *options, "-o", "value", "--", prop, name)[:-1]


def list_rows(zfs: Query, columns: list[str], *arguments: str) -> list[list[str]]:
    """Return the columns of `zfs list`. Error messages in the output are skipped."""
    rows = _split(zfs("list", "-H", "-o", ",".join(columns * 2), *arguments), 2 * len(columns))
    if rows is not None:
        return [row[: len(columns)] for row in rows]
    lines = zfs("list", "-H", "-o", "name,type", *arguments).split("\n")
    names = [line.partition("\t")[0] for line in lines if "\t" in line]
    return [[_read_value(zfs, name, column) for column in columns] for name in names]


def get_rows(zfs: Query, options: list[str], *operands: str) -> list[list[str]]:
    """Return the name, property, source and value of each row of `zfs get`."""
    rows = _split(zfs("get", "-H", *options, "-o", "value,name,property,source,value", *operands), 5)
    if rows is not None:
        return [row[1:] for row in rows]
    lines = zfs("get", "-H", *options, "-o", "name,property,source", *operands).split("\n")
    keys = [line.split("\t") for line in lines if line.count("\t") == 2]
    exact = ["-p"] if "-p" in options else []
    return [[*key, _read_value(zfs, key[0], key[1], *exact)] for key in keys]
