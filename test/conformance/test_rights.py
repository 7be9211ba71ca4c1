"""RBAC: its databases, authorisations for services, and pfexec (rbac(7), smf_security(7), pfexec(1))."""

import itertools
import os
import shlex
from collections.abc import Iterator

import pytest

from conformance.rows import both, illumos, row, solaris
from conformance.target import PREFIX, QUIET, CommandOutput, Make, Target, daemon, fmri, group

NUMBERS = itertools.count()


@pytest.fixture
def user(host: Target) -> Iterator[str]:
    """An account without rights."""
    name = f"conf{os.getpid() % 10000}{chr(97 + next(NUMBERS) % 26)}"
    host.do(f"useradd -d / {name}")
    yield name
    for file in ("passwd", "shadow", "user_attr"):
        remove_entry(host, file, name)


def remove_entry(host: Target, file: str, name: str) -> None:
    """Remove the lines for `name` from a database below /etc."""
    host.do(f"cd /etc && {{ grep -v '^{name}:' {file} >{file}.conf; cat {file}.conf >{file}; rm {file}.conf; }}")


def merge_fragments(host: Target) -> None:
    host.do("svcadm disable -st svc:/system/rbac:default && svcadm enable -s svc:/system/rbac:default")


def as_user(user: str, command: str) -> str:
    quoted = command.replace("'", "'\\''")
    return f"su {user} -c '{quoted}'"


def grant_authorisations(host: Target, user: str, *authorisations: str) -> None:
    """Grant authorisations to a user. They are listed in auth_attr meanwhile, because usermod accepts no others."""
    file = "/etc/security/auth_attr"
    host.do(f"cp {file} {file}.conf")
    try:
        host.do(f"cat >> {file}", "".join(f"{name}:::Conformance::\n" for name in authorisations))
        host.do(f"usermod -A {','.join(authorisations)} {user}")
    finally:
        host.do(f"cat {file}.conf > {file}; rm {file}.conf")


@both
@row("RIGHTS-DENIED-01", "svcadm.c, emsg_permission_denied")
@pytest.mark.parametrize("command", ["enable", "disable -t", "restart", "refresh", "mark maintenance"])
def test_a_user_without_rights_may_do_nothing_to_services(host: Target, service: Make, user: str, command: str) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    result = host.run(as_user(user, f"svcadm {command} {fmri(name)}"))
    assert (result.status, result.err) == (1, f"svcadm: {fmri(name)}: Permission denied.\n")


@both
@row("RIGHTS-LOOK-01", "smf_security(7)")
def test_any_user_may_read_service_state(host: Target, service: Make, user: str) -> None:
    name = service(QUIET)
    host.reaches(name, "online")
    assert host.do(as_user(user, f"svcs -Ho state {fmri(name)}")).strip() == "online"
    assert host.do(as_user(user, f"svcprop -p restarter/state {fmri(name)}")) == "online\n"


@both
@row("RIGHTS-ACTION-01", "smf_security(7), action_authorization")
def test_action_authorization_allows_restart_and_refresh(host: Target, service: Make, user: str) -> None:
    name = service(QUIET + group("general", "framework", action_authorization="solaris.smf.manage.conf"))
    grant_authorisations(host, user, "solaris.smf.manage.conf")
    host.reaches(name, "online")
    for command in ("restart", "refresh"):
        host.do(as_user(user, f"svcadm {command} {fmri(name)}"))
    assert host.run(as_user(user, f"svcadm disable {fmri(name)}")).status == 1


@illumos
@row("RIGHTS-ACTION-02", "svcadm.c, set_enabled_props; rc_node.c, tx_only_enabled")
def test_temporary_enable_also_requires_the_right_to_write_the_comment(host: Target, service: Make, user: str) -> None:
    name = service(QUIET + group("general", "framework", action_authorization="solaris.smf.manage.conf"))
    grant_authorisations(host, user, "solaris.smf.manage.conf")
    host.reaches(name, "online")
    host.do(f"svccfg -s {fmri(name)} addpg general_ovr framework P")
    assert "Permission denied." in host.fails(as_user(user, f"svcadm disable -t {fmri(name)}"))
    host.do(f"svccfg -s {fmri(name)} setprop general_ovr/modify_authorization = astring: solaris.smf.manage.conf")
    host.do(as_user(user, f"svcadm disable -t {fmri(name)}"))
    host.reaches(name, "disabled")
    host.do(f"svcadm disable {fmri(name)}")
    host.do(as_user(user, f"svcadm enable -t {fmri(name)}"))
    host.reaches(name, "online")
    assert "Permission denied." in host.fails(as_user(user, f"svcadm enable {fmri(name)}"))


@solaris
@row("RIGHTS-ACTION-03", "Solaris 11.4 smf_security(7), action_authorization")
def test_action_authorization_allows_temporary_enable_on_solaris(host: Target, service: Make, user: str) -> None:
    name = service(QUIET + group("general", "framework", action_authorization="solaris.smf.manage.conf"))
    grant_authorisations(host, user, "solaris.smf.manage.conf")
    host.reaches(name, "online")
    for command in ("disable -t", "enable -t"):
        host.do(as_user(user, f"svcadm {command} {fmri(name)}"))


@both
@row("RIGHTS-MANAGE-01", "smf_security(7), solaris.smf.manage")
def test_solaris_smf_manage_is_for_actions_on_all_services(host: Target, service: Make, user: str) -> None:
    name = service(QUIET)
    grant_authorisations(host, user, "solaris.smf.manage")
    host.reaches(name, "online")
    host.do(as_user(user, f"svcadm restart {fmri(name)}"))
    assert host.run(as_user(user, f"svccfg -s {fmri(name)} addpg config application")).status == 1


@both
@row("RIGHTS-MODIFY-01", "smf_security(7), solaris.smf.modify")
def test_solaris_smf_modify_allows_every_change(host: Target, service: Make, user: str) -> None:
    name = service(QUIET)
    grant_authorisations(host, user, "solaris.smf.modify")
    host.do(as_user(user, f"svccfg -s {fmri(name)} addpg config application"))
    host.do(as_user(user, f"svcadm disable {fmri(name)}"))
    host.reaches(name, "disabled")


@row("RIGHTS-MODIFY-02", "smf_security(7), solaris.smf.modify.application")
def test_authorisation_for_a_property_group_type_covers_only_that_type(host: Target, service: Make, user: str) -> None:
    name = service(QUIET)
    grant_authorisations(host, user, "solaris.smf.modify.application")
    host.do(as_user(user, f"svccfg -s {fmri(name)} addpg config application"))
    assert "Permission denied." in host.fails(as_user(user, f"svccfg -s {fmri(name)} addpg other framework"))


@both
@row("RIGHTS-VALUE-01", "smf_security(7), value_authorization")
def test_value_authorization_allows_changing_values_but_not_deleting_properties(
    host: Target, service: Make, user: str
) -> None:
    name = service(QUIET + group("config", word="old", value_authorization="solaris.smf.value.conf"))
    grant_authorisations(host, user, "solaris.smf.value.conf")
    host.do(as_user(user, f"svccfg -s {PREFIX}{name} setprop config/word = new"))
    assert host.do(f"svcprop -c -p config/word {fmri(name)}") == "new\n"
    host.fails(as_user(user, f"svccfg -s {PREFIX}{name} delprop config/word"))


@row("RIGHTS-VALUE-02", "svcadm.c, restarter_setup")
def test_persistent_disable_also_requires_the_action_authorization(host: Target, service: Make, user: str) -> None:
    name = service(
        QUIET
        + group(
            "general",
            "framework",
            value_authorization="solaris.smf.value.conf",
            action_authorization="solaris.smf.manage.conf",
        )
    )
    host.do(f"svcadm enable {fmri(name)}")  # creates general/comment, which the right to set values cannot
    grant_authorisations(host, user, "solaris.smf.value.conf")
    assert "Permission denied." in host.fails(as_user(user, f"svcadm disable {fmri(name)}"))
    grant_authorisations(host, user, "solaris.smf.value.conf", "solaris.smf.manage.conf")
    host.do(as_user(user, f"svcadm disable {fmri(name)}"))


@row("RIGHTS-MODIFY-03", "configd, rc_tx_commit")
def test_modify_framework_does_not_allow_setting_action_authorization(host: Target, service: Make, user: str) -> None:
    name = service(QUIET)
    grant_authorisations(host, user, "solaris.smf.modify.framework")
    command = f"svccfg -s {fmri(name)} setprop general/action_authorization = astring: solaris.smf.manage.conf"
    assert "Permission denied." in host.fails(as_user(user, command))


@row("RIGHTS-READ-01", "smf_security(7), read_authorization")
def test_protected_values_are_not_shown(host: Target, service: Make, user: str) -> None:
    name = service(QUIET + group("secret", word="hidden", read_authorization="solaris.smf.read.conf"))
    assert "hidden" not in host.run(as_user(user, f"svcprop -p secret/word {fmri(name)}")).out
    grant_authorisations(host, user, "solaris.smf.read.conf")
    assert host.do(as_user(user, f"svcprop -p secret/word {fmri(name)}")) == "hidden\n"


@both
@row("RIGHTS-PROFILE-01", "prof_attr(5), Service Operator")
def test_the_profile_service_operator_may_restart(host: Target, service: Make, user: str) -> None:
    name = service(daemon())
    host.reaches(name, "online")
    host.do(f"usermod -P 'Service Operator' {user}")
    assert "Service Operator" in host.do(f"profiles {user}")
    assert "solaris.smf.manage" in host.do(f"auths {user}")
    host.do(as_user(user, f"svcadm restart {fmri(name)}"))


@row("RIGHTS-AUTHS-01", "auths(1)")
def test_auths_lists_what_was_given(host: Target, user: str) -> None:
    grant_authorisations(host, user, "solaris.smf.manage.conf")
    assert "solaris.smf.manage.conf" in host.do(f"auths {user}").replace("\n", ",").split(",")


@both
@row("RIGHTS-PFEXEC-01", "pfexec(1), exec_attr(5)")
def test_pfexec_gives_a_command_the_uid_that_the_profile_names(host: Target, user: str) -> None:
    host.do("mkdir -p /etc/security/exec_attr.d /etc/security/prof_attr.d")
    host.put("/etc/security/exec_attr.d/conf", "Conf Test:solaris:cmd:::/usr/bin/id:uid=0\n")
    host.put("/etc/security/prof_attr.d/conf", "Conf Test:::for a test:\n")
    try:
        merge_fragments(host)
        host.do(f"usermod -P 'Conf Test' {user}")
        assert "uid=0(root)" in host.do(as_user(user, "pfexec /usr/bin/id"))
        assert "uid=0(root)" not in host.do(as_user(user, "/usr/bin/id"))
    finally:
        for file in ("exec_attr", "prof_attr"):
            host.do(f"rm /etc/security/{file}.d/conf")
            remove_entry(host, f"security/{file}", "Conf Test")


@illumos
@row("RIGHTS-FRAGMENTS-01", "svc:/system/rbac")
def test_merged_entry_is_replaced_by_its_fragment_and_outlives_it(host: Target) -> None:
    host.do("mkdir -p /etc/security/auth_attr.d")
    host.put("/etc/security/auth_attr.d/conf", "solaris.conf.test:::for a test::\n")
    host.fails("grep solaris.conf.test /etc/security/auth_attr")
    host.do("svcadm restart svc:/system/rbac:default")
    host.until("grep solaris.conf.test /etc/security/auth_attr")
    try:
        host.put("/etc/security/auth_attr.d/conf", "solaris.conf.test:::changed::\n")
        merge_fragments(host)
        host.do("rm /etc/security/auth_attr.d/conf")
        merge_fragments(host)
        assert host.do("grep solaris.conf.test /etc/security/auth_attr") == "solaris.conf.test:::changed::\n"
    finally:
        remove_entry(host, "security/auth_attr", "solaris.conf.test")


@solaris
@row("RIGHTS-FRAGMENTS-02", "Solaris 11.4 rbac(7)")
def test_solaris_reads_fragments_directly(host: Target, user: str) -> None:
    host.do("mkdir -p /etc/security/prof_attr.d")
    host.put("/etc/security/prof_attr.d/conf", "Conf Direct:::for a test:auths=solaris.conf.direct\n")
    host.do(f"usermod -P 'Conf Direct' {user}")
    assert "solaris.conf.direct" in host.do(f"auths {user}")
    host.do("rm /etc/security/prof_attr.d/conf")


@illumos
@row("RIGHTS-USERMOD-01", "oamuser/user/funcs.c, change_key and check_auth; useradd(8), EXIT STATUS")
def test_usermod_and_useradd_refuse_invalid_values(host: Target, user: str) -> None:
    assert "is not a valid authorization" in host.fails(f"usermod -A solaris.conf.none {user}", 3)
    assert "is not a valid authorization" in host.fails(f"usermod -A +solaris.smf.manage {user}", 3)
    assert "is not a valid profile name" in host.fails(f"usermod -P 'Conf None' {user}", 3)
    assert "is not a valid project name" in host.fails(f"usermod -K project=conf.none {user}", 3)
    assert "Invalid key" in host.fails(f"usermod -K conf=1 {user}", 3)
    assert "is already in use" in host.fails(f"useradd -u `id -u {user}` {user}x", 4)


@illumos
@row("RIGHTS-USERADD-01", "oamuser/user/useradd.c, main; oamuser/lib/vgroup.c")
def test_useradd_takes_the_name_of_a_group_that_exists(host: Target, user: str) -> None:
    assert "group confnone does not exist" in host.fails(f"useradd -g confnone {user}x", 6)
    try:
        host.do(f"useradd -d / -g sys {user}x")
        assert host.do(f"id -gn {user}x") == "sys\n"
    finally:
        for file in ("passwd", "shadow"):
            remove_entry(host, file, f"{user}x")


#: Becomes a user as su(8) does, then runs a shell command.
LOG_IN = """
import ctypes, os, pwd, sys
pam, entry, handle = ctypes.CDLL("libpam.so.1", ctypes.RTLD_GLOBAL), pwd.getpwnam(sys.argv[1]), ctypes.c_void_p()
refuse = ctypes.CFUNCTYPE(ctypes.c_int)(lambda: 6)
conversation = (ctypes.c_void_p * 2)(ctypes.cast(refuse, ctypes.c_void_p), None)
pam.pam_start(b"conf", entry.pw_name.encode(), conversation, ctypes.byref(handle))
if pam.pam_setcred(handle, 1):
    sys.exit("refused")
os.setuid(entry.pw_uid)
os.execv("/bin/sh", ["sh", "-c", sys.argv[2]])
"""
BIND = "python3 -c \"import socket; socket.socket().bind(('127.0.0.1', 987))\""


@both
@row("RIGHTS-LOGIN-01", "unix_cred.c, pam_sm_setcred; project(5); user_attr(5), defaultpriv")
def test_a_login_gives_the_limits_of_the_project_and_the_default_privileges(host: Target, user: str) -> None:
    def logged_in(command: str) -> CommandOutput:
        return host.run(f"python3 - {user} {shlex.quote(command)}", LOG_IN)

    assert "Permission denied" in logged_in(BIND).err
    host.do(f"usermod -K defaultpriv=basic,net_privaddr {user}; cp /etc/project /etc/project.conf")
    try:
        host.do("cat >> /etc/project", f"user.{user}:4987::::process.max-file-descriptor=(basic,345,deny)\n")
        assert logged_in(f"{BIND} && ulimit -n").out == "345\n"
    finally:
        host.do("cat /etc/project.conf > /etc/project; rm /etc/project.conf")
