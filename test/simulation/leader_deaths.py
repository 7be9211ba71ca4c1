"""Measures the cost of a leader's death: the time until the next leader, and the owners that are reset meanwhile.

usage: python -m simulation.leader_deaths DEATHS [SLOWEST]

The clusters are random, with 2 to 5 voting nodes, nodes without a vote, and quorum devices. Some nodes have been cut
off from the leader for a while. SLOWEST is the longest time, in seconds, that a quorum device takes for a write and
again for a read.
"""

import sys
from collections.abc import Sequence
from random import Random
from typing import NamedTuple

from simulation.world import World

_USUAL_S = 0.01
_CUT_OFF_SHARE = 0.45  # of the nodes; they have no groups, or they would be reset


class LeaderDeath(NamedTuple):
    """`after_s` is the time until the next leader.

    `reset` lists the reset owners that had been in contact with the old one.
    """

    seed: int
    after_s: float
    reset: Sequence[str]


def _random_world(draw: Random, seed: int) -> tuple[World, list[str]]:
    """Return a healthy cluster, and the nodes to cut off from its leader."""
    voting = [f"n{number}" for number in range(1, draw.choice((2, 2, 3, 3, 4, 5)) + 1)]
    others = [f"m{number}" for number in range(draw.choice((0, 1, 1, 2)))]
    world = World(seed).nodes(*voting).nodes(*others, votes=0)
    for number in range(draw.choice((1, 1, 1, 3) if len(voting) in (2, 4) else (0, 0, 2))):
        draw.choice((world.disk, world.disk, world.witness))(f"holder{number}")
    cut_off = [node for node in voting + others if draw.random() < _CUT_OFF_SHARE]
    for node in voting + others:
        if node not in cut_off:
            world.group(f"of-{node}", on=node, nodes=(node,))
    return world.settle().run(5), cut_off


def kill_leader(seed: int, slowest_s: float = _USUAL_S) -> LeaderDeath | None:
    """Simulate one leader's death.

    Return None if the leader was to be cut off, or lost the leadership before it died.
    """
    draw = Random(seed)
    world, cut_off = _random_world(draw, seed)
    leader = world.leader()
    if leader is None or leader in cut_off:
        return None
    one_way = draw.random() < 0.3
    for node in cut_off:
        world.cut(*draw.choice(((leader, node), (node, leader))), one_way=one_way)
    for device in world.partitions.values():
        device.slowest_s = slowest_s
    world.run(draw.choice((0.3, 1.0, 3.0, 8.0, 15.0)) + 2 * draw.random())
    if world.leader() != leader:
        return None
    boots = {key: machine.boot_id for key, machine in world.machines.items() if key not in (leader, *cut_off)}
    died_at = world.now
    draw.choice((world.power_off, world.freeze, lambda key: world.kill_daemon(key, None)))(leader)
    world.run(until=lambda: world.leader() not in (None, leader))
    after_s = world.now - died_at
    world.run(3)
    return LeaderDeath(
        seed,
        after_s,
        [key for key, boot in boots.items() if world.machines[key].boot_id != boot or not world.is_up(key)],
    )


def simulate_deaths(deaths: int, slowest_s: float) -> list[LeaderDeath]:
    """Return this many deaths, from the first seeds that give one."""
    results: list[LeaderDeath] = []
    seed = 0
    while len(results) < deaths:
        death = kill_leader(seed, slowest_s)
        results += [] if death is None else [death]
        seed += 1
    return results


def main(deaths: int, slowest_s: float = _USUAL_S) -> None:
    results = simulate_deaths(deaths, slowest_s)
    cost = [death for death in results if death.reset]
    after = sorted(death.after_s for death in results)
    text = (
        f"{deaths} deaths in seeds 0 to {results[-1].seed}, quorum devices take up to {slowest_s * 1000:g} ms twice: "
        f"the next leader after {after[len(after) // 2]:.2f} s, at most {after[-1]:.2f} s; "
        f"{len(cost)} reset an owner"
    )
    print(text + (f", first in seed {cost[0].seed}" if cost else ""))  # noqa: T201


if __name__ == "__main__":
    main(int(sys.argv[1]), *map(float, sys.argv[2:]))
