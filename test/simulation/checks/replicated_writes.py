"""Records the writes to a replicated dataset, and checks every start against them.

An owner writes all the time. Its writes in one epoch are a `Tenure`, and a copy's `Content` says up to which moment it
has the writes of each tenure. Moments are true seconds for which the owner's host has run, and its pool has not
been suspended.

* D2: Without an operator's consent, no write that was acknowledged more than `max_loss` before its owner's end is
  missing when a group starts.
* D3: The start after a planned stop loses nothing, unless the owner has failed meanwhile or an operator has consented.
* D4: No round is received into a dataset that is in use (hardware/replication.py).
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from sundog.core.cause import codes
from sundog.core.ledger.ledger import ONLINE, STOPPING, GroupEntry, Ledger

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_PLANNED = codes.PLANNED | {codes.FAILBACK, codes.DISPLACED}


class Tenure:
    """The writes of one boot in one epoch, from `first` to `last`."""

    def __init__(self, name: str, first: float, last: float, max_loss_s: float, node: str = "") -> None:
        self.node = node
        self.name = name
        self.first = first
        self.last = last
        self.max_loss_s = max_loss_s
        self.suspended_s = 0.0  # the time so far for which the pool has taken no write
        self.accepted = float("inf")  # an operator has accepted the loss of the writes after this moment


Content = Mapping[Tenure, float]


class WriteHistory:
    """All writes to one dataset. It begins with a day of data that an operator has put on one host."""

    def __init__(self, world: "World", dataset: str) -> None:
        self.world = world
        self.dataset = dataset
        self.tenures = [Tenure("the original", 0.0, 86400.0, 0.0)]
        self.consents: set[str] = set()  # the nodes on which an operator has accepted a loss for the next start
        self.losses_s: list[float] = []  # for each start that lacks writes of the last owner: how many seconds
        self._planned: GroupEntry | None = None  # a planned stop that no failure has followed yet

    def begin_tenure(self, machine: "Machine", name: str, content: Content, max_loss_s: float) -> Tenure:
        """Check D2 and D3 for a copy that is about to be mounted, and return the tenure of its writes."""
        if self.tenures[-1].name == name:
            return self.tenures[-1]
        is_accepted = machine.name in self.consents
        self.consents.discard(machine.name)
        last = self.tenures[-1]
        if last is not self.tenures[0]:
            last.max_loss_s = max(last.max_loss_s, max_loss_s)  # the configuration may have raised it meanwhile
        for tenure in self.tenures:
            held = content.get(tenure, tenure.first)
            if is_accepted:
                tenure.accepted = min(tenure.accepted, held)
            lost_s = tenure.last - held
            if lost_s <= 0:
                continue
            text = f"{machine.key} starts on {self.dataset} without the last {lost_s:.3f} s of {tenure.name}"
            tenure.max_loss_s = max([tenure.max_loss_s, *self._own_bounds_s(tenure.node, machine.name)])
            if held < tenure.accepted and lost_s > tenure.max_loss_s:
                self.world.invariants.fail("D2", text)
            if tenure is self.tenures[-1]:
                self.losses_s.append(lost_s)
                if self._planned is not None and not is_accepted:
                    self.world.invariants.fail("D3", f"{text}, which stopped as planned")
        self._planned = None
        self.tenures.append(Tenure(name, running_s(machine), running_s(machine), max_loss_s, machine.name))
        return self.tenures[-1]

    def _own_bounds_s(self, source: str, standby: str) -> list[float]:
        """Return the `max_loss` that is configured for just this pair of nodes, if there is one."""
        specs = (group.replica for group in self.world.cluster.groups.values())
        routes = (spec.routes.get((source, standby)) for spec in specs if spec and spec.dataset == self.dataset)
        return [route.max_loss_s for route in routes if route and source]

    def follow_ledger(self, group: str, before: Ledger, after: Ledger) -> None:
        """Note the beginning of a planned stop, and any failure that turns it into a failover."""
        old = before.groups.get(group, GroupEntry())
        new = after.groups.get(group, GroupEntry())
        if (old.state, new.state) == (ONLINE, STOPPING) and new.cause.code in _PLANNED:
            self._planned = new
        if self._planned is None:
            return
        stopped = self._planned
        owner = after.members.get(stopped.owner or "")
        is_owner_lost = owner is None or not owner.joined or owner.boot_id != stopped.boot_id
        has_failed = any(failure.epoch >= stopped.epoch for failure in new.failures)
        if is_owner_lost or has_failed or new.state == ONLINE or after.generation != before.generation:
            self._planned = None


def running_s(machine: "Machine") -> float:
    """Return the present moment on the host, without the error of its clock's rate."""
    return machine.clock.read() / machine.clock.rate
