"""Checks liveness during faults, from hosts, links and disks alone and never from a node's beliefs.

The stable partition consists of the hosts that, for the last 10 L, have run without interruption and reached each other
in both directions over a good link. Together with the disks that all of them reached, they must have a majority of the
votes. With ping targets, it consists of both hosts, or of one whose peer has been off for that long.

There is no stable partition while a host outside it leads, or for L afterwards. A node that this leader cannot reach in
both directions is cut off even if others reach it, and an isolated leader keeps writing to the disks until it notices.
A node counts as a leader once a voter has accepted its ballot, because that voter waits for it even if it dies before
it has a majority. A leader that has lost its path to a disk that it needs is outside too. There is also no stable
partition while hosts across a cut, too recently disturbed to be stable, have a majority with the same disks.

* L1: While there is a stable partition, no group that it could run stays offline for 10 L.
* R1: The same holds for a group that a stable host could start, although the group has failed or is unhealthy there
  (group_waits.py checks both).
* L2: No stable host is reset, except for a failed stop, or if within L another host was disturbed that it could not
  reach, that knew only old voters, that has booted, or that had just been elected. Nor is L2 checked
  while a stable host lacks the configuration and has lost the majority of the voters that it knows.
* L3: Whatever the links do, no host of a pair is reset while both have long run and reached all their quorum devices.
  The same holds for up to eight hosts with a quorum disk, if no exchange has taken over a quarter of an interval,
  except for a host that no router has answered within the last 2 L.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import combinations
from typing import TYPE_CHECKING

from simulation.checks import exemptions
from simulation.checks.group_waits import WaitChecker
from sundog.config.model import DiskHolder
from sundog.config.sections.quorum_devices import ENSEMBLE
from sundog.core.ledger.ledger import STOP_FAILED
from sundog.core.vote import paxos, voters

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_LIMIT_TIMEOUTS = 10  # in L
_MAX_DELAY = 0.05  # in L: a link with longer delays is not good
_MAX_RELAY_DELAY = 0.0125  # in L, for a write and again for a read: the limit of a disk that carries votes
NEVER = float("-inf")


class LivenessChecker:
    """Checks L1 to L3 and R1, polling four times in each L.

    Hosts and disks record the exact time of their faults. A storm reports its link faults, which may end before the
    next poll.
    """

    def __init__(self, world: "World") -> None:
        self.world = world
        timeout_s = world.cluster.timing.timeout_s
        self.long_s = _LIMIT_TIMEOUTS * timeout_s
        self._every_s = timeout_s / 4
        self._max_delay_s = _MAX_DELAY * timeout_s
        self._disconnected_at: dict[
            frozenset[str], float
        ] = {}  # two hosts -> when a frame between them was last lost or late
        self._no_path: dict[tuple[str, str], float] = {}  # disk, host -> when the host last failed to reach the disk
        self._too_slow_at = NEVER  # when a disk was last too slow to carry votes
        self._unplugged_at: dict[str, float] = {}  # host -> when no router last answered it
        self._unplugged_since: dict[str, float] = {}  # host -> when that began, apart from pauses of less than 2 L
        self._outsider_at = NEVER  # when a host outside the stable partition last led
        self._elected: dict[str, float] = {}  # node -> when a voter last accepted its ballot
        self._lagged: dict[str, float] = {}  # host -> when it last lacked the active configuration
        self._powered_at: dict[str, float] = {}  # host -> when it last had power
        self._labels: dict[str, int] = {}  # disk -> its label count at the last poll
        self._fetch_hindered_at = NEVER  # when the configuration last changed, or a fault kept hosts from fetching it
        self._cluster = world.cluster
        self._waits = WaitChecker(world, self.long_s)
        world.liveness = self
        world.timeline.at(world.now, self._poll)

    def _poll(self) -> None:
        world = self.world
        self.record_link_faults()
        self._record_disk_faults()
        self._unplugged_since.update({key: world.now for key in world.unplugged if not self._was_just_unplugged(key)})
        self._unplugged_at.update(dict.fromkeys(world.unplugged, world.now))
        self._powered_at.update({key: world.now for key, machine in world.machines.items() if machine.power})
        stable = self.stable_hosts()
        self._record_lagging_hosts(stable)
        self._waits.check(stable, self._list_troubled_hosts(), self._list_unconfigured_groups(stable))
        if world.pings is None:
            world.recovery_checker.check_aborted_stops(stable)
            world.repair_checker.check_stranded_groups(stable)
        world.timeline.at(world.now + self._every_s, self._poll)

    def _record_lagging_hosts(self, stable: set[str]) -> None:
        """Record the hosts that lack the configuration, until 10 L after they could have fetched it."""
        world = self.world
        lagging = {key for key, machine in world.machines.items() if world.known_cluster(machine) is not world.cluster}
        is_stop_hindered = bool(world.failing or world.blocked_stops) or world.slowness != 1
        if self._cluster is not world.cluster or stable <= lagging or stable & world.lagging or is_stop_hindered:
            self._cluster = world.cluster
            self._fetch_hindered_at = world.now
        if world.now < self._fetch_hindered_at + self.long_s:
            self._lagged.update(dict.fromkeys(lagging, world.now))

    def _list_troubled_hosts(self) -> set[str]:
        world = self.world
        since = world.now - self.long_s
        cut_off = {key for pair, at in self._disconnected_at.items() if at >= since for key in pair}
        return cut_off | {
            key
            for key, machine in world.machines.items()
            if not world.is_up(key) or machine.disturbed_at >= since or machine.is_disk_fenced
        }

    # ---- the stable partition

    def record_link_faults(self) -> None:
        """Record the pairs of hosts without a good link.

        The fault lasts until delayed frames have arrived, because a leader's old frame still counts.
        """
        wire = self.world.wire
        bad = {
            link for link, quality in wire.qualities.items() if quality.loss or quality.longest_s > self._max_delay_s
        }
        machines = self.world.machines
        mistimed = {key for key, machine in machines.items() if machine.timing != self.world.cluster.timing}
        if not (wire.cuts or wire.ways or bad or mistimed):
            return
        good = [link for link in wire.qualities if link not in bad]
        last_s = max(quality.longest_s for quality in (*wire.qualities.values(), *wire.ways.values()))
        for one, other in combinations(machines, 2):
            if one in mistimed or other in mistimed or not any(self._is_link_good(link, one, other) for link in good):
                pair = frozenset((one, other))
                self._disconnected_at[pair] = max(self.world.now + last_s, self._disconnected_at.get(pair, NEVER))

    def _is_link_good(self, link: str, one: str, other: str) -> bool:
        wire = self.world.wire
        return all(way not in wire.cuts and way not in wire.ways for way in ((link, one, other), (link, other, one)))

    def _record_disk_faults(self) -> None:
        for name, disk in self.world.partitions.items():
            relabelled = self._labels.setdefault(name, disk.labels) != disk.labels
            self._labels[name] = disk.labels
            disk.late_s = 2 * self._max_delay_s  # a write and a read
            if disk.slowest_s > _MAX_RELAY_DELAY * self.world.cluster.timing.timeout_s:
                self._too_slow_at = self.world.now
            bad = relabelled or disk.hung or disk.failing or disk.slowest_s > self._max_delay_s
            for key in self.world.machines if bad else disk.unreachable:
                self._no_path[name, key] = self.world.now
            for key, until in disk.delayed_until.items():
                self._no_path[name, key] = max(until, self._no_path.get((name, key), NEVER))

    def stable_hosts(self, elected: str = "") -> set[str]:
        """Return the hosts of the stable partition, if there is one.

        `elected` is a node whose ballot a voter has just accepted.
        """
        world = self.world
        since = self.world.now - self.long_s
        if elected:
            self._elected[elected] = world.now
        hosts = {
            key
            for key, machine in world.machines.items()
            if world.is_up(key)
            and machine.disturbed_at < since
            and machine.timing == world.cluster.timing
            and machine.name in world.cluster.nodes
            and not world.invariants.generations.is_stale(machine)
        }
        apart = [pair for pair, at in self._disconnected_at.items() if at >= since and pair <= hosts]
        while apart:
            # Remove all the hosts with the most broken connections. Of two hosts that cannot reach each other, neither
            # is stable.
            missing = Counter(key for pair in apart for key in pair)
            hosts -= {key for key, count in missing.items() if count == max(missing.values())}
            apart = [pair for pair in apart if pair <= hosts]
        if world.pings is not None:
            is_able = len(hosts) == len(world.machines) or any(self._may_continue_alone(key, since) for key in hosts)
            return hosts if since >= 0 and is_able else set()
        nodes = {
            world.machines[key].name: world.machines[key].stored.store_id
            for key in hosts
            if not world.machines[key].distrusted
        }
        disks = {
            name: disk.store_id
            for name, disk in world.partitions.items()
            if all(self._no_path.get((name, key), NEVER) < since for key in hosts)
        }
        # A voter change that can no longer be undone needs both sets, whether it has been chosen or not.
        before = voters.configured_set(world.first)
        sets = [
            voter_set
            for ledger in world.invariants.ballots.possible_ledgers()
            for voter_set in voters.active_sets(ledger, before)
        ]
        # A vote that is set aside excuses nothing: a majority of the sets that include it must be enough too.
        whole_sets = [
            {**ledger.set_aside, **voter_set}
            for ledger in world.invariants.ballots.possible_ledgers()
            for voter_set in voters.active_sets(ledger, before)
        ]
        has_majority = any(voters.has_quorum(counted, {**nodes, **disks}) for counted in (sets, whole_sets))
        # Disks alone may be a majority, but a host has to lead.
        able = nodes and since >= 0 and has_majority
        outside = [
            one
            for key, one in world.machines.items()
            if (not able or key not in hosts) and not world.invariants.generations.is_stale(one)
        ]
        if any(is_leading(host) or host.name == elected for host in outside):
            self._outsider_at = world.now
        ruled = world.now < self._outsider_at + world.cluster.timing.timeout_s
        return hosts if able and not ruled and not self._has_rival_partition(hosts, sets) else set()

    def _may_continue_alone(self, key: str, since: float) -> bool:
        """Return whether the host has its vote and that of the ping targets, and its peer has been off since then."""
        world = self.world
        machine = world.machines[key]
        stored = machine.stored
        accepted = paxos.newest_block(stored.blocks.values())
        ledgers = [stored.ledger] if accepted is None else [stored.ledger, accepted.ledger]
        sets = [voter_set for ledger in ledgers for voter_set in voters.active_sets(ledger, {})]
        return (
            all(other is machine or self._powered_at.get(other.key, NEVER) < since for other in world.machines.values())
            and world.pings.missed_at.get(key, NEVER) < since
            and not machine.distrusted
            and voters.has_quorum(sets, {machine.name: stored.store_id, voters.ARBITER: voters.PING})
        )

    def _has_rival_partition(self, hosts: set[str], sets: Sequence[voters.VoterSet]) -> bool:
        """Return whether recently disturbed hosts that are cut off from `hosts` could elect a leader with the same
        disks.
        """
        world = self.world
        lately = self.world.now - self.world.cluster.timing.timeout_s
        others = [
            machine
            for key, machine in world.machines.items()
            if key not in hosts
            and world.is_up(key)
            and all(self._disconnected_at.get(frozenset((key, host)), NEVER) > lately for host in hosts)
        ]
        store_ids = {host.name: host.stored.store_id for host in others if not host.distrusted}
        return bool(store_ids) and voters.has_quorum(
            sets, {**store_ids, **{name: disk.store_id for name, disk in world.partitions.items()}}
        )

    # ---- requirements on the stable partition

    def _list_lagging_hosts(self, stable: set[str]) -> list["Machine"]:
        """Return the stable hosts that lacked the active configuration within the last L."""
        since = self.world.now - self.world.cluster.timing.timeout_s
        return [self.world.machines[key] for key in stable if self._lagged.get(key, NEVER) > since]

    def _list_unconfigured_groups(self, stable: set[str]) -> set[str]:
        """Return the groups that may wait for a configuration: those that an operator has changed."""
        world = self.world
        if not self._list_lagging_hosts(stable):
            return set()
        if self._has_lost_known_voters(stable):
            return set(world.cluster.groups)
        versions = (world.first, *world.configurations.values())
        is_forced = len(world.invariants.generations.chains) > 1  # nobody knows what the lost side has changed
        return {
            name
            for name, group in world.cluster.groups.items()
            if is_forced or any(version.groups.get(name) != group for version in versions)
        }

    def _has_lost_known_voters(self, stable: set[str]) -> bool:
        """Return whether no majority of a lagging host's voters is left to show it their successors."""
        world = self.world
        since = world.now - self.long_s
        for machine in self._list_lagging_hosts(stable):
            known = machine.stored.ledger.voters or voters.configured_set(world.known_cluster(machine))
            disks = [name for name in world.partitions if self._no_path.get((name, machine.key), NEVER) < since]
            if not voters.can_reach_quorum((known,), known.keys() - {*stable, *disks, voters.ARBITER}):
                return True
        return False

    def check_reset(self, machine: "Machine", reason: str) -> None:
        """Check L2 and L3 for a host that is about to be reset."""
        world = self.world
        stuck = any(
            ((entry.state == STOP_FAILED and machine.has_failed_stop) or entry.stops_by_reset)
            and entry.owner == machine.name
            for entry in world.invariants.latest.groups.values()
        )
        # If an ensemble is the only voter, its polling delay, the authority period A and two exchanges leave an owner
        # no time for a rival candidate.
        slow = world.invariants.latest.voters.keys() == {ENSEMBLE}
        stable = self.stable_hosts()
        if machine.key not in stable:
            if not stuck and not self._may_have_used_grace(machine) and self._can_rely_on_devices():
                world.invariants.fail("L3", f"{machine.key} is reset ({reason}), though all reach their devices")
            return
        if stuck:
            world.cost_checker.check_reset(machine)
            world.exemptions[exemptions.RESET_FOR_RESOURCE.name] += 1
        elif slow:
            world.exemptions[exemptions.RESET_WITH_ENSEMBLE.name] += 1
        elif self._has_lost_known_voters(stable):
            world.exemptions[exemptions.RESET_WITH_OLD_CONFIGURATION.name] += 1
        elif self._had_to_wait(machine.key):
            world.exemptions[exemptions.RESET_IN_ELECTION.name] += 1
        else:
            world.invariants.fail("L2", f"{machine.key} is reset ({reason}), though it is stable")

    def _was_just_unplugged(self, key: str) -> bool:
        return self._unplugged_at.get(key, NEVER) > self.world.now - 2 * self.world.cluster.timing.timeout_s

    def _may_have_used_grace(self, machine: "Machine") -> bool:
        """Return whether the host may have been isolated for 3 L, or for as long as `max_loss` allows."""
        world = self.world
        if len(world.machines) <= 2 or not self._was_just_unplugged(machine.key):
            return False
        entries = world.invariants.latest.groups.values()
        has_replica = any(entry.replica is not None and entry.owner == machine.name for entry in entries)
        return has_replica or self._unplugged_since[machine.key] < world.now - 3 * world.cluster.timing.timeout_s

    def _can_rely_on_devices(self) -> bool:
        """Return whether all hosts have been undisturbed for 10 L, and each has had a majority through the devices."""
        world = self.world
        since = world.now - self.long_s
        self._record_disk_faults()
        devices = {name: disk.store_id for name, disk in world.partitions.items()}
        sets = [
            voter_set
            for ledger in world.invariants.ballots.possible_ledgers()
            for voter_set in voters.active_sets(ledger, voters.configured_set(world.first))
        ]
        has_disk_link = (
            len(world.machines) <= 8
            and self._too_slow_at < since
            and all(at < since for at in self._lagged.values())
            and any(
                isinstance(disk, DiskHolder) and all(map(disk.is_attached_to, world.cluster.nodes))
                for disk in world.cluster.holders.values()
            )
        )
        if has_disk_link:
            devices.update({host.name: host.stored.store_id for host in world.machines.values() if not host.distrusted})
        return (
            len(world.machines) == len(world.cluster.nodes)
            and (has_disk_link or len(world.machines) == 2)
            and all(at < since for at in self._no_path.values())
            and all(
                world.is_up(key)
                and machine.disturbed_at < since
                and machine.timing == world.cluster.timing
                and not world.invariants.generations.is_stale(machine)
                and voters.has_quorum(sets, {machine.name: machine.stored.store_id, **devices})
                for key, machine in world.machines.items()
            )
        )

    def _had_to_wait(self, key: str) -> bool:
        """Return whether, within L, another host had a fault that may have delayed the election.

        A host that this one could not reach may have been the leader or a candidate. A host that knew other voters
        asked for a vote and then had too few. A newly elected host was the second leader to die within L, and each is
        waited for. A host that has just booted may stand at once, because it may be the last leader.
        """
        since = self.world.now - self.world.cluster.timing.timeout_s
        in_force = self.world.invariants.latest.admitted_voters
        return any(
            other.disturbed_at > since
            and (
                self._disconnected_at.get(frozenset((key, other.key)), NEVER) > since
                or other.stored.ledger.admitted_voters != in_force
                or self._elected.get(other.name, NEVER) > since
                or other.booted_at > since
            )
            for other in self.world.machines.values()
        )


def is_leading(machine: "Machine") -> bool:
    return machine.node is not None and machine.clock.read() < machine.node.leads_until
