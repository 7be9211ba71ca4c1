"""Lists this host's addresses with ipadm(8). netifaces has no wheel for Solaris, and knows nothing of IPMP."""

from sundog.platforms.addresses import AddressSource, NextHop, OwnAddress
from sundog.solaris.net import ipadm, netstat
from sundog.system.run import Run


class IpadmAddresses(AddressSource):
    def list_addresses(self, run: Run) -> list[OwnAddress]:
        ipmp_members = ipadm.ipmp_group_by_interface(run)
        return [
            OwnAddress(
                entry.interface,
                entry.address,
                entry.prefix,
                is_static=entry.kind == "static",
                is_up=entry.state == "ok",
                is_duplicate=entry.state == "duplicate",
                is_primary_candidate=entry.interface not in ipmp_members and "->" not in entry.cidr,
            )
            for entry in ipadm.list_addresses(run)
            if entry.kind in ("static", "dhcp") and "/" in entry.cidr
        ]

    def list_working_addresses(self, run: Run) -> list[str]:
        return [entry.address for entry in ipadm.list_addresses(run) if entry.state == "ok"]

    def list_next_hops(self, run: Run) -> list[NextHop]:
        return netstat.list_next_hops(run)
