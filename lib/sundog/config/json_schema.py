"""Generates a JSON Schema (draft 7) for the configuration, with which editors complete keys and mark errors.

The schema accepts everything that `sundog check` accepts. Only `sundog check` validates the relations between values.
"""

import re
from collections.abc import Mapping

from sundog.config.fields import BadValue, Field, Quantity, Word
from sundog.config.schema_shapes import (
    Integer,
    Key,
    ListOf,
    ListOrWord,
    Named,
    OnOff,
    Scalar,
    ScalarBySite,
    ScalarOrList,
    Section,
    Shape,
    Switch,
    Typed,
)
from sundog.config.sections.single_mode import CLUSTER_ONLY_KEYS, SINGLE
from sundog.json_types import Plain
from sundog.kinds import usable
from sundog.messages import join

DRAFT = "http://json-schema.org/draft-07/schema#"
#: YAML's spellings of booleans, as text and as bool, because editors differ in which ones they convert.
BOOLEAN_SPELLINGS = ["on", "off", True, False, "yes", "no", "true", "false"]
#: Sample counts, ports, HTTP statuses, modes and fractions. A value type that accepts one of them accepts numbers.
_NUMBERS = ("0", "1", "7", "64", "200", "644", "0644", "4096", "100000", "0.5", "1.2")


def schema_document(top: Section, title: str) -> Plain:
    """Return the complete JSON Schema for a file whose top level is `top`."""
    schema = {"$schema": DRAFT, "title": title, **section_schema(top)}
    return with_mode_condition(schema) if "mode" in top.keys else schema


def with_mode_condition(root: Plain) -> Plain:
    """Return the schema changed so that nodes and links are required only in cluster mode."""

    def extract_cluster_keys(schema: Plain) -> Plain:
        required = schema["required"]
        schema["required"] = [key for key in required if key not in CLUSTER_ONLY_KEYS]
        return {"required": [key for key in required if key in CLUSTER_ONLY_KEYS]}

    group = extract_cluster_keys(root["properties"]["groups"]["additionalProperties"])
    cluster_schema = {**extract_cluster_keys(root), "properties": {"groups": {"additionalProperties": group}}}
    return {**root, "if": {"required": ["mode"], "properties": {"mode": {"const": SINGLE}}}, "else": cluster_schema}


def shape_schema(shape: Shape) -> Plain:
    """Return the schema of one shape."""
    if isinstance(shape, ScalarOrList):
        item = scalar_schema(shape.kind)
        return {**item, "type": ["string", "array"], "items": item, "minItems": 1}
    if isinstance(shape, ScalarBySite):
        single = scalar_schema(shape.kind)
        return {**single, "type": ["string", "object"], "patternProperties": {".": single}}
    if isinstance(shape, Scalar):
        return scalar_schema(shape.kind)
    if isinstance(shape, Integer):
        known = getattr(shape, "known", None)
        return {"enum": list(known)} if known else {"type": "integer", "minimum": shape.low, "maximum": shape.high}
    if isinstance(shape, ListOrWord):
        return {"if": {"const": shape.word}, "else": shape_schema(ListOf(shape.item, shape.least))}
    if isinstance(shape, ListOf):
        return {"type": "array", "items": shape_schema(shape.item), "minItems": shape.least}
    if isinstance(shape, Named):
        return {"type": "object", "additionalProperties": shape_schema(shape.item), "minProperties": shape.least}
    if isinstance(shape, Typed):
        return typed_section_schema(shape)
    if isinstance(shape, Switch):
        return {"anyOf": [section_schema(shape.section), {"enum": BOOLEAN_SPELLINGS}]}
    if isinstance(shape, OnOff):
        return {"enum": BOOLEAN_SPELLINGS}
    return section_schema(shape)


def scalar_schema(kind: type[Field]) -> Plain:
    """Return the schema of a scalar. An editor reads an unquoted value as a number or boolean if it looks like one."""
    if issubclass(kind, Word):
        numbers = [int(text) for text in kind.allowed if text.isdigit()]
        switches = [
            spelling
            for spelling in BOOLEAN_SPELLINGS
            if kind.is_boolean and spelling not in kind.allowed and _accepts(kind, spelling)
        ]
        return {"enum": [*kind.allowed, *numbers, *switches]}
    numeric = any(_accepts(kind, text) for text in (*_NUMBERS, *re.findall(r"[0-9]+", kind.example)))
    types = ["string", *(["number"] if numeric else []), *(["boolean"] if kind.is_boolean else [])]
    schema: Plain = {"type": types if types[1:] else "string", "description": f"{kind.kind}: {kind.example}"}
    if issubclass(kind, Quantity):
        schema["pattern"] = rf"^[0-9]+(\.[0-9]+)?({'|'.join(kind.units)})$"
    return schema


def _accepts(kind: type[Field], value: object) -> bool:
    try:
        kind.parse(str(value).lower())
    except BadValue:
        return False
    return True


def section_schema(shape: Section) -> Plain:
    schema: Plain = {"type": "object", "properties": property_schemas(shape.keys), "additionalProperties": False}
    if shape.one_of:
        schema = {**schema, "oneOf": [{"required": [name]} for name in shape.one_of]}
    required = [name for name, key in shape.keys.items() if key.required]
    return {**schema, "required": required} if required else schema


def property_schemas(keys: Mapping[str, Key]) -> Plain:
    schemas: Plain = {}
    for name, key in keys.items():
        schema = shape_schema(key.shape)
        texts: list[str] = [text for text in (key.what, schema.get("description", "")) if text]
        schemas[name] = {**schema, "description": join("; ", texts)} if texts else schema
    return schemas


def typed_section_schema(shape: Typed) -> Plain:
    """Return a schema that depends on `type`, so that an editor offers only the keys of the chosen type."""
    kinds = usable(shape.kinds)
    return {
        "type": "object",
        "required": ["type"],
        "properties": {"type": {"enum": list(kinds)}},
        "allOf": [
            {
                "if": {"required": ["type"], "properties": {"type": {"const": name}}},
                "then": {
                    **section_schema(kind),
                    "properties": {**property_schemas(kind.keys), "type": {"const": name}},
                },
            }
            for name, kind in kinds.items()
        ],
    }
