"""pkill(1) with -z ZONE, from the global zone, and with -c CONTRACT. All else is done by the machine's own."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import sys

OWN = "/usr/lib/sunlab/procps/pgrep"  # procps-ng: which of the two it is, it takes from its name


def within(zone: str) -> list[int]:
    """The zone's processes, by the node's numbers."""
    from sunlab.zones.zoneadmd import group

    found = []
    for folder, _, _ in os.walk(group(zone)):
        with open(f"{folder}/cgroup.procs") as file:
            found += [int(line) for line in file]
    return found


def called(pid: int, pattern: str) -> bool:
    with open(f"/proc/{pid}/cmdline", "rb") as file:
        return re.search(pattern, os.path.basename(file.read().split(b"\0")[0].decode())) is not None


def signal_contract(argv: list[str]) -> int:
    """pkill [-SIGNAL] -c CONTRACT"""
    *named, option, contract = argv
    if option != "-c" or len(named) > 1 or not contract.isdigit():
        sys.stderr.write("pkill: sunlab: with -c only a signal and one contract are modelled in this lab\n")
        return 2
    number = signal.Signals[f"SIG{named[0][1:]}"] if named else signal.SIGTERM
    try:
        with open(f"/system/contract/{contract}/cgroup.procs") as file:
            members = [int(line) for line in file if int(line) not in (0, os.getpid())]
    except FileNotFoundError:
        return 1
    for pid in members:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
    return 0 if members else 1


def main(argv: list[str]) -> int:
    if "-c" in argv:
        return signal_contract(argv) if len(argv) > 1 else 2
    if "-z" not in argv:
        os.execv(OWN, ["pkill", *argv])
    at = argv.index("-z")
    zone = argv[at + 1]
    rest = argv[:at] + argv[at + 2 :]
    number = signal.SIGTERM
    if rest[0].startswith("-"):
        number = signal.Signals[f"SIG{rest.pop(0)[1:]}"]
    if len(rest) != 1 or rest[0].startswith("-"):
        sys.stderr.write("pkill: sunlab: with -z only a signal and one pattern are modelled in this lab\n")
        return 2
    hit = [pid for pid in within(zone) if called(pid, rest[0])]
    for pid in hit:
        os.kill(pid, number)
    return 0 if hit else 1
