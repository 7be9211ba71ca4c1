"""The persistent configuration of ipadm(8) and dladm(8) in ipadm.conf: interfaces, groups, addresses and VNICs.

Each line has a kind, a name and fields: `if net0`, `addr net0/v4 static 10.0.0.1/24 up -`, `ipmp ipmp0 net0,net1 -` or
`vnic vnic0 net0 02:08:20:00:00:09`. The real file has the same information in the private format of ipmgmtd(8).
"""

from __future__ import annotations

import fcntl
import io
import os

FILE = "/etc/ipadm/ipadm.conf"


class PersistentAddress:
    """An address that is configured at boot."""

    __slots__ = ("kind", "address", "prefix", "up", "deprecated")

    def __init__(self, kind: str, cidr: str, up: str, deprecated: str) -> None:
        self.kind = kind
        self.address, _, prefix = cidr.partition("/")
        self.prefix = int(prefix or 0)
        self.up = up == "up"
        self.deprecated = deprecated == "d"


def read_lines() -> list[list[str]]:
    try:
        with open(FILE) as file:
            return [line.split() for line in file if line.strip()]
    except FileNotFoundError:
        return []


def entries_of_kind(kind: str) -> dict[str, list[str]]:
    """Return the fields of each entry of this kind, by name."""
    return {line[1]: line[2:] for line in read_lines() if line[0] == kind}


def addresses() -> dict[str, PersistentAddress]:
    """Return the persistent addresses by the names of their address objects."""
    return {name: PersistentAddress(*fields) for name, fields in entries_of_kind("addr").items()}


def put(kind: str, name: str, *fields: str) -> None:
    """Store an entry, and replace any entry of the same kind and name."""
    with _lock():
        old = read_lines()
        line = [kind, name, *fields]
        index = next((number for number, other in enumerate(old) if other[:2] == line[:2]), len(old))
        _write(old[:index] + [line] + old[index + 1 :])


def drop(kind: str, name: str) -> None:
    """Delete an entry if it exists."""
    with _lock():
        _write([line for line in read_lines() if line[:2] != [kind, name]])


def put_address(name: str, kind: str, cidr: str, up: bool, deprecated: bool = False) -> None:
    put("addr", name, kind, cidr, "up" if up else "down", "d" if deprecated else "-")


def _lock() -> io.FileIO:
    """Return an open file that holds the lock. Zones that boot together create their VNICs at the same time."""
    os.makedirs(os.path.dirname(FILE), exist_ok=True)
    file = io.FileIO(f"{FILE}.lock", "a")
    fcntl.flock(file, fcntl.LOCK_EX)
    return file


def _write(entries: list[list[str]]) -> None:
    temp_path = f"{FILE}.{os.getpid()}"
    with open(temp_path, "w") as file:
        file.writelines(" ".join(line) + "\n" for line in entries)
    os.replace(temp_path, FILE)
