"""Troubles of applications that are slow, get stuck, depend on others, or heal on only one node."""

import asyncio
from functools import partial

from sundog.errors import SundogError
from virtual import threads
from virtual.availability import troubles
from virtual.availability.service import GROUP

START_TIMEOUT_S = 60.0


def _applications(service, group=GROUP):
    return [one.resource(group, "app") for one in service.machines]


def _find_idle(service):
    return next(one for one in service.machines if GROUP not in one.active_groups())


async def slow_starts(service):
    for application in _applications(service):
        application.start_s = 30.0


async def stuck_until_restart(service, seconds):
    """An application that has run without its backend never connects again."""
    stuck = set(service.machines)

    def connect(machine):
        if service.has_backend:
            stuck.discard(machine)

    service.is_stuck = stuck.__contains__
    for machine in service.machines:
        machine.resource(GROUP, "app").during_start = partial(connect, machine)
    await troubles.checks_fail(service, seconds)


async def answers_only_on_idle_node(service, seconds):
    await troubles.checks_fail(service, seconds)
    healed = _find_idle(service)
    service.is_stuck = lambda machine: machine is not healed


async def starts_only_on_idle_node(service, seconds):
    for application in _applications(service):
        application.start_error = "injected"
    await troubles.crash(service)
    await asyncio.sleep(seconds)
    _find_idle(service).resource(GROUP, "app").start_error = ""


async def starts_hang(service, seconds):
    """A start that begins during the trouble hangs until its timeout."""
    ends_at = service.now + seconds

    def hang():
        if service.now < ends_at:
            threads.sleep(START_TIMEOUT_S)
            raise SundogError("timed out")

    for application in _applications(service):
        application.during_start = hang
    await troubles.crash(service)
    await asyncio.sleep(seconds)


async def base_of_chain_fails(service, seconds):
    """Each application dies with the one below it, and cannot start without it."""

    def require(group):
        if not any(machine.is_up(group, "app") for machine in service.machines):
            raise SundogError(f"{group} does not answer")

    for machine in service.machines:
        machine.resource("base", "app").start_error = "injected"
        machine.resource("middle", "app").during_start = partial(require, "base")
        machine.resource(GROUP, "app").during_start = partial(require, "middle")
        for group in "base", "middle", GROUP:
            machine.smf.end_processes(group, "app")
    await asyncio.sleep(seconds)
    for application in _applications(service, "base"):
        application.start_error = ""


async def starts_fail_during_switchover(service, seconds, resource="app"):
    """The resource starts on no node when an operator moves its group."""
    for machine in service.machines:
        machine.resource(GROUP, resource).start_error = "injected"
    service.begin_move()
    await asyncio.sleep(seconds)
    for machine in service.machines:
        machine.resource(GROUP, resource).start_error = ""


async def data_fails_during_switchover(service, seconds):
    await starts_fail_during_switchover(service, seconds, "data")


async def owner_dies_while_starts_fail(service, seconds):
    await asyncio.gather(troubles.starts_fail(service, seconds), _cut_power_later(service, seconds / 2))


async def _cut_power_later(service, seconds):
    await asyncio.sleep(seconds)
    service.cut_power(next((one for one in service.machines if one.active_groups()), service.owner))


async def takeover_fails(service, seconds):
    await troubles.owner_dies(service)
    application = service.standbys[0].resource(GROUP, "app")
    application.start_error = "injected"
    await asyncio.sleep(seconds)
    application.start_error = ""


async def coordinators_restart_while_starts_fail(service, seconds):
    trouble = asyncio.ensure_future(troubles.starts_fail(service, seconds))
    for machine in service.machines:
        await asyncio.sleep(seconds / 4)
        machine.terminate()
    await trouble


async def starts_and_stops_fail(service, seconds):
    for application in _applications(service):
        application.stop_error = "injected"
    await troubles.starts_fail(service, seconds)
    for application in _applications(service):
        application.stop_error = ""
