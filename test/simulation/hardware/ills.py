"""Resources that run and do not serve, and each host's monitor: it finds that out, errs, hangs, or says so late.

A monitor looks when something may have changed, within `LOOK_S`; what looks in between would find is known.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Optional, Union

from sundog.core.ledger.check_result import failed_check
from sundog.core.ledger.events import ResourceIll, ResourceWell
from sundog.kinds import RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

LOOK_S = 2.0  # from one look to the next
_TAKES_S = 0.1  # with the second one that confirms it
_NOT_SAID = "?"


@dataclass(eq=False)
class Illness:
    """What is left empty means all: every group, all that it has, wherever it runs."""

    cure: str = RESTART  # what the monitor takes for one
    group: str = ""
    resource: str = ""
    host: str = ""  # the key of a machine
    until_restart: bool = False  # the next start of such a resource ends it
    lies: bool = False  # nothing is wrong: the check errs

    def strikes(self, host: str, group: str, resource: str) -> bool:
        return self.host in ("", host) and self.group in ("", group) and self.resource in ("", resource)

    def __str__(self) -> str:
        what = ".".join(part for part in (self.group, self.resource) if part) or "everything"
        return f"{what} {'is called ill' if self.lies else 'is ill'} on {self.host or 'all hosts'}; cure {self.cure}"


class Ills:
    """All that is ill in a world."""

    def __init__(self, world: "World") -> None:
        self.world = world
        self.now: list[Illness] = []

    def of(self, host: str, group: str, resource: str) -> Optional[Illness]:
        return next((one for one in self.now if one.strikes(host, group, resource)), None)

    def begin(self, illness: Illness) -> None:
        self.now.append(illness)
        self.world.note(illness.host or "world", str(illness))
        self._look()

    def end(self, *ills: Illness) -> None:
        """Of those that have not ended before."""
        for illness in [one for one in self.now if one in ills]:
            self.now.remove(illness)
            self.world.note(illness.host or "world", f"no more: {illness}")
            self._look()

    def started(self, host: str, group: str, resource: str) -> None:
        self.end(*(one for one in self.now if one.until_restart and one.strikes(host, group, resource)))

    def _look(self) -> None:
        for machine in self.world.machines.values():
            if machine.power:
                machine.monitor.look_at_all()


class Monitor:
    """sundog-monitord of one boot of a host."""

    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.slow_s = 0.0  # how long it says nothing of what it looks at
        self._said: dict[tuple[str, str], str] = {}  # group, resource -> the cure that it needs, "": none
        self._free_at = 0.0  # what is said later arrives later
        self._run = 0  # what an earlier run had to say is lost

    def came_online(self, group: str) -> None:
        """What it did before that counts no more."""
        known = [key for key in self._said if key[0] == group]
        self._said.update(dict.fromkeys(known, _NOT_SAID))
        if known or self.machine.world.ills.now or (self.machine.smf and not self.machine.smf.groups[group].serves):
            self.look_at(group)

    def has_found_ill(self, group: str, resource: str) -> bool:
        return self._said.get((group, resource), "") not in ("", _NOT_SAID)

    def restart(self) -> None:
        """Whatever hung."""
        self._run += 1
        self.slow_s = self._free_at = 0.0
        self.connected()

    def connected(self) -> None:
        """To a coordinator, and one of them has just started."""
        self._said = dict.fromkeys(self._said, _NOT_SAID)
        self.look_at_all()

    def look_at_all(self) -> None:
        if self.machine.smf is not None and (self._said or self.machine.world.ills.now):
            for group in self.machine.smf.active:
                self.look_at(group)

    def look_at(self, group: str) -> None:
        self.machine.later(LOOK_S * self.machine.world.random.random(), self._look, group)

    def _look(self, group: str) -> None:
        machine = self.machine
        smf = self.machine.smf
        at = None if smf is None else smf.groups.get(group)
        if at is None or not at.rests:
            return  # it is looked at when it is online again
        for one in at.resources:
            illness = machine.world.ills.of(machine.key, group, one.name)
            cure = RESTART if at.states[one.name] != "on" else "" if illness is None else illness.cure
            if self._said.get((group, one.name), "") != cure:
                self._said[group, one.name] = cure
                self._tell(
                    at.epoch,
                    ResourceIll(group, one.name, failed_check("it does not answer", cure))
                    if cure
                    else ResourceWell(group, one.name),
                )

    def _tell(self, epoch: int, found: Union[ResourceIll, ResourceWell]) -> None:
        now = self.machine.world.now
        self._free_at = max(self._free_at, now + _TAKES_S + self.slow_s)
        self.machine.later(self._free_at - now, self._told, self._run, epoch, found)

    def _told(self, run: int, epoch: int, found: Union[ResourceIll, ResourceWell]) -> None:
        if run == self._run:
            self.machine.daemon_later(0.001, self._taken, epoch, found)

    def _taken(self, epoch: int, found: Union[ResourceIll, ResourceWell]) -> None:
        """The coordinator knows of which epoch it is, and not whether the resource was restarted since."""
        at = None if self.machine.smf is None else self.machine.smf.groups.get(found.group)
        if at is not None and at.epoch == epoch and at.rests:
            if isinstance(found, ResourceIll) and found.result.cure != RESTART:
                self.machine.world.cures.excuse(found.group)
            self.machine.happen(found)
