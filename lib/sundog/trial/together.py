"""The steps of a trial on two hosts. The pool's disk is a file, which is sent to the host that is to have it."""

from functools import partial
from typing import Any, Callable

from sundog.trial.alone import ZONE, Wanted, address, beginning, under_coordinator
from sundog.trial.course import Host, Step, step


def together(here: Host, there: Host, wanted: Wanted) -> list[Step]:
    do = partial(partial, here.do)
    far = partial(partial, there.do)

    def zone(text: str, *acts: Callable[[], Any]) -> list[Step]:
        return [step(ZONE, text, *acts)] if wanted.brand else []

    def fits() -> None:
        there.do("know_zone", brand=wanted.brand)
        there.do("fit", known=here.do("known"))

    return [
        *beginning(here, wanted),
        *(moving(here, there, wanted) if wanted.address else address(here, wanted)),
        *zone(f"see that {there.name} could take the zone", fits),
        *zone("shut the zone down and detach it", do("stop", thing="zone", twice=True)),
        *under_coordinator(here, wanted),
        step("pool", "tell who uses the pool, and leave it to them", do("start", thing="pool"), do("hold")),
        step(
            "pool",
            f"export the pool, and import it on {there.name}",
            do("start", thing="pool"),
            do("stop", thing="pool"),
            partial(carry, here, there),
            far("start", thing="pool", twice=True),
            far("read", thing="pool", wanted="made"),
        ),
        *zone(
            f"attach and boot the zone on {there.name}, with its data",
            far("start", thing="zone", twice=True),
            far("read", thing="zone", wanted="first"),
            far("write", thing="zone", text="second"),
            far("crash", thing="zone"),
        ),
        step(
            "pool",
            f"refuse the pool while {there.name} has it",
            far("write", thing="pool", text="crash"),
            far("crash", thing="pool"),
            partial(carry, there, here, crashed=True),
            do("refuse", thing="pool"),
        ),
        step(
            "pool",
            f"take it over by force, as after a crash of {there.name}, with what was written last",
            do("start", thing="pool", force=True),
            do("read", thing="pool", wanted="made crash"),
            far("stop", thing="pool"),
            far("give_away"),
        ),
        *zone(
            f"take over the zone that {there.name} has not detached",
            do("start", thing="zone", force=True),
            do("read", thing="zone", wanted="first second"),
            do("write", thing="zone", text="third"),
            do("stop", thing="zone"),
        ),
        step(
            "pool",
            f"give the pool back to {there.name}",
            do("stop", thing="pool"),
            partial(carry, here, there),
            far("start", thing="pool"),
            far("read", thing="pool", wanted="made crash"),
        ),
        *zone(
            f"boot the zone on {there.name}, which has crashed with it, with its newest data",
            far("start", thing="zone"),
            far("read", thing="zone", wanted="first second third"),
            far("stop", thing="zone"),
        ),
        step("pool", "export the pool for the last time", far("stop", thing="pool")),
        *under_coordinator(there, wanted, f" on {there.name}"),
    ]


def moving(here: Host, there: Host, wanted: Wanted) -> list[Step]:
    """An address of the network that both are in."""
    do = partial(partial, here.do)
    far = partial(partial, there.do)
    place = [step("address zone", "place the address into the zone", do("place"))] if wanted.brand else []
    return [
        step(
            "address",
            "see on both hosts that nobody has the address",
            do("make_address", cidr=wanted.address),
            far("make_address", cidr=wanted.address),
        ),
        step(
            "address",
            f"bring the address up, and hear it on {there.name}",
            do("start", thing="address", twice=True),
            far("heard"),
        ),
        step("address", f"refuse the address on {there.name} while this host has it", far("refuse", thing="address")),
        *place,
        step(
            "address",
            f"move the address to {there.name}, and hear it from there",
            do("stop", thing="address"),
            far("start", thing="address", twice=True),
            do("heard"),
        ),
        step("address", "take the address away, and hear nobody", far("stop", thing="address"), do("quiet")),
    ]


def carry(source: Host, target: Host, crashed: bool = False) -> None:
    """Send the pool's disk; `crashed`: as a power cut would have left it, and the source keeps its own."""
    target.do("receive", **source.do("disk"))
    part = source.do("part", begin=0, crashed=crashed)
    while part is not None:
        target.do("put", at=part["at"], data=part["data"])
        part = source.do("part", begin=part["next"], crashed=crashed)
    if not crashed:
        source.do("give_away")
