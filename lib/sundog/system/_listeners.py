"""The functions that follow one kind of event of a component."""

from collections.abc import Callable
from typing import TypeVar

_Listener = TypeVar("_Listener", bound=Callable[..., None])


class Listeners(list[_Listener]):
    """A follower appends its function. The component reports an event by calling this list."""

    def __call__(self, *arguments: object) -> None:
        for listener in self:
            listener(*arguments)
