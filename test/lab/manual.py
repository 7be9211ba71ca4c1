"""Extracts commands from the manual, for the tests that run them."""

import re
from pathlib import Path
from typing import Optional

DOCS = Path(__file__).parents[2] / "docs"


def task_pages() -> dict[str, Path]:
    """Return the page of each task that docs/tasks.md lists, by the task's heading."""
    index = (DOCS / "tasks.md").read_text(encoding="utf-8")
    return {heading: DOCS / page for heading, page in re.findall(r"\[([^]]+)\]\(([\w-]+\.md)#", index)}


def section(heading: str, page: Optional[Path] = None) -> str:
    """Return the text under a heading. Without `page`, the heading is that of a task."""
    text = (page or task_pages()[heading]).read_text(encoding="utf-8")
    return text.split(f"## {heading}\n")[1].partition("\n## ")[0]


def commands(heading: str, page: Optional[Path] = None) -> list[str]:
    """Return the commands of the first code block under the heading, without prompts, output and comments."""
    block = section(heading, page).split("```")[1]
    lines = re.findall(r"(?m)^n\d# (.*)", block) or block.strip().splitlines()
    return [line.partition(" #")[0].strip() for line in lines]
