"""A nightly job and an operator suspend the same subject as root."""

import json
import os
import subprocess
import sys
from functools import partial

import pytest

from sundog import runtime
from sundog.cli import main as cli
from sundog.clusterpro.commands import clpcl
from sundog.control.rights import AUTHORISATIONS
from sundog.daemon._clients import caller_rights
from virtual import threads
from virtual.shell import run_shell
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow


def run_in_job(site, line):
    machine = site["n1"]
    command = partial(cli.run, ["--control", machine.control, *line.split(), "--json"])
    return json.loads(runtime.current().run_loop(machine.execute(command, CALLER="job 7 8 9")).out)


def list_reasons(site):
    return sorted(row["reason"] for row in site.status("n1")["maintenance"])


@scenario
def test_job_leaves_the_suspension_of_an_operator(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()

    def expect(*reasons):
        site.until(f"the suspensions are {reasons}", lambda: list_reasons(site) == list(reasons))

    for subject in ("{}", "group {} tcp", "resource {} tcp.ip"):
        suspend = subject.format("suspend")
        resume = subject.format("resume")
        run_in_job(site, f"{suspend} --for 2h --reason backup")
        site.sh("n1", f"sundog {suspend} --for 1h --reason upgrade")
        expect("backup", "upgrade")
        assert run_in_job(site, resume)["changed"]
        expect("upgrade")
        assert not run_in_job(site, resume)["changed"]

        run_in_job(site, f"{suspend} --for 3s --reason backup")
        expect("backup", "upgrade")
        expect("upgrade")
        assert "--all" in run_in_job(site, resume)["text"]

        run_in_job(site, f"{suspend} --for 2h --reason backup")
        site.sh("n2", f"sundog {resume} --all")
        expect()


@scenario
def test_reason_selects_among_the_suspensions_of_separate_logins(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    for subject in ("{}", "group {} tcp", "resource {} tcp.ip"):
        resume = f"sundog {subject.format('resume')}"
        site.sh("n1", f"sundog {subject.format('suspend')} --for 1h --reason upgrade")
        site.sh("n1", f"sundog {subject.format('suspend')} --for 2h --reason backup")
        assert site.run("n1", f"{resume} --reason backup --all").status == 2
        assert site.run("n1", f"{resume} --reason ''").status == 2
        assert not site.run("n1", f"{resume} --reason misspelt --json").json()["changed"]
        assert "ended now: backup" in site.sh("n2", f"{resume} --reason backup")
        site.until("only the operator's suspension is left", lambda: list_reasons(site) == ["upgrade"])
        assert not site.run("n1", f"{resume} --reason backup --json").json()["changed"]
        site.sh("n1", f"{resume} --reason upgrade")
        site.until("no suspension is left", lambda: not list_reasons(site))


@scenario
def test_refused_move_names_one_command_that_ends_all_suspensions(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    site.sh("n1", "sundog group suspend tcp --for 1h --reason upgrade")
    site.sh("n1", "sundog group suspend tcp --for 1h --reason backup")
    site.until("both are shown", lambda: len(list_reasons(site)) == 2)
    assert site.run("n1", "sundog group move tcp").err.endswith("ends with 'sundog group resume tcp --all'\n")


def test_commands_of_one_script_have_the_same_session_and_parent():
    program = "from sundog.cli.parts.maintenance import describe_caller; print(describe_caller())"
    script = f'echo $$; "$0" -c "{program}"; exec "$0" -c "{program}"'
    output = subprocess.run(
        ["/bin/sh", "-c", script, sys.executable],
        env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=True,
        start_new_session=True,
    ).stdout
    [shell], first, last = (line.split() for line in output.splitlines())
    assert first[:3] == ["job", shell, shell]
    assert last == ["job", shell, str(os.getpid()), shell]


@scenario
def test_resume_of_a_groups_administrator_ends_no_suspension_that_has_overtaken_it(tmp_path, monkeypatch):
    rights = [f"{AUTHORISATIONS['manage']}/tcp"]
    monkeypatch.setattr(caller_rights, "look_up_account", lambda user: (user, rights))
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    site["n3"].smf.check_activity = lambda queries: threads.sleep(4) or {}
    for subject, fields in (
        ("group {} tcp", {"op": "maintain"}),
        ("resource {} tcp.ip", {"op": "freeze", "name": "ip"}),
    ):
        request = site["n2"].ask(request="resume", group="tcp", which="all", as_user="ann", **fields)
        reply = site["n2"].coordinator.loop.create_task(request)
        threads.sleep(1)
        site.sh("n1", f"sundog {subject.format('suspend')} --for 1h --reason upgrade")
        site.until("the user has a reply", reply.done)
        assert reply.result()["ok"] and list_reasons(site) == ["upgrade"]
        site.sh("n1", f"sundog {subject.format('resume')}")


@scenario
def test_clusterpro_job_leaves_the_suspension_of_a_clusterpro_operator(tmp_path, monkeypatch):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()

    def run(line, has_terminal):
        monkeypatch.setattr(os, "isatty", lambda descriptor: has_terminal)
        assert (
            runtime.current().run_loop(run_shell(site["n1"], f"{line} && sleep 2", {"clpcl": clpcl.main})).status == 0
        )

    run("clpcl --suspend", has_terminal=True)
    run("clpcl --suspend && clpcl --resume && clpcl --resume", has_terminal=False)
    assert len(list_reasons(site)) == 1
    run("clpcl --resume", has_terminal=True)
    assert not list_reasons(site)
