"""nfs-share: a folder of the group that NFS clients mount. After its file system, before its address.

NFSv4 clients get their locks back from another host only if that knows them, and gives them time (its grace period).
What a server knows of them is in /var/nfs. It is kept beside the folder as well, and the next host's server reads it
when that begins (nfs4_state.c, rfs4_ss_init; nfsd.c); one that runs already is begun anew for it.
"""

import contextlib
from typing import Annotated, ContextManager, Mapping, NamedTuple, Optional

from sundog.config.fields import AbsPath, Fmri
from sundog.errors import SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.resource import service
from sundog.resource.parts import sharing, smbserver
from sundog.resource.parts.sharing import SharedFolder, ShareOptions
from sundog.solaris import lock, smf
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.storage import shares

TITLE = "NFS share"
EXAMPLE = "{type: nfs-share, path: /shop/files, options: 'rw=@10.0.0.0/24'}"
STARTING = "is being shared"
STOPPING = "is being unshared"

SERVER = "svc:/network/nfs/server:default"
INSTANCES = "svc:/system/sundog/resource/nfs-share:*"
SHELL = "/sbin/sh"
KNOWN = "/var/nfs/v4_state"
GRACE = "/var/nfs/v4_oldstate"
KEPT = ".nfs-clients"
LOCK = "/var/run/sundog/nfs.lock"
COPY_S = 20.0
#: As `sh -c SCRIPT sundog KNOWN GRACE PLACE`; a host whose server never ran has no such folders. In the grace period a
#: client that has not come back yet is in the second alone. A client's file has a name of its own (rfs4_ss_clid).
KEEP = (
    'test -d "$1" && test -d "$2" || exit 0; test -d "$3" && '
    'test "$( (ls "$1"; ls "$2") | sort -u)" = "$(ls "$3")" && exit 0; rm -rf "$3.new"; mkdir -m 700 "$3.new" && '
    'for from in "$2" "$1"; do for one in "$from"/*; do test ! -f "$one" || cp -p "$one" "$3.new" || exit 1; done; '
    'done && rm -rf "$3" && mv "$3.new" "$3"'
)
#: As `sh -c SCRIPT sundog PLACE GRACE KNOWN`. What a client has put in the place is not taken for ours.
BRING = (
    'test -O "$1" && test -d "$2" || exit 0; cd "$1" || exit 1; for one in *; do '
    'test ! -f "$one" || test -e "$2/$one" || test -e "$3/$one" || { cp -p "$one" "$2" && echo "$one"; }; done'
)


class ClientsFolder(AbsPath):
    """It is replaced whole: under a name of its own nothing else can be lost."""

    kind = "the path of a folder for this alone"
    example = f"/shop/{KEPT}"

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or ("" if text.endswith(f"/{KEPT}") else f"its last part is not {KEPT}")


class Params(NamedTuple):
    path: Annotated[SharedFolder, "the folder"]
    options: Annotated[Optional[ShareOptions], "options of share_nfs(8)", "all may read and write"] = None
    clients: Annotated[
        Optional[ClientsFolder], "where it is kept who the clients are", "`.nfs-clients` in the folder"
    ] = None


def start(host: Host, p: Params, permit: Permit) -> None:
    """Raises ConfigProblem, CommandFailed, ServiceFailed."""
    check_start(host, p, {})  # a pool that hangs must not hold the turn
    with turn():
        # Also if it is shared: on Solaris 11.4 a share is kept in the pool, and after a crash the import publishes it.
        if bring(host, p):
            begin_anew(host)
        before = sharing.found("nfs", p.path)
        if before is None or p.options and differ(before.options, p.options):
            share(host, p.path, p.options or "")
        sharing.serve(host, SERVER)


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Raises ConfigProblem."""
    sharing.check_folder(p.path)


def share(host: Host, path: str, options: str) -> None:
    """Share a folder. NFS may nest with SMB only if it comes first, so the cluster's SMB shares are redone after it.

    Raises NestedShare where another share is in the way, ShareUnchanged, CommandFailed.
    """
    try:
        shares.share(host.run, "nfs", path, options=options)
        return
    except shares.NestedShare:
        in_the_way = smbserver.nested_with(host.run, path)
        if not in_the_way:
            raise
    with contextlib.ExitStack() as afterwards:
        for one in in_the_way:
            shares.unshare(host.run, "smb", one.place)
            afterwards.callback(shares.share, host.run, "smb", one.place, one.name, one.options)
        shares.share(host.run, "nfs", path, options=options)


def differ(listed: str, wanted: str) -> bool:
    """The table names the usual security mode unasked."""
    return bool(({*listed.split(",")} ^ {*wanted.split(",")}) - {"sec=sys"})


def turn() -> ContextManager[bool]:
    """One share of the host at a time: SMF runs their methods at once, and all have one server."""
    return lock.exclusive(LOCK, wait=True)


def changing() -> bool:
    """Has a share its turn?"""
    return lock.is_locked(LOCK)


def bring(host: Host, p: Params) -> bool:
    """Tell this host's server of the clients that it does not know yet. Are there any?"""
    done = host.run([SHELL, "-c", BRING, "sundog", place(p), GRACE, KNOWN], timeout_s=COPY_S)
    if not done.ok:
        log(f"sundog: NFSv4 clients of {p.path} lose their locks: {done.last_line or 'who they are is not readable'}")
    return bool(done.out.strip())


def place(p: Params) -> str:
    return p.clients or f"{p.path}/{KEPT}"


def begin_anew(host: Host) -> None:
    """It reads of the clients only when it begins. What was shared for a while only its stop has forgotten."""
    server = service.Params(Fmri(SERVER))
    if smf.states(host.run, SERVER).get(SERVER, smf.Seen(smf.DISABLED, "-")).state != smf.ONLINE:
        return
    before = [one for one in shares.shares() if one.kind == "nfs"]
    ours = smf.each(host.run, "sundog/path", INSTANCES).values()
    service.stop(host, server)
    # A server that answers without a share tells its clients that their files are gone.
    share_again(host, [one for one in before if one.place in ours])
    sharing.serve(host, SERVER)
    # The host's own come last: the server brings back those that are stored, and share(8) would overwrite them.
    share_again(host, before)


def share_again(host: Host, before: list[shares.Share]) -> None:
    """One that fails keeps neither the others nor the server away."""
    for one in before:
        if sharing.found("nfs", one.place) is None:
            try:
                share(host, one.place, one.options)
            except SundogError as error:
                log(f"sundog: {one.place} is not shared again: {error}")


def stop(host: Host, p: Params) -> None:
    """Raises CommandFailed."""
    with turn():
        if sharing.found("nfs", p.path) is None:
            return
        wrong = keep(host, p)
        if wrong:
            log(f"sundog: who the NFSv4 clients of {p.path} are cannot be noted: {wrong}")
        shares.unshare(host.run, "nfs", p.path)


def keep(host: Host, p: Params) -> str:
    """Note beside the folder who its clients are now; why that cannot be done."""
    try:
        done = host.run([SHELL, "-c", KEEP, "sundog", KNOWN, GRACE, place(p)], timeout_s=COPY_S)
    except SundogError as error:
        return error.what
    return "" if done.ok else done.last_line or "it took too long"


def probe(host: Host, p: Params) -> State:
    state = sharing.look(host, "nfs", SERVER, p.path)
    if state.condition is not Condition.ONLINE and changing():
        return State(Condition.UNKNOWN, f"{state.detail} while another share starts or stops")
    return state


def activity(host: Host, p: Params, known: Mapping[str, str]) -> Optional[Activity]:
    if sharing.found("nfs", p.path) is None:
        return None
    return Activity(f"{p.path} is shared by NFS", f"unshare -F nfs {p.path}", adoptable=True)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    return sharing.lacking(host, SERVER, "service/file-system/nfs")
