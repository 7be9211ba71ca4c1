"""A check result on the control socket, and recovery actions as plain strings."""

import json
import pickle

import pytest

from sundog.core.messages.check_result import BAD, GOOD, CheckResult, from_request, to_request
from sundog.core.messages.frames import GroupReport
from sundog.kinds import MOVE, RecoveryAction
from sundog.net import codec


def test_good_result_has_only_the_keys_of_the_releases():
    assert json.dumps(to_request(CheckResult(GOOD, "online"), "web", 4, "db", 0.0)) == (
        '{"op": "found", "group": "web", "epoch": 4, "resource": "db", "state": "good", "said": "online", '
        '"cure": "restart", "known": {}, "warning": ""}'
    )


@pytest.mark.parametrize("action", [MOVE, "move"], ids=["member", "string"])
def test_result_survives_the_control_socket(action):
    result = CheckResult(BAD, "no link", action, "slow", {"pool tank": "17"}, "key", True)
    request = json.loads(json.dumps(to_request(result, "web", 4, "db", 1.23456)))
    assert from_request(request) == result and from_request(request).action is MOVE
    assert request["failing_s"] == 1.235


@pytest.mark.parametrize("text", ["restart", "move", "reset", "wait"])
def test_recovery_action_behaves_as_its_string(text):
    action = RecoveryAction(text)
    for render in (
        str,
        repr,
        hash,
        json.dumps,
        "{}".format,
        "{:>9}".format,
        "%s".__mod__,
        lambda one: f"{one} {one!r}",
    ):
        assert render(action) == render(text)
    assert action == text and json.dumps({action: 1}) == json.dumps({text: 1})
    assert pickle.loads(pickle.dumps(action)) is action
    assert codec.pack(GroupReport("web", 1, "online", action=action)) == codec.pack(
        GroupReport("web", 1, "online", action=text)
    )
