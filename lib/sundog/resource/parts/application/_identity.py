"""Decides as which user a server runs, so that nobody gains another user's rights by changing a file.

The key `user` is the operator's decision, and is never questioned. Without it, the server runs as the owner of its data
or configuration, but only if that owner and root alone can change the paths that _inputs.py lists. Otherwise a start is
refused. A server that is already running is left alone, and Sundog only stops running those programs.
"""

import copy
import os
import re
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts.application import _inputs
from sundog.resource.parts.application._path_access import PathInspector, Writer, WriterKind
from sundog.resource.parts.application.processes import ServerProcess
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.shell import ServerAccount, ServerShell
from sundog.text import clean

if TYPE_CHECKING:
    from sundog.config.host_review import ReviewFinding

REVIEW_INTERVAL_S = 20.0
CHECK_TIMEOUT_S = 10.0
_MAX_SHOWN_LENGTH = 200
_ACCOUNTS = "/etc/passwd"
_WEB_SERVERS = ("apache", "nginx")
#: The hint of an owner that would start the server. Otherwise the hint is the owner's name.
_NOT_REFUSED = "-"
#: Prints the entry of a group, and then the users whose primary group it is.
_LIST_MEMBERS = (
    '/usr/bin/getent group "$1" || echo; /usr/bin/getent passwd | '
    'while IFS=: read -r name x uid gid x; do [ "$gid" = "$1" ] && echo "$name"; done; :'
)


class UserRequired(ConfigProblem):
    """The resource omits `user`, and someone other than the owner of its files can change them."""

    code = "user-required"


def settle_user(
    server: Application, programs: Sequence[str] | None = None, inspector: PathInspector | None = None
) -> ServerAccount:
    """Return the user who may run `programs`, by default all installed ones. Raises UserRequired, SundogError."""
    shell = server.shell
    inspector = inspector or PathInspector(shell)
    if server.params.user is not None:
        _read_owner(server, inspector)
        return _find_written_user(shell, server.params.user)
    programs = _inputs.search_programs(server) if programs is None else programs
    if server.program_directory is not None:
        programs = [f"{server.program_directory}/{name}" for name in server.PROGRAMS]
    paths = [*_inputs.list_named_files(server), *_inputs.list_programs(server, programs)]
    writers: Iterable[Writer] = _inputs.find_writers(inspector, paths)
    user = _find_owner(server, _read_owner(server, inspector))
    if server.TYPE in _WEB_SERVERS:
        writers = chain(writers, _inputs.WebConfiguration(server, inspector, not user.uid).find_writers())
    _refuse_strangers(server, user, writers, _list_likely_users(server, inspector))
    return user


def _list_likely_users(server: Application, inspector: PathInspector) -> Sequence[Writer]:
    """Return those who may be meant to run the server. A database runs only as the owner of its true data."""
    access = inspector.inspect(server.owned_path)
    return access.redirectors if server.TYPE in _WEB_SERVERS or access.is_diverted else ()


def require_safe_paths(server: Application, user: ServerAccount, paths: Iterable[str]) -> None:
    """Raise UserRequired if a stranger can change one of the paths, unless the operator has named this user."""
    if server.params.user != user.name:
        _refuse_strangers(server, user, _inputs.find_writers(PathInspector(server.shell), paths))


def require_safe_programs(server: Application, user: ServerAccount, programs: Iterable[str]) -> None:
    """Like `require_safe_paths`, for server programs and their clients, if the user was not settled just now."""
    require_safe_paths(server, user, _inputs.list_programs(server, programs))


def _read_owner(server: Application, inspector: PathInspector) -> int:
    owner = inspector.inspect(server.owned_path).owner
    if owner is None:
        error = ConfigProblem(
            msg("{owned_path} does not exist {where}", owned_path=server.owned_path, where=server.shell.where),
            msg("correct the path, or add the storage that has it to the group"),
        )
        raise rate(error, FailsBecauseOf(server.owned_path))
    return owner


def _find_written_user(shell: ServerShell, name: str) -> ServerAccount:
    user = shell.find_account(name)
    if user is None:
        error = ConfigProblem(
            msg("there is no user {user} {where}", user=name, where=shell.where),
            msg("create the user, or correct the name"),
        )
        raise rate(error, FailsBecauseOf(_ACCOUNTS))
    return user


def _find_owner(server: Application, uid: int) -> ServerAccount:
    user = server.shell.find_account(str(uid))
    if user is None:
        error = ConfigProblem(
            msg(
                "{owned_path} belongs to user ID {uid}, which does not exist {where}",
                owned_path=server.owned_path,
                uid=uid,
                where=server.shell.where,
            ),
            msg("give the server's user the same ID on every node: usermod -u {uid} USER", uid=uid),
        )
        raise rate(error, FailsBecauseOf(_ACCOUNTS))
    return user


def _refuse_strangers(
    server: Application, user: ServerAccount, writers: Iterable[Writer], likely_users: Sequence[Writer] = ()
) -> None:
    trusted = {(WriterKind.USER, user.uid)}
    for writer in writers:
        if (writer.kind, writer.number) in trusted:
            continue
        if writer.kind is not WriterKind.GROUP or not _is_private_group(server.shell, writer.number, user):
            # Apache's packages give the log directory to the user who is meant to run it.
            error = _describe_stranger(server, user, writer, server.TYPE == "apache" or writer in likely_users)
            raise rate(error, FailsBecauseOf(writer.path, server.owned_path))
        trusted.add((writer.kind, writer.number))


def _is_private_group(shell: ServerShell, gid: int, user: ServerAccount) -> bool:
    """A name service need not list its users. A group other than root's therefore counts only if it shows the user."""
    entry, *primary = shell.require(_LIST_MEMBERS, str(gid)).split("\n")
    members = {*primary, *"".join(entry.split(":")[3:]).split(",")} - {""}
    return members <= {user.name, "root"} and (user.name in members or gid == 0)


def _describe_stranger(server: Application, user: ServerAccount, writer: Writer, is_likely_user: bool) -> UserRequired:
    path = clean(writer.path, _MAX_SHOWN_LENGTH)
    fields = {"user": user.name, "path": path}
    remedy = msg("let only {user} change that path, or accept the risk and add 'user: {user}'", user=user.name)
    if writer.kind is WriterKind.UNKNOWN:
        what = msg(
            "{title} cannot be started without the key user, because the paths in {path} cannot all be followed",
            title=server.title,
            path=path,
        )
        remedy = msg("check that only {user} can change the server's files, and add 'user: {user}'", user=user.name)
        return UserRequired(what, remedy, fields=fields)
    if writer.kind is WriterKind.USER:
        account = server.shell.find_account(str(writer.number))
        who = msg("user {user}", user=account.name if account else writer.number)
        if account is not None and is_likely_user:
            remedy = msg(
                "let only {user} change that path, or add 'user: {other}' if that user can open the server's files "
                "and ports, or accept the risk and add 'user: {user}'",
                other=account.name,
                user=user.name,
            )
    elif writer.kind is WriterKind.GROUP:
        name = server.shell.run(["/usr/bin/getent", "group", str(writer.number)]).out.partition(":")[0]
        who = msg("the members of group {group}", group=clean(name, _MAX_SHOWN_LENGTH) or writer.number)
    else:
        who = msg("other users")
    what = msg(
        "{title} cannot be started without the key user: it would run as {user}, and {who} can change {path}",
        title=server.title,
        user=user.name,
        who=who,
        path=path,
    )
    return UserRequired(what, remedy, fields=fields)


# ---- servers that are running


class _Review(NamedTuple):
    subject: object  # the parameters and the user that were reviewed
    valid_until: float
    doubt: SundogError | None


_reviews: dict[tuple[str, str], _Review] = {}  # by zone and server


def find_doubt(server: Application, setup: ServerSetup | None) -> SundogError | None:
    """Return why the server's files must not be run as the user of its last start, or None. Raises SundogError."""
    if server.params.user is not None and (setup is None or server.params.user == setup.user.name):
        return None
    try:
        user = settle_user(server)
    except ConfigProblem as error:
        return error
    if setup is None or user.uid == setup.user.uid:
        return None
    return SundogError(
        msg(
            "{title} runs as {user}, but would next be started as {other}",
            title=server.title,
            user=setup.user.name,
            other=user.name,
        ),
        msg("restart it, or set 'user: {user}'", user=setup.user.name),
    )


def review_running(
    server: Application, setup: ServerSetup | None, shell: ServerShell, is_periodic: bool
) -> SundogError | None:
    """Like `find_doubt` in a shell with a deadline. A periodic check, or a busy host, reuses an earlier result.

    That is safe, because only root or the user can open a safe path to others.
    """
    key = (server.shell.zone, server.name)
    subject = (server.params, setup and setup.user)
    last = _reviews.get(key)
    if last is not None and last.subject != subject:
        last = None
    if last is not None and is_periodic and time.monotonic() < last.valid_until:
        return last.doubt
    limited = copy.copy(server)
    limited.shell = shell
    try:
        doubt = find_doubt(limited, setup)
    except SundogError as error:
        if last is None:
            return error
        doubt = last.doubt
    _reviews[key] = _Review(subject, time.monotonic() + REVIEW_INTERVAL_S, doubt)
    return doubt


def can_ask(server: Application, setup: ServerSetup) -> bool:
    """Return whether a doubted server can still get a request. A web server needs no program for that."""
    try:
        if server.TYPE not in _WEB_SERVERS:
            require_safe_programs(server, setup.user, [setup.installation.program])
    except UserRequired:
        return False
    return True


def select_own(
    server: Application, setup: ServerSetup | None
) -> Callable[[Sequence[ServerProcess]], list[ServerProcess]]:
    """Return the `select_processes` of a stop. A link in place of `data` must not end another user's server."""
    shell = server.shell
    try:
        access = PathInspector(shell).inspect(server.working_directory)
        if not access.redirectors:
            return server.select_processes
        written = None if server.params.user is None else shell.find_account(server.params.user)
    except SundogError:
        return server.select_processes  # storage or a name service that hangs must not fail a stop
    uids = {user.uid for user in (written, None if setup is None else setup.user) if user is not None}
    if not access.is_diverted and access.owner is not None:
        uids.update((0, access.owner))

    def select(everything: Sequence[ServerProcess]) -> list[ServerProcess]:
        found = server.select_processes(everything)
        pids = ",".join(str(process.pid) for process in found)
        rows = shell.run(["/usr/bin/ps", "-o", "pid=", "-o", "uid=", "-p", pids]).out if found else ""
        foreign = {int(pid) for pid, uid in re.findall("([0-9]{1,10}) +([0-9]{1,10})", rows) if int(uid) not in uids}
        return [process for process in found if process.pid not in foreign]

    return select


# ---- the hint, which keeps a switchover from stopping a server that no node would start again

_hinted: set[str] = set()  # the keys that the ledger has


def _hint_key(server: Application) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: a start does not need it

    return hint_key(f"user {server.shell.zone}:{server.name}")


def latest_hint(server: Application, known: Mapping[str, str] = {}) -> dict[str, str]:
    """Return the owner's hint. A server that was never refused needs no room in the ledger."""
    review = _reviews.get((server.shell.zone, server.name))
    key = _hint_key(server)
    if key in known:
        _hinted.add(key)
    if review is not None and isinstance(review.doubt, UserRequired):
        return {key: os.uname().nodename}
    return {key: _NOT_REFUSED} if review is not None and key in _hinted else {}


def check_hint(server: Application, known: Mapping[str, str]) -> list[Problem]:
    """Return the problem of a standby. A host ignores its own hint, which the next owner may not have replaced."""
    host = known.get(_hint_key(server), _NOT_REFUSED)
    if server.params.user is not None or host in (_NOT_REFUSED, os.uname().nodename):
        return []
    with suppress(SundogError):
        server.require_data()
        settle_user(server)
        return []  # this host has safe files of its own
    what = msg(
        "{title} cannot be started without the key user, because other users can change its files", title=server.title
    )
    remedy = msg("run 'sundog check' on {host}, which names the line to add", host=host)
    return [CodedProblem(UserRequired.code, what, remedy, fails_switchover=True)]


# ---- checks before a start


def find_refusal(server: Application) -> UserRequired | None:
    """Return why a start would be refused, or None. A host that does not have the server's files now finds nothing."""
    try:
        if server.params.user is None:
            server.require_data()
            settle_user(server)
    except UserRequired as error:
        return error
    except SundogError:
        pass
    return None


def review_resource(type_name: str, params: object) -> "list[ReviewFinding]":
    """Return the findings of `sundog check`. They only warn, because the file may be meant for other hosts."""
    from sundog.config.host_review import ReviewFinding
    from sundog.config.validation_errors import WARNING
    from sundog.resource.parts.application._server_classes import find_server_class
    from sundog.solaris.host import Host

    application, _ = find_server_class(type_name)
    shell = ServerShell(Host(), getattr(params, "zone", None) or "", CHECK_TIMEOUT_S)
    error = find_refusal(application(shell, params))
    return [] if error is None else [ReviewFinding("", error.what, error.remedy, WARNING)]
