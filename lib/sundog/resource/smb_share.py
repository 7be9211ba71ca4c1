"""smb-share: a folder of the group that Windows clients open. After its file system, before its address.

The server and its place in a domain belong to each host. Clients come back by themselves after a move; files that they
had open are to be opened again.
"""
from typing import Annotated, List, Mapping, NamedTuple, Optional

from sundog.config.fields import Field
from sundog.kinds import Permit, Problem, State
from sundog.resource.parts import sharing
from sundog.resource.parts.sharing import SharedFolder, ShareOptions
from sundog.solaris.host import Host
from sundog.solaris.storage import shares

TITLE = "SMB share"
EXAMPLE = "{type: smb-share, path: /shop/files, name: files}"
STARTING, STOPPING = "is being shared", "is being unshared"

SERVER = "svc:/network/smb/server:default"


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
    """Raises ConfigProblem, CommandFailed, ServiceFailed."""
    sharing.check_folder(p.path)
    # The server comes first: without it share(8) does nothing, with status 0 (libshare_smb.c, smb_enable_resource).
    sharing.serve(host, SERVER)
    listed = sharing.found("smb", p.path, p.name)
    if listed is None or not listed.name:
        shares.share(host.run, "smb", p.path, p.name, p.options or "")


def stop(host: Host, p: Params) -> None:
    """Raises CommandFailed."""
    if sharing.found("smb", p.path, p.name) is not None:
        shares.unshare(host.run, "smb", p.path)


def probe(host: Host, p: Params) -> State:
    return sharing.look(host, "smb", SERVER, p.path, p.name)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> List[Problem]:
    return sharing.lacking(host, SERVER, "service/file-system/smb")
