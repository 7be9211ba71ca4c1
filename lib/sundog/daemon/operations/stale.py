"""Operations behind `sundog group online --accept-loss`: find the stale devices, and record the operator's consent."""

import asyncio
from functools import partial
from typing import Any, Callable, Mapping

from sundog.config.model import Group
from sundog.core.group import mirrors, staleness
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, GroupEntry
from sundog.core.ledger.requests import AcceptDataLoss
from sundog.daemon.answers.status import UnknownGroup, utc
from sundog.daemon.loop import Daemon
from sundog.daemon.operations import Answer, Call, one_line
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.resource.parts import poolcheck, poollabels
from sundog.resource.parts.preflight import once
from sundog.solaris.run import Run

_SETTLED_WITHIN_S = 10.0
_POLL_S = 0.05

Finding = dict[str, Any]


async def stale_devices(call: Call, group: str) -> Answer:
    daemon = call.daemon
    _group(daemon, group)
    entry = _entry(daemon, group)
    run = daemon.pools.run
    found = {} if run is None else await in_thread(daemon.loop, partial(_survey, once(run), entry))
    return {"ok": True, "stale": [], "usable": False, **found}


def _survey(run: Run, entry: GroupEntry) -> Answer:
    """`usable`: this host sees devices of every recorded pool, stale or not."""
    verdicts = {
        thing: poolcheck.PoolCheck(run, thing.removeprefix("pool "), mirrors.known(entry)).survey()
        for thing in entry.devices
    }
    stale = [
        {
            "pool": thing.removeprefix("pool "),
            "devices": poolcheck.disk_names(verdict.stale),
            "last_written": utc(poolcheck.written_at(verdict.stale)),
            "tags": staleness.accepting(entry.devices[thing].current, verdict),
        }
        for thing, verdict in verdicts.items()
        if verdict.stale
    ]
    return {"stale": stale, "usable": all(verdict.usable for verdict in verdicts.values())}


async def accept_loss(call: Call, group: str, node: str, dry_run: bool, by: str) -> Answer:
    daemon = call.daemon
    nodes = _group(daemon, group).nodes
    if node and node not in nodes:
        raise SundogError(f"{node} is not among the nodes of group {group}", f"choose one of {', '.join(nodes)}")
    if not dry_run:
        call.asked(by, f"accept-loss {group} {node}", group)
    await _until(daemon, lambda: _entry(daemon, group).state in (OFFLINE, ONLINE))
    entry = _entry(daemon, group)
    if entry.state != OFFLINE or not entry.devices:
        return {"ok": True, "node": None, "stale": []}
    node, stale = _least_loss(await _ask_nodes(call, group, (node,) if node else nodes))
    if stale and not dry_run:
        tags = {f"pool {one['pool']}": tuple(one["tags"]) for one in stale}
        await daemon.request(AcceptDataLoss(group, node, entry.epoch, tags))
        for one in stale:
            daemon.tell(
                "LOSS-ACCEPTED",
                "warning",
                f"{one_line(by) or 'a program'} accepts the loss of data: group "
                f"{group} starts on {node} with pool {one['pool']} on stale {', '.join(one['devices'])}, last "
                f"written {one['last_written']}",
                group,
            )
        await _until(daemon, lambda: _entry(daemon, group).epoch != entry.epoch)
    return {
        "ok": True,
        "node": node or None,
        "stale": [{key: value for key, value in one.items() if key != "tags"} for one in stale],
    }


async def _ask_nodes(call: Call, group: str, nodes: tuple[str, ...]) -> dict[str, Answer]:
    """What each node sees that is up. Raises SundogError if one does not answer: it might see a current device."""
    daemon = call.daemon
    answers = await daemon.peers.ask_all(
        {"op": "stale-devices", "group": group},
        [node for node in daemon.peers.up() if node in nodes],
        poollabels.ALL_DISKS_S + _SETTLED_WITHIN_S,
    )
    if daemon.name in nodes:
        answers[daemon.name] = await stale_devices(call, group)
    for node, answer in answers.items():
        if not answer.get("ok"):
            raise SundogError(
                f"no loss was accepted, because {node} cannot tell which devices it sees: {answer.get('error')}",
                "repeat the command, or choose another node with --node",
            )
    return {node: answers[node] for node in nodes if node in answers}


def _least_loss(answers: Mapping[str, Answer]) -> tuple[str, list[Finding]]:
    """The node with the newest stale devices. There is none to choose if a node sees current devices."""
    usable = {node: answer["stale"] for node, answer in answers.items() if answer["usable"]}
    if not usable or not all(usable.values()):
        return "", []
    return max(usable.items(), key=lambda item: min(one["last_written"] for one in item[1]))


def _group(daemon: Daemon, name: str) -> Group:
    if name not in daemon.settlement.cluster.groups:
        raise UnknownGroup(f"there is no group {name}", "sundog status lists the groups")
    return daemon.settlement.cluster.groups[name]


def _entry(daemon: Daemon, group: str) -> GroupEntry:
    return daemon.node.ledger.groups.get(group, NEW)


async def _until(daemon: Daemon, claim: Callable[[], bool]) -> None:
    """Wait for it, but not for long."""
    deadline = daemon.loop.time() + _SETTLED_WITHIN_S
    while not claim() and daemon.loop.time() < deadline:
        await asyncio.sleep(_POLL_S)


HANDLERS = {"stale-devices": stale_devices, "accept-loss": accept_loss}
