"""ipmpstat(8): shows IPMP groups, their addresses and their interfaces. The probe modes -p and -t are not modelled."""

from __future__ import annotations

import sys

from sunlab.net import address_objects, ipmp_groups, mpathd, netlink
from sunlab.net.command_line import NetCommandError, NetUsageError, parse_options, print_table

ADDRESS_COLUMNS = {"ADDRESS": 26, "STATE": 7, "GROUP": 12, "INBOUND": 12, "OUTBOUND": 23}
GROUP_COLUMNS = {"GROUP": 12, "GROUPNAME": 12, "STATE": 10, "FDT": 10, "INTERFACES": 30}
INTERFACE_COLUMNS = {"INTERFACE": 12, "ACTIVE": 8, "GROUP": 12, "FLAGS": 10, "LINK": 10, "PROBE": 10, "STATE": 10}
SYNOPSIS = "[-n] [-o <field> [-P]] -a|-g|-i|-p|-t"


def address_rows(links: dict[str, netlink.Link]) -> list[dict[str, str]]:
    by_index = {link.index: name for name, link in links.items()}
    link_of = {assigned.address: by_index[assigned.index] for assigned in netlink.addresses()}
    rows = []
    groups_by_name = ipmp_groups.read()
    for addrobj in address_objects.all_addresses(links):
        if addrobj.interface not in groups_by_name or addrobj.state == "disabled":
            continue
        active = ipmp_groups.active_members(groups_by_name[addrobj.interface], links)
        up = addrobj.state in ("ok", "inaccessible")
        bound = link_of.get(addrobj.address, "")
        inbound = bound if up and bound in active else ""
        rows.append(
            {
                "ADDRESS": addrobj.address,
                "STATE": "up" if up else "down",
                "GROUP": addrobj.interface,
                "INBOUND": inbound,
                "OUTBOUND": " ".join(active) if inbound else "",
            }
        )
    return rows


def group_rows(links: dict[str, netlink.Link]) -> list[dict[str, str]]:
    rows = []
    for group in ipmp_groups.read().values():
        active = ipmp_groups.active_members(group, links)
        idle = [f"({name})" for name in group.members if name not in active and ipmp_groups.is_usable(links.get(name))]
        failed = [f"[{name}]" for name in group.members if not ipmp_groups.is_usable(links.get(name))]
        rows.append(
            {
                "GROUP": group.name,
                "GROUPNAME": group.name,
                "STATE": ipmp_groups.group_state(group, links),
                "FDT": "",
                "INTERFACES": " ".join([*active, *idle, *failed]),
            }
        )
    return rows


def interface_rows(links: dict[str, netlink.Link]) -> list[dict[str, str]]:
    rows = []
    for group in ipmp_groups.read().values():
        active = ipmp_groups.active_members(group, links)
        for name in group.members:
            link = links.get(name)
            is_usable = ipmp_groups.is_usable(link)
            standby = "s" if name in group.standby else "-"
            inactive = "i" if is_usable and name not in active else "-"
            multicast_flags = "mbM" if name in active[:1] else "---"
            rows.append(
                {
                    "INTERFACE": name,
                    "ACTIVE": "yes" if name in active else "no",
                    "GROUP": group.name,
                    "FLAGS": f"{inactive}{standby}{multicast_flags}--",
                    "LINK": "up" if is_usable else "down",
                    "PROBE": "disabled",
                    "STATE": "ok" if is_usable else "failed",
                }
            )
    return rows


MODES = {
    "a": (ADDRESS_COLUMNS, address_rows),
    "g": (GROUP_COLUMNS, group_rows),
    "i": (INTERFACE_COLUMNS, interface_rows),
}


def main(argv: list[str]) -> int:
    try:
        opts, rest = parse_options(argv, "o", "nLPagipt")
        modes = [letter for letter in "agipt" if letter in opts]
        if len(modes) > 1:
            raise NetCommandError("only one output format may be specified")
        if rest or not modes:
            raise NetUsageError(SYNOPSIS)
        if modes[0] in "pt":
            raise NetCommandError(f"sunlab: -{modes[0]}: not modelled in this lab")
        if not mpathd.is_running():
            raise NetCommandError("cannot contact in.mpathd(1M) -- is IPMP in use?")
        columns, rows = MODES[modes[0]]
        print_table(columns, ",".join(columns), rows(address_objects.links()), opts, "P")
    except NetUsageError as error:
        sys.stderr.write(f"usage: ipmpstat {error.form}\n")
        return 1
    except NetCommandError as refused:
        sys.stderr.write(f"ipmpstat: {refused}\n")
        return 1
    return 0
