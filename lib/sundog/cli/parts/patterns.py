"""Groups by their names and by shell patterns."""

from fnmatch import fnmatchcase
from typing import Collection, Sequence

from sundog.cli.parts.session import Failed


def is_pattern(word: str) -> bool:
    return any(sign in word for sign in "*?[")


def matching(words: Sequence[str], groups: Collection[str], nodes: Collection[str] = ()) -> list[str]:
    """Each group once, in the order of the words. Raises Failed for a word that matches none."""
    found: list[str] = []
    for word in words:
        names = [name for name in groups if fnmatchcase(name, word)]
        if not names and word in nodes:
            raise Failed(f"{word} is a host, not a group", f"write --node {word}")
        if not names:
            raise Failed(
                f"no group matches {word}" if is_pattern(word) else f"there is no group {word}",
                "see 'sundog status'; put a pattern in quotes, or the shell expands it",
            )
        found += names
    return list(dict.fromkeys(found))
