"""The process contracts of zlogin(1) (zlogin.c, and contract_process_create in the kernel).

zlogin creates a contract before it enters the zone, and abandons it. The contract therefore counts as one of the global
zone, and inherits the service FMRI of zlogin's caller. Signalling the caller's contract does not reach its members.
"""

from __future__ import annotations

import contextlib
import os

from sunlab.zones.zoneadmd import CONTRACTS, zone_cgroup

#: Each svc.startd numbers its own contracts from 1.
FIRST_ID = 1_000_000
#: The service of a caller that the lab has started from outside the node.
LOGIN_SERVICE = b"svc:/system/console-login:default"


def create(zone: str) -> str:
    """Create a contract, and return its control group."""
    group = zone_cgroup(zone, f"logins/{FIRST_ID + os.getpid()}")
    os.makedirs(group, exist_ok=True)
    try:
        fmri = os.getxattr(f"{CONTRACTS}/{contract_of('self')}", "user.fmri")
    except OSError:
        fmri = LOGIN_SERVICE
    for name, value in (("orphan", b""), ("aux", b""), ("fmri", fmri)):
        os.setxattr(group, f"user.{name}", value)
    return group


def remove_if_empty(group: str) -> None:
    with contextlib.suppress(OSError):
        os.rmdir(group)


def contract_of(pid: str) -> str:
    """Return the name of the process's control group, which is the ID of its contract, or "" if it has exited."""
    try:
        with open(f"/proc/{pid}/stat") as status, open(f"/proc/{pid}/cgroup") as groups:
            if status.read().rpartition(") ")[2][:1] == "Z":
                return ""
            return next(line for line in groups if line.startswith("0::")).rstrip().rpartition("/")[2]
    except OSError:
        return ""
