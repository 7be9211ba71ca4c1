"""Sundog uses each of its functions and classes."""

import re
from collections import Counter
from pathlib import Path

TOP = Path(__file__).parents[2]
#: A definition at the top level, with the line above it. A decorator may register it, as click's do.
DEFINITION = re.compile(r"(?m)^(?!@(?!dataclass)|\)).*\n(?:async def|def|class) (\w+).*")


def find_unused_names(sources: list[str], other_texts: list[str]) -> list[str]:
    """Return the definitions whose name occurs only once. Any other use of the same word hides one."""
    words = Counter(re.findall(r"\w+", "\n".join([*sources, *other_texts])))
    definitions = (found for source in sources for found in DEFINITION.finditer(source))
    return sorted(found[1] for found in definitions if words[found[1]] == 1)


def test_every_function_and_class_is_used():
    modules = TOP.glob("lib/sundog/**/*.py")
    scripts = [path for pattern in ("pkg/*", "pkg/bin/*", "smf/*") for path in TOP.glob(pattern) if path.is_file()]
    sources = [path.read_text(encoding="utf-8") for path in modules]
    unused = find_unused_names(sources, [path.read_text(encoding="utf-8") for path in scripts])
    assert unused == [], "delete these"


def test_only_names_without_a_use_are_reported():
    source = """
def used(): pass

class Forgotten: pass

@command.command()
def registered(): pass
"""
    assert find_unused_names([source], ["used()"]) == ["Forgotten"]
