"""The steps of a self-test on two hosts.

The pool's disk is a file, which is copied to the host that takes the pool over.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from sundog.messages import msg
from sundog.trial.assumptions.catalogue import POOL_IN_USE, assumption_steps
from sundog.trial.one_host import ZONE, TrialOptions, address_steps, coordinator_steps, setup_steps
from sundog.trial.steps import TrialHost, TrialStep, step


def two_host_steps(here: TrialHost, there: TrialHost, wanted: TrialOptions) -> list[TrialStep]:
    do = partial(partial, here.do)
    remote = partial(partial, there.do)

    def zone(text: str, *acts: Callable[[], Any]) -> list[TrialStep]:
        return [step(ZONE, text, *acts)] if wanted.brand else []

    def fits() -> None:
        there.do("know_zone", brand=wanted.brand)
        there.do("fit", known=here.do("known"))

    return [
        *setup_steps(here, wanted),
        *(address_switchover_steps(here, there, wanted) if wanted.address else address_steps(here, wanted)),
        *zone(msg("check that {host} can run the zone", host=there.name), fits),
        *zone(msg("shut the zone down and detach it"), do("stop", thing="zone", twice=True)),
        *coordinator_steps(here, wanted),
        step("pool", msg("detect a process that blocks the pool's export"), do("start", thing="pool"), do("hold")),
        step(
            "pool",
            msg("export the pool, and import it on {host}", host=there.name),
            do("start", thing="pool"),
            do("stop", thing="pool"),
            partial(transfer_disk, here, there),
            remote("start", thing="pool", twice=True),
            remote("read", thing="pool", wanted="made"),
        ),
        *zone(
            msg("attach and boot the zone on {host}, with its data", host=there.name),
            remote("start", thing="zone", twice=True),
            remote("read", thing="zone", wanted="first"),
            remote("write", thing="zone", text="second"),
            remote("crash", thing="zone"),
        ),
        step(
            "pool",
            msg("refuse the pool while {host} has it", host=there.name),
            remote("write", thing="pool", text="crash"),
            remote("crash", thing="pool"),
            partial(transfer_disk, there, here, crashed=True),
            do("refuse", thing="pool"),
        )._replace(assumption=POOL_IN_USE),
        step(
            "pool",
            msg("take it over by force, as after a crash of {host}, with its latest data", host=there.name),
            do("start", thing="pool", force=True),
            do("read", thing="pool", wanted="made crash"),
            remote("stop", thing="pool"),
            remote("give_away"),
        ),
        *zone(
            msg("take over the zone that {host} has not detached", host=there.name),
            do("start", thing="zone", force=True),
            do("read", thing="zone", wanted="first second"),
            do("write", thing="zone", text="third"),
            do("stop", thing="zone"),
        ),
        step(
            "pool",
            msg("give the pool back to {host}", host=there.name),
            do("stop", thing="pool"),
            partial(transfer_disk, here, there),
            remote("start", thing="pool"),
            remote("read", thing="pool", wanted="made crash"),
        ),
        *zone(
            msg("boot the zone on {host}, where it crashed earlier, with its latest data", host=there.name),
            remote("start", thing="zone"),
            remote("read", thing="zone", wanted="first second third"),
            remote("stop", thing="zone"),
        ),
        step("pool", msg("export the pool for the last time"), remote("stop", thing="pool")),
        *coordinator_steps(there, wanted, where=there.name),
        step("pool", msg("bring the pool back to this host"), partial(transfer_disk, there, here)),
        *assumption_steps(here, wanted.brand, has_second_host=True),
    ]


def address_switchover_steps(here: TrialHost, there: TrialHost, wanted: TrialOptions) -> list[TrialStep]:
    """Return the steps that move an address between the two hosts, in a network that they share."""
    do = partial(partial, here.do)
    remote = partial(partial, there.do)
    place = [step("address zone pool", msg("place the address into the zone"), do("place"))] if wanted.brand else []
    return [
        step(
            "address",
            msg("check on both hosts that the address is unused"),
            do("make_address", cidr=wanted.address),
            remote("make_address", cidr=wanted.address),
        ),
        step(
            "address",
            msg("bring the address up, and probe it from {host}", host=there.name),
            do("start", thing="address", twice=True),
            remote("heard"),
        ),
        step(
            "address",
            msg("refuse the address on {host} while this host has it", host=there.name),
            remote("refuse", thing="address"),
        ),
        *place,
        step(
            "address",
            msg("move the address to {host}, and check that it answers from there", host=there.name),
            do("stop", thing="address"),
            remote("start", thing="address", twice=True),
            do("heard"),
        ),
        step(
            "address",
            msg("remove the address, and check that it no longer answers"),
            remote("stop", thing="address"),
            do("quiet"),
        ),
    ]


def transfer_disk(source: TrialHost, target: TrialHost, crashed: bool = False) -> None:
    """Send the pool's disk to `target`.

    With `crashed`, send the state after a power cut, and let `source` keep its disk.
    """
    target.do("receive", **source.do("disk"))
    part = source.do("part", begin=0, crashed=crashed)
    while part is not None:
        target.do("put", at=part["at"], data=part["data"])
        part = source.do("part", begin=part["next"], crashed=crashed)
    if not crashed:
        source.do("give_away")
