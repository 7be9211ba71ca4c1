"""A daemon checks its host again for the groups that have failed there, as daemon/groups/rechecks.py does."""

from typing import TYPE_CHECKING, Optional

from sundog.core.group import rechecks
from sundog.core.ledger.causes import Recheck
from sundog.core.ledger.events import Rechecked
from sundog.core.ledger.ledger import Failure
from sundog.kinds import RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

EACH_S = 3.0
_TAKES_S = 0.3


class Rechecker:
    """Of one run of a daemon. It sees what the host's preflight sees, and the host's own lost links and disks.

    A check that errs is nothing that it could see. An outage that strikes all hosts leaves it without an answer.
    """

    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self._running = False

    def follow(self) -> None:
        """The node may have another ledger."""
        if not self._running and self._due():
            self._running = True
            self.machine.daemon_later(_TAKES_S, self._check, self._due())

    def _due(self) -> dict[str, Failure]:
        node = self.machine.node
        return {} if node is None else rechecks.due(node.ledger, self.machine.name)

    def _check(self, due: dict[str, Failure]) -> None:
        passed = {name: self._passes(name) for name in due}
        self.machine.happen(
            Rechecked(
                {
                    name: Recheck(due[name].epoch, result, self.machine.bad_monitors)
                    for name, result in passed.items()
                    if result is not None
                }
            )
        )
        self.machine.daemon_later(EACH_S, self._again)

    def _again(self) -> None:
        self._running = False
        self.follow()

    def _passes(self, group: str) -> Optional[bool]:
        faults = [
            one
            for one in self.machine.world.ills.now
            if one.cure != RESTART and not one.lies and one.host in ("", self.machine.key) and one.group in ("", group)
        ]
        if group in self.machine.unfit or any(one.host for one in faults):
            return False
        return None if faults else True
