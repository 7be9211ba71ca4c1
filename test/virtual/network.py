"""The network between virtual hosts: who has which address, and which paths are cut."""

import ipaddress
from collections import Counter
from functools import cache
from itertools import takewhile


class Network:
    def __init__(self, scheduler):
        self.scheduler = scheduler
        self.hosts = {}  # by address; a host gets an address when it first binds it
        self.bound = {}  # by socket type, and endpoint or path
        self._cuts = {}  # by the names of sender and receiver: the subnets, or None for all
        self.dead_ports = Counter()  # by a host's name and subnet: the number of faults that drop its frames there
        self.closed_to_tcp = set()  # the names of the hosts whose firewall drops new inbound connections
        self.restore_quality()

    def restore_quality(self):
        self.loss = 0.0  # the fraction of datagrams that are lost
        self.path_loss = {}  # by the names of sender and receiver: a further fraction that is lost on that path
        self.duplication = 0.0
        self.jitter_s = 0.0004

    def cut(self, sender, receiver, subnet=None):
        """Drop what one host sends to another, in one subnet or in all."""
        self._cuts.setdefault((sender, receiver), []).append(subnet)

    def mend(self, sender, receiver, subnet=None):
        """Undo one `cut`."""
        self._cuts[sender, receiver].remove(subnet)
        if not self._cuts[sender, receiver]:
            del self._cuts[sender, receiver]

    def heal(self):
        self._cuts.clear()

    def is_cut(self, sender, receiver, address=None):
        if self.dead_ports and (self.has_dead_port(sender, address) or self.has_dead_port(receiver, address)):
            return True
        subnets = self._cuts.get((sender, receiver))
        return bool(subnets) and any(subnet is None or address and _is_in(address, subnet) for subnet in subnets)

    def has_dead_port(self, name, address):
        """Return whether the host's port in the subnet of that address drops all frames."""
        return bool(address) and any(host == name and _is_in(address, subnet) for host, subnet in self.dead_ports)

    def is_impaired(self, name):
        """Return whether any message from or to this host may be dropped."""
        return self.loss > 0 or any(name in pair for pair in (*self._cuts, *self.dead_ports, *self.path_loss))

    def can_deliver(self, sender, receiver, address=None):
        return (
            receiver is not None
            and receiver.is_on
            and not receiver.is_paused
            and not self.is_cut(sender.name, receiver.name, address)
        )

    def can_converse(self, one, other, address=None):
        return self.can_deliver(one, other, address) and self.can_deliver(other, one, address)

    def draw_delay(self):
        return 0.0001 + self.jitter_s * self.scheduler.random.random()

    def draw_copies(self):
        """Return how many copies of a datagram arrive."""
        draw = self.scheduler.random.random()
        return 0 if draw < self.loss else 1 + (draw > 1 - self.duplication)

    def draw_path_loss(self, sender, receiver):
        """Return whether a lossy path drops a datagram."""
        loss = self.path_loss.get((sender, receiver))
        return loss is not None and self.scheduler.random.random() < loss

    def choose_source(self, host, destination):
        own = [address for address, owner in self.hosts.items() if owner is host]

        def count_common_characters(address):
            return sum(takewhile(bool, map(str.__eq__, address, destination)))

        return max(own, key=count_common_characters, default="127.0.0.1")


@cache
def _is_in(address, subnet):
    return ipaddress.ip_address(address) in ipaddress.ip_network(subnet)
