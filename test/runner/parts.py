"""Divides the full tier into parts of about the same duration.

Each part takes its share of every kind of test, in whole files, because the tests of a file share their lab.
The division depends only on the checkout, so parts that run on different machines leave no gap.
"""

import argparse
import re
from collections.abc import Mapping
from dataclasses import dataclass

MAX_PARTS = 100


@dataclass(frozen=True)
class Part:
    number: int  # from 1
    count: int

    def __str__(self) -> str:
        return f"{self.number}/{self.count}"

    def list_all(self) -> list["Part"]:
        """Return all parts of the same division."""
        return [Part(number, self.count) for number in range(1, self.count + 1)]

    def select_seeds(self, seeds: range) -> range:
        return seeds[len(seeds) * (self.number - 1) // self.count : len(seeds) * self.number // self.count]

    def select_files(self, costs_by_kind: Mapping[str, Mapping[str, float]]) -> dict[str, set[str]]:
        """Return this part's files of each kind. A kind's longest share goes to the part that has the least to do."""
        selected = {}
        totals = [0.0] * self.count
        for kind, costs in sorted(costs_by_kind.items()):
            shortest_first = sorted(range(self.count), key=lambda index: totals[index])
            shares = dict(zip(shortest_first, divide_files(costs, self.count)))
            selected[kind] = shares[self.number - 1].files
            for index, share in shares.items():
                totals[index] += share.cost
        return selected


WHOLE = Part(1, 1)


@dataclass
class Share:
    cost: float
    files: set[str]


def divide_files(costs: Mapping[str, float], count: int) -> list[Share]:
    """Add each file to the shortest share, beginning with the longest file. Return the shares, longest first."""
    shares = [Share(0.0, set()) for _ in range(count)]
    for file in sorted(costs, key=lambda file: (-costs[file], file)):
        shortest = min(shares, key=lambda share: share.cost)
        shortest.cost += costs[file]
        shortest.files.add(file)
    return sorted(shares, key=lambda share: -share.cost)


def parse_part(text: str) -> Part:
    """Read the value of --part. Raises ArgumentTypeError."""
    found = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if not found:
        raise argparse.ArgumentTypeError(f"write K/N, such as 2/6 for the second of six parts, not '{text}'")
    part = Part(int(found[1]), int(found[2]))
    if not 1 <= part.count <= MAX_PARTS:
        raise argparse.ArgumentTypeError(f"the number of parts must be from 1 to {MAX_PARTS}, not {part.count}")
    if not 1 <= part.number <= part.count:
        raise argparse.ArgumentTypeError(
            f"there is no part {part}; choose from 1/{part.count} to {part.count}/{part.count}"
        )
    return part
