"""On Linux, rights are Unix groups, and the console gets a PAM service with the host's own rules."""

import grp
import pwd

import pytest

from sundog import platforms
from sundog.control.rights import Denied, Rights, check_permission, derive_rights
from sundog.daemon._clients import caller_rights
from sundog.daemon.host_rights import HostRights
from sundog.errors import ConfigProblem, SundogError
from sundog.linux import console_setup
from sundog.system.run import CommandResult

ACCOUNTS = platforms.LINUX.accounts
LONG = "accounting-database-production"
GROUPS = dict.fromkeys(("web", "db", LONG, LONG + "2", "Web.site:0"), ())


@pytest.fixture(autouse=True)
def members(monkeypatch):
    """The Unix groups of a host that has the user ann, with their members."""
    table = {}

    def entry(name):
        return grp.struct_group((name, "x", list(table).index(name), table[name]))

    def run_id(argv, timeout_s):
        gids = [999, *(group.gr_gid for group in grp.getgrall() if argv[-1] in group.gr_mem)]
        return CommandResult(tuple(argv), 0, " ".join(map(str, gids)), "", False, 0.0)

    monkeypatch.setenv(platforms.OVERRIDE_VARIABLE, "linux")
    monkeypatch.setattr(pwd, "getpwnam", {"ann": pwd.struct_passwd(("ann", "x", 700, 999, "", "/", ""))}.__getitem__)
    monkeypatch.setattr(grp, "getgrall", lambda: list(map(entry, table)))
    monkeypatch.setattr(grp, "getgrnam", lambda name: {name: entry(name) for name in table}[name])
    monkeypatch.setattr(grp, "getgrgid", lambda gid: dict(enumerate(map(entry, table)))[gid])
    monkeypatch.setattr(caller_rights, "run", run_id)
    return table


def rights_of_ann():
    _, held = caller_rights.look_up_account("ann")
    return derive_rights(ACCOUNTS.add_full_names(held, GROUPS), GROUPS)


@pytest.mark.parametrize(
    "unix_group, rights",
    [
        ("sundog-read", Rights(True)),
        ("sundog-manage", Rights(True, True)),
        ("sundog-configure", Rights(True, True, True)),
        ("sundog-manage-web", Rights(groups=frozenset({"web"}))),
        *((name, Rights()) for name in ("sundog", "sundog-manage-", "sundog-manage-*", "sundog-root", "web", "wheel")),
    ],
)
def test_a_unix_group_grants_its_right_and_no_other(members, unix_group, rights):
    members[unix_group] = ["ann"]
    members["sundog-manage-db"] = ["bob"]
    assert rights_of_ann() == rights


@pytest.mark.parametrize("group", [LONG, "Web.site:0"])
def test_a_name_that_no_unix_group_can_hold_is_shortened_and_grants_only_its_own_group(members, group):
    name = ACCOUNTS.name_right(f"solaris.smf.manage.sundog/{group}")
    assert len(name) <= 32 and not set(name) & set(".:")
    members[name] = ["ann"]
    assert rights_of_ann().groups == {group}
    (backed_up,), _ = ACCOUNTS.list_granted()["ann"]
    assert ACCOUNTS.name_right(backed_up) == name
    # Under its short name, it would count as the right to a group that has left.
    assert HostRights(ACCOUNTS, "").list_granted({("group", group)}) == {"ann": {("group", group)}}


def test_a_refusal_names_the_unix_group():
    with pytest.raises(Denied, match="requires sundog-manage-web"):
        check_permission("ann", Rights(True), "request", {"request": "offline", "group": "web", "node": ""})


def test_a_wildcard_from_a_solaris_backup_is_refused_and_runs_no_command():
    with pytest.raises(SundogError, match=r"solaris\.sundog\.\*"):
        ACCOUNTS.assign_authorisations(None, "ann", ["solaris.sundog.*"], False)


def test_a_group_from_a_name_service_is_reported(members):
    members["sundog-read"] = []

    def refuse(argv, timeout_s):
        return CommandResult(
            tuple(argv), 3, "", "gpasswd: group 'sundog-read' does not exist in /etc/group", False, 0.0
        )

    with pytest.raises(SundogError, match="name service"):
        ACCOUNTS.assign_authorisations(refuse, "ann", ["solaris.sundog.read"], False)


@pytest.mark.parametrize(
    "files, auth, account",
    [
        (("password-auth", "system-auth", "other"), "password-auth", "password-auth"),
        (("common-auth", "common-account", "other"), "common-auth", "common-account"),
    ],
    ids=["red-hat", "debian"],
)
def test_the_pam_service_includes_the_rules_of_the_host_and_keeps_an_edit(tmp_path, files, auth, account):
    for name in files:
        (tmp_path / name).touch()
    console_setup.write_pam_service([str(tmp_path)])
    service = tmp_path / "sundog"
    rules = [line.split() for line in service.read_text().splitlines() if not line.startswith("#")]
    assert rules == [["auth", "include", auth], ["account", "include", account]]
    service.write_text("edited")
    console_setup.write_pam_service([str(tmp_path)])
    assert service.read_text() == "edited"


def test_unknown_pam_rules_are_not_guessed(tmp_path):
    with pytest.raises(ConfigProblem):
        console_setup.write_pam_service([str(tmp_path)])
    assert not list(tmp_path.iterdir())
