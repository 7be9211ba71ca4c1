"""Writes docs/reference/replies.md from the types in lib/sundog/control/replies."""

from collections.abc import Iterator
from types import UnionType
from typing import Any, Literal, Union, get_args, get_origin

from sundog.control.replies.schema import JSON_TYPES, find_records, is_record, list_fields
from sundog.control.replies.table import TOP_LEVEL_TYPES

INTRODUCTION = """\
# Replies

<!-- written by pkg/generate from lib/sundog/control/replies -->

This page lists the fields of every reply of the [control socket](control.md) and the [web API](console.md#the-api). \
The table of operations in [control.md](control.md) names the reply of each operation. \
Any operation may send an [ErrorReply](#errorreply) instead.

Every reply has the boolean field `ok`, which is true unless the reply's table lists it.

A field marked *optional* may be absent. A coordinator of another version may send fewer or more fields, \
and a user with [rights](rights.md) for single groups gets fewer. A *map* is a JSON object whose keys are names.

Programs should decide by codes: see [error codes](control.md#error-codes), [cause codes](causes.md), \
[problem codes](health.md#problem-codes) and [journal codes](events.md). Text for people may change.
"""
#: Module of lib/sundog/control/replies -> the heading of its section.
HEADINGS = {
    "common": "Shared types",
    "status": "Status",
    "groups": "Groups and resources",
    "nodes": "Drains and silent nodes",
    "_patching": "Patching",
    "_zones": "Zones",
    "replicas": "Replicated datasets",
    "drills": "Drills",
    "sites": "Sites",
    "quorum": "Quorum, heartbeat links and fencing",
    "forecasts": "Forecasts and previews",
    "configuration": "Configuration",
    "history": "Journal and history",
    "availability": "Availability",
    "monitors": "Monitors",
    "alerts": "Alerts and linked clusters",
    "access": "Rights and secrets",
    "inventory": "Inventory of the nodes",
    "support": "Host check and support bundle",
    "clusterpro": "CLUSTERPRO's commands",
    "methods": "For SMF methods and monitord",
    "peers": "Between coordinators",
}


def render_page() -> str:
    sections: dict[str, list[str]] = {module: [] for module in HEADINGS}
    for record in find_records(TOP_LEVEL_TYPES):
        sections[record.__module__.rpartition(".")[2]].extend(render_record(record))
    return INTRODUCTION + "".join(
        f"\n## {HEADINGS[module]}\n" + "".join(f"{line}\n" for line in lines) for module, lines in sections.items()
    )


def render_record(record: type) -> Iterator[str]:
    yield from ("", f"### {record.__name__}", "", str(record.__doc__))
    fields = [field for field in list_fields(record) if (field.name, field.description) != ("ok", "Always true.")]
    if fields:
        yield from ("", "| field | type | meaning |", "| --- | --- | --- |")
    for field in fields:
        optional = "" if field.is_required else ", optional"
        yield f"| `{field.name}` | {render_type(field.annotation)}{optional} | {field.description} |"


def render_type(annotation: Any, page: str = "") -> str:
    """Return the name of a type in Markdown. `page` is the link to replies.md, if the text is for another page."""
    origin = get_origin(annotation)
    arguments = get_args(annotation)
    if is_record(annotation):
        return f"[{annotation.__name__}]({page}#{annotation.__name__.lower()})"
    if origin is Literal:
        return JSON_TYPES[type(arguments[0])]
    if origin in (Union, UnionType):
        return " or ".join(map(render_type, arguments))
    if origin is dict:
        return "object" if arguments[1] is Any else f"map of {render_type(arguments[1])}"
    if origin is list:
        return f"list of {render_type(arguments[0])}"
    if origin is tuple:
        return f"list ({', '.join(map(render_type, arguments))})"
    return JSON_TYPES[annotation]
