"""Encodes a type's parameters as command-line arguments of an SMF method, and decodes them: address=10.0.0.100/24.

svc.startd substitutes the values for its method tokens and quotes them for the shell, but does not quote the characters
that the shell expands. Those are encoded as %XX. An empty value means that the parameter is absent. Each item of a list
is encoded in the same way, and ends with a comma.
"""

from __future__ import annotations

from sundog.errors import ConfigProblem
from sundog.messages import msg

TYPE_CHECKING = False  # a group's method needs `parse_args` alone, and starts sooner without typing
if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Any


EXPANDED_BY_SHELL = "%$*?[]{}~#!"
REAPPLY_REMEDY = msg("run 'sundog apply' again")

#: The annotations of each `Params` class, cached because every health check needs them.
_type_hints: dict[type, dict[str, Any]] = {}


def encode_value(text: str, special: str = EXPANDED_BY_SHELL) -> str:
    return "".join(f"%{ord(c):02X}" if c in special else c for c in text)


def decode_value(text: str) -> str:
    """Reverse `encode_value`. Raises ValueError if the text is not a valid encoding."""
    plain, *rest = text.split("%")
    return plain + "".join(chr(int(part[:2], 16)) + part[2:] for part in rest)


def format_param(value: Any) -> str:
    """Format a parameter as a string that `parse_param` can parse. An absent parameter becomes ""."""
    if value is None:
        return ""
    if isinstance(value, tuple):
        return "".join(encode_value(format_param(item), "%,") + "," for item in value) or ","
    return str(value)


def parse_param(annotation: Any, text: str) -> Any:
    """Parse `text` as the value type that an annotation names, also in Annotated, Optional or tuple.

    Raises ValueError.
    """
    from typing import get_args, get_origin

    type_args = get_args(annotation)
    if not type_args:
        return annotation(text)
    if get_origin(annotation) is tuple:
        return tuple(parse_param(type_args[0], decode_value(item)) for item in text.split(",") if item)
    return parse_param(type_args[0], text)


def parse_args(args: Sequence[str]) -> dict[str, str]:
    """Parse NAME=VALUE arguments into a dictionary, omitting empty values. Raises ConfigProblem."""
    values: dict[str, str] = {}
    for arg in args:
        name, equals, value = arg.partition("=")
        if not equals:
            raise ConfigProblem(msg("parameter {count} has no name", count=len(values) + 1), msg("write NAME=VALUE"))
        if value:
            try:
                values[name] = decode_value(value)
            except ValueError:
                raise ConfigProblem(
                    msg("{name}: the value is not correctly encoded", name=name),
                    msg("restart the coordinator, which defines the resource again"),
                ) from None
    return values


def build_params[P](params_class: type[P], raw_params: Mapping[str, str]) -> P:
    """Build a type's `Params` from strings that the configuration has already validated. Raises ConfigProblem."""
    if params_class not in _type_hints:
        from typing import get_type_hints

        _type_hints[params_class] = get_type_hints(params_class)
    hints = _type_hints[params_class]
    try:
        return params_class(**{name: parse_param(hints[name], text) for name, text in raw_params.items()})
    except (KeyError, TypeError):
        raise ConfigProblem(
            msg(
                "parameters {given} do not fit the type, which takes {expected}",
                given=", ".join(raw_params) or msg("none"),
                expected=", ".join(hints),
            ),
            REAPPLY_REMEDY,
        ) from None
    except ValueError as error:
        raise ConfigProblem(
            msg("parameters {given} do not fit the type: {error}", given=", ".join(raw_params), error=error),
            REAPPLY_REMEDY,
        ) from None
