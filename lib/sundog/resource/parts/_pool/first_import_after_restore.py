"""Guards the first import of each pool after `sundog restore`.

A restored cluster has a new ledger, which records neither the last owner of a pool nor which half of a mirror is
current. Until the ledger knows the pool again, the pool is therefore imported only without force, with all its devices,
and with the GUID in the backup. `sundog group accept` lifts these restrictions for a group. A half of a mirror that is
then missing is given up, and detached as after any accepted loss (pool_stale_check.py).
"""

import contextlib
import os
from collections.abc import Iterable, Mapping, Sequence

from sundog.atomic_files import rename, sync_directory, write_atomically
from sundog.directories import make_directory
from sundog.errors import ConfigProblem
from sundog.kinds import FIRST_IMPORT, Permit, Problem, accept
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.solaris.host import Host
from sundog.solaris.storage import zpool

#: Contains a file for each pending pool, which holds its GUID or is empty.
DIRECTORY = "/var/sundog/restored"
#: An operator's consent adds this to the name of the file. No pool has such a name.
_ACCEPTED = "@accepted"


class PoolUnverified(ConfigProblem):
    """After a restore, an operator has to decide whether the pool may be served."""


def mark_pending(pools: Mapping[str, str]) -> None:
    """Mark pools, given as name -> GUID, as not yet served since the restore. Raises OSError."""
    if pools:
        make_directory(os.path.dirname(DIRECTORY), 0o700)
        make_directory(DIRECTORY, 0o700)
    for pool, guid in pools.items():
        write_atomically(os.path.join(DIRECTORY, os.path.basename(pool)), guid.encode())


def pending_pools() -> dict[str, str]:
    """Return the GUID of each pending pool by name, or "" if the backup had none. Raises OSError."""
    guids = {}
    for pool in os.listdir(DIRECTORY) if os.path.isdir(DIRECTORY) else ():
        if pool.endswith(_ACCEPTED):
            continue
        with contextlib.suppress(FileNotFoundError), open(os.path.join(DIRECTORY, pool), "rb") as file:
            guids[pool] = file.read().decode("ascii", "replace")
    return guids


def release(pools: Iterable[str]) -> bool:
    """Accept these pools as they are. Return whether any of them was pending. Raises OSError."""
    released = pending_pools().keys() & set(pools)
    for pool in released:
        with contextlib.suppress(FileNotFoundError):
            rename(os.path.join(DIRECTORY, pool), os.path.join(DIRECTORY, pool + _ACCEPTED))
    return bool(released)


def is_pending(pool: str, known: Mapping[str, str]) -> bool:
    """Return whether the pool has not been served since the restore.

    The ledger records a pool's GUID when its group is online, so the files of a pool that it knows are removed.
    """
    path = os.path.join(DIRECTORY, pool)
    if f"pool {pool}" not in known:
        return os.path.exists(path)
    for outdated in filter(os.path.exists, (path, path + _ACCEPTED)):
        with contextlib.suppress(OSError):
            os.unlink(outdated)
            sync_directory(DIRECTORY)
    return False


def _with_accepted_loss(pool: str, permit: Permit) -> Permit:
    """Give up a missing half if an operator has accepted the pool, and no owner has served it or been lost since."""
    key = f"pool {pool}"
    if key in permit.known or not os.path.exists(os.path.join(DIRECTORY, pool + _ACCEPTED)):
        return permit
    from sundog.core.ledger import device_tags  # imported late: few starts follow a restore

    if device_tags.current_tags(permit.known, key) or device_tags.lost_owner_key(key) in permit.known:
        return permit
    consent = {device_tags.lost_owner_key(key): "", device_tags.lost_half_key(key): "yes"}
    return permit._replace(known={**permit.known, **consent})


def checked_permit(host: Host, pool: str, permit: Permit) -> Permit:
    """Return the permit with which the pool may be imported. Raises PoolUnverified, CommandFailed."""
    if not is_pending(pool, permit.known):
        return _with_accepted_loss(pool, permit)
    if zpool.read_health(host.run, pool) is None:
        for problem in import_problems(pool, zpool.list_importable(host.run), permit.known):
            raise PoolUnverified(*problem)
    guid = pending_pools().get(pool, "")
    # Force only proves that a node of this cluster has stopped writing. The last writer may belong to the old one.
    return permit._replace(force=False, known={**permit.known, f"pool {pool}": guid} if guid else permit.known)


def import_problems(pool: str, listed: Sequence[zpool.ImportablePool], known: Mapping[str, str]) -> list[Problem]:
    """Return the reasons why a pending pool must not be imported, given the listing of `zpool import`."""
    named = [entry for entry in listed if entry.name == pool]
    if not named or FIRST_IMPORT in known or not is_pending(pool, known):
        return []
    candidate = named[0]
    guid = pending_pools().get(pool, "")
    if len(named) > 1:
        return [
            CodedProblem(
                "storage-mismatch",
                msg("after a restore, this host sees {count} pools named {pool}", count=len(named), pool=pool),
                msg("rename those that are not current: zpool import ID NEWNAME && zpool export NEWNAME"),
            )
        ]
    if guid not in ("", candidate.guid):
        return [
            CodedProblem(
                "storage-mismatch",
                msg(
                    "pool {pool} has GUID {guid}, and the restored backup has {backup_guid}",
                    pool=pool,
                    guid=candidate.guid,
                    backup_guid=guid,
                ),
                msg("connect the right disks; if the pool was replaced on purpose: {command}", command=accept()),
            )
        ]
    if candidate.state == "DEGRADED":
        return [
            CodedProblem(
                "storage-unusable",
                msg("after a restore, pool {pool} is missing a device, which may hold newer data", pool=pool),
                msg("connect all its disks; or, to serve it as it is: {command}", command=accept()),
            )
        ]
    if candidate.is_imported_elsewhere or "last accessed by another system" in candidate.status:
        return [
            CodedProblem(
                "storage-unusable",
                msg(
                    "pool {pool} was not exported before the restore, and another host may still write to it", pool=pool
                ),
                msg(
                    "switch the old hosts off, then: zpool import -f -N -o cachefile=none {pool} && zpool "
                    "export {pool}",
                    pool=pool,
                ),
            )
        ]
    return []
