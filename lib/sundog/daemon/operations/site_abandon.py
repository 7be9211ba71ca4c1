"""The operation behind `sundog site abandon`: stops the groups, and has the leader end the forced generation."""

import asyncio
import base64
from collections.abc import Collection
from contextlib import suppress

from sundog import polling
from sundog.config.model import Resource
from sundog.control.replies.sites import AbandonedGroup, AbandonPlan
from sundog.core.lead import abandoned_takeover, cluster_stop
from sundog.core.lead.abandoned_takeover import AbandonRefusal
from sundog.core.lead.forced_quorum import Survivor
from sundog.core.ledger.forced_quorum_generations import Abandonment
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, STOP_FAILED
from sundog.core.messages.requests import AbandonTakeover, StartCluster, StopCluster
from sundog.core.vote.former_generation import is_own_device
from sundog.daemon.components import Daemon
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.operations.sites import require_site
from sundog.daemon.request_labels import describe_request
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg
from sundog.net import codec

_POLL_S = 0.1
#: The time for the reply to reach the client, before the coordinator restarts.
_REPLY_S = 0.3
_USE_KEPT_DATA = msg(
    "once the sites are connected, the other site's writes are kept data: find them with 'sundog replica list', "
    "and serve them with 'sundog replica restore'"
)
_REFUSALS = {
    abandoned_takeover.NOT_FORCED: (
        msg("site {site} has not forced quorum, as far as this node knows"),
        msg("run the command at the site that has taken over; to move groups back, use 'sundog site switchover'"),
    ),
    abandoned_takeover.RECONNECTED: (
        msg("it is too late to abandon the takeover: {name} has been in contact with site {site} since"),
        _USE_KEPT_DATA,
    ),
    abandoned_takeover.SURVIVOR_SILENT: (
        msg("{name} took part in the takeover, and does not answer"),
        msg("start it while the sites are still apart, and repeat the command"),
    ),
    abandoned_takeover.NO_FORMER_VOTE: (
        msg("the takeover cannot be abandoned: {name} does not have its ledger from before"),
        _USE_KEPT_DATA,
    ),
    abandoned_takeover.FORCED_TWICE: (
        msg("the takeover cannot be abandoned: quorum was forced more than once"),
        _USE_KEPT_DATA,
    ),
}


async def abandon_takeover(call: ClientCall, site: str, dry_run: bool, takeover: str, wait_s: int, by: str) -> Answer:
    daemon = call.daemon
    require_site(daemon, site)
    if not dry_run:
        call.log_request(by, describe_request("site abandon", site))
    plan = await call.await_while_connected(_make_plan(daemon, site, takeover))
    if dry_run or plan["decided"]:
        return {"ok": True, "plan": plan}
    was_stopped = cluster_stop.is_stopped(daemon.node.ledger)
    await _stop_groups(daemon, wait_s)
    try:
        await _make_plan(daemon, site, plan["takeover"])
    except SundogError:
        await _resume_service(daemon, was_stopped)
        raise
    daemon.start_task(_end_generation(daemon, int(plan["takeover"]), was_stopped))
    return {"ok": True, "plan": plan}


async def _stop_groups(daemon: Daemon, wait_s: float) -> None:
    def list_groups_except(*states: str) -> list[str]:
        return sorted(name for name, entry in daemon.node.ledger.groups.items() if entry.state not in states)

    await daemon.request(StopCluster(force=True))
    await polling.wait_until_async(lambda: not list_groups_except(OFFLINE, STOP_FAILED), wait_s, _POLL_S)
    if active := list_groups_except(OFFLINE):
        raise NotPermitted(
            msg(
                "the takeover is not abandoned, because these groups have not stopped: {groups}",
                groups=", ".join(active),
            ),
            msg("keep the sites apart, see 'sundog explain {group}', and repeat the command", group=active[0]),
            code="site-blocked",
        )


async def _end_generation(daemon: Daemon, generation: int, was_stopped: bool) -> None:
    await asyncio.sleep(_REPLY_S)
    try:
        await daemon.request(AbandonTakeover(generation))
    except SundogError:
        await _resume_service(daemon, was_stopped)


async def _resume_service(daemon: Daemon, was_stopped: bool) -> None:
    """Start the groups again, because the takeover stands, and the other site may have been reset."""
    if not was_stopped and not daemon.node.former.is_abandoned(daemon.node.ledger.generation):
        with suppress(SundogError):
            await daemon.request(StartCluster())


async def _make_plan(daemon: Daemon, site: str, takeover: str) -> AbandonPlan:
    """Raises NotPermitted if the takeover cannot be abandoned, or if it is another than `takeover`."""
    decided = _find_decision(daemon, site, takeover)
    if decided is not None:
        generation = decided.generation
        reports = await _query_nodes(daemon, decided.survivors)
        pending = set(decided.survivors) - {report.node for report in reports if report.generation != generation}
        # A device answers only once its abandoned votes, which would reset the other site, have been replaced.
        pending.update(_list_silent_devices(daemon, decided.survivors, reports))
    else:
        forced = daemon.node.ledger.forced
        if forced is None or forced.survivors.keys().isdisjoint(daemon.cluster.sites[site]):
            raise _refusal_error(AbandonRefusal(abandoned_takeover.NOT_FORCED), site)
        generation = forced.generation
        pending = set(forced.survivors)
        reports = await _query_nodes(daemon, pending)
        refusal = abandoned_takeover.check_abandon(daemon.node.ledger, reports)
        if refusal is None and (silent := _list_silent_devices(daemon, pending, reports)):
            refusal = AbandonRefusal(abandoned_takeover.SURVIVOR_SILENT, silent[0])
        if refusal is not None:
            raise _refusal_error(refusal, site)
        if takeover not in ("", str(generation)):
            raise NotPermitted(msg("the cluster has changed since the plan was made"), msg("repeat the command"))
    return {
        "site": site,
        "takeover": str(generation),
        "decided": decided is not None,
        "pending_nodes": sorted(pending),
        "groups": [] if decided else _describe_groups(daemon, pending),
        "wait_s": daemon.cluster.timing.timeout_s,
    }


def _list_silent_devices(daemon: Daemon, survivors: Collection[str], reports: Collection[Survivor]) -> list[str]:
    """Return the devices at the survivors' site that none of them can read."""
    return [
        device
        for device in sorted(daemon.node.voting.disks.by_name)
        if is_own_device(daemon.cluster, device, survivors)
        and not any(device in report.answering for report in reports)
    ]


def _find_decision(daemon: Daemon, site: str, takeover: str) -> Abandonment | None:
    """Return the abandonment of this takeover or, without an ID, one after which the sites are still apart."""
    ledger = daemon.node.ledger
    for abandonment in reversed(daemon.node.former.abandoned):
        is_recent = abandonment.generation > ledger.generation and abandonment.generation not in ledger.abandoned
        is_here = not set(abandonment.survivors).isdisjoint(daemon.cluster.sites[site])
        if takeover == str(abandonment.generation) or (not takeover and is_recent and is_here):
            return abandonment
    return None


async def _query_nodes(daemon: Daemon, names: Collection[str]) -> list[Survivor]:
    """Return the reports of this node, and of those named that answer."""
    configured = [name for name in sorted(names) if name in daemon.cluster.nodes]
    reports = []
    for reply in (await daemon.peers.ask_all({"op": "quorum-survivor"}, configured)).values():
        with suppress(KeyError, ValueError, codec.FrameError):
            reports.append(codec.unpack(Survivor, base64.b64decode(reply["survivor"])))
    return [daemon.node.build_survivor_report(daemon.loop.time()), *reports]


def _describe_groups(daemon: Daemon, survivors: Collection[str]) -> list[AbandonedGroup]:
    former = daemon.node.former.vote
    rows: list[AbandonedGroup] = []
    for name, group in daemon.cluster.groups.items():
        entry = daemon.node.ledger.groups.get(name, NEW_ENTRY)
        before = former.ledger.groups.get(name, NEW_ENTRY) if former else NEW_ENTRY
        if entry.owner is None or entry.owner not in survivors or (entry.state, entry.epoch) == (OFFLINE, before.epoch):
            continue
        is_taken = before.owner not in survivors
        rows.append(
            {
                "group": name,
                "node": entry.owner,
                "stops": entry.state != OFFLINE,
                "dataset": group.replica.dataset if group.replica and is_taken else None,
                "dns_resources": [
                    resource.name for resource in group.resources if is_taken and _has_dns_name(resource)
                ],
            }
        )
    return rows


def _has_dns_name(resource: Resource) -> bool:
    from sundog.resource.hostname import DnsName  # A coordinator loads only the types that it uses.

    return any(isinstance(value, DnsName) for value in resource.param_values)


def _refusal_error(refusal: AbandonRefusal, site: str) -> NotPermitted:
    if refusal.cause == abandoned_takeover.CONFIG_CHANGED:
        return NotPermitted(
            msg("the configuration has changed since the takeover"),
            msg("run 'sundog rollback {version}', and repeat the command", version=refusal.config_version),
            code="site-blocked",
        )
    problem, remedy = _REFUSALS[refusal.cause]
    is_final = refusal.cause != abandoned_takeover.SURVIVOR_SILENT
    code = "cannot-abandon" if is_final else "site-blocked"
    return NotPermitted(problem.format(site=site, name=refusal.name), remedy, code=code)


HANDLERS = {"site-abandon": abandon_takeover}
