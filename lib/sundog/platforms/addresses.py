"""The interface for this host's own IP addresses."""

from typing import NamedTuple

from sundog.system.run import Run


class OwnAddress(NamedTuple):
    """An address that was configured by hand or by DHCP. `prefix` is the length of its network's prefix."""

    interface: str
    address: str
    prefix: int
    is_static: bool = True  # also if the host does not tell
    is_up: bool = True
    is_duplicate: bool = False  # another machine in the network has it as well
    is_primary_candidate: bool = True  # false for the end of a tunnel, and for the test address of an IPMP member


class NextHop(NamedTuple):
    """The gateway of a route: a router, or else this host's own address in a directly connected network."""

    address: str
    interface: str  # may be empty for a router
    is_router: bool


class AddressSource:
    def list_addresses(self, run: Run) -> list[OwnAddress]:
        """Return the addresses of all interfaces, including loopback. Raises SundogError."""
        raise NotImplementedError

    def list_working_addresses(self, run: Run) -> list[str]:
        """Return all addresses that are up, including those from IPv6 autoconfiguration. Raises SundogError."""
        return [entry.address for entry in self.list_addresses(run) if entry.is_up]

    def list_next_hops(self, run: Run) -> list[NextHop]:
        """Return the next hops of all routes. Only a platform with clusters needs them. Raises SundogError."""
        return []
