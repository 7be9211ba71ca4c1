"""Generates the OpenAPI description of the web API from the tables of operations and reply types."""

from collections.abc import Mapping
from typing import Any

from sundog.console._manual_search.route import MAX_QUERY_LENGTH
from sundog.console.administration.issued_tokens import ACCESS_LEVELS
from sundog.console.coordinator_connections import PORT
from sundog.console.login.sessions import COOKIE
from sundog.console.operation_summaries import SUMMARIES
from sundog.console.tasks.offers import OFFERS
from sundog.console.tasks.replies import TaskReply, TasksReply
from sundog.control.operation_table import COMMAND, OPERATIONS, REQUIRED, ROOT, Operation, RequestField
from sundog.control.replies.access import UserRights
from sundog.control.replies.common import ErrorReply, Reply
from sundog.control.replies.nodes import SilentNode
from sundog.control.replies.schema import build_components, build_schema
from sundog.control.replies.status import ClusterStatus
from sundog.control.replies.table import REPLY_TYPES
from sundog.control.rights import AUTHORISATIONS
from sundog.json_types import Plain
from sundog.version import VERSION

_TEXT = {"type": "string"}
_FLAG = {"type": "boolean"}
_INTEGER = {"type": "integer"}
_OPTIONAL_TEXT = {"type": ["string", "null"]}
_FIELD_SCHEMAS: dict[str, Plain] = {
    "text": _TEXT,
    "number": {"type": "integer"},
    "real": {"type": "number"},
    "flag": _FLAG,
    "list": {"type": "array", "items": _TEXT},
    "texts": {"type": "object", "additionalProperties": _TEXT},
}
_ERROR_RESPONSES = {
    400: "A field is missing, unknown or of the wrong type",
    401: "No session, or wrong credentials",
    403: "The right or the CSRF token is missing",
    404: "No such cluster",
    409: "The cluster refused the request",
    429: "Too many attempts, streams or searches",
    501: "The cluster or the group does not offer this, as `unsupported` in its status says. The code is `unsupported`",
    502: "The cluster is unreachable",
    "default": "Another error, such as a request that is too large",
}
_CLUSTER_PARAMETER = [{"name": "cluster", "in": "path", "required": True, "schema": _TEXT}]
_WRITE_SECURITY: Any = [{"session": [], "csrf": []}, {"token": []}]


def api_operations() -> dict[str, Operation]:
    """Return the operations that the web API offers.

    The fields `by` and `follow` are omitted: the session identifies the user, and /events streams the changes.
    """
    return {
        name: operation._replace(
            words={key: field for key, field in operation.words.items() if key not in ("by", "follow")}
        )
        for name, operation in OPERATIONS.items()
        if operation.who == COMMAND and operation.right != ROOT and not operation.follows
    }


def build_description() -> Plain:
    rights = build_components([UserRights])[UserRights.__name__]
    rights["required"] = ["read", "manage", "configure", "groups"]
    replies = [REPLY_TYPES.get(name, Reply) for name in api_operations()]
    refusal = {**build_components([ErrorReply])[ErrorReply.__name__], "required": ["ok", "error", "remedy"]}
    health = {
        "type": "string",
        "description": "ok, degraded, critical or stopped; unknown if the cluster is unreachable",
    }
    status = {
        **build_schema(ClusterStatus | None),
        "description": "The last known status, as in `sundog status --json`",
    }
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "Sundog console",
            "version": VERSION,
            "license": {"name": "MPL-2.0", "identifier": "MPL-2.0"},
        },
        "servers": [
            {
                "url": "https://{host}:{port}",
                "description": "A console",
                "variables": {"host": {"default": "localhost"}, "port": {"default": str(PORT)}},
            }
        ],
        "security": [{"session": []}, {"token": []}],
        "paths": {
            **_console_paths(),
            **_task_paths(),
            **_token_paths(),
            **_connection_paths(),
            **_manual_paths(),
            **{
                f"/api/v1/clusters/{{cluster}}/{name}": {"post": _describe_operation(name, operation)}
                for name, operation in api_operations().items()
            },
        },
        "components": {
            "securitySchemes": {
                "session": {
                    "type": "apiKey",
                    "in": "cookie",
                    "name": COOKIE,
                    "description": "With `-PORT` appended for a port other than 3123",
                },
                "csrf": {"type": "apiKey", "in": "header", "name": "X-CSRF-Token"},
                "token": {"type": "http", "scheme": "bearer"},
            },
            "responses": {
                str(status): {"description": text, **_content(_schema_reference("Refusal"))}
                for status, text in _ERROR_RESPONSES.items()
            },
            "schemas": {
                "Answer": _object_schema(ok={"const": True}),
                "Refusal": refusal,
                "Session": _object_schema(
                    user=_TEXT,
                    csrf=_TEXT,
                    rights={"type": "object", "additionalProperties": rights},
                    administrator=_FLAG,
                ),
                "Cluster": _object_schema(
                    name=_TEXT,
                    reachable=_FLAG,
                    error={"type": ["string", "null"]},
                    health=health,
                    status=status,
                    status_time={"type": ["number", "null"]},
                    silent=build_schema(list[SilentNode]),
                ),
                **build_components([*replies, TaskReply, TasksReply]),
            },
        },
    }


def _console_paths() -> Plain:
    session = _content(_schema_reference("Session"))
    return {
        "/api/v1/session": {
            "get": _describe_method("get-session", "The user, the CSRF token, and rights by cluster", session, 401),
            "post": _describe_method(
                "log-in",
                "A new session, in a cookie",
                session,
                400,
                401,
                403,
                429,
                security=[],
                requestBody=_request_body(_object_schema(user=_TEXT, password=_TEXT)),
            ),
            "delete": _describe_method(
                "log-out",
                "The session has ended",
                _content(_schema_reference("Answer")),
                401,
                403,
                security=_WRITE_SECURITY,
            ),
        },
        "/api/v1/clusters": {
            "get": _describe_method(
                "list-clusters",
                "The clusters that the user may see",
                _content(_object_schema(clusters={"type": "array", "items": _schema_reference("Cluster")})),
                401,
            )
        },
        "/api/v1/consoles": {
            "get": _describe_method(
                "list-consoles",
                "The other consoles of the clusters that the user may see",
                _content(
                    _object_schema(
                        consoles={
                            "type": "array",
                            "items": _object_schema(cluster=_TEXT, node={"type": ["string", "null"]}, url=_TEXT),
                        }
                    )
                ),
                401,
            )
        },
        "/api/v1/events": {
            "get": _describe_method(
                "follow-events",
                "The event `cluster` with a Cluster, at once and at each change; `removed` with the `name` of a "
                "cluster that was removed; `alive` every 5 s; `ended` when the session ends",
                _content(_TEXT, "text/event-stream"),
                401,
                429,
            )
        },
        "/api/v1/relay/{cluster}": {
            "post": _describe_method(
                "relay",
                "For other consoles: the control socket's lines, until the client closes",
                _content(_TEXT, "application/x-ndjson"),
                401,
                403,
                404,
                502,
                security=[{"token": []}],
                parameters=_CLUSTER_PARAMETER,
                requestBody=_request_body(_object_schema(op=_TEXT)),
            )
        },
        "/metrics": {
            "get": _describe_method(
                "get-metrics", "The metrics in Prometheus's text format", _content(_TEXT, "text/plain"), 401, 403
            )
        },
    }


def _task_paths() -> Plain:
    path = "/api/v1/clusters/{cluster}/tasks"
    task = _content(build_schema(TaskReply))
    refusals = (401, 403, 404, 502)
    with_id = [*_CLUSTER_PARAMETER, {"name": "id", "in": "path", "required": True, "schema": _TEXT}]
    bodies = [
        _request_schema({"procedure": RequestField(allowed=(name,)), **offer.fields}) for name, offer in OFFERS.items()
    ]
    return {
        path: {
            "get": _describe_method(
                "list-tasks",
                str(TasksReply.__doc__),
                _content(build_schema(TasksReply)),
                *refusals,
                parameters=_CLUSTER_PARAMETER,
            ),
            "post": _describe_method(
                "create-task",
                "The new task, which changes nothing until it is confirmed",
                task,
                400,
                429,
                *refusals,
                security=_WRITE_SECURITY,
                parameters=_CLUSTER_PARAMETER,
                requestBody={"required": True, **_content({"oneOf": bodies})},
            ),
        },
        path + "/{id}": {"get": _describe_method("get-task", "The task", task, *refusals, parameters=with_id)},
        path + "/{id}/confirm": {
            "post": _describe_method(
                "confirm-task",
                "The task has started, now or at an earlier confirmation",
                task,
                409,
                *refusals,
                security=_WRITE_SECURITY,
                parameters=with_id,
            )
        },
    }


def _token_paths() -> Plain:
    access = {**_TEXT, "enum": list(ACCESS_LEVELS)}
    token = _object_schema(
        id=_TEXT,
        name=_TEXT,
        access=access,
        owner=_TEXT,
        created=_INTEGER,
        expires=_INTEGER,
        expired=_FLAG,
        used={"type": ["integer", "null"]},
    )
    listing = _object_schema(
        tokens=_array_schema(token),
        configured=_array_schema(_object_schema(name=_TEXT, access=_TEXT, user=_TEXT)),
        access=_array_schema(access),
        longest_s=_INTEGER,
        now=_INTEGER,
    )
    return {
        "/api/v1/tokens": {
            "get": _describe_administration(
                "list-tokens",
                "The user's tokens, or all for an administrator, and the access and lifetime that the user may choose",
                listing,
                security=[{"session": []}],
            ),
            "post": _describe_administration(
                "create-token",
                "The token, and its secret, which is never shown again",
                _object_schema(token=token, secret=_TEXT),
                requestBody=_request_body(_object_schema(name=_TEXT, access=access, lifetime_s=_INTEGER)),
            ),
        },
        "/api/v1/tokens/{id}": {
            "delete": _describe_administration(
                "revoke-token",
                "The token is revoked",
                _object_schema(text=_TEXT),
                parameters=[{"name": "id", "in": "path", "required": True, "schema": _TEXT}],
            )
        },
    }


def _connection_paths() -> Plain:
    connection = _object_schema(cluster=_TEXT, url=_OPTIONAL_TEXT, fingerprint=_OPTIONAL_TEXT, added_by=_OPTIONAL_TEXT)
    return {
        "/api/v1/connections": {
            "get": _describe_administration(
                "list-connections",
                "`url` is null for this host's coordinator, and `added_by` is null unless it was added in the page",
                _object_schema(connections=_array_schema(connection)),
                security=[{"session": []}],
            ),
            "post": _describe_administration(
                "add-connection",
                "The cluster has replied, and the console follows it",
                _object_schema(text=_TEXT),
                requestBody=_request_body(_object_schema(cluster=_TEXT, url=_TEXT, token=_TEXT, fingerprint=_TEXT)),
            ),
        },
        "/api/v1/connections/certificate": {
            "post": _describe_administration(
                "fetch-certificate",
                "The SHA-256 fingerprint of the certificate at that address",
                _object_schema(url=_TEXT, fingerprint=_TEXT),
                requestBody=_request_body(_object_schema(url=_TEXT)),
            )
        },
        "/api/v1/connections/{cluster}": {
            "delete": _describe_administration(
                "remove-connection",
                "The connection is removed",
                _object_schema(text=_TEXT),
                parameters=[*_CLUSTER_PARAMETER, {"name": "url", "in": "query", "schema": _TEXT}],
            )
        },
    }


def _manual_paths() -> Plain:
    result = _object_schema(url=_TEXT, title=_TEXT, heading=_TEXT, language=_TEXT, excerpt=_array_schema(_TEXT))
    return {
        "/manual/search.json": {
            "get": _describe_method(
                "search-manual",
                "The number of matching sections, and the best of them. `url` is relative to /manual/, and every "
                "second piece of `excerpt` is a match",
                _content(_object_schema(total=_INTEGER, results=_array_schema(result))),
                400,
                429,
                security=[],
                parameters=[{"name": "q", "in": "query", "schema": {**_TEXT, "maxLength": MAX_QUERY_LENGTH}}],
            )
        }
    }


def _describe_administration(name: str, answer: str, schema: Plain, **more: Any) -> Plain:
    """Describe a method that requires a login, and refuses tokens."""
    more.setdefault("security", [{"session": [], "csrf": []}])
    return _describe_method(name, answer, _content(schema), 400, 401, 403, **more)


def _array_schema(items: Plain) -> Plain:
    return {"type": "array", "items": items}


def _describe_operation(name: str, operation: Operation) -> Plain:
    reply = REPLY_TYPES.get(name, Reply)
    purpose = SUMMARIES[name] if name == "log" else operation.description  # The web API collects the lines of `log`.
    return _describe_method(
        name,
        str(reply.__doc__),
        _content(build_schema(reply)),
        400,
        401,
        403,
        404,
        409,
        501,
        502,
        security=_WRITE_SECURITY,
        tags=[operation.right],
        parameters=_CLUSTER_PARAMETER,
        requestBody=_request_body(_request_schema(operation.words)),
        description=f"{purpose}. Requires `{AUTHORISATIONS[operation.right]}`"
        + ", or the authorisation for that group" * operation.by_group,
    )


def _request_schema(fields: Mapping[str, RequestField]) -> Plain:
    return {
        "type": "object",
        "additionalProperties": False,
        "required": [key for key, field in fields.items() if field.default is REQUIRED],
        "properties": {
            key: {
                **_FIELD_SCHEMAS[field.kind],
                **({"enum": list(field.allowed)} if field.allowed else {}),
                **({"default": field.default} if field.default not in (None, REQUIRED) else {}),
            }
            for key, field in fields.items()
        },
    }


def _describe_method(name: str, answer: str, content: Plain, *refusals: int, **more: Any) -> Plain:
    return {
        "operationId": name,
        "summary": SUMMARIES.get(name, name),
        **more,
        "responses": {
            "200": {"description": answer, **content},
            **{str(status): {"$ref": f"#/components/responses/{status}"} for status in (*refusals, "default")},
        },
    }


def _object_schema(**properties: Any) -> Plain:
    return {"type": "object", "required": list(properties), "properties": properties}


def _schema_reference(schema: str) -> Plain:
    return {"$ref": f"#/components/schemas/{schema}"}


def _request_body(schema: Plain) -> Plain:
    return {"required": bool(schema["required"]), **_content(schema)}


def _content(schema: Plain, media: str = "application/json") -> Plain:
    return {"content": {media: {"schema": schema}}}
