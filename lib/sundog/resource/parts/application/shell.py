"""Runs commands and handles files where an application runs: in the global zone, or in a zone through zlogin(1).

Files are handled by commands too. A zone's symbolic links then never lead into the global zone, and storage that hangs
causes a timeout instead of a blocked thread. Scripts are one line each, because a user's login shell may be csh.

A command of the server's user needs a login, which costs many times as much as a command of root. A start therefore
combines such commands in few scripts.
"""

import posixpath
import re
from collections.abc import Sequence
from typing import NamedTuple

from sundog.errors import ConfigProblem
from sundog.messages import msg, msg_in
from sundog.solaris.host import Host
from sundog.system import _untrusted
from sundog.system.run import CommandFailed, CommandResult

SH = "/bin/sh"
COMMAND_TIMEOUT_S = 60.0
#: su(8), which `zlogin -l` uses, runs a command through the user's login shell. These shells run nothing.
NO_LOGIN_SHELLS = ("false", "true", "nologin")
#: Takes a user ID, a group ID and a command. A zone has no other standard program that changes the user.
_SWITCH_USER = (
    "use POSIX; ($u, $g) = splice @ARGV, 0, 2; POSIX::setgid($g); $) = qq($g $g); POSIX::setuid($u); "
    "$> == $u and $< == $u or die qq(cannot become user $u); exec @ARGV; die qq(cannot run $ARGV[0])"
)
#: Directories below these are gone after a boot. A user's configuration names them, so those are left out whose
#: contents root would trust.
_VOLATILE = re.compile(
    r"(?:/var/run|/run|/system/volatile)/(?!sundog|credstore|(?:[^/]*\.d|resource-agents|sudo|sshd|systemd|udev|user|"
    r"dbus-1|polkit-1|netplan|NetworkManager|extensions|confexts|initramfs|nextroot|nologin|zones|daemon|idmap|ipf|smb|"
    r"vt|[^/]*(?:_door|\.pid|\.lock))(?:/|$))\w[^/]*"
)


def _are_numbers(*words: str) -> bool:
    return all(re.fullmatch("[0-9]{1,20}", word) for word in words)


class ServerAccount(NamedTuple):
    """The user that a server runs as."""

    name: str
    uid: int
    gid: int
    shell: str
    home: str

    @property
    def can_log_in(self) -> bool:
        return posixpath.basename(self.shell) not in NO_LOGIN_SHELLS


class ServerShell:
    """The host, or one of its zones. Methods raise SundogError if a command cannot be run or times out."""

    def __init__(self, host: Host, zone: str = "", timeout_s: float = COMMAND_TIMEOUT_S) -> None:
        self.host = host
        self.zone = zone
        self.timeout_s = timeout_s * host.stretch

    @property
    def where(self) -> str:
        return (
            msg_in("value of where", "in zone {zone}", zone=self.zone)
            if self.zone
            else msg_in("value of where", "on this host")
        )

    def for_operator(self, command: str) -> str:
        """Return a command as an operator types it in the global zone."""
        return f"zlogin {self.zone} {command}" if self.zone else command

    def attempt(self, argv: Sequence[str], user: ServerAccount | None, timeout_s: float) -> CommandResult:
        """Run a command as `user` or root, and return its result even after a timeout.

        Of a user's command, only the ends of the output are kept, unless `argv` has its own limits. Too much
        output raises CommandFailed, because it shows neither that a server is healthy nor that it hangs.
        """
        account = user if user is not None and user.uid else None
        if not isinstance(argv, _untrusted.Reply):
            argv = _untrusted.Reply(argv) if user is None else _untrusted.Report(argv)
        result = self._run_as(argv, account, timeout_s)
        if result.flooded:
            raise CommandFailed(result._replace(argv=argv))
        return result

    def _run_as(self, argv: Sequence[str], account: ServerAccount | None, timeout_s: float) -> CommandResult:
        if self.zone:
            return self._run_in_zone(argv, account, timeout_s)
        if account is None:
            return self.host.run(argv, timeout_s=timeout_s / self.host.stretch)
        from sundog.system._accounts import find_user

        try:
            entry = find_user(account.name)
        except KeyError:
            raise ConfigProblem(
                msg("there is no user {user} on this host", user=account.name), msg("create the user again")
            ) from None
        return self.host.run_as(entry, argv, timeout_s=timeout_s)

    def _run_in_zone(self, argv: Sequence[str], user: ServerAccount | None, timeout_s: float) -> CommandResult:
        from sundog.monitor.parts import zone_shell

        limits = _untrusted.find_limits(argv)
        if user is not None and not user.can_log_in:
            argv = ["perl", "-e", _SWITCH_USER, str(user.uid), str(user.gid), *argv]
            user = None
        zlogin, *arguments = zone_shell.build_command(self.zone, user.name if user else "", argv, timeout_s)
        # The failsafe login does without PAM, and writes nothing to the zone's su log.
        options = [] if user else ["-S"]
        result = self.host.run(limits([zlogin, *options, *arguments]), timeout_s=timeout_s / self.host.stretch)
        if result.rc == 1 and result.err.startswith("zlogin:"):
            raise CommandFailed(result._replace(argv=(zlogin, self.zone, argv[0])), "zoneadm list -cv")
        return zone_shell.decode_result(result, timeout_s)._replace(argv=tuple(argv))

    def run(self, argv: Sequence[str], user: ServerAccount | None = None) -> CommandResult:
        result = self.attempt(argv, user, self.timeout_s)
        # A killed test of root would pass for a missing file. The crash of a server's own program is an answer.
        if result.timed_out or result.rc < 0 and user is None:
            raise CommandFailed(result, msg("check the load and the storage {where}", where=self.where))
        return result

    def script(self, text: str, *arguments: str, user: ServerAccount | None = None) -> CommandResult:
        return self.run([SH, "-c", text, "sh", *arguments], user)

    def require(self, text: str, *arguments: str, user: ServerAccount | None = None) -> str:
        """Run a script that must succeed, and return its output."""
        result = self.script(text, *arguments, user=user)
        if not result.ok:
            raise CommandFailed(result, msg("check the permissions and the free space {where}", where=self.where))
        return result.out

    def read(self, *paths: str) -> str:
        """Return the start of each regular file among `paths`. Root reads them, so the text must never be quoted."""
        return self.script(_untrusted.READ_STARTS, str(_untrusted.START_BYTES), *paths).out

    def read_end(self, path: str, count: int, user: ServerAccount | None = None) -> str:
        """Return the last `count` bytes of a file. If root reads it, the text must never be quoted."""
        return self.run(_untrusted.Listing([SH, "-c", _untrusted.READ_ENDS, "sh", str(count), path]), user).out

    def exists(self, path: str) -> bool:
        return self.script('[ -e "$1" ]', path).ok

    def remove(self, paths: Sequence[str], user: ServerAccount) -> None:
        self.require('rm -f "$@"', *paths, user=user)

    def read_owner_and_size(self, path: str) -> tuple[int, int] | None:
        """Return the user ID and the size of a file or directory, or None if it does not exist."""
        fields = self.run(["/bin/ls", "-ldnL", path]).out.split()
        return (int(fields[2]), int(fields[4])) if fields[4:] and _are_numbers(fields[2], fields[4]) else None

    def find_account(self, name_or_uid: str) -> ServerAccount | None:
        fields = self.run(["/usr/bin/getent", "passwd", name_or_uid]).out.strip().split(":")
        if len(fields) < 7 or not _are_numbers(*fields[2:4]) or not (fields[0] + fields[5]).isprintable():
            return None
        return ServerAccount(fields[0], int(fields[2]), int(fields[3]), shell=fields[6], home=fields[5])

    def create_volatile_directory(self, path: str, user: ServerAccount) -> None:
        """Create a missing directory below /var/run, which a package's own start method would have created.

        Root creates only the top directory, because the user may have replaced anything below it with a link.
        """
        top = _VOLATILE.match(posixpath.normpath(path))
        if top is not None and not self.exists(path):
            self.require('[ -e "$1" ] || { mkdir -m 755 "$1" && chown "$2" "$1"; }', top[0], f"{user.uid}:{user.gid}")
            if top[0] != path:
                self.script('umask 22; mkdir -p "$1"', path, user=user)
