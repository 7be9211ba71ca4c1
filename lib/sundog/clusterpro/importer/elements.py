"""The elements of clp.conf, each with its position and with what the conversion has made of it."""

from collections.abc import Iterator
from typing import NamedTuple, Optional

from sundog.messages import msg
from sundog.text import printable, shorten

CARRIED_OVER = "carried over"
CHANGED = "changed"
NOT_SUPPORTED = "not supported"
NOTHING_TO_DO = msg("nothing to do")
_MAX_STEP_LENGTH = 100

#: The keys that lead to a value in cluster.yaml, such as ("groups", "db", "nodes").
KeyPath = tuple[str, ...]


class Outcome(NamedTuple):
    """The result for an element. `target` is its place in cluster.yaml, and `action` is the operator's next step."""

    status: str
    target: KeyPath = ()
    text: str = ""
    action: str = ""
    is_harmless: bool = False  # a difference that asks nothing of the operator


class Element:
    """One element. `key` is the attribute `name` or `id`, which tells it from its siblings.

    Every other attribute is a child with the tag `@NAME`, and text between children is a child with the tag `text()`.
    They are therefore accounted for like any element.
    """

    def __init__(self, tag: str, parent: Optional["Element"], line: int, column: int, key: str = "") -> None:
        self.tag = tag
        self.parent = parent
        self.line = line
        self.column = column
        self.key = key
        self.text = ""
        self.exact_text = ""  # with the spaces around it, which count in a password
        self.children: list[Element] = []
        self.exists = True
        self.outcome: Outcome | None = None
        #: Whether the report may show `text`. An element that no section has understood may hold a password.
        self.is_public = False

    @property
    def path(self) -> str:
        """The element's path in NEC's notation, such as /root/server@n1/priority."""
        step = f"{self.tag}@{self.key}" if self.key else self.tag
        return f"{self.parent.path if self.parent else ''}/{shorten(printable(step), _MAX_STEP_LENGTH)}"

    def all(self, path: str) -> list["Element"]:
        """Return all elements at a path of tags, such as "grp/list/ip"."""
        found = [self]
        for tag in path.split("/"):
            found = [child for element in found for child in element.children if child.tag == tag]
        return found

    def child(self, *paths: str) -> "Element":
        """Return the first element at the first of `paths` that has one.

        If there is none, return an empty stand-in at this element's position, whose `exists` is false.
        """
        for path in paths:
            for element in self.all(path):
                return element
        absent = Element(paths[0], self, self.line, self.column)
        absent.exists = False
        return absent

    def walk(self) -> Iterator["Element"]:
        """Yield this element and all below it, in the order of the file."""
        yield self
        for child in self.children:
            yield from child.walk()

    def mark_carried(self, target: KeyPath = (), text: str = "") -> None:
        self.outcome = Outcome(CARRIED_OVER, target, text)
        self.is_public = True

    def mark_changed(self, target: KeyPath, text: str, action: str = "") -> None:
        self.outcome = Outcome(CHANGED, target, text, action or NOTHING_TO_DO, is_harmless=not action)
        self.is_public = True

    def mark_unsupported(self, text: str, action: str = "") -> None:
        """Mark this element, and all below it that have no mark yet."""
        self.outcome = Outcome(NOT_SUPPORTED, (), text, action or NOTHING_TO_DO, is_harmless=not action)
        for element in self.walk():
            element.outcome = element.outcome or self.outcome
