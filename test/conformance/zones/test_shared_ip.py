"""Addresses of zones that share the host's IP stack (ipadm(8), zones(7); vplat.c, ip_if.c and libipadm of illumos)."""

import itertools
from collections.abc import Iterator

import pytest

from conformance.rows import both, row
from conformance.target import Target
from conformance.test_network import A, interface, link, wait_for_dad
from conformance.zone import Zone

__all__ = ["interface", "link"]  # fixtures

PORTS = itertools.count(4701)
LISTEN = (
    "/usr/bin/python3 -c 'import socket as s; x = s.socket(); x.setsockopt(s.SOL_SOCKET, s.SO_REUSEADDR, 1); "
    'x.bind(("", {0})); x.listen(9); print(flush=True); x.settimeout(60); [x.accept() for _ in range(99)]\' '
    "< /dev/null > /tmp/heard{0} 2>&1 &"
)
ASK = "/usr/bin/python3 -c 'import socket; socket.create_connection((\"{}\", {}), 5)'"


@pytest.fixture
def shared(host: Target, zone: Zone) -> Iterator[Zone]:
    """The zone with ip-type=shared, which is not the default on every platform."""
    before = host.do(f"zonecfg -z {zone.name} info ip-type").partition(":")[2].strip()
    host.do(f"zonecfg -z {zone.name} set ip-type=shared")
    yield zone
    zone.rest()
    host.do(f"zonecfg -z {zone.name} set ip-type={before}")


@pytest.fixture
def address(host: Target, interface: str) -> Iterator[str]:
    """The name of the address object of a second, unused address on the interface."""
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/first")
    host.do(f"ipadm create-addr -t -T static -a 192.0.2.241/24 {interface}/conf")
    wait_for_dad(host, f"{interface}/conf")
    yield f"{interface}/conf"
    host.run(f"ipadm delete-addr {interface}/conf")


def plain(host: Target, name: str) -> str:
    return host.do(f"ipadm show-addr -p -o addr {name}").partition("/")[0]


@both
@row("SHARED-IP-01", "ip.c, the comment on ipif_zoneid; ipclassifier.c, IPCL_ZONE_MATCH; zones(7)")
def test_server_in_a_zone_is_reachable_only_at_the_zones_addresses(host: Target, shared: Zone, address: str) -> None:
    shared.adm("boot")
    port = next(PORTS)
    asked = plain(host, address)
    host.do(f'zlogin {shared.name} "' + LISTEN.format(port).replace('"', '\\"') + '"')
    host.until(f"zlogin {shared.name} test -s /tmp/heard{port}")
    host.do(f"ping {asked}")
    host.fails(ASK.format(asked, port))
    host.do(f"ipadm set-addrprop -t -p zone={shared.name} {address}")
    assert host.do(f"ipadm show-addrprop -c -o current -p zone {address}") == f"{shared.name}\n"
    host.until(ASK.format(asked, port))


@both
@row("SHARED-IP-02", "vplat.c, unconfigure_shared_network_interfaces; ipmgmt_persist.c, ipmgmt_aobjmap_op")
def test_address_is_removed_with_its_zone_but_its_name_remains(host: Target, shared: Zone, address: str) -> None:
    shared.adm("boot")
    asked = plain(host, address)
    host.do(f"ipadm set-addrprop -t -p zone={shared.name} {address}")
    shared.adm("halt")
    assert asked not in host.do("ipadm show-addr -p -o addr")
    assert "already exists" in host.fails(f"ipadm create-addr -t -T static -a {asked}/24 {address}")
    host.do(f"ipadm delete-addr {address}")
    host.do(f"ipadm create-addr -t -T static -a {asked}/24 {address}")


@both
@row("SHARED-IP-03", "ipadm_addr.c, i_ipadm_set_zone; ip_if.c, ip_sioctl_slifzone")
def test_address_is_assigned_only_to_a_zone_that_is_up_and_never_an_interfaces_first(
    host: Target, shared: Zone, interface: str, address: str
) -> None:
    assert "Invalid argument" in host.fails(f"ipadm set-addrprop -t -p zone={shared.name} {address}")
    shared.adm("boot")
    assert "not supported" in host.fails(f"ipadm set-addrprop -t -p zone={shared.name} {interface}/first")
