"""The commands of docs/tasks.md, for the tests that type them."""
from pathlib import Path
from typing import List

TASKS = Path(__file__).parents[2] / "docs/tasks.md"


def commands(heading: str) -> List[str]:
    """The lines under that heading, without their comments."""
    block = TASKS.read_text(encoding="utf-8").partition(f"## {heading}\n")[2].split("```")[1]
    return [line.partition(" #")[0].strip() for line in block.strip().splitlines()]
