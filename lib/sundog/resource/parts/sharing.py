"""What the types that share have in common: the folder, the row in sharetab(5), the service that answers clients."""

import contextlib
import os
from typing import Optional

from sundog.config.fields import Field, Fmri, TablePath, strangers
from sundog.errors import ConfigProblem
from sundog.kinds import Condition, Permit, Problem, State
from sundog.resource import service
from sundog.resource.parts.mounting import refuse_link
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed
from sundog.solaris.storage import shares


class SharedFolder(TablePath):
    """What clients of the group see. It is to be shared before they can ask: its address needs it."""

    kind = "the path of a folder"
    example = "/shop/files"
    before_address = True


class ShareOptions(Field):
    """What follows -o of share(8)."""

    kind = "options of share(8)"
    example = "rw=@10.0.0.0/24,root=10.0.0.5"

    @classmethod
    def objection(cls, text: str) -> str:
        # An IPv6 client is in brackets (inet_matchaddr.c); "~" separates the mappings of uidmap (share_nfs(8)).
        return strangers(text, ",=_-.:/@*[]~") if text else "it is empty"


def found(kind: str, place: str, name: str = "") -> Optional[shares.Share]:
    """A row without a name may be of any."""
    return next(
        (
            one
            for one in shares.shares()
            if (one.kind, one.place) == (kind, place) and (not name or one.name in ("", name))
        ),
        None,
    )


def check_folder(place: str) -> None:
    """Raises ConfigProblem."""
    if not os.path.isdir(place):
        raise ConfigProblem(
            f"there is no folder {place} to be shared", "have the resource need that of the file system it is on"
        )
    refuse_link(place)


def serve(host: Host, server: str) -> None:
    """Have the server run, with what it requires: rpc/bind, idmap. Raises ConfigProblem, ServiceFailed."""
    p = service.Params(Fmri(server))
    if not service.settled(service.seen(host, p), *service.RUNNING):
        with contextlib.suppress(CommandFailed):  # the server's state counts, not a complaint of a dependency
            smf.act(host.run, "enable", ["-rt"], [server])
        service.start(host, p, Permit(0, False, ""))


def look(host: Host, kind: str, server: str, place: str, name: str = "") -> State:
    """By the table and SMF, which ask no file system."""
    if found(kind, place, name) is None:
        return State(Condition.OFFLINE, f"{place} is not shared")
    state = service.probe(host, service.Params(Fmri(server)))
    return state if state.condition is not Condition.ONLINE else state._replace(detail=f"{place} is shared")


def lacking(host: Host, server: str, package: str) -> list[Problem]:
    """Has this host the server, and is it well? It need not run: a start switches it on."""
    seen = smf.states(host.run, server).get(server)
    if seen is None:
        return [Problem(f"this host has no {server}", f"pkg install {package}")]
    return (
        [Problem(f"{server} is in maintenance on this host", f"svcs -x {server}")]
        if seen.state == smf.MAINTENANCE
        else []
    )
