"""Frames that a test takes from the wire: a copy of each, which can be received once more or, if lost, at last."""

from contextlib import contextmanager
from typing import Callable, Iterator, Optional

from simulation.hardware.machine import Machine
from simulation.hardware.wire import Frame
from simulation.world import World
from sundog.core.ledger.frames import Body

Wanted = Callable[[Machine, str, Body], bool]  # of the sender, the name that it is sent to, and what it says


@contextmanager
def tapped(world: World, wanted: Wanted, lost: bool = False) -> Iterator[list[Frame]]:
    """Such frames are kept in the list, and `lost` or sent on."""
    kept: list[Frame] = []
    send = world.wire.send

    def seen(sender: Machine, to: str, body: Optional[Body]) -> None:
        if body is not None and wanted(sender, to, body):
            kept.append(Frame(sender.name, sender.boot_id, sender.incarnation, body))
            if lost:
                return
        send(sender, to, body)

    world.wire.send = seen  # type: ignore[method-assign]
    try:
        yield kept
    finally:
        world.wire.send = send  # type: ignore[method-assign]


def arrives(world: World, frame: Frame, at: str) -> None:
    """It is received at that machine now."""
    machine = world.machines[at]
    machine.receive(machine.run, next(iter(world.wire.qualities)), frame)
