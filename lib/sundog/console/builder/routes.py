"""The web API's routes for the configuration builder. The browser sends the draft; no cluster is contacted."""

import base64
from collections.abc import Callable, Mapping
from typing import Any

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import BaseRoute, Route

from sundog.config import references, yaml_editor
from sundog.config.install import FILE
from sundog.config.yaml_parser import MAX_DEPTH
from sundog.console.builder import archive, drafts, field_help, membership_edits, merging
from sundog.console.builder.wizards import add_group, new_cluster
from sundog.console.request_context import read_json_body
from sundog.console.translations import add_translations, page_language
from sundog.control.operation_table import TEXT, TEXT_MAPPING, BadRequest, RequestField, parse_field
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.platforms import PLATFORMS, SOLARIS

RequestBody = Mapping[str, Any]


def routes() -> list[BaseRoute]:
    return [
        _make_route(name, handler)
        for name, handler in (
            ("schema", _get_schema),
            ("check", _check_draft),
            ("edit", _edit_draft),
            ("merge", _merge_drafts),
            ("import", _import_files),
            ("export", _export_draft),
            ("member", _change_member),
            ("wizard/group", _plan_group),
            ("wizard/cluster", _plan_cluster),
            ("wizard/clusterpro", _import_clusterpro),
        )
    ]


def _make_route(name: str, handler: Callable[[RequestBody], Answer]) -> Route:
    async def endpoint(request: Request) -> Response:
        fields = await read_json_body(request)
        try:
            # A large draft takes a second to parse, and must not block the event streams.
            return await run_in_threadpool(lambda: _respond({"ok": True, **handler(fields)}))
        except SundogError as error:
            return _respond(error.answer(), 400)
        except UnicodeEncodeError:
            return _respond(
                SundogError(
                    msg("the text contains an invalid Unicode character"), msg("remove it"), code="invalid"
                ).answer(),
                400,
            )

    return Route(f"/api/v1/builder/{name}", endpoint, methods=["POST"])


def _respond(answer: Answer, status: int = 200) -> Response:
    return JSONResponse(add_translations(answer, page_language.get()), status)


def _get_schema(fields: RequestBody) -> Answer:
    return {"schema": field_help.build_translatable_schema(_parse_platform(fields))}


def _check_draft(fields: RequestBody) -> Answer:
    draft = _parse_draft(fields)
    return {
        **drafts.check_draft(draft),
        "difference": drafts.diff_drafts(parse_field("base", TEXT_MAPPING, fields), draft),
    }


def _edit_draft(fields: RequestBody) -> Answer:
    source = parse_field("source", TEXT, fields)
    path = fields.get("path")
    value = _parse_value(fields)
    if not isinstance(path, list) or len(path) > MAX_DEPTH or any(type(step) not in (str, int) for step in path):
        raise BadRequest(msg("path is not a list of keys and indexes"))
    if "name" in fields:
        source = references.with_object_renamed(source, path, parse_field("name", TEXT, fields))
        path = [*path[:-1], fields["name"]]
    else:
        source = yaml_editor.with_value(source, path, value)
    return {"source": source, "line": yaml_editor.line_of(yaml_editor.parse_root(source), path)}


def _change_member(fields: RequestBody) -> Answer:
    kind = parse_field("kind", RequestField(allowed=tuple(membership_edits.SECTION_PATHS)), fields)
    return membership_edits.change_member(
        _parse_draft(fields), kind, parse_field("name", TEXT, fields), _parse_value(fields)
    )


def _merge_drafts(fields: RequestBody) -> Answer:
    choices = fields.get("choices", [])
    if not isinstance(choices, list) or not all(map(merging.is_choice, choices)):
        raise BadRequest(msg("choices is not a list of conflicts, each with 'keep': 'mine' or 'theirs'"))
    merged = merging.merge(_parse_draft(fields, "base"), _parse_draft(fields), _parse_draft(fields, "theirs"), choices)
    return {"draft": merged.draft, "conflicts": len(merged.undecided), "undecided": merged.undecided}


def _plan_group(fields: RequestBody) -> Answer:
    answers = parse_field("answers", TEXT_MAPPING, fields)
    return add_group.plan_group(
        _parse_draft(fields), fields.get("inventory"), answers, _parse_platform(fields) or SOLARIS.name
    )


def _plan_cluster(fields: RequestBody) -> Answer:
    imported = _parse_draft(fields, "imported") if fields.get("imported") else None
    return new_cluster.plan_cluster(imported, parse_field("answers", TEXT_MAPPING, fields))


def _import_clusterpro(fields: RequestBody) -> Answer:
    from sundog.console.builder.wizards import clusterpro_upload  # the importer is optional

    return clusterpro_upload.convert_upload(parse_field("name", TEXT, fields), _parse_content(fields))


def _import_files(fields: RequestBody) -> Answer:
    return {"files": archive.unpack_upload(parse_field("name", TEXT, fields), _parse_content(fields))}


def _parse_content(fields: RequestBody) -> bytes:
    try:
        return base64.b64decode(parse_field("content", TEXT, fields), validate=True)
    except ValueError as error:
        raise BadRequest(msg("content is not base64")) from error


def _export_draft(fields: RequestBody) -> Answer:
    return {"content": base64.b64encode(archive.pack_draft(_parse_draft(fields))).decode()}


def _parse_draft(fields: RequestBody, key: str = "draft") -> drafts.Draft:
    draft: drafts.Draft = parse_field(key, TEXT_MAPPING, fields)
    if FILE not in draft:
        raise BadRequest(msg("{key} has no {file}", key=key, file=FILE))
    return draft


def _parse_platform(fields: RequestBody) -> str:
    """Return the platform of the cluster that the draft is for, or "" if it is not known."""
    return str(parse_field("platform", RequestField(default="", allowed=("", *PLATFORMS)), fields))


def _parse_value(fields: RequestBody) -> Any:
    if fields.get("value") is not None and not _is_yaml_value(fields["value"], MAX_DEPTH):
        raise BadRequest(msg("value must consist of strings, lists and mappings"))
    return fields.get("value")


def _is_yaml_value(value: Any, depth: int) -> bool:
    if isinstance(value, (dict, list)) and depth:
        return all(_is_yaml_value(child, depth - 1) for child in (value.values() if isinstance(value, dict) else value))
    return isinstance(value, str)
