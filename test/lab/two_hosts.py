"""A uniquely named lab of two hosts with two networks and three shared disks, and helpers to inspect it."""

import os
import time
from collections.abc import Callable
from typing import Any

from sunlab.lab import Lab

FSYNCED = """
import os, sys
file = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY, 0o644)
os.write(file, sys.argv[2].encode())
os.fsync(file)
"""


def plan(name: str) -> dict[str, Any]:
    """Return the contents of the lab file. The name is made unique, because other labs may run on this machine."""
    return {
        "lab": f"{name}{os.getpid() % 100000}",
        "networks": {"public": {"subnet": "10.0.0.0/24"}, "private": {"subnet": "192.168.7.0/24"}},
        "disks": {"c0t1d0s0": {"size": "64M"}, "c0t2d0s0": {"size": "64M"}, "c0t5d0s6": {"size": "1M"}},
        "nodes": {f"n{i}": {"addresses": {"public": f"10.0.0.{i}/24", "private": f"192.168.7.{i}/24"}} for i in (1, 2)},
        "clients": {"client": {"addresses": {"public": "10.0.0.200/24"}}},
    }


def build(name: str) -> Lab:
    lab = Lab.up(plan(name))
    try:
        for node in lab.spec.nodes:
            lab.wait_booted(node)
    except BaseException:
        lab.down()
        raise
    return lab


def until(holds: Callable[[], bool], what: str, within_s: float = 20.0) -> None:
    deadline = time.monotonic() + within_s
    while not holds():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.15)


def answers(lab: Lab, where: str, address: str) -> bool:
    """Return whether `address` answers a ping from `where` within a second."""
    return lab.exec(where, ["ping", "-q", "-c", "1", "-w", "1", address], check=False).returncode == 0


def write_fsynced(lab: Lab, node: str, path: str, text: str) -> None:
    lab.exec(node, ["/usr/bin/python3", "-IS", "-c", FSYNCED, path, text])


def ensure_on(lab: Lab) -> None:
    """Heal the network, and boot and thaw both hosts, whatever the previous test did to them."""
    lab.heal()
    for node in lab.spec.nodes:
        if node not in lab.init_pids():
            lab.boot(node)
        lab.thaw(node)
        lab.wait_booted(node)
