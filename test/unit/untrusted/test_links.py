"""A user's link does not make root show or remove what that user could not."""

import os
import pwd
import shutil

import pytest

from sundog.drill.paths import ClonePaths
from sundog.resource import nfs_share
from sundog.resource.parts import pidfile
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.application.survey.files import IncludeReader
from sundog.solaris.host import Host
from sundog.system import _untrusted
from sundog.system.run import run
from sundog.system.run_as_user import run_as
from unit.resource.application.servers import public_directory

pytestmark = [pytest.mark.full, pytest.mark.skipif(os.geteuid() != 0, reason="needs root")]
USER = "daemon"
DEAD_PID = 2**31 - 2
SHELL = ServerShell(Host())


@pytest.fixture
def top():
    """The user owns `home`. Only root can read `secret` and `closed/file`, and only root can change `open/file`."""
    directory = public_directory()
    for name, mode in {"home": 0o755, "open": 0o755, "closed": 0o700}.items():
        (directory / name).mkdir()
        (directory / name).chmod(mode)
    for name, mode in {"secret": 0o600, "open/file": 0o644, "closed/file": 0o644, "home/file": 0o600}.items():
        (directory / name).write_text(f"{DEAD_PID}\n")
        (directory / name).chmod(mode)
    shutil.chown(directory / "home", USER)
    shutil.chown(directory / "home/file", USER)
    yield directory
    shutil.rmtree(directory)


def link(top, target, owner=USER):
    path = top / "home/link"
    path.symlink_to(top / target)
    os.lchown(path, pwd.getpwnam(owner).pw_uid, 0)
    return path


@pytest.mark.parametrize("target, rest", [("secret", ""), ("closed/file", ""), ("closed", "/file"), (".", "/secret")])
def test_link_to_a_file_that_the_user_cannot_read_is_not_followed(top, target, rest):
    path = f"{link(top, target)}{rest}"
    with pytest.raises(PermissionError) as raised:
        pidfile.read_pidfile(path)
    assert raised.value.filename == path
    assert IncludeReader(SHELL, SHELL.find_account(USER)).read(path) == {}
    assert rest or SHELL.read(path) == SHELL.read_end(path, 100) == ""


def test_hard_link_to_a_file_that_the_user_cannot_read_is_not_read(top):
    os.link(top / "secret", top / "home/link")
    with pytest.raises(PermissionError):
        pidfile.read_pidfile(f"{top}/home/link")


@pytest.mark.parametrize("target, owner", [("home/file", USER), ("secret", "root")])
def test_links_of_root_and_of_the_files_owner_are_followed(top, target, owner):
    path = str(link(top, target, owner))
    assert pidfile.read_pidfile(path).pid == int(SHELL.read(path)) == DEAD_PID


def remove_by_script(path):
    SHELL.script(_untrusted.REMOVE_FILE, path)


@pytest.mark.parametrize("remove", [pidfile.remove_if_stale, remove_by_script])
@pytest.mark.parametrize("directory, is_removed", [("open", False), ("home", True)])
def test_stale_pid_file_behind_a_link_is_removed_only_from_the_users_directory(top, remove, directory, is_removed):
    remove(f"{link(top, directory)}/file")
    assert (top / directory / "file").exists() != is_removed


def test_drill_gives_the_user_no_copy_of_a_file_in_a_closed_directory(top):
    (top / "closed/below").mkdir()
    (top / "closed/below").chmod(0o755)
    (top / "closed/file").rename(top / "closed/below/file")
    link(top, "closed/below/file")
    paths = ClonePaths(str(top), ["/home"])
    paths.resolve = lambda path: os.path.realpath(f"{top}{path}")
    paths.is_in_clone = lambda path: "/.config-" in path
    copy = paths.redirect_config("/home/link")
    assert run(["/bin/cat", copy], timeout_s=60).ok
    assert not run_as(pwd.getpwnam(USER), ["/bin/cat", copy], timeout_s=60).ok


def test_link_on_a_share_is_not_taken_for_the_records_of_nfs_clients(top):
    command = ["/bin/sh", "-c", nfs_share.RESTORE_CLIENTS_SCRIPT, "sh", str(link(top, "closed")), f"{top}/open", "/x"]
    (top / "open/file").unlink()
    run(command, timeout_s=60)
    assert os.listdir(top / "open") == []


def test_group_is_not_taken_for_the_owner_if_ls_joins_two_columns(top):
    """illumos prints no space between the mark of an ACL and a count of 100 links or more (ls.c, pentry)."""
    ls = top / "ls"
    ls.write_text('#!/bin/sh\n/bin/ls "$@" | sed -E "s/^(d[^ ]+) +[0-9]+/\\1+100/"\n')
    ls.chmod(0o755)
    uid = pwd.getpwnam(USER).pw_uid
    os.chown(top / "open", 0, uid)
    (top / "home/link").symlink_to(top / "open")
    os.lchown(top / "home/link", uid, -1)
    SHELL.script(_untrusted.REMOVE_FILE.replace("/bin/ls", str(ls)), f"{top}/home/link/file")
    assert (top / "open/file").exists()
