"""Links, IP interfaces and addresses (ipadm(8), dladm(8), ifconfig(8), ipmpstat(8))."""

import itertools
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

from conformance import features
from conformance.rows import both, illumos, row, solaris
from conformance.target import Target

NUMBERS = itertools.count(1)
A = "192.0.2.10/24"


def ip_command(host: Target, verb: str) -> str:
    """Return the command that creates or deletes an IP interface on this release."""
    return f"ipadm {verb}-ip" if features.has_feature(host, features.CREATE_IP) else f"ipadm {verb}-if"


@contextmanager
def create_vnic(host: Target, options: str) -> Iterator[str]:
    name = f"conf{os.getpid() % 10000}x{next(NUMBERS)}"
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    host.do(f"dladm create-vnic {options} -l {over} {name}")
    yield name
    host.run(f"{ip_command(host, 'delete')} {name}")
    host.do(f"dladm delete-vnic {options} {name}")


@pytest.fixture
def link(host: Target) -> Iterator[str]:
    """A temporary VNIC without an IP interface."""
    with create_vnic(host, "-t") as name:
        yield name


@pytest.fixture
def persistent_link(host: Target) -> Iterator[str]:
    with create_vnic(host, "") as name:
        yield name


@pytest.fixture
def interface(host: Target, link: str) -> str:
    """A temporary VNIC with an IP interface."""
    host.do(f"{ip_command(host, 'create')} -t {link}")
    return link


def wait_for_dad(host: Target, name: str) -> None:
    """Wait until duplicate address detection has finished."""
    host.until(f'[ "`ipadm show-addr -p -o state {name}`" != tentative ]')


def field(host: Target, name: str, column: str) -> str:
    return host.do(f"ipadm show-addr -p -o {column} {name}").rstrip("\n")


# ---- formats


@both
@row("IPADM-P-01", "ipadm.c, -p requires -o")
@pytest.mark.parametrize(
    ("command", "message"),
    [("show-addr", "-p requires -o"), ("show-if", "output fields must be specified in parsable mode")],
)
def test_option_p_requires_o(host: Target, command: str, message: str) -> None:
    assert host.fails(f"ipadm {command} -p").rstrip() == f"ipadm: {message}"


@both
@row("IPADM-ADDR-01", "ipadm.c, show-addr")
def test_show_addr_has_four_columns_by_default(host: Target) -> None:
    lines = host.do("ipadm show-addr").splitlines()
    assert lines[0].split() == ["ADDROBJ", "TYPE", "STATE", "ADDR"]
    assert any(line.split()[:4] == ["lo0/v4", "static", "ok", "127.0.0.1/8"] for line in lines)


@both
@row("IPADM-ADDR-02", "libofmt, parsable output")
def test_parsable_fields_have_no_header_and_may_be_named_in_capitals(host: Target) -> None:
    assert host.do("ipadm show-addr -p -o ADDROBJ,State lo0/v4") == "lo0/v4:ok\n"


@both
@row("IPADM-ADDR-03", "libofmt, escapes")
def test_colons_are_escaped_unless_there_is_only_one_field(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T addrconf {interface}/v6")
    host.do(f"ipadm create-addr -t -T static -a 2001:db8::5/64 {interface}/six")
    wait_for_dad(host, f"{interface}/six")
    assert field(host, f"{interface}/six", "addrobj,addr") == f"{interface}/six:2001\\:db8\\:\\:5/64"
    assert field(host, f"{interface}/six", "addr") == "2001:db8::5/64"


@both
@row("IPADM-ADDR-04", "libofmt, unknown fields")
def test_an_unknown_field_is_an_error(host: Target) -> None:
    assert "no valid output fields" in host.fails("ipadm show-addr -p -o ghost")
    assert "ghost" in host.fails("ipadm show-addr -p -o addr,ghost")


@both
@row("IPADM-IF-01", "ipadm.c, show-if")
def test_show_if_has_its_columns(host: Target) -> None:
    header = host.do("ipadm show-if").splitlines()[0].split()
    assert header[0] == "IFNAME" and "STATE" in header
    assert host.do("ipadm show-if -p -o ifname,state lo0") == "lo0:ok\n"


@illumos
@row("IPADM-IF-02", "ipadm.c, show-if flags")
def test_current_flags_of_the_loopback_interface(host: Target) -> None:
    flags = host.do("ipadm show-if -p -o current lo0").strip()
    assert len(flags) == 12 and flags.endswith("46")


# ---- interfaces


@both
@row("IPADM-CREATE-IF-01", "ipadm(8), create-ip")
def test_interface_cannot_be_created_twice(host: Target, interface: str) -> None:
    assert "already exists" in host.fails(f"{ip_command(host, 'create')} -t {interface}")
    host.do(f"{ip_command(host, 'delete')} {interface}")
    host.fails(f"ipadm show-if {interface}")


@illumos
@row("IPADM-CREATE-IF-02", "ipadm(8), create-if")
def test_illumos_knows_the_old_name_create_if(host: Target, link: str) -> None:
    host.do(f"ipadm create-if -t {link}; ipadm delete-if {link}")


@solaris
@row("IPADM-CREATE-IF-03", "Solaris 11.4 ipadm(8)")
def test_solaris_knows_create_ip_only(host: Target, link: str) -> None:
    host.fails(f"ipadm create-if -t {link}", 2 if host.run(f"ipadm create-if -t {link}").status == 2 else 1)


@illumos
@row("IPADM-PLUMB-01", "libipadm, ipadm_create_addr")
def test_illumos_makes_the_interface_for_an_address(host: Target, link: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {link}/v4")
    assert host.do(f"ipadm show-if -p -o ifname {link}") == f"{link}\n"


@solaris
@row("IPADM-PLUMB-02", "Solaris 11.4 ipadm(8), create-addr")
def test_solaris_requires_the_interface_before_an_address(host: Target, link: str) -> None:
    host.fails(f"ipadm create-addr -t -T static -a {A} {link}/v4")


# ---- addresses


@both
@row("IPADM-CREATE-01", "ipadm(8), create-addr, show-addr")
def test_a_static_address_becomes_ok(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    wait_for_dad(host, f"{interface}/v4")
    assert field(host, f"{interface}/v4", "addrobj,type,state,addr") == f"{interface}/v4:static:ok:{A}"


@both
@row("IPADM-CREATE-02", "ipadm(8), local=")
def test_address_may_have_the_prefix_local(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a local={A} {interface}/v4")
    assert field(host, f"{interface}/v4", "addr") == A


@illumos
@row("IPADM-PREFIX-01", "ipadm_addr.c, i_ipadm_set_prefixlen")
def test_prefix_length_of_an_address_cannot_become_31(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    assert "Invalid argument" in host.fails(f"ipadm set-addrprop -t -p prefixlen=31 {interface}/v4")


@both
@row("IPADM-CREATE-03", "libipadm, IPADM_ADDROBJ_EXISTS")
def test_address_object_cannot_be_created_twice(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    assert (
        host.fails(f"ipadm create-addr -t -T static -a 192.0.2.11/24 {interface}/v4").rstrip()
        == "ipadm: Could not create address: Address object already exists"
    )


@both
@row("IPADM-CREATE-04", "ipadm.c, address types")
def test_an_unknown_type_of_address_is_refused(host: Target, interface: str) -> None:
    assert "Invalid address type" in host.run(f"ipadm create-addr -t -T ghost -a {A} {interface}/v4").err
    host.fails(f"ipadm show-addr {interface}/v4")


@solaris
@row("IPADM-CREATE-05", "Solaris 11.4 ipadm(8), create-addr")
def test_solaris_defaults_to_static_and_generates_the_object_name(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -a {A} {interface}")
    assert A in host.do(f"ipadm show-addr -p -o addr | grep 192.0.2 ; ipadm show-addr {interface}/")


@both
@row("IPADM-DELETE-01", "ipadm(8), delete-addr")
def test_a_deleted_address_is_gone_and_not_deleted_again(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    host.do(f"ipadm delete-addr {interface}/v4")
    assert "bject not found" in host.fails(f"ipadm delete-addr {interface}/v4")


@both
@row("IPADM-SHOW-01", "ipadm.c, show-addr of an unknown name")
def test_show_addr_rejects_an_unknown_address_object(host: Target, interface: str) -> None:
    result = host.run(f"ipadm show-addr {interface}/ghost")
    assert (result.status, result.err.rstrip()) == (1, "ipadm: Address object not found")
    assert result.out in ("", "\n")  # die() of illumos writes the newline to standard output


@both
@row("IPADM-DOWN-01", "ipadm(8), down-addr, up-addr")
def test_an_address_goes_down_and_up(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    wait_for_dad(host, f"{interface}/v4")
    host.do(f"ipadm down-addr -t {interface}/v4")
    assert field(host, f"{interface}/v4", "state") == "down"
    host.do(f"ipadm up-addr -t {interface}/v4")
    wait_for_dad(host, f"{interface}/v4")
    assert field(host, f"{interface}/v4", "state") == "ok"


@both
@row("IPADM-TEMPORARY-01", "ipadm(8), -t")
def test_a_temporary_address_is_not_persistent(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    assert "U" in field(host, f"{interface}/v4", "current") and "U" not in field(host, f"{interface}/v4", "persistent")
    host.fails(f"grep {interface} /etc/ipadm/ipadm.conf")


@both
@row("IPADM-DEPRECATED-01", "ipadm(8), deprecated; ip_if.c, ipif_select_source_v4")
def test_address_can_be_marked_deprecated(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -d -a {A} {interface}/v4")
    host.do(f"ipadm set-addrprop -t -p deprecated=on {interface}/v4 && ipadm up-addr -t {interface}/v4")
    assert host.do(f"ipadm show-addrprop -c -o current -p deprecated {interface}/v4") == "on\n"


@row("IPADM-TEMPORARY-02", "libipadm, IPADM_TEMPORARY_OBJ")
def test_a_temporary_address_takes_no_persistent_change(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    assert "Persistent operation on temporary object" in host.fails(f"ipadm down-addr {interface}/v4")


@illumos
@row("IPADM-TEMPORARY-03", "ipadm_if.c, i_ipadm_plumb_if; ipadm_addr.c, i_ipadm_validate_create_addr")
def test_a_temporary_link_takes_no_persistent_interface_or_address(host: Target, link: str) -> None:
    refusal = "Persistent operation on temporary object"
    assert refusal in host.fails(f"{ip_command(host, 'create')} {link}")
    host.do(f"{ip_command(host, 'create')} -t {link}")
    assert refusal in host.fails(f"ipadm create-addr -T static -a {A} {link}/v4")


@row("IPADM-DISABLE-01", "ipadm(8), disable-addr, enable-addr")
def test_a_persistent_address_is_disabled_and_enabled(host: Target, persistent_link: str) -> None:
    link = persistent_link
    host.do(f"{ip_command(host, 'create')} {link}; ipadm create-addr -T static -a {A} {link}/v4")
    wait_for_dad(host, f"{link}/v4")
    host.do(f"ipadm disable-addr -t {link}/v4")
    assert field(host, f"{link}/v4", "state") == "disabled"
    host.do(f"ipadm enable-addr -t {link}/v4")
    wait_for_dad(host, f"{link}/v4")
    assert field(host, f"{link}/v4", "state") == "ok"
    host.do(f"ipadm delete-addr {link}/v4; {ip_command(host, 'delete')} {link}")


@both
@row("IPADM-DAD-01", "libipadm, IPADM_DAD_FOUND")
def test_an_address_that_another_host_has_is_duplicate_and_no_error(host: Target, interface: str) -> None:
    mine = [a for a in host.do("ipadm show-addr -p -o addr").splitlines() if "." in a and not a.startswith("127.")]
    other = host.neighbour
    if other is None or not mine:
        pytest.skip("there is no second host whose address could be duplicated")
    host.do(f"ipadm create-addr -t -T static -a {other}/24 {interface}/dup")
    wait_for_dad(host, f"{interface}/dup")
    assert field(host, f"{interface}/dup", "state") == "duplicate"


@illumos
@row("IPADM-BARE-01", "ipadm(8), no subcommand")
def test_a_bare_ipadm_shows_addresses_on_illumos(host: Target) -> None:
    features.require(host, features.BARE_IPADM)
    assert host.do("ipadm").splitlines()[0].split() == ["ADDROBJ", "TYPE", "STATE", "ADDR"]


@solaris
@row("IPADM-BARE-02", "Solaris 11.4 ipadm(8), no subcommand")
def test_a_bare_ipadm_shows_interfaces_with_their_addresses_on_solaris(host: Target) -> None:
    lines = host.do("ipadm").splitlines()
    assert lines[0].split() == ["NAME", "CLASS/TYPE", "STATE", "UNDER", "ADDR"]
    assert any(line.split()[:3] == ["lo0/v4", "static", "ok"] for line in lines)


@both
@row("IPADM-V6-01", "ipadm_if.c, IFF_NOLINKLOCAL; ip_if.c, ip_sioctl_addr: ipif_id 0")
def test_ipv6_address_requires_a_link_local_address(host: Target, interface: str) -> None:
    six = f"ipadm create-addr -t -T static -a 2001:db8::6/64 {interface}/six"
    assert "assign requested address" in host.fails(six)
    host.do(f"ipadm create-addr -t -T addrconf -p stateless=no,stateful=no {interface}/v6; {six}")


# ---- profiles


@solaris
@row("NETADM-01", "netadm(8) of Solaris 11.4; its network guide, About ENM Configuration")
def test_there_are_no_network_configuration_profiles(host: Target) -> None:
    assert host.run("netadm list -p ncp").status != 0
    assert "DefaultFixed" not in host.run("netadm list").out
    host.fails("svcs -H svc:/network/physical:nwam")


# ---- groups


@illumos
@row("IPMP-02", "ipadm_addr.c, i_ipadm_validate_create_addr: i_ipadm_is_under_ipmp")
def test_illumos_refuses_an_address_on_an_ipmp_member(host: Target, interface: str) -> None:
    features.require(host, features.CREATE_IPMP)
    in_group(host, interface, lambda: host.fails(f"ipadm create-addr -t -T static -a {A} {interface}/v4"))


@solaris
@row("IPMP-03", "Solaris 11.4, Administering TCP/IP Networks, IPMP, and IP Tunnels: IPMP Addressing")
def test_solaris_creates_a_test_address_on_an_ipmp_member(host: Target, interface: str) -> None:
    def make() -> None:
        host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
        assert host.do(f"ipadm show-addrprop -c -o current -p deprecated {interface}/v4") == "on\n"

    in_group(host, interface, make)


def in_group(host: Target, interface: str, act: Callable[[], object]) -> None:
    group = f"confg{next(NUMBERS)}"
    host.do(f"ipadm create-ipmp -t -i {interface} {group}")
    try:
        act()
    finally:
        host.run(f"ipadm delete-addr {interface}/v4; ipadm remove-ipmp -t -i {interface} {group}")
        host.do(f"ipadm delete-ipmp {group}")


@both
@row("IPMP-01", "ipadm(8), create-ipmp; ipmpstat(8)")
def test_ipmp_group_is_created_populated_and_deleted(host: Target, interface: str) -> None:
    features.require(host, features.CREATE_IPMP)
    group = f"confg{next(NUMBERS)}"
    host.do(f"ipadm create-ipmp -t {group}" if host.platform == "illumos" else f"ipadm create-ipmp -t {group}")
    try:
        host.do(f"ipadm add-ipmp -t -i {interface} {group}")
        assert host.do("ipmpstat -g -P -o group,interfaces").splitlines() == [f"{group}:{interface}"]
        host.do(f"ipadm remove-ipmp -t -i {interface} {group}")
    finally:
        host.run(f"ipadm remove-ipmp -t -i {interface} {group}")
        host.do(f"ipadm delete-ipmp {group}")


@illumos
@row("IPADM-NAME-01", "ipadm_addr.c, i_ipadm_is_user_aobjname_valid")
def test_the_name_of_an_address_object_has_up_to_31_letters_and_digits(host: Target, interface: str) -> None:
    for name in ("a_b", "a-b", "1a", "a" * 32):
        host.fails(f"ipadm create-addr -t -T static -d -a {A} {interface}/{name}")
    host.do(f"ipadm create-addr -t -T static -d -a {A} {interface}/{'a' * 31}")


@both
@row("NETSTAT-01", "netstat.c, ire_report_item_v4")
def test_the_gateway_of_a_connected_network_is_the_own_address_in_it(host: Target, interface: str) -> None:
    for name, address in (("a", A), ("b", "198.51.100.10/24")):
        host.do(f"ipadm create-addr -t -T static -a {address} {interface}/{name}")
        wait_for_dad(host, f"{interface}/{name}")
    rows = [line.split() for line in host.do("netstat -rn").splitlines()]
    assert ["198.51.100.10", "U", interface] in [[*fields[1:3], *fields[5:]] for fields in rows]


@both
@row("NETSTAT-02", "netstat.c, ire_report_item_v6")
def test_the_routes_include_ipv6_without_an_option(host: Target) -> None:
    table = host.do("netstat -rn").partition("Routing Table: IPv6")[2]
    assert ["::1", "::1", "UH"] in [line.split()[:3] for line in table.splitlines()]
