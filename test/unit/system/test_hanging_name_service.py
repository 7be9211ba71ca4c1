"""Commands of a user run while a name service hangs. A named pipe in place of a database makes each lookup hang."""

import os
import pwd
import subprocess
import sys
from unittest.mock import Mock, call

import pytest

from sundog.solaris.storage import fuser
from sundog.system import _accounts, login
from sundog.system.run import CommandResult

PROGRAM = """
import os, subprocess, sys, time
from sundog.resource import exec as exec_
from sundog.solaris.host import Host
from sundog.system import _untrusted_files, spawner

top, database, first_use, has_spawner = sys.argv[1:]
subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
os.makedirs("/var/run/sundog/private")
if has_spawner:
    spawner.enable()
params = exec_.Params("/bin/true", probe="echo $(id -u) $(grep ^Groups: /proc/$$/status)", user="nobody")
if first_use == "check":
    assert not exec_.preflight(Host(), params)
    while not os.path.exists("/var/run/sundog/private/logins/nobody"):
        time.sleep(0.05)
else:
    exec_.run_command("start", params.start, params)
os.mkfifo(f"{top}/silent")
subprocess.run(["mount", "--bind", f"{top}/silent", f"/etc/{database}"], check=True)
for action in ("stop", "start"):
    exec_.run_command(action, "test $(id -u) != 0", params)
assert _untrusted_files._is_in_group(65534, 65534) and not _untrusted_files._is_in_group(65534, 0)
print(exec_.probe(Host(), params).detail)
"""


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0 or sys.platform != "linux", reason="needs root and a mount namespace")
@pytest.mark.parametrize(
    "database, first_use, has_spawner", [("group", "start", ""), ("group", "check", "yes"), ("passwd", "start", "yes")]
)
def test_commands_run_with_the_credentials_of_the_last_login(tmp_path, database, first_use, has_spawner):
    if subprocess.run(["unshare", "-m", "true"]).returncode:
        pytest.skip("needs a mount namespace")
    argv = ["unshare", "-m", sys.executable, "-c", PROGRAM, str(tmp_path), database, first_use, has_spawner]
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    done = subprocess.run(argv, stdout=subprocess.PIPE, text=True, timeout=60, env=environment, check=True)
    user = pwd.getpwnam("nobody")
    assert done.stdout.split() == [str(user.pw_uid), "Groups:", str(user.pw_gid)]


RIGHTS_PROGRAM = """
import os, subprocess, sys, threading, time
from sundog.linux.accounts import UnixGroupAccounts
from sundog.system.run import run

pipe = f"{sys.argv[1]}/silent"
os.mkfifo(pipe)
subprocess.run(["mount", "--bind", pipe, "/etc/group"], check=True)
threading.Thread(target=UnixGroupAccounts().list_authorisations, args=(run, "nobody"), daemon=True).start()
time.sleep(1)  # this never returns if the lookup keeps the interpreter's lock
subprocess.run(["umount", "-l", "/etc/group"], check=True)
os.open(pipe, os.O_RDWR)  # this ends the lookup
os._exit(0)
"""


@pytest.mark.slow
@pytest.mark.skipif(os.geteuid() != 0 or sys.platform != "linux", reason="needs root and a mount namespace")
def test_a_daemon_goes_on_while_the_lookup_of_a_callers_rights_hangs(tmp_path):
    if subprocess.run(["unshare", "-m", "true"]).returncode:
        pytest.skip("needs a mount namespace")
    argv = ["unshare", "-m", sys.executable, "-c", RIGHTS_PROGRAM, str(tmp_path)]
    subprocess.run(argv, timeout=30, env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}, check=True)


@pytest.mark.parametrize("name", ["nobody", "root", "removed-user"])
def test_recorded_groups_give_no_access_while_the_name_service_answers(tmp_path, monkeypatch, name):
    """The user has left a group since the login, or has got the uid that another user had then."""
    user = pwd.getpwnam("nobody")
    monkeypatch.setattr(_accounts, "DIRECTORY", str(tmp_path))
    (tmp_path / name).write_text(f"{user.pw_uid}\n{user.pw_gid}\n4242\n/\n\n\n")
    assert set(_accounts.list_groups(user.pw_uid)) == set(os.getgrouplist("nobody", user.pw_gid))


def test_project_and_privileges_of_the_last_login_are_restored(monkeypatch):
    system = Mock(fsencode=os.fsencode, **{"setppriv.return_value": 0, "setproject.return_value": 0})
    system.priv_str_to_set = lambda names, separator, end: names
    monkeypatch.setattr(login, "os", system)
    monkeypatch.setattr(login, "ctypes", Mock(CDLL=lambda name, use_errno=False: system, c_void_p=bytes))
    login._repeat_login(["90", "91", "91 92", "/home/pg", "user.pg", "basic,net_privaddr", "zone"])
    assert system.mock_calls == [
        call.setproject(b"user.pg", b"root", 0),
        call.setppriv(2, b"Inheritable", b"basic,net_privaddr"),
        call.setppriv(2, b"Limit", b"zone"),
        call.setpflags(0x40, 1),
        call.setpflags(0x2, 0),
        call.setgroups([91, 92]),
    ]
    system.setppriv.return_value = -1
    with pytest.raises(OSError):
        login._repeat_login(["90", "91", "91 92", "/home/pg", "user.pg", "basic", "zone"])


def test_holders_of_storage_are_found_without_the_names_of_their_users():
    def run(argv, timeout_s):
        if "-cu" in argv:
            return CommandResult(tuple(argv), -9, "", "", True, timeout_s)
        return CommandResult(tuple(argv), 0, " 41 42", "/tank: co\n", False, 0.0)

    assert [user.pid for user in fuser.find_processes(run, ["/tank"])] == [41, 42]
