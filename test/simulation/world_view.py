"""Read-only queries on a world: which hosts are up, where groups are active, and what the ledger says."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from simulation.hardware.machine import Machine
from simulation.hardware.smf import SimulatedSmf
from simulation.world_builder import WorldBuilder
from sundog.core.ledger.ledger import OFFLINE, GroupEntry
from sundog.core.vote import site_votes, voters

if TYPE_CHECKING:
    from simulation.checks.invariants import Invariants


class WorldView(WorldBuilder):
    """The queries of `World`. `invariants`, which knows the chosen ledger, exists once the machines are built."""

    invariants: "Invariants"

    def __init__(self, seed: int, timeout_s: float, links: int, drift: float) -> None:
        super().__init__(seed, timeout_s, links, drift)
        self._times: dict[tuple[str, str, str], float] = {}  # (event, node, group) -> when it last happened

    @property
    def members(self) -> list[str]:
        """The hosts in the active configuration."""
        return [key for key, machine in self.machines.items() if machine.name in self.cluster.nodes]

    def is_up(self, key: str) -> bool:
        machine = self.machines[key]
        return machine.power and machine.node is not None and not machine.frozen and not machine.stalled

    def smf(self, key: str) -> SimulatedSmf:
        smf = self.machines[key].smf
        assert smf is not None, f"{key} has no power"
        return smf

    def active_on(self, group: str) -> list[Machine]:
        return [
            machine
            for machine in self.machines.values()
            if machine.power
            and machine.smf is not None
            and group in machine.smf.groups
            and machine.smf.groups[group].active
        ]

    def entry(self, group: str) -> GroupEntry:
        """Return the group's entry in the newest chosen ledger."""
        return self.invariants.latest.groups.get(group, GroupEntry())

    def owner(self, group: str) -> str | None:
        entry = self.entry(group)
        return None if entry.state == OFFLINE else entry.owner

    def online(self, group: str) -> str | None:
        """Return the node on which the group is online, both in the ledger and in fact."""
        entry = self.entry(group)
        active = [machine for machine in self.active_on(group) if machine.can_write]
        return entry.owner if entry.state == "online" and [m.name for m in active] == [entry.owner] else None

    def joined(self, key: str) -> bool:
        """Return whether the host's current boot has joined the cluster."""
        member = self.invariants.latest.members.get(self.machines[key].name)
        return member is not None and member.joined and member.boot_id == self.machines[key].boot_id

    def voters(self) -> Mapping[str, str]:
        """Return the active voters with their store IDs."""
        return self.invariants.latest.voters

    def has_all_voters(self, aside: str = "") -> bool:
        """Return whether every wanted voter but `aside` votes, with its current store ID."""
        latest = self.invariants.latest
        return not latest.next_voters and latest.voters == {
            name: self._store_id(name) for name in site_votes.wanted_names(self.cluster, latest) if name != aside
        }

    def _store_id(self, voter: str) -> str:
        if voter in self.partitions:
            return self.partitions[voter].store_id
        return voters.PING if voter == voters.ARBITER else self.machines[voter].stored.store_id

    def leader(self) -> str | None:
        return next(
            (
                machine.key
                for machine in self.machines.values()
                if self.is_up(machine.key) and machine.node is not None and machine.node.leader == machine.name
            ),
            None,
        )

    def started(self, key: str, group: str) -> float:
        """Return when the group last came online on the host, or -inf."""
        return self._times.get(("started", key, group), float("-inf"))

    def stopped(self, key: str, group: str) -> float:
        """Return when the group last became inactive on the host, by a stop or a power loss, or -inf."""
        return self._times.get(("stopped", key, group), float("-inf"))
