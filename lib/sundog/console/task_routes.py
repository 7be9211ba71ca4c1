"""The web API's routes for tasks. Each request of a task takes the path of the user's own, with its checks."""

from functools import partial

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.console.api_routes import forward_request
from sundog.console.request_context import HttpRefusal, describe_origin, get_console, json_response, read_json_body
from sundog.console.tasks.offers import OFFERS
from sundog.console.tasks.task import PLANNED, RUNNING, ConsoleTask
from sundog.control.operation_table import MANAGE, BadRequest, RequestField, parse_field
from sundog.control.rights import LEVELS, MAX_NAME_LENGTH, Rights
from sundog.json_types import Plain
from sundog.messages import msg

MAX_BUSY_TASKS_PER_USER = 8
#: Each user keeps this many finished tasks, and as many plans.
MAX_KEPT_TASKS = 20


def routes() -> list[Route]:
    path = "/api/v1/clusters/{cluster}/tasks"
    return [
        Route(path, list_tasks),
        Route(path, create_task, methods=["POST"]),
        Route(path + "/{id}", get_task),
        Route(path + "/{id}/confirm", confirm_task, methods=["POST"]),
    ]


async def list_tasks(request: Request) -> Response:
    tasks = [task for task in _list_visible(request, await _require_rights(request)) if task.started]
    tasks.sort(key=lambda task: task.started or 0, reverse=True)
    return json_response({"ok": True, "tasks": [task.summarise() for task in tasks]})


async def get_task(request: Request) -> Response:
    return _respond(_find_task(request, await _require_rights(request)))


async def create_task(request: Request) -> Response:
    await _require_rights(request)
    procedure, fields = _parse_body(await read_json_body(request))
    _make_room(request)
    task = ConsoleTask(request.path_params["cluster"], procedure, fields, request.state.session)
    get_console(request).tasks.append(task)
    task.make_plan(partial(forward_request, request, task.cluster))
    return _respond(task)


async def confirm_task(request: Request) -> Response:
    """Carry out the task's plan. A repeated confirmation only returns the task."""
    rights = await _require_rights(request)
    # Nothing is awaited from here on, so two confirmations cannot both pass.
    task = _find_task(request, rights)
    if task.started:
        return _respond(task)
    _check_right(request, task, rights)
    if task.state != PLANNED:
        if task.failure:
            return json_response(task.failure.answer(), 409)
        raise HttpRefusal(409, msg("the plan is not ready"), msg("wait until the task's state is 'planned'"))
    for rival in _list_rivals(request, task):
        if rival.state == RUNNING:
            what = msg("{user} has already started '{operation}'", user=rival.creator.name, operation=rival.procedure)
            raise HttpRefusal(409, what, msg("wait for its end"), code="task-running")
    _record(request, task, msg("confirmed"))
    task.carry_out(partial(forward_request, request, task.cluster), partial(_conclude, request, task))
    return _respond(task)


def _conclude(request: Request, task: ConsoleTask) -> None:
    for rival in _list_rivals(request, task):
        rival.expire()
    _record(request, task, task.failure.what if task.failure else task.text)


def _list_rivals(request: Request, task: ConsoleTask) -> list[ConsoleTask]:
    """Return the tasks for the same group, or those for the whole cluster. A restart never delays a takeover."""
    return [other for other in get_console(request).tasks if (other.cluster, other.group) == (task.cluster, task.group)]


def _respond(task: ConsoleTask) -> Response:
    return json_response({"ok": True, "task": task.describe()})


def _parse_body(body: Plain) -> tuple[str, Plain]:
    try:
        procedure = parse_field("procedure", RequestField(allowed=tuple(OFFERS)), body)
        fields = {key: parse_field(key, field, body) for key, field in OFFERS[procedure].fields.items()}
        for key, value in body.items():
            if key != "procedure" and key not in fields:
                raise BadRequest(msg("unknown field {key!r}", key=key[:80]))
            if len(str(value)) > MAX_NAME_LENGTH:
                raise BadRequest(msg("the value of {key} is too long", key=key))
    except BadRequest as error:
        raise HttpRefusal(400, error.what, msg("GET /api/v1/openapi.json describes the API")) from None
    return procedure, fields


def _make_room(request: Request) -> None:
    """Forget the user's oldest tasks. Raise `HttpRefusal` if too many are in progress."""
    tasks = get_console(request).tasks
    session = request.state.session
    own = [task for task in tasks if task.is_created_by(session)]
    if sum(task.is_busy for task in own) >= MAX_BUSY_TASKS_PER_USER:
        what = msg("{user} has {count} tasks in progress", user=session.name, count=MAX_BUSY_TASKS_PER_USER)
        raise HttpRefusal(429, what, msg("wait until one of them has ended"))
    finished = [task for task in own if task.started and not task.is_busy]
    plans = [task for task in own if not task.started and not task.is_busy]
    for task in finished[:-MAX_KEPT_TASKS] + plans[:-MAX_KEPT_TASKS]:
        tasks.remove(task)


async def _require_rights(request: Request) -> Rights:
    console = get_console(request)
    feed = console.feed(request.path_params["cluster"])
    rights = await console.rights_in(request.state.session, feed)
    if rights is None:
        raise HttpRefusal(502, feed.error or msg("the coordinator does not report rights"), feed.endpoints[0].remedy)
    if not rights.has_any:
        raise HttpRefusal(403, msg("you have no rights in this cluster"))
    return rights


def _check_right(request: Request, task: ConsoleTask, rights: Rights) -> None:
    """The coordinator would refuse the steps anyway, but until then the task would hold back those of other users."""
    session = request.state.session
    right = OFFERS[task.procedure].right
    has_zone = bool(task.fields.get("resource")) and any(group == task.group for group, _ in rights.zones)
    has_right = getattr(rights, right) or (right == MANAGE and (task.group in rights.groups or has_zone))
    if not has_right or LEVELS.index(session.limit) < LEVELS.index(right):
        what = msg("'{operation}' requires the right '{right}'", operation=task.procedure, right=right)
        _record(request, task, msg("refused: {what}", what=what), is_refused=True)
        raise HttpRefusal(403, what, msg("use an account or a token with that right"))


def _list_visible(request: Request, rights: Rights) -> list[ConsoleTask]:
    """Only its creator sees a task before the confirmation, so nobody else can confirm it."""
    return [
        task
        for task in get_console(request).tasks
        if task.cluster == request.path_params["cluster"]
        and (task.is_created_by(request.state.session) or (task.started and rights.read))
    ]


def _find_task(request: Request, rights: Rights) -> ConsoleTask:
    for task in _list_visible(request, rights):
        if task.id == request.path_params["id"]:
            return task
    raise HttpRefusal(
        404,
        msg("this console does not know the task; a restart of the console ends its tasks"),
        msg("check the cluster's state, and repeat the operation if necessary"),
    )


def _record(request: Request, task: ConsoleTask, outcome: str, is_refused: bool = False) -> None:
    details = "".join(f" {key}={value}" for key, value in task.fields.items() if value)
    text = msg(
        "{cluster}: {operation}{details}: {outcome}",
        cluster=task.cluster,
        operation=task.procedure,
        details=details,
        outcome=outcome,
    )
    fields = {"op": task.procedure, "refused": is_refused, "task": task.id}
    get_console(request).tell("CONSOLE-ACTION", "notice", text, task.creator.name, describe_origin(request), fields)
