"""Computes a user's credentials as pam_unix_cred(7) does, for the stand-ins of pam_setcred and setproject.

The arguments are `user NAME` or `project NAME`. The command prints the project's number, the soft and hard limits on
file descriptors (0 means unchanged) and whether the user has net_privaddr (0 or 1). On failure it prints the PAM
module's error message instead and exits with status 1.
"""

from __future__ import annotations

import grp
import pwd

from sunlab.rbac import projects, records
from sunlab.rbac.database import load
from sunlab.rbac.rights import Database, list_profiles


def main(argv: list[str]) -> int:
    kind, name = argv
    if kind == "project":
        return _print_credentials(projects.load().get(name), has_low_ports=False)
    user = name
    database = load()
    try:
        group = grp.getgrgid(pwd.getpwnam(user).pw_gid).gr_name
    except KeyError:
        group = ""
    project = projects.find_default_project(user, group, database.users.get(user, {}).get("project", ""))
    return _print_credentials(project, has_privilege(default_privileges(database, user), "net_privaddr"))


def _print_credentials(project: projects.Project | None, has_low_ports: bool) -> int:
    if project is None:
        print("No default project!", end="")
        return 1
    if "project.pool" in project.attributes:
        print("Could not bind to resource pool", end="")
        return 1
    print(project.number, *projects.descriptor_limits(project), int(has_low_ports))
    return 0


def default_privileges(database: Database, user: str) -> list[str]:
    """Return the first defaultpriv of the user or of the user's profiles, or else that of policy.conf (_enum_attrs)."""
    attribute_sets = [
        database.users.get(user, {}),
        *(database.profiles.get(name, {}) for name in list_profiles(database, user)),
    ]
    privileges = next(
        (attributes["defaultpriv"] for attributes in attribute_sets if "defaultpriv" in attributes),
        database.policy.get("PRIV_DEFAULT"),
    )
    return records.parse_list(privileges or "basic")


def has_privilege(names: list[str], privilege: str) -> bool:
    """Return whether the list grants the privilege.

    As in priv_str_to_set(3C), the list is read from left to right, and !NAME or -NAME removes a privilege.
    """
    last = next((name for name in reversed(names) if name.lstrip("!-") in (privilege, "all")), "!")
    return not last.startswith(("!", "-"))
