"""Names the user who runs a command, for the journal. The name is informational and grants no rights."""

import os
import pwd


def asker() -> str:
    """Return the login name and, if it differs, the effective user: "ann as root" or "root"."""
    effective_user = _name(os.geteuid())
    login = os.environ.get("SUDO_USER") or _login() or effective_user
    return effective_user if login == effective_user else f"{login} as {effective_user}"


def _login() -> str:
    """Return the user who is logged in on the terminal, or "" without a terminal."""
    try:
        return os.getlogin()
    except OSError:
        return ""


def _name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
