"""The JSON files in which alertd keeps its state. Neither a damaged file nor a full disk may stop an alert."""

import json
from collections.abc import Callable
from typing import Any

from sundog.atomic_files import write_atomically

#: A longer file counts as damaged.
LARGEST = 16 << 20
#: The exceptions that parsing raises for JSON of the wrong shape.
MALFORMED = (ValueError, TypeError, LookupError, AttributeError, OverflowError, RecursionError)


def read_object(path: str) -> dict[str, Any]:
    """Return the JSON object in a file; an empty one if the file is missing or damaged."""
    try:
        with open(path, "rb") as file:
            content = json.loads(file.read(LARGEST), parse_constant=_refuse_constant)
    except (OSError, *MALFORMED):
        return {}
    return content if isinstance(content, dict) else {}


def _refuse_constant(name: str) -> float:
    raise ValueError(f"{name} is not a number")


def parse_rows[Row](rows: Any, parse: Callable[[Any], Row]) -> dict[str, Row]:
    """Parse each value of a JSON object, and leave out those that are malformed."""
    parsed = {}
    for name, row in rows.items() if isinstance(rows, dict) else ():
        try:
            parsed[name] = parse(row)
        except MALFORMED:
            continue
    return parsed


def write_object(path: str, content: Any) -> bool:
    """Replace a file, and return whether that worked."""
    try:
        write_atomically(path, json.dumps(content).encode(), 0o600)
    except OSError:
        return False
    return True
