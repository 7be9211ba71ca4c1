"""A type's parameters as words of a command line, and back: address=10.0.0.100/24.

svc.startd puts the values in by its tokens and quotes them for the shell, except characters by which the shell would
expand them; those travel as %XX. An empty value means that the parameter is absent. Each item of a list ends with a
comma, and is written so as well.
"""

from __future__ import annotations

from sundog.errors import ConfigProblem

TYPE_CHECKING = False  # a group's method needs `pairs` alone, and starts sooner without typing
if TYPE_CHECKING:
    from typing import Any, Mapping, Sequence, TypeVar

    P = TypeVar("P")

EXPANDED_BY_SHELL = "%$*?[]{}~#!"
AGAIN = "sundog apply the configuration again"

#: The annotations of each class of parameters; the monitor asks at each look.
_kinds: dict[type, dict[str, Any]] = {}


def encoded(text: str, odd: str = EXPANDED_BY_SHELL) -> str:
    return "".join(f"%{ord(c):02X}" if c in odd else c for c in text)


def decoded(word: str) -> str:
    """Raises ValueError for what `encoded` cannot have made."""
    plain, *rest = word.split("%")
    return plain + "".join(chr(int(part[:2], 16)) + part[2:] for part in rest)


def text_of(value: Any) -> str:
    """A parameter as one text, from which `value_of` makes it again; "" for one that is absent."""
    if value is None:
        return ""
    if isinstance(value, tuple):
        return "".join(encoded(text_of(item), "%,") + "," for item in value) or ","
    return str(value)


def value_of(annotation: Any, text: str) -> Any:
    """`text` as the kind of word that an annotation names: Annotated, Optional, a list. Raises ValueError."""
    from typing import get_args, get_origin

    within = get_args(annotation)
    if not within:
        return annotation(text)
    if get_origin(annotation) is tuple:
        return tuple(value_of(within[0], decoded(item)) for item in text.split(",") if item)
    return value_of(within[0], text)


def pairs(words: Sequence[str]) -> dict[str, str]:
    """name -> value of those that are not empty. Raises ConfigProblem."""
    found: dict[str, str] = {}
    for word in words:
        name, equals, value = word.partition("=")
        if not equals:
            raise ConfigProblem(f"parameter {len(found) + 1} has no name", "write NAME=VALUE")
        if value:
            try:
                found[name] = decoded(value)
            except ValueError:
                raise ConfigProblem(
                    f"{name}: its value is not written as svc.startd passes it",
                    "svcadm restart coordinator writes the instances anew",
                ) from None
    return found


def made(params: type[P], given: Mapping[str, str]) -> P:
    """Parameters of a type from their texts, which the configuration has checked. Raises ConfigProblem."""
    if params not in _kinds:
        from typing import get_type_hints

        _kinds[params] = get_type_hints(params)
    kinds = _kinds[params]
    try:
        return params(**{name: value_of(kinds[name], text) for name, text in given.items()})
    except (KeyError, TypeError):
        raise ConfigProblem(
            f"parameters {', '.join(given) or 'none'} do not fit the type, which takes " + ", ".join(kinds), AGAIN
        ) from None
    except ValueError as error:
        raise ConfigProblem(f"parameters {', '.join(given)} do not fit the type: {error}", AGAIN) from None
