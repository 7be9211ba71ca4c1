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

import os
import sys
import time

from sundog.control.connection import CONTROL, STRETCH, Connection
from sundog.errors import ConfigProblem, NotPermitted, SundogError
from sundog.solaris.log import harmless, log
from sundog.words import made, pairs

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Sequence

    from sundog.kinds import Permit

OK = 0
AGAIN = 1
NOT_PERMITTED = 95
MISCONFIGURED = 96
UNPRIVILEGED = 100
DISABLE = 101
#: A killed coordinator is back within a second. A start waits for it; a stop does not.
WAIT_FOR_COORDINATOR_S = 5.0
TELL_WITHIN_S = 1.0
LOOK_EACH_S = 0.05
ASK_AGAIN_S = 0.2
ANSWER_WITHIN_S = 15.0


class CoordinatorSilent(SundogError):
    """The coordinator of this node does not respond."""


class Withheld(SundogError):
    """SMF tried to restart the resource, but the coordinator keeps it stopped."""


class NotOnline(SundogError):
    """The probe found that the resource is not online, and has already printed its state."""


class Coordinator:
    """A client of the control socket that connects on first use."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.connection: Connection | None = None

    def ask(self, request: dict[str, Any], within_s: float) -> dict[str, Any]:
        """Send a request and return the reply.

        Wait up to `within_s` for the coordinator to become available, then raise CoordinatorSilent.
        """
        deadline = time.monotonic() + within_s
        while True:
            try:
                return self.exchange(request)
            except PermissionError:
                raise
            except OSError as error:
                # The coordinator has not started yet, or has just exited. Its successor can serve the request too.
                self.close()
                if time.monotonic() >= deadline:
                    raise CoordinatorSilent(
                        f"the coordinator does not respond on {self.path}: {error}",
                        "svcs -x svc:/system/sundog/coordinator:default",
                    ) from None
            time.sleep(LOOK_EACH_S)

    def exchange(self, request: dict[str, Any]) -> dict[str, Any]:
        if self.connection is None:
            self.connection = Connection(self.path, ANSWER_WITHIN_S)
        self.connection.say(request)
        return self.connection.hear(ANSWER_WITHIN_S)

    def close(self) -> None:
        if self.connection is not None:
            self.connection.close()
            self.connection = None


class Method:
    """One method call by svc.startd for one SMF instance."""

    def __init__(self, coordinator: Coordinator, type_name: str, raw_params: dict[str, str], fmri: str) -> None:
        self.coordinator = coordinator
        self.type_name = type_name
        self.about = {"fmri": fmri, "group": raw_params.pop("group", ""), "resource": raw_params.pop("resource", "")}
        self.given = raw_params
        self.known: dict[str, str] = {}  # resource identities that the start reports to the coordinator

    def host(self) -> Any:
        """Return a Host with the group's timeout multiplier.

        The multiplier is read from a file, because a stop must work without a coordinator.
        """
        try:
            with open(os.path.join(os.path.dirname(self.coordinator.path), STRETCH), encoding="utf-8") as file:
                factors = dict(line.split() for line in file)
            return host().stretched(float(factors[self.about["group"]]))
        except (OSError, ValueError, KeyError):
            return host()

    def start(self) -> None:
        reply = self.coordinator.ask({"op": "permit", **self.about}, WAIT_FOR_COORDINATOR_S)
        if reply.get("ok") is not True:
            refusal = Withheld if reply.get("withheld") is True else NotPermitted
            raise refusal(str(reply.get("error", "no permit")), str(reply.get("remedy", "")))
        if self.type_name != "group":
            from sundog.kinds import Permit

            permit = Permit(int(reply["epoch"]), reply["force"] is True, str(reply["why"]), reply.get("known") or {})
            resource_type = module(self.type_name)
            params = made(resource_type.Params, self.given)
            if hasattr(resource_type, "before_start"):
                resource_type.before_start(self.host(), params)
            resource_type.start(self.host(), params, permit)
            self.known = identity(resource_type, params, permit)

    def stop(self) -> None:
        if self.type_name != "group":
            resource_type = module(self.type_name)
            params = made(resource_type.Params, self.given)
            if getattr(resource_type, "CARRIES", False) and self.about["fmri"]:
                self.wait_for_dependents()
            if (
                hasattr(resource_type, "has_ended")
                and self.is_suspended()
                and resource_type.has_ended(self.host(), params)
            ):
                # The stop command could stop a server that the operator has since started by hand.
                say("the resource exited while its group was suspended; skipping its stop command")
                return
            resource_type.stop(self.host(), params)

    def is_suspended(self) -> bool:
        from sundog.solaris.holds import Holds

        return bool(self.about["fmri"]) and Holds(os.path.dirname(self.coordinator.path)).has(self.about["fmri"])

    def wait_for_dependents(self) -> None:
        """Wait until the resources that depend on this one have stopped.

        Unless the coordinator ordered the stop, svc.startd stops storage while resources still run or start on it. The
        stop also proceeds without a reply, because the coordinator may be down or of an earlier version.
        """
        waited_for: list[str] = []
        while True:
            try:
                reply = self.coordinator.ask(
                    {"op": "dependents", **self.about}, WAIT_FOR_COORDINATOR_S if waited_for else 0.0
                )
            except CoordinatorSilent:
                return
            if reply.get("ok") is not True:
                self.coordinator.close()
            if not reply.get("running"):
                return
            if reply["running"] != waited_for:
                waited_for = reply["running"]
                say(f"waiting for {', '.join(waited_for)} to stop first")
            time.sleep(ASK_AGAIN_S)

    def probe(self) -> None:
        """Print the resource's state. Raises NotOnline unless it is online, and SundogError if the probe fails."""
        from sundog.kinds import Condition

        resource_type = module(self.type_name)
        state = resource_type.probe(host(), made(resource_type.Params, self.given))
        sys.stdout.write(harmless(f"{state}\n"))
        if state.condition is not Condition.ONLINE:
            raise NotOnline(f"{self.type_name} is {state}")

    def tell(self, method: str, error: SundogError | None) -> bool:
        """Report the outcome to the coordinator. Return False if a failed method must not be retried.

        A missing coordinator is no error: a stop must work without one, and svc.startd knows the outcome anyway.
        """
        output = f" (output: {error.said})" if error is not None and error.said else ""
        known = {"known": self.known} if self.known else {}
        try:
            reply = self.coordinator.ask(
                {
                    "op": "outcome",
                    **self.about,
                    "method": method,
                    "ok": error is None,
                    "error": error.what + output if error else "",
                    "remedy": error.remedy if error else "",
                    "refused": isinstance(error, NotPermitted),
                    **known,
                },
                TELL_WITHIN_S if method == "start" else 0.0,
            )
        except CoordinatorSilent as unavailable:
            say(f"cannot report the outcome: {unavailable}")
            return True
        return reply.get("again") is not False


def identity(resource_type: Any, params: Any, permit: Permit) -> dict[str, str]:
    """Return the identities of a started resource, or nothing if the cluster has already recorded them."""
    keys = [f"{value.exclusive} {value.identity}" for value in params if getattr(value, "exclusive", "")]
    if not hasattr(resource_type, "known") or all(key in permit.known for key in keys):
        return {}
    try:
        return dict(resource_type.known(host(), params))
    except SundogError as error:
        say(f"the resource has started, but its identity cannot be read: {error}")
        return {}


def module(type_name: str) -> Any:
    from sundog import resource

    return resource.module(type_name)


def host() -> Any:
    from sundog.solaris.host import Host

    return Host()


def say(text: str) -> None:
    log(f"sundog: {text}")


def status_of(error: SundogError) -> int:
    if isinstance(error, NotPermitted):
        return NOT_PERMITTED
    return MISCONFIGURED if isinstance(error, ConfigProblem) else AGAIN


def carry_out(method: Method, name: str) -> int:
    """Run the method, report its outcome and return the exit status."""
    status = OK
    failure = None
    try:
        {"start": method.start, "stop": method.stop, "probe": method.probe}[name]()
    except Withheld as error:
        say(str(error))
        return DISABLE
    except PermissionError as error:
        status = UNPRIVILEGED
        failure = SundogError(f"insufficient privileges: {error}", "run it as root")
    except SundogError as error:
        status = status_of(error)
        failure = error
    except OSError as error:
        status = AGAIN
        failure = SundogError(f"{name} method: {error}")
    except Exception as error:  # noqa: BLE001  # the coordinator must also learn of a bug in a type
        from sundog.kinds import defect

        status = AGAIN
        failure = defect(method.type_name, error)
    if failure is not None and not isinstance(failure, NotOnline):
        say(f"{name} method of {method.about['fmri'] or method.type_name}: {failure}")
    # Do not report to a coordinator that has just failed to respond.
    if name != "probe" and not isinstance(failure, CoordinatorSilent) and not method.tell(name, failure) and failure:
        return NOT_PERMITTED
    return status


def main(arguments: Sequence[str], control: str = CONTROL) -> int:
    if len(arguments) < 2 or arguments[1] not in ("start", "stop", "probe"):
        say("usage: python -m sundog.method TYPE start|stop|probe NAME=VALUE…")
        return MISCONFIGURED
    try:
        raw_params = pairs(arguments[2:])
        method = Method(Coordinator(control), arguments[0], raw_params, os.environ.get("SMF_FMRI", ""))
    except ConfigProblem as error:
        say(str(error))
        return MISCONFIGURED
    return carry_out(method, arguments[1])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
