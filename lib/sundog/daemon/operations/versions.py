"""Operations on the list of configuration versions."""

from sundog.daemon.changes import past, versions
from sundog.daemon.operations import Answer, Call
from sundog.daemon.settings.history import Summary


async def list_versions(call: Call, here: bool, previous: bool) -> Answer:
    daemon = call.daemon
    newest = call.daemon.node.ledger.config_version
    await daemon.settlement.remember()
    target = {"previous": await past.rollback_target(daemon, 0, newest)} if previous and newest > 1 else {}
    return {
        "ok": True,
        "version": newest,
        "here": daemon.settlement.version,
        **target,
        "versions": await versions.listing(daemon, newest, here),
    }


async def take_summary(
    call: Call, version: int, time: int, change: str, author: str, comment: str, digest: str, undoes: int
) -> Answer:
    summary = Summary(version, time, change, author, comment, digest, original=True, undoes=undoes)
    await versions.store(call.daemon, summary)
    return {"ok": True}


HANDLERS = {"versions": list_versions, "version-summary": take_summary}
