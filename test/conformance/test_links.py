"""Data links, logical interfaces, routing messages and neighbours (dladm(8), ifconfig(8), route(8), arp(8))."""

import re

import pytest

from conformance.rows import both, illumos, row, solaris
from conformance.target import Target
from conformance.test_network import NUMBERS, A, interface, ip_command, link, wait_for_dad

__all__ = ["interface", "link"]  # fixtures


# ---- links


@illumos
@row("DLADM-LINK-01", "dladm.c, show-link")
def test_show_link_has_a_bridge_column_on_illumos(host: Target) -> None:
    assert host.do("dladm show-link").splitlines()[0].split() == ["LINK", "CLASS", "MTU", "STATE", "BRIDGE", "OVER"]


@solaris
@row("DLADM-LINK-02", "Solaris 11.4 dladm(8), show-link")
def test_show_link_has_no_bridge_column_on_solaris(host: Target) -> None:
    assert host.do("dladm show-link").splitlines()[0].split() == ["LINK", "CLASS", "MTU", "STATE", "OVER"]


@both
@row("DLADM-LINK-03", "dladm(8), show-link -p")
def test_show_link_prints_link_state_and_class_in_parsable_form(host: Target, link: str) -> None:
    assert host.do(f"dladm show-link -p -o link,state {link}") == f"{link}:up\n"
    assert host.do(f"dladm show-link -p -o class {link}") == "vnic\n"


@both
@row("DLADM-PHYS-01", "dladm.c, show-phys")
def test_show_phys_has_its_columns(host: Target) -> None:
    assert host.do("dladm show-phys").splitlines()[0].split() == ["LINK", "MEDIA", "STATE", "SPEED", "DUPLEX", "DEVICE"]


@both
@row("DLADM-P-01", "dladm.c, -p requires -o")
def test_dladm_option_p_requires_o(host: Target) -> None:
    assert "-p requires -o" in host.fails("dladm show-link -p")


@row("DLADM-VNIC-01", "dladm(8), create-vnic -m")
def test_a_vnic_may_be_given_its_mac_address(host: Target) -> None:
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    name = f"confm{next(NUMBERS)}"
    host.do(f"dladm create-vnic -t -l {over} -m 2:8:20:11:22:33 {name}")
    try:
        assert host.do(f"dladm show-vnic -p -o macaddress {name}").strip().replace("\\", "") == "2:8:20:11:22:33"
        assert "already" in host.fails(f"dladm create-vnic -t -l {over} {name}")
    finally:
        host.do(f"dladm delete-vnic -t {name}")


@both
@row("DLADM-VNIC-03", "libdladm.c, dladm_valid_linkname")
def test_the_number_of_a_link_has_no_leading_zero(host: Target) -> None:
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    for name in ("confv01", "confv00", "confv", "0confv1", "conf-v1"):
        assert "invalid link name" in host.fails(f"dladm create-vnic -t -l {over} {name}")
    host.do(f"dladm create-vnic -t -l {over} conf01v10 && dladm delete-vnic -t conf01v10")


@illumos
@row("DLADM-VNIC-04", "libdlvnic.c, dladm_vnic_create; mac_client.c, i_mac_unicast_add")
def test_no_vnic_is_made_over_a_vnic_or_with_a_mac_address_in_use(host: Target, link: str) -> None:
    assert "invalid argument" in host.fails(f"dladm create-vnic -t -l {link} confv1")
    over, mac = (host.do(f"dladm show-vnic -p -o {field} {link}").strip() for field in ("over", "macaddress"))
    assert "MAC address is already in use" in host.fails(f"dladm create-vnic -t -l {over} -m {mac} confv1")


@illumos
@row("DLADM-VNIC-05", "libdlvnic.c, dladm_vnic_create: DLADM_STATUS_PERSIST_ON_TEMP")
def test_no_persistent_vnic_is_made_over_a_temporary_link(host: Target) -> None:
    host.do("dladm create-etherstub -t confs1")
    try:
        assert "on top of temporary object" in host.fails("dladm create-vnic -l confs1 confv1")
    finally:
        host.do("dladm delete-etherstub -t confs1")


@row("DLADM-VNIC-02", "dladm.c, delete-vnic")
def test_a_vnic_in_use_is_not_deleted(host: Target, interface: str) -> None:
    host.fails(f"dladm delete-vnic -t {interface}")
    assert host.do(f"dladm show-link -p -o link {interface}") == f"{interface}\n"


@both
@row("DLADM-ETHERSTUB-01", "dladm(8), create-etherstub; dladm.c")
def test_etherstub_is_created_listed_and_not_deleted_while_it_has_vnics(host: Target) -> None:
    stub, one, other = (f"confe{number}" for number in (next(NUMBERS), next(NUMBERS), next(NUMBERS)))
    host.do(f"dladm create-etherstub -t {stub}")
    try:
        assert "object already exists" in host.fails(f"dladm create-etherstub -t {stub}")
        assert host.do(f"dladm show-link -p -o class {stub}") == "etherstub\n"
        assert stub in host.do("dladm show-etherstub").split()
        assert stub not in host.do("dladm show-phys -p -o link; ipadm show-if -p -o ifname").split()
        host.do(f"dladm create-vnic -t -l {stub} {one}; dladm create-vnic -t -l {stub} {other}")
        host.fails(f"dladm delete-etherstub -t {stub}")
    finally:
        host.do(f"dladm delete-vnic -t {one}; dladm delete-vnic -t {other}; dladm delete-etherstub -t {stub}")
    host.fails(f"dladm show-link {stub}")


@illumos
@row("DLADM-VNIC-06", "dladm.c, do_create_vnic and print_vnic")
def test_a_vnic_shows_its_vlan_its_mtu_and_the_type_of_its_mac_address(host: Target) -> None:
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    assert "invalid VLAN identifier" in host.fails(f"dladm create-vnic -t -l {over} -v 4095 confv1")
    host.fails(f"dladm create-vnic -t -l {over} -p mtu=65000 confv1")
    host.do(f"dladm create-vnic -t -l {over} -v 12 -m 2:8:20:1:2:3 -p mtu=1400 confv1")
    host.do(f"dladm create-vnic -t -l {over} confv2")
    try:
        rows = host.do("dladm show-vnic -p -o link,over,vid,macaddrtype").splitlines()
        assert {f"confv1:{over}:12:fixed", f"confv2:{over}:0:random"} <= set(rows)
        assert host.do("dladm show-link -p -o class,mtu,over confv1") == f"vnic:1400:{over}\n"
    finally:
        host.do("dladm delete-vnic -t confv1; dladm delete-vnic -t confv2")


@illumos
@row("DLADM-VLAN-01", "dladm.c, do_create_vlan and print_vlan; libdlvnic.c, dladm_vnic_create")
def test_a_vlan_link_is_no_vnic_and_carries_none(host: Target) -> None:
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    host.do(f"dladm create-vlan -t -l {over} -v 12 confl1")
    try:
        assert host.do("dladm show-vlan -p -o link,vid,over confl1") == f"confl1:12:{over}\n"
        assert host.do("dladm show-link -p -o class,over confl1") == f"vlan:{over}\n"
        assert "confl1" not in host.do("dladm show-vnic -p -o link; dladm show-phys -p -o link").split()
        assert "invalid argument" in host.fails("dladm create-vnic -t -l confl1 confv1")
    finally:
        host.do("dladm delete-vlan -t confl1")


@illumos
@row("DLADM-AGGR-01", "dladm.c, do_create_aggr and print_link_topology; libdlaggr.c, dladm_aggr_create")
def test_an_aggregation_lists_its_ports_and_takes_them_for_itself(host: Target) -> None:
    host.do("dladm create-simnet -t confp1; dladm create-simnet -t confp2")
    try:
        host.do("dladm create-aggr -t -L active -P L3 -l confp1 -l confp2 confa1")
        assert host.do("dladm show-link -p -o class,over confa1") == "aggr:confp1,confp2\n"
        assert host.do("dladm show-aggr -p -o link,policy,lacpactivity confa1") == "confa1:L3:active\n"
        host.fails("dladm create-vnic -t -l confp1 confv1")
        host.do("dladm create-vnic -t -l confa1 confv1")
        assert host.do("dladm show-vnic -p -o over confv1") == "confa1\n"
        assert "busy" in host.fails("dladm delete-aggr -t confa1")
    finally:
        host.run("dladm delete-vnic -t confv1; dladm delete-aggr -t confa1")
        host.do("dladm delete-simnet -t confp1; dladm delete-simnet -t confp2")


@illumos
@row("DLADM-PROP-01", "dladm.c, print_linkprop")
def test_a_temporary_link_property_is_not_among_the_persistent_ones(host: Target) -> None:
    over = host.do("dladm show-phys -p -o link | head -1").strip()
    host.do(f"dladm create-vnic -l {over} -p protection=mac-nospoof confv1")
    try:
        host.do("dladm set-linkprop -t -p allowed-ips=192.0.2.9/32 confv1")
        show = "dladm show-linkprop -c -o property,value -p protection,allowed-ips"
        assert host.do(f"{show} confv1") == "protection:mac-nospoof\nallowed-ips:192.0.2.9/32\n"
        assert host.do(f"{show} -P confv1") == "protection:mac-nospoof\nallowed-ips:?\n"
    finally:
        host.do("dladm delete-vnic confv1")


# ---- ifconfig


@both
@row("IFCONFIG-01", "ifconfig(8), addif, removeif")
def test_addif_makes_a_logical_interface(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    assert "Created new logical interface" in host.do(f"ifconfig {interface} addif 192.0.2.20/24 up")
    host.until(f"ifconfig {interface}:1 | grep 192.0.2.20")
    assert "192.0.2.20" in host.do("ipadm show-addr -p -o addr")
    host.do(f"ifconfig {interface} removeif 192.0.2.20")
    host.fails(f"ifconfig {interface}:1")


@row("IFCONFIG-02", "ifconfig(8), a name that is none")
def test_ifconfig_rejects_an_unknown_interface(host: Target) -> None:
    output = host.run("ifconfig ghost0")
    assert output.status == 1
    assert re.match(r"ifconfig: (status: SIOCGLIFFLAGS: )?ghost0: no such interface", output.err + output.out)


# ---- route monitor


def capture_route_monitor(host: Target, path: str, *changes: str) -> str:
    """Return the output of `route -n monitor` during the changes. Each change must be reported before the next."""
    host.do(f"sh -c 'exec route -n monitor > {path} 2>&1 &'; sleep 1")
    try:
        for change in changes:
            size = host.do(f"wc -c < {path}").strip()
            host.do(change)
            host.until(f"[ `wc -c < {path}` -gt {size} ]")
    finally:
        host.run("kill `ps -eo pid,args | awk '/route -n monito[r]/ { print $1 }'`")
    return host.do(f"cat {path}")


@both
@row("ROUTE-MONITOR-01", "route.c, rtmonitor, print_rtmsg; ip_rts.c, ip_rts_newaddrmsg")
def test_route_monitor_reports_an_added_and_a_deleted_address(host: Target, interface: str) -> None:
    output = capture_route_monitor(
        host,
        f"/var/tmp/conf-{interface}",
        f"ipadm create-addr -t -T static -a {A} {interface}/v4 && "
        f"while ipadm show-addr {interface}/v4 | grep tentative; do sleep 0.1; done",
        f"ipadm delete-addr {interface}/v4",
    )
    kinds = re.findall(r"^(RTM_\w+): address being brought (\w+) on iface: len \d+, metric \d+, flags:", output, re.M)
    # The kernel sets the address and takes the logical interface down before it brings it up.
    assert output.index("RTM_CHGADDR") < output.index("RTM_NEWADDR")
    assert kinds[0] == kinds[-1] == ("RTM_DELADDR", "down") and ("RTM_NEWADDR", "up") in kinds
    # A 64-bit route(8) misreads the addresses that follow the link's, so take the address from its route.
    assert "<DST,NETMASK>\n 192.0.2.10 255.255.255.0\n" in output
    assert re.search(
        r"^RTM_DELADDR: .*\nsockaddrs: <NETMASK,IFP,IFA,BRD>\n"
        rf" 255\.255\.255\.0 {interface}:[0-9a-f.]+ ",
        output,
        re.M,
    )


@row("ROUTE-MONITOR-02", "route.c, RTM_IFINFO; ip_rts.c, ip_rts_ifmsg")
def test_route_monitor_reports_an_interface_that_comes_up(host: Target, link: str) -> None:
    output = capture_route_monitor(
        host,
        f"/var/tmp/conf-{link}",
        f"{ip_command(host, 'create')} -t {link}; ipadm create-addr -t -T static -a {A} {link}/v4",
    )
    assert re.search(
        rf"^RTM_IFINFO: iface status change: len \d+, if# \d+, flags:<UP,.*\nsockaddrs: <IFP>\n {link}", output, re.M
    )


# ---- arp


@both
@row("ARP-01", "arp(8); RFC 5227, 2.3: announcing an address")
def test_arp_shows_the_new_owner_of_an_address(host: Target, interface: str) -> None:
    other = host.second()
    if other is None:
        pytest.skip("there is no second host here")
    over = other.do("dladm show-phys -p -o link | head -1").strip()
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    wait_for_dad(host, f"{interface}/v4")
    assert host.run("arp 192.0.2.99") == (1, "192.0.2.99 (192.0.2.99) -- no entry\n", "")
    for mac in ("2:8:20:11:22:31", "2:8:20:11:22:32"):
        taker = f"confa{next(NUMBERS)}"
        other.do(
            f"dladm create-vnic -t -l {over} -m {mac} {taker}; {ip_command(host, 'create')} -t {taker}; "
            f"ipadm create-addr -t -T static -a 192.0.2.99/24 {taker}/v4"
        )
        wait_for_dad(other, f"{taker}/v4")
        try:
            host.until("ping 192.0.2.99 1")
            host.until(f"arp 192.0.2.99 | grep -w 'at {mac}'")
        finally:
            other.do(f"{ip_command(host, 'delete')} {taker}; dladm delete-vnic -t {taker}")


@both
@row("ARP-02", "arp.c, get: permanent, published")
def test_arp_names_this_host_for_its_own_address(host: Target, interface: str) -> None:
    host.do(f"ipadm create-addr -t -T static -a {A} {interface}/v4")
    wait_for_dad(host, f"{interface}/v4")
    mac = host.do(f"dladm show-vnic -p -o macaddress {interface}").strip().replace("\\", "")
    assert host.do("arp 192.0.2.10").startswith(f"192.0.2.10 (192.0.2.10) at {mac} pub permanent")
