"""Only a start command from 0.1.0 that was never seen as a server may leave no process."""

import os

import pytest

from sundog.errors import ConfigProblem
from sundog.resource import exec as exec_
from sundog.resource.parts import exec_environment, exec_legacy
from sundog.solaris.host import Host
from sundog.system.run import CommandResult
from unit.resource.test_types import PERMIT
from unit.scripted import contract

DOTTED = "svc:/system/sundog/resource/exec:web.rule"
REINSTALLED = DOTTED.replace(".", ",")
START = "/opt/route add"
GROUPS_OF_0_1 = {"general", "sundog", "needs", "stop"}


@pytest.fixture(autouse=True)
def run_directory(tmp_path, monkeypatch):
    monkeypatch.setattr(exec_environment, "DIRECTORY", str(tmp_path))


def scripted(is_rewritten=True, marked="", members=()):
    properties = {
        "start/timeout_seconds": "600" if is_rewritten else "",
        exec_legacy.MARK: marked and exec_legacy.marking_lines(marked, GROUPS_OF_0_1)[0].split()[-1],
    }

    def run(argv, **_):
        out = contract(71, DOTTED, *members) if argv[0].endswith("ctstat") else properties[argv[-2]]
        return CommandResult(tuple(argv), 0 if out else 1, out, "" if out else "Couldn't find property", False, 0.0)

    return run


@pytest.mark.parametrize("groups", [set(), {"general"}, GROUPS_OF_0_1 | {"start", "startd"}])
def test_new_instance_and_one_of_a_later_release_are_not_marked(groups):
    assert exec_legacy.marking_lines(START, groups) == []


@pytest.mark.parametrize("marked, is_allowed", [(START, True), ("", False), ("/opt/other", False)])
def test_rewritten_instance_needs_the_mark_of_its_command(marked, is_allowed):
    assert exec_legacy.may_leave_no_process(scripted(marked=marked), DOTTED, START, {}) is is_allowed


@pytest.mark.parametrize(
    "start, is_allowed",
    [("/a 2>&1 && /b 'x&y'", True), ("/a &", False), ("/a >/log 2>&1& /b", False), ("/a; (/b &)", False)],
)
def test_command_with_a_background_job_is_a_server(start, is_allowed):
    assert exec_legacy.may_leave_no_process(scripted(is_rewritten=False), DOTTED, start, {}) is is_allowed


def test_recorded_oneshot_also_starts_on_a_reinstalled_node():
    exec_environment.save_placeholder_pid(DOTTED, 1234)
    known = exec_legacy.read_identities(scripted(marked=START), DOTTED, START)
    assert exec_legacy.may_leave_no_process(scripted(), REINSTALLED, START, known)
    assert not exec_legacy.may_leave_no_process(scripted(), REINSTALLED, START, {})


@pytest.mark.parametrize("state, is_server", [("online -", True), ("offline online", False), ("online offline", False)])
def test_only_a_process_that_outlives_the_methods_makes_a_server(state, is_server):
    others = scripted(marked=START, members=[os.getpid()])

    def run(argv, **_):
        states = CommandResult(tuple(argv), 0, f"{state} {DOTTED}\n", "", False, 0.0)
        return states if argv[0].endswith("svcs") else others(argv)

    known = exec_legacy.read_identities(run, DOTTED, START)
    assert exec_legacy.may_leave_no_process(run, DOTTED, START, known) is not is_server


def test_oneshot_false_ends_the_exception(monkeypatch):
    monkeypatch.setattr(exec_, "run_command", lambda *_: 0)
    monkeypatch.setattr(exec_, "_has_left_processes", lambda *_: False)
    monkeypatch.setenv("SMF_FMRI", DOTTED)
    with pytest.raises(ConfigProblem) as caught:
        exec_.start(Host(scripted(marked=START)), exec_.Params(START, oneshot="false"), PERMIT)
    assert caught.type is exec_.LeftNoProcess
