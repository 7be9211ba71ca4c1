"""Builds dispatch tables that map each event, effect or frame class to the handler method named after it."""

import re
import typing
from collections.abc import Callable
from typing import Any

_WORD_BOUNDARY = re.compile(r"(?<=[a-z])(?=[A-Z])")


def build_dispatch_table(kinds: Any, prefix: str, *parts: object) -> dict[type, Callable[..., None]]:
    """Map each class of the Union `kinds` to its handler method, for example ClockJumped to `on_clock_jumped`.

    The method is taken from the first of `parts` that has it. Raises AttributeError if a class has no handler.
    """
    names = {kind: prefix + _WORD_BOUNDARY.sub("_", kind.__name__).lower() for kind in typing.get_args(kinds)}
    return {
        kind: getattr(next((part for part in parts if hasattr(part, name)), parts[0]), name)
        for kind, name in names.items()
    }
