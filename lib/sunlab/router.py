"""Routers, which join a lab's networks as a WAN does: with a delay, a limited bandwidth, and outages.

A router is a network namespace that forwards packets. Each packet from the interface netN first passes through the
device lineN, where sunlab.delay_line holds it back. That needs no netem, which some kernels lack.
"""

import ipaddress
import os
import subprocess
import sys
from pathlib import Path

from sunlab import cgroups, linux, network
from sunlab.paths import LabPaths
from sunlab.spec import RouterSpec, Spec

TABLE = "inet sunlab"
FIRST_ROUTING_TABLE = 100
#: A packet returns from its line with a source that lies behind another interface, so reverse path filters are off.
SETTINGS = {
    "ipv4/ip_forward": 1,
    "ipv4/conf/all/rp_filter": 0,
    "ipv4/conf/default/rp_filter": 0,
    "ipv6/conf/all/forwarding": 1,
}
_LIB = Path(__file__).resolve().parent.parent


def build(spec: Spec, places: LabPaths, router: RouterSpec) -> None:
    """Create a router, and start its delay lines. Raises HostCommandFailed."""
    netns = places.client_netns(router.name)
    network.build_host(spec, places, router.name, router.addresses)
    versions = {ipaddress.ip_interface(address).version for address in router.addresses.values()}
    with linux.in_network(f"/run/netns/{netns}"):
        for name, value in SETTINGS.items():
            if any(name.startswith(f"ipv{version}/") for version in versions):
                Path("/proc/sys/net", name).write_text(f"{value}\n")
    devices = [f"line{number}" for number in range(len(router.addresses))]
    for number, device in enumerate(devices):
        table = FIRST_ROUTING_TABLE + number
        network.run_ip_batch(netns, [f"tuntap add dev {device} mode tun", f"link set {device} up"])
        for version in versions:
            network.run(
                ["ip", f"-{version}", "-n", netns, "-batch", "-"],
                f"route add default dev {device} table {table}\nrule add iif net{number} table {table}\n",
            )
    _run_nft(places, router, f"table {TABLE} {{\n chain cuts {{ type filter hook forward priority 0; }}\n}}")
    _start_delay_lines(places, router, devices)


def _start_delay_lines(places: LabPaths, router: RouterSpec, devices: list[str]) -> None:
    procs = cgroups.create(places.client_cgroup(router.name)) / "cgroup.procs"
    enter = ["/bin/sh", "-c", 'echo $$ > "$0" && exec nsenter "$@"', str(procs)]
    program = [sys.executable, "-m", "sunlab.delay_line", str(router.round_trip_ms / 2000), str(router.limit), *devices]
    log_path = places.top / f"{router.name}.router.log"
    with open(log_path, "ab") as log:
        status = subprocess.call(
            [*enter, f"--net=/run/netns/{places.client_netns(router.name)}", "--", *program],
            cwd="/",
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
            env={**os.environ, "PYTHONPATH": str(_LIB)},
        )
    if status != 0:
        raise network.HostCommandFailed(f"router {router.name} did not start: {log_path.read_text().strip()}")


def cut(places: LabPaths, router: RouterSpec, network_name: str | None, one_way: bool) -> None:
    """Drop the packets to and from one network, or all of them. With `one_way`, drop only those to the network.

    The router still answers ARP. A sender therefore gets no error, and must wait for its own timeout.
    """
    rules = [
        f'add rule {TABLE} cuts {side} "net{number}" drop'
        for number, name in enumerate(router.addresses)
        if network_name in (None, name)
        for side in (["oifname"] if one_way else ["oifname", "iifname"])
    ]
    _run_nft(places, router, "\n".join(rules))


def heal(places: LabPaths, router: RouterSpec) -> None:
    """Undo every cut of the router."""
    _run_nft(places, router, f"flush chain {TABLE} cuts")


def _run_nft(places: LabPaths, router: RouterSpec, script: str) -> None:
    network.run(["ip", "netns", "exec", places.client_netns(router.name), "nft", "-f", "-"], script + "\n")
