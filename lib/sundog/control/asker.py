"""Who types a command, for the journal: the login, and as whom it acts. Told, and nothing is allowed by it."""

import os
import pwd


def asker() -> str:
    """ "ann as root", "root"."""
    acts = _name(os.geteuid())
    login = os.environ.get("SUDO_USER") or _login() or acts
    return acts if login == acts else f"{login} as {acts}"


def _login() -> str:
    """Whose terminal it is; "" without one."""
    try:
        return os.getlogin()
    except OSError:
        return ""


def _name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
