"""Reads the fields of the reply types, and converts the types to JSON Schema (draft 2020-12)."""

from collections.abc import Iterable
from types import UnionType
from typing import Any, Literal, NamedTuple, Union, get_args, get_origin

from sundog.control.replies.table import OPEN_TYPES
from sundog.json_types import Plain

JSON_TYPES: dict[Any, str] = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}


class ReplyField(NamedTuple):
    name: str
    annotation: Any
    description: str
    is_required: bool


def is_record(annotation: Any) -> bool:
    """Return whether the annotation is a TypedDict."""
    return isinstance(annotation, type) and hasattr(annotation, "__total__")


def list_fields(record: Any) -> list[ReplyField]:
    """Return the fields of a TypedDict, the inherited ones first."""
    fields = []
    for name, annotated in record.__annotations__.items():
        is_required = name in record.__required_keys__
        annotation, description = get_args(annotated if is_required else get_args(annotated)[0])
        fields.append(ReplyField(name, annotation, description, is_required))
    return fields


def find_records(annotations: Iterable[Any]) -> list[type]:
    """Return the TypedDicts in these annotations and in their fields, each once, in the order of first use."""
    records: dict[type, None] = {}

    def visit(annotation: Any) -> None:
        if not is_record(annotation):
            for argument in get_args(annotation):
                visit(argument)
        elif annotation not in records:
            records[annotation] = None
            for field in list_fields(annotation):
                visit(field.annotation)

    for annotation in annotations:
        visit(annotation)
    return list(records)


def build_components(annotations: Iterable[Any], exact: bool = False) -> dict[str, Plain]:
    """Return the schemas of the TypedDicts in these annotations by name, for `components.schemas` of OpenAPI.

    An `exact` schema describes this version's replies to root: a missing or an unknown field is an error. Otherwise
    only `ok` is required, because a client may talk to a coordinator of another version, or have limited rights.
    """
    return {record.__name__: _record_schema(record, exact) for record in find_records(annotations)}


def build_schema(annotation: Any) -> Plain:
    """Return the schema of an annotation. A TypedDict becomes a reference to its component."""
    origin = get_origin(annotation)
    arguments = get_args(annotation)
    if is_record(annotation):
        return {"$ref": f"#/components/schemas/{annotation.__name__}"}
    if annotation is Any:
        return {}
    if origin is Literal:
        return {"type": JSON_TYPES[type(arguments[0])], "const": arguments[0]}
    if origin in (Union, UnionType):
        return {"anyOf": [build_schema(argument) for argument in arguments]}
    if origin is dict:
        return {"type": "object", "additionalProperties": build_schema(arguments[1])}
    if origin is list:
        return {"type": "array", "items": build_schema(arguments[0])}
    if origin is tuple:
        items = [build_schema(argument) for argument in arguments]
        return {"type": "array", "prefixItems": items, "minItems": len(items), "maxItems": len(items)}
    return {"type": JSON_TYPES[annotation]}


def _record_schema(record: type, exact: bool) -> Plain:
    fields = list_fields(record)
    schema: Plain = {
        "type": "object",
        "description": record.__doc__,
        "properties": {
            field.name: {**build_schema(field.annotation), "description": field.description} for field in fields
        },
    }
    required = [field.name for field in fields if field.is_required and (exact or field.name == "ok")]
    if required:
        schema["required"] = required
    if exact and record not in OPEN_TYPES:
        schema["additionalProperties"] = False
    return schema
