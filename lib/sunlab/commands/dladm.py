"""dladm(8): shows the datalinks of a lab node, and manages VNICs, VLANs, aggregations and etherstubs."""

from __future__ import annotations

import sys

from sunlab import platform
from sunlab.net import _datalinks, address_objects, exclusive_links, interfaces, netlink, persistent, vnic
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options, print_table

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

LINK_COLUMNS = {"LINK": 11, "CLASS": 9, "MTU": 7, "STATE": 9, "BRIDGE": 11, "OVER": 11}
PHYS_COLUMNS = {"LINK": 13, "MEDIA": 21, "STATE": 11, "SPEED": 7, "DUPLEX": 10, "DEVICE": 13}
CLASSES = {vnic.KIND: "vnic", vnic.STUB: "etherstub"}
VNIC_COLUMNS = {"LINK": 13, "OVER": 13, "SPEED": 7, "MACADDRESS": 18, "MACADDRTYPE": 20, "VID": 5}
VLAN_COLUMNS = {"LINK": 16, "VID": 9, "OVER": 13, "FLAGS": 7}
AGGR_COLUMNS = {"LINK": 16, "POLICY": 9, "ADDRPOLICY": 21, "LACPACTIVITY": 14, "LACPTIMER": 12, "FLAGS": 8}
PROPERTY_COLUMNS = {"LINK": 13, "PROPERTY": 16, "VALUE": 15}
PROPERTIES = ("mtu", "protection", "allowed-ips")
PROTECTIONS = ("mac-nospoof", "ip-nospoof", "dhcp-nospoof", "restricted")


def data_links(names: list[str]) -> dict[str, netlink.Link]:
    """Return the named datalinks, or all of them if `names` is empty. Raise `NetCommandError` for an unknown name.

    Links that are assigned to zones are included. The loopback interface is not a datalink.
    """
    before = exclusive_links.read_assignments()  # Read before and after: a link may move to or from a zone in between.
    links = {
        name: link for name, link in address_objects.links().items() if name != "lo0" and not _datalinks.is_hidden(name)
    }
    for name, (_, link) in {**before, **exclusive_links.read_assignments()}.items():
        links.setdefault(name, link)
    for name in names:
        if name not in links:
            raise NetCommandError(f"invalid link '{name}': link does not exist")
    return {name: link for name, link in links.items() if not names or name in names}


def _get_class(link: netlink.Link) -> str:
    return _datalinks.read(link.name).get("class") or CLASSES.get(link.kind, "phys")


def _list_lower_links(link: netlink.Link) -> list[str]:
    """Return the link below a VNIC or a VLAN, or the ports of an aggregation."""
    recorded = _datalinks.read(link.name).get("over")
    if recorded or link.kind != vnic.KIND:
        return recorded.split(",") if recorded else []
    return [name for name, other in data_links([]).items() if other.index == link.over]


def _list_upper_links(name: str) -> list[netlink.Link]:
    return [link for link in data_links([]).values() if name in _list_lower_links(link)]


def _select_class(names: list[str], link_class: str) -> dict[str, netlink.Link]:
    """Return the named link, or all links, of one class. Raise `NetCommandError` if it has another class."""
    links = data_links(require_at_most_one(names, f"show-{link_class}"))
    selected = {name: link for name, link in links.items() if _get_class(link) == link_class}
    if names and not selected:
        raise NetCommandError(f"invalid {link_class} name '{names[0]}': object not found")
    return selected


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
    links = data_links([])
    lower = {name: _list_lower_links(link) for name, link in links.items()}
    under = {name: links[below[0]] for name, below in lower.items() if below and below[0] in links}
    rows = [
        {
            "LINK": name,
            "CLASS": _get_class(link),
            "MTU": str(link.mtu),
            "STATE": link_state(link, under.get(name)),
            "BRIDGE": "",
            "OVER": ",".join(lower.get(name, ())),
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
    rows = [
        {
            "LINK": name,
            "OVER": "".join(_list_lower_links(link)) or "?",
            "SPEED": "10000" if link.running else "0",
            "MACADDRESS": format_mac(link.mac),
            "MACADDRTYPE": _datalinks.read(name).get("mactype", "random"),
            "VID": _datalinks.read(name).get("vid", "0"),
        }
        for name, link in _select_class(names, "vnic").items()
    ]
    rows = [row for row in rows if opts.get("l", row["OVER"]) == row["OVER"]]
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
    is_stored = any(lower.name in persistent.entries_of_kind(kind) for kind in ("stub", "vnic"))
    if _get_class(lower) in ("etherstub", "simnet", "aggr") and not is_stored and not temporary:
        return "can't create persistent object on top of temporary object"
    if _get_class(lower) in ("vnic", "vlan"):
        return "invalid argument"
    if address == lower.mac:
        return "MAC address reserved for use by underlying data-link"
    others = _list_upper_links(lower.name)
    if any(_get_class(link) == "aggr" for link in others):
        return "link busy"
    return "MAC address is already in use" if any(link.mac == address for link in others) else ""


def create_vnic(args: list[str]) -> None:
    opts, names = parse_options(args, "lmvpR", "tf")
    if len(names) != 1 or "l" not in opts:
        raise NetUsageError("create-vnic [-t] -l <link> [-m <value>] [-v <vid>] [-p <prop>=<value>] <vnic-link>")
    if "R" in opts:
        raise NetCommandError("sunlab: create-vnic -R: not modelled in this lab")
    mac = parse_mac_option(opts.get("m", ""))
    properties = {"class": "vnic", "mactype": "fixed" if mac else "random"}
    _create_over_link(names[0], opts, mac, properties, f"vnic creation over {opts['l']} failed")


def _create_vlan(args: list[str]) -> None:
    opts, names = parse_options(args, "lvp", "tf")
    if len(names) != 1 or "l" not in opts or "v" not in opts:
        raise NetUsageError("create-vlan [-ft] -l <link> -v <vid> <link>")
    for link in _list_upper_links(opts["l"]):
        if _get_class(link) == "vlan" and _datalinks.read(link.name)["vid"] == opts["v"]:
            raise NetCommandError("create operation failed: object already exists")
    _create_over_link(names[0], opts, b"", {"class": "vlan"}, "create operation failed")


def _create_over_link(name: str, opts: dict[str, str], mac: bytes, properties: dict[str, str], failure: str) -> None:
    vid = opts.get("v", "0")
    if "v" in opts and not (vid.isdigit() and 0 < int(vid) < 4095):
        raise NetCommandError(f"invalid VLAN identifier '{vid}'")
    check_link_name(name)
    over = opts["l"]
    lower = data_links([over])[over]
    if name in data_links([]):
        raise NetCommandError(f"{failure}: object already exists")
    if over in exclusive_links.read_assignments():
        raise NetCommandError("sunlab: a link over a link that is lent to a zone: not modelled in this lab")
    properties = {**properties, "over": over, "vid": str(int(vid)), **_parse_properties(opts.get("p", ""))}
    reason = vnic_refusal_reason(lower, mac, "t" in opts)
    if int(properties.get("mtu", 0)) > lower.mtu:
        reason = reason or "invalid argument"
    if reason:
        raise NetCommandError(f"{failure}: {reason}")
    _create_macvlan(name, over, mac, properties, "t" in opts)


def _create_macvlan(name: str, over: str, mac: bytes, properties: dict[str, str], is_temporary: bool) -> None:
    _datalinks.forget(name, is_temporary)
    _datalinks.update(name, properties, is_temporary)  # first, so that the link is never listed without them
    address = _datalinks.create(name, over, mac, properties)
    if not is_temporary:
        persistent.put("vnic", name, over, address.hex(":"))


def _create_aggr(args: list[str]) -> None:
    opts, names = parse_options(args, "lPLT", "tf")
    ports = [args[index + 1] for index, word in enumerate(args[:-1]) if word == "-l"]
    if len(names) != 1 or not ports:
        raise NetUsageError("create-aggr [-t] [-P <policy>] [-L <mode>] [-T <time>] -l <link> [-l <link>...] <link>")
    if opts.get("L", "off") not in ("off", "active", "passive"):
        raise NetCommandError(f"invalid LACP mode '{opts['L']}'")
    check_link_name(names[0])
    if names[0] in data_links([]):
        raise NetCommandError("create operation failed: object already exists")
    for name, link in data_links(ports).items():
        if _get_class(link) not in ("phys", "simnet"):
            raise NetCommandError("create operation failed: invalid argument")
        if is_busy(name):
            raise NetCommandError("create operation failed: link busy")
    properties = {
        "class": "aggr",
        "over": ",".join(ports),
        "policy": opts.get("P", "L4"),
        "lacp": opts.get("L", "off"),
        "timer": opts.get("T", "short"),
    }
    _create_macvlan(names[0], ports[0], b"", properties, "t" in opts)


def _show_vlan(args: list[str]) -> None:
    opts, names = parse_options(args, "o", "p")
    links = {name: _datalinks.read(name) for name in _select_class(names, "vlan")}
    rows = [{"LINK": name, "VID": link["vid"], "OVER": link["over"], "FLAGS": "-----"} for name, link in links.items()]
    print_table(VLAN_COLUMNS, ",".join(VLAN_COLUMNS), rows, opts)


def _show_aggr(args: list[str]) -> None:
    opts, names = parse_options(args, "o", "p")
    links = {name: _datalinks.read(name) for name in _select_class(names, "aggr")}
    rows = [
        dict(zip(AGGR_COLUMNS, (name, link["policy"], "auto", link["lacp"], link["timer"], "-----")))
        for name, link in links.items()
    ]
    print_table(AGGR_COLUMNS, ",".join(AGGR_COLUMNS), rows, opts)


def _parse_properties(text: str) -> dict[str, str]:
    """Parse the value of -p. A word without "=" is a further value of the property before it."""
    properties: dict[str, str] = {}
    name = ""
    for word in filter(None, text.split(",")):
        if "=" in word or not name:
            name, _, value = word.partition("=")
            properties[name] = value
        else:
            properties[name] += f",{word}"
    for name in properties:
        if name not in PROPERTIES:
            raise NetCommandError(f"sunlab: link property {name}: not modelled in this lab")
    protections = set(filter(None, properties.get("protection", "").split(",")))
    if not properties.get("mtu", "0").isdigit() or not protections <= set(PROTECTIONS):
        raise NetCommandError("invalid link properties specified")
    return properties


def _set_linkprop(args: list[str], is_reset: bool = False) -> None:
    """Set link properties. Protection is only recorded, and filters no frames."""
    opts, names = parse_options(args, "p", "t")
    if len(names) != 1 or "p" not in opts:
        raise NetUsageError("set-linkprop [-t] -p <prop>=<value>[,...] <name>")
    name = names[0]
    data_links([name])
    if is_reset:
        properties = {key: "1500" if key == "mtu" else "" for key in opts["p"].split(",")}
    else:
        properties = _parse_properties(opts["p"])
    if "mtu" in properties:
        if is_busy(name):
            raise NetCommandError(f"warning: cannot set link property 'mtu' on '{name}': link busy")
        _datalinks.set_mtu(name, int(properties["mtu"]))
    _datalinks.update(name, properties, "t" in opts)


def _show_linkprop(args: list[str]) -> None:
    """Show link properties. With -P, one that was never stored has the value "?" (dladm.c, print_linkprop)."""
    opts, names = parse_options(args, "op", "cP")
    wanted = opts["p"].split(",") if "p" in opts else list(PROPERTIES)
    if not set(wanted) <= set(PROPERTIES):
        raise NetCommandError(f"sunlab: link properties {opts['p']}: not modelled in this lab")
    rows = []
    for name, link in data_links(require_at_most_one(names, "show-linkprop")).items():
        if "P" in opts:
            values = {key: _datalinks.read(name, _datalinks.PERSISTENT).get(key) or "?" for key in wanted}
        else:
            values = {**_datalinks.read(name), "mtu": str(link.mtu)}
        rows += [{"LINK": name, "PROPERTY": key, "VALUE": values.get(key, "")} for key in wanted]
    print_table(PROPERTY_COLUMNS, ",".join(PROPERTY_COLUMNS), rows, opts, "c")


def is_busy(name: str) -> bool:
    """Return whether the link is assigned to a zone, has an IP interface, or carries another link."""
    if name in exclusive_links.read_assignments() or name in interfaces.plumbed_links(address_objects.links()):
        return True
    return bool(_list_upper_links(name))


def check_link_name(name: str) -> None:
    """Raise `NetCommandError` unless the name is a valid link name.

    A name must end with a number without leading zeros (dladm_valid_linkname). Linux limits it to 15 characters.
    """
    number = name[len(name.rstrip("0123456789")) :]
    is_well_formed = name.isascii() and name.replace("_", "a").isalnum() and name[0].isalpha()
    if not is_well_formed or not number or number != str(int(number)) or len(name) > 15:
        raise NetCommandError(f"invalid link name '{name}'")


def delete_vnic(args: list[str]) -> None:
    _delete_link(args, "vnic", "vnic deletion failed")


def _delete_link(args: list[str], link_class: str, failure: str = "delete operation failed") -> None:
    opts, names = parse_options(args, "", "t")
    if len(names) != 1:
        raise NetUsageError(f"delete-{link_class} [-t] <link>")
    link = _select_class(names, link_class)[names[0]]
    if is_busy(names[0]):
        raise NetCommandError(f"{failure}: link busy")
    netlink.delete_link(link.index)
    _datalinks.forget(names[0], "t" in opts)
    if "t" not in opts:
        persistent.drop("stub" if link.kind == vnic.STUB else "vnic", names[0])


def show_etherstub(args: list[str]) -> None:
    _, names = parse_options(args, "", "")
    stubs = _select_class(names, "etherstub")
    sys.stdout.write("".join(f"{row}\n" for row in ["LINK", *stubs]) if stubs else "")


def create_etherstub(args: list[str]) -> None:
    _create_internal_link(args, "etherstub")


def _create_internal_link(args: list[str], link_class: str) -> None:
    """Create an etherstub, or a simnet without a peer, which can be the port of an aggregation."""
    opts, names = parse_options(args, "", "t")
    if len(names) != 1:
        raise NetUsageError(f"create-{link_class} [-t] <link>")
    check_link_name(names[0])
    if names[0] in data_links([]):
        raise NetCommandError(f"{link_class} creation failed: object already exists")
    _datalinks.update(names[0], {"class": link_class}, "t" in opts)
    netlink.add_bridge(names[0])
    if "t" not in opts:
        persistent.put("stub", names[0])


def delete_etherstub(args: list[str]) -> None:
    _delete_link(args, "etherstub", "etherstub deletion failed")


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
    _datalinks.rename(*names)
    stored = persistent.entries_of_kind("vnic").get(names[0])
    if stored:
        persistent.drop("vnic", names[0])
        persistent.put("vnic", names[1], *stored)


SUBCOMMANDS: dict[str, Callable[[list[str]], None]] = {
    "show-link": show_link,
    "show-phys": show_phys,
    "show-vnic": show_vnic,
    "create-vnic": create_vnic,
    "delete-vnic": delete_vnic,
    "rename-link": rename_link,
    "show-etherstub": show_etherstub,
    "create-etherstub": create_etherstub,
    "delete-etherstub": delete_etherstub,
    "show-vlan": _show_vlan,
    "create-vlan": _create_vlan,
    "delete-vlan": lambda args: _delete_link(args, "vlan"),
    "show-aggr": _show_aggr,
    "create-aggr": _create_aggr,
    "delete-aggr": lambda args: _delete_link(args, "aggr"),
    "create-simnet": lambda args: _create_internal_link(args, "simnet"),
    "delete-simnet": lambda args: _delete_link(args, "simnet"),
    "show-linkprop": _show_linkprop,
    "set-linkprop": _set_linkprop,
    "reset-linkprop": lambda args: _set_linkprop(args, is_reset=True),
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
