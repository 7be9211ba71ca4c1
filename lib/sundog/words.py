"""Encodes a type's parameters as command-line arguments of an SMF method, and decodes them: address=10.0.0.100/24.

svc.startd substitutes the values for its method tokens and quotes them for the shell, but does not quote the characters
that the shell expands. Those are encoded as %XX. An empty value means that the parameter is absent. Each item of a list
is encoded in the same way, and ends with a comma.
"""

from __future__ import annotations

from sundog.errors import ConfigProblem

TYPE_CHECKING = False  # a group's method needs `pairs` alone, and starts sooner without typing
if TYPE_CHECKING:
    from typing import Any, Mapping, Sequence, TypeVar

    P = TypeVar("P")

EXPANDED_BY_SHELL = "%$*?[]{}~#!"
AGAIN = "run 'sundog apply' again"

#: The annotations of each `Params` class, cached because every health check needs them.
_kinds: dict[type, dict[str, Any]] = {}


def encoded(text: str, special: str = EXPANDED_BY_SHELL) -> str:
    return "".join(f"%{ord(c):02X}" if c in special else c for c in text)


def decoded(text: str) -> str:
    """Reverse `encoded`. Raises ValueError if the text is not a valid encoding."""
    plain, *rest = text.split("%")
    return plain + "".join(chr(int(part[:2], 16)) + part[2:] for part in rest)


def text_of(value: Any) -> str:
    """Format a parameter as a string that `value_of` can parse. An absent parameter becomes ""."""
    if value is None:
        return ""
    if isinstance(value, tuple):
        return "".join(encoded(text_of(item), "%,") + "," for item in value) or ","
    return str(value)


def value_of(annotation: Any, text: str) -> Any:
    """Parse `text` as the value type that an annotation names, also in Annotated, Optional or tuple.

    Raises ValueError.
    """
    from typing import get_args, get_origin

    type_args = get_args(annotation)
    if not type_args:
        return annotation(text)
    if get_origin(annotation) is tuple:
        return tuple(value_of(type_args[0], decoded(item)) for item in text.split(",") if item)
    return value_of(type_args[0], text)


def pairs(args: Sequence[str]) -> dict[str, str]:
    """Parse NAME=VALUE arguments into a dictionary, omitting empty values. Raises ConfigProblem."""
    values: dict[str, str] = {}
    for arg in args:
        name, equals, value = arg.partition("=")
        if not equals:
            raise ConfigProblem(f"parameter {len(values) + 1} has no name", "write NAME=VALUE")
        if value:
            try:
                values[name] = decoded(value)
            except ValueError:
                raise ConfigProblem(
                    f"{name}: the value is not correctly encoded",
                    "run 'svcadm restart coordinator' to rewrite the SMF instances",
                ) from None
    return values


def made(params_class: type[P], raw_params: Mapping[str, str]) -> P:
    """Build a type's `Params` from strings that the configuration has already validated. Raises ConfigProblem."""
    if params_class not in _kinds:
        from typing import get_type_hints

        _kinds[params_class] = get_type_hints(params_class)
    hints = _kinds[params_class]
    try:
        return params_class(**{name: value_of(hints[name], text) for name, text in raw_params.items()})
    except (KeyError, TypeError):
        raise ConfigProblem(
            f"parameters {', '.join(raw_params) or 'none'} do not fit the type, which takes " + ", ".join(hints), AGAIN
        ) from None
    except ValueError as error:
        raise ConfigProblem(f"parameters {', '.join(raw_params)} do not fit the type: {error}", AGAIN) from None
