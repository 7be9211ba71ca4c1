"""nas: an NFS mount, of a server that is no host of the cluster. Each step can end where that server is silent.

A hard mount keeps its users waiting until the server is back, which is right for their data and bad for who looks at
it: so a process of its own looks, and unmounts.
"""

import re
import sys
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.kinds import MOVE, Condition, Permit, Problem, State
from sundog.resource.parts import mounting
from sundog.resource.parts.mounting import MountOptions, Mountpoint
from sundog.solaris.host import Host
from sundog.solaris.run import CommandFailed

TITLE = "NFS mount"
EXAMPLE = "{type: nas, source: 'filer:/export/shop', mountpoint: /shop}"
METHODS_S = (120, 300)
STARTING = "is being mounted"
STOPPING = "is being unmounted"

MOUNT_S = 110.0
UNMOUNT_S = 30.0  # after that it is unmounted by force, whose time is the same
REACH_S = 8.0
#: As `python -c REACH SERVER PORT TRIES`: to look a name up may hang as well.
REACH = """import socket, sys, time
for attempt in range(int(sys.argv[3])):
    time.sleep(min(attempt, 1))
    try:
        socket.create_connection((sys.argv[1], int(sys.argv[2])), 5).close()
        sys.exit(0)
    except OSError:
        pass
sys.exit(1)"""


class Export(Field):
    """What a server exports: HOST:/PATH."""

    kind = "what an NFS server exports"
    example = "filer:/export/shop"

    @classmethod
    def objection(cls, text: str) -> str:
        if not text.partition(":/")[0] or ":/" not in text:
            return "it is not HOST:/PATH"
        return "it has a blank" if " " in text else super().objection(text)

    @property
    def server(self) -> str:
        return self.partition(":/")[0].strip("[]")


class Params(NamedTuple):
    source: Annotated[Export, "server and path"]
    mountpoint: Annotated[Mountpoint, "where it is mounted"]
    options: Annotated[Optional[MountOptions], "options of mount(8)", "hard, interruptible"] = None


def start(host: Host, p: Params, permit: Permit) -> None:
    """Raises PlaceTaken, CommandFailed."""
    if mounting.is_mounted(host, p.source, p.mountpoint):
        return
    done = mounting.mount(host, "nfs", p.source, p.mountpoint, p.options or "", MOUNT_S)
    if not done.ok:
        raise CommandFailed(done, f"ping {p.source.server}; showmount -e {p.source.server}")


def stop(host: Host, p: Params) -> None:
    """Unmount it, by force where the server is silent. Raises FileSystemBusy, CommandFailed."""
    mounting.unmount(host, p.source, p.mountpoint, UNMOUNT_S, deaf=True)


def probe(host: Host, p: Params) -> State:
    return mounting.look(host, p.source, p.mountpoint)


def second_look(host: Host, p: Params) -> State:
    """Past the mount: does the server take a connection from here? Another host may reach it.

    It is asked for the whole time of a look: a server whose second head takes over is silent for all hosts alike.
    """
    if reaches(host, p, mounting.SECOND_LOOK_S, tries=int(mounting.SECOND_LOOK_S)):
        return State(Condition.UNKNOWN, f"{p.source.server} takes connections, and {p.mountpoint} does not answer")
    return State(Condition.FAILED, f"this host does not reach {p.source.server}", MOVE)


def reaches(host: Host, p: Params, within_s: float = REACH_S, tries: int = 1) -> bool:
    return host.run([sys.executable, "-IS", "-c", REACH, p.source.server, port(p), str(tries)], timeout_s=within_s).ok


def port(p: Params) -> str:
    named = re.search(r"(?:^|,)port=([1-9]\d*)", p.options or "")
    return named[1] if named else "2049"


def holders(host: Host, p: Params) -> list[str]:
    return mounting.holders(host, p.mountpoint)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Is the place free, and would the server be reached from here?"""
    return mounting.left_here(host, p.source, p.mountpoint) + prerequisites(host, p, known, {})


def prerequisites(host: Host, p: Params, known: Mapping[str, str], files: Mapping[str, str]) -> list[Problem]:
    if reaches(host, p):
        return []
    return [
        Problem(
            f"this host does not reach {p.source.server}, port {port(p)}",
            f"ping {p.source.server}; getent hosts {p.source.server}",
        )
    ]
