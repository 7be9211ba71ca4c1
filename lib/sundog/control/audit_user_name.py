"""Names the user who runs a command, for the journal. The name is informational and grants no rights."""

import os
import pwd


def current_user_label() -> str:
    """Return the login name and, if it differs, the effective user: "ann as root" or "root".

    The label is an identity that is stored and compared, so it is the same in every language.
    """
    effective_user = _user_name(os.geteuid())
    login = os.environ.get("SUDO_USER") or _login_name() or effective_user
    return effective_user if login == effective_user else f"{login} as {effective_user}"


def _login_name() -> str:
    """Return the user who is logged in on the terminal, or "" without a terminal."""
    try:
        return os.getlogin()
    except OSError:
        return ""


def _user_name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
