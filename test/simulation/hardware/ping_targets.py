"""Simulates the pings of two nodes with `arbiter: ping`, to their targets and to each other's floating addresses.

Once a node has missed its peer for long enough to continue alone, at most one of the two reaches the targets in each
heartbeat interval. If `honest` is False both may, which is the case that this weaker mode does not protect against.
"""

from random import Random
from typing import TYPE_CHECKING

from sundog.core.messages.events import PingTargetsReached

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

#: The least gap between two successful rounds if the peer had the targets in between: one round was missed, at any
#: drift.
_GAP_BEATS = 1.6


class PingTargets:
    def __init__(self, world: "World", honest: bool = True) -> None:
        self.world = world
        self.honest = honest
        self.random: Random = world.random
        self.unreached: set[str] = set()  # machines cut off from the targets
        self.missed_at: dict[str, float] = {}  # machine -> when the targets were last out of its reach
        self.hidden = False  # addresses do not answer the other node
        self._side: Machine | None = None  # the node that reaches the targets during a partition
        self._reached: dict[str, float] = {}  # machine -> when it last reached them
        self._alone: tuple[str, float] = ("", float("-inf"))  # the last node that alone could reach them, and when

    def start(self, machine: "Machine") -> None:
        """Start the pings of a new coordinator, one round in each heartbeat interval."""
        machine.daemon_later(machine.pace.beat_s * self.random.random(), self._round, machine)

    def _round(self, machine: "Machine") -> None:
        machine.daemon_later(machine.pace.beat_s, self._round, machine)
        if not self._can_reach_targets(machine):
            self.missed_at[machine.key] = self.world.now
        elif machine.node.voting.roll.locator.arbiter is not None:
            self._reached[machine.key] = self.world.now
            if self._side is machine:
                self._alone = machine.key, self.world.now
            delay = 0.001 + 0.003 * self.random.random()
            machine.daemon_later(delay, self._answered, machine, machine.clock.read())

    def _answered(self, machine: "Machine", began_at: float) -> None:
        machine.handle_event(PingTargetsReached(began_at, self._answering_addresses(machine)))

    def _answering_addresses(self, machine: "Machine") -> dict[str, str]:
        """Return the addresses of the groups that are active on another host on the LAN."""
        return (
            {}
            if self.hidden
            else {
                group: "10.0.0.100"
                for other in self.world.machines.values()
                if other is not machine
                and other.smf is not None
                and not other.frozen
                and other.key not in self.unreached
                for group in other.smf.active
            }
        )

    def _can_reach_targets(self, machine: "Machine") -> bool:
        if machine.key in self.unreached:
            return False
        if not self.honest:
            return True
        side = self._side
        if side is not None and (not side.power or side.key in self.unreached or not _has_lost_peer(side)):
            side = self._side = None
        if side is None and _has_lost_peer(machine):
            side = self._side = machine
        return side in (None, machine) and not self._is_too_soon(machine)

    def _is_too_soon(self, machine: "Machine") -> bool:
        """Return whether the targets would change sides without this machine missing a round of pings."""
        (key, at) = self._alone
        last = self._reached.get(machine.key, float("-inf"))
        return key != machine.key and at > last and self.world.now < last + _GAP_BEATS * machine.pace.beat_s


def _has_lost_peer(machine: "Machine") -> bool:
    """Return whether the peer has been silent long enough for the targets to vote. Also true without a coordinator."""
    return machine.node is None or machine.clock.read() >= machine.node.voting.arbiter.silent_from()
