"""One handler for each class of things that can happen, found by its name when the machine is made."""

import re
import typing
from typing import Any, Callable

_HUMPS = re.compile(r"(?<=[a-z])(?=[A-Z])")


def handlers(kinds: Any, prefix: str, *parts: object) -> dict[type, Callable[..., None]]:
    """Class -> method of the part that has it: ClockJumped -> on_clock_jumped. `kinds`: a Union.

    Raises AttributeError.
    """
    names = {kind: prefix + _HUMPS.sub("_", kind.__name__).lower() for kind in typing.get_args(kinds)}
    return {
        kind: getattr(next((part for part in parts if hasattr(part, name)), parts[0]), name)
        for kind, name in names.items()
    }
