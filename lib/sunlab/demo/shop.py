"""Sets up the demo's web shop: three nodes, two mirrored pools, a zone with a web server, and a stand-in database.

Every step uses the commands that an operator would type on the nodes.
"""

import base64
import json
import secrets
import shutil
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from sunlab.lab import Lab

PARTS = Path(__file__).parent / "files"
NODES = ("n1", "n2", "n3")
TIMEOUT_S = 1.0
ADDRESSES = {"web": "10.77.0.100", "db": "10.77.0.101"}
PORTS = {"web": 80, "db": 5432}
MOUNTS = {"web": "/shopweb", "db": "/shopdb"}
STORES = {"web": "/shopweb/web1/root/opt/shop/visits", "db": "/shopdb/orders"}
POOLS = {"shopweb": ("c0t1d0s0", "c0t2d0s0"), "shopdb": ("c0t3d0s0", "c0t4d0s0")}


class DemoFailed(Exception):
    """A step of the demo failed. The message says which."""


def copy_files(directory: Path) -> Path:
    """Copy the shop's files to a directory and add a new cluster key. Return the path of the lab file."""
    shutil.copytree(PARTS, directory, dirs_exist_ok=True)
    write_key(directory)
    return directory / "lab.yaml"


def write_key(directory: Path) -> None:
    """Write a new cluster key to the file `key` in the directory."""
    (directory / "key").write_text(base64.b64encode(secrets.token_bytes(32)).decode() + "\n")


def make_pools(lab: Lab) -> None:
    """Create both pools and install the zone on one node.

    Then detach the zone and export the pools for the cluster to use.
    """
    for pool, disks in POOLS.items():
        lab.exec("n1", ["zpool", "create", "-o", "cachefile=none", pool, "mirror", *(f"/dev/dsk/{d}" for d in disks)])
    lab.exec("n1", ["zonecfg", "-z", "web1", "-f", "/etc/sundog/zones/web1.cfg"])
    lab.exec("n1", ["zoneadm", "-z", "web1", "install"])
    root = "/shopweb/web1/root"
    lab.exec("n1", ["mkdir", "-p", f"{root}/opt/shop", f"{root}/var/svc/manifest/site"])
    lab.exec("n1", ["cp", "/opt/shop/store.py", f"{root}/opt/shop/store.py"])
    lab.exec("n1", ["cp", "/opt/shop/shop.xml", f"{root}/var/svc/manifest/site/shop.xml"])
    lab.exec("n1", ["zoneadm", "-z", "web1", "detach"])
    lab.exec("n1", ["zonecfg", "-z", "web1", "delete", "-F"])
    for pool in POOLS:
        lab.exec("n1", ["zpool", "export", pool])


def start_cluster(lab: Lab, nodes: Sequence[str] = NODES) -> None:
    for node in nodes:
        lab.exec(
            node, ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"]
        )


def status(lab: Lab, node: str) -> dict[str, Any]:
    """Return the cluster status from this node's coordinator, or {} if it does not respond."""
    result = lab.exec(node, ["sundog", "status", "--json"], check=False, timeout=10)
    return dict(json.loads(result.stdout)) if result.returncode == 0 else {}


def wait_for(what: str, test: Callable[[], bool], within_s: float, pause_s: float = 0.1) -> None:
    """Poll until `test` returns true. Raises DemoFailed, which names `what`, after `within_s` seconds."""
    deadline = time.monotonic() + within_s
    while not test():
        if time.monotonic() > deadline:
            raise DemoFailed(f"timed out after {within_s:g} s waiting for: {what}")
        time.sleep(pause_s)


def groups_online(lab: Lab, node: str) -> dict[str, str]:
    """Return the owner of each online group."""
    groups = status(lab, node).get("groups", {})
    return {name: group["owner"] for name, group in groups.items() if group["state"] == "online"}


def stored_writes(lab: Lab, node: str, group: str) -> list[int]:
    """Return the numbers of the writes in the group's store. `node` must be the group's owner."""
    text = lab.exec(node, ["cat", STORES[group]]).stdout
    return [int(line) for line in text.split() if line.isdigit()]
