"""Only the success of its stop command ends the marker of an `exec` resource. The commands really run."""

import contextlib
import os
import pwd
import shutil
import threading

import pytest

from sundog.errors import SundogError
from sundog.resource import _start_marker
from sundog.resource import exec as exec_
from sundog.resource._start_marker import StartMarker, list_owed_stops
from sundog.resource.parts import exec_environment
from sundog.system import _accounts
from unit.resource.test_exec_scripts import APP, host_with, top, until  # noqa: F401
from unit.resource.test_types import PERMIT

pytestmark = pytest.mark.usefixtures("top")


def is_marked_after(params, *steps):
    calls = {"start": (exec_.start, PERMIT), "stop": (exec_.stop,), "end": (exec_.stop_directly, APP)}
    for step in steps:
        function, *arguments = calls[step]
        with contextlib.suppress(SundogError):
            function(host_with({}), params, *arguments)
    return StartMarker(APP).exists()


@pytest.mark.parametrize("start", ["/bin/true", "/bin/false", "/bin/sh -c /missing", "/missing; /bin/false"])
@pytest.mark.parametrize("oneshot", ["true", "false"])
def test_neither_a_failing_probe_nor_the_end_of_the_processes_ends_the_marker(start, oneshot):
    params = exec_.Params(start, stop="/bin/false", probe="/bin/false", oneshot=oneshot)
    assert is_marked_after(params, "start", "stop", "end")
    assert not is_marked_after(params._replace(stop="/bin/true"), "end")


@pytest.mark.parametrize("keys", [{"start": "/missing 2>&1 &"}, {"start": "/bin/true", "user": "nosuchuser"}])
def test_start_that_cannot_run_leaves_no_marker(keys):
    assert not is_marked_after(exec_.Params(stop="/bin/false", oneshot="true", **keys), "start", "end")


def test_program_that_only_its_user_can_see_gets_a_marker(monkeypatch):
    """On an NFS mount, root may count as nobody."""
    stat = os.stat

    def stat_as_nobody(path, **options):
        if path == "/bin/true":
            raise PermissionError
        return stat(path, **options)

    monkeypatch.setattr(os, "stat", stat_as_nobody)
    assert is_marked_after(exec_.Params("/bin/true", stop="/bin/false", oneshot="true"), "start", "end")


def test_server_of_an_earlier_release_that_exits_during_a_suspension_gets_a_marker():
    params = exec_.Params("/bin/true", stop="/bin/false")
    assert exec_.has_ended(host_with({}), params), "so the stop method skips the stop"
    assert is_marked_after(params, "end")


def test_resource_that_an_earlier_release_has_started_gets_its_marker_once():
    params = exec_.Params("/bin/true", stop="/bin/false")
    assert is_marked_after(params, "stop")
    assert not is_marked_after(params._replace(stop="/bin/true"), "end")
    assert not is_marked_after(params, "stop"), "SMF repeats a method that was killed"


def test_failed_stop_of_a_one_shot_from_the_first_release_proves_nothing():
    exec_environment.save_placeholder_pid(APP, 1 << 30)
    assert is_marked_after(exec_.Params("/bin/true", stop="/bin/false"), "stop")


def test_start_that_sets_nothing_up_leaves_an_owed_stop_owed():
    params = exec_.Params("/bin/true", stop="/bin/false")
    marker = StartMarker(APP)
    marker.create(params)
    assert not list_owed_stops()
    shutil.rmtree(_start_marker.DIRECTORY)  # as a boot does
    with marker.starting(params._replace(stop="/bin/true")):
        assert not list_owed_stops()
    marker.withdraw()
    assert [record.params["stop"] for record in list_owed_stops()] == ["/bin/true"] and not marker.exists()


def test_stop_beside_a_running_start_proves_nothing(tmp_path):
    start = f"/bin/touch {tmp_path}/busy; while [ -e {tmp_path}/busy ]; do sleep 0.01; done"
    params = exec_.Params(start, stop=f"/bin/rm {tmp_path}/busy", oneshot="true")
    starting = threading.Thread(target=is_marked_after, args=(params, "start"))
    starting.start()
    until((tmp_path / "busy").exists)
    is_marked = is_marked_after(params, "end")
    starting.join()
    assert is_marked


@pytest.mark.full
def test_stop_command_runs_as_its_user_although_the_name_service_has_failed(monkeypatch, tmp_path):
    monkeypatch.setattr(_accounts, "DIRECTORY", str(tmp_path / "logins"))
    uid = pwd.getpwnam("nobody").pw_uid
    assert uid != os.getuid()
    params = exec_.Params("/bin/true", stop=f"/usr/bin/test $(id -u) = {uid}", user="nobody", oneshot="true")
    assert is_marked_after(params, "start")
    monkeypatch.setattr(pwd, "getpwnam", {}.__getitem__)
    assert not is_marked_after(params, "stop")


@pytest.mark.parametrize(
    ("keys", "needs_marker"),
    [
        ({}, False),
        ({"stop": "/usr/bin/kill $(cat /var/run/app.pid) 2>&1"}, False),
        ({"stop": "/opt/pg/bin/pg_ctl -D /db stop"}, False),
        ({"stop": "/opt/app/stop", "zone": "web"}, True),
        ({"stop": "/opt/app/stop"}, True),
        ({"stop": "/usr/bin/pkill app && umount /app"}, True),
        ({"stop": "/usr/bin/pkill app", "oneshot": "true"}, True),
    ],
)
def test_only_a_stop_that_can_undo_more_than_processes_needs_a_marker(keys, needs_marker):
    assert exec_.outlives_processes(exec_.Params("/opt/app/start", **keys)) == needs_marker


def list_warnings(params):
    return [problem.code for problem in exec_.check_next_start(host_with({}), params, {})]


@pytest.mark.parametrize("repair", ["program", "command", "state"])
def test_owner_warns_of_a_stop_command_that_has_failed_in_a_restart_until_it_is_repaired(tmp_path, repair):
    program = tmp_path / "stop"
    program.write_text(f"#!/bin/sh\ntest -e {tmp_path}/repaired\n")
    program.chmod(0o755)
    params = exec_.Params("/bin/true", stop=str(program), probe="/bin/false", oneshot="true")
    assert is_marked_after(params, "start") and not list_warnings(params)
    assert is_marked_after(params, "stop", "start") and list_warnings(params) == ["stop-command-failed"]
    if repair == "program":
        os.utime(program, (1, 1))
    elif repair == "command":
        params = params._replace(stop=f"{program} || true")
    else:
        (tmp_path / "repaired").touch()
        is_marked_after(params, "stop", "start")
    assert not list_warnings(params)


def test_failed_stop_command_that_needs_no_proof_causes_no_warning(tmp_path):
    (tmp_path / "kill").symlink_to("/bin/false")
    params = exec_.Params("/bin/true", stop=f"{tmp_path}/kill")
    assert not is_marked_after(params, "start", "stop") and not list_warnings(params)
