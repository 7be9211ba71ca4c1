"""The state of one group in a simulated host's SMF."""

from collections.abc import Iterable
from dataclasses import dataclass, field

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
class SmfGroup:
    """One group on one host.

    `order` is the last order to svcadm, and `reporting` the coordinator run that awaits its result.
    """

    name: str
    resources: list[Resource]
    states: dict[str, str]
    order: str = DOWN
    epoch: int = 0
    reporting: int | None = None
    busy: bool = False  # a method is running
    enabled: bool = False  # the group's own instance
    active: set[str] = field(default_factory=set)
    leftovers: set[str] = field(default_factory=set)  # resources that a failed start has left partly active
    sweeping: str = ""
    restarting: set[str] = field(default_factory=set)  # resources that are stopped in order to start again
    paused: set[str] = field(default_factory=set)  # resources that are stopped until the configuration changes
    restarts: str = ""  # the resource that is being restarted
    revives: bool = False  # SMF is restarting a crashed resource by itself
    is_graceful: bool = False  # if the stop fails, the whole group is started again
    abort_reason: str = ""  # why the stop before this start was aborted
    orders: int = 0  # number of orders so far

    @property
    def is_serving(self) -> bool:
        """Whether all resources are online and no stop has been ordered."""
        return (
            self.order == UP and self.enabled and not self.busy and all(state == ON for state in self.states.values())
        )

    @property
    def is_settled(self) -> bool:
        """Whether the coordinator sees the group as online. Resources may be in SMF's maintenance state."""
        return self.order == UP and self.enabled and self.reporting is None

    def begin_order(self, order: str, epoch: int, run: int) -> None:
        """Begin a new order of the coordinator, which replaces the previous one."""
        self.order = order
        self.epoch = epoch
        self.reporting = run
        self.orders += 1
        self.restarting.clear()
        self.paused.clear()
        self.revives = False
        self.restarts = self.abort_reason = ""


def with_dependents(resources: Iterable[Resource], name: str) -> set[str]:
    """Return `name` and all resources that depend on it, directly or not. `resources` must be in dependency order."""
    names = {name}
    for resource in resources:
        if names.intersection(resource.needs):
            names.add(resource.name)
    return names
