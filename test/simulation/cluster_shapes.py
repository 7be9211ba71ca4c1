"""Common cluster topologies and the faults that each must survive, shared by the simulator and the lab."""

from collections.abc import Mapping
from typing import Any, NamedTuple

FAULTS = ("owner dies", "standby dies", "resource fails", "host drained")


class Shape(NamedTuple):
    """One topology.

    `groups` maps each name to its keys in cluster.yaml. `first` is the number of groups on each host after the start.
    `most` is the largest number of groups on one host after any single fault.
    """

    groups: Mapping[str, Mapping[str, Any]]
    first: tuple[int, ...]
    most: int
    capacity: Mapping[str, int] = {}
    zones: bool = False

    @property
    def nodes(self) -> tuple[str, ...]:
        return tuple(f"n{number + 1}" for number in range(len(self.first)))


def _with_standbys(active: int, *standbys: str) -> dict[str, dict[str, Any]]:
    return {f"g{number}": {"nodes": [f"n{number}", *standbys], "uses": {"cpu": 4}} for number in range(1, active + 1)}


def _anywhere(count: int, **keys: Any) -> dict[str, dict[str, Any]]:
    return {f"g{number}": {"nodes": "any", **keys} for number in range(1, count + 1)}


SHAPES = {
    "active-standby": Shape({"g1": {"nodes": ["n1", "n2"]}}, (1, 0), 1),
    "active-active": Shape({"g1": {"nodes": ["n1", "n2"]}, "g2": {"nodes": ["n2", "n1"]}}, (1, 1), 2),
    "3-to-1": Shape(_with_standbys(3, "n4"), (1, 1, 1, 0), 1, {"cpu": 4}),
    "4-to-2": Shape(_with_standbys(4, "n5", "n6"), (1, 1, 1, 1, 0, 0), 1, {"cpu": 4}),
    "8-hosts-20-groups": Shape(_anywhere(20), (3, 3, 3, 3, 2, 2, 2, 2), 3),
    "5-zones-3-hosts": Shape(_anywhere(5, uses={"cpu": 2}), (2, 2, 1), 3, {"cpu": 6}, zones=True),
}
