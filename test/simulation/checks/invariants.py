"""Checks the safety invariants after every step, from disks, power, clocks and resources.

L is `timing.timeout`.

* I1: No group is active on two machines that can write.
* I2: No group is active without a failfast deadline, unless its node is detached. No deadline is later than the lease
  allows.
* I3: The ledger never diverges and never goes back on a node. No node considers a ledger chosen that no majority has.
* I4: Epochs grow with every activation, and are never shared.
* I5: Nothing starts without a permit that agrees with the newest ledger. An import is forced only if the previous
  importer cannot write.
* I6: The ledger makes only `LEGAL_TRANSITIONS` transitions, and takes no group from a host that can still write.
* I7: No two nodes lead at the same time.
* I8: No lease is granted to a node with an active group that the ledger does not assign to it.
* I9: A host that was paused with its clock past its lease starts nothing, and is down or has a new lease within L.
* I10: Where fencing is required, a group is taken only from a boot that is known to have ended: its fence device or an
  operator has confirmed that, or the same host has booted again.
* I11: A new leader waits for every lease that an earlier leader may have granted.
* I12: A node discards its ledger for another one only while nothing is active on it.
* I13: A host that was paused past its lease begins no stop once its coordinator knows of its eviction.
* D1: No pool is imported from a stale half of a mirror without consent (hardware/mirrors.py).
* D2, D3, D4: No replicated group loses more than it may (replicated_writes.py).
* M1: A suspended group neither starts nor moves. Nothing starts on a drained node, except a group that returns to an
  affinity partner whose stop was aborted there, or to the source of its replica after a failed final round.

H1, about the reported health, is in reported_health.py. F1 and F2, about forced quorums, are in forced_quorums.py.
"""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from simulation.checks import placement_rules
from simulation.checks.chosen_ledgers import LedgerChain, LedgerDiverged
from simulation.checks.forced_quorums import ForcedQuorums
from simulation.event_trace import TraceLine
from simulation.fault_script import Script
from simulation.hardware.storage import Pool, SimulatedQuorumDevice
from sundog.config.model import Timing
from sundog.core.cause import codes
from sundog.core.ledger.forced_quorum_generations import ballot_generation
from sundog.core.ledger.ledger import (
    LEGAL_TRANSITIONS,
    OFFLINE,
    ONLINE,
    STARTING,
    STOP_FAILED,
    STOPPING,
    GroupEntry,
    Ledger,
)
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.messages import effects, frames
from sundog.core.messages.effects import Permit, VoteState
from sundog.core.messages.events import DiskReplied, Event, FrameReceived
from sundog.core.messages.frames import Block
from sundog.core.node import Node

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

NEVER = float("-inf")
_AGE_DRIFT = 0.11  # two clocks, each wrong by 5 %
#: Invariants that two nodes with ping targets give up. Their ledger may diverge, so only its consequences are checked.
WAIVED_WITH_PING_TARGETS = frozenset({"I3", "I4", "I5 permit", "I6", "I7", "I8", "I10", "I11", "M1", "S1"})


class InvariantViolation(AssertionError):
    """An invariant does not hold. The message names it, and gives the time and the preceding events.

    `script`, `at` (virtual seconds) and `lanes` are set if the violation happened in a random run.
    """

    script: Script | None = None
    at = 0.0
    lanes: Sequence[TraceLine] = ()

    @property
    def rule(self) -> str:
        """The name of the invariant, such as I1, L2 or R7, or a word such as "liveness" or "crash"."""
        return str(self).partition(":")[0]


class Invariants:
    def __init__(self, world: "World", holders: Iterable[str]) -> None:
        self.world = world
        self.ballots = LedgerChain(holders, self._check_chosen, self._has_store, self._on_bound)
        self.generations = ForcedQuorums(self)
        self.epochs: dict[str, tuple[int, str]] = {}  # group -> highest activated epoch, and the boot that activated it
        self._replaced_boots: set[str] = set()  # boots that a later boot has replaced in the ledger
        self._last_ledger: dict[str, Ledger] = {}  # machine -> its ledger after the last step
        self._led_until: dict[str, float] = {}  # machine -> end of its leadership, by its own clock
        self._lease_bound: dict[str, float] = {}  # machine -> latest lease end that its grants allow, by its own clock
        self.acknowledged_at: dict[str, float] = {}  # node -> its newest probe that a majority acknowledged
        self._led_stale: set[str] = set()  # nodes that last led a superseded generation
        self.waived: frozenset[str] = frozenset()
        if world.pings is not None:
            self.waived = WAIVED_WITH_PING_TARGETS if world.pings.honest else WAIVED_WITH_PING_TARGETS | {"I1", "I5"}

    def fail(self, rule: str, text: str) -> None:
        if rule in self.waived:
            return
        raise InvariantViolation(f"{rule}: {text}\n{self.world.format_trace()}")

    @property
    def latest(self) -> Ledger:
        return self.ballots.latest

    def begin_generation(self, first: Ledger) -> LedgerChain:
        """Switch to the chain that begins with `first`, after a forced quorum."""
        before = self.latest
        self.ballots.supersede()
        self.ballots = LedgerChain((), self._check_chosen, self._has_store, self._on_bound, first)
        self.epochs = {name: (entry.epoch, entry.boot_id) for name, entry in first.groups.items()}
        self._replaced_boots.clear()
        self.world.mirrors.forced(before, first)
        self.world.recovery_checker.forget_lost_failovers(first)
        self.world.on_ledger_chosen(before, first)
        return self.ballots

    # ---- I1, I2, I5: a resource gets its permit

    def check_resource_start(self, machine: "Machine", group: str, permit: Permit) -> None:
        self.world.note(machine.key, f"starts {group}.{permit.epoch}" + (" by force" if permit.force else ""))
        if machine.is_expiry_undetected:
            return  # The host cannot detect its pause, which docs/safety.md excludes. The others are still checked.
        for other in self.world.active_on(group):
            if other is not machine and other.can_write:
                self.fail("I1", f"{group} starts on {machine.key} while it is active on {other.key}")
        self._check_exclusive_resources(machine)
        if machine.is_paused_past_lease and not machine.is_pause_within_guard:
            self.fail("I9", f"{group} starts on {machine.key}, which was paused past its lease")
        self._check_permit(machine, group, permit)
        if machine.deadline is None:
            self.fail("I2", f"{group} starts on {machine.key} without a deadline in failfast")

    def _check_exclusive_resources(self, machine: "Machine") -> None:
        """Check I1 across groups: the same pool or address in two groups is as dangerous as one group on two hosts."""
        assert machine.smf is not None
        held = machine.smf.holds
        for other in self.world.machines.values():
            if other is not machine and other.can_write and other.smf is not None:
                for identity, group in other.smf.holds.items():
                    if identity in held:
                        self.fail(
                            "I1",
                            f"{identity} starts on {machine.key} with {held[identity]} while it is active on "
                            f"{other.key} with {group}",
                        )

    def _check_permit(self, machine: "Machine", group: str, permit: Permit) -> None:
        entry = self.latest.groups.get(group, GroupEntry())
        is_valid = (
            permit.group == group
            and permit.node == machine.name == entry.owner
            and permit.epoch == entry.epoch
            and entry.boot_id == machine.boot_id
            and entry.state != OFFLINE
        )
        if not is_valid:
            self.fail("I5 permit", f"{machine.key} has {permit}, but the ledger says {entry}")

    def check_after_pause(self, machine: "Machine", woke_at: float) -> None:
        """Check I9, one timeout after a host resumed from a pause past its lease. A later pause has its own check."""
        if (
            machine.woke_at == woke_at
            and machine.is_paused_past_lease
            and machine.smf is not None
            and machine.smf.active
        ):
            self.fail("I9", f"{machine.smf.active} is active on {machine.key} L after its pause, without a new lease")

    def check_stop(self, machine: "Machine", group: str) -> None:
        """Check I13. A coordinator without a lease or a complete vote file cannot tell how old an eviction is."""
        node = machine.node
        if node is None or not machine.is_paused_past_lease or machine not in self.world.active_on(group):
            return
        member = node.ledger.members.get(machine.name)
        is_evicted = member is None or not member.joined
        is_taken = not node.ledger.groups.get(group, GroupEntry()).is_assigned_to(machine.name, machine.boot_id)
        is_leased = node.lease_until is not None or (machine.deadline is not None and not node.unsure)
        if (is_evicted or is_taken) and is_leased and not self._is_detached(machine):
            self.fail("I13", f"{machine.key} stops {group}, although it knows that it was evicted during its pause")

    def check_pool_import(self, machine: "Machine", pool: Pool, permit: Permit) -> None:
        other = pool.open_elsewhere(machine)
        if other is not None and not machine.is_paused_past_lease:
            self.fail("I5", f"{machine.key} imports {pool.name} (force {permit.force}) while {other.key} has it open")

    # ---- I2: deadlines and leases

    def check_deadline(self, machine: "Machine") -> None:
        active = machine.smf.active if machine.smf else []
        if machine.deadline is None:
            if active and not self._is_detached(machine):
                self.fail("I2", f"{machine.key} disarms failfast while {active} is active")
            return
        bound = max(self._lease_bound.get(machine.key, NEVER), machine.clock.read())
        if machine.deadline > bound + 1e-6:
            self.fail("I2", f"{machine.key} sets its deadline {machine.deadline - bound:.3f} s beyond its lease")

    def check_grant(self, machine: "Machine", leader: str, grant: frames.Grant) -> None:
        """Check a grant that has reached a machine.

        A lease lasts at most L - guard from the heartbeat's send time (rule 3).
        """
        # A grant is no lease unless it answers a heartbeat of this coordinator run. Neither is a grant for a heartbeat
        # sent at the very instant of a pause, which may predate the pause (rule 12).
        is_reply = (
            machine.node is not None and machine.node._following._pending_heartbeats.get(grant.seq) == grant.sent_at
        )
        for group in machine.smf.active if machine.smf and is_reply and grant.sent_at > machine.woke_at else []:
            entry = self.latest.groups.get(group, GroupEntry())
            if (entry.owner, entry.boot_id) != (machine.name, machine.boot_id) or entry.state == OFFLINE:
                self.fail(
                    "I8", f"{leader} grants {machine.key} a lease while {group} is active there but not assigned to it"
                )
        timing = Timing(grant.lease_s) if grant.lease_s else machine.timing
        until = grant.sent_at + timing.timeout_s - timing.guard_s
        acknowledged_at = self.acknowledged_at.get(leader, NEVER)
        # A clock reading from before a pause cannot be converted to true time.
        grantor = self.world.machines.get(leader, machine)
        is_comparable = (
            is_reply and grant.sent_at > machine.woke_at and grantor.clock.read() > grantor.woke_at + timing.timeout_s
        )
        # A grant that expired in transit, for example to a frozen host, is no lease, and its leader may have died
        # since.
        if (
            is_comparable
            and machine.clock.read() < until
            and machine.clock.true_time(until) > acknowledged_at + timing.timeout_s
        ):
            self.fail("I2", f"{leader} grants {machine.key} a lease beyond what its own last acknowledged probe allows")
        if is_reply:
            self._extend_lease_bound(machine, until)

    def _extend_lease_bound(self, machine: "Machine", until: float) -> None:
        self._lease_bound[machine.key] = max(self._lease_bound.get(machine.key, until), until)

    def _is_detached(self, machine: "Machine") -> bool:
        """Return whether the node is detached in its own ledger.

        Its groups may have been released since; I6 checks that.
        """
        return machine.node is not None and machine.node.ledger.is_detached(machine.name, machine.boot_id)

    def _check_return(self, machine: "Machine", left: int) -> None:
        """Check F3 when a node leaves a generation for an earlier one, and switch to that chain."""
        chain = self.generations.chains[left]
        self.generations.check_abandoned(machine, chain)
        self.forget_machine(machine)
        if self.ballots is chain:
            chain.supersede()
            self.ballots = self.generations.chains[machine.stored.ledger.generation]
            self.ballots.resume()
            self.epochs = {name: (entry.epoch, entry.boot_id) for name, entry in self.latest.groups.items()}
            self._replaced_boots.clear()

    # ---- I3, I6: the ledger

    def check_store(self, machine: "Machine", before: VoteState) -> None:
        left = ballot_generation(before.highest_ballot)
        if ballot_generation(machine.stored.highest_ballot) < left:
            self._check_return(machine, left)
            return
        if machine.stored.blocks is before.blocks:
            return
        if machine.stored.ledger.generation > before.ledger.generation:
            if machine.stored.ledger.forced.survivors.get(machine.name) == machine.incarnation:
                machine.distrusted = ""
            return  # The node has dropped its blocks, and has acknowledged nothing in this generation yet.
        if machine.distrusted:
            self.fail("I3", f"{machine.key} votes with a vote file that is older than what it acknowledged")
        chain = self.generations.chains[machine.stored.ledger.generation]
        self._check_no_divergence(
            lambda: chain.record_node_vote(
                machine.name, machine.stored.store_id, dict(before.blocks), dict(machine.stored.blocks)
            )
        )

    def check_device_read(self, disk: SimulatedQuorumDevice, block: Block, blocks: tuple[Block, ...]) -> None:
        self._check_no_divergence(
            lambda: self.generations.chain_of_ballot(block.bal).record_device_vote(
                disk.name, disk.store_id, block, blocks
            )
        )

    def forget_machine(self, machine: "Machine") -> None:
        """Forget which ledger and generation the machine had seen, because its vote file is gone."""
        self._last_ledger.pop(machine.key, None)
        self.generations.seen_generation.pop(machine.key, None)

    def forget_unstored_ledger(self, machine: "Machine") -> None:
        """Forget a ledger on which the machine has not acted. An evicted node resets before it stores that ledger."""
        self._last_ledger[machine.key] = machine.stored.ledger

    def check_ledger_discard(self, machine: "Machine") -> None:
        """Check I12 when a coordinator is about to discard its vote file."""
        if machine.smf is not None and machine.smf.active:
            self.fail("I12", f"{machine.key} discards its ledger while {machine.smf.active} is active there")

    def _has_store(self, holder: str, life: str) -> bool:
        if holder in self.world.partitions:
            return self.world.partitions[holder].store_id == life
        machine = self.world.machines.get(holder)
        return machine is not None and machine.stored.store_id == life and not machine.distrusted

    def _on_bound(self, writer: str) -> None:
        if self.world.liveness is not None:
            self.world.liveness.stable_hosts(writer)

    def _check_no_divergence(self, check) -> None:  # type: ignore[no-untyped-def]
        try:
            check()
        except LedgerDiverged as error:
            self.fail("I3", str(error))

    def daemon_started(self, machine: "Machine") -> None:
        self._lease_bound.pop(machine.key, None)
        self._led_until.pop(machine.key, None)

    def check_step(self, machine: "Machine", now: float) -> None:
        """Check after each step that the node's ledger is a chosen one, and that a new leader is entitled to lead."""
        node = machine.node
        assert node is not None
        if node.former.is_abandoned(node.voting.generation):
            return  # this run only stores its former vote, which `check_store` checks
        ledger = node.ledger
        previous = self._last_ledger.get(machine.key)
        if ledger is not previous:
            self._last_ledger[machine.key] = ledger
            chain = self.generations.chains[ledger.generation]
            if self.world.pings is not None and node.leader == machine.name:
                chain.follow(ledger)
            if previous is not None and (ledger.generation, ledger.version) < (previous.generation, previous.version):
                self.fail("I3", f"{machine.key} goes back from version {previous.version} to {ledger.version}")
            reason = chain.why_not_chosen(ledger)
            if reason:
                self.fail("I3", f"{machine.key} wrongly considers its ledger chosen: {reason}")
        until = node.leads_until
        led_until = self._led_until.get(machine.key, NEVER)
        if until != led_until:
            if until > now:
                self._led_until[machine.key] = until
            if led_until <= now < until and not self.generations.is_stale(machine):
                self._check_single_leader(machine)
                self._check_waits_for_leases(machine, node)

    def check_leadership(self, machine: "Machine", now: float, until: float) -> None:
        """Record a leader's newest acknowledgement before the step's effects run, because they may grant leases based
        on it.
        """
        node = machine.node
        if until <= now or node is None:
            return
        if until > now + Timing(node.voting.writer.own.timeout_s).authority_s + 1e-6:
            self.fail("I11", f"{machine.key} intends to lead for {until - now:.3f} s, longer than voters wait for it")
        # A leader's own lease counts from its last probe that a majority acknowledged, and outlasts its leadership.
        probed_at = node.voting.acknowledged_at
        timing = Timing(node.ledger.lease_s(node.cluster.timing, machine.name))
        self._extend_lease_bound(machine, probed_at + timing.timeout_s - timing.guard_s)
        (self._led_stale.add if self.generations.is_stale(machine) else self._led_stale.discard)(machine.name)
        if probed_at > machine.woke_at:
            self.acknowledged_at[machine.name] = max(
                machine.clock.true_time(probed_at), self.acknowledged_at.get(machine.name, NEVER)
            )

    def _check_single_leader(self, machine: "Machine") -> None:
        """Check I7 when a node begins to lead. The guard covers a pause of the clock that is shorter than the guard.

        A node that cannot detect a longer pause yet may lead on the basis of old replies, but no majority accepts its
        writes.
        """
        if machine.is_pause_undetected:
            return
        for other in self.world.machines.values():
            paused = other.clock.read() < other.woke_at + other.pace.timeout_s
            slack = machine.pace.guard_s if paused else 0.0
            if other.is_pause_undetected:
                slack = float("inf")
            if (
                other is not machine
                and other.node is not None
                and not other.frozen
                and not other.stalled
                and other.node.leads_until > other.clock.read() + slack
                and not self.generations.is_stale(other)
            ):
                self.fail("I7", f"{machine.key} begins to lead while {other.key} leads")

    def _check_waits_for_leases(self, machine: "Machine", node: Node) -> None:
        """Check I11: a new leader counts other leaders' leases from no earlier than their last acknowledged probe."""
        if node.voting.led_at <= machine.woke_at:
            return
        counts_from = machine.clock.true_time(node.voting.led_at)
        for name, probed_at in self.acknowledged_at.items():
            # A voter measures the age with its own clock. The wait that follows has the opposite error.
            slack = max(machine.pace.guard_s, _AGE_DRIFT * (self.world.now - probed_at))
            if name != machine.name and probed_at > counts_from + slack and name not in self._led_stale:
                self.fail(
                    "I11",
                    f"{machine.key} leads and waits for leases from {counts_from:.3f} s on, but a "
                    f"majority has acknowledged {name} at {probed_at:.3f} s",
                )

    def _check_chosen(self, before: Ledger, after: Ledger) -> None:
        if after.version != before.version + 1:
            self.fail("I6", f"version {after.version} follows {before.version}")
        for name, entry in after.groups.items():
            old = before.groups.get(name, GroupEntry())
            if entry is not old and entry != old:
                force = " force" if entry.force else ""
                self.world.note(
                    "ledger",
                    f"v{after.version} {name}: {old.state} {old.owner}.{old.epoch} -> "
                    f"{entry.state} {entry.owner}.{entry.epoch}{force} ({entry.reason})",
                )
                self._check_transition(name, old, entry)
                self._check_released(name, old, entry)
                self._check_fenced(name, old, entry, after)
                self.world.recovery_checker.check_entry_change(name, old, entry)
        self._check_maintenance(before, after)
        self.world.strays.check_starts(before, after)
        for violation in placement_rules.placement_violations(self.world.cluster, before, after):
            self.fail("P1", violation)
        for node, member in before.members.items():
            later = after.members.get(node, member)
            if later.boot_id != member.boot_id:
                self._replaced_boots.add(member.boot_id)
                if later.boot_id in self._replaced_boots:
                    self.fail("I6", f"{node} goes back from {member.boot_id} to {later.boot_id}, an earlier boot")
        self.world.on_ledger_chosen(before, after)

    def _is_rejoining_partner(self, name: str, entry: GroupEntry, ledger: Ledger) -> bool:
        group = self.world.cluster.groups.get(name)
        return (
            group is not None
            and entry.cause.code == codes.DRAINED
            and any(
                other in (*group.rules.together, group.pool_group)
                and one.owner == entry.owner
                and one.cause.code == codes.STOP_ABORTED
                for other, one in ledger.groups.items()
            )
        )

    def _check_maintenance(self, before: Ledger, after: Ledger) -> None:
        """Check M1."""
        for name, entry in after.groups.items() if before.maintenance else ():
            old = before.groups.get(name, GroupEntry())
            starts = entry.epoch != old.epoch
            if (
                starts
                and after.maintenance.get(f"node {entry.owner}") == before.maintenance.get(f"node {entry.owner}", 0)
                and not self._is_rejoining_partner(name, entry, after)
                and not (entry.cause.code == codes.FINAL_ROUND_FAILED and entry.owner == old.owner)
            ):
                self.fail("M1", f"{name} starts on {entry.owner}, which is drained")
            suspension = find_failover_block(before.maintenance, name)
            if suspension is None or find_failover_block(after.maintenance, name) is None:
                continue
            if starts or (entry.state == STOPPING and old.state == ONLINE and entry.target):
                self.fail(
                    "M1", f"{name} goes to {entry.target or entry.owner} ({entry.reason}), though it is suspended"
                )

    def _check_transition(self, name: str, old: GroupEntry, new: GroupEntry) -> None:
        violation: str | None = None
        if new.epoch == old.epoch:
            # Only after an unproven stop may a blocked group start again, and only on its owner (rule 10).
            is_unproven = old.state == STOP_FAILED and old.cause.code == codes.STOP_UNPROVEN
            if not (_can_reach(old.state, new.state, starting=False) or (is_unproven and new.state == STARTING)):
                violation = f"{old.state} -> {new.state} in one epoch"
            elif old.owner != new.owner and old.state != OFFLINE:
                violation = f"owner {old.owner} -> {new.owner} in one epoch"
        elif new.epoch != old.epoch + 1:
            violation = f"epoch {old.epoch} -> {new.epoch}"
        elif not (_can_reach(old.state, OFFLINE, starting=False) and _can_reach(STARTING, new.state, starting=False)):
            violation = f"{old.state} -> {new.state} with a new epoch"
        if violation:
            self.fail("I6", f"group {name}: {violation}")

    def _check_released(self, name: str, old: GroupEntry, new: GroupEntry) -> None:
        if old.state == OFFLINE or (new.epoch == old.epoch and new.state != OFFLINE):
            return
        for machine in self.world.active_on(name):
            if machine.name == old.owner and machine.can_write:
                self.fail("I6", f"the ledger takes {name} from {machine.key} ({new.reason}), where it is still active")

    def _check_fenced(self, name: str, old: GroupEntry, new: GroupEntry, after: Ledger) -> None:
        """Check I10 for a group that is taken by force. An orderly stop is confirmed by the owner itself."""
        cluster = self.world.cluster
        owner = old.owner
        forced = (
            new.force and not old.force and old.state != OFFLINE and new.exclusive_resources == old.exclusive_resources
        )
        if not forced or owner not in cluster.fence or cluster.recovery.fencing != "required":
            return
        device = self.world.devices[owner]
        member = after.members[owner]
        # Another boot of the same host is a member, or the host has booted since and stops whatever came up with it.
        followed = (member.boot_id != old.boot_id and member.hostid == device.machine.hostid) or int(
            old.boot_id.rpartition(".")[2]
        ) < device.machine.ran_in
        if not followed and not device.is_confirmed_off(old.boot_id):
            self.fail(
                "I10", f"the ledger takes {name} from {old.boot_id} ({new.reason}) before that is known to be off"
            )

    # ---- I4

    def check_epoch(self, machine: "Machine", effect: effects.Activate) -> None:
        epoch = effect.permit.epoch
        boot = machine.boot_id
        highest, activated_by = self.epochs.get(effect.group, (0, ""))
        self.world.note(machine.key, f"activate {effect.group}.{epoch}: {effect.permit.reason}")
        if epoch < highest or (epoch == highest and activated_by != boot):
            self.fail("I4", f"{boot} activates {effect.group} with epoch {epoch}; {activated_by} had {highest}")
        self.epochs[effect.group] = (epoch, boot)

    # ---- after all faults have ended

    def unmet_expectations(self) -> list[str]:
        """Describe each group that is not in its wanted state. The list is empty if all is well."""
        problems = []
        for name in self.world.cluster.groups:
            entry = self.latest.groups.get(name, GroupEntry())
            online = [machine.key for machine in self.world.active_on(name) if machine.can_write]
            failed = {failure.node for failure in entry.failures}
            healthy = [
                node
                for node in placement_rules.allowed_nodes(self.world.cluster, self.latest, name)
                if node not in failed and self.world.is_up(node) and self.world.replication.with_data(name, [node])
            ]
            blocked = placement_rules.is_blocked(self.world.cluster, self.latest, name)
            wanted = entry.wanted == ONLINE and healthy and not blocked
            if wanted and not (len(online) == 1 and entry.state == ONLINE):
                problems.append(
                    f"{name} should be online, it is {entry.state} at {entry.owner}, active on {online} "
                    f"({entry.reason})"
                )
            if entry.wanted == OFFLINE and online and not blocked:
                problems.append(f"{name} should be offline, it is active on {online}")
            problems += self.world.recovery_checker.unserved_resources(name) if wanted and online else []
        return problems


def _can_reach(state: str, end: str, *, starting: bool) -> bool:
    """Return whether legal transitions lead from `state` to `end`. A new start is allowed only if `starting`."""
    seen = {state}
    todo = [state]
    while todo:
        for after in LEGAL_TRANSITIONS[todo.pop()]:
            if after not in seen and (starting or after != STARTING):
                seen.add(after)
                todo.append(after)
    return end in seen


def list_grants(node: str, event: Event) -> list[tuple[str, frames.Grant]]:
    """Return the grants that reach the node over a link or through a quorum disk, each with its sender."""
    if type(event) is FrameReceived and type(event.body) is frames.Grant:
        return [(event.sender, event.body)]
    if type(event) is not DiskReplied:
        return []
    return [
        (block.writer, grant)
        for block in event.blocks or ()
        if block.note is not None and block.writer != node
        for grant in block.note.sections.get(node, block.note).grants
    ]
