"""Operations on the list of configuration versions."""

from sundog.daemon.config.history import VersionSummary
from sundog.daemon.config_changes import past_versions_and_durations, version_list_sync
from sundog.daemon.operations import Answer, ClientCall


async def list_versions(call: ClientCall, here: bool, previous: bool) -> Answer:
    daemon = call.daemon
    newest = call.daemon.node.ledger.config_version
    await daemon.rollout.save_to_history()
    target = (
        {"previous": await past_versions_and_durations.rollback_target(daemon, 0, newest)}
        if previous and newest > 1
        else {}
    )
    return {
        "ok": True,
        "version": newest,
        "here": daemon.rollout.version,
        **target,
        "versions": await version_list_sync.list_versions(daemon, newest, here),
    }


async def receive_summary(
    call: ClientCall,
    version: int,
    time: int,
    change: str,
    author: str,
    comment: str,
    digest: str,
    undoes: int,
    adopted: str = "",
) -> Answer:
    summary = VersionSummary(
        version, time, change, author, comment, digest, original=True, undoes=undoes, adopted=adopted
    )
    await version_list_sync.store_summary(call.daemon, summary)
    return {"ok": True}


HANDLERS = {"versions": list_versions, "version-summary": receive_summary}
