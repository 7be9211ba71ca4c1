"""Backs up and restores the users' Sundog rights on this host: /etc/user_attr, or on Linux the Unix groups."""

import re

from sundog import platforms
from sundog.backup.contents import UserRights
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris import rbac
from sundog.system.run import Run

PROFILES = ("Sundog Observation", "Sundog Operation", "Sundog Configuration")
_AUTHORISATION = re.compile(r"solaris\.(?:sundog\.[a-z*]+|smf\.manage\.sundog(?:/[\w*-]+)?|sundog\.zone/[\w.-]+)")


def is_valid(rights: UserRights) -> bool:
    """Return whether the entry has only rights that `sundog allow` grants. A restore grants no others."""
    return (
        rbac.is_user_name(rights.user)
        and set(rights.profiles) <= set(PROFILES)
        and all(map(_AUTHORISATION.fullmatch, rights.authorisations))
    )


def read_rights() -> tuple[UserRights, ...]:
    """Return the Sundog rights of all users of this host. Raises SundogError."""
    users = []
    for user, (authorisations, profiles) in platforms.current().accounts.list_granted().items():
        rights = UserRights(
            user,
            tuple(filter(_AUTHORISATION.fullmatch, authorisations)),
            tuple(profile for profile in profiles if profile in PROFILES),
        )
        if (rights.authorisations or rights.profiles) and is_valid(rights):
            users.append(rights)
    return tuple(users)


def has_account(user: str) -> bool:
    return platforms.current().accounts.has_account(user)


def describe_missing(rights: UserRights) -> str:
    command = platforms.current().accounts.grant_by_hand(rights.user, rights.authorisations, rights.profiles)
    return msg(
        "user {user} does not exist on this host, and gets no rights; create the account, then run: {command}",
        user=rights.user,
        command=command,
    )


def grant(run: Run, users: tuple[UserRights, ...]) -> tuple[bool, list[str]]:
    """Grant the rights of the users who have an account. Return whether anything changed, and the error messages."""
    accounts = platforms.current().accounts
    changed = False
    failures = []
    for rights in users:
        if not has_account(rights.user):
            continue
        try:
            changed |= accounts.assign_authorisations(run, rights.user, rights.authorisations, False)
            changed |= accounts.add_profiles(run, rights.user, rights.profiles)
        except SundogError as error:
            failures.append(msg("the rights of {user} were not restored: {error}", user=rights.user, error=error))
    return changed, failures
