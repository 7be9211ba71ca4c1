"""Reads how a host's datalinks are built, and to which IP networks they lead."""

import ipaddress
from functools import cached_property
from typing import NamedTuple

from sundog.solaris.net import ipadm
from sundog.solaris.net.dladm import COMMAND_TIMEOUT_S, DLADM
from sundog.solaris.parsable_output import split_fields
from sundog.system._answers import require_answer, require_end, require_rows
from sundog.system.run import CommandFailed, Run

#: The classes of links that are made over one other link.
VIRTUAL_CLASSES = ("vnic", "vlan")
UNTAGGED = "0"
_PROTECTION_PROPERTIES = ("protection", "allowed-ips")
_NOT_SET = ("", "?", "--")


class Attachment(NamedTuple):
    """A place in the network: a physical link, aggregation or etherstub, and a VLAN ID."""

    carrier: str
    vid: str


class Link(NamedTuple):
    link_class: str
    mtu: str
    over: tuple[str, ...]  # the lower link, or the ports of an aggregation


class LinkLayout:
    """Runs each query once, and only if it is needed. Every member may raise CommandFailed."""

    def __init__(self, run: Run) -> None:
        self._run = run

    @cached_property
    def links(self) -> dict[str, Link]:
        rows = self._query("show-link", "link,class,mtu,over")
        return {name: Link(kind, mtu, tuple(over.replace(",", " ").split())) for name, kind, mtu, over in rows}

    @cached_property
    def _vnics(self) -> dict[str, list[str]]:
        """Solaris 11.4 calls a VNIC that a zone has borrowed ZONE/NAME, and shows its VLAN as VID:7."""
        try:
            rows = self._query("show-vnic", "link,vid,macaddrtype,macaddress")
        except CommandFailed as failed:
            require_end(failed.done)
            rows = self._query("show-vnic", "link,ids,macaddrtype,macaddress")
            rows = [[name, ids.removeprefix("VID:"), *mac] for name, ids, *mac in rows]
        return {**{row[0].rpartition("/")[2]: row[1:] for row in rows}, **{row[0]: row[1:] for row in rows}}

    @cached_property
    def _vlan_ids(self) -> dict[str, str]:
        return {row[0]: row[1] for row in self._query("show-vlan", "link,vid")}

    @cached_property
    def addresses(self) -> list[tuple[str, str]]:
        """The link and the CIDR of each of this host's addresses."""
        members = ipadm.ipmp_members(self._run)
        return [
            (name, f"{entry.address}/{entry.prefix}")
            for entry in ipadm.list_addresses(self._run)
            for name in members.get(entry.interface, [entry.interface])
        ]

    @cached_property
    def subnets(self) -> dict[str, set[Attachment]]:
        """The places at which this host has an address of each subnet."""
        subnets: dict[str, set[Attachment]] = {}
        for name, cidr in self.addresses:
            if name in self.links and (subnet := find_subnet(cidr)):
                subnets.setdefault(subnet, set()).add(self.find_attachment(name))
        return subnets

    def find_attachment(self, name: str) -> Attachment:
        link = self.links[name]
        if link.link_class not in VIRTUAL_CLASSES or not link.over:
            return Attachment(name, UNTAGGED)
        vid = self._vlan_ids.get(name) if link.link_class == "vlan" else self._vnics.get(name, [""])[0]
        return Attachment(link.over[0], vid if vid and vid.isdigit() else UNTAGGED)

    def get_class(self, name: str) -> str:
        return self.links[name].link_class if name in self.links else ""

    def find_aggregation(self, port: str) -> str:
        """Return the aggregation that has this port, or ""."""
        return next((name for name, link in self.links.items() if link.link_class == "aggr" and port in link.over), "")

    def find_fixed_mac(self, name: str) -> str:
        """Return the MAC address that an administrator has given to a VNIC, or ""."""
        _, mac_type, mac = self._vnics.get(name, ("", "", "")) if self.get_class(name) == "vnic" else ("", "", "")
        return ":".join(part.lstrip("0") or "0" for part in mac.split(":")) if mac_type == "fixed" else ""

    def read_protection(self, name: str) -> str:
        """Return the link's persistent protection, as the option -p takes it. A zone's boot sets a temporary one."""
        options = ("-P", "-c", "-o", "property,value", "-p", ",".join(_PROTECTION_PROPERTIES))
        result = self._run([DLADM, "show-linkprop", *options, name], timeout_s=COMMAND_TIMEOUT_S)
        rows = (split_fields(line) for line in require_end(result).out.splitlines())
        return ",".join(
            f"{row[0]}={','.join(sorted(row[1].split(',')))}" for row in rows if row[1:2] and row[1] not in _NOT_SET
        )

    def read_aggregation_options(self, name: str) -> list[str]:
        """Return the options with which `dladm create-aggr` would make the aggregation again."""
        rows = [row for row in self._query("show-aggr", "link,policy,lacpactivity") if row[0] == name]
        modes = [word for _, policy, lacp in rows for word in ("-P", policy, "-L", lacp)]
        return [*modes, *(word for port in self.links[name].over for word in ("-l", port))]

    def _query(self, subcommand: str, fields: str) -> list[list[str]]:
        result = self._run([DLADM, subcommand, "-p", "-o", fields], timeout_s=COMMAND_TIMEOUT_S)
        require_answer(result)
        rows = (["" if field == "--" else field for field in split_fields(line)] for line in result.out.splitlines())
        return require_rows(result, [row for row in rows if len(row) == fields.count(",") + 1])


def find_subnet(cidr: str) -> str:
    """Return the subnet of an address with a prefix length, or "" if it says nothing about a link's network."""
    try:
        network = ipaddress.ip_network(cidr, strict=False)
    except ValueError:
        return ""
    is_telling = 0 < network.prefixlen < network.max_prefixlen and not (network.is_link_local or network.is_loopback)
    return str(network) if is_telling else ""
