"""Captures frames for a test, which can then deliver them again or late."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from simulation.hardware.machine import Machine
from simulation.hardware.network import Frame
from simulation.world import World
from sundog.core.messages.frames import Body

FrameFilter = Callable[[Machine, str, Body], bool]  # arguments: sender, name of the receiver, body


@contextmanager
def capture_frames(world: World, wanted: FrameFilter, lost: bool = False) -> Iterator[list[Frame]]:
    """Collect the frames that `wanted` accepts in the yielded list. If `lost` is set, they are not delivered."""
    captured: list[Frame] = []
    send = world.wire.send

    def capture(sender: Machine, to: str, body: Body | None) -> None:
        if body is not None and wanted(sender, to, body):
            captured.append(Frame(sender.name, sender.boot_id, sender.incarnation, body))
            if lost:
                return
        send(sender, to, body)

    world.wire.send = capture  # type: ignore[method-assign]
    try:
        yield captured
    finally:
        world.wire.send = send  # type: ignore[method-assign]


def deliver_frame(world: World, frame: Frame, at: str) -> None:
    """Deliver a frame to machine `at` now."""
    machine = world.machines[at]
    machine.receive(machine.run, next(iter(world.wire.qualities)), frame)
