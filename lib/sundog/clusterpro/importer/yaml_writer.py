"""Writes cluster.yaml with comments, one key on each line, and records the line of every key.

Text from clp.conf is quoted in a value, and is reduced to printable characters in a comment, so it is never read as
YAML.
"""

import re
import textwrap
from collections.abc import Mapping, Sequence
from typing import Any

from sundog.clusterpro.importer.elements import KeyPath
from sundog.text import printable

WIDTH = 118
_PLAIN = re.compile(r"[A-Za-z/][A-Za-z0-9_./@+-]*|\d+\.\d+\.\d+\.\d+(/\d+)?|\d+(ms|s|m|h)", re.ASCII)
_YAML_WORDS = ("y", "n", "yes", "no", "on", "off", "true", "false", "null")


class ItemLines(dict[str, Any]):
    """A list that is written with one item on each line. The keys are not written; comments refer to them."""


def render(config: Mapping[str, Any], comments: Mapping[KeyPath, Sequence[str]]) -> tuple[str, dict[KeyPath, int]]:
    """Return the text, and the line of each key. The comments of the empty path begin the file."""
    lines: list[str] = []
    line_of: dict[KeyPath, int] = {}

    def write_comments(path: KeyPath, indent: str) -> None:
        for comment in comments.get(path, ()):
            wrapped = textwrap.wrap(printable(comment), WIDTH - len(indent), break_on_hyphens=False)
            lines.extend(f"{indent}# {line}" for line in wrapped)

    def write_section(section: Mapping[str, Any], above: KeyPath) -> None:
        indent = "  " * len(above)
        for key, value in section.items():
            path = (*above, key)
            if not above and (isinstance(value, dict) or not line_of):
                lines.append("")
            write_comments(path, indent)
            line_of[path] = len(lines) + 1
            if isinstance(section, ItemLines):
                lines.append(f"{indent}- {format_value(value)}")
            elif isinstance(value, dict) and value:
                lines.append(f"{indent}{format_value(key)}:")
                write_section(value, path)
            else:
                lines.append(f"{indent}{format_value(key)}: {format_value(value)}")

    write_comments((), "")
    write_section(config, ())
    return "\n".join(lines) + "\n", line_of


def format_value(value: Any) -> str:
    """Return a value in YAML's one-line form."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int):
        return str(value)
    if isinstance(value, list):
        return f"[{', '.join(map(format_value, value))}]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{format_value(key)}: {format_value(item)}" for key, item in value.items()) + "}"
    if _PLAIN.fullmatch(value) and value.lower() not in _YAML_WORDS:
        return str(value)
    return '"' + "".join(map(_escape, value)) + '"'


def _escape(character: str) -> str:
    if character in '"\\':
        return f"\\{character}"
    return character if character.isprintable() else f"\\U{ord(character):08x}"


def format_duration(seconds: int) -> str:
    """Return whole seconds in the largest unit that divides them."""
    unit, size = next((unit, size) for unit, size in (("h", 3600), ("m", 60), ("s", 1)) if seconds % size == 0)
    return f"{seconds // size}{unit}"
