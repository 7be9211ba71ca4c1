"""Which shell runs an agent."""

import pytest

from sundog import platforms
from sundog.errors import ConfigProblem
from sundog.kinds import MOVE, Condition
from sundog.resource.parts.ocf import agent as agent_module
from sundog.resource.parts.ocf.start_stop import ActionFailed
from unit.resource.ocf.ocf_resources import SCRIPT, OcfResource, ScriptedAgent

#: The first argument of the process that interprets the agent.
RECORD_SHELL = 'ps -o args= -p $$ | cut -d" " -f1 >>"$here/shells"'


@pytest.fixture(autouse=True, params=["/bin/sh", pytest.param("/usr/bin/ksh93", marks=pytest.mark.full)])
def solaris_host(request, monkeypatch):
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "solaris")
    monkeypatch.setattr(agent_module, "SYSTEM_SHELL", request.param)


def write_agent(top, first_line, **actions):
    agent = ScriptedAgent(top, **actions)
    agent.path.write_text(SCRIPT.replace("#!/bin/sh", first_line))
    return agent


@pytest.mark.parametrize(
    ("platform", "first_line", "keys", "shell"),
    [
        ("solaris", "#!/bin/sh", {}, "/bin/bash"),
        ("solaris", "#! /usr/bin/sh\t", {}, "/bin/bash"),
        ("solaris", "#!/usr/bin/env sh", {}, "/bin/bash"),
        ("solaris", "#!/bin/sh -", {}, "/bin/bash"),
        ("solaris", "#!/bin/dash", {}, "/bin/dash"),
        ("solaris", "#!/usr/bin/env dash", {"shell": "/missing"}, "dash"),
        ("solaris", "#!/bin/sh", {"shell": "/bin/sh"}, "/bin/sh"),
        ("linux", "#!/bin/sh", {}, "/bin/sh"),
        ("linux", "#!/bin/sh", {"shell": "/bin/bash"}, "/bin/bash"),
    ],
)
def test_only_an_agent_for_sh_gets_another_shell(tmp_path, monkeypatch, platform, first_line, keys, shell):
    agent = write_agent(tmp_path, first_line, start=RECORD_SHELL, monitor=RECORD_SHELL, stop=RECORD_SHELL)
    resource = OcfResource(agent.path, **keys)
    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, platform)
    resource.start()
    resource.check()
    resource.stop()
    assert (agent.top / "shells").read_text().split() == [shell] * 3


def test_option_in_the_first_line_is_kept(tmp_path):
    agent = write_agent(tmp_path, "#!/bin/sh -e", monitor="(exit 7); exit 0")
    assert OcfResource(agent.path).check().condition is Condition.OFFLINE


def test_signal_is_not_mistaken_for_an_exit_code(tmp_path):
    with pytest.raises(ActionFailed, match="status 137"):
        OcfResource(ScriptedAgent(tmp_path, start="kill -s KILL $$").path).start()


def test_missing_shell_is_named_although_the_meta_data_was_read_before(tmp_path):
    shell = tmp_path / "bash"
    shell.symlink_to("/bin/bash")
    agent = ScriptedAgent(tmp_path)
    resource = OcfResource(agent.path, shell=shell, validate="meta-data")
    assert resource.preflight() == []
    shell.unlink()
    (problem,) = resource.preflight()
    assert str(shell) in problem
    with pytest.raises(ConfigProblem, match=str(shell)):
        resource.start()
    resource.stop()
    state = resource.check()
    assert (state.condition, state.cure) == (Condition.FAILED, MOVE) and str(shell) in state.detail
    assert agent.calls() == []
