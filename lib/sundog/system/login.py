"""Switches to a user as a login does, then executes a command.

Usage: python -IS login.py [DIRECTORY/]USER LC_CTYPE=VALUE|- PROGRAM [ARGUMENT…]
       python -IS login.py DIRECTORY/USER -
       python -IS login.py USER:GID:GID,…:PRIVILEGES:LIMIT - PROGRAM [ARGUMENT…]

The second form only records a login. The third takes the credentials of an SMF method's context instead.

Even the login of a local account asks the name service for groups, a project and privileges. The file DIRECTORY/USER
therefore records the last login, which is repeated while the name service hangs or has lost the user. Its lines are
the uid, the gid, the groups, the home directory, the project, and the default and limit privileges.

pam_setcred(3PAM) puts the process into the user's default project, with its resource controls, and sets the user's
default and limit privileges (pam_unix_cred(7)). su(8) does that too, but it runs the user's login shell, which may be
csh or /bin/false, removes LD_* from the environment, and writes to its logs at every health check.

The command replaces this process, and keeps its pid, session, descriptors, working directory and environment. This file
imports nothing from Sundog, because it is run by its path. Each command of a user waits for these imports, so they
leave out the slow modules `typing` and `signal`, which loads `enum`.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]
import _thread
import ctypes
import os
import pwd
import sys
import time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from typing import Any

SERVICE = b"sundog"
#: The exit status that a shell uses for a command that cannot be executed.
CANNOT_RUN = 126
_ESTABLISH_CRED = 1
_SUCCESS = 0
_CONV_ERR = 6
_ERROR_MSG = 3
_TEXT_INFO = 4
_PRIV_SET = 2
_PRIV_AWARE = 0x2
_PRIV_AWARE_RESET = 0x40
_PROJECT_BYTES = 4096
_IS_SOLARIS = sys.platform.startswith("sunos")
#: The name service gets this long. If it has just failed to answer, commands wait only briefly for a while.
_PATIENCE_S = 2.0
_BRIEF_PATIENCE_S = 0.2
_SILENT_FOR_S = 60.0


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
    """Take on the credentials, groups and uid of `[DIRECTORY/]USER`. Raises CredentialsRefused, OSError, KeyError."""
    last = _read_record(user)
    login = _log_in_promptly(user) if last else _log_in(user)
    if login is None:
        login = last
        _repeat_login(last)
    os.setgid(int(login[1]))
    os.setuid(int(login[0]))


def _log_in(path: str) -> list[str]:
    """Take on the user's project, privileges and groups, record them, and return the lines of the record."""
    directory, user = os.path.split(path)
    entry = pwd.getpwnam(user)
    if _IS_SOLARIS:
        set_credentials(user)
    # os.initgroups would keep the thread that waits for this one from running.
    if ctypes.CDLL(None, use_errno=True).initgroups(os.fsencode(user), ctypes.c_uint(entry.pw_gid)):
        raise OSError(ctypes.get_errno(), "cannot set the groups")
    login = [str(entry.pw_uid), str(entry.pw_gid), " ".join(map(str, os.getgroups())), entry.pw_dir]
    try:
        login += _read_credentials() if _IS_SOLARIS else ["", "", ""]
        if directory and login != _read_record(path):
            _write_record(path, login)
    except (OSError, AttributeError):
        pass  # the command needs no record
    return login


def _log_in_promptly(path: str) -> list[str] | None:
    """Like `_log_in`, but return None if the name service does not answer or does not know the user."""
    marker = f"{path}:silent"
    is_silent = os.path.exists(marker) and 0 <= time.time() - os.path.getmtime(marker) < _SILENT_FOR_S
    outcome = _call_within(lambda: _log_in(path), _BRIEF_PATIENCE_S if is_silent else _PATIENCE_S)
    if outcome is None and not is_silent:
        try:
            os.close(os.open(marker, os.O_CREAT | os.O_WRONLY, 0o600))
            os.utime(marker)
        except OSError:
            pass  # the next command waits longer
    if isinstance(outcome, (CredentialsRefused, OSError)):
        raise outcome
    return outcome if isinstance(outcome, list) else None


def _call_within(call: Callable[[], object], limit_s: float) -> object:
    """Return the result or the error of a call that cannot be interrupted, or None if it has not ended in time."""
    outcome: list[object] = [None]
    running = _thread.allocate_lock()
    running.acquire()

    def work() -> None:
        try:
            outcome[0] = call()
        except (CredentialsRefused, OSError, KeyError) as error:
            outcome[0] = error
        running.release()

    _thread.start_new_thread(work, ())
    running.acquire(timeout=limit_s)
    return outcome[0]


def _read_credentials() -> list[str]:
    """Return the project, the inheritable privileges and the limit privileges of this process. Raises OSError."""
    libc = ctypes.CDLL("libc.so.1")
    libc.priv_allocset.restype = ctypes.c_void_p
    libc.priv_set_to_str.restype = ctypes.c_char_p
    find_project = ctypes.CDLL("libproject.so.1").getprojbyid
    find_project.restype = ctypes.POINTER(ctypes.c_char_p)  # the name is the first member of struct project
    entry, strings = (ctypes.create_string_buffer(_PROJECT_BYTES) for _ in range(2))
    project = find_project(libc.getprojid(), entry, strings, ctypes.c_size_t(_PROJECT_BYTES))
    privileges = ctypes.c_void_p(libc.priv_allocset())
    names = [project[0] if project else None]
    for which in (b"Inheritable", b"Limit"):
        names.append(None if libc.getppriv(which, privileges) else libc.priv_set_to_str(privileges, ord(","), 0))
    if not all(names):
        raise OSError("cannot read the credentials")
    return list(map(os.fsdecode, filter(None, names)))


def _repeat_login(login: list[str]) -> None:
    """Take on a recorded project, privileges and groups, as pam_unix_cred(7) would. Raises OSError."""
    _, _, groups, _, project, privileges, limit = login
    if project:
        join = ctypes.CDLL("libproject.so.1").setproject
        # Root may join any project, so the name service is not asked for the members.
        if _call_within(lambda: join(os.fsencode(project), b"root", 0), _PATIENCE_S) != 0:
            sys.stderr.write(f"sundog: the command runs without its project {project}\n")
        _set_privileges(b"Inheritable", privileges)
        _set_privileges(b"Limit", limit)
        libc = ctypes.CDLL("libc.so.1")
        libc.setpflags(_PRIV_AWARE_RESET, 1)
        libc.setpflags(_PRIV_AWARE, 0)
    os.setgroups([int(group) for group in groups.split()])


def _read_record(path: str) -> list[str]:
    if not os.path.isabs(path) or not os.path.exists(path):
        return []
    with open(path, "rb") as file:
        return os.fsdecode(file.read()).split("\n")


def _write_record(path: str, login: list[str]) -> None:
    if not os.path.isdir(os.path.dirname(path)):
        os.mkdir(os.path.dirname(path), 0o700)
    temporary = f"{path}:new{os.getpid()}"
    with open(temporary, "wb") as file:
        file.write(os.fsencode("\n".join(login)))
    os.rename(temporary, path)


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
    for number in (_signal.SIGPIPE, _signal.SIGXFSZ):
        _signal.signal(number, _signal.SIG_DFL)
    if locale == "-":
        os.environ.pop("LC_CTYPE", None)
    else:
        os.environ["LC_CTYPE"] = locale.partition("=")[2]


def main(arguments: Sequence[str]) -> int:
    user, locale, *argv = arguments
    user, *context = user.split(":")
    try:
        if not argv:
            _log_in(user)
            return 0
        if context:
            _enter_context(user, *context)
        else:
            switch_user(user)
        undo_python_startup(locale)
        os.execv(argv[0], argv)
    except (CredentialsRefused, OSError, KeyError) as error:
        user = os.path.basename(user)
        sys.stderr.write(
            f"sundog: cannot run as user {user}: {error}; try 'su {user} -c true', and see /etc/project "
            "and /etc/user_attr\n"
        )
    return CANNOT_RUN


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
