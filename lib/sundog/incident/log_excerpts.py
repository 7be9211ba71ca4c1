"""Formats the excerpt of a resource's log for a terminal. Pure."""

from collections.abc import Callable, Mapping
from typing import Any

from sundog.messages import join, msg
from sundog.text import printable

_TITLES = {
    "start": msg("{resource} failed to start on {node}"),
    "stop": msg("{resource} failed to stop on {node}"),
    "process": msg("{resource} ended unexpectedly on {node}"),
    "output": msg("last output of {resource} on {node}"),
}


def format_excerpt(log: Mapping[str, Any], translate: Callable[[str], str]) -> str:
    """Format a `MethodLog`. Only its title is translated."""
    title = translate(_TITLES.get(log["method"], _TITLES["process"]).format(**log))
    source = ", ".join(filter(None, (log["logged"], log["file"])))
    quoted = [f"  | {line}" for line in (*log["lines"], log["result"]) if line]
    return join("\n", map(printable, (title, f"  {source}", *quoted)))
