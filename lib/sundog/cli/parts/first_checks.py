"""Waits briefly for the first health checks after a start, so that a script's next command sees their result."""

from contextlib import suppress
from typing import Collection

from sundog import runtime
from sundog.cli.parts import cause_codes, dialogue
from sundog.cli.parts.command_context import Session
from sundog.control.client import NoDaemon
from sundog.messages import msg
from sundog.terminal.formatting import describe_service_cause
from sundog.terminal.vocabulary import word

_LONGEST_WAIT_S = 5.0
_POLL_S = 0.1
#: The owner's last report may be from before the end of the start.
_STARTING = (cause_codes.CHECK_PENDING, cause_codes.RESOURCES_CHANGING, cause_codes.RESOURCE_IN_TRANSITION)


def wait_for_first_checks(session: Session, groups: Collection[str]) -> None:
    """Wait while a check of these groups has yet to pass, and name the groups for which the wait is too short.

    The command has succeeded, whatever happens here.
    """
    clock = runtime.current()
    until = clock.monotonic() + _LONGEST_WAIT_S
    with suppress(NoDaemon, KeyboardInterrupt):
        while (pending := _describe_pending(session, groups)) and clock.monotonic() < until:
            clock.sleep(_POLL_S)
        for line in () if session.json else pending:
            session.close()
            dialogue.echo(line, err=True)


def _describe_pending(session: Session, groups: Collection[str]) -> list[str]:
    statuses = session.control.status()["groups"] if groups else {}
    services = {name: one["service"] for name, one in statuses.items() if name in groups and "service" in one}
    return [
        msg("group {name} is {state} ({why})", name=name, state=word(one["label"]), why=describe_service_cause(one))
        for name, one in services.items()
        if one["code"] in _STARTING
    ]
