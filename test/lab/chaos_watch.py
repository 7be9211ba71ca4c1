"""The observer of the chaos test: a separate process that checks every 50 ms which nodes run each group.

usage: python -m lab.chaos_watch LAB OUT

The observer does not ask Sundog. It reads the kernel's view of each node (mounts, net/fib_trie and ns/net in /proc/PID
of the node's init), and writes every change to OUT as one JSON object a line. On SIGTERM it writes a last line with the
number of samples. A node holds a group while it shows any sign of the group: the address, the pool's mount point, or a
process that listens on the port.

Two nodes that hold the same group are a double activation, with one exception. A frozen node still shows its signs, but
it writes nothing and the lab drops its frames, so another node may hold the group too. After a thaw the node is reset
before it does anything, but its kernel shows the signs until the reset is complete. This overlap is recorded as
`thawed` with its duration. It counts as a double activation if it lasts longer than THAW_S.
"""

import json
import os
import re
import signal
import socket
import struct
import sys
import time
from pathlib import Path
from typing import IO

from lab.chaos_site import GROUPS, NODES
from sunlab import cgroups, linux, power
from sunlab.paths import LabPaths

EVERY_S = 0.05
THAW_S = 1.0
LOCAL = re.compile(r"\|-- (\S+)\n\s+/32 host LOCAL")
_NETLINK_SOCK_DIAG = 4
_SOCK_DIAG_BY_FAMILY = 20
_NLM_F_REQUEST_DUMP = 0x301
_TCP_LISTEN = 10
#: A request for all listening IPv4 TCP sockets: nlmsghdr and inet_diag_req_v2 (sock_diag(7)).
_LIST_LISTENERS = struct.pack(
    "=IHHIIBBxxI48x",
    72,
    _SOCK_DIAG_BY_FAMILY,
    _NLM_F_REQUEST_DUMP,
    0,
    0,
    socket.AF_INET,
    socket.IPPROTO_TCP,
    1 << _TCP_LISTEN,
)
_PORT_OFFSET = 20  # in a reply: after nlmsghdr and four bytes of inet_diag_msg
WATCHED = frozenset(sign for group in GROUPS for sign in group.signs)

Held = dict[str, frozenset[str]]  # node -> groups


def listening_ports(pid: int) -> list[int]:
    """Return the listening TCP ports in the network namespace of a process.

    This uses netlink, because reading net/tcp would walk all connections of the machine.
    """
    with linux.in_network(f"/proc/{pid}/ns/net"):
        kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG)
    found = []
    with kernel:
        kernel.send(_LIST_LISTENERS)
        while True:
            replies = kernel.recv(65536)
            while replies:
                length, kind = struct.unpack_from("=IH", replies)
                if kind != _SOCK_DIAG_BY_FAMILY:
                    if struct.unpack_from("=i", replies, 16)[0]:
                        raise RuntimeError("the kernel cannot list listening sockets: it needs tcp_diag")
                    return found
                found.append(struct.unpack_from("!H", replies, _PORT_OFFSET)[0])
                replies = replies[length:]


def signs_of(pid: int) -> frozenset[str]:
    """Return the signs of groups on the node whose init has this pid. A node that is off has none."""
    try:
        mounts = Path(f"/proc/{pid}/mounts").read_text()
        routes = Path(f"/proc/{pid}/net/fib_trie").read_text()
        listening = listening_ports(pid)
    except (OSError, ValueError):
        return frozenset()
    found = {line.split(" ")[1] for line in mounts.splitlines()} | set(LOCAL.findall(routes))
    return WATCHED & (found | {f"port {port}" for port in listening})


def groups_with_signs(signs: frozenset[str]) -> frozenset[str]:
    return frozenset(group.name for group in GROUPS if signs & group.signs)


class Watch:
    def __init__(self, places: LabPaths, out: IO[str]) -> None:
        """Samples all nodes, and records changes and double activations."""
        self.places = places
        self.out = out
        self.last: dict[str, tuple[frozenset[str], str]] = {}
        self.beside: set[tuple[str, str]] = set()  # (frozen node, group) while another node also holds the group
        self.thawed: dict[tuple[str, str], float] = {}  # time of the thaw for each such pair
        self.double: set[str] = set()
        self.looks = 0
        self.stopping = False

    def note(self, what: str, **facts: object) -> None:
        self.out.write(json.dumps({"at": time.time(), "what": what, **facts}) + "\n")
        self.out.flush()

    def see(self, node: str) -> tuple[frozenset[str], str]:
        """Return the node's signs, and whether the node is on, frozen or off."""
        pid = power.init_pid(self.places, node)
        if not pid:
            return frozenset(), "off"
        try:
            frozen = cgroups.is_frozen(self.places.cgroup(node))
        except OSError:
            return frozenset(), "off"
        return signs_of(pid), "frozen" if frozen else "on"

    def look(self) -> None:
        seen = {node: self.see(node) for node in NODES}
        for node, (signs, power_is) in seen.items():
            if self.last.get(node) != (signs, power_is):
                self.note("holds", node=node, power=power_is, signs=sorted(signs))
        holders = {group.name: [node for node in NODES if group.signs & seen[node][0]] for group in GROUPS}
        for group, nodes in holders.items():
            self.judge(group, nodes, {node: seen[node][1] for node in nodes})
        self.last = seen
        self.looks += 1

    def judge(self, group: str, nodes: list[str], powers: dict[str, str]) -> None:
        frozen = [node for node in nodes if powers[node] == "frozen"]
        if len(nodes) > 1:
            self.beside |= {(node, group) for node in frozen}
        for key in [one for one in self.beside if one[1] == group and one[0] not in frozen]:
            self.beside.discard(key)
            self.thawed[key] = time.monotonic()
        awake = [node for node in nodes if node not in frozen]
        for key in [one for one in self.thawed if one[1] == group]:
            lasted = time.monotonic() - self.thawed[key]
            if key[0] not in awake or len(awake) < 2:
                del self.thawed[key]
                self.note("thawed", node=key[0], group=group, lasted_s=round(lasted, 3))
            elif lasted <= THAW_S:
                awake.remove(key[0])
        if len(awake) > 1 and self.still(group, awake):
            if group not in self.double:
                self.note("double", group=group, nodes=awake)
            self.double.add(group)
        else:
            self.double.discard(group)

    def still(self, group: str, nodes: list[str]) -> bool:
        """Return whether all these nodes still hold the group.

        A sample reads the nodes one after another, so the first may have released the group before the last took it.
        """
        return all(group in groups_with_signs(signs) and power_is == "on" for signs, power_is in map(self.see, nodes))

    def run(self) -> None:
        due = time.monotonic()
        while not self.stopping:
            self.look()
            due = max(due + EVERY_S, time.monotonic())
            time.sleep(due - time.monotonic() if due > time.monotonic() else 0)
        self.note("end", looks=self.looks)

    def stop(self, *_: object) -> None:
        self.stopping = True


def main(arguments: list[str] | None = None) -> None:
    lab, out = arguments or sys.argv[1:]
    os.nice(-10)  # the observed cluster must not starve the observer
    with open(out, "w", encoding="utf-8") as file:
        watch = Watch(LabPaths(lab), file)
        signal.signal(signal.SIGTERM, watch.stop)
        watch.run()


if __name__ == "__main__":
    main()
