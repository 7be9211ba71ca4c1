"""Reads a node's RBAC databases: /etc/security, /etc/user_attr and, where the platform does so, their fragments.

illumos reads only the main files, into which svc:/system/rbac merges the fragments. Solaris 11.4 also reads the
fragments.
"""

from sunlab.platform import here
from sunlab.rbac import records
from sunlab.rbac.files import FILES, SECURITY, list_fragments, read_lines
from sunlab.rbac.rights import Database


def load(root: str = "/", direct: "bool | None" = None) -> Database:
    """Load the databases in effect.

    `direct` says whether fragments are read too; the default depends on the node's platform.
    """
    if direct is None:
        direct = here().rbac_reads_fragments

    def lines(kind: str) -> list[str]:
        found = read_lines(root + FILES[kind])  # local lines come first and take precedence
        for path in list_fragments(root, kind) if direct else ():
            found += read_lines(path)
        return found

    return Database(
        records.parse_entries(lines("user")),
        records.parse_entries(lines("prof")),
        records.parse_executions(lines("exec")),
        records.parse_policy(read_lines(f"{root}{SECURITY}/policy.conf")),
    )


def lookup_user_name(uid: int) -> str:
    """Return the account name of a uid, or the uid as text if it is not in /etc/passwd."""
    for line in read_lines("/etc/passwd"):
        parts = line.split(":")
        if len(parts) > 2 and parts[2] == str(uid):
            return parts[0]
    return str(uid)


def has_account(user: str) -> bool:
    return any(line.split(":")[0] == user for line in read_lines("/etc/passwd"))
