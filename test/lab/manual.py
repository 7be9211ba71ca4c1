"""The commands of a page of the manual, for the tests that type them."""

from pathlib import Path

TASKS = Path(__file__).parents[2] / "docs/tasks.md"


def commands(heading: str, page: Path = TASKS) -> list[str]:
    """The lines under that heading, without their comments."""
    block = page.read_text(encoding="utf-8").partition(f"## {heading}\n")[2].split("```")[1]
    return [line.partition(" #")[0].strip() for line in block.strip().splitlines()]
