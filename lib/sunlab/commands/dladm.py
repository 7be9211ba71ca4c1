"""dladm(8): shows the datalinks of a lab node, and manages VNICs and etherstubs."""

from __future__ import annotations

import sys

from sunlab import platform
from sunlab.net import address_objects, exclusive_links, interfaces, netlink, persistent, vnic
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options, print_table

LINK_COLUMNS = {"LINK": 11, "CLASS": 9, "MTU": 7, "STATE": 9, "BRIDGE": 11, "OVER": 11}
PHYS_COLUMNS = {"LINK": 13, "MEDIA": 21, "STATE": 11, "SPEED": 7, "DUPLEX": 10, "DEVICE": 13}
CLASSES = {vnic.KIND: "vnic", vnic.STUB: "etherstub"}
VNIC_COLUMNS = {"LINK": 13, "OVER": 13, "SPEED": 7, "MACADDRESS": 18, "MACADDRTYPE": 20, "VID": 5}


def data_links(names: list[str]) -> dict[str, netlink.Link]:
    """Return the named datalinks, or all of them if `names` is empty. Raise `NetCommandError` for an unknown name.

    Links that are assigned to zones are included. The loopback interface is not a datalink.
    """
    before = exclusive_links.read_assignments()  # Read before and after: a link may move to or from a zone in between.
    links = {name: link for name, link in address_objects.links().items() if name != "lo0"}
    for name, (_, link) in {**before, **exclusive_links.read_assignments()}.items():
        links.setdefault(name, link)
    for name in names:
        if name not in links:
            raise NetCommandError(f"invalid link '{name}': link does not exist")
    return {name: link for name, link in links.items() if not names or name in names}


def link_state(link: netlink.Link, under: netlink.Link | None = None) -> str:
    """Return the STATE column of a link.

    The state of a link that is not open is unknown. A VNIC that is not open, or is in a zone, has the state of the
    underlying link.
    """
    if under is not None and (not link.up or link.name in exclusive_links.read_assignments()):
        return link_state(under)
    if link.running:
        return "up"
    return "down" if link.up else "unknown"


def require_at_most_one(names: list[str], verb: str) -> list[str]:
    """Return `names`. Raise `NetUsageError` if there is more than one."""
    if len(names) > 1:
        raise NetUsageError(f"{verb} [-p] [-o <field>,...] [<link>]")
    return names


def show_link(args: list[str]) -> None:
    opts, names = parse_options(args, "o", "pP")
    if "P" in opts:
        raise NetCommandError("sunlab: show-link -P: not modelled in this lab")
    by_index = {link.index: name for name, link in data_links([]).items()}
    links = data_links([])
    under = {
        name: links[by_index[link.over]]
        for name, link in links.items()
        if link.kind == vnic.KIND and link.over in by_index
    }
    rows = [
        {
            "LINK": name,
            "CLASS": CLASSES.get(link.kind, "phys"),
            "MTU": str(link.mtu),
            "STATE": link_state(link, under.get(name)),
            "BRIDGE": "",
            "OVER": by_index.get(link.over, "") if link.kind == vnic.KIND else "",
        }
        for name, link in data_links(require_at_most_one(names, "show-link")).items()
    ]
    in_zones = exclusive_links.read_assignments() if platform.here().zone_links and not names else {}
    rows += [{**row, "LINK": f"{in_zones[row['LINK']][0]}/{row['LINK']}"} for row in rows if row["LINK"] in in_zones]
    print_table(LINK_COLUMNS, platform.here().link_columns, rows, opts)


def show_phys(args: list[str]) -> None:
    opts, names = parse_options(args, "o", "p")
    links = data_links(require_at_most_one(names, "show-phys"))
    if names and links[names[0]].kind in CLASSES:
        raise NetCommandError(f"invalid link name '{names[0]}': not a physical link")
    rows = [
        {
            "LINK": name,
            "MEDIA": "Ethernet",
            "STATE": link_state(link),
            "SPEED": "10000" if link.running else "0",
            "DUPLEX": "full" if link.running else "unknown",
            "DEVICE": name,
        }
        for name, link in links.items()
        if link.kind not in CLASSES
    ]
    print_table(PHYS_COLUMNS, ",".join(PHYS_COLUMNS), rows, opts)


def format_mac(raw: bytes) -> str:
    """Format a MAC address as Solaris does, without leading zeros."""
    return ":".join(f"{byte:x}" for byte in raw)


def show_vnic(args: list[str]) -> None:
    opts, names = parse_options(args, "ol", "p")
    links = data_links(require_at_most_one(names, "show-vnic"))
    if names and links[names[0]].kind != vnic.KIND:
        raise NetCommandError(f"invalid vnic name '{names[0]}': object not found")
    by_index = {link.index: name for name, link in data_links([]).items()}
    rows = [
        {
            "LINK": name,
            "OVER": by_index.get(link.over, "?"),
            "SPEED": "10000" if link.running else "0",
            "MACADDRESS": format_mac(link.mac),
            "MACADDRTYPE": "random",
            "VID": "0",
        }
        for name, link in links.items()
        if link.kind == vnic.KIND and opts.get("l", by_index.get(link.over)) == by_index.get(link.over)
    ]
    print_table(VNIC_COLUMNS, ",".join(VNIC_COLUMNS), rows, opts)


def parse_mac_option(text: str) -> bytes:
    """Parse the value of -m. Return b"" if a random address is wanted. Raise `NetCommandError` for an invalid value."""
    if text in ("", "random"):
        return b""
    if text in ("auto", "factory", "vrrp"):
        raise NetCommandError(f"sunlab: create-vnic -m {text}: not modelled in this lab")
    parts = text.split(":")
    try:
        raw = bytes(int(part, 16) for part in parts)
    except ValueError:
        raw = b""
    if len(raw) != 6 or raw[0] & 1:
        raise NetCommandError("invalid MAC address")
    return raw


def vnic_refusal_reason(lower: netlink.Link, address: bytes, temporary: bool) -> str:
    """Return the reason why a VNIC cannot be created over the link, or "" (dladm_vnic_create, i_mac_unicast_add)."""
    if lower.kind == vnic.STUB and not temporary:  # the lab's etherstubs are all temporary
        return "can't create persistent object on top of temporary object"
    if lower.kind == vnic.KIND:
        return "invalid argument"
    if address == lower.mac:
        return "MAC address reserved for use by underlying data-link"
    others = [link for link in data_links([]).values() if link.kind == vnic.KIND and link.over == lower.index]
    return "MAC address is already in use" if any(link.mac == address for link in others) else ""


def create_vnic(args: list[str]) -> None:
    opts, names = parse_options(args, "lmvpR", "tf")
    if len(names) != 1 or "l" not in opts:
        raise NetUsageError("create-vnic [-t] -l <link> [-m <value>] <vnic-link>")
    for letter in "vpR":
        if letter in opts:
            raise NetCommandError(f"sunlab: create-vnic -{letter}: not modelled in this lab")
    check_link_name(names[0])
    over = opts["l"]
    data_links([over])
    if names[0] in data_links([]):
        raise NetCommandError(f"vnic creation over {over} failed: object already exists")
    if over in exclusive_links.read_assignments():
        raise NetCommandError("sunlab: create-vnic over a link that is lent to a zone: not modelled in this lab")
    requested_mac = parse_mac_option(opts.get("m", ""))
    reason = vnic_refusal_reason(data_links([])[over], requested_mac, "t" in opts)
    if reason:
        raise NetCommandError(f"vnic creation over {over} failed: {reason}")
    vnic_mac = vnic.create(names[0], over, mac=requested_mac)
    if "t" not in opts:
        persistent.put("vnic", names[0], over, vnic_mac.hex(":"))


def is_busy(name: str) -> bool:
    """Return whether the link is assigned to a zone or has an IP interface."""
    return name in exclusive_links.read_assignments() or name in interfaces.plumbed_links(address_objects.links())


def check_link_name(name: str) -> None:
    """Raise `NetCommandError` unless the name is a valid link name.

    A name must end with a number without leading zeros (dladm_valid_linkname). Linux limits it to 15 characters.
    """
    number = name[len(name.rstrip("0123456789")) :]
    is_well_formed = name.isascii() and name.replace("_", "a").isalnum() and name[0].isalpha()
    if not is_well_formed or not number or number != str(int(number)) or len(name) > 15:
        raise NetCommandError(f"invalid link name '{name}'")


def delete_vnic(args: list[str]) -> None:
    opts, names = parse_options(args, "", "t")
    if len(names) != 1:
        raise NetUsageError("delete-vnic [-t] <vnic-link>")
    link = data_links(names)[names[0]]
    if link.kind != vnic.KIND:
        raise NetCommandError(f"invalid vnic name '{names[0]}': object not found")
    if is_busy(names[0]):
        raise NetCommandError("vnic deletion failed: link busy")
    netlink.delete_link(link.index)
    if "t" not in opts:
        persistent.drop("vnic", names[0])


def show_etherstub(args: list[str]) -> None:
    _, names = parse_options(args, "", "")
    links = data_links(require_at_most_one(names, "show-etherstub"))
    stubs = [name for name, link in links.items() if link.kind == vnic.STUB]
    if names and not stubs:
        raise NetCommandError(f"invalid etherstub name '{names[0]}': object not found")
    sys.stdout.write("".join(f"{row}\n" for row in ["LINK", *stubs]) if stubs else "")


def create_etherstub(args: list[str]) -> None:
    opts, names = parse_options(args, "", "t")
    if len(names) != 1:
        raise NetUsageError("create-etherstub [-t] <link>")
    if "t" not in opts:
        raise NetCommandError("sunlab: create-etherstub without -t: not modelled in this lab")
    check_link_name(names[0])
    if names[0] in data_links([]):
        raise NetCommandError("etherstub creation failed: object already exists")
    netlink.add_bridge(names[0])


def delete_etherstub(args: list[str]) -> None:
    _, names = parse_options(args, "", "t")
    if len(names) != 1:
        raise NetUsageError("delete-etherstub [-t] <link>")
    link = address_objects.links().get(names[0])
    if link is None or link.kind != vnic.STUB:
        raise NetCommandError(f"invalid etherstub name '{names[0]}': object not found")
    if any(other.kind == vnic.KIND and other.over == link.index for other in data_links([]).values()):
        raise NetCommandError("etherstub deletion failed: link busy")
    netlink.delete_link(link.index)


def rename_link(args: list[str]) -> None:
    """Rename a VNIC. Physical links cannot be renamed, because the lab names them at every boot."""
    _, names = parse_options(args, "", "")
    if len(names) != 2:
        raise NetUsageError("rename-link <oldlink> <newlink>")
    link = data_links(names[:1])[names[0]]
    check_link_name(names[1])
    if link.kind != vnic.KIND:
        raise NetCommandError("sunlab: rename-link of a physical link: not modelled in this lab")
    if names[1] in data_links([]):
        raise NetCommandError("rename operation failed: object already exists")
    if is_busy(names[0]):
        raise NetCommandError("rename operation failed: link busy")
    netlink.rename(link.index, names[1])
    stored = persistent.entries_of_kind("vnic").get(names[0])
    if stored:
        persistent.drop("vnic", names[0])
        persistent.put("vnic", names[1], *stored)


SUBCOMMANDS = {
    "show-link": show_link,
    "show-phys": show_phys,
    "show-vnic": show_vnic,
    "create-vnic": create_vnic,
    "delete-vnic": delete_vnic,
    "rename-link": rename_link,
    "show-etherstub": show_etherstub,
    "create-etherstub": create_etherstub,
    "delete-etherstub": delete_etherstub,
}


def main(argv: list[str]) -> int:
    verb, args = (argv[0], argv[1:]) if argv else ("show-link", [])
    handler = SUBCOMMANDS.get(verb)
    if handler is None:
        sys.stderr.write(f"dladm: sunlab: {verb}: not modelled in this lab\n")
        return 1
    try:
        handler(args)
    except NetUsageError as error:
        sys.stderr.write(f"dladm: {error}\nusage: dladm {error.form}\n")
        return 1
    except (NetCommandError, netlink.NetlinkError) as refused:
        sys.stderr.write(f"dladm: {refused}\n")
        return 1
    return 0
