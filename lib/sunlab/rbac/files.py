"""Where the databases of rights and their fragments are. Each boot of a host or zone imports this."""

import os

SECURITY = "etc/security"
#: Each database's file; its fragments are in the folder of that name with .d.
FILES = {
    "auth": f"{SECURITY}/auth_attr",
    "prof": f"{SECURITY}/prof_attr",
    "exec": f"{SECURITY}/exec_attr",
    "user": "etc/user_attr",
}


def lines_of(path: str) -> list[str]:
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.readlines()
    except (FileNotFoundError, IsADirectoryError):
        return []


def fragments(root: str, kind: str) -> list[str]:
    """The paths of a database's fragments, in the order of their names."""
    folder = f"{root}{FILES[kind]}.d"
    try:
        return [f"{folder}/{name}" for name in sorted(os.listdir(folder)) if not name.startswith(".")]
    except FileNotFoundError:
        return []
