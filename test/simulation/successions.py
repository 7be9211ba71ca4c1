"""What the death of a leader costs the others: how long until the next one leads, and which owners are reset meanwhile.

As a program of its own it draws worlds of 2 to 5 voters, nodes without a vote and passive holders, in which some nodes
have not heard the leader for a while: `python -m simulation.successions DEATHS [SLOWEST]`, SLOWEST being the longest
that a passive holder takes to write, and then to read, in seconds.
"""

import sys
from random import Random
from typing import NamedTuple, Optional, Sequence

from simulation.world import World

_USUAL_S = 0.01
_DEAF = 0.45  # of the nodes do not hear the leader; they have no groups, or would be reset


class Death(NamedTuple):
    """`after_s`: from the death of the leader to the next one. `reset`: owners that had heard it until then."""

    seed: int
    after_s: float
    reset: Sequence[str]


def _drawn(draw: Random, seed: int) -> tuple[World, list[str]]:
    """A world in which everything is well, and the nodes that are to be cut off from its leader."""
    voting = [f"n{number}" for number in range(1, draw.choice((2, 2, 3, 3, 4, 5)) + 1)]
    others = [f"m{number}" for number in range(draw.choice((0, 1, 1, 2)))]
    world = World(seed).nodes(*voting).nodes(*others, votes=0)
    for number in range(draw.choice((1, 1, 1, 3) if len(voting) in (2, 4) else (0, 0, 2))):
        draw.choice((world.disk, world.disk, world.witness))(f"holder{number}")
    deaf = [node for node in voting + others if draw.random() < _DEAF]
    for node in voting + others:
        if node not in deaf:
            world.group(f"of-{node}", on=node, nodes=(node,))
    return world.settle().run(5), deaf


def succession(seed: int, slowest_s: float = _USUAL_S) -> Optional[Death]:
    """One leader's death. None: a node led that was to be cut off, or the leader lost its place before it died."""
    draw = Random(seed)
    world, deaf = _drawn(draw, seed)
    leader = world.leader()
    if leader is None or leader in deaf:
        return None
    one_way = draw.random() < 0.3
    for node in deaf:
        world.cut(*draw.choice(((leader, node), (node, leader))), one_way=one_way)
    for holder in world.partitions.values():
        holder.slowest_s = slowest_s
    world.run(draw.choice((0.3, 1.0, 3.0, 8.0, 15.0)) + 2 * draw.random())
    if world.leader() != leader:
        return None
    boots = {key: machine.boot_id for key, machine in world.machines.items() if key not in (leader, *deaf)}
    died_at = world.now
    draw.choice((world.power_off, world.freeze, lambda key: world.kill_daemon(key, None)))(leader)
    world.run(until=lambda: world.leader() not in (None, leader))
    after_s = world.now - died_at
    world.run(3)
    return Death(
        seed,
        after_s,
        [key for key, boot in boots.items() if world.machines[key].boot_id != boot or not world.is_up(key)],
    )


def main(deaths: int, slowest_s: float = _USUAL_S) -> None:
    found: list[Death] = []
    seed = 0
    while len(found) < deaths:
        death = succession(seed, slowest_s)
        found += [] if death is None else [death]
        seed += 1
    cost = [death for death in found if death.reset]
    after = sorted(death.after_s for death in found)
    text = (
        f"{deaths} deaths in seeds 0 to {seed - 1}, holders take up to {slowest_s * 1000:g} ms twice: the next "
        f"leader after {after[len(after) // 2]:.2f} s, at most {after[-1]:.2f} s; {len(cost)} cost an owner"
    )
    print(text + (f", first in seed {cost[0].seed}" if cost else ""))  # noqa: T201


if __name__ == "__main__":
    main(int(sys.argv[1]), *map(float, sys.argv[2:]))
