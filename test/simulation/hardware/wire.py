"""The links between machines: delay, loss, duplication, reordering, and cuts of one direction or both.

Replay protection of the link floor is modelled by what it lets through: the same frame once per link, its body once,
nothing from a run of the daemon that a later one has replaced, nothing meant for a run of ours that is over.
"""

from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Optional

from simulation.timeline import Timeline
from sundog.core.ledger.frames import Body

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine


@dataclass
class Frame:
    sender: str
    boot_id: str
    incarnation: int
    body: Optional[Body]
    came_over: dict[int, list[str]] = field(default_factory=dict)  # receiver's run -> links


@dataclass
class Quality:
    """How a link behaves. Delays in seconds; loss and duplicate are probabilities per frame."""

    shortest_s: float = 0.0002
    spread_s: float = 0.0008
    loss: float = 0.0
    duplicate: float = 0.0

    @property
    def longest_s(self) -> float:
        return self.shortest_s + self.spread_s


class Wire:
    def __init__(self, timeline: Timeline, random: Random, links: tuple[str, ...]) -> None:
        self.timeline = timeline
        self._random = random.random
        self.qualities = {link: Quality() for link in links}
        self.cuts: set[tuple[str, str, str]] = set()  # link, from, to: machine keys
        self.ways: dict[tuple[str, str, str], Quality] = {}  # one direction that is not as its link
        self.machines: dict[str, list["Machine"]] = {}  # by the name they use
        self.frames = 0

    def send(self, sender: "Machine", to: str, body: Optional[Body]) -> None:
        """One frame, on every link that reaches."""
        frame = Frame(sender.name, sender.boot_id, sender.incarnation, body)
        for receiver in self.machines[to]:
            if receiver is sender or receiver.node is None or not receiver.understands(sender):
                continue  # frames of another timeout are as those of another cluster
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

    def _carry(self, quality: Quality, link: str, receiver: "Machine", frame: Frame) -> None:
        self.frames += 1
        delay = quality.shortest_s + quality.spread_s * self._random()
        self.timeline.at(self.timeline.now + delay, receiver.receive, receiver.run, link, frame)

    def cut(self, one: str, other: str, links: tuple[str, ...] = (), one_way: bool = False) -> None:
        """Cut from `one` to `other` (and back, unless one way) on some links, or on all."""
        for link in links or tuple(self.qualities):
            self.cuts.add((link, one, other))
            if not one_way:
                self.cuts.add((link, other, one))

    def heal(self) -> None:
        self.cuts.clear()
        self.ways.clear()
        self.qualities = {link: Quality() for link in self.qualities}
