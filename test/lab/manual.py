"""Extracts commands from the manual, for the tests that run them."""

from pathlib import Path

TASKS = Path(__file__).parents[2] / "docs/tasks.md"


def commands(heading: str, page: Path = TASKS) -> list[str]:
    """Return the lines of the first code block under the heading, without their comments."""
    block = page.read_text(encoding="utf-8").partition(f"## {heading}\n")[2].split("```")[1]
    return [line.partition(" #")[0].strip() for line in block.strip().splitlines()]
