"""The lab of the chaos test: three hosts, four different groups, and two mirrored pools with one faulty disk each."""

import contextlib
import json
import os
import signal
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lab.site import Site
from sunlab.demo import shop
from sunlab.lab import Lab

NET = 85
NODES = ("n1", "n2", "n3")
TIMEOUT_S = 2.0
FAULTY = ("c0t2d0s0", "c0t4d0s0")
PARTS = shop.PARTS
#: The module that each daemon runs, which identifies its process.
DAEMONS = {"sundogd": "sundog.daemon.start", "failfast": "sundog.failfast.main"}


@dataclass(frozen=True)
class GroupSpec:
    """A group, and the signs that show from outside where it runs: its address, mount point and listening TCP port."""

    name: str
    address: str
    mount: str = ""
    port: int = 0

    @property
    def signs(self) -> frozenset[str]:
        return frozenset(sign for sign in (self.address, self.mount, f"port {self.port}" if self.port else "") if sign)


#: A pool with a zone and an address, a pool with a service, an address alone, a service without a pool.
GROUPS = (
    GroupSpec("web", f"10.{NET}.0.101", "/shopweb", 80),
    GroupSpec("db", f"10.{NET}.0.102", "/shopdb", 5432),
    GroupSpec("ip", f"10.{NET}.0.103"),
    GroupSpec("tcp", f"10.{NET}.0.104", port=7000),
)
#: The groups that store their writes on a pool. No fault may lose a write that they have acknowledged.
POOL_GROUPS = tuple(group for group in GROUPS if group.mount)

_CLUSTER = """cluster: chaos
key_file: /etc/sundog/key
timing: {{timeout: {timeout:g}s}}
nodes:
  n1: {{addresses: [10.{net}.0.1, 192.168.{net}.1]}}
  n2: {{addresses: [10.{net}.0.2, 192.168.{net}.2]}}
  n3: {{addresses: [10.{net}.0.3, 192.168.{net}.3]}}
links:
  private: {{type: lan, network: 192.168.{net}.0/24}}
  public:  {{type: lan, network: 10.{net}.0.0/24}}
groups:
  web:
    nodes: [n1, n2, n3]
    resources:
      data: {{type: zpool, pool: shopweb, lost_half: wait}}
      zone: {{type: zone, zone: web1, config: zones/web1.cfg, needs: [data]}}
      ip:   {{type: floating-ip, address: 10.{net}.0.101/24, zone: web1, needs: [zone]}}
  db:
    nodes: [n2, n3, n1]
    resources:
      data:   {{type: zpool, pool: shopdb, lost_half: wait}}
      server: {{type: exec, start: /opt/shop/store.py 5432 /shopdb/orders &, needs: [data]}}
      ip:     {{type: floating-ip, address: 10.{net}.0.102/24, needs: [data]}}
  ip:
    nodes: [n3, n1, n2]
    resources:
      ip: {{type: floating-ip, address: 10.{net}.0.103/24}}
  tcp:
    nodes: [n3, n2, n1]
    resources:
      server: {{type: exec, start: /opt/shop/store.py 7000 /var/tmp/tcp &}}
      ip:     {{type: floating-ip, address: 10.{net}.0.104/24}}
"""


def write_lab_files(folder: Path) -> Path:
    """Write the files of the lab, which is named after this process. Return the path of the lab file."""
    (folder / "cluster.yaml").write_text(_CLUSTER.format(net=NET, timeout=TIMEOUT_S))
    shop.write_key(folder)
    disks: dict[str, Any] = {disk: {"size": "96M"} for pair in shop.POOLS.values() for disk in pair}
    for disk in FAULTY:
        disks[disk]["faults"] = True
    lab: dict[str, Any] = {
        "lab": f"chaos{os.getpid() % 100000}",
        "disks": disks,
        "networks": {"public": {"subnet": f"10.{NET}.0.0/24"}, "private": {"subnet": f"192.168.{NET}.0/24"}},
        "nodes": {
            node: {"addresses": {"public": f"10.{NET}.0.{n}/24", "private": f"192.168.{NET}.{n}/24"}}
            for n, node in enumerate(NODES, 1)
        },
        "clients": {"client": {"addresses": {"public": f"10.{NET}.0.200/24"}}},
        "files": {
            "/etc/sundog/cluster.yaml": "cluster.yaml",
            "/etc/sundog/key": {"from": "key", "mode": "0600"},
            "/etc/sundog/zones/web1.cfg": str(PARTS / "zones/web1.cfg"),
            "/opt/shop/store.py": {"from": str(PARTS / "store.py"), "mode": "0755"},
            "/opt/shop/shop.xml": str(PARTS / "shop.xml"),
        },
    }
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


def boot_cluster(lab: Lab) -> None:
    """Boot the hosts, create the pools, start the cluster and wait until all groups are online.

    Raise DemoFailed on failure, and also if the process of a daemon cannot be found: no storm could kill that daemon.
    """
    for node in NODES:
        lab.wait_booted(node, 120)
    shop.make_pools(lab)
    shop.start_cluster(lab)
    shop.wait_for("all groups online", lambda: set(owners(lab, "n3")) == {one.name for one in GROUPS}, 120)
    unseen = [f"{name} of {node}" for node in NODES for name, module in DAEMONS.items() if not pids(lab, node, module)]
    if unseen:
        raise shop.DemoFailed(f"no process found for {', '.join(unseen)}")


def owners(lab: Lab, ask: str) -> dict[str, str]:
    """Return the owner of each online group, according to the node `ask`."""
    groups = Site(lab, NODES).status(ask).get("groups", {})
    return {name: group["owner"] for name, group in groups.items() if group["state"] == "online"}


def journal(lab: Lab, node: str) -> list[dict[str, Any]]:
    """Return the node's journal entries. The files are read from outside, so the node may be off."""
    entries = []
    rotated = sorted(lab.path(node, "/var/tmp").glob("journal.*"), key=lambda path: int(path.suffix[1:]))  # by a chore
    for path in (*rotated, *(lab.path(node, f"/var/sundog/{name}") for name in ("journal.1", "journal"))):
        if path.exists():
            for line in path.read_text(encoding="utf-8", errors="replace").splitlines():
                try:
                    entries.append(dict(json.loads(line)))
                except ValueError:
                    continue  # a power cut truncated this line
    return entries


def pids(lab: Lab, node: str, word: str) -> list[int]:
    """Return the lab machine's pids of the node's processes that have `word` in their command line."""
    found = []
    for folder, _, _ in os.walk(lab.places.cgroup(node)):
        with contextlib.suppress(OSError):  # the contract or the process has just ended
            for pid in Path(folder, "cgroup.procs").read_text().split():
                with contextlib.suppress(OSError):
                    if word in Path(f"/proc/{pid}/cmdline").read_text():
                        found.append(int(pid))
    return found


def kill_daemon(lab: Lab, node: str, name: str) -> bool:
    """Kill a daemon, and return whether it was running. A host that is booting or resetting may have none."""
    killed = False
    for pid in pids(lab, node, DAEMONS[name]):
        with contextlib.suppress(ProcessLookupError):  # the process may have just ended
            os.kill(pid, signal.SIGKILL)
            killed = True
    return killed
