"""The operation that returns the last log lines of a group's failed methods, from the nodes where they failed."""

import asyncio
import contextlib
import glob
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial

from sundog import runtime
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.fields import Command
from sundog.config.install import DIRECTORY
from sundog.config.model import Group, Resource
from sundog.control.replies.groups import MethodLog
from sundog.core.ledger.ledger import OFFLINE, STOP_FAILED, GroupEntry
from sundog.core.messages.check_result import BAD, UNKNOWN
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.platforms.service_manager import FailedRun, ServiceManager
from sundog.secret import redaction
from sundog.system._known_secrets import list_known, remove
from sundog.system._secret_scope import secrets_of
from sundog.system._whole_lines import keep_end
from sundog.text import printable, shorten

MAX_LINES = 20
MAX_LINE_LENGTH = 400
#: Secrets are removed from this much of the end of the output. It is several times the size of a private key.
_MAX_OUTPUT_LENGTH = 32 << 10
_PEER_TIMEOUT_S = 5.0
#: The rollback of a failed change waits this long for the logs.
_CHANGE_TIMEOUT_S = 2.0
_MAX_CHANGED_GROUPS = 5
_MAX_LOGS_PER_GROUP = 4
#: In place of a method: the lines are the application's latest output.
OUTPUT = "output"


async def get_method_logs(call: ClientCall, group: str, here: bool) -> Answer:
    return await _gather_logs(call.daemon, group, here)


async def _gather_logs(daemon: Daemon, group: str, here: bool) -> Answer:
    configured = daemon.rollout.cluster.groups.get(group)
    if configured is None:
        raise UnknownGroup(msg("there is no group {group}", group=group), msg("see 'sundog group list'"))
    entry = daemon.node.ledger.groups.get(group, GroupEntry())
    failed_on = [failure.node for failure in entry.failures]
    # The owner may have a failure that it is still recovering from, or a failed stop.
    owners = [entry.owner] if entry.owner and entry.state != OFFLINE else []
    nodes = [daemon.name] if here else list(dict.fromkeys((*failed_on, *owners)))
    expected = nodes if here or entry.state == STOP_FAILED else failed_on
    replies = await daemon.peers.ask_all(
        {"op": "method-logs", "group": group, "here": True},
        [node for node in daemon.peers.up() if node in nodes],
        _PEER_TIMEOUT_S,
    )
    # A node that cannot read its own log replies with the reason under `missing`.
    replies = {
        node: {"error": reply["missing"][node]} if reply.get("missing") else reply for node, reply in replies.items()
    }
    if daemon.name in nodes:
        try:
            unhealthy = _find_unhealthy_resources(daemon, configured, entry)
            read = partial(read_logs, daemon.group_runner.manager, configured, daemon.name, unhealthy=unhealthy)
            replies[daemon.name] = {"logs": await in_thread(daemon.loop, read)}
        except SundogError as error:
            replies[daemon.name] = {"error": str(error)}
        except OSError as error:
            replies[daemon.name] = {
                "error": msg("{filename} cannot be read: {error}", filename=error.filename, error=strerror(error))
            }
    return {
        "ok": True,
        "logs": [log for node in nodes for log in replies.get(node, {}).get("logs", ())],
        "missing": {
            node: replies.get(node, {}).get("error", msg("it is down"))
            for node in expected
            if "logs" not in replies.get(node, {})
        },
    }


def _find_unhealthy_resources(daemon: Daemon, group: Group, entry: GroupEntry) -> set[str]:
    """Return the resources whose checks fail on this node.

    A failed check is only inconclusive while its server may be starting, as after a change or a restart.
    """
    checks = [
        *daemon.health_tracker.resource_rows(group).items(),
        *((row["resource"], row) for row in daemon.health_tracker.monitor_rows(group).values()),
    ]
    bad = {resource for resource, row in checks if row["state"] == BAD}
    if bad or not (entry.probation or daemon.describe_outage(group.name)):
        return bad
    return {resource for resource, row in checks if row["state"] == UNKNOWN}


async def collect_output(daemon: Daemon, groups: Iterable[str]) -> dict[str, list[MethodLog]]:
    """Return the logs of the groups that a change has broken, as far as they can be read at once."""
    output: dict[str, list[MethodLog]] = {}

    async def collect(group: str) -> None:
        with contextlib.suppress(asyncio.TimeoutError, ValueError, SundogError):
            reply = await asyncio.wait_for(_gather_logs(daemon, group, False), _CHANGE_TIMEOUT_S)
            for log in reply["logs"]:
                log.pop("logged_at", None)  # the incident has the same logs without it
            if reply["logs"]:
                output[group] = reply["logs"][:_MAX_LOGS_PER_GROUP]

    await asyncio.gather(*map(collect, sorted(groups)[:_MAX_CHANGED_GROUPS]))
    return dict(sorted(output.items()))


def read_logs(
    manager: ServiceManager, group: Group, node: str, failed_resource: str = "", unhealthy: Collection[str] = ()
) -> list[MethodLog]:
    """Return the failed runs of the group's resources on this host. Blocks, and raises OSError or SundogError.

    With `failed_resource`, return only its runs, or its latest output if no run has failed. The resources in
    `unhealthy` fall back to their latest output too. A `service` resource also has the output of the service itself,
    which has a log of its own.
    """
    found = []
    named = [resource for resource in group.resources if resource.name == failed_resource]
    for resource in named or group.resources:
        unit = resource.unit(group.name)
        log = manager.read_log(unit)
        service = load_type_or_defaults(resource.type).get_host_service(resource.params)
        wants_output = bool(service) if log.failed_runs else bool(named) or resource.name in unhealthy
        if wants_output:
            source, output = manager.read_output(service or manager.name_of(unit))
            if any(line.strip() and not line.startswith("sundog: ") for line in output.splitlines()):
                logged_at = max((run.logged_at for run in log.failed_runs), default=runtime.current().time())
                found.append((resource, source, FailedRun(OUTPUT, "", "", output, logged_at)))
        found += [(resource, log.source, run) for run in log.failed_runs]
    secrets = {resource.name: _find_secrets(group, resource) for resource, _, _ in found}
    return [
        {
            "node": node,
            "resource": resource.name,
            "method": run.method,
            "logged": run.time,
            "logged_at": run.logged_at,
            "result": shorten(printable(remove(run.result, secrets[resource.name])), MAX_LINE_LENGTH),
            "lines": _last_lines(run.output, secrets[resource.name]),
            "file": path,
        }
        for resource, path, run in found
    ]


def _last_lines(output: str, secrets: Sequence[str]) -> list[str]:
    output = output.replace("\r\n", "\n").replace("\r", "\n")  # A progress bar would be one endless line.
    output = keep_end(output, _MAX_OUTPUT_LENGTH)
    lines = redaction.redact(printable(remove(output, secrets), keep="\n"), secrets).splitlines()
    return [shorten(line.rstrip(), MAX_LINE_LENGTH) for line in lines if line.strip()][-MAX_LINES:]


def _find_secrets(group: Group, resource: Resource) -> list[str]:
    """Return the resource's secrets, and its command lines with arguments, which a shell may echo."""
    commands = [str(value) for value in resource.param_values if isinstance(value, Command) and len(value.split()) > 1]
    with secrets_of(resource.type, resource.params) as scope:
        stored = glob.glob(f"{DIRECTORY}/*") if scope.has_all else []  # list_known follows no link
        return [*commands, *list_known(), *redaction.read_secrets([*stored, *_password_files(group, resource)])]


def _password_files(group: Group, resource: Resource) -> Iterator[str]:
    """Yield the files that the resource and its monitors name as passwords. Other paths may be on hung storage."""
    monitors = [monitor for monitor in group.monitors if monitor.resource == resource.name]
    for params in (resource.params, *(monitor.params for monitor in monitors)):
        for key in ("password_file", "key_file", "secrets"):
            value = getattr(params, key, None) or ()
            for item in value if isinstance(value, tuple) else (value,):
                yield str(item).rpartition("=")[2]


HANDLERS = {"method-logs": get_method_logs}
