"""The shape of a configuration as a JSON Schema (draft 7), by which an editor completes keys and marks mistakes.

It refuses nothing that `sundog check` takes; what values mean to each other only that knows.
"""

import re
from typing import Mapping

from sundog.config.fields import BadValue, Field, Word
from sundog.config.sections.single import OF_CLUSTERS, SINGLE
from sundog.config.shape import Integer, Key, ListOf, ListOrWord, Named, OnOff, Scalar, Section, Shape, Switch, Typed
from sundog.json_types import Plain
from sundog.kinds import usable

DRAFT = "http://json-schema.org/draft-07/schema#"
#: What YAML may take for yes or no, with the text of either; some editors make a bool of it, others none.
SWITCHES = ["on", "off", True, False, "yes", "no", "true", "false"]
#: A kind that takes one of these texts takes numbers: counts, ports, HTTP statuses, modes, fractions.
_NUMBERS = ("0", "1", "7", "64", "200", "644", "0644", "4096", "100000", "0.5", "1.2")


def document(top: Section, title: str) -> Plain:
    whole = {"$schema": DRAFT, "title": title, **section(top)}
    return by_mode(whole) if "mode" in top.keys else whole


def by_mode(whole: Plain) -> Plain:
    """Nodes and links are required of clusters only."""

    def taken(schema: Plain) -> Plain:
        every = schema["required"]
        schema["required"] = [key for key in every if key not in OF_CLUSTERS]
        return {"required": [key for key in every if key in OF_CLUSTERS]}

    group = taken(whole["properties"]["groups"]["additionalProperties"])
    of_clusters = {**taken(whole), "properties": {"groups": {"additionalProperties": group}}}
    return {**whole, "if": {"required": ["mode"], "properties": {"mode": {"const": SINGLE}}}, "else": of_clusters}


def plain(shape: Shape) -> Plain:
    """The schema of one shape."""
    if isinstance(shape, Scalar):
        return word(shape.kind)
    if isinstance(shape, Integer):
        known = getattr(shape, "known", None)
        return {"enum": list(known)} if known else {"type": "integer", "minimum": shape.low, "maximum": shape.high}
    if isinstance(shape, ListOrWord):
        return {"if": {"const": shape.word}, "else": plain(ListOf(shape.item, shape.least))}
    if isinstance(shape, ListOf):
        return {"type": "array", "items": plain(shape.item), "minItems": shape.least}
    if isinstance(shape, Named):
        return {"type": "object", "additionalProperties": plain(shape.item), "minProperties": shape.least}
    if isinstance(shape, Typed):
        return typed(shape)
    if isinstance(shape, Switch):
        return {"anyOf": [section(shape.section), {"enum": SWITCHES}]}
    if isinstance(shape, OnOff):
        return {"enum": SWITCHES}
    return section(shape)


def word(kind: type[Field]) -> Plain:
    """The schema of a scalar. To an editor, a word without quotes that looks like a number or a boolean is one."""
    if issubclass(kind, Word):
        numbers = [int(text) for text in kind.allowed if text.isdigit()]
        switches = [one for one in SWITCHES if kind.is_boolean and one not in kind.allowed and _takes(kind, one)]
        return {"enum": [*kind.allowed, *numbers, *switches]}
    numeric = any(_takes(kind, text) for text in (*_NUMBERS, *re.findall(r"[0-9]+", kind.example)))
    return {"type": ["string", "number"] if numeric else "string", "description": f"{kind.kind}: {kind.example}"}


def _takes(kind: type[Field], value: object) -> bool:
    try:
        kind.parse(str(value).lower())
    except BadValue:
        return False
    return True


def section(shape: Section) -> Plain:
    found: Plain = {"type": "object", "properties": properties(shape.keys), "additionalProperties": False}
    required = [name for name, key in shape.keys.items() if key.required]
    return {**found, "required": required} if required else found


def properties(keys: Mapping[str, Key]) -> Plain:
    found: Plain = {}
    for name, key in keys.items():
        schema = plain(key.shape)
        texts: list[str] = [text for text in (key.what, schema.get("description", "")) if text]
        found[name] = {**schema, "description": "; ".join(texts)} if texts else schema
    return found


def typed(shape: Typed) -> Plain:
    """By its type: so an editor knows the keys of that one alone."""
    kinds = usable(shape.kinds)
    return {
        "type": "object",
        "required": ["type"],
        "properties": {"type": {"enum": list(kinds)}},
        "allOf": [
            {
                "if": {"required": ["type"], "properties": {"type": {"const": name}}},
                "then": {**section(kind), "properties": {**properties(kind.keys), "type": {"const": name}}},
            }
            for name, kind in kinds.items()
        ],
    }
