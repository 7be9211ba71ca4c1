"""The simulated network, with delay, loss, duplication, reordering, and one-way or two-way cuts.

The link layer's replay protection is modelled by its result. A frame arrives once on each link, and its body only once.
Frames from a replaced run of the sender, and frames for an earlier run of the receiver, are dropped.

Forwarding is modelled by its result too, but only where a test or a fault names a forwarder. The other cuts thus show
that the core is safe while no forwarder is found.
"""

from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING

from simulation.timeline import Timeline
from sundog.core.lead.link_health import INDIRECT_PREFIX
from sundog.core.messages.frames import Body

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine


@dataclass
class Frame:
    sender: str
    boot_id: str
    incarnation: int
    body: Body | None
    came_over: dict[int, list[str]] = field(default_factory=dict)  # receiver's run -> links


@dataclass
class LinkQuality:
    """The behaviour of a link. Delays are in seconds; `loss` and `duplicate` are probabilities for each frame."""

    shortest_s: float = 0.0002
    spread_s: float = 0.0008
    loss: float = 0.0
    duplicate: float = 0.0

    @property
    def longest_s(self) -> float:
        return self.shortest_s + self.spread_s


class Network:
    def __init__(self, timeline: Timeline, random: Random, links: tuple[str, ...]) -> None:
        self.timeline = timeline
        self._random = random.random
        self.qualities = {link: LinkQuality() for link in links}
        self.cuts: set[tuple[str, str, str]] = set()  # link, from, to: machine keys
        self.ways: dict[tuple[str, str, str], LinkQuality] = {}  # overrides for one direction between two machines
        self.machines: dict[str, list[Machine]] = {}  # by node name
        self.wan_s: dict[tuple[str, str], float] = {}  # from, to -> the usual extra delay between their sites
        self.forwarders: dict[tuple[str, str], Machine] = {}  # from, to: machine keys
        self.frames = 0

    def send(self, sender: "Machine", to: str, body: Body | None) -> None:
        """Send one frame on every link that is not cut."""
        frame = Frame(sender.name, sender.boot_id, sender.incarnation, body)
        for receiver in self.machines[to]:
            if receiver is sender or receiver.node is None or not receiver.is_compatible_with(sender):
                continue  # a node with another timeout is treated like another cluster
            for link, quality in self.qualities.items():
                if self.cuts and (link, sender.key, receiver.key) in self.cuts:
                    continue
                if self.ways:
                    quality = self.ways.get((link, sender.key, receiver.key), quality)
                if quality.loss and self._random() < quality.loss:
                    continue
                self._carry(quality, link, receiver, frame)
                if quality.duplicate and self._random() < quality.duplicate:
                    self._carry(quality, link, receiver, frame)
            if self.forwarders and (sender.key, receiver.key) in self.forwarders:
                self._forward(sender, self.forwarders[sender.key, receiver.key], receiver, frame)

    def _forward(self, sender: "Machine", forwarder: "Machine", receiver: "Machine", frame: Frame) -> None:
        """Carry a copy through a running coordinator, as if on one link that is as slow and lossy as both hops."""
        if forwarder.node is None or forwarder.frozen or forwarder.stalled or not forwarder.is_compatible_with(sender):
            return
        both = LinkQuality(0.0, 0.0)
        for ends in ((sender.key, forwarder.key), (forwarder.key, receiver.key)):
            link = next((link for link in self.qualities if (link, *ends) not in self.cuts), None)
            if link is None:
                return
            hop = self.ways.get((link, *ends), self.qualities[link])
            if self._random() < hop.loss:
                return
            both = LinkQuality(both.shortest_s + hop.shortest_s, both.spread_s + hop.spread_s)
        self._carry(both, INDIRECT_PREFIX + forwarder.name, receiver, frame)

    def _carry(self, quality: LinkQuality, link: str, receiver: "Machine", frame: Frame) -> None:
        self.frames += 1
        delay = quality.shortest_s + quality.spread_s * self._random()
        if self.wan_s:
            delay += self.wan_s.get((frame.sender, receiver.name), 0.0)
        self.timeline.at(self.timeline.now + delay, receiver.receive, receiver.run, link, frame)

    def cut(self, one: str, other: str, links: tuple[str, ...] = (), one_way: bool = False) -> None:
        """Cut `links` (default: all) from `one` to `other`, and in the opposite direction unless `one_way`."""
        for link in links or tuple(self.qualities):
            self.cuts.add((link, one, other))
            if not one_way:
                self.cuts.add((link, other, one))

    def heal(self) -> None:
        self.cuts.clear()
        self.ways.clear()
        self.forwarders.clear()
        self.qualities = {link: LinkQuality() for link in self.qualities}
