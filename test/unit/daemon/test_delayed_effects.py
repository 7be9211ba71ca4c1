"""The daemon checks again before it carries out an effect that was delayed."""

import asyncio
from types import SimpleNamespace
from typing import Any

import pytest

from sundog.core.messages import effects, events
from sundog.core.messages.effects import AnswerPermit, Permit
from sundog.daemon.effect_handlers import EffectRunner
from sundog.daemon.methods.permits import Permits


@pytest.mark.parametrize("leads_until", [9.0, 11.0])
def test_delayed_fence_is_dropped_if_the_node_is_no_longer_the_leader(leads_until: float) -> None:
    """The step hung in a disk write. Another node is the leader by now, and may have readmitted the target."""
    order, happened, fenced = effects.Fence("n3", "b1", "silent"), [], []  # type: ignore[var-annotated]
    stub: Any = SimpleNamespace(
        loop=SimpleNamespace(time=lambda: 10.0),
        name="n1",
        submit=happened.append,
        node=SimpleNamespace(leads_until=leads_until),
        handle_answer=None,
        handle_reply=None,
        fencer=SimpleNamespace(fence=fenced.append),
    )
    EffectRunner(stub, stub, stub).handlers[effects.Fence](order)
    assert fenced == ([order] if leads_until == 11.0 else [])
    assert happened == ([] if fenced else [events.FenceDone("n3", "b1", False, "n1 is no longer the leader")])


def test_permit_is_requested_again_if_the_host_was_paused_during_failfast_confirmation() -> None:
    answers: list[Permit] = [Permit("web", "n1", epoch, False, "x") for epoch in (3, 4)]

    async def ready(group: str) -> bool:
        return False

    async def confirmed(within_s: float) -> bool:
        permits.clock_jumps += len(answers)
        return True

    def happen(event: events.Event) -> None:
        if isinstance(event, events.PermitRequested):
            permits.handle_answer(AnswerPermit(event.request_id, answers.pop(0), ""))

    stub: Any = SimpleNamespace(
        is_shutting_down=False,
        submit=happen,
        reservations=SimpleNamespace(ensure_registered=ready),
        loop=SimpleNamespace(time=lambda: 0.0, create_future=asyncio.Future),
        deadline=SimpleNamespace(wait_for_acknowledgement=confirmed, at=1.0),
    )
    permits = Permits(stub)
    assert asyncio.run(permits.permit("web", "ip")).epoch == 4
