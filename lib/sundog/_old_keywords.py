"""Keeps the keyword arguments working that 0.5.0 began with an underscore."""

from functools import update_wrapper
from typing import Any, Callable, TypeVar

_Callable = TypeVar("_Callable", bound=Callable[..., Any])


def accepts_old_keywords(*old_names: str) -> Callable[[_Callable], _Callable]:
    """Let a function or class also accept these keyword arguments, as the parameters without their underscore."""
    present_names = {name: name.removeprefix("_") for name in old_names}

    def decorate(target: Any) -> Any:
        if isinstance(target, type):
            target.__init__ = decorate(target.__init__)  # type: ignore[misc]
            return target

        def call(*arguments: Any, **keywords: Any) -> Any:
            return target(*arguments, **{present_names.get(name, name): value for name, value in keywords.items()})

        # With `__wrapped__`, the signature would deny that the old names are accepted.
        attributes = vars(update_wrapper(call, target))
        attributes["present_form"] = attributes.pop("__wrapped__")
        attributes["old_keywords"] = old_names
        return call

    return decorate
