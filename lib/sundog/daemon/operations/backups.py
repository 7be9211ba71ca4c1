"""The coordinator's part in backups, and in accepting the pools of a restored cluster (resource/parts/restored.py)."""

from functools import partial

from sundog.daemon.operations import Answer, Call, one_line
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.resource.parts import restored


async def backup_written(call: Call, file: str, by: str) -> Answer:
    call.daemon.tell("BACKUP-WRITTEN", "notice", one_line(f"{by or 'a program'} has written a backup to {file}"))
    return {"ok": True}


async def accept_everywhere(call: Call, group: str) -> bool:
    """Returns whether a node had a pending pool. One that does not answer goes on refusing it, which is safe."""
    own = await accept_here(call, group)
    peers = call.daemon.peers
    answers = await peers.ask_all({"op": "accept-restored", "group": group}, peers.up())
    return any(answer.get("changed") for answer in (own, *answers.values()))


async def accept_here(call: Call, group: str) -> Answer:
    found = call.daemon.settlement.cluster.groups.get(group)
    pools = found.pools if found else ()
    try:
        return {"ok": True, "changed": await in_thread(call.daemon.loop, partial(restored.release, pools))}
    except OSError as error:
        raise SundogError(f"{restored.FOLDER}: {error.strerror}") from None


HANDLERS = {"backup-written": backup_written, "accept-restored": accept_here}
