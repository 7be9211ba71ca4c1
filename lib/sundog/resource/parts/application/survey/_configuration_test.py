"""Lets a server's program test its changed files. A reload survives an error in them, but the next start does not."""

from typing import Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts.application import _identity
from sundog.resource.parts.application.facts import PathRole, ServerPath
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.system.run import CommandFailed

#: Modules, and files of more than a megabyte, are not read.
_SUM_UP = 'find -H "$@" -prune -type f -size -2048 ! -name "*.so" -exec cksum {} + 2>/dev/null | cksum'
#: By zone and server, the checksum of the files that have passed. A test may open logs and look names up.
_passed: dict[tuple[str, str], str] = {}


def describe_refusal(server: Application, setup: ServerSetup, paths: Sequence[ServerPath]) -> str:
    """Return a warning if a start would fail, or else "". A test without a result is repeated in the next survey."""
    test = getattr(server, "run_configuration_test", None)
    files = sorted({one.path for one in paths if one.role is not PathRole.DATA})
    if test is None or not files:
        return ""
    key = (server.shell.zone, server.name)
    try:
        checksum = server.shell.script(_SUM_UP, *files).out
        # A test loads the modules that the files name, so it needs the same proof as a start.
        if _passed.get(key) != checksum and _identity.settle_user(server).uid == setup.user.uid:
            test(setup)
            _passed[key] = checksum
    except CommandFailed:
        return ""
    except SundogError as error:
        return msg("its next start would fail: {what}; {remedy}", what=error.what, remedy=error.remedy)
    return ""
