"""States the default of each key in the JSON Schema for editors.

The source is the text that the builder's form shows (field_help.py). A text that is one literal in backticks becomes
`default`. Any other default depends on other keys or on the host, or cannot be written, and is added to `description`.
"""

import re
from typing import Any

from sundog.config import json_schema, schema
from sundog.console.builder.field_help import build_form_schema
from sundog.json_types import Plain
from sundog.resource import parameters

_BOOLEANS = {"true": True, "false": False}


def build_editor_schema(title: str) -> Plain:
    document = json_schema.schema_document(schema.cluster_shape(parameters()), title)
    _copy_defaults(build_form_schema(), document)
    return document


def _copy_defaults(form: Any, target: Any) -> None:
    """Walk both schemas together. The form's has everything that the target has."""
    if isinstance(target, list):
        for form_item, item in zip(form, target):
            _copy_defaults(form_item, item)
    elif isinstance(target, dict):
        for name, child in target.items():
            _copy_defaults(form[name], child)
        if form.get("defaultText") and not form.get("unused"):
            _state_default(form, target)


def _state_default(form: Plain, target: Plain) -> None:
    text = form["defaultText"]
    literal = re.fullmatch("`([^`]*)`", text)
    if literal:
        target["default"] = _convert_literal(literal[1], target)
    elif text == "none" and target.get("minItems") == 0:
        target["default"] = []
    elif text == "none" and target.get("minProperties") == 0:
        target["default"] = {}
    else:
        meaning = target.get("description") or form["meaning"]
        target["description"] = f"{meaning}. Default: {text}" if meaning else f"Default: {text}"


def _convert_literal(text: str, target: Plain) -> Any:
    """Return the value in the JSON type that the key's schema has."""
    types = target.get("type", ())
    choices = target.get("enum", ())
    if types == "array":
        return [_convert_literal(item.strip(), target["items"]) for item in text.strip("[]").split(",")]
    if re.fullmatch("0|-?[1-9][0-9]*", text) and (types == "integer" or "number" in types or int(text) in choices):
        return int(text)
    if text in _BOOLEANS and ("boolean" in types or _BOOLEANS[text] in choices):
        return _BOOLEANS[text]
    return text
