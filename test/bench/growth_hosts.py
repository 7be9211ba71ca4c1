"""The rows of growth.py about many groups that stop at once. They need the lab, and therefore root."""

import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("lib", "test")]

from floor_parts.many_groups import count_check_commands, measure_stop  # noqa: E402

ROUNDS = 1


def measure() -> list[tuple[str, str, str, str]]:
    """Return each row as its figure, baseline, result and goal."""
    few = measure_stop(2, ROUNDS)
    many = measure_stop(20, ROUNDS)
    return [
        (
            "Host commands per group in the checks before a stop",
            f"2 groups: {count_check_commands(2):.1f}",
            f"50 groups: {count_check_commands(50):.1f}",
            "no more",
        ),
        (
            "Host commands per group in a whole stop",
            f"2 groups: {few.commands_per_group:.1f}",
            f"20 groups: {many.commands_per_group:.1f}",
            "no more",
        ),
        (
            "Stop of 20 groups",
            f"script: {many.script_s:.1f} s",
            f"{many.sundog_s:.1f} s, ratio {many.sundog_s / many.script_s:.2f}",
            "ratio 2",
        ),
    ]
