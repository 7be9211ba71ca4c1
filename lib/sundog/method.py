"""What every SMF method of a resource or a group runs: python -S -m sundog.method TYPE start|stop|probe NAME=VALUE…

A start asks the coordinator for the permit first and refuses without it, however it was called (rule 7). The
outcome goes to the coordinator at once. Exit status, as svc.startd reads it: 0, 95 not permitted, 96 wrong
configuration, 100 not enough privileges, 101 disable the instance; anything else is tried again. What went wrong is one
line on stderr, which is the instance's log.

Every move waits for these processes, so a group's own method imports neither typing nor the catalogue of types.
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
#: A coordinator that was killed is back within a second; a start waits for it, a stop does not.
WAIT_FOR_COORDINATOR_S = 5.0
TELL_WITHIN_S = 1.0
LOOK_EACH_S = 0.05
ASK_AGAIN_S = 0.2
ANSWER_WITHIN_S = 15.0


class CoordinatorSilent(SundogError):
    """No coordinator answers on this host."""


class Withheld(SundogError):
    """The coordinator keeps the resource stopped, which SMF wanted to restart."""


class NotOnline(SundogError):
    """What a probe has found, and printed."""


class Coordinator:
    """The control socket, connected when it is first needed."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.connection: Connection | None = None

    def ask(self, request: dict[str, Any], within_s: float) -> dict[str, Any]:
        """The answer to a request. Waits up to `within_s` for a coordinator to be there. Raises CoordinatorSilent."""
        deadline = time.monotonic() + within_s
        while True:
            try:
                return self.exchange(request)
            except PermissionError:
                raise
            except OSError as error:
                # Not there yet, or it has just been ended: the next one answers as well.
                self.close()
                if time.monotonic() >= deadline:
                    raise CoordinatorSilent(
                        f"the coordinator does not answer on {self.path}: {error}",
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
    """One call of svc.startd for one instance."""

    def __init__(self, coordinator: Coordinator, type_name: str, given: dict[str, str], fmri: str) -> None:
        self.coordinator = coordinator
        self.type_name = type_name
        self.about = {"fmri": fmri, "group": given.pop("group", ""), "resource": given.pop("resource", "")}
        self.given = given
        self.known: dict[str, str] = {}  # by what the coordinator tells it from others of its name

    def host(self) -> Any:
        """With the group's stretch, which lies in a file because a stop works without a coordinator."""
        try:
            with open(os.path.join(os.path.dirname(self.coordinator.path), STRETCH), encoding="utf-8") as file:
                factors = dict(line.split() for line in file)
            return host().stretched(float(factors[self.about["group"]]))
        except (OSError, ValueError, KeyError):
            return host()

    def start(self) -> None:
        answer = self.coordinator.ask({"op": "permit", **self.about}, WAIT_FOR_COORDINATOR_S)
        if answer.get("ok") is not True:
            refusal = Withheld if answer.get("withheld") is True else NotPermitted
            raise refusal(str(answer.get("error", "no permit")), str(answer.get("remedy", "")))
        if self.type_name != "group":
            from sundog.kinds import Permit

            permit = Permit(
                int(answer["epoch"]), answer["force"] is True, str(answer["why"]), answer.get("known") or {}
            )
            kind = module(self.type_name)
            params = made(kind.Params, self.given)
            if hasattr(kind, "before_start"):
                kind.before_start(self.host(), params)
            kind.start(self.host(), params, permit)
            self.known = identity(kind, params, permit)

    def stop(self) -> None:
        if self.type_name != "group":
            kind = module(self.type_name)
            params = made(kind.Params, self.given)
            if getattr(kind, "CARRIES", False) and self.about["fmri"]:
                self.wait_for_dependents()
            if hasattr(kind, "has_ended") and self.is_suspended() and kind.has_ended(self.host(), params):
                # The command could stop a server that the operator has started by hand meanwhile.
                say("it has stopped while it is suspended, so its stop command is not run")
                return
            kind.stop(self.host(), params)

    def is_suspended(self) -> bool:
        from sundog.solaris.holds import Holds

        return bool(self.about["fmri"]) and Holds(os.path.dirname(self.coordinator.path)).has(self.about["fmri"])

    def wait_for_dependents(self) -> None:
        """svc.startd stops storage under what runs or starts on it, unless the coordinator has ordered the stop.

        A stop must work without an answer too: the coordinator may be away, or of an earlier version.
        """
        waited_for: list[str] = []
        while True:
            try:
                answer = self.coordinator.ask(
                    {"op": "dependents", **self.about}, WAIT_FOR_COORDINATOR_S if waited_for else 0.0
                )
            except CoordinatorSilent:
                return
            if answer.get("ok") is not True:
                self.coordinator.close()
            if not answer.get("running"):
                return
            if answer["running"] != waited_for:
                waited_for = answer["running"]
                say(f"waiting for {', '.join(waited_for)} to stop first")
            time.sleep(ASK_AGAIN_S)

    def probe(self) -> None:
        """Print the state; raises NotOnline unless it is online, SundogError when it cannot be told."""
        from sundog.kinds import Condition

        kind = module(self.type_name)
        state = kind.probe(host(), made(kind.Params, self.given))
        sys.stdout.write(harmless(f"{state}\n"))
        if state.condition is not Condition.ONLINE:
            raise NotOnline(f"{self.type_name} is {state}")

    def tell(self, method: str, error: SundogError | None) -> bool:
        """The outcome. A stop works without a coordinator too, and svc.startd knows the outcome anyhow.

        False: the coordinator wants a method that has failed not to be tried again.
        """
        said = f" (it said: {error.said})" if error is not None and error.said else ""
        known = {"known": self.known} if self.known else {}
        try:
            answer = self.coordinator.ask(
                {
                    "op": "outcome",
                    **self.about,
                    "method": method,
                    "ok": error is None,
                    "error": error.what + said if error else "",
                    "remedy": error.remedy if error else "",
                    "refused": isinstance(error, NotPermitted),
                    **known,
                },
                TELL_WITHIN_S if method == "start" else 0.0,
            )
        except CoordinatorSilent as silent:
            say(f"the outcome was not told: {silent}")
            return True
        return answer.get("again") is not False


def identity(kind: Any, params: Any, permit: Permit) -> dict[str, str]:
    """What tells the thing that was started from others of its name, unless the cluster knows it already."""
    things = [f"{word.exclusive} {word.identity}" for word in params if getattr(word, "exclusive", "")]
    if not hasattr(kind, "known") or all(thing in permit.known for thing in things):
        return {}
    try:
        return dict(kind.known(host(), params))
    except SundogError as error:
        say(f"it is started, and by what to know it again could not be found out: {error}")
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
    """Do it and tell the outcome; the exit status."""
    status = OK
    wrong = None
    try:
        {"start": method.start, "stop": method.stop, "probe": method.probe}[name]()
    except Withheld as error:
        say(str(error))
        return DISABLE
    except PermissionError as error:
        status = UNPRIVILEGED
        wrong = SundogError(f"not enough privileges: {error}", "run it as root")
    except SundogError as error:
        status = status_of(error)
        wrong = error
    except OSError as error:
        status = AGAIN
        wrong = SundogError(f"{name} method: {error}")
    except Exception as error:  # noqa: BLE001 (the coordinator must hear of a type's defect too)
        from sundog.kinds import defect

        status = AGAIN
        wrong = defect(method.type_name, error)
    if wrong is not None and not isinstance(wrong, NotOnline):
        say(f"{name} method of {method.about['fmri'] or method.type_name}: {wrong}")
    # Who could not be asked need not be told.
    if name != "probe" and not isinstance(wrong, CoordinatorSilent) and not method.tell(name, wrong) and wrong:
        return NOT_PERMITTED
    return status


def main(arguments: Sequence[str], control: str = CONTROL) -> int:
    if len(arguments) < 2 or arguments[1] not in ("start", "stop", "probe"):
        say("usage: python -m sundog.method TYPE start|stop|probe NAME=VALUE…")
        return MISCONFIGURED
    try:
        given = pairs(arguments[2:])
        method = Method(Coordinator(control), arguments[0], given, os.environ.get("SMF_FMRI", ""))
    except ConfigProblem as error:
        say(str(error))
        return MISCONFIGURED
    return carry_out(method, arguments[1])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
