"""Checks the replies of real coordinators in this process against the types in control/replies/.

Replies are only recorded while a test runs, and validated after it, so that no coordinator is delayed.
"""

import json
import re
from contextlib import contextmanager
from functools import cache

import pytest

from sundog.daemon.components import Daemon
from sundog.daemon.operations import ClientCall

#: Hashes of the validated replies, ignoring their numbers. A test that polls gets the same reply many times.
_validated = set()


@cache
def _validator(reply_type):
    import jsonschema

    from sundog.control.replies.schema import build_components, build_schema

    components = {"schemas": build_components([reply_type], exact=True)}
    return jsonschema.Draft202012Validator({**build_schema(reply_type), "components": components})


def reply_errors(operation, reply):
    """Return the differences between one line of a reply and its type. An unknown field is an error too."""
    from sundog.control.replies.common import ErrorReply
    from sundog.control.replies.table import LINE_TYPES, REPLY_TYPES

    if reply.get("ok") is False:
        reply_type = ErrorReply
    elif "ok" not in reply and operation in LINE_TYPES:
        reply_type = LINE_TYPES[operation]
    else:
        reply_type = REPLY_TYPES[operation]
    errors = _validator(reply_type).iter_errors(reply)
    return [f"{operation} {error.json_path}: {error.message:.200}" for error in errors]


@contextmanager
def checked_replies():
    """Fail at the end if a real coordinator has sent a reply that does not match its type."""
    lines = {}
    say = ClientCall.send_reply

    async def record_and_say(call, reply):
        if isinstance(call.daemon, Daemon):
            lines[call.name, json.dumps(reply)] = None
        await say(call, reply)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(ClientCall, "send_reply", record_and_say)
        yield
    errors = set()
    for operation, line in list(lines):
        shape = hash((operation, re.sub(r"\d+", "0", line)))
        if shape not in _validated:
            found = reply_errors(operation, json.loads(line))
            errors.update(found)
            if not found:
                _validated.add(shape)
    assert not errors, "replies differ from lib/sundog/control/replies:\n" + "\n".join(sorted(errors))
