"""Who is at the other end of a local socket, and users' authorisations: getpeerucred(3C), auths(1), usermod(8)."""

import functools
import re
import socket
import struct
import sys
from typing import Any, Mapping, Optional, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import CommandFailed, Run

AUTHS = "/usr/bin/auths"
USERMOD = "/usr/sbin/usermod"
ROLEMOD = "/usr/sbin/rolemod"
USER_ATTR = "/etc/user_attr"
WITHIN_S = 15.0


def is_user_name(text: str) -> bool:
    return re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}", text) is not None


def peer_uid(connection: Any) -> Optional[int]:
    """The effective uid of who has connected; None if it is not known, or the peer is in another zone."""
    if sys.platform.startswith("sunos"):
        return ucred_uid(_libc(), connection.fileno())
    return int(struct.unpack("iII", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1])


@functools.lru_cache(maxsize=None)
def _libc() -> Any:
    import ctypes

    return ctypes.CDLL("libc.so.1")


def ucred_uid(libc: Any, descriptor: int) -> Optional[int]:
    import ctypes

    credentials = ctypes.c_void_p()
    if libc.getpeerucred(descriptor, ctypes.byref(credentials)) != 0:
        return None
    uid = libc.ucred_geteuid(credentials)
    zone = libc.ucred_getzoneid(credentials)
    libc.ucred_free(credentials)
    # Root of a zone that has the socket mounted is not root here.
    return uid & 0xFFFFFFFF if uid != -1 and zone == libc.getzoneid() else None


def authorisations(run: Run, user: str) -> list[str]:
    """All that the user holds, also by profiles and name services. Raises SundogError."""
    # Solaris 11 takes these words for subcommands, and 'auths list' would tell root's own.
    if not is_user_name(user) or user in ("list", "info", "check", "add", "modify", "remove", "help"):
        return []
    done = run([AUTHS, user], timeout_s=WITHIN_S)
    if done.ok:
        return done.out.replace(",", " ").split()
    if re.search("No authorizations|No such user", done.out + done.err):
        return []
    raise CommandFailed(done)


def all_attributes(path: str = USER_ATTR) -> dict[str, dict[str, str]]:
    """User -> the attributes on that user's line of user_attr(5). Raises SundogError."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            lines = file.read().replace("\\\n", "").splitlines()
    except OSError as error:
        raise SundogError(f"{path}: {error.strerror}") from None
    found: dict[str, dict[str, str]] = {}
    for fields in (line.split(":", 4) for line in lines):
        if len(fields) == 5:
            pairs = (pair.partition("=") for pair in fields[4].split(";"))
            found.setdefault(fields[0], {key.strip(): value for key, _, value in pairs})
    return found


def own_attributes(user: str, path: str = USER_ATTR) -> dict[str, str]:
    """The user's line of user_attr(5). Raises SundogError."""
    return all_attributes(path).get(user, {})


def items(attributes: Mapping[str, str], key: str) -> list[str]:
    """The entries of an attribute that is a list."""
    return [one.strip() for one in attributes.get(key, "").split(",") if one.strip()]


def assign(run: Run, user: str, names: Sequence[str], remove: bool, path: str = USER_ATTR) -> bool:
    """Add authorisations to the user's own, or remove them. Returns whether that changed any. Raises SundogError."""
    attributes = own_attributes(user, path)
    had = attributes.get("auths", "").replace(",", " ").split()
    wanted = [one for one in had if one not in names] if remove else list(dict.fromkeys([*had, *names]))
    if wanted != had:
        _modify(run, user, attributes, "-A", wanted)
    return wanted != had


def add_profiles(run: Run, user: str, names: Sequence[str], path: str = USER_ATTR) -> bool:
    """Add rights profiles to the user's own. Returns whether one was new. Raises SundogError."""
    attributes = own_attributes(user, path)
    had = items(attributes, "profiles")
    new = [one for one in names if one not in had]
    if new:
        _modify(run, user, attributes, "-P", had + new)
    return bool(new)


def _modify(run: Run, user: str, attributes: Mapping[str, str], option: str, names: Sequence[str]) -> None:
    # The whole list is given: illumos does not know '-A +NAME'.
    done = run(
        [ROLEMOD if attributes.get("type") == "role" else USERMOD, option, ",".join(names), user], timeout_s=WITHIN_S
    )
    if not done.ok:
        raise CommandFailed(done, "a user of a name service gets authorisations there")
