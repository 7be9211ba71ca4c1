"""A lab's network: bridges in the lab's own network namespace, and a veth cable from each interface to its bridge.

Nothing is visible on the host's own network. A cut is an nftables rule on the bridges, so the interface stays up while
its frames are dropped, as it would behind a failed switch.
"""

import subprocess
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from sunlab.paths import LabPaths
from sunlab.spec import Spec

TABLE = "bridge sunlab"
NEIGHBOUR_TABLES = tuple(Path(f"/proc/sys/net/{family}/neigh/default") for family in ("ipv4", "ipv6"))
_GC_THRESHOLD_FACTORS = (
    2,
    3,
    4,
)  # gc_thresh1, 2 and 3 as multiples of the entries needed. Nothing expires below the first.


class HostCommandFailed(Exception):
    """A command on the host failed. The message gives the command and its output."""


def run(argv: Sequence[str], text: str = "") -> str:
    result = subprocess.run(list(argv), input=text, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise HostCommandFailed(f"{' '.join(argv)}: {result.stderr.strip() or result.stdout.strip()}")
    return result.stdout


def bridge_name(spec: Spec, network: str) -> str:
    """Return the name of a network's bridge. A network with `switch` uses the bridge of the network that it names."""
    return f"br{list(spec.networks).index(spec.switches.get(network, network))}"


def unplugged_marker(places: LabPaths, end: str) -> Path:
    """Return the path of the file that exists while this cable is unplugged."""
    return places.top / "unplugged" / end


def cable_name(node: str, number: int) -> str:
    """Return the name of the bridge's end of the cable to a node's interface net<number>."""
    return f"{node}.{number}"


def bmc_name(node: str) -> str:
    """Return the host name that a node's BMC has in the lab's network."""
    return f"{node}.b"


def bmc_addresses(spec: Spec) -> dict[str, Mapping[str, str]]:
    """Return the addresses of the nodes' BMCs, by BMC name."""
    return {bmc_name(name): node.bmc.addresses for name, node in spec.nodes.items() if node.bmc}


def mac_address(spec: Spec, name: str, number: int) -> str:
    """Return an interface's MAC address, which is the same after every boot.

    Solaris uses the prefix 02:08:20 for VNICs.
    """
    host = [*spec.hosts, *bmc_addresses(spec)].index(name)
    return f"02:08:20:{host >> 8:02x}:{host & 255:02x}:{number:02x}"


def build(spec: Spec, places: LabPaths) -> None:
    """Create the lab's namespace with a bridge for each network, and the namespaces of the clients and BMCs."""
    raise_neighbour_limits(sum(len(spec.hosts) - 1 for addresses in spec.hosts.values() for _ in addresses))
    run(["ip", "netns", "add", places.netns])
    lines = ["link set lo up"]
    for network in spec.networks:
        if network in spec.switches:
            continue
        name = bridge_name(spec, network)
        lines += [f"link add {name} type bridge forward_delay 0 mcast_snooping 0", f"link set {name} up"]
    run_ip_batch(places.netns, lines)
    run(
        ["ip", "netns", "exec", places.netns, "nft", "-f", "-"],
        f"table {TABLE} {{\n set paused {{ type ifname; }}\n"
        " chain pauses { type filter hook forward priority -1; iifname @paused drop; oifname @paused drop; }\n"
        " chain cuts { type filter hook forward priority 0; policy accept; }\n}\n",
    )
    for client, addresses in {**spec.clients, **bmc_addresses(spec)}.items():
        build_host(spec, places, client, addresses)


def raise_neighbour_limits(pairs: int, tables: Sequence[Path] = NEIGHBOUR_TABLES) -> None:
    """Raise the limits of the kernel's neighbour tables (arp(7)) if `pairs` entries would overflow them.

    All lab hosts share these tables. The limits are never lowered again, because other labs may now depend on them.
    """
    for table in tables:
        for number, factor in enumerate(_GC_THRESHOLD_FACTORS, 1):
            limit = table / f"gc_thresh{number}"
            if limit.exists() and int(limit.read_text()) < factor * pairs:
                limit.write_text(f"{factor * pairs}\n")


def build_host(spec: Spec, places: LabPaths, name: str, addresses: Mapping[str, str]) -> None:
    """Create the namespace of a host that is not a node: a client, a BMC, a NAS or a router."""
    run(["ip", "netns", "add", places.client_netns(name)])
    connect(spec, places, name, addresses, places.client_netns(name))
    lines = ["link set lo up"]
    for number, address in enumerate(addresses.values()):
        lines += [f"link set net{number} up", f"address add {address} dev net{number}"]
    if name not in spec.routers:
        lines += [f"route add {destination} via {gateway}" for destination, gateway in spec.routes(addresses).items()]
    run_ip_batch(places.client_netns(name), lines)


def run_ip_batch(netns: str, lines: Iterable[str]) -> None:
    run(["ip", "-n", netns, "-batch", "-"], "\n".join(lines) + "\n")


def connect(spec: Spec, places: LabPaths, name: str, addresses: Mapping[str, str], netns: str) -> None:
    """Connect each network in `addresses` to net0, net1, … in the namespace `netns`, which is a name or a pid."""
    lines: list[str] = []
    for number, network in enumerate(addresses):
        end = cable_name(name, number)
        lines += [
            f"link add {end} type veth peer name net{number} netns {netns} address {mac_address(spec, name, number)}",
            f"link set {end} master {bridge_name(spec, network)} "
            f"{'down' if unplugged_marker(places, end).exists() else 'up'}",
        ]
    run_ip_batch(places.netns, lines)


def disconnect(places: LabPaths, name: str, interfaces: int) -> None:
    """Remove the remaining cables of a dead node, so that the bridges notice its absence at once."""
    for number in range(interfaces):
        subprocess.run(
            ["ip", "-n", places.netns, "link", "del", cable_name(name, number)], capture_output=True, check=False
        )


def cut(spec: Spec, places: LabPaths, node: str, network: str | None, peer: str | None, one_way: bool) -> None:
    """Drop every frame that `node` sends or receives.

    `network` limits the cut to one network, and `peer` to the traffic with one other node. With `one_way`, only the
    frames that `node` sends are dropped.
    """
    rules = []
    for number, network_name in enumerate(spec.hosts[node]):
        if network is not None and network_name != network:
            continue
        own_cable = cable_name(node, number)
        peer_cable = ""
        if peer is not None:
            if network_name not in spec.hosts[peer]:
                continue
            peer_cable = cable_name(peer, list(spec.hosts[peer]).index(network_name))
        outgoing = f'iifname "{own_cable}"' + (f' oifname "{peer_cable}"' if peer_cable else "")
        incoming = f'oifname "{own_cable}"' + (f' iifname "{peer_cable}"' if peer_cable else "")
        rules += [f"add rule {TABLE} cuts {side} drop" for side in ([outgoing] if one_way else [outgoing, incoming])]
    run(["ip", "netns", "exec", places.netns, "nft", "-f", "-"], "\n".join(rules) + "\n")


def pause(spec: Spec, places: LabPaths, node: str, paused: bool) -> None:
    """Silence a paused node, or undo that. Otherwise the kernel, which is not paused, would answer ARP for the node."""
    ends = ", ".join(f'"{cable_name(node, number)}"' for number in range(len(spec.nodes[node].addresses)))
    if not ends:
        return
    lines = [f"{verb} element {TABLE} paused {{ {ends} }}" for verb in (["add"] if paused else ["add", "delete"])]
    run(["ip", "netns", "exec", places.netns, "nft", "-f", "-"], "\n".join(lines) + "\n")


def unplug(places: LabPaths, node: str, number: int | None, out: bool) -> None:
    """Unplug a cable of a node or BMC, or plug it back in. The state persists across boots.

    `number` is None for a serial line.
    """
    end = node if number is None else cable_name(node, number)
    marker = unplugged_marker(places, end)
    marker.parent.mkdir(exist_ok=True)
    if out:
        marker.touch()
    else:
        marker.unlink(missing_ok=True)
    link_query = subprocess.run(["ip", "-n", places.netns, "link", "show", end], capture_output=True, check=False)
    if link_query.returncode == 0:  # The link does not exist while the node is off.
        run(["ip", "-n", places.netns, "link", "set", end, "down" if out else "up"])


def heal(places: LabPaths) -> None:
    """Undo every cut."""
    run(["ip", "netns", "exec", places.netns, "nft", "flush", "chain", *TABLE.split(), "cuts"])


def remove(places: LabPaths) -> None:
    """Remove the lab's namespaces. Missing ones are ignored."""
    names = subprocess.run(["ip", "netns", "list"], capture_output=True, text=True, check=False).stdout.split("\n")
    for line in names:
        name = line.split(" ")[0]
        if name == places.netns or name.startswith(places.netns + "."):
            run(["ip", "netns", "del", name])
