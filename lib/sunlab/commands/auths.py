"""auths(1): prints the authorisations of users."""

import os
import sys

from sunlab.rbac.database import has_account, load, lookup_user_name
from sunlab.rbac.rights import list_auths

ALL = ("*", "solaris.*")


def main(argv: list[str]) -> int:
    database = load()
    status = 0
    for user in argv or [lookup_user_name(os.getuid())]:
        if not has_account(user):
            sys.stderr.write(f"auths: {user} : No such user\n")
            status = 1
            continue
        authorisations = list_auths(database, user)
        if not authorisations:
            sys.stderr.write(f"auths: {user} : No authorizations\n")
            status = 1
            continue
        text = "solaris.*" if set(authorisations) & set(ALL) else ",".join(authorisations)
        sys.stdout.write((f"{user} : " if len(argv) > 1 else "") + text + "\n")
    return status
