"""Waits briefly for the first health checks after a start, so that a script's next command sees their result."""

from contextlib import suppress
from typing import Collection

from sundog import runtime
from sundog.cli.parts import cause_codes
from sundog.cli.parts.command_context import Session
from sundog.control.client import NoDaemon

_LONGEST_WAIT_S = 5.0
_POLL_S = 0.1
#: The owner's last report may be from before the end of the start.
_STARTING = (cause_codes.CHECK_PENDING, cause_codes.RESOURCES_CHANGING, cause_codes.RESOURCE_IN_TRANSITION)


def wait_for_first_checks(session: Session, groups: Collection[str]) -> None:
    """Wait while a check of these groups has yet to pass. The command has succeeded, whatever happens here."""
    clock = runtime.current()
    until = clock.monotonic() + _LONGEST_WAIT_S
    with suppress(NoDaemon, KeyboardInterrupt):
        while groups and clock.monotonic() < until and _is_pending(session, groups):
            clock.sleep(_POLL_S)


def _is_pending(session: Session, groups: Collection[str]) -> bool:
    return any(
        name in groups and "service" in group and group["service"]["code"] in _STARTING
        for name, group in session.control.status()["groups"].items()
    )
