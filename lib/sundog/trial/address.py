"""The self-test's IP address: a free address that the operator gives, or one on a private network inside the host.

The private network is an etherstub with two VNICs. One has the address, and the other acts as a client.
"""

import glob
import os
import time
from collections.abc import Sequence

from sundog import polling
from sundog.config.fields import Cidr
from sundog.errors import ConfigProblem
from sundog.kinds import Permit
from sundog.messages import join, msg
from sundog.resource import floating_ip as resource
from sundog.resource.floating_ip import TargetZoneName
from sundog.solaris.host import Host
from sundog.solaris.net import address_conflicts, ipadm
from sundog.solaris.net.addresses import is_same_address, to_number
from sundog.system.run import CommandFailed
from sundog.trial.cleanup import NAME, CreatedObjects, TrialFailed

DLADM = "/usr/sbin/dladm"
STUB, OWN, WORLD = LINKS = "sdtrial0", "sdtrial1", "sdtrial2"
#: Networks that are reserved for documentation, and therefore unused (RFC 5737).
NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
FREE_ADDRESS_REMEDY = msg("give a free address in one of this host's networks: --address ADDRESS/PREFIX")
COMMAND_TIMEOUT_S = 30.0
ARP_TIMEOUT_S = 5.0


def free_network(present: Sequence[ipadm.AddressObject]) -> str:
    """Return a documentation network in which this host has no address. Raises TrialFailed."""
    for network in NETWORKS:
        if not any(existing.address.startswith(f"{network}.") for existing in present):
            return network
    raise TrialFailed(msg("this host has an address in every documentation network (RFC 5737)"), FREE_ADDRESS_REMEDY)


class TrialAddress:
    def __init__(self, host: Host, made: CreatedObjects) -> None:
        self.host = host
        self.made = made

    @property
    def cidr(self) -> Cidr:
        return Cidr(self.made.things.get("address", ""))

    @property
    def params(self) -> resource.Params:
        return resource.Params(self.cidr)

    def make_network(self) -> None:
        """Create the private network, and choose the test address on it. Raises CommandFailed, TrialFailed."""
        network = free_network(ipadm.list_addresses(self.host.run))
        self.made.note("network")
        self.dladm("create-etherstub", "-t", STUB)
        for link in (OWN, WORLD):
            self.dladm("create-vnic", "-t", "-l", STUB, link)
            ipadm.create_interface(self.host.run, link)
        ipadm.create_address(self.host.run, f"{OWN}/host", f"{network}.1/24")
        self.wait_until_ok(f"{OWN}/host")
        self.make(f"{network}.2/24")

    def wait_until_ok(self, name: str) -> None:
        def is_ok() -> bool:
            return any(address.state == "ok" for address in ipadm.list_addresses(self.host.run, name))

        if not polling.wait_until(is_ok, COMMAND_TIMEOUT_S, 0.1):
            raise TrialFailed(
                msg(
                    "address object {name} is not ok after {command_timeout_s:g} s",
                    name=name,
                    command_timeout_s=COMMAND_TIMEOUT_S,
                ),
                f"ipadm show-addr {name}",
            )

    def dladm(self, *args: str) -> None:
        result = self.host.run([DLADM, *args], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)

    def make(self, cidr: str) -> None:
        """Reserve the address for the self-test. Raises TrialFailed."""
        self.require_unused(cidr)
        self.made.note("address", cidr)

    def require_unused(self, cidr: str) -> None:
        """Raise TrialFailed unless this host can configure the address and no other machine uses it."""
        responders = self.answers(cidr)
        if responders:
            raise TrialFailed(
                msg(
                    "{cidr} is not free: {responders} answers for it",
                    cidr=cidr,
                    responders=join(msg(" and "), responders),
                ),
                FREE_ADDRESS_REMEDY,
            )

    def answers(self, cidr: str) -> list[str]:
        """Return the MAC addresses of the other machines that answer for the address. Raises TrialFailed."""
        address = cidr.partition("/")[0]
        present = ipadm.list_addresses(self.host.run)
        if "network" in self.made.things:
            source = (
                next(existing.address for existing in present if existing.name == f"{OWN}/host").rpartition(".")[0]
                + ".3"
            )
            return self.ask(WORLD, address, source)
        if any(is_same_address(existing.address, address) for existing in present):
            raise TrialFailed(msg("this host has {address} itself", address=address), FREE_ADDRESS_REMEDY)
        try:
            interface = resource.find_interface(resource.Params(Cidr(cidr)), present)
        except ConfigProblem as error:
            raise TrialFailed(error.what, FREE_ADDRESS_REMEDY) from None
        source = next(
            existing.address
            for existing in present
            if existing.interface == interface
            and existing.state == "ok"
            and to_number(existing.address)[0] == to_number(address)[0]
        )
        return self.ask(interface, address, source)

    def ask(self, interface: str, address: str, source: str) -> list[str]:
        try:
            return address_conflicts.probe_interface(self.host.run, interface, address, source=source)
        except OSError as error:
            raise TrialFailed(
                msg(
                    "cannot probe for {address} on {interface}: {error}",
                    address=address,
                    interface=interface,
                    error=error,
                ),
                msg("the host needs libdlpi.so.1"),
            ) from None

    def start(self) -> None:
        resource.start(self.host, self.params, Permit(1, False, msg("a trial")))

    def wait_for_responder(self) -> str:
        """Wait until exactly one machine answers for the address, and return its MAC address. Raises TrialFailed."""
        until = time.monotonic() + ARP_TIMEOUT_S
        while True:
            responders = self.answers(self.cidr)
            if len(responders) == 1:
                return responders[0]
            if time.monotonic() > until:
                raise TrialFailed(
                    msg("{count} machines answer for {cidr}, which is up", count=len(responders), cidr=self.cidr),
                    f"ipadm show-addr; snoop -d {WORLD} arp",
                )

    def place(self) -> None:
        """Configure the address in the test zone."""
        resource.start(self.host, self.params._replace(zone=TargetZoneName(NAME)), Permit(1, False, msg("a trial")))

    def stop(self) -> None:
        resource.stop(self.host, self.params)

    def probe(self) -> str:
        return resource.probe(self.host, self.params).condition.value

    def remove(self) -> None:
        """Remove the address and the private network. Raises SundogError."""
        if self.cidr:
            self.stop()
            name = self.cidr.address.replace(":", ".")
            for path in (
                *glob.glob(f"{address_conflicts.CACHE_DIRECTORY}/{name}"),
                *glob.glob(f"{address_conflicts.CACHE_DIRECTORY}/*.{name}"),
            ):
                os.unlink(path)
            self.made.forget("address")
        if "network" not in self.made.things:
            return
        for address in ipadm.list_addresses(self.host.run):
            if address.interface in (OWN, WORLD):
                ipadm.delete_address(self.host.run, address.name)
        plumbed = ipadm.list_interfaces(self.host.run)
        links = self.links()
        for link in (OWN, WORLD):
            if link in plumbed:
                ipadm.delete_interface(self.host.run, link)
            if link in links:
                self.dladm("delete-vnic", "-t", link)
        if STUB in links:
            self.dladm("delete-etherstub", "-t", STUB)
        self.made.forget("network")

    def links(self) -> list[str]:
        result = self.host.run([DLADM, "show-link", "-p", "-o", "link"], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
        return result.out.split()
