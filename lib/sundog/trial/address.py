"""The trial's address: a free one that the operator names, or one on a network that the trial makes within the host.

That network is an etherstub with two VNICs: one has the address, the other stands for the rest of the world.
"""

import glob
import os
import time
from typing import Sequence

from sundog.config.fields import Cidr
from sundog.errors import ConfigProblem
from sundog.kinds import Permit
from sundog.resource import floating_ip as resource
from sundog.resource.floating_ip import InZone
from sundog.solaris.host import Host
from sundog.solaris.net import ipadm, neighbours
from sundog.solaris.net.addresses import numeric, same
from sundog.solaris.run import CommandFailed
from sundog.trial.made import NAME, Made, TrialFailed

DLADM = "/usr/sbin/dladm"
STUB, OWN, WORLD = LINKS = "sdtrial0", "sdtrial1", "sdtrial2"
#: Networks that are for examples and so nobody's (RFC 5737).
NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
FREE = "name a free address of a network that this host is in: --address ADDRESS/PREFIX"
LOOK_S = 30.0
HEARD_S = 5.0


def free_network(present: Sequence[ipadm.AddressObject]) -> str:
    """One that this host has no address in. Raises TrialFailed."""
    for network in NETWORKS:
        if not any(one.address.startswith(f"{network}.") for one in present):
            return network
    raise TrialFailed("this host has an address in each of the networks that are for examples", FREE)


class Address:
    def __init__(self, host: Host, made: Made) -> None:
        self.host = host
        self.made = made

    @property
    def cidr(self) -> Cidr:
        return Cidr(self.made.things.get("address", ""))

    @property
    def params(self) -> resource.Params:
        return resource.Params(self.cidr)

    def make_network(self) -> None:
        """Within this host, with an address on it that is to come and go. Raises CommandFailed, TrialFailed."""
        network = free_network(ipadm.addresses(self.host.run))
        self.made.note("network")
        self.dladm("create-etherstub", "-t", STUB)
        for link in (OWN, WORLD):
            self.dladm("create-vnic", "-t", "-l", STUB, link)
            ipadm.create_interface(self.host.run, link)
        ipadm.create_address(self.host.run, f"{OWN}/host", f"{network}.1/24")
        self.await_ok(f"{OWN}/host")
        self.make(f"{network}.2/24")

    def await_ok(self, name: str) -> None:
        until = time.monotonic() + LOOK_S
        while not any(one.state == "ok" for one in ipadm.addresses(self.host.run, name)):
            if time.monotonic() > until:
                raise TrialFailed(f"address object {name} is not ok after {LOOK_S:g} s", f"ipadm show-addr {name}")
            time.sleep(0.1)

    def dladm(self, *words: str) -> None:
        done = self.host.run([DLADM, *words], timeout_s=LOOK_S)
        if not done.ok:
            raise CommandFailed(done)

    def make(self, cidr: str) -> None:
        """Take it for the trial. Raises TrialFailed."""
        self.refuse_taken(cidr)
        self.made.note("address", cidr)

    def refuse_taken(self, cidr: str) -> None:
        """Can this host have it, and has nobody else? Raises TrialFailed."""
        holders = self.answers(cidr)
        if holders:
            raise TrialFailed(f"{cidr} is not free: {' and '.join(holders)} answers for it", FREE)

    def answers(self, cidr: str) -> list[str]:
        """The MAC addresses of other machines that answer for it. Raises TrialFailed."""
        address = cidr.partition("/")[0]
        present = ipadm.addresses(self.host.run)
        if "network" in self.made.things:
            source = next(one.address for one in present if one.name == f"{OWN}/host").rpartition(".")[0] + ".3"
            return self.ask(WORLD, address, source)
        if any(same(one.address, address) for one in present):
            raise TrialFailed(f"this host has {address} itself", FREE)
        try:
            interface = resource.interface_for(resource.Params(Cidr(cidr)), present)
        except ConfigProblem as wrong:
            raise TrialFailed(wrong.what, FREE) from None
        source = next(
            one.address
            for one in present
            if one.interface == interface and one.state == "ok" and numeric(one.address)[0] == numeric(address)[0]
        )
        return self.ask(interface, address, source)

    def ask(self, interface: str, address: str, source: str) -> list[str]:
        try:
            return neighbours.answering(self.host.run, interface, address, source=source)
        except OSError as error:
            raise TrialFailed(
                f"who answers for {address} cannot be asked on {interface}: {error}", "the host needs libdlpi.so.1"
            ) from None

    def start(self) -> None:
        resource.start(self.host, self.params, Permit(1, False, "a trial"))

    def heard(self) -> str:
        """On the trial's own network: the one machine that answers for it. Raises TrialFailed."""
        until = time.monotonic() + HEARD_S
        while True:
            found = self.answers(self.cidr)
            if len(found) == 1:
                return found[0]
            if time.monotonic() > until:
                raise TrialFailed(
                    f"{len(found)} machines answer for {self.cidr}, which is up",
                    f"ipadm show-addr; snoop -d {WORLD} arp",
                )

    def place(self) -> None:
        """Have it in the trial's zone."""
        resource.start(self.host, self.params._replace(zone=InZone(NAME)), Permit(1, False, "a trial"))

    def stop(self) -> None:
        resource.stop(self.host, self.params)

    def probe(self) -> str:
        return resource.probe(self.host, self.params).condition.value

    def remove(self) -> None:
        """Raises SundogError."""
        if self.cidr:
            self.stop()
            name = self.cidr.address.replace(":", ".")
            for path in (*glob.glob(f"{neighbours.ASKED}/{name}"), *glob.glob(f"{neighbours.ASKED}/*.{name}")):
                os.unlink(path)
            self.made.gone("address")
        if "network" not in self.made.things:
            return
        for one in ipadm.addresses(self.host.run):
            if one.interface in (OWN, WORLD):
                ipadm.delete_address(self.host.run, one.name)
        plumbed = ipadm.interfaces(self.host.run)
        links = self.links()
        for link in (OWN, WORLD):
            if link in plumbed:
                ipadm.delete_interface(self.host.run, link)
            if link in links:
                self.dladm("delete-vnic", "-t", link)
        if STUB in links:
            self.dladm("delete-etherstub", "-t", STUB)
        self.made.gone("network")

    def links(self) -> list[str]:
        done = self.host.run([DLADM, "show-link", "-p", "-o", "link"], timeout_s=LOOK_S)
        if not done.ok:
            raise CommandFailed(done)
        return done.out.split()
