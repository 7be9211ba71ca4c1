"""fuser(8): who uses a mounted file system, by `fuser -c[u] MOUNTPOINT…` (cmd/fuser/fuser.c).

Told by the names that /proc has: nothing is asked of the file system itself, which may hang.
"""

from __future__ import annotations

import os
import pwd
import sys

from sunlab.fs import table

USAGE = "Usage:  fuser [-[k|s sig]un[c|f|d]] files [-[[k|s sig]un[c|f|d]] files]..\n"
LINKS = (("c", "cwd"), ("r", "root"), ("t", "exe"))
ORDER = "crtom"


def places() -> list[str]:
    with open("/proc/mounts", encoding="utf-8") as file:
        return [table.plain(line.split()[1]) for line in file]


def within(path: str, mounted: list[str]) -> str:
    """The mount point of the file system that has this path."""
    return max((place for place in mounted if f"{path}/".startswith(f"{place.rstrip('/')}/")), key=len, default="")


def uses(pid: str, mounted: list[str]) -> dict[str, set[str]]:
    """Mount point -> the letters by which the process uses it."""
    found: dict[str, set[str]] = {}

    def note(letter: str, path: str) -> None:
        if path.startswith("/") and not (letter == "r" and path == "/"):
            found.setdefault(within(path, mounted), set()).add(letter)

    for letter, name in LINKS:
        note(letter, os.readlink(f"/proc/{pid}/{name}"))
    for number in os.listdir(f"/proc/{pid}/fd"):
        note("o", os.readlink(f"/proc/{pid}/fd/{number}"))
    with open(f"/proc/{pid}/maps", encoding="utf-8", errors="replace") as file:
        for path in {line.split(None, 5)[5].strip() for line in file if len(line.split(None, 5)) > 5}:
            note("m", path)
    return found


def main(argv: list[str]) -> int:
    if len(argv) < 2 or argv[0] not in ("-c", "-cu", "-uc") or any(one.startswith("-") for one in argv[1:]):
        sys.stderr.write(f"fuser: sunlab: only -c and -cu are modelled in this lab\n{USAGE}")
        return 1
    mounted = places()
    users = {}
    for pid in sorted(filter(str.isdigit, os.listdir("/proc")), key=int):
        try:
            if int(pid) != os.getpid():
                users[int(pid)] = uses(pid, mounted), os.stat(f"/proc/{pid}").st_uid
        except OSError:
            continue  # it has ended, or is the kernel's
    status = 0
    for place in argv[1:]:
        sys.stdout.flush()
        sys.stderr.write(f"{place}: ")
        if place not in mounted:
            sys.stderr.write("fuser: Invalid argument\n")
            status = 1
            continue
        for pid_, (found, uid) in users.items():
            if place in found:
                sys.stdout.write(f" {pid_:7d}")
                sys.stderr.write(
                    "".join(letter for letter in ORDER if letter in found[place])
                    + (f"({pwd.getpwuid(uid).pw_name})" if "u" in argv[0] else "")
                )
        sys.stderr.write("\n")
    return status
