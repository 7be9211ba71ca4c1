"""Simulates forced quorums, and checks invariants F1 and F2.

Each forced quorum begins a new generation of the ledger, with its own chain of versions.

* F1: A node does not start a group or fence a node on the basis of a superseded generation.
* F2: A generation begins with the ledger of the best-informed survivor, and keeps its settings and failures.
* F3: A node returns to an earlier generation only if the later one runs no group, and has admitted no lost node.

A node cannot know of a later generation until one of its frames arrives. Rule 24 protects the groups that another site
may have taken over, and nothing excuses their start. Before any other action in a storm, the simulated operator powers
such a host off, as docs/disaster-recovery.md requires.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from simulation.checks.chosen_ledgers import LedgerChain
from sundog.core.lead import forced_quorum
from sundog.core.ledger import forced_quorum_generations
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger_generation_filter import generation_of
from sundog.core.messages.events import QuorumForced
from sundog.core.messages.frames import Ballot, Body

if TYPE_CHECKING:
    from simulation.checks.invariants import Invariants
    from simulation.hardware.machine import Machine

_EPOCH_S = 1_800_000_000  # the wall-clock time at which a simulation begins


class ForcedQuorums:
    def __init__(self, invariants: "Invariants") -> None:
        self.invariants = invariants
        self.world = invariants.world
        self.chains: dict[int, LedgerChain] = {0: invariants.ballots}
        self.seen_generation: dict[str, int] = {}  # machine -> the latest generation that it has seen in a frame
        self.is_supervised = False
        self._survivors: dict[int, set[str]] = {}  # by generation

    def chain_of_ballot(self, ballot: Ballot) -> LedgerChain:
        return self.chains[forced_quorum_generations.ballot_generation(ballot)]

    def is_stale(self, machine: "Machine") -> bool:
        return machine.stored.ledger.generation != self.invariants.latest.generation

    # ---- the command

    def reachable_machines(self, at: str) -> list["Machine"]:
        """Return the hosts whose coordinators answer a request from host `at`."""
        wire = self.world.wire
        nodes = self.world.known_cluster(self.world.machines[at]).nodes
        return [
            machine
            for key, machine in self.world.machines.items()
            if self.world.is_up(key)
            and machine.name in nodes
            and any({(link, at, key), (link, key, at)}.isdisjoint(wire.cuts) for link in wire.qualities)
        ]

    def force(self, at: str) -> forced_quorum.ForceRefusal | None:
        """Run `sundog quorum force --yes` on host `at`. Return the reason for a refusal, or None."""
        machine = self.world.machines[at]
        machines = self.reachable_machines(at)
        survivors = [survivor.node.build_survivor_report(survivor.clock.read()) for survivor in machines]
        objection = forced_quorum.check_force(machine.node.cluster, survivors)
        if objection is None:
            now_us = int((_EPOCH_S + self.world.now) * 1_000_000)
            ledger = forced_quorum.build_first_ledger(machine.node.cluster, survivors, now_us, "an operator")
            self._begin(ledger, machines)
            machine.handle_event(QuorumForced(ledger))
        return objection

    def _begin(self, ledger: Ledger, survivors: Sequence["Machine"]) -> None:
        self.world.note(
            "operator", f"forces quorum on {', '.join(survivor.key for survivor in survivors)}: v{ledger.version}"
        )
        self._survivors[ledger.generation] = {machine.name for machine in survivors}
        known = [machine.stored.ledger for machine in survivors]
        self._check_first_ledger(ledger, max(known, key=lambda stored: (stored.generation, stored.version)))
        for name, device in self.world.devices.items():
            if name in ledger.written_off:
                device.last_ended_boot = max(
                    device.last_ended_boot, int(ledger.members[name].boot_id.rpartition(".")[2])
                )
        for machine in survivors:
            machine.disturbed_at = self.world.now
        self.chains[ledger.generation] = self.invariants.begin_generation(ledger)
        configured = {thing for group in self.world.cluster.groups.values() for thing in group.holds}
        for name, pool in self.world.pools.items():
            if f"pool {name}" not in configured:
                pool.export()  # by the operator: no surviving group inherits the right to force the import

    def _check_first_ledger(self, new: Ledger, known: Ledger) -> None:
        """Check F2. A ledger that was accepted but not chosen may be one version ahead, and may differ for
        that reason.
        """

        def set_by_operators(ledger: Ledger) -> object:
            return (
                ledger.maintenance,
                ledger.stretches,
                [(ledger.groups[name].wanted, ledger.groups[name].identities) for name in known.groups],
            )

        if new.version <= known.version and not self._skips_a_generation(new, known):
            self.invariants.fail("F2", f"the forced ledger is version {new.version}; a survivor has {known.version}")
        if (
            new.version == known.version + 1
            and not self._skips_a_generation(new, known)
            and set_by_operators(new) != set_by_operators(known)
        ):
            self.invariants.fail("F2", "the forced ledger has lost the operators' settings")
        # R2 forgets the failovers that the new ledger lacks, so it would not notice this loss.
        if (
            new.version == known.version + 1
            and not self._skips_a_generation(new, known)
            and any(new.groups[name].failures != entry.failures for name, entry in known.groups.items())
        ):
            self.invariants.fail("F2", "the forced ledger has lost the failures that a survivor knew")

    def _skips_a_generation(self, new: Ledger, known: Ledger) -> bool:
        """Return whether `new` may continue from a later generation than any survivor has entered."""
        return any(known.generation < generation < new.generation for generation in self.chains)

    def check_abandoned(self, machine: "Machine", chain: LedgerChain) -> None:
        if chain.latest.active_owners() or chain.latest.rejoined:
            self.invariants.fail("F3", f"{machine.key} leaves a generation that is still in use")

    # ---- F1

    def record_frame(self, machine: "Machine", body: Body) -> None:
        self.seen_generation[machine.key] = max(self.seen_generation.get(machine.key, 0), generation_of(body) or 0)

    def _is_taken_over(self, machine: "Machine", group: str) -> bool:
        """Return whether quorum was forced on one of the group's nodes at another site, which the host counts on."""
        cluster = self.world.known_cluster(machine)
        ledger = machine.stored.ledger
        if not group:
            return False
        return any(
            cluster.nodes[node].site != cluster.nodes[machine.name].site
            for generation, survivors in self._survivors.items()
            if generation > ledger.generation
            for node in survivors.intersection(cluster.groups[group].nodes, ledger.members)
            if node not in ledger.written_off
        )

    def check_action(self, machine: "Machine", action: str, group: str = "") -> bool:
        """Check F1 before a host starts a group or fences a node. Return False if the operator powers the host off."""
        if not self.is_stale(machine):
            return True
        is_supervised = self.is_supervised and not self._is_taken_over(machine, group)
        if not is_supervised or self.seen_generation.get(machine.key, 0) > machine.stored.ledger.generation:
            self.invariants.fail("F1", f"{machine.key} {action} by a ledger from before quorum was forced")
            return True
        machine.power_off("switched off by an operator: it does not hear the survivors")
        self.world.timeline.at(self.world.now + self.world.boot_s(), machine.power_on)
        return False
