"""The web API's routes for the configuration builder. The browser sends the draft; no cluster is contacted."""

import base64
from typing import Any, Callable, Mapping

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import BaseRoute, Route

from sundog.config import json_schema, schema, yaml_editor
from sundog.config.install import FILE
from sundog.config.tree import MAX_DEPTH
from sundog.console.builder import archive, drafts, members
from sundog.console.state import body
from sundog.control.operations import TEXT, TEXTS, BadRequest, Word, value_of
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.resource import parameters

Words = Mapping[str, Any]


def routes() -> list[BaseRoute]:
    return [
        _route(name, handler)
        for name, handler in (
            ("schema", _schema),
            ("check", _check),
            ("edit", _edit),
            ("merge", _merge),
            ("import", _import),
            ("export", _export),
            ("member", _member),
        )
    ]


def _route(name: str, handler: Callable[[Words], Answer]) -> Route:
    async def endpoint(request: Request) -> Response:
        fields = await body(request)
        try:
            # A large draft takes a second to parse, and must not block the event streams.
            return JSONResponse({"ok": True, **await run_in_threadpool(handler, fields)})
        except SundogError as error:
            return JSONResponse(error.answer(), 400)
        except UnicodeEncodeError:
            return JSONResponse(
                SundogError("the text contains an invalid Unicode character", "remove it", code="invalid").answer(), 400
            )

    return Route(f"/api/v1/builder/{name}", endpoint, methods=["POST"])


def _schema(fields: Words) -> Answer:
    return {"schema": json_schema.schema_document(schema.cluster_shape(parameters()), FILE)}


def _check(fields: Words) -> Answer:
    draft = _draft(fields)
    return {**drafts.checked(draft), "difference": drafts.difference(value_of("base", TEXTS, fields), draft)}


def _edit(fields: Words) -> Answer:
    source = value_of("source", TEXT, fields)
    path = fields.get("path")
    value = _value(fields)
    if not isinstance(path, list) or len(path) > MAX_DEPTH or any(type(step) not in (str, int) for step in path):
        raise BadRequest("path is not a list of keys and indexes")
    if "name" in fields:
        source = yaml_editor.with_key_renamed(source, path, value_of("name", TEXT, fields))
        path = [*path[:-1], fields["name"]]
    else:
        source = yaml_editor.with_value(source, path, value)
    return {"source": source, "line": yaml_editor.line_of(yaml_editor.parse_root(source), path)}


def _member(fields: Words) -> Answer:
    kind = value_of("kind", Word(allowed=tuple(members.PLACES)), fields)
    return members.changed(_draft(fields), kind, value_of("name", TEXT, fields), _value(fields))


def _merge(fields: Words) -> Answer:
    draft, conflicts = drafts.merged(_draft(fields, "base"), _draft(fields), _draft(fields, "theirs"))
    return {"draft": draft, "conflicts": conflicts}


def _import(fields: Words) -> Answer:
    try:
        raw = base64.b64decode(value_of("content", TEXT, fields), validate=True)
    except ValueError as error:
        raise BadRequest("content is not base64") from error
    return {"files": archive.unpacked(value_of("name", TEXT, fields), raw)}


def _export(fields: Words) -> Answer:
    return {"content": base64.b64encode(archive.packed(_draft(fields))).decode()}


def _draft(fields: Words, key: str = "draft") -> drafts.Draft:
    draft: drafts.Draft = value_of(key, TEXTS, fields)
    if FILE not in draft:
        raise BadRequest(f"{key} has no {FILE}")
    return draft


def _value(fields: Words) -> Any:
    if fields.get("value") is not None and not _is_value(fields["value"], MAX_DEPTH):
        raise BadRequest("value must consist of strings, lists and mappings")
    return fields.get("value")


def _is_value(value: Any, depth: int) -> bool:
    if isinstance(value, (dict, list)) and depth:
        return all(_is_value(child, depth - 1) for child in (value.values() if isinstance(value, dict) else value))
    return isinstance(value, str)
