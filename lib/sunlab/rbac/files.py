"""Locations of the RBAC databases and their fragments. Every boot of a host or zone imports this module."""

import os

SECURITY = "etc/security"
#: The file of each database. Its fragments are in the directory of the same name with the suffix .d.
FILES = {
    "auth": f"{SECURITY}/auth_attr",
    "prof": f"{SECURITY}/prof_attr",
    "exec": f"{SECURITY}/exec_attr",
    "user": "etc/user_attr",
}


def read_lines(path: str) -> list[str]:
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.readlines()
    except (FileNotFoundError, IsADirectoryError):
        return []


def list_fragments(root: str, kind: str) -> list[str]:
    """Return the paths of a database's fragments, sorted by name."""
    directory = f"{root}{FILES[kind]}.d"
    try:
        return [f"{directory}/{name}" for name in sorted(os.listdir(directory)) if not name.startswith(".")]
    except FileNotFoundError:
        return []
