"""Reads from the service manager what a service of the host needs for its start: its accounts and its program."""

import contextlib
import os
import re
import zlib
from collections.abc import Mapping
from typing import NamedTuple

from sundog.core.group.readiness import hint_key
from sundog.kinds import Problem
from sundog.linux import systemctl
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource._account_checks import HostAccount, list_named_accounts
from sundog.solaris import smf
from sundog.system import host_speed
from sundog.system.run import CommandFailed, Run

_CREDENTIALS = ("use_profile", "user", "group", "supp_groups")
_UNIT_PROPERTIES = ("User", "Group", "SupplementaryGroups", "DynamicUser", "ExecStart", "RootDirectory", "RootImage")
#: The first word of a command, if it is a full path that neither a token nor the shell changes.
_PROGRAM = r"(/[\w/.+-]+)"


class ServiceContext(NamedTuple):
    accounts: list[HostAccount]
    program: str | None = None

    @property
    def _program_key(self) -> str:
        return hint_key(f"on root {zlib.crc32(os.fsencode(self.program or '')):08x}")

    def record_program(self) -> dict[str, str]:
        """Return the owner's hint that the program is on its root file system, which moves with no group."""
        with contextlib.suppress(OSError):
            if self.program is not None:
                # On an overlay file system, only directories have the device of their mount.
                device = os.stat(os.path.dirname(os.path.realpath(self.program))).st_dev
                return {self._program_key: "yes" if device == os.stat("/").st_dev else "no"}
        return {}

    def check_program(self, known: Mapping[str, str]) -> list[Problem]:
        """A lack is doubtful, because another service or a link to the group's storage may supply the program."""
        if self.program is None or known.get(self._program_key) != "yes" or os.path.lexists(self.program):
            return []
        what = msg("this host has no {program}, which the resource runs", program=self.program)
        remedy = msg("install it here as well, or keep it on the group's pool")
        return [CodedProblem("software-missing", what, remedy, is_doubtful=True)]


def read_instance_context(run: Run, fmri: str) -> ServiceContext:
    """A property of a method overrides that of the service's context (librestart.c, get_ids). Raises CommandFailed.

    svc.startd uses the credentials only for a method that is a program, and only if use_profile is set to false.
    """
    result = run([smf.SVCPROP, fmri], timeout_s=host_speed.scale(smf.COMMAND_TIMEOUT_S))
    if not result.ok:
        raise CommandFailed(result)
    values = {row[0]: row[2] for row in (line.split(" ", 2) for line in result.out.splitlines()) if len(row) == 3}
    users: list[str] = []
    groups: list[str] = []
    for method in ("start", "stop"):
        given = {key: values.get(f"{method}/{key}", values.get(f"method_context/{key}", "")) for key in _CREDENTIALS}
        if given["use_profile"] == "false" and not values.get(f"{method}/exec", "").startswith((":true", ":kill")):
            users += _split_names(given["user"])
            groups += _split_names(f"{given['group']},{given['supp_groups']}")
    program = re.match(rf"{_PROGRAM}(?:\\ |$)", values.get("start/exec", ""))
    return ServiceContext(list_named_accounts(users, groups), program[1] if program else None)


def _split_names(text: str) -> list[str]:
    """svcprop prints an empty value as two quotes, and a backslash before a space."""
    return [name for name in re.split(r'[,\s\\"]+', text) if name not in ("", ":default")]


def read_unit_context(run: Run, name: str) -> ServiceContext:
    """With DynamicUser, systemd creates the unit's user and group. Raises SundogError."""
    unit = systemctl.show(run, [name], _UNIT_PROPERTIES)[0]
    is_dynamic = unit.get("DynamicUser") == "yes"
    users = [] if is_dynamic else unit.get("User", "").split()
    groups = [] if is_dynamic else unit.get("Group", "").split()
    accounts = list_named_accounts(users, groups + unit.get("SupplementaryGroups", "").split())
    program = re.match(rf"{{ path={_PROGRAM} ;[^}}]* ignore_errors=no", unit.get("ExecStart", ""))
    has_own_root = unit.get("RootDirectory") or unit.get("RootImage")
    return ServiceContext(accounts, program[1] if program and not has_own_root else None)
