"""Grants permits to start methods, once the core agrees, the disks are reserved and failfast holds a deadline."""

import asyncio
from typing import Protocol

from sundog import platforms
from sundog.core.messages import effects, events
from sundog.daemon.methods.restart_gate import RestartGate, RestartGateContext
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.errors import NotPermitted
from sundog.messages import msg

_FAILFAST_TIMEOUT_S = 10.0  # failfast may be restarted while a group starts; a method waits longer than this
_PERMIT_MAX_AGE_S = 1.0


class PermitContext(RestartGateContext, Protocol):
    deadline: DeadlineKeeper
    is_shutting_down: bool
    reservations: ScsiReservations


class Permits:
    def __init__(self, daemon: PermitContext) -> None:
        self._daemon = daemon
        self.restart_gate = RestartGate(daemon)
        self.clock_jumps = 0  # clock jumps since the daemon started
        self._request_count = 0
        self._waiting: dict[int, asyncio.Future[effects.AnswerPermit]] = {}

    def handle_answer(self, effect: effects.AnswerPermit) -> None:
        self._waiting[effect.request_id].set_result(effect)

    async def permit(self, group: str, resource: str) -> effects.Permit:
        """Return a permit to start the resource. Raises NotPermitted."""
        daemon = self._daemon
        answer = await self._ask_permit(group, resource)
        if (
            answer.permit is not None
            and not daemon.is_shutting_down
            and await daemon.reservations.ensure_registered(group)
        ):
            answer = await self._ask_permit(group, resource)  # the reservation took time
        if answer.permit is None or daemon.is_shutting_down:
            raise NotPermitted(
                msg(
                    "group {group}: {refusal}",
                    group=group,
                    refusal=answer.refusal or msg("the coordinator is being stopped on this node"),
                ),
                msg("run 'sundog explain {group}' to see where the group may run", group=group),
            )
        jumps = self.clock_jumps
        began = daemon.loop.time()
        if not await daemon.deadline.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S) or daemon.deadline.at is None:
            commands = platforms.current().commands
            raise NotPermitted(
                msg("group {group}: failfast does not hold a deadline for this node", group=group),
                commands.explain(commands.daemon_name("failfast")),
            )
        daemon.submit(events.Tick())
        if jumps != self.clock_jumps or daemon.loop.time() > began + _PERMIT_MAX_AGE_S:
            return await self.permit(group, resource)
        return answer.permit

    async def _ask_permit(self, group: str, resource: str) -> effects.AnswerPermit:
        """Return the core's answer. A permit from before a pause of this host is requested again (rule 12)."""
        while True:
            jumps = self.clock_jumps
            self._request_count = self._request_count + 1
            request_id = self._request_count
            answered: asyncio.Future[effects.AnswerPermit] = self._daemon.loop.create_future()
            self._waiting[request_id] = answered
            self._daemon.submit(events.PermitRequested(request_id, group, resource))
            # No timeout is needed: the core answers every request within the cluster's timeout.
            answer = await answered
            del self._waiting[request_id]
            self._daemon.submit(events.Tick())  # detects a clock jump
            if answer.permit is None or jumps == self.clock_jumps:
                return answer
