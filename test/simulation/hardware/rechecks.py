"""Simulates daemon/groups/failure_rechecks.py, which checks a host again for the groups that have failed on it."""

from typing import TYPE_CHECKING

from sundog.core.group import failure_rechecks
from sundog.core.ledger.failure_causes import Recheck
from sundog.core.ledger.ledger import Failure
from sundog.core.messages.events import Rechecked
from sundog.kinds import RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine

EACH_S = 3.0
_TAKES_S = 0.3


class Rechecker:
    """The rechecks of one coordinator run. They see the host's preflight, and its own lost links and disks.

    They cannot see a false alarm of a health check, and give no result during an outage that affects all hosts.
    """

    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self._running = False

    def follow(self) -> None:
        """Start a recheck if the node's ledger calls for one."""
        if not self._running and self._due():
            self._running = True
            self.machine.daemon_later(_TAKES_S, self._check, self._due())

    def _due(self) -> dict[str, Failure]:
        node = self.machine.node
        return {} if node is None else failure_rechecks.failures_to_recheck(node.ledger, self.machine.name)

    def _check(self, due: dict[str, Failure]) -> None:
        passed = {name: self._passes(name) for name in due}
        self.machine.handle_event(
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

    def _passes(self, group: str) -> bool | None:
        faults = [
            fault
            for fault in self.machine.world.resource_faults.active
            if fault.cure != RESTART
            and not fault.is_false_alarm
            and fault.host in ("", self.machine.key)
            and fault.group in ("", group)
        ]
        if group in self.machine.unfit or any(fault.host for fault in faults):
            return False
        return None if faults else True
