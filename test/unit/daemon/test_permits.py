"""The conditions that the coordinator adds to the core's permit."""

import asyncio
from types import SimpleNamespace

import pytest

from sundog.core.messages import events
from sundog.core.messages.effects import AnswerPermit, Permit
from sundog.daemon.methods.permits import Permits
from sundog.errors import NotPermitted


class PermitHost:
    """A coordinator whose core grants the first request for a permit, and has lost the group by the second."""

    is_shutting_down = False
    registers_on_disks = False
    failfast_answers = True
    failfast_delay_s = 0.0
    pauses_in_core = 0
    at = 10.0  # failfast's deadline

    def __init__(self, **settings):
        vars(self).update(settings)
        self._now = 0.0
        self.loop = SimpleNamespace(time=lambda: self._now, create_future=asyncio.Future)
        self.deadline = self
        self.reservations = self
        self._permits = Permits(self)

    def request_permit(self):
        return asyncio.run(self._permits.permit("web", "ip"))

    def submit(self, event):
        if isinstance(event, events.PermitRequested):
            permit = Permit("web", "n1", 1, False, "") if event.request_id == 1 else None
            self._permits.handle_answer(AnswerPermit(event.request_id, permit))
            self._permits.clock_jumps += self.pauses_in_core

    async def ensure_registered(self, group):
        return self.registers_on_disks

    async def wait_for_acknowledgement(self, within_s):
        self._now += self.failfast_delay_s
        return self.failfast_answers


def test_fresh_permit_is_passed_on():
    assert PermitHost().request_permit().epoch == 1


@pytest.mark.parametrize("settings", [{"is_shutting_down": True}, {"failfast_answers": False}, {"at": None}], ids=str)
def test_permit_needs_the_protection_of_failfast(settings):
    with pytest.raises(NotPermitted):
        PermitHost(**settings).request_permit()


@pytest.mark.parametrize(
    "settings", [{"registers_on_disks": True}, {"failfast_delay_s": 2.0}, {"pauses_in_core": 1}], ids=str
)
def test_delayed_permit_is_requested_again(settings):
    with pytest.raises(NotPermitted):
        PermitHost(**settings).request_permit()
