"""Keeps the rights of users as memberships of Unix groups, one for each right, with groupadd(8) and gpasswd(1)."""

import grp
import pwd
import re
from collections.abc import Iterable, Sequence

from sundog.control.operation_table import MANAGE
from sundog.control.rights import AUTHORISATIONS
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.accounts import Accounts
from sundog.system.run import CommandFailed, Run

GROUPADD = "/usr/sbin/groupadd"
GPASSWD = "/usr/bin/gpasswd"
ID = "/usr/bin/id"
COMMAND_TIMEOUT_S = 15.0
_UNIX_GROUPS = {authorisation: f"sundog-{right}" for right, authorisation in AUTHORISATIONS.items()}
_AUTHORISATIONS = {group: authorisation for authorisation, group in _UNIX_GROUPS.items()}
_ONE_GROUP_PREFIX = f"sundog-{MANAGE}-"
#: The name of a Unix group has at most 32 characters, including that prefix.
_SUFFIX = re.compile(r"[A-Za-z0-9_-]{1,18}")


class UnixGroupAccounts(Accounts):
    def list_authorisations(self, run: Run, user: str) -> list[str]:
        """Return the authorisations that follow from a user's groups, including those in name services.

        The group database counts, not the groups of the calling process, so a change needs no new login.
        Raises SundogError.
        """
        try:
            pwd.getpwnam(user)
        except KeyError:
            return []
        # os.getgrouplist would stop all threads of a daemon while a name service hangs.
        result = run([ID, "-G", "--", user], timeout_s=COMMAND_TIMEOUT_S)
        if not result.ok:
            raise CommandFailed(result)
        names = []
        for gid in map(int, result.out.split()):
            try:
                names.append(grp.getgrgid(gid).gr_name)
            except KeyError:
                continue  # a group without a name grants nothing
        return sorted(set(filter(None, map(_to_authorisation, names))))

    def add_full_names(self, held: Sequence[str], groups: Iterable[str]) -> list[str]:
        manage = AUTHORISATIONS[MANAGE]
        return [*held, *(f"{manage}/{group}" for group in groups if f"{manage}/{_shorten(group)}" in held)]

    def assign_authorisations(self, run: Run, user: str, names: Sequence[str], remove: bool) -> bool:
        """Add a user to the Unix groups of these authorisations, or remove the user from them.

        A missing group is created. Return whether anything changed. Raises SundogError.
        """
        changed = False
        for unix_group in dict.fromkeys(map(self.name_right, names)):
            if not _to_authorisation(unix_group):
                raise SundogError(
                    msg("no Unix group stands for {unix_group}", unix_group=unix_group),
                    msg("grant the rights with 'sundog allow {user}'", user=user),
                )
            try:
                is_member = user in grp.getgrnam(unix_group).gr_mem
            except KeyError:
                is_member = False
                if not remove:
                    _change(run, GROUPADD, "--system", unix_group)
            if is_member == remove:
                _change(run, GPASSWD, "--delete" if remove else "--add", user, unix_group)
                changed = True
        return changed

    def list_granted(self) -> dict[str, tuple[list[str], list[str]]]:
        granted: dict[str, tuple[list[str], list[str]]] = {}
        for group in grp.getgrall():
            authorisation = _to_authorisation(group.gr_name)
            for user in group.gr_mem if authorisation else ():
                granted.setdefault(user, ([], []))[0].append(authorisation)
        return granted

    def add_profiles(self, run: Run, user: str, names: Sequence[str]) -> bool:
        if names:
            raise SundogError(
                msg("Linux has no rights profiles"), msg("grant the rights with 'sundog allow {user}'", user=user)
            )
        return False

    def grant_by_hand(self, user: str, authorisations: Sequence[str], profiles: Sequence[str]) -> str:
        groups = " ".join(name for name in map(self.name_right, authorisations) if _to_authorisation(name))
        return f"for group in {groups}; do groupadd -f --system $group; gpasswd --add {user} $group; done"

    def name_right(self, authorisation: str) -> str:
        """Return the Unix group whose members have this authorisation."""
        _, slash, group = authorisation.partition("/")
        return _ONE_GROUP_PREFIX + _shorten(group) if slash else _UNIX_GROUPS.get(authorisation, authorisation)

    def show_rights(self, user: str) -> str:
        return f"id {user}"

    def prepare_console(self, run: Run) -> None:
        from sundog.linux import console_setup

        console_setup.prepare_console(run)


def _shorten(group: str) -> str:
    """Return the name of a resource group as it appears in the name of a Unix group."""
    if _SUFFIX.fullmatch(group):
        return group
    import hashlib

    digest = hashlib.sha256(group.encode(errors="backslashreplace")).hexdigest()
    return f"{re.sub(r'[^A-Za-z0-9_-]', '_', group[:9])}_{digest[:8]}"


def _to_authorisation(unix_group: str) -> str:
    """Return the authorisation that a Unix group stands for, or "" if the group is not one of Sundog's."""
    suffix = unix_group.removeprefix(_ONE_GROUP_PREFIX)
    if suffix != unix_group and _SUFFIX.fullmatch(suffix):
        return f"{AUTHORISATIONS[MANAGE]}/{suffix}"
    return _AUTHORISATIONS.get(unix_group, "")


def _change(run: Run, *argv: str) -> None:
    result = run(argv, timeout_s=COMMAND_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(
            result,
            msg("if the group {unix_group} comes from a name service, change its members there", unix_group=argv[-1]),
        )
