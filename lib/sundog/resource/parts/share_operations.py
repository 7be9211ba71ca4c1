"""Code common to NFS and SMB shares: the shared directory, its row in sharetab(5), and the server's SMF service."""

import contextlib
import os

from sundog.config.fields import Field, Fmri, TablePath, strangers
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource import service
from sundog.resource.parts.mount_operations import refuse_symlink
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import shares
from sundog.system.run import CommandFailed

_CLAUSE_OPTIONS = ("rw", "ro", "rw=", "ro=", "root=", "none=", "root_mapping=", "window=", "uidmap=", "gidmap=")


class SharedDirectory(TablePath):
    """A directory that clients access. It must be shared before they connect, so the group's address depends on it."""

    kind = msg("the path of a directory")
    example = "/shop/files"
    before_address = True


class ShareOptions(Field):
    """The argument of `share -o`."""

    kind = msg("options of share(8)")
    example = "rw=@10.0.0.0/24,root=10.0.0.5"

    @classmethod
    def objection(cls, text: str) -> str:
        # An IPv6 client is in brackets (inet_matchaddr.c); "~" separates the mappings of uidmap (share_nfs(8)).
        return strangers(text, ",=_-.:/@*[]~") if text else msg("it is empty")


def find_missing_access_list(options: str | None) -> str:
    """Return an example of an access list if the options admit a client that they do not name, and else "".

    Each `sec=` or `secure` begins a clause with lists of its own. A clause without a list gives all clients write
    access, and so does a bare `rw`; a bare `ro` lets all of them read (share_nfs(8)). An empty list is the same as none
    (mountd.c, in_access_list; smb_util.c, smb_chk_hostaccess).
    """
    clauses: list[set[str]] = [set()]
    for option in (options or "").split(","):
        name, _, value = option.partition("=")
        if name in ("sec", "secure"):
            clauses.append(set())
        clauses[-1].add(f"{name}=" if value else name)
    if len(clauses) > 1 and clauses[0].isdisjoint(_CLAUSE_OPTIONS):
        del clauses[0]  # options such as anon= apply to all clauses, and do not begin one for the default sec=sys
    is_limited = all(clause & {"rw=", "ro="} and clause.isdisjoint(("rw", "ro")) for clause in clauses)
    return "" if is_limited else "options: 'rw=@10.0.0.0/24'"


def find_share(kind: str, path: str, name: str = "") -> shares.Share | None:
    """Return the matching row of the share table, or None. A row without a name matches any name."""
    return next(
        (
            share
            for share in shares.list_shares()
            if (share.protocol, share.path) == (kind, path) and (not name or share.name in ("", name))
        ),
        None,
    )


def check_directory(path: str) -> None:
    """Raise ConfigProblem unless the path is a directory and contains no symbolic link."""
    if not os.path.isdir(path):
        error = ConfigProblem(
            msg("there is no directory {path} to share", path=path),
            msg("add the resource of its file system to the share's needs"),
        )
        raise rate(error, FailsBecauseOf(path))
    refuse_symlink(path)


def start_server(host: Host, server: str) -> None:
    """Start the server and its dependencies, such as rpc/bind and idmap. Raises ConfigProblem, ServiceFailed."""
    params = service.Params(Fmri(server))
    if not service.is_settled(service.read_state(host, params), *service.RUNNING_STATES):
        with contextlib.suppress(CommandFailed):  # only the server's state matters, not an error of a dependency
            smf.run_svcadm(host.run, "enable", ["-rt"], [server])
        service.start(host, params, Permit(0, False, ""))


def check_share(host: Host, kind: str, server: str, path: str, name: str = "") -> State:
    """Check the share by the share table and SMF, without touching any file system."""
    if find_share(kind, path, name) is None:
        return State(Condition.OFFLINE, msg("{path} is not shared", path=path))
    state = service.probe(host, service.Params(Fmri(server)))
    return (
        state if state.condition is not Condition.ONLINE else state._replace(detail=msg("{path} is shared", path=path))
    )


def server_problems(host: Host, server: str, package: str) -> list[Problem]:
    """Check that the server is installed and could start. It need not run, because the start enables it."""
    instance = smf.read_states(host.run, server).get(server)
    if instance is None:
        return [
            CodedProblem("software-missing", msg("this host has no {server}", server=server), f"pkg install {package}")
        ]
    if instance.state == smf.MAINTENANCE:
        return [service.describe_maintenance(server)]
    if instance.state in service.RUNNING_STATES:
        return []
    return list(service.find_dependency_problems(host, service.Params(Fmri(server)), enables_them=True))
