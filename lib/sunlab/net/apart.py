"""The zones that share the node's IP stack, kept apart: who is asked through an address listens in that address's zone.

ip.c of illumos: each logical interface is in one zone (SIOCSLIFZONE), and a connection is looked up by zone as well; IP
itself answers ping for all of them. Here the zones share a network namespace, and the kernel's packet filter knows by
its control group in which zone a process listens. Modelled for TCP.
"""

from __future__ import annotations

import os

from sunlab.net import netlink, objects
from sunlab.spawn import run

FILE = f"{objects.STATE}/zones"
CONTRACTS = "/system/contract"
NFT = "/usr/sbin/nft"


def read() -> dict[str, str]:
    """Address -> its zone, of all that are not the global one's."""
    try:
        with open(FILE) as file:
            return dict(line.split() for line in file)
    except FileNotFoundError:
        return {}


def place(zone: str, *addresses: str) -> None:
    """From now on these addresses are the zone's; "" gives them back to the global one."""
    with objects.Exclusively():
        known = read()
        for address in addresses:
            known.pop(address, None)
            if zone:
                known[address] = zone
        _write(known)
        _filter()


def is_up(zone: str) -> bool:
    """Ready or running, so that it may be given an address."""
    return os.path.exists(f"/var/run/zones/{zone}") and os.path.isdir(group(zone))


def end(zone: str) -> None:
    """What a zone had goes with it (unconfigure_shared_network_interfaces); ipadm keeps the names."""
    mine = [address for address, owner in read().items() if owner == zone]
    present = objects.links() if mine else {}
    for one in objects.all_addresses(present) if mine else []:
        if one.address in mine:
            objects.put_down(one, present)
            if not one.name.endswith("/?"):
                one.state = objects.GONE
                objects.remember(one)
    place("", *mine)


def group(zone: str) -> str:
    return f"{CONTRACTS}/zone.{zone}"


def _write(known: dict[str, str]) -> None:
    with open(f"{FILE}.new", "w") as file:
        file.writelines(f"{address} {zone}\n" for address, zone in known.items())
    os.replace(f"{FILE}.new", FILE)


def enforce() -> None:
    """Have the packet filter be as the zones are. Raises OSError."""
    with objects.Exclusively():
        _filter()


def _filter() -> None:
    rules = table(read(), [name[5:] for name in os.listdir(CONTRACTS) if name.startswith("zone.")], depth())
    from sunlab import linux

    child = os.fork()
    if child == 0:
        status = 1
        try:
            linux.unshare(linux.CLONE_NEWNS)
            linux.mount("none", "/", flags=linux.MS_REC | linux.MS_PRIVATE)
            linux.mount("tmpfs", "/sys", "tmpfs")
            os.makedirs("/sys/fs/cgroup")  # where nft looks control groups up
            linux.mount(CONTRACTS, "/sys/fs/cgroup", flags=linux.MS_BIND)
            status, said = run([NFT, rules])
            os.write(2, said.encode())
        finally:
            os._exit(status)
    _, status = os.waitpid(child, 0)
    if status:
        raise OSError(5, "sunlab: the packet filter does not keep the zones apart")


def depth() -> int:
    """How far below the root the groups of /system/contract are."""
    with open("/proc/self/mountinfo") as file:
        place = next(line.split()[3] for line in file if line.split()[4] == CONTRACTS)
    return len([part for part in place.split("/") if part]) + 1


def table(known: dict[str, str], zones: list[str], level: int) -> str:
    """Of a connection that begins: one within a zone is accepted; then no listener and no address of a zone is left."""
    lines = [
        "meta l4proto != tcp accept",
        "tcp flags & (syn | ack) != syn accept",
        "ip daddr 127.0.0.0/8 accept",
        "ip6 daddr ::1 accept",
    ]
    for zone in zones:
        lines += [
            f"{kind(address)} daddr {address} {within(zone, level)} accept"
            for address, owner in known.items()
            if owner == zone
        ]
    lines += [f"{within(zone, level)} reject with tcp reset" for zone in zones]
    lines += [f"{kind(address)} daddr {address} reject with tcp reset" for address in known]
    chain = "; ".join(["type filter hook input priority 0", *lines])
    return f"table inet zones {{ }}; delete table inet zones; table inet zones {{ chain input {{ {chain}; }}; }}"


def kind(address: str) -> str:
    return "ip6" if netlink.packed(address)[0] == netlink.FAMILIES[1] else "ip"


def within(zone: str, level: int) -> str:
    return f'socket cgroupv2 level {level} "zone.{zone}"'
