"""The builder's part of the web API. The browser holds the draft and sends it along; no cluster is asked."""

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
        _route(name, work)
        for name, work in (
            ("schema", _schema),
            ("check", _check),
            ("edit", _edit),
            ("merge", _merge),
            ("import", _import),
            ("export", _export),
            ("member", _member),
        )
    ]


def _route(name: str, work: Callable[[Words], Answer]) -> Route:
    async def endpoint(request: Request) -> Response:
        words = await body(request)
        try:
            # A large draft takes a second to read, and the event streams must go on meanwhile.
            return JSONResponse({"ok": True, **await run_in_threadpool(work, words)})
        except SundogError as error:
            return JSONResponse(error.answer(), 400)
        except UnicodeEncodeError:
            return JSONResponse(SundogError("the text has half a character", "remove it", code="invalid").answer(), 400)

    return Route(f"/api/v1/builder/{name}", endpoint, methods=["POST"])


def _schema(words: Words) -> Answer:
    return {"schema": json_schema.document(schema.cluster(parameters()), FILE)}


def _check(words: Words) -> Answer:
    draft = _draft(words)
    return {**drafts.checked(draft), "difference": drafts.difference(value_of("base", TEXTS, words), draft)}


def _edit(words: Words) -> Answer:
    source = value_of("source", TEXT, words)
    path = words.get("path")
    value = _value(words)
    if not isinstance(path, list) or len(path) > MAX_DEPTH or any(type(step) not in (str, int) for step in path):
        raise BadRequest("path is no list of keys and indexes")
    if "name" in words:
        source = yaml_editor.renamed(source, path, value_of("name", TEXT, words))
        path = [*path[:-1], words["name"]]
    else:
        source = yaml_editor.with_value(source, path, value)
    return {"source": source, "line": yaml_editor.line_of(yaml_editor.root_of(source), path)}


def _member(words: Words) -> Answer:
    kind = value_of("kind", Word(allowed=tuple(members.PLACES)), words)
    return members.changed(_draft(words), kind, value_of("name", TEXT, words), _value(words))


def _merge(words: Words) -> Answer:
    draft, conflicts = drafts.merged(_draft(words, "base"), _draft(words), _draft(words, "theirs"))
    return {"draft": draft, "conflicts": conflicts}


def _import(words: Words) -> Answer:
    try:
        raw = base64.b64decode(value_of("content", TEXT, words), validate=True)
    except ValueError as error:
        raise BadRequest("content is not base64") from error
    return {"files": archive.unpacked(value_of("name", TEXT, words), raw)}


def _export(words: Words) -> Answer:
    return {"content": base64.b64encode(archive.packed(_draft(words))).decode()}


def _draft(words: Words, key: str = "draft") -> drafts.Draft:
    draft: drafts.Draft = value_of(key, TEXTS, words)
    if FILE not in draft:
        raise BadRequest(f"{key} has no {FILE}")
    return draft


def _value(words: Words) -> Any:
    if words.get("value") is not None and not _is_value(words["value"], MAX_DEPTH):
        raise BadRequest("value is not made of texts, lists and mappings")
    return words.get("value")


def _is_value(value: Any, depth: int) -> bool:
    if isinstance(value, (dict, list)) and depth:
        return all(_is_value(child, depth - 1) for child in (value.values() if isinstance(value, dict) else value))
    return isinstance(value, str)
