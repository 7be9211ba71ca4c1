"""Runs the preflight of every group for which this node is a standby, on request and every night.

The preflight performs the harmless steps of a failover: it queries the owner's fence devices, looks up the SMF
instances, and checks each resource and monitor. Nothing is powered off, imported, mounted or started.
"""

import asyncio
from datetime import datetime, timedelta
from typing import Any, Mapping, Protocol, Sequence

from sundog import platforms, runtime
from sundog.config.model import Group
from sundog.core.group import readiness
from sundog.core.group.readiness import Finding
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.node_checks import CHECK_TIMEOUT_S, NodeCheckContext, dry_start
from sundog.daemon.fencing import Fencer
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.platforms.service_manager import ServiceManager
from sundog.units import FAILED, UnitStates

READY = "ready"
NOT_READY = "unfit"
ACTIVE = "active"
UNKNOWN = "unknown"
NIGHTLY_HOUR = 3
_POLL_S = 30.0

ResultRow = dict[str, Any]


class PreflightContext(NodeCheckContext, Protocol):
    fencer: Fencer
    host_health: HostHealth
    identity_problem: str
    secrets: SecretReplicator
    reservations: ScsiReservations
    strays: StrayScanner


def make_row(group: str, node: str, state: str, problems: Sequence[str] = ()) -> ResultRow:
    return {"group": group, "node": node, "state": state, "problems": list(problems)}


async def run_local_preflight(daemon: PreflightContext, names: Sequence[str]) -> list[ResultRow]:
    """Return one result for each of the named groups that may run on this node."""
    cluster = daemon.rollout.cluster
    active = set(daemon.execution.active())
    local_groups = [group for group in cluster.groups.values() if group.name in names and daemon.name in group.nodes]
    standby_groups = [group for group in local_groups if group.name not in active]
    try:
        start_problems, states, fences = await asyncio.gather(
            dry_start(daemon, cluster, standby_groups),
            in_thread(daemon.loop, daemon.execution.manager.states),
            daemon.fencer.test(by_operator=False),
        )
    except SundogError as error:
        return [make_row(group.name, daemon.name, UNKNOWN, [str(error)]) for group in local_groups]
    await daemon.secrets.check_files()
    active.update(daemon.execution.active())  # a group that began to start in the meantime looked like a leftover
    node_problems = [
        daemon.host_health.unready_reason,
        daemon.identity_problem,
        *daemon.secrets.problems(),
        *daemon.reservations.start_problems(),
        "" if daemon.rollout.version is not None else msg("this node does not have the active configuration"),
    ]

    def result_for(group: Group) -> ResultRow:
        if group.name in active:
            return make_row(group.name, daemon.name, ACTIVE)
        problems = [
            *filter(None, node_problems),
            *_fence_problems(owner(daemon.node.ledger, group.name) or "", fences),
            *_unit_problems(daemon.execution.manager, group, states, daemon.rollout.layout_errors),
            *start_problems.get(group.name, ()),
            *daemon.strays.register.problems(group.name),
        ]
        return make_row(group.name, daemon.name, NOT_READY if problems else READY, problems)

    return [result_for(group) for group in local_groups]


async def check_node(
    daemon: PreflightContext, node: str, names: Sequence[str], within_s: float = CHECK_TIMEOUT_S
) -> dict[str, tuple[Finding, ...]]:
    """Check a node afresh, and return the findings for each named group. A failure to check is a finding too."""
    reply: ResultRow
    if node == daemon.name:
        reply = {"preflight": await run_local_preflight(daemon, names)}
    else:
        request = {"op": "preflight", "groups": list(names), "here": True}
        reply = (await daemon.peers.ask_all(request, [node], within_s))[node]
    found = {
        row["group"]: tuple(readiness.read_sentence(text, readiness.UNKNOWN) for text in row["problems"])
        for row in reply.get("preflight", ())
    }
    missing = readiness.not_checked(reply.get("error", msg("it has a different configuration")))
    return {name: found.get(name, (missing,)) for name in names}


def _fence_problems(node: str, fences: Mapping[str, list[ResultRow]]) -> list[str]:
    errors = [level["error"] for level in fences.get(node, ()) if level["state"] != "operator"]
    return (
        [msg("no fence device of {node} is reachable from this node: {errors}", node=node, errors=errors[0])]
        if errors and all(errors)
        else []
    )


def _unit_problems(manager: ServiceManager, group: Group, states: UnitStates, refused: Mapping[str, str]) -> list[str]:
    platform = platforms.current()
    if group.name in refused:
        return [
            msg(
                "its {units_noun} cannot be set up: {refused}",
                units_noun=platform.units_noun,
                refused=refused[group.name],
            )
        ]
    problems = []
    for unit in group.units:
        name = manager.name_of(unit)
        if unit not in states:
            problems.append(
                msg(
                    "{missing}; the next 'sundog apply' or reboot creates it",
                    missing=platform.commands.describe_missing(name),
                )
            )
        elif states[unit].state is FAILED:
            problems.append(
                platform.commands.describe_failed(unit.resource or msg("group {group}", group=group.name), name)
            )
    return problems


def night_number(now: float, minutes: int) -> int:
    """Return a number that grows by one each night, `minutes` after NIGHTLY_HOUR in local time."""
    return (datetime.fromtimestamp(now) - timedelta(hours=NIGHTLY_HOUR, minutes=minutes)).toordinal()


async def run_nightly(daemon: PreflightContext) -> None:
    """Run the preflight every night. The nodes start a minute apart, because a fence device has few sessions."""
    position = list(daemon.cluster.nodes).index(daemon.name)
    last = night_number(runtime.current().time(), position)
    while True:
        await asyncio.sleep(_POLL_S)
        before = last
        last = night_number(runtime.current().time(), position)
        if last > before:
            log_results(daemon, await run_local_preflight(daemon, list(daemon.rollout.cluster.groups)))


def log_results(daemon: PreflightContext, rows: Sequence[ResultRow]) -> None:
    """Log each group's problems, and a summary, to the journal."""
    for result in rows:
        if result["problems"]:
            daemon.log(
                "PREFLIGHT-FAILED",
                "warning",
                msg(
                    "group {group} could not fail over to {node}: {problems}",
                    group=result["group"],
                    node=daemon.name,
                    problems=join("; ", result["problems"]),
                ),
                result["group"],
            )
    ready = sum(result["state"] == READY for result in rows)
    standing_by = sum(result["state"] != ACTIVE for result in rows)
    if standing_by:
        daemon.log(
            "PREFLIGHT-DONE",
            "notice",
            msg(
                "{node} is ready for {ready} of {standing_by} groups",
                node=daemon.name,
                ready=ready,
                standing_by=standing_by,
            ),
        )
