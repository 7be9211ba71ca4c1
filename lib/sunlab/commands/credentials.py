"""What pam_unix_cred(7) gives a user, for pam_setcred of the stand-in libpam.so.1.

Prints the soft and the hard limit on descriptors (0: as it is) and whether the user has net_privaddr (0 or 1). With
status 1 it prints the module's error message instead.
"""

from __future__ import annotations

import grp
import pwd

from sunlab.rbac import projects, records
from sunlab.rbac.database import load
from sunlab.rbac.rights import Database, profiles_of


def main(argv: list[str]) -> int:
    user = argv[0]
    database = load()
    try:
        group = grp.getgrgid(pwd.getpwnam(user).pw_gid).gr_name
    except KeyError:
        group = ""
    project = projects.default_of(user, group, database.users.get(user, {}).get("project", ""))
    if project is None:
        print("No default project!", end="")
        return 1
    if "project.pool" in project.attributes:
        print("Could not bind to resource pool", end="")
        return 1
    print(*projects.descriptor_limits(project), int(has_privilege(default_privileges(database, user), "net_privaddr")))
    return 0


def default_privileges(database: Database, user: str) -> list[str]:
    """The first defaultpriv of the user or of a profile, else that of policy.conf (_enum_attrs)."""
    holders = [database.users.get(user, {}), *(database.profiles.get(name, {}) for name in profiles_of(database, user))]
    found = next((one["defaultpriv"] for one in holders if "defaultpriv" in one), database.policy.get("PRIV_DEFAULT"))
    return records.listed(found or "basic")


def has_privilege(names: list[str], privilege: str) -> bool:
    """priv_str_to_set(3C): from left to right; !NAME or -NAME takes one away."""
    last = next((name for name in reversed(names) if name.lstrip("!-") in (privilege, "all")), "!")
    return not last.startswith(("!", "-"))
