"""Maps CLUSTERPRO's names, which may have spaces or begin with a digit, to unique names that Sundog accepts."""

import re
from collections.abc import Iterable

from sundog.config.fields import Name

MAX_LENGTH = 32


class Namespace:
    """The names in one part of cluster.yaml. `reserved` are original names, which no mapped name may take."""

    def __init__(self, reserved: Iterable[str] = ()) -> None:
        self.reserved = set(reserved)
        self.used: set[str] = set()
        self.last_number: dict[str, int] = {}

    def allocate(self, original: str, prefix: str) -> str:
        """Return `original` if it is valid and free. `prefix` begins a name that would not begin with a letter."""
        name = stem = original if not Name.objection(original) else _make_valid(original, prefix)
        while name in self.used or (name != original and name in self.reserved):
            self.last_number[stem] = self.last_number.get(stem, 1) + 1
            suffix = f"-{self.last_number[stem]}"
            name = stem[: MAX_LENGTH - len(suffix)] + suffix
        self.used.add(name)
        return name


def _make_valid(original: str, prefix: str) -> str:
    name = re.sub(r"[^A-Za-z0-9_-]+", "-", original).strip("-")
    if not name[:1].isalpha():
        name = f"{prefix}-{name}".rstrip("-")
    return name[:MAX_LENGTH]
