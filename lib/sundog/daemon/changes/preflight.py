"""The dry start of every group for which this host is a standby: on request, and each night.

It goes through a takeover as far as is harmless: the owner's fence devices are read, the SMF instances looked up, each
resource and monitor checked. Nothing is switched off, imported, mounted or started.
"""

import asyncio
import time
from datetime import datetime, timedelta
from typing import Any, Mapping, Sequence

from sundog.config.model import Group
from sundog.daemon.changes.checks import dry_start
from sundog.daemon.changes.impact import owner
from sundog.daemon.groups.findings import MAINTENANCE, States
from sundog.daemon.loop import Daemon
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

READY = "ready"
UNFIT = "unfit"
ACTIVE = "active"
UNKNOWN = "unknown"
NIGHTLY_HOUR = 3
_LOOK_S = 30.0

Row = dict[str, Any]


def row(group: str, node: str, state: str, problems: Sequence[str] = ()) -> Row:
    return {"group": group, "node": node, "state": state, "problems": list(problems)}


async def on_this_host(daemon: Daemon, names: Sequence[str]) -> list[Row]:
    """Of those of the groups that may run here."""
    cluster = daemon.settlement.cluster
    active = set(daemon.execution.active())
    own = [group for group in cluster.groups.values() if group.name in names and daemon.name in group.nodes]
    waiting = [group for group in own if group.name not in active]
    try:
        found, states, fences = await asyncio.gather(
            dry_start(daemon, cluster, waiting),
            in_thread(daemon.loop, daemon.execution.smf.states),
            daemon.fencer.test(),
        )
    except SundogError as error:
        return [row(group.name, daemon.name, UNKNOWN, [str(error)]) for group in own]
    active.update(daemon.execution.active())  # what began to start meanwhile looked like a leftover
    general = [
        daemon.health.unfit,
        daemon.identity,
        "" if daemon.settlement.version is not None else "this host has not got the configuration in force",
    ]

    def verdict(group: Group) -> Row:
        if group.name in active:
            return row(group.name, daemon.name, ACTIVE)
        problems = [
            *filter(None, general),
            *_unfenced(owner(daemon.node.ledger, group.name) or "", fences),
            *_instances(group, states, daemon.settlement.refused),
            *found.get(group.name, ()),
            *daemon.strays.register.problems(group.name),
        ]
        return row(group.name, daemon.name, UNFIT if problems else READY, problems)

    return [verdict(group) for group in own]


def _unfenced(node: str, fences: Mapping[str, list[Row]]) -> list[str]:
    errors = [level["error"] for level in fences.get(node, ()) if level["state"] != "operator"]
    return [f"no fence device of {node} answers this host: {errors[0]}"] if errors and all(errors) else []


def _instances(group: Group, states: States, refused: Mapping[str, str]) -> list[str]:
    if group.name in refused:
        return [f"its SMF instances cannot be set up: {refused[group.name]}"]
    fmris = [*(one.instance(group.name) for one in group.resources), group.instance]
    return [
        f"{fmri} is in maintenance; see svcs -x"
        if fmri in states
        else f"SMF has no instance {fmri}; the next 'sundog apply' or reboot makes it"
        for fmri in fmris
        if fmri not in states or states[fmri].state == MAINTENANCE
    ]


def night_of(now: float, minutes: int) -> int:
    """A number that grows by one each night, at so many minutes after NIGHTLY_HOUR by the local clock."""
    return (datetime.fromtimestamp(now) - timedelta(hours=NIGHTLY_HOUR, minutes=minutes)).toordinal()


async def nightly(daemon: Daemon) -> None:
    """The hosts take turns, a minute apart: a fence device has few sessions."""
    turn = list(daemon.cluster.nodes).index(daemon.name)
    last = night_of(time.time(), turn)
    while True:
        await asyncio.sleep(_LOOK_S)
        before = last
        last = night_of(time.time(), turn)
        if last > before:
            record(daemon, await on_this_host(daemon, list(daemon.settlement.cluster.groups)))


def record(daemon: Daemon, rows: Sequence[Row]) -> None:
    for one in rows:
        if one["problems"]:
            daemon.tell(
                "PREFLIGHT-FAILED",
                "warning",
                f"group {one['group']} could not come to {daemon.name}: " + "; ".join(one["problems"]),
                one["group"],
            )
    ready = sum(one["state"] == READY for one in rows)
    standing_by = sum(one["state"] != ACTIVE for one in rows)
    if standing_by:
        daemon.tell("PREFLIGHT-DONE", "notice", f"{daemon.name} is ready for {ready} of {standing_by} groups")
