"""The rows of the availability matrix, and the check that each must pass."""

import asyncio
import sys
from collections.abc import Callable
from typing import NamedTuple

import pytest

from virtual.availability.service import run_service

#: The client must then be served without a gap for this long, which also reveals a late reset.
STEADY_S = 30.0


class Case(NamedTuple):
    trouble: Callable
    shape: str
    seconds: int | None
    before: Callable | None = None
    resets: int = 0  # as many as safety requires
    within_s: float = 60.0

    @property
    def name(self):
        parts = (self.trouble.__name__, self.seconds, self.shape, self.before and self.before.__name__)
        return "-".join(str(part) for part in parts if part)


def row(trouble, shapes, *durations, **settings):
    return [Case(trouble, shape, seconds, **settings) for shape in shapes.split() for seconds in durations or [None]]


def with_tiers(cases, *in_slow_tier):
    """Return the cases as parameters of a test. Those that are not named run only in the full tier."""
    assert {case.name for case in cases} >= set(in_slow_tier)
    return [
        pytest.param(case, id=case.name, marks=pytest.mark.slow if case.name in in_slow_tier else pytest.mark.full)
        for case in cases
    ]


def check_client_is_served_soon(tmp_path, case):
    async def scene(service):
        if case.before:
            await case.before(service)
        service.cluster.note("test", "the trouble begins")
        await (case.trouble(service, case.seconds) if case.seconds else case.trouble(service))
        service.cluster.note("test", "the client's wait begins")
        ended_at = service.now
        await asyncio.sleep(case.within_s + STEADY_S)
        wait_s = max(service.unanswered_at - ended_at, 0.0)
        sys.stdout.write(f"{case.name}: wait {wait_s:.0f} s, resets {len(service.resets)}\n")
        assert len(service.resets) <= case.resets, f"reset: {service.resets}"
        assert wait_s <= case.within_s, f"no answer {wait_s:.0f} s after the trouble"

    run_service(tmp_path, case.shape, scene)
