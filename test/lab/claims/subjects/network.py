"""The types floating-ip, vnic and hostname."""

from lab.claims.cluster import DOMAIN, KEY_FILE, NAME_SERVER, NETWORKS
from lab.claims.subject import (
    FAIL,
    FAIL_AFTERWARDS,
    KILL_METHOD_AFTERWARDS,
    Change,
    Fault,
    Namesake,
    NotApplicable,
    Slot,
    Subject,
    Use,
)
from lab.claims.subjects import common

IPADM = "/usr/sbin/ipadm"
DLADM = "/usr/sbin/dladm"
#: The last byte of the host's addresses.
HOST_NUMBER = "$(uname -n | tr -d n)"
NEEDS_NOTHING = NotApplicable("it has no data, and needs no other resource")


def _add_interface(link: str, network: str) -> str:
    create = f"ipadm create-ip {link} && ipadm create-addr -T static -a {NETWORKS[network]}.{HOST_NUMBER}/24 {link}/v4"
    return f"ipadm show-if {link} || {{ {create}; }}"


def _rename_link(old: str, new: str) -> str:
    """The lab's dladm cannot rename a physical link, so Linux's command does."""
    return f"/sbin/ip link set {old} down && /sbin/ip link set {old} name {new} && /sbin/ip link set {new} up"


def describe_address(slot: Slot) -> Subject:
    address = f"{NETWORKS['clients']}.10"
    find_object = f"ipadm show-addr -p -o addrobj,addr | sed -n 's,:{address}/24$,,p'"
    return Subject(
        slot,
        {"type": "floating-ip", "address": f"{address}/24"},
        has_pool=False,
        find_traces=lambda host: host.find_address(address),
        listing=f"ipadm show-addr -p -o addr | grep -x {address}/24",
        use=Use(f"ping -c 1 -w 2 {address}", is_on_client=True),
        start_by_hand=f"ipadm create-addr -t -T static -a {address}/24 net2/byhand",
        stop_by_hand=f"ipadm delete-addr $({find_object})",
        failed_start=Fault(IPADM, f"create-addr*{address}/24*net2/sd*", FAIL_AFTERWARDS),
        killed_start=Fault(IPADM, f"create-addr*{address}/24*net2/sd*", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(IPADM, "delete-addr*net2/sd*", FAIL),
        start_without_data=NEEDS_NOTHING,
        lacks={"interface": Change("ipadm delete-ip net2", _add_interface("net2", "clients"))},
        # The text of this address begins with that of the resource's.
        namesake=Namesake(
            f"ipadm create-addr -t -T static -a {address}0/24 net2/other",
            "ipadm show-addr -p -o addr,state net2/other",
            "ipadm delete-addr net2/other",
        ),
        blockers=NotApplicable("no user of an address keeps the host from deleting it"),
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def describe_vnic(slot: Slot) -> Subject:
    vnic = "shop0"
    address = f"{NETWORKS['guests']}.77"
    return Subject(
        slot,
        {"type": "vnic", "vnic": vnic, "over": "net3", "mac": "2:8:20:1:2:3"},
        has_pool=False,
        find_traces=lambda host: [f"link {vnic}"] * host.has_link(vnic),
        use=Use(f"dladm show-vnic -p -o over,macaddress {vnic} | tr -d '\\\\' | grep -x net3:2:8:20:1:2:3"),
        start_by_hand=f"dladm create-vnic -t -l net3 -m 2:8:20:1:2:3 {vnic}",
        stop_by_hand=f"dladm delete-vnic {vnic}",
        failed_start=Fault(DLADM, f"create-vnic*{vnic}", FAIL_AFTERWARDS),
        killed_start=Fault(DLADM, f"create-vnic*{vnic}", KILL_METHOD_AFTERWARDS),
        failed_stop=Fault(DLADM, f"delete-vnic*{vnic}", FAIL),
        start_without_data=NEEDS_NOTHING,
        lacks={
            "link": Change(
                f"ipadm delete-ip net3 && {_rename_link('net3', 'spare3')}",
                f"dladm show-link net3 || {{ {_rename_link('spare3', 'net3')}; }}; {_add_interface('net3', 'guests')}",
            )
        },
        namesake=Namesake(
            f"dladm create-vnic -t -l net0 {vnic}",
            f"dladm show-vnic -p -o over,macaddress {vnic}",
            f"dladm delete-vnic {vnic}",
        ),
        blockers={
            "address": Change(
                f"ipadm create-ip -t {vnic} && ipadm create-addr -t -T static -a {address}/24 {vnic}/v4 && "
                f"echo {address}",
                f"! ipadm show-if {vnic} || ipadm delete-ip {vnic}",
            )
        },
        exemptions=common.NOT_FOUND_AT_BOOT,
    )


def describe_name(slot: Slot) -> Subject:
    name = f"shop.{DOMAIN}"
    own_address = f"10.0.0.{HOST_NUMBER}"
    look_up = f"dig -r +short @{NAME_SERVER} {name}"
    in_method = NotApplicable("its start sends one update and runs no program, and a failed update stays pending")

    def update(*changes: str) -> str:
        lines = "".join(f"update {change}\\n" for change in changes)
        return f'printf "server {NAME_SERVER}\\n{lines}send\\n" | nsupdate -k {KEY_FILE}'

    return Subject(
        slot,
        {"type": "hostname", "name": name, "server": NAME_SERVER, "key_file": KEY_FILE},
        has_pool=False,
        servers=("dns",),
        outlasts_stop=True,
        find_traces=lambda host: [],
        listing=f"{look_up} | grep -x {own_address}",
        use=Use(f'[ "$({look_up})" = $1 ]', is_on_client=True),
        start_by_hand=update(f"delete {name} A", f"add {name} 30 A {own_address}"),
        stop_by_hand=update(f"delete {name} A"),
        failed_start=in_method,
        killed_start=in_method,
        failed_stop=NotApplicable("its stop changes nothing on the name server"),
        start_without_data=NEEDS_NOTHING,
        lacks={"key": common.lack_files(KEY_FILE)},
        namesake=Namesake(update(f"add {name} 30 TXT other"), f"{look_up} TXT", update(f"delete {name} TXT")),
        blockers=NotApplicable("its stop changes nothing on the name server"),
        exemptions={
            **common.NOT_FOUND_AT_BOOT,
            "stray_is_reported_and_not_doubled": NotApplicable("the record is on no host, and each start replaces it"),
            "copy_on_silent_host_is_not_doubled": NotApplicable("the record is on no host, so none has to be asked"),
        },
    )
