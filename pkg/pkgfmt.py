"""Parses IPS manifests, and formats them in the order and style of pkgfmt(1)."""

import re
import shlex
from collections.abc import Iterable, Iterator
from typing import NamedTuple

ORDER = {"set": 1, "user": 3, "license": 4, "depend": 5}
#: The key attribute of each kind of action, which is written first.
KEYS = {"set": "name", "license": "license", "depend": "fmri", "user": "username"}
KEYS.update(dict.fromkeys(("file", "dir", "link"), "path"))
RANKS = {"path": 0, "owner": 1, "group": 2, "mode": 3}
SET_FIRST = ("pkg.fmri", "pkg.summary", "pkg.description")
BREAK = " \\\n    "


class Action(NamedTuple):
    kind: str
    payload: str  # the file that the action delivers, or empty
    pairs: tuple[tuple[str, str], ...]  # the attributes; a name may occur several times

    def values(self, name: str) -> list[str]:
        return [value for key, value in self.pairs if key == name]


def parse(text: str) -> Iterator[Action]:
    for line in text.replace("\\\n", " ").splitlines():
        words = shlex.split(line, comments=True)
        if words:
            attributes = [word for word in words[1:] if "=" in word]
            payload = [word for word in words[1:] if "=" not in word]
            yield Action(
                words[0], "".join(payload), tuple((word.split("=", 1)[0], word.split("=", 1)[1]) for word in attributes)
            )


def formatted(actions: Iterable[Action]) -> str:
    """Return the text of a manifest with these actions."""
    return "".join(line(action) + "\n" for action in sorted(actions, key=sort_key))


def sort_key(action: Action) -> tuple[object, ...]:
    name = "".join(action.values(KEYS[action.kind])[:1])
    first = SET_FIRST.index(name) if name in SET_FIRST else len(SET_FIRST) + (not name.startswith("pkg."))
    return ORDER.get(action.kind, 2), first, action.values("type"), name


def line(action: Action) -> str:
    """Return the text of one action, wrapped as pkgfmt(1) wraps it."""

    def rank(pair: tuple[str, str]) -> tuple[int, str, str]:
        name, value = pair
        if name.startswith("variant."):
            return 7, name, value
        if name.startswith("facet."):
            return 6, name, value
        if len(action.values(name)) > 1 and action.kind != "depend":
            return 5, name, value
        if action.kind == "depend":
            return ("type", "fmri").index(name), name, value
        return 0 if name == KEYS[action.kind] else RANKS.get(name, 4), name, value

    words = [f"{name}={quoted(value)}" for name, value in sorted(action.pairs, key=rank)]
    start = f"{action.kind} {action.payload}".rstrip()
    text = start
    for remaining, word in zip(range(len(words), 0, -1), words):
        # The last word needs no room for a backslash.
        fits = len(text) - max(text.rfind("\n"), 0) + len(word) < (80 if remaining == 1 else 78)
        text += (" " if fits else BREAK) + word
    if len(words) == 1 and not action.payload:
        text = f"{start} {words[0]}"
    return re.sub(r"^dir ", "dir  ", text)


def quoted(value: str) -> str:
    return f'"{value}"' if re.search(r"\s", value) or not value else value
