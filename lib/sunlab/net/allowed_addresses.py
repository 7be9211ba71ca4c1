"""How an exclusive-IP zone of illumos comes to configure its `allowed-address` (ipadm_ngz.c, ipmgmt_main.c).

The zone configures the address when it enables a persistent IP interface on that link. Its ipmgmtd creates such
interfaces only at the zone's first boot, and only on persistent links.
"""

from __future__ import annotations

import os

from sunlab.net import persistent

#: In the zone, one line for each link: its name, "persistent" or "temporary", and its allowed addresses. The real
#: kernel keeps these. The file exists from the first boot on.
FILE = "/etc/ipadm/from-gz"


def prepare_boot(root: str, addresses: dict[str, list[str]], temporary: set[str]) -> set[str]:
    """Record each link's addresses in the zone at `root`, and return the links that have a persistent interface."""
    is_first_boot = not os.path.exists(root + FILE)
    os.makedirs(os.path.dirname(root + FILE), exist_ok=True)
    with open(root + FILE, "w") as file:
        for link, allowed in addresses.items():
            file.write(" ".join([link, "temporary" if link in temporary else "persistent", *allowed]) + "\n")
    created = [link for link, allowed in addresses.items() if is_first_boot and allowed and link not in temporary]
    if created:
        with open(root + persistent.FILE, "a") as file:
            file.writelines(f"if {link}\n" for link in created)
    return {row[1] for row in _read_rows(root + persistent.FILE) if row[0] == "if"}


def list_allowed(link: str) -> list[str]:
    """In a zone, return the allowed addresses of a link."""
    return [address for row in _read_rows(FILE) if row[0] == link for address in row[2:]]


def is_temporary(link: str) -> bool:
    """In a zone, return whether the link is a temporary one of the global zone."""
    return any(row[:2] == [link, "temporary"] for row in _read_rows(FILE))


def _read_rows(path: str) -> list[list[str]]:
    try:
        with open(path) as file:
            return [line.split() for line in file if line.strip()]
    except FileNotFoundError:
        return []
