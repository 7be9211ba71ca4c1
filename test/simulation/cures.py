"""What is done about ill resources, judged from resources, power and the ledger that holders have.

R1  no group is offline for 10 L while a sound host could start it, whatever is ill there (health.py looks for it)
R2  no group moves more often on account of illness within recovery.window than its `moves` allow; a move does not
    count if the host had a fault or has booted since, or the configuration has changed
R3  no resource is restarted more often within its window than its `restarts` allow, by one run of a daemon and SMF;
    they begin anew after a fault of the host or of a group that it needs
R4  a group whose stop was held up is online again, and its host is not reset for it
R5  no host is reset for an ill group that no other could take, nor under a sound one of which that is true
"""

from typing import TYPE_CHECKING, Union

from sundog.config.diff import affected
from sundog.config.model import Cluster, Resource, Steps
from sundog.core.ledger import causes
from sundog.core.ledger.effects import AnswerRestart, Restart
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOP_FAILED, STOPPING, GroupEntry
from sundog.kinds import RESET

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_LEAST = 0.9  # of a window, by the fastest clock
_CLEARED_S = 30.0  # a `clear` that was asked for may be carried out so much later
_SOON = 3  # L after which the ledger says that a group runs on
_LATE = 2  # L after which a leader knows of a host what is to be known


class Cures:
    def __init__(self, world: "World") -> None:
        self.world = world
        self.cleared_at: dict[str, float] = {}  # group -> when an operator last asked for a `clear`
        self._moves: dict[str, list[tuple[float, str, int]]] = {}  # when, from where, by which configuration
        self._excuses: dict[str, int] = {}  # group -> how often its restarts may have begun anew
        self._excused: dict[tuple[int, str, str], int] = {}  # of these, how many a resource has used
        self._restarts: dict[tuple[int, str, str], list[float]] = {}
        self._kept: dict[str, tuple[int, float]] = {}  # group -> epoch, and since when it is to be online

    def _resources(self, group: str) -> tuple[Resource, ...]:
        found = self.world.cluster.groups.get(group)
        return found.resources if found is not None else ()

    def _steps(self, group: str) -> list[Steps]:
        return [one.steps for one in self._resources(group)] or [Steps()]

    def wanting(self, group: str) -> list[str]:
        """What of an online group does not run, or would serve if it were restarted."""
        return [
            f"{group}.{name} should run on {machine.key}, it is {state if illness is None else 'ill'}"
            for machine in self.world.active_on(group)
            if machine.smf is not None
            for name, state in machine.smf.groups[group].states.items()
            for illness in [self.world.ills.of(machine.key, group, name)]
            if state != "on" or (illness is not None and illness.until_restart)
        ]

    # ---- R2, R5: what the ledger orders

    def chosen(self, name: str, old: GroupEntry, new: GroupEntry) -> None:
        if name in self._kept and (new.epoch != self._kept[name][0] or new.state in (ONLINE, OFFLINE)):
            del self._kept[name]
        if {one.node for one in old.failures} - {
            one.node for one in new.failures
        } and self.world.now < self.cleared_at.get(name, float("-inf")) + _CLEARED_S:
            self._moves.pop(name, None)
        explained = {one.node for one in new.failures if one.cause in (*causes.EXPLAINED, causes.HOST_MONITOR)}
        if explained and name in self._moves:
            self._moves[name] = [one for one in self._moves[name] if one[1] not in explained]
        for dependent in self.world.cluster.groups[name].rules.before if name in self.world.cluster.groups else ():
            self.excuse(dependent)
        if (
            old.state == ONLINE
            and new.state == STOPPING
            and _failed_online(new) > _failed_online(old)
            and self._is_up(name, old)
        ):
            self._moved(name, new)

    def _is_up(self, name: str, entry: GroupEntry) -> bool:
        """Has nobody but the leader begun to stop it?"""
        return any(
            one.smf is not None and name in one.smf.groups and one.smf.groups[name].serves
            for one in self.world.active_on(name)
            if one.name == entry.owner
        )

    def _moved(self, name: str, entry: GroupEntry) -> None:
        steps = self._steps(name)
        if entry.resets and entry.target is None:
            return  # the final action
        world = self.world
        owner = entry.owner or ""
        world.repairs.moved(name, owner, self.cleared_at.get(name, float("-inf")) + _CLEARED_S)
        if any(one.node == owner and one.cause == causes.HOST_FAULT for one in entry.failures):
            return
        since = world.now - _LEAST * world.cluster.recovery.window_s
        version = world.invariants.latest.config_version
        moves = self._moves[name] = [
            (at, node, then)
            for at, node, then in self._moves.get(name, ())
            if at > max(since, world.machines[node].booted_at) and then == version
        ]
        moves.append((world.now, owner, version))
        if len(moves) > max(one.moves for one in steps):
            self.world.invariants.fail("R2", f"{name} moves for the {len(moves)}. time within the window ({entry.why})")

    def resets(self, machine: "Machine") -> None:
        """Of a host that is about to be reset."""
        for name, entry in self.world.invariants.latest.groups.items():
            if name in self._kept and entry.state == STOP_FAILED and entry.is_with(machine.name, machine.boot_id):
                self.world.invariants.fail(
                    "R4", f"{machine.key} is reset for {name}, which runs there: its stop was held up"
                )
            if (
                entry.resets
                and entry.state == STOPPING
                and entry.is_with(machine.name, machine.boot_id)
                and not any(one.final == "reset-host" for one in self._steps(name))
            ):
                self._reset_for(name, machine)

    def _reset_for(self, group: str, machine: "Machine") -> None:
        others = [one for one in self.world.machines.values() if one is not machine]
        for name, entry in self.world.invariants.latest.held(machine.name, machine.boot_id).items():
            ills = [self.world.ills.of(machine.key, name, one.name) for one in self._resources(name)]
            lost = any(one is not None and one.cure == RESET for one in ills)
            if (name == group or (entry.state == ONLINE and not lost)) and not any(
                self._could_take(name, one) for one in others
            ):
                self.world.invariants.fail(
                    "R5", f"{machine.key} is reset for {group}, and no other host can take {name}"
                )

    def _could_take(self, name: str, machine: "Machine") -> bool:
        """Or could, so lately that a leader need not know better; which host is barred it may never learn."""
        group = self.world.cluster.groups.get(name)
        late_s = _LATE * self.world.cluster.timing.timeout_s
        return (
            group is not None
            and machine.name in group.nodes
            and (
                machine.troubled_at > self.world.now - late_s
                or (
                    self.world.is_up(machine.key)
                    and (name not in machine.unfit or machine.unfit_at > self.world.now - late_s)
                )
            )
        )

    # ---- R3

    def excuse(self, group: str) -> None:
        """Something outside the group has failed, and will end at some time."""
        self._excuses[group] = self._excuses.get(group, 0) + 1

    def reconfigured(self, machine: "Machine", old: Cluster, new: Cluster) -> None:
        """A resource that a configuration replaces is another one, with all its restarts."""
        for group in old.groups.keys() & new.groups.keys():
            for resource in affected(old, new, group):
                self._restarts.pop((machine.run, group, resource), None)

    def restarted(self, machine: "Machine", order: Union[Restart, AnswerRestart]) -> None:
        at = machine.run, order.group, order.resource
        steps = (
            next(
                (one.steps for one in machine.smf.groups[order.group].resources if one.name == order.resource), Steps()
            )
            if machine.smf is not None and order.group in machine.smf.groups
            else Steps()
        )
        since = self.world.now - _LEAST * steps.restart_window_s
        restarts = self._restarts[at] = [one for one in self._restarts.get(at, ()) if one > since] + [self.world.now]
        if len(restarts) > steps.restarts and self._excused.get(at, 0) < self._excuses.get(order.group, 0):
            self._excused[at] = self._excused.get(at, 0) + 1
            del restarts[:-1]
        if len(restarts) > steps.restarts:
            self.world.invariants.fail(
                "R3",
                f"{order.group}.{order.resource} is restarted on {machine.key} for the "
                f"{len(restarts)}. time within {steps.restart_window_s:g} s",
            )

    # ---- R4

    def kept(self, group: str, epoch: int) -> None:
        """Its stop was held up, and all of it runs."""
        self._kept.setdefault(group, (epoch, self.world.now))

    def stops(self, group: str) -> None:
        """At any price."""
        self._kept.pop(group, None)

    def look(self, sound: set[str]) -> None:
        soon_s = _SOON * self.world.cluster.timing.timeout_s
        for name, (epoch, since) in list(self._kept.items()):
            entry = self.world.entry(name)
            if entry.owner not in sound:
                self._kept[name] = epoch, self.world.now
            elif self.world.now > since + soon_s:
                self.world.invariants.fail(
                    "R4", f"the stop of {name} on {entry.owner} was held up, and it is {entry.state} ({entry.why})"
                )


def _failed_online(entry: GroupEntry) -> int:
    """How often it has failed where it is, the last time when it was online."""
    return next((one.count for one in entry.failures if one.node == entry.owner and one.ran), 0)
