"""Two hosts whose groups serve a real client: a web page in a zone, a store on a pool, and a server with a probe.

The health check tests build their labs here. Pools and addresses exist for the sake of users,
so these tests check whether the client gets a response, and from which host.
"""

import json
import shutil
import socket
import threading
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from lab.site import Site
from sundog.errors import SundogError
from sunlab import linux
from sunlab.demo.shop import PARTS, write_key
from sunlab.lab import Lab, LabError

NODES = ("n1", "n2")
FILES = "/opt/shop/store.py"
ORDERS = "/files/orders"
#: For each group, the last byte of its address and its port.
PORTS = {"shop": (101, 80), "files": (102, 7000), "db": (103, 7001), "twin": (104, 0)}
ZONE = "create -b\nset zonepath=/shop/web1\nset brand=sparse\nset autoboot=false\nset ip-type=shared\n"
#: A probe that queries the server and prints the response. A flag file makes it fail on one host. It imports `_socket`,
#: because `socket` would double its cost.
PROBE_SCRIPT = """#!/usr/bin/python3 -IS
import _socket, posix, sys
if posix.access("/var/tmp/refuse." + sys.argv[1], posix.F_OK):
    print("connection refused")
    sys.exit(1)
server = _socket.socket()
server.connect(("127.0.0.1", int(sys.argv[1])))
server.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
print(b"".join(iter(lambda: server.recv(1000), b"")).decode().splitlines()[-1])
"""


def groups(net: int) -> dict[str, Mapping[str, str]]:
    """Return the configuration text of each resource, by group and resource name."""
    address = {name: f"type: floating-ip, address: 10.{net}.0.{last}/24" for name, (last, _) in PORTS.items()}
    return {
        "shop": {
            "data": "type: zpool, pool: shop",
            "zone": "type: zone, zone: web1, config: web1.cfg, needs: [data]",
            "ip": f"{address['shop']}, zone: web1, needs: [zone]",
        },
        "files": {
            "data": "type: zpool, pool: files",
            "server": f"type: exec, start: {FILES} 7000 {ORDERS} &, needs: [data]",
            "ip": f"{address['files']}, needs: [data]",
        },
        "db": {
            "server": f"type: exec, start: {FILES} 7001 /var/tmp/orders &, probe: /opt/shop/ask 7001",
            "ip": address["db"],
        },
        "twin": {"ip": address["twin"]},
    }


def write_lab_files(
    folder: Path,
    name: str,
    net: int,
    wanted: Mapping[str, Mapping[str, str]],
    watch: str = "",
    disks: Mapping[str, Any] | None = None,
    files: Mapping[str, str] | None = None,
    order: Mapping[str, str] = {},
    more: Sequence[str] = (),
    monitors: Mapping[str, Mapping[str, str]] = {},
    timeout_s: int = 3,
) -> Path:
    """Write the files of a lab on the networks 10.NET and 192.168.NET. Return the path of the lab file.

    `watch` is the health check setting of every resource; if empty, the default applies. `order` has the node lists of
    groups that do not prefer n1. `more` has further lines of the configuration.
    """
    public = f"10.{net}.0"
    private = f"192.168.{net}"
    often = f", watch: {watch}" if watch else ""
    lines = [
        "cluster: site",
        "key_file: /etc/sundog/key",
        f"timing: {{timeout: {timeout_s}s}}",
        "nodes:",
        *(f"  n{n}: {{addresses: [{public}.{n}, {private}.{n}]}}" for n in (1, 2)),
        "links:",
        f"  private: {{type: lan, network: {private}.0/24}}",
        f"  public: {{type: lan, network: {public}.0/24}}",
        "quorum: {holders: {disk1: {type: disk, device: /dev/rdsk/c0t5d0s6}}}",
        *more,
        "groups:",
    ]
    for group, resources in wanted.items():
        lines += [
            f"  {group}:",
            f"    nodes: {order.get(group, '[n1, n2]')}",
            "    resources:",
            *(f"      {one}: {{{what}{'' if 'watch:' in what else often}}}" for one, what in resources.items()),
        ]
        asked = monitors.get(group, {})
        lines += ["    monitors:"] * bool(asked) + [f"      {one}: {{{what}}}" for one, what in asked.items()]
    (folder / "cluster.yaml").write_text("\n".join([*lines, ""]))
    write_key(folder)
    for part in ("store.py", "shop.xml"):
        shutil.copy(PARTS / part, folder / part)
    for file, text in {"web1.cfg": ZONE, "ask": PROBE_SCRIPT}.items():
        (folder / file).write_text(text)
    lab: dict[str, Any] = {
        "lab": name,
        "networks": {"public": {"subnet": f"{public}.0/24"}, "private": {"subnet": f"{private}.0/24"}},
        "disks": {
            "c0t1d0s0": {"size": "128M"},
            "c0t2d0s0": {"size": "64M", "faults": True},
            "c0t5d0s6": {"size": "8M"},
            **(disks or {}),
        },
        "nodes": {
            f"n{n}": {"addresses": {"public": f"{public}.{n}/24", "private": f"{private}.{n}/24"}} for n in (1, 2)
        },
        "clients": {"client": {"addresses": {"public": f"{public}.200/24"}}},
        "files": {
            "/etc/sundog/cluster.yaml": "cluster.yaml",
            "/etc/sundog/key": {"from": "key", "mode": "0600"},
            "/etc/sundog/web1.cfg": "web1.cfg",
            "/opt/shop/shop.xml": "shop.xml",
            FILES: {"from": "store.py", "mode": "0755"},
            "/opt/shop/ask": {"from": "ask", "mode": "0755"},
        },
    }
    for number, (place, text) in enumerate((files or {}).items()):
        (folder / f"file{number}").write_text(text)
        lab["files"][place] = f"file{number}"
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


class ServingSite(Site):
    """A two-node site with a client. `net` is the second byte of its public addresses."""

    def __init__(self, lab: Lab, net: int) -> None:
        super().__init__(lab, NODES)
        self.net = net

    def prepare(self, pools: Mapping[str, str], zone: str = "") -> None:
        """Create the pools (name -> disk) and install the zone on n1, then detach the zone and export the pools."""
        for pool, disk in pools.items():
            self.sh("n1", f"zpool create -f -o cachefile=none {pool} {disk}")
        if zone:
            root = "/shop/web1/root"
            self.sh(
                "n1",
                f"zonecfg -z {zone} -f /etc/sundog/web1.cfg && zoneadm -z {zone} install && "
                f"mkdir -p {root}/opt/shop {root}/var/svc/manifest/site && cp {FILES} {root}/opt/shop/ && "
                f"cp /opt/shop/shop.xml {root}/var/svc/manifest/site/ && zoneadm -z {zone} detach && "
                f"zonecfg -z {zone} delete -F",
            )
        for pool in pools:
            self.sh("n1", f"zpool export {pool}")

    def begin(self, groups: Iterable[str]) -> None:
        """Start the cluster, and wait until `groups` are online."""
        self.start()
        self.until(
            "all groups are online", lambda: all(self.entry(group).get("state") == "online" for group in groups), 60
        )

    # ---- what users see

    def asked(self, group: str, order: int = 0, within_s: float = 0.5) -> str:
        """Send a request from the client. Return the host that responds, or "" if none does.

        `order` is a number for the server to store on its disk.
        """
        last, port = PORTS[group]
        request = f"POST /{order}" if order else "GET /"
        with linux.in_network(f"/run/netns/{self.lab.places.client_netns('client')}"):
            try:
                with socket.create_connection((f"10.{self.net}.0.{last}", port), within_s) as server:
                    server.sendall(f"{request} HTTP/1.0\r\n\r\n".encode())
                    return server.makefile().read().rpartition("\n\n")[2].strip()
            except OSError:
                return ""

    @contextmanager
    def crowd(self, node: str, port: int, clients: int) -> Iterator[None]:
        """Run `clients` clients against a server on `node`.

        Each sends its next request as soon as it has a response.
        """
        over = threading.Event()

        def ask() -> None:
            with linux.in_network(f"/run/netns/{self.lab.places.client_netns('client')}"):
                while not over.is_set():
                    try:
                        with socket.create_connection((f"10.{self.net}.0.{node[1:]}", port), 10) as server:
                            server.sendall(b"GET / HTTP/1.0\r\n\r\n")
                            server.recv(100)
                    except OSError:
                        time.sleep(0.1)

        crowd = [threading.Thread(target=ask) for _ in range(clients)]
        for one in crowd:
            one.start()
        try:
            yield
        finally:
            over.set()
            for one in crowd:
                one.join()

    def serves(self, group: str, node: str, within_s: float) -> None:
        """Wait until the group is online on `node` and responds to the client."""
        self.until(
            f"{group} answers on {node}",
            lambda: (
                self.asked(group) in (node, "web1")
                and (now := self.entry(group, node)).get("owner") == node
                and now["state"] == "online"
            ),
            within_s,
        )

    # ---- what an operator sees and does

    def entry(self, group: str, ask: str = "n2") -> dict[str, Any]:
        return dict(self.status(ask).get("groups", {}).get(group, {}))

    def watch(self, group: str, resource: str) -> dict[str, Any]:
        """Return the resource's health check status on the group's owner."""
        owner = self.entry(group).get("owner") or "n1"
        return dict(self.entry(group, owner).get("watch", {}).get(resource, {}))

    def verdict(self, group: str, node: str, *words: str) -> str:
        """Wait until the line for `node` in `sundog explain` contains all `words`, and return that line.

        A standby is checked only every 30 s.
        """
        self.until(
            f"explain {group} shows for {node}: {words}",
            lambda: all(word in self._placement_result(group, node) for word in words),
            60,
        )
        rows = self.sh("n1", f"sundog explain {group}", check=False).splitlines()
        found = next(row for row in rows if row.startswith(f"{node} "))
        assert all(word in found for word in words), rows
        return found

    def fit(self, group: str, node: str) -> None:
        """Wait until `node` is ready for the group."""
        self.until(
            f"{node} is ready for {group}", lambda: self._placement_result(group, node) in ("fits", "chosen"), 60
        )

    def _placement_result(self, group: str, node: str) -> str:
        with suppress(LabError, SundogError):
            explanation = self.control("n1").explain(group)
            return "".join(
                candidate["verdict"]
                for candidate in explanation["candidates"]
                if explanation["seen_by"] and candidate["node"] == node
            )
        return ""

    def lines(self, node: str, file: str) -> list[str]:
        """Return the complete lines of a file on the node, without running a command."""
        with suppress(FileNotFoundError):
            return self.lab.path(node, file).read_text().split("\n")[:-1]
        return []

    def entries(self, *codes: str) -> list[dict[str, Any]]:
        """Return the journal entries of both nodes that have these codes, in order of time."""
        rows = [json.loads(line) for node in self.nodes for line in self.lines(node, "/var/sundog/journal")]
        return sorted((row for row in rows if row["code"] in codes), key=lambda row: str(row["time"]))

    def journal(self, *codes: str) -> list[str]:
        return [row["text"] for row in self.entries(*codes)]

    def places(self, group: str) -> tuple[str, str]:
        """Wait until the group is online. Return its owner and the other node."""
        owner = self.until(
            f"{group} is online", lambda: (now := self.entry(group)).get("state") == "online" and now["owner"]
        )
        return owner, next(node for node in self.nodes if node != owner)

    def whole(self) -> None:
        """Undo all faults, wait until both nodes are members, and clear the failures of all groups."""
        self.lab.heal()
        for node in self.nodes:
            for interface in ("net0", "net1"):
                self.lab.plug(node, interface)
            self.lab.disk(node, "c0t2d0s0", "ok")
            if node not in self.lab.init_pids():
                self.lab.boot(node)
            self.lab.wait_booted(node, 60)
        self.until(
            "both hosts are in the cluster",
            lambda: all(self.status(node).get("lease_s") is not None for node in self.nodes),
            60,
        )
        for group, entry in self.status("n1")["groups"].items():
            if entry["failures"]:
                self.sh("n1", f"sundog group clear {group}")

    def well(self, group: str, resource: str) -> None:
        """Wait until the resource's check is `good`.

        Before that, a bad result counts as a resource that still starts.
        """
        self.until(f"{resource} of {group} is good", lambda: self.watch(group, resource).get("state") == "good", 60)

    def verify_clean(self) -> None:
        """Undo all faults, and wait until every group is stable.

        Each online group must respond to the client, and its standby must be ready.
        """
        self.whole()
        for group in self.status("n1")["groups"]:
            self.until(f"{group} is stable and has no failure", partial(self._is_stable, group), 90)
            if self.entry(group)["state"] == "online":
                here, other = self.places(group)
                if PORTS.get(group, (0, 0))[1]:
                    self.serves(group, here, 60)
                self.fit(group, other)

    def _is_stable(self, group: str) -> bool:
        """Return whether the group is in its wanted state on both nodes, without a bad check or a failure.

        Failures are cleared here too, because a failover that the previous test caused may record one late.
        """
        entries = [self.entry(group, node) for node in self.nodes]
        if any(entry.get("failures") for entry in entries):
            self.sh("n1", f"sundog group clear {group}")
            return False
        return all(
            entry
            and entry["state"] == entry["wanted"]
            and entry["epoch"] == entries[0]["epoch"]
            and all(row["state"] != "bad" for row in entry.get("watch", {}).values())
            for entry in entries
        )
