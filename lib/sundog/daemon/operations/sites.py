"""Operations behind `sundog site`: collect the nodes' reports for core/lead/site_plan.py, and begin a switchover."""

import asyncio
import json
import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from sundog import polling, runtime
from sundog.config.fields import quoted
from sundog.config.site_loss import depends_on_other_site, forecast_site_losses, with_voters
from sundog.control.replies.sites import SiteGroupPlan, SiteLoss, SitePlan
from sundog.core.lead import abandoned_takeover, maintenance, site_plan
from sundog.core.lead.site_plan import BLOCKED, LEFT_OFFLINE, MOVE, RUNS, START, STAYS, SiteStep
from sundog.core.ledger._node_readiness import (
    NO_OBJECTIONS,
    decode_readiness,
)
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.messages.requests import MoveVotes, OnlineGroups
from sundog.core.placement.constraints import NodeConditions, assume_consent
from sundog.core.vote import site_votes
from sundog.daemon._history.takeover_record import record_takeover
from sundog.daemon._readiness.standby_readiness import summarize_findings
from sundog.daemon.components import Daemon
from sundog.daemon.config_changes import group_request_preview, node_checks, target_checks
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.replication.translation import copies_for_core
from sundog.daemon.request_labels import describe_request
from sundog.daemon.status.forecast_inputs import query_conditions
from sundog.daemon.timestamps.service_times import format_utc
from sundog.errors import NotPermitted, SundogError
from sundog.health.redundancy import describe_relay
from sundog.messages import join, msg
from sundog.replication.duties import CopyReport, decode_message, encode_message

#: The time that a replication service gets to read its copies, for which it may have to import a pool.
_READ_COPIES_S = 20.0
_POLL_S = 0.1
#: If a source's clock is known to be further ahead of this node's, the age of its rounds is unknown.
_MAX_SKEW_S = 2.0


async def plan_for_site(
    call: ClientCall, site: str, request: str, move_votes: bool = False, accept_outage: bool = False
) -> Answer:
    daemon = call.daemon
    require_site(daemon, site)
    if request == "takeover":
        return {"ok": True, "plan": await _plan_takeover(daemon, site)}
    return {"ok": True, "plan": await _plan_switchover(daemon, site, move_votes, accept_outage)}


async def switch_site_over(
    call: ClientCall,
    site: str,
    nodes: Mapping[str, str],
    by: str,
    move_votes: bool = False,
    accept_outage: bool = False,
) -> Answer:
    """All moves are one change of the ledger. The leader therefore orders them, and needs no client to finish them."""
    daemon = call.daemon
    require_site(daemon, site)
    call.log_request(by, describe_request("site switchover", site, "--move-votes" if move_votes else ""))
    rows = (await call.await_while_connected(_plan_switchover(daemon, site, move_votes, accept_outage)))["groups"]
    targets = {row["group"]: row["target"] for row in rows if row["action"] in (MOVE, START)}
    if targets != nodes or any(row["action"] == BLOCKED for row in rows):
        raise NotPermitted(
            msg("the cluster has changed since the plan was made, so nothing was moved"),
            msg("repeat the command"),
            code="site-blocked",
        )
    moves = OnlineGroups(targets, accepts_outage=accept_outage)
    refused = sorted((await daemon.request(moves))["verdicts"]) if targets else []
    if move_votes and not refused:
        await daemon.request(MoveVotes(site))
    return {"ok": True, "refused": refused}


async def _note_takeover(call: ClientCall, site: str, by: str) -> Answer:
    daemon = call.daemon
    require_site(daemon, site)
    call.log_request(by, describe_request("site takeover", site))
    return {"ok": True, "changed": record_takeover(daemon, daemon.history_recorder, site, daemon.members(), by)}


async def report_for_site(call: ClientCall, request: str) -> Answer:
    return await _build_report(call.daemon, request)


def require_site(daemon: Daemon, site: str) -> None:
    if site not in daemon.cluster.sites:
        remedy = (
            msg("sites are {sites}", sites=", ".join(daemon.cluster.sites))
            if daemon.cluster.sites
            else msg("no sites are configured")
        )
        raise SundogError(msg("there is no site {site}", site=quoted(site)), remedy, code="unknown-site")


# ---- the nodes' reports


async def _build_report(daemon: Daemon, request: str) -> Answer:
    """A switchover has time for a new preflight. A takeover uses the last one, and needs the copies."""
    if request == "takeover":
        copies = await daemon.replication.bridge.read_copies(_READ_COPIES_S)
        encoded = {name: json.dumps(encode_message(copy)) for name, copy in copies.items()}
        clocks = daemon.replication.bridge.estimate_source_clocks()
        return {"ok": True, "not_ready": dict(daemon.node.not_ready), "copies": encoded, "source_clocks": clocks}
    found = await node_checks.limit_check_time(daemon.name, daemon.readiness.check_now(daemon.rollout.cluster.groups))
    return {"ok": True, "not_ready": summarize_findings(found, daemon.name), "copies": {}, "source_clocks": {}}


async def _gather_reports(daemon: Daemon, request: str, names: Collection[str]) -> dict[str, Answer]:
    replies = await daemon.peers.ask_all(
        {"op": "site-report", "request": request}, names, 2 * node_checks.CHECK_TIMEOUT_S
    )
    if daemon.name in names:
        replies[daemon.name] = await _build_report(daemon, request)
    return replies


async def _gather_conditions(daemon: Daemon, replies: Mapping[str, Answer], asks_leader: bool) -> NodeConditions:
    """Return what these nodes and the leader know. All other nodes count as down."""
    cluster = daemon.cluster
    held = maintenance.held_groups(daemon.node.ledger, cluster.groups)
    known = await query_conditions(daemon) if asks_leader else NodeConditions(blocked_groups=held)
    down = {name: msg("it is down") for name in cluster.nodes if name not in replies}
    down.update(maintenance.unavailable_nodes(daemon.node.ledger, cluster.nodes))
    not_ready = dict(known.not_ready)
    reports: dict[str, dict[str, CopyReport]] = {}
    for node, reply in sorted(replies.items()):
        if not reply.get("ok"):
            down[node] = str(reply.get("error"))
            continue
        not_ready[node] = decode_readiness({**reply["not_ready"], **known.not_ready.get(node, NO_OBJECTIONS).entries})
        for group, text in reply["copies"].items():
            reports.setdefault(group, {})[node] = decode_message(CopyReport, json.loads(text))
    return replace(
        known,
        down={**down, **known.down},
        not_ready=not_ready,
        copies={group: copies_for_core(by_node) for group, by_node in reports.items()},
    )


# ---- switchover


async def _plan_switchover(daemon: Daemon, site: str, move_votes: bool, accepts_outage: bool) -> SitePlan:
    if daemon.node.leader is None:
        raise NotPermitted(
            msg("a switchover needs quorum"),
            msg("if the other site is lost, run 'sundog site takeover {site}'", site=site),
            code="no-leader",
        )
    members = daemon.cluster.sites[site]
    ledger = daemon.node.ledger
    moves_votes = move_votes and depends_on_other_site(with_voters(daemon.cluster, ledger.voters), site)
    if moves_votes:
        _require_movable_votes(daemon, site)
    leaving = [
        name
        for name, group in daemon.cluster.groups.items()
        if ledger.groups.get(name, NEW_ENTRY).owner not in members and set(group.nodes) & set(members)
    ]
    blockers = await group_request_preview.blockers_by_group(daemon, daemon.cluster, ledger, leaving)
    replies, _ = await asyncio.gather(
        _gather_reports(daemon, "switchover", [name for name in daemon.members() if name in members]),
        target_checks.check_owners(daemon, leaving),
    )
    nodes = assume_consent(await _gather_conditions(daemon, replies, asks_leader=True), accepts_outage)
    require_site(daemon, site)
    steps = [
        replace(step, action=BLOCKED, target=None, reason=join("; ", blockers[step.group]))
        if step.action == MOVE and blockers.get(step.group)
        else step
        for step in await asyncio.to_thread(site_plan.plan_switchover, daemon.cluster, site, nodes, daemon.node.ledger)
    ]
    return _describe_plan(
        daemon, site, _describe_steps(daemon, steps, replies), [], needs_force=False, moves_votes=moves_votes
    )


def _require_movable_votes(daemon: Daemon, site: str) -> None:
    absent = [node for node in site_votes.voting_nodes(daemon.cluster, site) if node not in daemon.members()]
    if absent:
        raise NotPermitted(
            msg("the votes cannot move to site {site} without {nodes}", site=site, nodes=", ".join(absent)),
            msg("start these nodes, or leave out --move-votes"),
            code="site-blocked",
        )


# ---- takeover


async def _plan_takeover(daemon: Daemon, site: str) -> SitePlan:
    cluster = daemon.cluster
    answering = await _find_answering_nodes(daemon)
    lost = [name for name in cluster.nodes if name not in answering]
    lost_sites = [name for name, members in cluster.sites.items() if not answering.intersection(members)]
    if site in lost_sites:
        survivor = next((name for name, members in cluster.sites.items() if daemon.name in members), "SITE")
        raise NotPermitted(
            msg("no node of site {site} answers", site=site),
            msg("name the site that has survived, as in 'sundog site takeover {site}'", site=survivor),
            code="site-down",
        )
    has_quorum = daemon.node.leader is not None
    if not lost_sites and (relayed := daemon.list_relayed_nodes()):
        raise NotPermitted(
            msg("no site is lost, but {cause}", cause=describe_relay(daemon.name, ", ".join(relayed))),
            msg("repair a heartbeat link, or shut one of the nodes down first"),
            code="site-answers",
        )
    # Without a lost site nothing starts, so no reply is awaited from nodes that may be heard but not reached.
    replies = await _gather_reports(daemon, "takeover", sorted(answering)) if lost_sites else {}
    nodes = await _gather_conditions(daemon, replies, asks_leader=has_quorum and bool(lost_sites))
    ledger = abandoned_takeover.record_abandoned(daemon.node.ledger, daemon.node.former.abandoned)  # as a leader will
    steps = await asyncio.to_thread(site_plan.plan_takeover, cluster, site, nodes, ledger, lost, has_quorum)
    members = set(cluster.sites[site])
    actions = {step.action for step in steps if members.intersection(cluster.groups[step.group].nodes)} - {LEFT_OFFLINE}
    is_done = has_quorum and actions <= {RUNS}
    if actions == {STAYS} or not (lost_sites or is_done):
        raise NotPermitted(
            msg(
                "a takeover is only for a lost site, but these nodes answer: {answering}",
                answering=", ".join(sorted(answering)),
            ),
            msg("to move the groups without any loss, run 'sundog site switchover {site}'", site=site)
            if has_quorum
            else msg("to continue with these nodes, run 'sundog quorum force'"),
            code="site-answers",
        )
    return _describe_plan(daemon, site, _describe_steps(daemon, steps, replies), lost, needs_force=not has_quorum)


async def _find_answering_nodes(daemon: Daemon) -> set[str]:
    """Return the nodes that reply to this one, or that the leader hears.

    Just after a loss, this waits until the leader has evicted the silent nodes, or is gone itself.
    """
    asked = daemon.peers.others() if daemon.node.leader is None else daemon.peers.up()
    replies = await daemon.peers.ask_all({"op": "quorum-survivor"}, asked)
    silent = {node for node, reply in replies.items() if reply.get("unreachable")}
    await polling.wait_until_async(
        lambda: daemon.node.leader is None or silent.intersection(daemon.members()) <= {*daemon.list_relayed_nodes()},
        3 * daemon.node.ledger.wait_s(daemon.cluster.timing),
        _POLL_S,
    )
    heard = () if daemon.node.leader is None else daemon.members()
    return {daemon.name, *heard, *(replies.keys() - silent)}


# ---- the reply


def _describe_plan(
    daemon: Daemon, site: str, rows: list[SiteGroupPlan], lost: list[str], needs_force: bool, moves_votes: bool = False
) -> SitePlan:
    forecast = forecast_site_losses(daemon.cluster)
    ledger = daemon.node.ledger
    if moves_votes or needs_force:
        ledger = site_votes.with_votes_at(daemon.cluster, ledger, site)
    return {
        "site": site,
        "lost_nodes": lost,
        "needs_force": needs_force,
        "needs_wan": forecast is not None and site not in (*forecast.wan.continues, ledger.vote_site),
        "moves_votes": moves_votes,
        "groups": rows,
    }


def _describe_steps(daemon: Daemon, steps: Sequence[SiteStep], replies: Mapping[str, Answer]) -> list[SiteGroupPlan]:
    return [
        {
            "group": step.group,
            "action": step.action,
            "source": daemon.node.ledger.groups.get(step.group, NEW_ENTRY).owner,
            "target": step.target,
            "reason": step.reason,
            "replicated": daemon.node.ledger.groups.get(step.group, NEW_ENTRY).replica is not None,
            "loss": _describe_loss(daemon, step, replies.get(step.target or "", {})),
        }
        for step in steps
    ]


def _describe_loss(daemon: Daemon, step: SiteStep, report: Answer) -> SiteLoss | None:
    """The source may have been writing until now. A round that arrived before its time shows that clocks differ."""
    record = daemon.node.ledger.groups.get(step.group, NEW_ENTRY).replica
    if step.loses_after is None or record is None:
        return None
    now = runtime.current().time()
    source_now = max(now, report.get("source_clocks", {}).get(step.group, now))
    age_s = source_now - step.loses_after
    is_known = step.loses_after and age_s > 0 and source_now - now <= _MAX_SKEW_S
    return {
        "dataset": record.dataset,
        "last_round": format_utc(step.loses_after) if step.loses_after else None,
        "at_most_s": float(math.ceil(age_s)) if is_known else None,
    }


HANDLERS = {
    "site-plan": plan_for_site,
    "site-switchover": switch_site_over,
    "site-takeover": _note_takeover,
    "site-report": report_for_site,
}
