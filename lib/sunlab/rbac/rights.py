"""Computes a user's rights: authorisations, profiles, and the commands that pfexec(1) runs with other ids. No I/O."""

from collections.abc import Iterable
from typing import NamedTuple

from sunlab.rbac.records import Attributes, Execution, parse_list

STOP = "Stop"  # later profiles and policy.conf are ignored after this profile (prof_attr(5))


class Database(NamedTuple):
    users: dict[str, Attributes]
    profiles: dict[str, Attributes]
    executions: tuple[Execution, ...]
    policy: Attributes


def matches_auth(pattern: str, name: str) -> bool:
    """Return whether the authorisation `pattern` implies `name` (chkauthattr).

    A `*` is a wildcard only at the end, and does not imply the right to grant. A pattern without `/OBJECT` applies to
    every object.
    """
    if "/" not in pattern:
        name = name.partition("/")[0]
    if not pattern.endswith("*"):
        return pattern == name
    return name.startswith(pattern[:-1]) and name.rpartition(".")[2] != "grant"


def has_auth(patterns: Iterable[str], name: str) -> bool:
    return any(matches_auth(pattern, name) for pattern in patterns)


def list_profiles(database: Database, user: str) -> list[str]:
    """Return the user's profiles with those that they include, then those of policy.conf.

    Each appears once, in pfexec's search order.
    """
    profiles: list[str] = []

    def add(name: str) -> bool:
        """Add a profile and those that it includes. Return False once Stop has been reached."""
        if name in profiles:
            return STOP not in profiles
        profiles.append(name)
        return name != STOP and all(add(n) for n in parse_list(database.profiles.get(name, {}).get("profiles", "")))

    own = database.users.get(user, {}).get("profiles", "")
    all(add(name) for name in parse_list(own) + parse_list(database.policy.get("PROFS_GRANTED", "")))
    return profiles


def list_auths(database: Database, user: str) -> list[str]:
    """Return the authorisations of the user, of the user's profiles and of policy.conf, each once."""
    profiles = list_profiles(database, user)
    auths = parse_list(database.users.get(user, {}).get("auths", ""))
    for profile in profiles:
        auths += parse_list(database.profiles.get(profile, {}).get("auths", ""))
    if STOP not in profiles:
        auths += parse_list(database.policy.get("AUTHS_GRANTED", ""))
    return list(dict.fromkeys(auths))


def list_commands(database: Database, user: str) -> list[Execution]:
    """Return the commands of the user's profiles, in profile order."""
    return [
        execution
        for profile in list_profiles(database, user)
        for execution in database.executions
        if execution.profile == profile
    ]


def normalise_path(path: str) -> str:
    """Normalise a path. The lab has a merged /usr, so /usr/sbin/x and /sbin/x are the same file."""
    return path[4:] if path.startswith(("/usr/bin/", "/usr/sbin/", "/usr/lib/")) else path


def find_execution(database: Database, user: str, path: str) -> Execution | None:
    """Return the first entry of the user's profiles that matches the command by its path, its directory's
    `/*`, or `*`.
    """
    wanted = normalise_path(path)
    patterns = {wanted, wanted.rpartition("/")[0] + "/*", "*"}
    return next(
        (execution for execution in list_commands(database, user) if normalise_path(execution.path) in patterns), None
    )
