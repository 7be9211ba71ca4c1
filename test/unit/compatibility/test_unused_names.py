"""Functions and classes that Sundog no longer uses are in lib/sundog/_compat, or are marked."""

import re
from collections import Counter
from pathlib import Path

TOP = Path(__file__).parents[3]
MARK = "# only for old programs"
#: A definition at the top level, with the line above it. A decorator may register it, as click's do.
DEFINITION = re.compile(r"(?m)^(?!@(?!dataclass)|\)).*\n(?:async def|def|class) (\w+).*")


def find_unused_names(sources: list[str], other_texts: list[str]) -> list[str]:
    """Return the unmarked definitions whose name occurs only once. Any other use of the same word hides one."""
    words = Counter(re.findall(r"\w+", "\n".join([*sources, *other_texts])))
    definitions = (found for source in sources for found in DEFINITION.finditer(source))
    return sorted(found[1] for found in definitions if words[found[1]] == 1 and MARK not in found[0])


def test_every_function_and_class_outside_compat_is_used():
    modules = [path for path in TOP.glob("lib/sundog/**/*.py") if "_compat" not in path.relative_to(TOP).parts]
    scripts = [path for pattern in ("pkg/*", "pkg/bin/*", "smf/*") for path in TOP.glob(pattern) if path.is_file()]
    sources = [path.read_text(encoding="utf-8") for path in modules]
    unused = find_unused_names(sources, [path.read_text(encoding="utf-8") for path in scripts])
    assert unused == [], "delete these"


def test_only_names_without_a_use_or_a_mark_are_reported():
    source = f"""
def used(): pass

class Forgotten: pass

@command.command()
def registered(): pass

def kept(): pass  {MARK}
"""
    assert find_unused_names([source], ["used()"]) == ["Forgotten"]
