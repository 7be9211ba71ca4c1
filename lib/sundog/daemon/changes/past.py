"""What the cluster remembers: earlier configurations, and how long its groups took."""
import os
from functools import partial
from typing import Dict, Iterable

from sundog.daemon.loop import Daemon
from sundog.daemon.settings.history import KEPT, Record
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.incident.experience import Times


async def times(daemon: Daemon, groups: Iterable[str]) -> Dict[str, Times]:
    try:
        found = await daemon.children.call("sundog.incident.experience:of_folder", groups=list(groups),
                                           folder=os.path.dirname(daemon.journal.path))
    except SundogError:                 # an unreadable chronicle must not prevent a change
        found = {}
    return {name: Times(*found.get(name, ())) for name in groups}


async def configuration(daemon: Daemon, version: int, here: bool = False) -> Record:
    """Its version, source and files; 0: the one in force. `here`: no other host is asked. Raises SundogError."""
    settlement, newest = daemon.settlement, daemon.node.ledger.config_version
    version = version or newest
    if version == settlement.version or not daemon.node.ledger.config_digest:
        return {"version": newest, "source": settlement.cluster.source, "files": dict(settlement.cluster.files)}
    found = None
    if 0 < version <= newest:
        found = await in_thread(daemon.loop, partial(settlement.history.get, version))
        if found is None and not here:
            answers = await daemon.peers.ask_all({"op": "export", "version": version, "here": True}, daemon.peers.up())
            found = next((answer for answer in answers.values() if answer.get("ok")), None)
    if found is None:
        raise SundogError(f"no host has configuration {version}; {newest} is in force, and the last {KEPT} are kept",
                          "sundog rollback --list")
    return {key: found[key] for key in ("version", "source", "files")}
