"""The coordinator's part in backups, and in accepting the pools of a restored cluster
(resource/parts/_pool/first_import_after_restore.py).
"""

from functools import partial

from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg, strerror
from sundog.resource.parts._pool import first_import_after_restore


async def log_backup(call: ClientCall, file: str, by: str) -> Answer:
    # support/anonymous/name_finder.py finds the user's name by this wording.
    call.daemon.log(
        "BACKUP-WRITTEN",
        "notice",
        one_line(msg("{user} has written a backup to {file}", user=by or msg("a program"), file=file)),
    )
    return {"ok": True}


async def accept_pools_on_all_nodes(call: ClientCall, group: str) -> bool:
    """Accept the group's restored pools on all nodes. Return whether any node had a pending pool.

    A node that does not respond continues to refuse the pool, which is safe.
    """
    local = await accept_local_pools(call, group)
    peers = call.daemon.peers
    replies = await peers.ask_all({"op": "accept-restored", "group": group}, peers.up())
    return any(reply.get("changed") for reply in (local, *replies.values()))


async def accept_local_pools(call: ClientCall, group: str) -> Answer:
    configured = call.daemon.rollout.cluster.groups.get(group)
    pools = configured.pools if configured else ()
    try:
        return {
            "ok": True,
            "changed": await in_thread(call.daemon.loop, partial(first_import_after_restore.release, pools)),
        }
    except OSError as error:
        raise SundogError(
            msg("{directory}: {error}", directory=first_import_after_restore.DIRECTORY, error=strerror(error))
        ) from None


HANDLERS = {"backup-written": log_backup, "accept-restored": accept_local_pools}
