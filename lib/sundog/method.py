"""Entry point of the SMF methods of resources and groups.

Usage: python -S -m sundog.method TYPE start|stop|probe NAME=VALUE…

A start first asks the coordinator for a permit and fails without one, no matter how it was called (rule 7). The outcome
of a start or stop is reported to the coordinator at once. An error is one line on stderr, which is the log of the SMF
instance.

svc.startd reads the exit status: 0 is success, 95 not permitted, 96 a configuration error, 100 insufficient privileges,
and 101 disables the instance. It retries the method after any other status.

Every switchover and failover waits for these processes, so the method of a group imports neither `typing` nor the
plugin registry.
"""

from __future__ import annotations

import gc
import os
import sys

from sundog import platforms, polling, runtime
from sundog.control.connection import CONTROL, TIMEOUT_MULTIPLIER_FILE, Connection, ask_for_ids
from sundog.errors import ConfigProblem, NotPermitted, SundogError
from sundog.messages import msg
from sundog.method_args import build_params, parse_args
from sundog.method_files import read_released
from sundog.system._secret_scope import secrets_of
from sundog.system.log import log, sanitize

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import Any

    from sundog._interfaces.resource_type import ResourceType
    from sundog.kinds import Permit
    from sundog.resource._start_marker import StartMarker

OK = 0
RETRY = 1
NOT_PERMITTED = 95
MISCONFIGURED = 96
UNPRIVILEGED = 100
DISABLE = 101
#: A killed coordinator is back within a second. A start waits for it; a stop does not.
WAIT_FOR_COORDINATOR_S = 5.0
REPORT_WAIT_S = 1.0
RECONNECT_INTERVAL_S = 0.05
DEPENDENTS_POLL_INTERVAL_S = 0.2
REPLY_TIMEOUT_S = 15.0
#: More than the imports of a type create. They leave no garbage, and a search for it would only delay the start.
OBJECTS_BETWEEN_COLLECTIONS = 100_000


class CoordinatorUnavailable(SundogError):
    """The coordinator of this node does not respond."""


class RestartDenied(SundogError):
    """SMF tried to restart the resource, but the coordinator keeps it stopped."""


class NotOnline(SundogError):
    """The probe found that the resource is not online, and has already printed its state."""


class CoordinatorClient:
    """A client of the control socket that connects on first use."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.connection: Connection | None = None

    def request(self, request: dict[str, Any], within_s: float) -> dict[str, Any]:
        """Send a request and return the reply.

        Wait up to `within_s` for the coordinator to become available, then raise CoordinatorUnavailable.
        """
        for _ in polling.attempts(within_s, RECONNECT_INTERVAL_S):
            try:
                return self.exchange(request)
            except PermissionError:
                raise
            except OSError as error:
                # The coordinator has not started yet, or has just exited. Its successor can serve the request too.
                self.close()
                last_error = error
        commands = platforms.current().commands
        raise CoordinatorUnavailable(
            msg("the coordinator does not respond on {path}: {error}", path=self.path, error=last_error),
            commands.explain(commands.daemon_name("coordinator")),
        )

    def exchange(self, request: dict[str, Any]) -> dict[str, Any]:
        if self.connection is None:
            self.connection = Connection(self.path, REPLY_TIMEOUT_S)
        self.connection.say(request)
        return self.connection.hear(REPLY_TIMEOUT_S)

    def close(self) -> None:
        if self.connection is not None:
            self.connection.close()
            self.connection = None


class MethodCall:
    """One method call by svc.startd for one SMF instance."""

    def __init__(self, coordinator: CoordinatorClient, type_name: str, raw_params: dict[str, str], fmri: str) -> None:
        self.coordinator = coordinator
        self.type_name = type_name
        self.request_fields = {
            "fmri": fmri,
            "group": raw_params.pop("group", ""),
            "resource": raw_params.pop("resource", ""),
        }
        self.raw_params = raw_params
        self.identities: dict[str, str] = {}  # resource identities that the start reports to the coordinator

    def make_host(self) -> Any:
        """Return a Host with the group's timeout multiplier.

        The multiplier is read from a file, because a stop must work without a coordinator.
        """
        try:
            with open(
                os.path.join(os.path.dirname(self.coordinator.path), TIMEOUT_MULTIPLIER_FILE), encoding="utf-8"
            ) as file:
                factors = dict(line.split() for line in file)
            return make_default_host().stretched(float(factors[self.request_fields["group"]]))
        except (OSError, ValueError, KeyError):
            return make_default_host()

    def start(self) -> None:
        request = ask_for_ids({"op": "permit", **self.request_fields})
        reply = self.coordinator.request(request, WAIT_FOR_COORDINATOR_S)
        while reply.get("again") is True:  # the coordinator has waited before this reply
            reply = self.coordinator.request(request, WAIT_FOR_COORDINATOR_S)
        if reply.get("ok") is not True:
            refusal = RestartDenied if reply.get("withheld") is True else NotPermitted
            raise refusal(str(reply.get("error", msg("no permit"))), str(reply.get("remedy", "")))
        if self.type_name != "group":
            from sundog.kinds import Permit

            permit = Permit(
                int(reply["epoch"]),
                reply["force"] is True,
                str(reply["why"]),
                reply.get("known") or {},
                reply.get("replica") or {},
                reply.get("may_finish_later") is True,
                tuple(reply.get("shared_replicas") or ()),
            )
            resource_type = load_type(self.type_name)
            params = build_params(resource_type.Params, self.raw_params)
            resource_type.prepare_start(self.make_host(), params)
            host = self.make_host()
            host.variables = reply.get("variables") or {}
            if resource_type.MAY_OUTLAST_BOOT:
                self._find_marker().create(params)
            resource_type.start(host, params, permit)
            self.identities = read_new_identities(resource_type, params, permit, reply.get("identify") is True)

    def stop(self) -> None:
        if self._is_released():
            log_line("the resource leaves the cluster, and keeps running")
        elif self.type_name != "group":
            resource_type = load_type(self.type_name)
            params = build_params(resource_type.Params, self.raw_params)
            if resource_type.MAY_STORE_PROGRAMS and self.request_fields["fmri"]:
                self.wait_for_dependents()
            if (
                resource_type.defines(type(resource_type).has_ended)
                and self.is_suspended()
                and resource_type.has_ended(self.make_host(), params)
            ):
                # The stop command could stop a server that the operator has since started by hand.
                log_line("the resource exited while its group was suspended; skipping its stop command")
                return
            host = self.make_host()
            if resource_type.RUNS_COMMANDS and self.request_fields["fmri"]:
                host.variables = self.ask_stop_variables()
            resource_type.stop(host, params)
            if resource_type.MAY_OUTLAST_BOOT:
                self._find_marker().remove()

    def _find_marker(self) -> StartMarker:
        from sundog.resource._start_marker import StartMarker

        return StartMarker(self.request_fields["fmri"])

    def _is_released(self) -> bool:
        """Return whether the resource has left the cluster, and keeps running (daemon/config_changes/_release.py)."""
        released = read_released(os.path.dirname(self.coordinator.path))
        if released is None:
            return False
        if "{group}.{resource}".format(**self.request_fields) in released:
            return True
        # The file is empty if its file system is full.
        try:
            reply = self.coordinator.request({"op": "released", **self.request_fields}, 0.0)
        except CoordinatorUnavailable:
            return False
        return reply.get("released") is True

    def ask_stop_variables(self) -> dict[str, str]:
        """Return the variables of a stop command, or nothing if the coordinator is down."""
        try:
            reply = self.coordinator.request({"op": "stop-variables", **self.request_fields}, 0.0)
        except CoordinatorUnavailable:
            return {}
        if reply.get("ok") is not True:
            self.coordinator.close()
        return reply.get("variables") or {}

    def is_suspended(self) -> bool:
        from sundog.platforms.hold_files import HoldFiles

        return bool(self.request_fields["fmri"]) and HoldFiles(os.path.dirname(self.coordinator.path)).has(
            self.request_fields["fmri"]
        )

    def wait_for_dependents(self) -> None:
        """Wait until the resources that depend on this one have stopped.

        Unless the coordinator ordered the stop, svc.startd stops storage while resources still run or start on it. The
        stop also proceeds without a reply, because the coordinator may be down.
        """
        waited_for: list[str] = []
        while True:
            try:
                reply = self.coordinator.request(
                    {"op": "dependents", **self.request_fields}, WAIT_FOR_COORDINATOR_S if waited_for else 0.0
                )
            except CoordinatorUnavailable:
                return
            if reply.get("ok") is not True:
                self.coordinator.close()
            if not reply.get("running"):
                return
            if reply["running"] != waited_for:
                waited_for = reply["running"]
                log_line(f"waiting for {', '.join(waited_for)} to stop first")
            runtime.current().sleep(DEPENDENTS_POLL_INTERVAL_S)

    def probe(self) -> None:
        """Print the resource's state. Raises NotOnline unless it is online, and SundogError if the probe fails."""
        from sundog.kinds import Condition

        resource_type = load_type(self.type_name)
        state = resource_type.probe(make_default_host(), build_params(resource_type.Params, self.raw_params))
        sys.stdout.write(sanitize(f"{state}\n"))
        if state.condition is not Condition.ONLINE:
            raise NotOnline(msg("{type_name} is {state}", type_name=self.type_name, state=state))

    def report_outcome(self, method: str, error: SundogError | None) -> bool:
        """Report the outcome to the coordinator. Return False if a failed method must not be retried.

        A missing coordinator is no error: a stop must work without one, and svc.startd knows the outcome anyway.
        """
        text = error.what if error else ""
        if error is not None and error.said:
            text = msg("{what} (output: {output})", what=text, output=error.said)
        known = {"known": self.identities} if self.identities else {}
        try:
            reply = self.coordinator.request(
                {
                    "op": "outcome",
                    **self.request_fields,
                    "method": method,
                    "ok": error is None,
                    "error": text,
                    "remedy": error.remedy if error else "",
                    "refused": isinstance(error, NotPermitted),
                    **known,
                },
                REPORT_WAIT_S if method == "start" else 0.0,
            )
        except CoordinatorUnavailable as unavailable:
            log_line(f"cannot report the outcome: {unavailable}")
            return True
        return reply.get("again") is not False


def read_new_identities(
    resource_type: ResourceType, params: Any, permit: Permit, is_unchecked: bool = False
) -> dict[str, str]:
    """Return the identities of a started resource, or nothing if the cluster has already recorded them.

    The ledger drops its hints for the standbys while a group is offline. The first health check renews them, so a
    resource without checks reports at every start.
    """
    keys = [f"{value.exclusive} {value.identity}" for value in params if getattr(value, "exclusive", "")]
    recorded = {} if is_unchecked else permit.known
    if all(key in recorded for key in keys):
        return {}
    try:
        return dict(resource_type.read_identities(make_default_host(), params))
    except SundogError as error:
        log_line(f"the resource has started, but its identity cannot be read: {error}")
        return {}


def load_type(type_name: str) -> ResourceType:
    from sundog._interfaces import resource_type

    return resource_type.load_type(type_name)


def make_default_host() -> Any:
    from sundog.solaris.host import Host

    return Host()


def log_line(text: str) -> None:
    log(f"sundog: {text}")


def exit_status_for(error: SundogError) -> int:
    if isinstance(error, NotPermitted):
        return NOT_PERMITTED
    return MISCONFIGURED if isinstance(error, ConfigProblem) else RETRY


def run_method(method: MethodCall, name: str) -> int:
    """Run the method, report its outcome and return the exit status."""
    status = OK
    failure = None
    try:
        with secrets_of(method.type_name, method.raw_params):
            {"start": method.start, "stop": method.stop, "probe": method.probe}[name]()
    except RestartDenied as error:
        log_line(str(error))
        return DISABLE
    except PermissionError as error:
        status = UNPRIVILEGED
        failure = SundogError(msg("insufficient privileges: {error}", error=error), msg("run it as root"))
    except SundogError as error:
        status = exit_status_for(error)
        failure = error
    except OSError as error:
        status = RETRY
        failure = SundogError(msg("{name} method: {error}", name=name, error=error))
    except Exception as error:  # noqa: BLE001  # the coordinator must also learn of a bug in a type
        from sundog.kinds import defect

        status = RETRY
        failure = defect(method.type_name, error)
    if failure is not None and not isinstance(failure, NotOnline):
        log_line(f"{name} method of {method.request_fields['fmri'] or method.type_name}: {failure}")
    # Do not report to a coordinator that has just failed to respond.
    if (
        name != "probe"
        and not isinstance(failure, CoordinatorUnavailable)
        and not method.report_outcome(name, failure)
        and failure
    ):
        return NOT_PERMITTED
    return status


def main(arguments: Sequence[str], control: str = CONTROL) -> int:
    if len(arguments) < 2 or arguments[1] not in ("start", "stop", "probe"):
        log_line("usage: python -m sundog.method TYPE start|stop|probe NAME=VALUE…")
        return MISCONFIGURED
    try:
        raw_params = parse_args(arguments[2:])
        method = MethodCall(CoordinatorClient(control), arguments[0], raw_params, platforms.current().own_unit_name())
    except ConfigProblem as error:
        log_line(str(error))
        return MISCONFIGURED
    return run_method(method, arguments[1])


if __name__ == "__main__":
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    sys.exit(main(sys.argv[1:]))
