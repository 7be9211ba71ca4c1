"""smb-share: a folder of the group that Windows clients open. After its file system, before its address.

The server and its place in a domain belong to each host. Clients come back by themselves after a move; files that they
had open are to be opened again.
"""

from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import Field, Fmri
from sundog.errors import ConfigProblem
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.resource import nfs_share, service
from sundog.resource.parts import sharing, smbserver
from sundog.resource.parts.sharing import SharedFolder, ShareOptions
from sundog.solaris.host import Host
from sundog.solaris.storage import shares

TITLE = "SMB share"
EXAMPLE = "{type: smb-share, path: /shop/files, name: files}"
STARTING = "is being shared"
STOPPING = "is being unshared"

SERVER = smbserver.SERVER


class ShareName(Field):
    """What clients open: SERVER, then this."""

    kind = "the name of a share"
    example = "files"
    exclusive = "SMB share"

    @classmethod
    def objection(cls, text: str) -> str:
        odd = next((c for c in text if c in '"/\\[]:|<>+;,?*=@' or not c.isprintable()), "")
        if not text.strip() or text.startswith("-"):
            return "it is empty, or begins with '-'"
        return f"it has {odd!r}" if odd else "it is longer than 80 characters" if len(text) > 80 else ""

    @property
    def refusal(self) -> str:
        return "the SMB server has a share of that name itself" if self.lower() in smbserver.BUILT_IN else ""

    @property
    def identity(self) -> str:
        return self.lower()


class SmbFolder(SharedFolder):
    """It has one name: illumos lists a folder once, and unshare ends all its names."""

    exclusive = "SMB folder"


class Params(NamedTuple):
    path: Annotated[SmbFolder, "the folder"]
    name: Annotated[ShareName, "what clients call it"]
    options: Annotated[Optional[ShareOptions], "options of share_smb(8)", "none"] = None


def start(host: Host, p: Params, permit: Permit) -> None:
    """Raises ConfigProblem, ShareUnchanged, CommandFailed, ServiceFailed."""
    check_start(host, p, {})
    # The server comes first: without it share(8) does nothing, with status 0 (libshare_smb.c, smb_enable_resource).
    sharing.serve(host, SERVER)
    with nfs_share.turn():
        listed = sharing.found("smb", p.path, p.name)
        if listed is None or not listed.name:
            server_started_at = smbserver.started_at(host.run)
            shares.share(host.run, "smb", p.path, p.name, p.options or "")
            if is_transient(p):
                smbserver.record(p.name, server_started_at)


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Raises ConfigProblem."""
    sharing.check_folder(p.path)
    refusal = ShareName(p.name).refusal
    if refusal:
        raise ConfigProblem(f"the share cannot be called {p.name}: {refusal}", "give it another name")


def is_transient(p: Params) -> bool:
    """Is it listed as illumos lists a share that only the server's memory has: without its name?"""
    listed = sharing.found("smb", p.path, p.name)
    return listed is not None and not listed.name


def stop(host: Host, p: Params) -> None:
    """Raises ShareUnchanged, CommandFailed."""
    with nfs_share.turn():
        in_server = is_transient(p) or bool(smbserver.recorded(p.name))
        if sharing.found("smb", p.path, p.name) is not None:
            shares.unshare(host.run, "smb", p.path)
        if in_server and service.seen(host, service.Params(Fmri(SERVER))).state in service.RUNNING:
            smbserver.withdraw(host.run, p.path, p.name)
        smbserver.forget(p.name)


def probe(host: Host, p: Params) -> State:
    state = sharing.look(host, "smb", SERVER, p.path, p.name)
    if state.condition is Condition.ONLINE and smbserver.has_lost(host.run, p.name):
        return State(Condition.OFFLINE, f"the SMB server has restarted, and no longer has the share {p.name}")
    if state.condition is not Condition.ONLINE and nfs_share.changing():
        return State(Condition.UNKNOWN, f"{state.detail} while another share starts or stops")
    return state


def keep(host: Host, p: Params) -> None:
    """Begin to watch the server of a share that an earlier version has made."""
    if is_transient(p) and not smbserver.recorded(p.name):
        smbserver.record(p.name, smbserver.started_at(host.run))


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    if sharing.found("smb", p.path, p.name) is None:
        return None
    return Activity(f"{p.path} is shared by SMB", f"unshare -F smb {p.path}", adoptable=True)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    return sharing.lacking(host, SERVER, "service/file-system/smb")
