"""Runs the stop method of a service that is not online, which svc.startd never does (smf_method(7))."""

import grp
import pwd
import re
import shlex
import sys

from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.system import host_speed
from sundog.system.run import CommandFailed
from sundog.system.run_as_user import LOGIN_SCRIPT

ENV = "/usr/bin/env"
SHELL = "/sbin/sh"
_TOKEN = re.compile(r"%(?:\{([^}]*?)([,:]?)\}|(.))")
#: The shell still expands variables and patterns in a token's value (expand.c, quote_for_shell).
_ESCAPED = re.compile(r"""[ \t\n"&'();<>\\^`|]""")
#: svc.startd carries these methods out itself. They undo nothing but processes.
_BUILT_IN_METHODS = (":true", ":kill")


def is_program(command: str) -> bool:
    """Return whether a method runs a program, which may undo more than processes."""
    return bool(command) and not command.startswith(_BUILT_IN_METHODS)


class StopMethod:
    """The stop method of one instance of the global zone. All methods raise SundogError."""

    def __init__(self, host: Host, fmri: str) -> None:
        self._host = host
        self._fmri = fmri
        self._command = " ".join(self._read_values("stop/exec")).strip()

    @property
    def is_program(self) -> bool:
        return is_program(self._command)

    def run(self, longest_s: float) -> None:
        """Run the method with its own credentials, variables, directory and timeout, but for at most `longest_s`."""
        user = self._find_user()
        directory = "".join(self._read_context("working_directory"))
        if directory in ("", ":home"):
            directory = "/" if user is None else user.pw_dir
        variables = [
            *(variable for variable in self._read_context("environment") if re.match(r"\w+=", variable)),
            f"SMF_FMRI={self._fmri}",
            "SMF_METHOD=stop",
            f"SMF_RESTARTER={smf.RESTARTER}",
            "SMF_ZONENAME=global",
        ]
        line = f"cd {shlex.quote(directory)} && exec {_TOKEN.sub(self._expand_token, self._command)}"
        # A timeout of 0, or of -1 as an unsigned number, means none.
        timeout_s = min(int("".join(self._read_values("stop/timeout_seconds")) or 0) or longest_s, longest_s)
        switch = [sys.executable, "-IS", LOGIN_SCRIPT, self._describe_credentials(user), "-"] if user else []
        result = self._host.run_as(None, [*switch, ENV, *variables, SHELL, "-c", line], timeout_s=timeout_s)
        if not result.ok:
            # The variables may contain secrets.
            raise CommandFailed(result._replace(argv=tuple(self._command.split()[:1])))

    def _find_user(self) -> pwd.struct_passwd | None:
        """Return the method's user, or None if its context has no credentials."""
        use_profile = self._read_context("use_profile")
        if not use_profile:  # svc.startd then ignores them (librestart.c, restarter_get_method_context)
            return None
        if use_profile == ["true"]:
            raise self._refuse_context()
        if not any(map(self._read_context, ("user", "group", "supp_groups", "privileges", "limit_privileges"))):
            return None
        name = "".join(self._read_context("user"))
        try:
            return pwd.getpwuid(int(name)) if name.isdigit() else pwd.getpwnam(name or "root")
        except KeyError:
            raise self._refuse_context() from None

    def _describe_credentials(self, user: pwd.struct_passwd) -> str:
        """Return the first argument of system/login.py. With fewer privileges, a script may exit with 0 in vain."""
        gid = self._read_gids("group") or str(user.pw_gid)
        privileges = ["".join(self._read_context(key)) for key in ("privileges", "limit_privileges")]
        if ":" in "".join(privileges):  # an extended policy of Solaris, which setppriv(2) does not take
            raise self._refuse_context()
        return ":".join([user.pw_name, gid, self._read_gids("supp_groups"), *privileges])

    def _read_gids(self, key: str) -> str:
        names = " ".join(self._read_context(key)).replace(",", " ").split()
        try:
            return ",".join(name if name.isdigit() else str(grp.getgrnam(name).gr_gid) for name in names)
        except KeyError:
            raise self._refuse_context() from None

    def _refuse_context(self) -> ConfigProblem:
        return ConfigProblem(
            msg("the stop method of {service} cannot run with its credentials", service=self._fmri),
            f"svcprop -p method_context -p stop {self._fmri}",
        )

    def _expand_token(self, token: "re.Match[str]") -> str:
        name, separator, letter = token.groups()
        if letter:
            service, _, instance = self._fmri.removeprefix("svc:/").rpartition(":")
            words = {"%": "%", "f": self._fmri, "i": instance, "m": "stop", "r": "svc.startd", "s": service}
            if letter not in words:
                raise self._refuse_token(token.group())
            return words[letter]
        fmri, _, name = name.rpartition("/:properties/")
        name = name if "/" in name else f"application/{name}"
        values = self._query(name, fmri or self._fmri)
        if values is None:
            values = self._query(name, fmri or self._fmri, "-c")
        # Without a contract, `smf_kill_contract $2 9 1` would signal contract 9.
        if values is None or (name == "restarter/contract" and not values):
            raise self._refuse_token(token.group())
        return (separator or " ").join(_ESCAPED.sub(r"\\\g<0>", value) for value in values)

    def _refuse_token(self, token: str) -> ConfigProblem:
        return ConfigProblem(
            msg("{token} in the stop method of {service} has no value", token=token, service=self._fmri),
            f"svcprop -p stop/exec {self._fmri}",
        )

    def _read_context(self, key: str) -> list[str]:
        """Return the values of a property of the method's context, or nothing if it has its default."""
        values = self._read_values(f"stop/{key}") or self._read_values(f"method_context/{key}")
        return [] if values == [":default"] else values

    def _read_values(self, name: str) -> list[str]:
        return self._query(name, self._fmri) or []

    def _query(self, name: str, fmri: str, *options: str) -> list[str] | None:
        """Return a property's values, or None if it does not exist. The last value may end with an escaped space."""
        argv = [smf.SVCPROP, *options, "-p", name, fmri]
        result = self._host.run(argv, timeout_s=host_speed.scale(smf.COMMAND_TIMEOUT_S))
        if result.ok:
            return shlex.split(result.out)
        if smf.is_missing_property(result):
            return None
        raise CommandFailed(result)
