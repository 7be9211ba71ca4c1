"""The interface that `Storm` provides to the mixin classes that define its faults."""

from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from simulation.fault_script import RecordingRandom
    from simulation.hardware.machine import Machine
    from simulation.world import World

FaultKind = tuple[
    str, int, Callable[[], bool]
]  # name, weight, and a function that returns whether the fault had an effect


class FaultMixin:
    world: "World"
    random: "RecordingRandom"

    def later(self, delay_s: float, call: Callable[[], object]) -> None:
        raise NotImplementedError

    def random_duration(self) -> float:
        raise NotImplementedError

    def pick_machine(self) -> "Machine | None":
        raise NotImplementedError

    def _pick_group(self) -> str:
        raise NotImplementedError

    def _on_a_machine(self, do: "Callable[[Machine], object]") -> bool:
        raise NotImplementedError

    def _interrupt_step(self, machine: "Machine", fault: "Callable[[Machine], None]") -> None:
        raise NotImplementedError
