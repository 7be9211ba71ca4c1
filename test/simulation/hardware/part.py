"""The interface that `Storm` provides to the mixin classes that define its faults."""

from typing import TYPE_CHECKING, Callable, Optional

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.script import Draws
    from simulation.world import World

Kind = tuple[str, int, Callable[[], bool]]  # name, weight, and a function that returns whether the fault had an effect


class Part:
    world: "World"
    random: "Draws"

    def later(self, delay_s: float, call: Callable[[], object]) -> None:
        raise NotImplementedError

    def a_while(self) -> float:
        raise NotImplementedError

    def machine(self) -> "Optional[Machine]":
        raise NotImplementedError

    def _group(self) -> str:
        raise NotImplementedError

    def _on_a_machine(self, do: "Callable[[Machine], object]") -> bool:
        raise NotImplementedError

    def _fuse(self, machine: "Machine", fault: "Callable[[Machine], None]") -> None:
        raise NotImplementedError
