"""Liveness while faults go on, judged from hosts, links and disks alone, never from what a node believes.

The sound part of a cluster is those hosts that ran without a break for 10 L, heard each other both ways on a good link
all that time, and have a majority of vote holders among them and the disks that all of them reached. While a host
outside of it leads there is none, nor for L after: whoever that leader cannot reach both ways is cut off, though others
hear it, and a leader that is cut off goes on writing to the disks until it has noticed. One whose ballot a holder has
accepted counts as a leader, though it may die before it has a majority: that holder waits for it all the same. A
leader that has lost its path to a disk that it needs is outside, too. Nor is there a sound part while hosts on the
other side of a cut, in trouble too lately to be sound, have a majority with those disks.

L1  while there is a sound part, no group that it could run stays offline for 10 L
R1  nor does one that a host of it could start, though it has failed there or is ill (cures.py)
L2  no host of the sound part is reset, but for a stop that failed, or where one that it did not hear has died within L:
    until then it had to reckon with that, or one has started that knew of old voters only, or booted, or a leader that
    had been elected within L. Nor is it judged until L after one of them got the configuration, and so came to know
    who votes
"""

from collections import Counter
from itertools import combinations
from typing import TYPE_CHECKING, Sequence

from simulation.drawn.rules import open_nodes
from sundog.config.sections.holders import ENSEMBLE
from sundog.core.cause import codes
from sundog.core.ledger.ledger import ONLINE, STOP_FAILED
from sundog.core.ledger.upkeep import drained, held
from sundog.core.vote import voters

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_LONG = 10  # of L
_LATEST = 0.05  # of L: a link with longer delays is not good
NEVER = float("-inf")


class Health:
    """Looks every quarter of L. Troubles of hosts and disks are known to the moment (troubled_at, troubled). A storm
    says when it has struck links, which may be whole again before the next look.
    """

    def __init__(self, world: "World") -> None:
        self.world = world
        timeout_s = world.cluster.timing.timeout_s
        self.long_s = _LONG * timeout_s
        self._every_s = timeout_s / 4
        self._latest_s = _LATEST * timeout_s
        self._apart: dict[frozenset[str], float] = {}  # two hosts -> when a frame last was lost or late
        self._no_path: dict[tuple[str, str], float] = {}  # disk, host -> when it last did not reach it
        self._outsider_at = NEVER  # when a host outside of the sound part last led
        self._elected: dict[str, float] = {}  # node -> when a holder last came to obey it
        self._lagged: dict[str, float] = {}  # host -> when it last had not got the configuration
        self._labels: dict[str, int] = {}  # disk -> how often it was labelled, at the last look
        self._well: dict[str, float] = {}  # group -> when it last was online, or excused
        self._served: dict[str, float] = {}  # the same, where of failures only those to start excuse
        world.health = self
        world.timeline.at(world.now, self._look)

    def _look(self) -> None:
        world = self.world
        self.look_at_links()
        self._disks()
        self._lagged.update(
            {
                key: world.now
                for key, machine in world.machines.items()
                if world.known_cluster(machine) is not world.cluster
            }
        )
        sound = self.sound()
        # A group that was taken out of the configuration and is added again has its time.
        for well in (self._well, self._served):
            for group in well.keys() - world.cluster.groups.keys():
                del well[group]
        for group in world.cluster.groups:
            if not sound or world.online(group) or self._excused(group, sound) or world.strays.excuses(group, sound):
                self._well[group] = self._served[group] = world.now
                continue
            if not self._able(group, sound):
                self._well[group] = world.now
            if not self._startable(group, sound):
                self._served[group] = world.now
            for rule, well in (("L1", self._well), ("R1", self._served)):
                if world.now > well.setdefault(group, world.now) + self.long_s:
                    entry = world.entry(group)
                    world.invariants.fail(
                        rule,
                        f"{group} is {entry.state} at {entry.owner} ({entry.why}), though "
                        f"{', '.join(sorted(sound))} are sound",
                    )
        world.cures.look(sound)
        world.repairs.look(sound)
        world.timeline.at(world.now + self._every_s, self._look)

    # ---- what is sound

    def look_at_links(self) -> None:
        """What a bad link has taken in may come when it is good again, and an old word of a leader still counts."""
        wire = self.world.wire
        bad = {link for link, quality in wire.qualities.items() if quality.loss or quality.longest_s > self._latest_s}
        machines = self.world.machines
        deaf = {key for key, machine in machines.items() if machine.timing != self.world.cluster.timing}
        if not (wire.cuts or wire.ways or bad or deaf):
            return
        good = [link for link in wire.qualities if link not in bad]
        last_s = max(one.longest_s for one in (*wire.qualities.values(), *wire.ways.values()))
        for one, other in combinations(machines, 2):
            if one in deaf or other in deaf or not any(self._carries(link, one, other) for link in good):
                pair = frozenset((one, other))
                self._apart[pair] = max(self.world.now + last_s, self._apart.get(pair, NEVER))

    def _carries(self, link: str, one: str, other: str) -> bool:
        wire = self.world.wire
        return all(way not in wire.cuts and way not in wire.ways for way in ((link, one, other), (link, other, one)))

    def _disks(self) -> None:
        for name, disk in self.world.partitions.items():
            anew = self._labels.setdefault(name, disk.labels) != disk.labels
            self._labels[name] = disk.labels
            disk.late_s = 2 * self._latest_s  # written, then read
            bad = anew or disk.hung or disk.failing or disk.slowest_s > self._latest_s
            for key in self.world.machines if bad else disk.unreachable:
                self._no_path[name, key] = self.world.now
            for key, until in disk.troubled.items():
                self._no_path[name, key] = max(until, self._no_path.get((name, key), NEVER))

    def sound(self, elected: str = "") -> set[str]:
        """The hosts of the sound part; none when no majority is sound. `elected`: the node that a holder now obeys."""
        world = self.world
        since = self.world.now - self.long_s
        if elected:
            self._elected[elected] = world.now
        hosts = {
            key
            for key, machine in world.machines.items()
            if world.is_up(key)
            and machine.troubled_at < since
            and machine.timing == world.cluster.timing
            and machine.name in world.cluster.nodes
            and not world.invariants.generations.is_stale(machine)
        }
        apart = [pair for pair, at in self._apart.items() if at >= since and pair <= hosts]
        while apart:
            # Those that miss most go first, all of them: of two that do not hear each other neither is the sound one.
            missing = Counter(key for pair in apart for key in pair)
            hosts -= {key for key, count in missing.items() if count == max(missing.values())}
            apart = [pair for pair in apart if pair <= hosts]
        nodes = {
            world.machines[key].name: world.machines[key].stored.life
            for key in hosts
            if not world.machines[key].distrusted
        }
        disks = {
            name: disk.life
            for name, disk in world.partitions.items()
            if all(self._no_path.get((name, key), NEVER) < since for key in hosts)
        }
        # Of a change of voters that nobody can take back any more both sets are needed, chosen or not.
        before = voters.configured(world.first)
        sets = [one for ledger in world.invariants.ballots.open() for one in voters.in_force(ledger, before)]
        # Disks alone may be a majority, and yet one of the hosts has to lead.
        able = nodes and since >= 0 and voters.agree(sets, {**nodes, **disks})
        outside = [
            one
            for key, one in world.machines.items()
            if (not able or key not in hosts) and not world.invariants.generations.is_stale(one)
        ]
        if any(leads(one) or one.name == elected for one in outside):
            self._outsider_at = world.now
        ruled = world.now < self._outsider_at + world.cluster.timing.timeout_s
        return hosts if able and not ruled and not self._rivalled(hosts, sets) else set()

    def _rivalled(self, hosts: set[str], sets: Sequence[voters.Lives]) -> bool:
        """Could others that are cut off from all of these, though in trouble lately, elect one with the same disks?"""
        world = self.world
        lately = self.world.now - self.world.cluster.timing.timeout_s
        others = [
            machine
            for key, machine in world.machines.items()
            if key not in hosts
            and world.is_up(key)
            and all(self._apart.get(frozenset((key, one)), NEVER) > lately for one in hosts)
        ]
        lives = {one.name: one.stored.life for one in others if not one.distrusted}
        return bool(lives) and voters.agree(
            sets, {**lives, **{name: disk.life for name, disk in world.partitions.items()}}
        )

    # ---- what is asked of it

    def _excused(self, group: str, sound: set[str]) -> bool:
        world = self.world
        entry = self.world.entry(group)
        if held(world.invariants.latest.upkeep, group) is not None:
            return True
        latest = world.invariants.latest
        if entry.owner in latest.detached or latest.wait_s(world.cluster.timing) > world.first.timing.timeout_s:
            return True
        if entry.wanted != ONLINE or world.slowness != 1 or any(what[1] == group for what in world.failing):
            return True
        if entry.state == STOP_FAILED and world.cluster.recovery.on_stop_failed == "block":
            return True
        if entry.cause.code == codes.WAITS_FOR_FENCE or world.mirrors.is_degraded(group):
            return True
        return self._lags(sound)

    def _lags(self, sound: set[str]) -> bool:
        """Was one of them without the configuration in force, within L?"""
        return any(self._lagged.get(key, NEVER) > self.world.now - self.world.cluster.timing.timeout_s for key in sound)

    def _able(self, group: str, sound: set[str]) -> list[str]:
        """The sound hosts that could run the group: one that is kept from its disks may not, until it boots."""
        failed = {failure.node for failure in self.world.entry(group).failures}
        nodes = open_nodes(self.world.cluster, self.world.invariants.latest, group)
        machines = [self.world.machines[key] for key in sound]
        return [
            one.key
            for one in machines
            if one.name in nodes
            and one.name not in failed
            and group not in one.unfit
            and not one.barred
            and drained(self.world.invariants.latest.upkeep, one.name) is None
        ]

    def _startable(self, group: str, sound: set[str]) -> list[str]:
        """The sound hosts on which its last start has not failed, as long as that counts: illness is no reason."""
        world = self.world
        nodes = open_nodes(self.world.cluster, self.world.invariants.latest, group)
        failed = {failure.node for failure in world.entry(group).failures}
        return [
            one.key
            for one in map(world.machines.__getitem__, sound)
            if one.name in nodes
            and not one.barred
            and group not in one.unfit
            and drained(world.invariants.latest.upkeep, one.name) is None
            and not (one.name in failed and one.start_failed_at.get(group, NEVER) > world.started(one.key, group))
        ]

    def resets(self, machine: "Machine", why: str) -> None:
        """L2, at the moment in which a host is to be reset."""
        world = self.world
        stuck = any(
            (entry.state == STOP_FAILED or entry.resets) and entry.owner == machine.name
            for entry in world.invariants.latest.groups.values()
        )
        # Where an ensemble votes alone its late look, A and two exchanges leave an owner no time for a rival candidate.
        slow = world.invariants.latest.voters.keys() == {ENSEMBLE}
        sound = self.sound()
        if (
            machine.key in sound
            and not stuck
            and not slow
            and not self._lags(sound)
            and not self._had_to_wait(machine.key)
        ):
            world.invariants.fail("L2", f"{machine.key} is reset ({why}), though it is sound")

    def _had_to_wait(self, key: str) -> bool:
        """Has a host been in trouble within L that it did not hear, that knew of other voters, or was just elected?

        The first may have led or stood before it, the second asked for its vote and then had too few. The third was
        the second leader to die within L, and each is waited for. So is one that has booted within L: it may stand at
        once, for it may be the last leader.
        """
        since = self.world.now - self.world.cluster.timing.timeout_s
        in_force = self.world.invariants.latest.voters
        return any(
            other.troubled_at > since
            and (
                self._apart.get(frozenset((key, other.key)), NEVER) > since
                or other.stored.ledger.voters != in_force
                or self._elected.get(other.name, NEVER) > since
                or other.booted_at > since
            )
            for other in self.world.machines.values()
        )


def leads(machine: "Machine") -> bool:
    return machine.node is not None and machine.clock.read() < machine.node.leads_until
