"""Failures of commands, devices, alerts and joins have no English in the pseudo-language, even in another process."""

import json
import re
import socket

import pytest

from sundog.alert.parts import http
from sundog.alertd.alert_tests import build_test_message
from sundog.alertd.queue import AlertQueue
from sundog.config.model import FenceLevel
from sundog.errors import SundogError
from sundog.fence import redfish
from sundog.joining.json_connection import MAX_SHORT_MESSAGE_BYTES, JoinConnection, printable_field
from sundog.kinds import ALERTS, Condition, State
from sundog.language import PSEUDO
from sundog.language.translation import translate
from sundog.message_codec import describe
from sundog.messages import msg
from sundog.secret.redaction import redact
from sundog.system.run import CommandFailed, run


def find_english(text, *names):
    shown = translate(str(text), PSEUDO)
    for name in sorted(map(str, names), key=len, reverse=True):
        shown = shown.replace(name, "")
    return re.findall("[A-Za-z]+", shown)


def failure_of(function, *arguments):
    with pytest.raises(SundogError) as raised:
        function(*arguments)
    return str(raised.value)


@pytest.fixture
def closed_port():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.fixture
def join_ends():
    one, other = socket.socketpair()
    with one, other:
        yield JoinConnection(one), JoinConnection(other)


def test_only_the_command_and_its_output_stay_untranslated():
    error = CommandFailed(run(["/bin/sh", "-c", "echo timed out; exit 3"], timeout_s=60))
    assert find_english(State(Condition.FAILED, str(error)), "/bin/sh -c") == ["timed", "out"]


def test_missing_command_is_translated():
    assert find_english(failure_of(lambda: run(["/0/1"], timeout_s=60))) == []


def test_unknown_type_is_translated():
    assert find_english(failure_of(ALERTS.module, "0"), *ALERTS.names()) == []


def test_unreachable_fence_device_is_translated(tmp_path, closed_port):
    password = tmp_path / "bmc"
    password.touch(0o600)
    password.write_text("s3cret\n")
    params = redfish.Params("127.0.0.1", "7", str(password), "unchecked", port=closed_port)
    error = failure_of(redfish.RedfishDevice(FenceLevel("redfish", params), "n1").status, 30)
    assert find_english(error, "redfish", "GET", "v1", "Systems", "Errno") == []


def test_error_of_a_queued_alert_is_translated_after_a_restart(tmp_path, closed_port):
    queue = AlertQueue(str(tmp_path), 0.0)
    queue.put("chat", build_test_message("shop", "chat", 0.0), 0.0, 0.0)
    queue.items()[0].error = failure_of(http.request, "POST", f"http://127.0.0.1:{closed_port}/")
    assert queue.save()
    error = AlertQueue(str(tmp_path), 0.0).items()[0].error
    assert error and find_english(error) == []


def test_joining_host_translates_the_error_of_the_inviting_host(join_ends):
    inviter, joiner = join_ends
    inviter.send(error=failure_of(inviter.receive, 0.01))
    error = printable_field(joiner.receive(30), "error")
    assert error and find_english(error) == []


def test_ids_do_not_push_a_join_message_over_the_limit(join_ends):
    inviter, joiner = join_ends
    error = msg("disk {path} does not answer", path="x" * 3000)
    inviter.send(error=error)
    assert joiner.receive(30, MAX_SHORT_MESSAGE_BYTES) == {"error": error}


@pytest.mark.parametrize(
    "text", [msg("it says: {output}", output="password=s3cret"), msg("password: {output}", output="s3cret")]
)
def test_redacted_secret_does_not_survive_in_an_argument(text):
    assert "s3cret" not in json.dumps(describe(redact(text)))
