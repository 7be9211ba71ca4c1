"""Logs a user in to a zone, as su(8) and login(1) do for zlogin(1) and the zone's console."""

from __future__ import annotations

import os
import sys

SAFE_SHELL = "/usr/sbin/sh"
PATH = "/usr/sbin:/usr/bin"
#: The login shells for which /etc/profile prints the message of the day.
GREETING_SHELLS = ("sh", "ksh", "ksh93", "jsh", "bash", "zsh")


class Login:
    """A login. `command` is None for a login shell. With `safe`, the zone's account files are not used (zlogin -S)."""

    def __init__(self, user: str, command: str | None, terminal: str, safe: bool = False) -> None:
        self.user = user
        self.command = command
        self.terminal = terminal
        self.safe = safe

    def exec_shell(self) -> None:
        """Replace this process, which is already in the zone, with the shell.

        Raises OSError. Exits with 1 for an unknown user, and if `su -` finds no home directory.
        """
        shell = SAFE_SHELL
        home = "/"
        environment = {"PATH": PATH, "TERM": self.terminal}
        if not self.safe:
            import pwd

            try:
                entry = pwd.getpwnam(self.user)
            except KeyError:
                os.write(2, f"su: Unknown id: {self.user}\n".encode())
                os._exit(1)
            shell = entry.pw_shell or SAFE_SHELL
            home = entry.pw_dir
            environment.update(LOGNAME=self.user, MAIL=f"/var/mail/{self.user}", LC_ALL="C")
            if entry.pw_uid:
                os.initgroups(self.user, entry.pw_gid)
                os.setgid(entry.pw_gid)
                os.setuid(entry.pw_uid)
            if self.command is not None and self.user != "root":
                begin_su_login(home, entry.pw_shell)
        environment.update(HOME=home, SHELL=shell)
        os.chdir(home if os.path.isdir(home) else "/")
        name = os.path.basename(shell)
        arguments = [f"-{name}"] if self.command is None and not self.safe else [name]
        os.execve(shell, arguments if self.command is None else [name, "-c", self.command], environment)


def begin_su_login(home: str, shell: str) -> None:
    """Do what `su - USER -c` does before the command, which is how zlogin runs it for every user but root."""
    try:
        os.chdir(home)
    except OSError as error:
        os.write(2, f"zlogin: Could not chdir to home directory {home}: {error.strerror}\nsu: No directory!\n".encode())
        os._exit(1)
    if os.path.basename(shell) in GREETING_SHELLS and not os.path.isfile(".hushlogin") and os.path.isfile("/etc/motd"):
        with open("/etc/motd", "rb") as file:
            os.write(1, file.read())


def password_hash(user: str) -> str | None:
    """Return the user's password hash from /etc/shadow, "" if no password is needed, or None if the user
    cannot log in.
    """
    import pwd

    try:
        pwd.getpwnam(user)
    except KeyError:
        return None
    try:
        with open("/etc/shadow") as file:
            rows = [line.rstrip("\n").split(":") for line in file]
    except FileNotFoundError:
        return None
    return next((row[1] for row in rows if row[0] == user), None)


def _is_password(given: str, expected_hash: str) -> bool:
    import ctypes

    crypt = ctypes.CDLL("libcrypt.so.1").crypt
    crypt.restype = ctypes.c_char_p
    return bool(crypt(os.fsencode(given), expected_hash.encode()) == expected_hash.encode())


def main(user: str) -> None:
    """Complete a console login after the user name was entered: ask for the password, if the user has one."""
    expected = password_hash(user)
    if expected != "":
        import getpass

        given = getpass.getpass("Password: ")
        if not expected or not _is_password(given, expected):
            sys.stdout.write("Login incorrect\n")
            sys.exit(1)
    Login(user, None, "vt100").exec_shell()
