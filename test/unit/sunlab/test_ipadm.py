"""The lab's ipadm: output columns, address parsing, ARP and neighbour discovery frames, and IPMP."""

import socket
import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sundog.solaris.parsable_output import split_fields
from sunlab.commands import ifconfig, route
from sunlab.net import command_line, ipmp_groups, neighbour_discovery
from sunlab.net.addresses import free_name, parse_address
from sunlab.net.command_line import NetCommandError, NetUsageError
from sunlab.net.netlink import IFF_RUNNING, IFF_UP, Link

OURS = b"\x02\0\0\0\0\1"
THEIRS = b"\x02\0\0\0\0\2"
FOUR = socket.inet_aton("10.0.0.9")
SIX = socket.inet_pton(socket.AF_INET6, "fd00::9")


@given(st.lists(st.text(st.sampled_from("a:\\/ 1"), max_size=6), min_size=2, max_size=5))
def test_product_parses_the_parsable_output(values: "list[str]") -> None:
    assert split_fields(command_line.format_parsable(values)) == values


def test_a_single_field_is_not_escaped() -> None:
    assert command_line.format_parsable(["fd00::9/64"]) == "fd00::9/64"


def test_options_are_read_as_getopt_does() -> None:
    assert command_line.parse_options(["-tT", "static", "-a10.0.0.1/24", "net0/a"], "Ta", "t") == (
        {"t": "", "T": "static", "a": "10.0.0.1/24"},
        ["net0/a"],
    )
    with pytest.raises(NetUsageError, match="requires a value"):
        command_line.parse_options(["-T"], "T", "")
    with pytest.raises(NetUsageError, match="unrecognized option '-x'"):
        command_line.parse_options(["-x"], "T", "")


@pytest.mark.parametrize(
    "text, address",
    [
        ("10.0.0.9/24", ("10.0.0.9", 24)),
        ("local=10.0.0.9/24", ("10.0.0.9", 24)),
        ("10.0.0.9", ("10.0.0.9", 32)),
        ("FD00:0:0::9/64", ("fd00::9", 64)),
        ("fd00::9", ("fd00::9", 128)),
    ],
)
def test_address_is_normalised_to_the_kernels_form(text: str, address: "tuple[str, int]") -> None:
    assert parse_address(text) == address


@pytest.mark.parametrize(
    "text", ["", "10.0.0", "10.0.0.1/33", "10.0.0.1/-1", "10.0.0.1/x", "fd00::9/129", "web", "remote=10.0.0.1/24"]
)
def test_invalid_address_is_rejected(text: str) -> None:
    with pytest.raises(NetCommandError):
        parse_address(text)


def test_gratuitous_arp_names_the_sender_twice_and_is_broadcast() -> None:
    frame = neighbour_discovery.arp_frame(
        OURS, neighbour_discovery.ARP_REPLY, FOUR, neighbour_discovery.BROADCAST, FOUR
    )
    assert frame[:6] == b"\xff" * 6
    assert frame[12:22] == bytes.fromhex("0806 0001 0800 0604 0002")
    assert (frame[22:28], frame[28:32], frame[38:42]) == (OURS, FOUR, FOUR)


def test_an_arp_answer_of_another_machine_is_a_claim_and_our_own_is_not() -> None:
    assert neighbour_discovery.is_conflicting_claim(
        neighbour_discovery.arp_frame(THEIRS, neighbour_discovery.ARP_REPLY, FOUR, OURS, FOUR), FOUR, OURS
    )
    assert not neighbour_discovery.is_conflicting_claim(
        neighbour_discovery.arp_frame(OURS, neighbour_discovery.ARP_REPLY, FOUR, OURS, FOUR), FOUR, OURS
    )
    other = socket.inet_aton("10.0.0.8")
    assert not neighbour_discovery.is_conflicting_claim(
        neighbour_discovery.arp_frame(THEIRS, neighbour_discovery.ARP_REPLY, other, OURS, FOUR), FOUR, OURS
    )


def message(mac: bytes, kind: int) -> bytes:
    option = b"\x02\x01" + mac
    return neighbour_discovery.neighbour_message(
        mac, kind, neighbour_discovery.OVERRIDE, SIX, neighbour_discovery.ALL_NODES, SIX, option
    )


def test_a_neighbour_advertisement_is_a_claim_and_a_solicitation_is_not() -> None:
    assert neighbour_discovery.is_conflicting_claim(message(THEIRS, neighbour_discovery.ADVERTISEMENT), SIX, OURS)
    assert not neighbour_discovery.is_conflicting_claim(message(THEIRS, neighbour_discovery.SOLICITATION), SIX, OURS)
    assert not neighbour_discovery.is_conflicting_claim(message(OURS, neighbour_discovery.ADVERTISEMENT), SIX, OURS)


@given(st.binary(min_size=16, max_size=16), st.binary(min_size=16, max_size=16), st.binary(min_size=16, max_size=16))
def test_checksum_is_valid_for_the_receiver(source: bytes, target: bytes, about: bytes) -> None:
    frame = neighbour_discovery.neighbour_message(OURS, neighbour_discovery.SOLICITATION, 0, source, target, about, b"")
    body = frame[54:]
    whole = source + target + struct.pack("!II", len(body), neighbour_discovery.ICMPV6) + body
    total = sum(struct.unpack(f"!{len(whole) // 2}H", whole))
    assert total % 0xFFFF == 0
    assert frame[:6] == b"\x33\x33" + target[12:]


def link(index: int, works: bool) -> Link:
    return Link(index, IFF_UP | (IFF_RUNNING if works else 0), {3: b"net%d\0" % index, 4: struct.pack("I", 1500)}, "")


def present(**works: bool) -> "dict[str, Link]":
    return {name: link(number, up) for number, (name, up) in enumerate(works.items())}


def test_a_standby_link_is_used_while_another_has_failed_and_only_then() -> None:
    group = ipmp_groups.IpmpGroup("ipmp0", ("net0", "net1", "net2"), ("net2",))
    assert ipmp_groups.active_members(group, present(net0=True, net1=True, net2=True)) == ("net0", "net1")
    assert ipmp_groups.active_members(group, present(net0=False, net1=True, net2=True)) == ("net1", "net2")


def test_addresses_leave_a_failed_link_and_stay_where_they_are_when_none_works() -> None:
    group = ipmp_groups.IpmpGroup("ipmp0", ("net0", "net1"))
    bound = {"10.0.0.8": "net0", "10.0.0.9": "net1"}
    assert ipmp_groups.choose_bindings(group, present(net0=False, net1=True), bound) == {
        "10.0.0.8": "net1",
        "10.0.0.9": "net1",
    }
    assert ipmp_groups.choose_bindings(group, present(net0=False, net1=False), bound) == bound


@given(st.lists(st.booleans(), min_size=1, max_size=4), st.lists(st.integers(0, 4), max_size=8))
def test_addresses_are_spread_evenly_over_working_links_and_stay_there(works: "list[bool]", at: "list[int]") -> None:
    here = present(**{f"net{number}": up for number, up in enumerate(works)})
    group = ipmp_groups.IpmpGroup("ipmp0", tuple(here))
    bound = {f"10.0.0.{number}": f"net{place}" if f"net{place}" in here else "" for number, place in enumerate(at)}
    wanted = ipmp_groups.choose_bindings(group, here, bound)
    assert ipmp_groups.choose_bindings(group, here, wanted) == wanted
    if any(works):
        load = [list(wanted.values()).count(name) for name in here if here[name].running]
        assert sum(load) == len(bound)
        assert max(load) - min(load) <= 1


def test_a_group_is_degraded_when_a_link_has_failed_and_failed_when_all_have() -> None:
    group = ipmp_groups.IpmpGroup("ipmp0", ("net0", "net1"))
    assert ipmp_groups.group_state(group, present(net0=True, net1=True)) == "ok"
    assert ipmp_groups.group_state(group, present(net0=False, net1=True)) == "degraded"
    assert ipmp_groups.group_state(group, present(net0=False, net1=False)) == "failed"


def test_generated_name_follows_the_names_in_use() -> None:
    assert free_name("net0", "10.0.0.1", set()) == "net0/v4"
    assert free_name("net0", "10.0.0.1", {"net0/v4", "net0/v4a"}) == "net0/v4b"
    assert free_name("net0", "fd00::1", {"net0/v4"}) == "net0/v6"


@given(st.integers(0, 32))
def test_a_netmask_is_read_in_dots_and_in_hexadecimal(prefix: int) -> None:
    number = (0xFFFFFFFF << (32 - prefix)) & 0xFFFFFFFF
    assert ifconfig.format_netmask(prefix) == f"{number:08x}"
    assert ifconfig.parse_netmask(f"{number:08x}") == prefix
    assert ifconfig.parse_netmask(socket.inet_ntoa(struct.pack("!I", number))) == prefix


@pytest.mark.parametrize("text", ["255.0.255.0", "ff00ff00", "web", "1ffffffff"])
def test_invalid_netmask_is_rejected(text: str) -> None:
    with pytest.raises(NetCommandError):
        ifconfig.parse_netmask(text)


@pytest.mark.parametrize(
    "text, found",
    [
        ("default", ("0.0.0.0", 0)),
        ("10.1.0.0/16", ("10.1.0.0", 16)),
        ("10.1.2.0", ("10.1.2.0", 24)),
        ("10.1.2.3", ("10.1.2.3", 32)),
    ],
)
def test_a_destination_is_a_net_or_a_host(text: str, found: "tuple[str, int]") -> None:
    assert route.parse_destination(text, False) == found


def test_an_unknown_field_is_refused_with_p_and_only_warned_of_without(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(NetCommandError, match="unknown output field `b'"):
        command_line.print_table({"A": 5}, "a", [], {"p": "", "o": "a,b"})
    command_line.print_table({"A": 5}, "a", [{"A": "x"}], {"o": "a,b"})
    shown = capsys.readouterr()
    assert (shown.out, shown.err) == ("A\nx\n", "warning: unknown output field `b'\n")
