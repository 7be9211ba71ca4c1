"""The lab's RBAC databases: authorisation matching, profiles, fragments, and SMF's rules that use them."""

from pathlib import Path

import pytest

from sunlab.rbac import accounts, merge, records
from sunlab.rbac.database import load
from sunlab.rbac.rights import Database, find_execution, list_auths, list_profiles, matches_auth
from sunlab.smf.configd.authorisation import Caller
from sunlab.smf.configd.properties import Group, Prop
from sunlab.smf.configd.repository import Instance, Repository

BASE = Database(
    users=records.parse_entries(["ann::::profiles=Operator;auths=solaris.x\n", "bob::::profiles=Stop,Operator\n"]),
    profiles=records.parse_entries(
        [
            "Operator:::d:auths=solaris.smf.manage.web;profiles=Deep\n",
            "Deep:::d:auths=solaris.deep\n",
            "Basic:::d:profiles=All\n",
            "All:::d:\n",
            "Stop:::d:\n",
        ]
    ),
    executions=records.parse_executions(["All:suser:cmd:::*:\n", "Operator:solaris:cmd:::/sbin/zfs:euid=0\n"]),
    policy={"AUTHS_GRANTED": "solaris.all", "PROFS_GRANTED": "Basic"},
)


@pytest.mark.parametrize(
    "pattern, name, expected",
    [
        ("solaris.smf.manage", "solaris.smf.manage", True),
        ("solaris.smf.manage", "solaris.smf.manage.web", False),
        ("solaris.*", "solaris.smf.modify", True),
        ("solaris.smf.*", "solaris.smf.manage.web", True),
        ("solaris.smf.*", "solaris.zone.manage", False),
        ("solaris.*", "solaris.smf.grant", False),
        ("*", "anything", True),
        ("solaris.*.web", "solaris.smf.web", False),
    ],
)
def test_wildcard_matches_only_at_the_end_and_excludes_grant(pattern: str, name: str, expected: bool) -> None:
    assert matches_auth(pattern, name) is expected


def test_nested_profiles_are_included_and_policy_profiles_come_last() -> None:
    assert list_profiles(BASE, "ann") == ["Operator", "Deep", "Basic", "All"]
    assert list_auths(BASE, "ann") == ["solaris.x", "solaris.smf.manage.web", "solaris.deep", "solaris.all"]


def test_stop_profile_ends_the_list_and_excludes_the_policy() -> None:
    assert list_profiles(BASE, "bob") == ["Stop"]
    assert list_auths(BASE, "bob") == []


def test_first_profile_that_matches_a_command_applies() -> None:
    found = find_execution(BASE, "ann", "/usr/sbin/zfs")
    assert found is not None
    assert found.attributes == {"euid": "0"}
    other = find_execution(BASE, "ann", "/usr/bin/id")
    assert other is not None
    assert other.profile == "All"
    assert find_execution(BASE, "bob", "/usr/bin/id") is None


def test_fragments_apply_directly_or_after_a_merge(tmp_path: Path) -> None:
    root = f"{tmp_path}/"
    (tmp_path / "etc/security/prof_attr.d").mkdir(parents=True)
    (tmp_path / "etc/security/prof_attr").write_text("Own:::d:\n")
    (tmp_path / "etc/security/prof_attr.d/web").write_text("# a comment\nWeb:::d:auths=a.b\n")
    assert set(load(root, direct=True).profiles) == {"Own", "Web"}
    assert set(load(root, direct=False).profiles) == {"Own"}
    merge.main(root)
    assert set(load(root, direct=False).profiles) == {"Own", "Web"}
    (tmp_path / "etc/security/prof_attr.d/web").unlink()
    merge.main(root)
    assert (tmp_path / "etc/security/prof_attr").read_text() == "Own:::d:\nWeb:::d:auths=a.b\n"


def test_list_entries_are_replaced_added_and_removed() -> None:
    assert [accounts.edit_list("a,b", asked) for asked in ("c", "+c", "-a")] == ["c", "a,b,c", "b"]


def instance() -> Instance:
    found = Repository().add_instance("site/web", "default")
    text = lambda value: Prop("astring", (value,))  # noqa: E731
    found.groups["general"] = Group(
        "framework", {"action_authorization": text("act.web"), "value_authorization": text("set.web")}
    )
    found.groups["config"] = Group(
        "application",
        {"port": text("80"), "value_authorization": text("port.web"), "read_authorization": text("see.web")},
    )
    return found


@pytest.mark.parametrize(
    "auth, act, temporary, lasting, port, other, read",
    [
        ("solaris.smf.manage", True, True, False, False, False, False),
        ("act.web", True, True, False, False, False, False),
        ("set.web", False, False, False, False, False, False),
        ("port.web", False, False, False, True, False, True),
        ("see.web", False, False, False, False, False, True),
        ("solaris.smf.modify", True, True, True, True, True, True),
        ("solaris.smf.modify.framework", True, True, True, False, False, False),
        ("solaris.smf.modify.application", False, False, False, True, True, True),
        ("solaris.*", True, True, True, True, True, True),
        ("solaris.zone", False, False, False, False, False, False),
    ],
)
def test_operations_that_each_authorisation_allows(
    auth: str, act: bool, temporary: bool, lasting: bool, port: bool, other: bool, read: bool
) -> None:
    web = instance()
    caller = Caller(5, lambda uid: [auth])
    assert caller.may_act(web) is act
    assert caller.may_enable(web, temporary=True) is temporary
    assert caller.may_enable(web, temporary=False) is lasting
    assert caller.may_set(web, "config", "application", "port") is port
    assert caller.may_set(web, "config", "application", "new") is other
    assert caller.may_read("config", web.groups["config"]) is read


def test_right_to_set_values_cannot_be_delegated() -> None:
    assert not Caller(5, lambda uid: ["port.web"]).may_set(instance(), "config", "application", "value_authorization")
