"""The active network profile.

Under the profile Automatic, nwamd removes addresses that it did not create (ncu_ip.c, nwamd_ncu_handle_if_state_event).
On Solaris 11.4, netadm(8) selects the profile. On illumos, nwamd runs only with svc:/network/physical:nwam, which lab
nodes do not have.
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
