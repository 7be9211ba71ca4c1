"""The health check of the NFS shares that sharenfs creates in a pool, where no nfs-share resource covers them.

Nothing restarts the NFS server for such a share. A stopped server is therefore an outage without a recovery: a restart
of the pool would also interrupt the applications that do not need NFS.
"""

from collections.abc import Sequence
from typing import NamedTuple

from sundog.messages import msg, msg_plural
from sundog.resource.parts import nfs_server, shared_datasets
from sundog.resource.parts.name_lists import abbreviate_names
from sundog.solaris.storage.path_sets import PathSet
from sundog.system.run import Run

MAX_LISTED = 3


class NfsHealth(NamedTuple):
    """`outage` says why clients cannot reach the shares. Both texts are empty if resources cover all shares."""

    warning: str = ""
    outage: str = ""


def check_uncovered(run: Run, top: str, shared: Sequence[str]) -> NfsHealth:
    """Check the file systems in `shared`, which are in the pool or replicated tree `top`. Raises CommandFailed."""
    covered = PathSet(shared_datasets.read_configured(run))
    uncovered = [name for name in shared if not covered.covers(name)]
    if not uncovered:
        return NfsHealth()
    names = abbreviate_names(uncovered, MAX_LISTED)
    outage = ""
    if not (nfs_server.is_share_changing() or nfs_server.has_server_started(run)):
        outage = msg(
            "the NFS server is not running, so clients cannot reach {names}: svcs -x {server}",
            names=names,
            server=nfs_server.SERVER,
        )
    if "/" in top:  # the clients of a replica get stale handles at every move, with or without a resource
        return NfsHealth(outage=outage)
    warning = msg_plural(
        "{names} is shared by sharenfs without an nfs-share resource, so a move loses the locks of NFSv4 clients: "
        "add one with 'dataset: {pool}', and make the address need it",
        "{names} are shared by sharenfs without an nfs-share resource, so a move loses the locks of NFSv4 clients: "
        "add one with 'dataset: {pool}', and make the address need it",
        len(uncovered),
        names=names,
        pool=top,
    )
    return NfsHealth(warning, outage)
