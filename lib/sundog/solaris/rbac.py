"""Identifies the peer of a local socket, and manages users' authorisations: getpeerucred(3C), auths(1), usermod(8)."""

import functools
import re
import socket
import struct
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.system.run import CommandFailed, Run

AUTHS = "/usr/bin/auths"
USERMOD = "/usr/sbin/usermod"
ROLEMOD = "/usr/sbin/rolemod"
USER_ATTR = "/etc/user_attr"
COMMAND_TIMEOUT_S = 15.0


def is_user_name(text: str) -> bool:
    return re.fullmatch(r"[A-Za-z0-9_][A-Za-z0-9_.@-]{0,63}", text) is not None


def peer_uid(connection: Any) -> int | None:
    """Return the effective uid of the peer, or None if it is unknown or the peer is in another zone."""
    if sys.platform.startswith("sunos"):
        return ucred_uid(_libc(), connection.fileno())
    return int(struct.unpack("iII", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1])


@functools.cache
def _libc() -> Any:
    import ctypes

    return ctypes.CDLL("libc.so.1")


def ucred_uid(libc: Any, descriptor: int) -> int | None:
    """Like `peer_uid`, with getpeerucred(3C) from `libc`."""
    import ctypes

    credentials = ctypes.c_void_p()
    if libc.getpeerucred(descriptor, ctypes.byref(credentials)) != 0:
        return None
    uid = libc.ucred_geteuid(credentials)
    zone = libc.ucred_getzoneid(credentials)
    libc.ucred_free(credentials)
    # The root user of a zone that has the socket mounted is not root in this zone.
    return uid & 0xFFFFFFFF if uid != -1 and zone == libc.getzoneid() else None


def list_authorisations(run: Run, user: str) -> list[str]:
    """Return all authorisations of a user, including those from profiles and name services. Raises SundogError."""
    # Solaris 11 treats these names as subcommands, and 'auths list' would print the authorisations of root.
    if not is_user_name(user) or user in ("list", "info", "check", "add", "modify", "remove", "help"):
        return []
    result = run([AUTHS, user], timeout_s=COMMAND_TIMEOUT_S)
    if result.ok:
        return result.out.replace(",", " ").split()
    if re.search("No authorizations|No such user", result.out + result.err):
        return []
    raise CommandFailed(result)


def read_all_attributes(path: str = USER_ATTR) -> dict[str, dict[str, str]]:
    """Map each user to the attributes on that user's line of user_attr(5). Raises SundogError."""
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            lines = file.read().replace("\\\n", "").splitlines()
    except OSError as error:
        raise SundogError(msg("{path}: {error}", path=path, error=strerror(error))) from None
    attributes: dict[str, dict[str, str]] = {}
    for fields in (line.split(":", 4) for line in lines):
        if len(fields) == 5:
            pairs = (pair.partition("=") for pair in fields[4].split(";"))
            attributes.setdefault(fields[0], {key.strip(): value for key, _, value in pairs})
    return attributes


def read_user_attributes(user: str, path: str = USER_ATTR) -> dict[str, str]:
    """Return the attributes on the user's line of user_attr(5). Raises SundogError."""
    return read_all_attributes(path).get(user, {})


def split_attribute(attributes: Mapping[str, str], key: str) -> list[str]:
    """Return the entries of an attribute that holds a comma-separated list."""
    return [name.strip() for name in attributes.get(key, "").split(",") if name.strip()]


def assign_authorisations(run: Run, user: str, names: Sequence[str], remove: bool, path: str = USER_ATTR) -> bool:
    """Add authorisations to a user, or remove them. Return whether anything changed. Raises SundogError."""
    attributes = read_user_attributes(user, path)
    current = attributes.get("auths", "").replace(",", " ").split()
    wanted = [name for name in current if name not in names] if remove else list(dict.fromkeys([*current, *names]))
    if wanted != current:
        _modify_user(run, user, attributes, "-A", wanted)
    return wanted != current


def add_profiles(run: Run, user: str, names: Sequence[str], path: str = USER_ATTR) -> bool:
    """Add rights profiles to a user. Return whether any was new. Raises SundogError."""
    attributes = read_user_attributes(user, path)
    current = split_attribute(attributes, "profiles")
    new = [name for name in names if name not in current]
    if new:
        _modify_user(run, user, attributes, "-P", current + new)
    return bool(new)


def _modify_user(run: Run, user: str, attributes: Mapping[str, str], option: str, names: Sequence[str]) -> None:
    # Pass the whole list, because illumos does not support '-A +NAME'.
    result = run(
        [ROLEMOD if attributes.get("type") == "role" else USERMOD, option, ",".join(names), user],
        timeout_s=COMMAND_TIMEOUT_S,
    )
    if not result.ok:
        raise CommandFailed(result, msg("if the user comes from a name service, assign the authorisations there"))
