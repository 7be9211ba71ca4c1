"""The active network profile: nwamd takes away what it has not made (ncu_ip.c, nwamd_ncu_handle_if_state_event).

On Solaris 11.4 by netadm(8). On illumos nwamd runs where svc:/network/physical:nwam does, which nodes do not have.
"""

from __future__ import annotations

import os

NAMES = ("Automatic", "DefaultFixed")
FILE = "/etc/nwam/active"


def active() -> str:
    try:
        with open(FILE) as file:
            return file.read().strip()
    except FileNotFoundError:
        return "DefaultFixed"


def enable(name: str) -> None:
    os.makedirs(os.path.dirname(FILE), exist_ok=True)
    with open(FILE, "w") as file:
        file.write(name)
