"""Checks that a standby has the users and groups that a resource runs as, with the IDs that the owner has.

Files belong to a number, not to a name. Under another ID, a server cannot open the data that has moved with its group.
"""

import contextlib
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from sundog.core.group.readiness import hint_key
from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.system import _accounts, host_speed
from sundog.system.run import CommandFailed, Run

GETENT = "/usr/bin/getent"
QUERY_TIMEOUT_S = 10.0
_NOT_FOUND = 2  # the exit status of getent(8)


class HostAccount(NamedTuple):
    """A user or a group of the host."""

    name: str
    is_group: bool = False

    @property
    def identity_key(self) -> str:
        return hint_key(f"{'gid' if self.is_group else 'uid'} {self.name}")


class StorageProblem(CodedProblem):
    """A problem that is ignored for a resource that cannot have files which move between hosts."""


def list_named_accounts(users: Iterable[str], groups: Iterable[str]) -> list[HostAccount]:
    """Return the accounts of a service manager's settings. Root and a number mean the same on every host."""
    accounts = [*map(HostAccount, users), *(HostAccount(name, is_group=True) for name in groups)]
    return [account for account in dict.fromkeys(accounts) if account.name != "root" and not account.name.isdigit()]


def record_ids(run: Run, accounts: Iterable[HostAccount]) -> dict[str, str]:
    """Return the owner's IDs as resource identities. An account that cannot be looked up is left out."""
    identities = {}
    for account in accounts:
        with contextlib.suppress(SundogError):
            if (number := _read_id(run, account)) is not None:
                identities[account.identity_key] = number
    return identities


def check_accounts(
    run: Run, accounts: Iterable[HostAccount], known: Mapping[str, str], owns_data: bool = False
) -> list[Problem]:
    """Return a problem for each account that is missing, or has another ID than in `known`. Raises SundogError.

    With `owns_data`, the accounts are known to own the resource's files. Otherwise another ID may be harmless, so it
    counts only if the group may have storage, and leaves this host as the last resort of a failover.
    """
    problems: list[Problem] = []
    for account in accounts:
        number = _read_id(run, account)
        owners = known.get(account.identity_key)
        if number is None:
            problems.append(
                rate(CodedProblem("user-missing", *_describe_missing(account, owners)), NextStart.FAILS_HERE)
            )
            continue
        if not account.is_group:
            _accounts.prepare_record(account.name)
        if owners not in (None, number):
            what, remedy = _describe_other_id(account, number, str(owners))
            problem_class = CodedProblem if owns_data else StorageProblem
            problems.append(problem_class("installation-differs", what, remedy, is_doubtful=not owns_data))
    return problems


def _read_id(run: Run, account: HostAccount) -> str | None:
    """Return None if the host has no such account. Raises SundogError if the name service does not answer."""
    if not account.is_group:
        try:
            return str(_accounts.find_user(account.name).pw_uid)
        except KeyError:
            return None
    result = run([GETENT, "group", account.name], timeout_s=host_speed.scale(QUERY_TIMEOUT_S))
    if result.rc == _NOT_FOUND:
        return None
    fields = result.out.split(":")
    if not result.ok or len(fields) < 3:
        raise CommandFailed(result)
    return fields[2]


def _describe_missing(account: HostAccount, owners: str | None) -> Problem:
    name = account.name
    if account.is_group:
        remedy = f"groupadd -g {owners} {name}" if owners else f"groupadd {name}"
        return Problem(msg("there is no user group {name} on this host", name=name), remedy)
    remedy = f"useradd -u {owners} {name}" if owners else f"useradd {name}"
    return Problem(msg("there is no user {user} on this host", user=name), remedy)


def _describe_other_id(account: HostAccount, number: str, owners: str) -> Problem:
    if account.is_group:
        what = msg(
            "user group {name} has ID {gid} on this host, but {owner_gid} on the owner",
            name=account.name,
            gid=number,
            owner_gid=owners,
        )
        return Problem(what, f"groupmod -g {owners} {account.name}")
    what = msg(
        "user {user} has ID {uid} on this host, but {owner_uid} where the group last ran",
        user=account.name,
        uid=number,
        owner_uid=owners,
    )
    return Problem(what, f"usermod -u {owners} {account.name}")
