"""Formats the trace of a run: the time, one lane for each host with its state, and the event.

A lane shows `-` for no power, `z` frozen, `s` coordinator stalled, `x` no coordinator, `.` running or `L` leader. The
host's active groups follow, marked `*` if the host can write and `!` if not.
"""

import re
from collections import deque
from collections.abc import Iterator
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

_REPEAT_WINDOW = 6  # a line that repeats one of this many previous lines is omitted

TraceLine = tuple[float, dict[str, str], str, str]  # time, lanes, source, text


def trace_line(world: "World", key: str, text: str) -> TraceLine:
    return world.now, {name: format_lane(machine) for name, machine in world.machines.items()}, key, text


def format_lane(machine: "Machine") -> str:
    groups = machine.smf.active if machine.smf is not None else []
    mark = "*" if machine.can_write else "!"
    return _state(machine) + "".join(f" {group}{mark}" for group in groups)


def _state(machine: "Machine") -> str:
    if not machine.power:
        return "-"
    if machine.frozen:
        return "z"
    if machine.node is None:
        return "x"
    if machine.stalled:
        return "s"
    return "L" if machine.leads else "."


def format_lanes(lines: list[TraceLine], from_s: float = 0.0, widest: int = 5) -> Iterator[str]:
    """Yield the lines to print from `from_s` on.

    In a large world, hosts that only run and are never mentioned get no lane.
    """
    lines = [line for line in lines if line[0] >= from_s]
    if not lines:
        return
    shown = [
        key
        for key in lines[-1][1]
        if len(lines[-1][1]) <= widest or any(line[2] == key or line[1].get(key, ".") != "." for line in lines)
    ]
    width = {key: max(len(key), *(len(line[1].get(key, "")) for line in lines)) for key in shown}
    yield f"{'seconds':>9}  " + "  ".join(key.ljust(width[key]) for key in shown) + "  event"
    last: deque[tuple[str, str, str]] = deque(maxlen=_REPEAT_WINDOW)
    left_out = 0
    for at, lanes, source, text in lines:
        cells = "  ".join(lanes.get(key, "").ljust(width[key]) for key in shown)
        same = cells, source, re.sub(r"[0-9.]+", "#", text)
        if same in last:
            left_out += 1
            continue
        if left_out:
            yield f"{'':9}  ({left_out} similar lines omitted)"
        left_out = 0
        last.append(same)
        yield f"{at - lines[0][0]:9.3f}  {cells}  {source}: {text}"
    if left_out:
        yield f"{'':9}  ({left_out} similar lines omitted)"
