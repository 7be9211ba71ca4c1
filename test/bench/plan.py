"""What a part is asked to measure, and the figures that it returns."""

from collections.abc import Mapping
from typing import NamedTuple, TypeVar

from bench.trees import Tree

Value = TypeVar("Value")


class Plan(NamedTuple):
    """`trees` begins with this tree. The short form checks only that a part runs and gives its figures."""

    trees: list[Tree]
    is_short: bool
    turns: int | None = None

    def choose(self, full: Value, short: Value) -> Value:
        return short if self.is_short else full

    def count_turns(self, full: int) -> int:
        return self.turns or self.choose(full, 1)


class Figures(dict[str, dict[str, list[float]]]):
    """The measured values by contestant and figure. This tree comes first. For every figure, less is better."""

    def add(self, contestant: str, values: Mapping[str, float]) -> None:
        """Record the values of one turn. The name of a figure ends with its unit."""
        for figure, value in values.items():
            self.setdefault(contestant, {}).setdefault(figure, []).append(value)
        print(f"  {contestant}:", *(f"{value:.4g}" for value in values.values()), flush=True)
