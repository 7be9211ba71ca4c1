"""A group as one machine's SMF holds it."""

from dataclasses import dataclass, field
from typing import Iterable, Optional

from sundog.config.model import Resource

#: States of a resource. BROKEN: its start failed. DEAD: it failed while it ran. STUCK: its stop failed.
OFF = "off"
STARTING = "starting"
ON = "on"
STOPPING = "stopping"
BROKEN = "broken"
DEAD = "dead"
STUCK = "stuck"
UP = "up"
DOWN = "down"


@dataclass
class Instance:
    """One group here. `order` is what svcadm was told last; `reporting` the run of the daemon that hears the end."""

    name: str
    resources: list[Resource]
    states: dict[str, str]
    order: str = DOWN
    epoch: int = 0
    reporting: Optional[int] = None
    busy: bool = False  # a method runs
    enabled: bool = False  # the group's own instance
    active: set[str] = field(default_factory=set)
    left: set[str] = field(default_factory=set)  # what of it a failed start has left
    sweeping: str = ""
    again: set[str] = field(default_factory=set)  # these go down, to come up again
    paused: set[str] = field(default_factory=set)  # these go down, and stay so until the configuration changes
    restarts: str = ""  # the resource that a restart is about
    revives: bool = False  # SMF restarts by itself what has crashed
    gentle: bool = False  # where it does not stop, all of it is started again
    given_up: str = ""  # why the stop before this start has not been carried out
    orders: int = 0  # how many there were

    @property
    def serves(self) -> bool:
        """Is all of it up, and to stay so?"""
        return self.order == UP and self.enabled and not self.busy and all(one == ON for one in self.states.values())

    @property
    def rests(self) -> bool:
        """Is it online, as the daemon sees it? It may be in maintenance."""
        return self.order == UP and self.enabled and self.reporting is None

    def ordered(self, order: str, epoch: int, run: int) -> None:
        """The daemon has said something else than before."""
        self.order = order
        self.epoch = epoch
        self.reporting = run
        self.orders += 1
        self.again.clear()
        self.paused.clear()
        self.revives = False
        self.restarts = self.given_up = ""


def needing(resources: Iterable[Resource], name: str) -> set[str]:
    """A resource and all that needs it, also by way of others; each comes after what it needs."""
    found = {name}
    for one in resources:
        if found.intersection(one.needs):
            found.add(one.name)
    return found
