"""Extracts commands from the manual, for the tests that run them."""

import re
from pathlib import Path

DOCS = Path(__file__).parents[2] / "docs"
GUIDES = (
    "guide/status-and-logs.md",
    "guide/groups.md",
    "guide/zones.md",
    "guide/backup.md",
    "guide/maintenance.md",
    "guide/patching.md",
    "guide/shutdown.md",
    "guide/configuration-changes.md",
    "guide/nodes.md",
    "guide/monitoring.md",
    "failover-tests.md",
    "guide/console.md",
    "guide/questions.md",
    "guide/troubleshooting.md",
    "upgrade.md",
    "reference/changes.md",
    "reference/cluster-links.md",
    "reference/maintenance.md",
    "reference/nodes.md",
    "reference/placement.md",
)


def task_pages() -> dict[str, Path]:
    """Return the page of each task, by its heading. A task is a section of a guide that has a code block."""
    return {
        text.partition("\n")[0]: DOCS / guide
        for guide in GUIDES
        for text in (DOCS / guide).read_text(encoding="utf-8").split("\n## ")[1:]
        if "```" in text
    }


def section(heading: str, page: Path | None = None) -> str:
    """Return the text under a heading. Without `page`, the heading is that of a task."""
    text = (page or task_pages()[heading]).read_text(encoding="utf-8")
    return text.split(f"## {heading}\n")[1].partition("\n## ")[0]


def commands(heading: str, page: Path | None = None) -> list[str]:
    """Return the commands of the first code block under the heading, without prompts, output and comments."""
    block = section(heading, page).split("```")[1]
    lines = re.findall(r"(?m)^n\d(?:,n\d)*# (.*)", block) or block.strip().splitlines()
    return [line.partition(" #")[0].strip() for line in lines]
