"""Switches to a user as a login does, then executes a command.

Usage: python -IS login.py USER LC_CTYPE=VALUE|- PROGRAM [ARGUMENT…]
       python -IS login.py USER:GID:GID,…:PRIVILEGES:LIMIT - PROGRAM [ARGUMENT…]

The second form takes the credentials of an SMF method's context instead of those of a login.

pam_setcred(3PAM) puts the process into the user's default project, with its resource controls, and sets the user's
default and limit privileges (pam_unix_cred(7)). su(8) does that too, but it runs the user's login shell, which may be
csh or /bin/false, removes LD_* from the environment, and writes to its logs at every health check.

The command replaces this process, and keeps its pid, session, descriptors, working directory and environment. This file
imports nothing from Sundog, because it is run by its path. Each command of a user waits for these imports, so they
leave out the slow module `typing`.
"""

from __future__ import annotations

import ctypes
import os
import pwd
import signal
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Sequence

SERVICE = b"sundog"
#: The exit status that a shell uses for a command that cannot be executed.
CANNOT_RUN = 126
_ESTABLISH_CRED = 1
_SUCCESS = 0
_CONV_ERR = 6
_ERROR_MSG = 3
_TEXT_INFO = 4
_PRIV_SET = 2


class _Message(ctypes.Structure):
    _fields_ = [("style", ctypes.c_int), ("text", ctypes.c_char_p)]


_Converse = ctypes.CFUNCTYPE(
    ctypes.c_int, ctypes.c_int, ctypes.POINTER(ctypes.POINTER(_Message)), ctypes.c_void_p, ctypes.c_void_p
)


class _Conversation(ctypes.Structure):
    _fields_ = [("converse", _Converse), ("argument", ctypes.c_void_p)]


class CredentialsRefused(Exception):
    """PAM has not set the user's project or privileges."""


def set_credentials(user: str) -> None:
    """Establish the user's project and privileges through PAM. Raises CredentialsRefused, OSError."""
    pam = ctypes.CDLL("libpam.so.1", ctypes.RTLD_GLOBAL)
    pam.pam_strerror.restype = ctypes.c_char_p
    reasons: list[bytes] = []

    def converse(count: int, messages: Any, responses: Any, argument: Any) -> int:
        received = [messages[0][index] for index in range(count)]  # Solaris passes a pointer to an array
        reasons.extend(message.text for message in received if message.style == _ERROR_MSG and message.text)
        return _SUCCESS if all(message.style in (_ERROR_MSG, _TEXT_INFO) for message in received) else _CONV_ERR

    handle = ctypes.c_void_p()
    conversation = _Conversation(_Converse(converse), None)
    if pam.pam_start(SERVICE, os.fsencode(user), ctypes.byref(conversation), ctypes.byref(handle)) != _SUCCESS:
        raise CredentialsRefused("PAM cannot be started")
    status = pam.pam_setcred(handle, _ESTABLISH_CRED)
    if status != _SUCCESS and not reasons:
        reasons.append(pam.pam_strerror(handle, status) or b"PAM refuses")
    pam.pam_end(handle, status)
    if status != _SUCCESS:
        raise CredentialsRefused(b": ".join(reasons).decode(errors="replace"))


def switch_user(user: str) -> None:
    """Take on the user's credentials, groups and uid. Raises CredentialsRefused, OSError, KeyError."""
    entry = pwd.getpwnam(user)
    set_credentials(user)
    os.setgid(entry.pw_gid)
    os.initgroups(user, entry.pw_gid)
    os.setuid(entry.pw_uid)


def _enter_context(user: str, gid: str, groups: str, privileges: str, limit: str) -> None:
    """Take on a method's credentials in the order of svc.startd (librestart.c, restarter_set_method_context)."""
    uid = pwd.getpwnam(user).pw_uid
    os.setgid(int(gid))
    if groups:
        os.setgroups([int(group) for group in groups.split(",")])
    else:
        os.initgroups(user, int(gid))
    if privileges or limit:
        _set_privileges(b"Limit", limit or "zone")  # the process now keeps its privileges when its uid changes
    if privileges:
        _set_privileges(b"Inheritable", privileges)
    os.setuid(uid)
    if privileges:
        _set_privileges(b"Permitted", privileges)


def _set_privileges(which: bytes, names: str) -> None:
    libc = ctypes.CDLL("libc.so.1", use_errno=True)
    libc.priv_str_to_set.restype = ctypes.c_void_p
    privileges = libc.priv_str_to_set(os.fsencode(names), b",", None)
    if not privileges or libc.setppriv(_PRIV_SET, which, ctypes.c_void_p(privileges)):
        raise OSError(ctypes.get_errno(), f"cannot set the privileges {names}")


def undo_python_startup(locale: str) -> None:
    """Undo what Python does at startup: it ignores two signals, and sets LC_CTYPE in the C locale (PEP 538)."""
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    if locale == "-":
        os.environ.pop("LC_CTYPE", None)
    else:
        os.environ["LC_CTYPE"] = locale.partition("=")[2]


def main(arguments: Sequence[str]) -> int:
    user, locale, *argv = arguments
    user, *context = user.split(":")
    try:
        if context:
            _enter_context(user, *context)
        else:
            switch_user(user)
        undo_python_startup(locale)
        os.execv(argv[0], argv)
    except (CredentialsRefused, OSError, KeyError) as error:
        sys.stderr.write(
            f"sundog: cannot run as user {user}: {error}; try 'su {user} -c true', and see /etc/project "
            "and /etc/user_attr\n"
        )
    return CANNOT_RUN


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
