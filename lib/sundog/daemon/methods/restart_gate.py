"""Applies Sundog's recovery rules to the restarts that SMF makes on its own.

SMF restarts an instance as soon as its processes exit, and the start method then asks for its permit. The core counts
that restart against `recovery.restarts`, or refuses it because the resource is suspended or has reached its restart
limit. A refused resource stays disabled and counts as unhealthy, so the normal recovery takes over.

Three kinds of start are not counted: those that the coordinator has ordered, those of dependents that follow a restart,
and those that an operator requests with svcadm.
"""

from typing import Mapping, Optional

from sundog.core.ledger import formats
from sundog.core.messages import effects, events
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.smf_restart_tracking import HAS_STOPPED, RESTARTS_USED_UP
from sundog.daemon.groups.state_machine import GroupStateMachine
from sundog.daemon.groups.state_machine_types import DISABLED, InstanceStatus
from sundog.errors import NotPermitted, SundogError
from sundog.resource import by_hook
from sundog.solaris.smf import RestarterProperties

_REASONS = {effects.SUSPENDED: HAS_STOPPED, effects.RESTART_LIMIT_REACHED: RESTARTS_USED_UP}


class RestartGate:
    def __init__(self, daemon: Coordinator) -> None:
        self._daemon = daemon
        self._answer: Optional[effects.AnswerRestart] = None
        self._asked_in: dict[tuple[str, str], str] = {}  # time of the state change behind the last request

    async def refusal(self, group: str, name: str) -> str:
        """Return why this start method must leave its instance disabled, or "" if it may ask for its permit.

        Raises NotPermitted if the refusal counts as a failed start.
        """
        track = self._daemon.execution.tracks.get(group)
        resource = next((one for one in track.group.resources if one.name == name), None) if track else None
        if (
            track is None
            or resource is None
            or not track.starts.is_smf_restart(name)
            or not by_hook(resource.type, "can_die", resource.params)
        ):
            return ""
        fmri = resource.instance(group)
        if track.states.get(fmri) == InstanceStatus(DISABLED, False):
            return ""  # an operator has enabled it
        facts = (await self.read_restarter(fmri)).get(fmri, RestarterProperties())
        # svc.startd retries a failed start method twice. An older svc.startd also treats a refusal as a failure.
        is_retry = facts.changed_at == self._asked_in.get((group, name))
        self._asked_in[group, name] = facts.changed_at
        if name in track.starts.withheld:
            return track.starts.withheld[name] if is_retry else ""
        if facts.is_operators_request or is_retry and facts.changed_at:
            return ""
        reason = self.count_restart(group, name)
        if reason and not self.withhold(track, name, reason):
            raise NotPermitted(f"{name} is not restarted: {reason}", f"find out why it stops: svcs -L {fmri}")
        return reason

    async def read_restarter(self, *fmris: str) -> Mapping[str, RestarterProperties]:
        """Return the restarter properties, or nothing if SMF does not respond. A restart then counts as SMF's own."""
        execution = self._daemon.execution
        try:
            return await self._daemon.loop.run_in_executor(execution.pool, execution.smf.restarter, fmris)
        except SundogError:
            return {}

    def count_restart(self, group: str, name: str) -> str:
        """Have the core count one restart. Return the reason if the core refuses the restart, otherwise ""."""
        self._answer = None
        self._daemon.submit(events.RestartRequested(group, name))
        # The core gives no answer only on a host that is about to be reset, and such a host grants no permit either.
        return _REASONS.get(self._answer.refusal, "") if self._answer is not None else ""

    def handle_answer(self, effect: effects.AnswerRestart) -> None:
        self._answer = effect

    def withhold(self, track: GroupStateMachine, name: str, reason: str) -> bool:
        """Keep the resource stopped and report it as unhealthy.

        Return False if the group cannot stay online without it.
        """
        # A leader of the first release does not fail a group over for an unhealthy resource.
        if self._daemon.node.ledger.format < formats.SECOND or not track.withhold(name, reason):
            return False
        self._daemon.health_tracker.record_withheld(track.group.name, name)
        return True
