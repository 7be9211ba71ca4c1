"""Builds the replies for `sundog status` and `sundog explain`."""

from collections.abc import Callable, Iterable, Mapping
from typing import Protocol, cast

from sundog import platforms, runtime
from sundog.config import start_stop_timeouts
from sundog.config.model import Group, WitnessHolder, ZooKeeperHolder
from sundog.control.replies.common import LayoutFailure, StateCause
from sundog.control.replies.groups import (
    ExplanationExtras,
    GroupExplanation,
    GroupExtras,
    GroupStalePools,
    GroupStatus,
    ServiceStatus,
    StalePool,
    StrayStatus,
)
from sundog.control.replies.replicas import ReplicaInfo
from sundog.control.replies.status import ClusterState, NodeLiveness, NodeStatus, VoteTotals
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import FAILED
from sundog.core.lead import link_health
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, GroupEntry
from sundog.core.ledger.pool_devices import list_mirrored
from sundog.core.ledger.state_change_causes import render_unhealthy
from sundog.core.member.power_readings import SILENT_BEATS
from sundog.core.messages.requests import QueryPlacement
from sundog.core.placement.constraints import violated_constraint
from sundog.core.placement.group_placement import CODE_EXCLUDED, CODE_ON_REQUEST, Candidate, with_current_owner
from sundog.core.placement.manual_standbys import ON_REQUEST
from sundog.core.placement.node_load import LoadIndex
from sundog.core.recovery import _host_losses
from sundog.core.vote import voters
from sundog.daemon.config.unit_setup_failures import LayoutReports
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.status import disk_heartbeats, forecast_inputs, maintenance
from sundog.daemon.status.drills import build_drill_status
from sundog.daemon.status.progress import describe_progress
from sundog.daemon.status.quorum import QuorumContext, explain_no_leader, list_missing_votes
from sundog.daemon.status.standbys import build_standby_roles
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.daemon.timestamps.node_state_times import NodeTimestamps, was_proven_off
from sundog.daemon.timestamps.service_times import format_utc
from sundog.errors import NotPermitted, SundogError
from sundog.health import service_state
from sundog.health.assessment import Assessment
from sundog.health.evidence import Evidence, NodeReport
from sundog.health.group_problems import list_unproven
from sundog.health.problem_codes import OUTAGE_CODES
from sundog.health.redundancy import read_faults
from sundog.health.votes import VoteCount, count_votes
from sundog.messages import join, msg
from sundog.net.heartbeat_links import HeartbeatLinks

#: The problems of a group whose next step `sundog explain` repeats.
_EXPLAINED_CODES = (*OUTAGE_CODES, "application-down", "stop-unproven", "group-awaits-site", "failure-recorded")


class StatusContext(QuorumContext, forecast_inputs.StandbyQueryContext, Protocol):
    group_runner: GroupRunner
    failfast_settings: FailfastSettings
    fencer: Fencer
    group_timestamps: GroupTimestamps
    health_tracker: HealthTracker
    host_health: HostHealth
    identity_problem: str
    heartbeat_links: HeartbeatLinks
    layout_reports: LayoutReports
    node_timestamps: NodeTimestamps
    shutdown_wait_reason: str

    def assess_health(self) -> Assessment: ...

    def describe_service(self, group: str) -> ServiceStatus: ...

    def replica_statuses(self) -> Mapping[str, ReplicaInfo]: ...


class UnknownGroup(SundogError):
    """The configuration has no such group."""

    code = "unknown-group"


def _summarise_votes(votes: VoteCount, silent: Iterable[str]) -> VoteTotals:
    totals: VoteTotals = {
        "present": votes.present,
        "total": len(votes.names),
        "needed": votes.needed,
        "missing": list(votes.missing),
    }
    if set_aside := sorted(set(silent) - set(votes.names)):
        totals["set_aside"] = set_aside
    return totals


def build_status(
    daemon: StatusContext,
    assessment: Assessment,
    untrusted_probes: Callable[[Group], list[str]],
    replicas: Mapping[str, ReplicaInfo],
    brief: bool = False,
) -> ClusterState:
    """Return the state of the whole cluster as this node knows it. Durations are in seconds.

    With `brief`, no group has `limits_s`, and a group of another node lists no monitors.
    """
    node = daemon.node
    now = daemon.loop.time()
    ledger = node.ledger
    lease_until = node.lease_until
    load = LoadIndex(daemon.rollout.cluster).update(ledger.groups)
    votes = count_votes(assessment.evidence, assessment.problems)
    # The leader's view of the standbys does not pass through a quorum device.
    knows_standbys = node.leader not in assessment.evidence.relayed_nodes
    roles = build_standby_roles(assessment.evidence, replicas, assessment.problems)
    return {
        "cluster": daemon.cluster.name,
        "node": daemon.name,
        "leader": node.leader,
        "version": ledger.version,
        "config_version": ledger.config_version,
        "waits": explain_no_leader(daemon),
        "missing_votes": list_missing_votes(daemon),
        "votes": _summarise_votes(votes, ledger.set_aside),
        "maintenance": maintenance.maintenance_rows(ledger) + maintenance.multiplier_rows(ledger),
        "timeouts": maintenance.active_timeouts(ledger, daemon.cluster.timing),
        "lease_s": None
        if lease_until is None or lease_until <= now or daemon.cluster.single
        else round(lease_until - now, 3),
        "nodes": {
            name: cast(
                NodeStatus,
                {
                    **_node_status(daemon, name, now),
                    **maintenance.node_software(ledger, name, daemon.name),
                    **({"site": spec.site} if spec.site else {}),
                    "votes": int(name in votes.names),
                    **({"unused": True} if daemon.cluster.is_unused(name) else {}),
                    **({"standby_for": roles.get(name, {"count": 0, "groups": []})} if knows_standbys else {}),
                },
            )
            for name, spec in daemon.cluster.nodes.items()
        },
        "groups": {
            name: _group_status(
                daemon, group, load, assessment.evidence, untrusted_probes(group), replicas.get(name), brief
            )
            for name, group in daemon.rollout.cluster.groups.items()
        },
        "arbiter": daemon.pinger.state()
        if voters.ARBITER in {*ledger.voters, *voters.configured_names(daemon.cluster)}
        else {},
        "host": {
            **daemon.host_health.status(),
            "identity": daemon.identity_problem or "well",
            "coordinator": daemon.shutdown_wait_reason or "well",
            "failfast": dict(daemon.failfast_settings.state),
        },
        "mode": "single" if daemon.cluster.single else "cluster",
        "platform": platforms.current().name,
        "monitors": daemon.health_tracker.host_rows(),
        "layout_failures": cast(list[LayoutFailure], daemon.layout_reports.failures()),
        "fence": daemon.fencer.device_states(),
        "counters": {
            "frames": daemon.heartbeat_links.received,
            "sent": daemon.heartbeat_links.sent,
            "dropped": dict(daemon.heartbeat_links.dropped),
            "damaged": daemon.heartbeat_links.damaged,
            "unsent": dict(daemon.heartbeat_links.unsent),
        },
    }


def _node_status(daemon: StatusContext, name: str, now: float) -> NodeLiveness:
    timeout_s = daemon.cluster.timing.timeout_s
    member = daemon.node.ledger.members.get(name)
    boot, hostid = (member.boot_id, member.hostid) if member is not None else ("", "")
    if name == daemon.name:
        return {
            "state": "out" if daemon.rollout.exclusion_reason else "up",
            "boot_id": daemon.boot.boot_id,
            "hostid": daemon.boot.hostid,
            "links": {},
            "since_s": daemon.node_timestamps.since_s(name, True, now),
        }
    heard_at = max(daemon.node.last_heard_by_link(name).values(), default=float("-inf"))
    # The other nodes do not talk to a host that was removed from the cluster.
    is_member = member is not None and not daemon.rollout.exclusion_reason
    # A node that is known to be off leaves the cluster while its last heartbeat is still younger than the timeout.
    is_off = (
        member is not None
        and not member.joined
        and now - heard_at > SILENT_BEATS * daemon.cluster.timing.beat_s
        and was_proven_off(name, daemon.node.ledger)
    )
    if now - heard_at <= timeout_s and not is_off:
        state = "up"
    elif is_member:
        state = "down"
    else:
        state = "unknown"
    if state == "down" and member is not None:
        # A follower talks only to its leader, so it takes the state of other followers from the ledger.
        if not member.joined:
            state = "out"
        elif daemon.node.leader not in (None, daemon.name, name):
            state = "up"
    # The core also records the writes that it sees on a witness or in ZooKeeper, and remembers removed disks.
    disks = [
        disk_heartbeats.DISK_PREFIX + device
        for device, holder in daemon.cluster.holders.items()
        if not isinstance(holder, (WitnessHolder, ZooKeeperHolder))
    ]
    links = {
        link: link_health.DOWN if is_off and link_state == link_health.UP else link_state
        for link, link_state in daemon.node.link_states(now, name).items()
        if not link.startswith(disk_heartbeats.DISK_PREFIX) or link in disks
    }
    liveness: NodeLiveness = {
        "state": state,
        "boot_id": boot,
        "hostid": hostid,
        "links": links,
        "since_s": daemon.node_timestamps.since_s(name, state == "up", now),
    }
    if daemon.node_timestamps.is_lower_bound(name, state == "up"):
        liveness["earlier"] = True
    return liveness


def _group_status(
    daemon: StatusContext,
    group: Group,
    load: LoadIndex,
    evidence: Evidence,
    untrusted_probes: list[str],
    replica: ReplicaInfo | None,
    brief: bool,
) -> GroupStatus:
    name = group.name
    entry = load.entries[name]
    service = daemon.describe_service(name)
    extras: GroupExtras = {}
    if not brief and (limits_s := start_stop_timeouts.restart_s(group)):
        extras["limits_s"] = limits_s
    if start_error := daemon.group_runner.start_error(name).get("start_error"):
        extras["start_error"] = start_error
    if restriction := _host_losses.describe_restriction(name, entry):
        extras["host_loss"] = restriction
    if stopped := maintenance.list_stopped_resources(daemon.node.ledger, group):
        extras["stopped_resources"] = stopped
    if entry.awaited_sites:
        extras["awaited_sites"] = list(entry.awaited_sites)
    if replica is not None:
        extras["replica"] = replica
        drills = build_drill_status(group, evidence.reports)
        if drills:
            extras["drills"] = drills
    return {
        "state": entry.state,
        "owner": entry.owner,
        "epoch": entry.epoch,
        "wanted": entry.wanted,
        "why": entry.reason,
        **daemon.group_timestamps.status_fields(daemon.loop.time(), name),
        **describe_progress(daemon.group_runner, name, _starter_report(entry, evidence.reports), entry),
        **_stale_pools(entry),
        "cause": _cause_as_json(entry.cause),
        **extras,
        "ill": render_unhealthy(entry),
        "waits_for_groups": list(entry.waits_for),
        "misplaced": violated_constraint(group, load),
        "strays": _strays(entry),
        "watch": daemon.health_tracker.resource_rows(group),
        "monitors": {} if brief and entry.owner != daemon.name else daemon.health_tracker.monitor_rows(group),
        "failures": [
            {
                "node": failure.node,
                "count": failure.count,
                "reason": failure.reason,
                "cause": _cause_as_json(failure.finding),
            }
            for failure in entry.failures
        ],
        "untrusted_probes": untrusted_probes,
        "resources": _resource_states(daemon, group, entry, evidence),
        "serving": service_state.is_serving(service["state"]),
        "service": service,
    }


def _starter_report(entry: GroupEntry, reports: Mapping[str, NodeReport]) -> NodeReport | None:
    """Return the report of the node that starts the group. A report may be older than the ledger."""
    return reports.get(entry.owner or "") if entry.state == STARTING else None


def _cause_as_json(cause: Cause) -> StateCause:
    """Convert a cause to its reply type, which the core cannot import."""
    return cast(StateCause, cause.as_json())


def _resource_states(daemon: StatusContext, group: Group, entry: GroupEntry, evidence: Evidence) -> dict[str, str]:
    """Return the state of each resource of the group.

    For a group on another node, the ledger implies the states, and the owner reports the exceptions.
    """
    reported: Mapping[str, str] = {}
    if entry.owner is None or entry.owner == daemon.name:
        reported = daemon.group_runner.states(group.name)
        implied = "online" if entry.state == ONLINE else "disabled"
    elif entry.state == ONLINE and evidence.has_quorum and not service_state.is_owner_down(entry, evidence):
        if entry.owner in evidence.reports:
            reported = evidence.reports[entry.owner].resources.get(group.name, {})
        implied = "online"
    else:
        implied = "disabled" if entry.state == OFFLINE else "unknown"
    stopped = dict.fromkeys(entry.find_stopped(group), "disabled") if implied == "online" else {}
    reported = {**reported, **dict.fromkeys(list_unproven(group.name, entry, evidence), "unproven")}
    return {item.name: reported.get(item.name, stopped.get(item.name, implied)) for item in group.resources}


def _strays(entry: GroupEntry) -> list[StrayStatus]:
    return [{"node": stray.node, "adoptable": stray.adoptable, "text": str(stray)} for stray in entry.strays]


def _stale_pools(entry: GroupEntry) -> GroupStalePools:
    """Return the group's pools that have a stale device, and those that have a mirror. An empty list is left out."""
    pools: list[StalePool] = [
        {
            "pool": identity_key.removeprefix("pool "),
            "since": format_utc(record.stale_since),
            "since_s": max(int(runtime.current().time()) - record.stale_since, 0),
            "loss_accepted": bool(record.accepted),
        }
        for identity_key, record in entry.devices.items()
        if record.stale_since
    ]
    result: GroupStalePools = {"stale_pools": pools} if pools else {}
    if mirrored := list_mirrored(entry.devices):
        result["mirrored_pools"] = mirrored
    return result


def _require_group(daemon: StatusContext, group: str) -> None:
    if group not in daemon.rollout.cluster.groups:
        raise UnknownGroup(msg("there is no group {group}", group=group), msg("see 'sundog group list'"))


async def explain_group(daemon: StatusContext, group: str, reports: Mapping[str, NodeReport] = {}) -> GroupExplanation:
    """Explain the placement of a group for each node, as the leader sees it. Raises UnknownGroup.

    Only the leader knows which nodes are alive and ready. Without a leader, this node's copy of the ledger is used.
    """
    _require_group(daemon, group)
    seen_by = daemon.node.leader
    placement = daemon.node.explain(daemon.loop.time(), group)
    verdicts = placement.verdicts
    verdict_codes = placement.verdict_codes
    if seen_by not in (None, daemon.name):
        try:
            reply = await daemon.request(QueryPlacement(group))
            verdicts = reply["verdicts"]
            verdict_codes = reply["verdict_codes"]
        except NotPermitted:
            seen_by = None
    standbys = {}
    if seen_by is not None and daemon.node.ledger.groups.get(group, GroupEntry()).state == ONLINE:
        standbys = await forecast_inputs.query_standbys(daemon, [group], read_faults(daemon.assess_health().evidence))
    _require_group(daemon, group)  # it may have been removed during the request
    health = daemon.assess_health()
    if seen_by is None:  # without a leader, the ledger still has the dead nodes as members
        down = [problem.name for problem in health.problems if problem.code == "node-down" and problem.name in verdicts]
        # The verdict on a manual standby names a command that needs a leader.
        manual = {node: ON_REQUEST for node, code in verdict_codes.items() if code == CODE_ON_REQUEST}
        verdicts = {**verdicts, **manual, **dict.fromkeys(down, msg("it is down"))}
        verdict_codes = {**verdict_codes, **dict.fromkeys(down, CODE_EXCLUDED)}
    entry = daemon.node.ledger.groups.get(group, GroupEntry())
    candidates = with_current_owner(
        (Candidate(node, verdict, verdict_codes[node]) for node, verdict in verdicts.items()), entry
    )
    replica = daemon.replica_statuses().get(group)
    extras: ExplanationExtras = {} if replica is None else {"replica": replica}
    if group in standbys:
        extras["standbys"] = standbys[group]
    for node, report in sorted(reports.items()):
        for resource, count in sorted(report.restarts.get(group, {}).items()):
            extras.setdefault("restarts", []).append({"node": node, "resource": resource, "count": count})
    service = daemon.describe_service(group)
    if entry.state == ONLINE and not entry.is_unhealthy and service["state"] == FAILED:
        extras["local_failure"] = service["reason"]
    if restriction := _host_losses.describe_restriction(group, entry):
        extras["host_loss"] = join("; ", [restriction, _host_losses.describe_remedy(group)])
    if suspensions := maintenance.list_suspensions(daemon.node.ledger, group):
        extras["suspensions"] = suspensions
    if stopped := maintenance.list_stopped_resources(daemon.node.ledger, daemon.rollout.cluster.groups[group]):
        extras["stopped_resources"] = stopped
    return {
        "group": group,
        "owner": entry.owner,
        "state": entry.state,
        "why": entry.reason,
        "service": service,
        "seen_by": seen_by,
        "cause": _cause_as_json(entry.cause),
        **daemon.group_timestamps.status_fields(daemon.loop.time(), group),
        **describe_progress(daemon.group_runner, group, _starter_report(entry, reports), entry),
        "waits": explain_no_leader(daemon),
        "todo": health.list_remedies(
            lambda problem: problem.code == "no-quorum" or (problem.group == group and problem.code in _EXPLAINED_CODES)
        ),
        "waits_for_groups": list(entry.waits_for),
        "strays": _strays(entry),
        **_stale_pools(entry),
        **extras,
        "candidates": [{"node": candidate.node, "verdict": candidate.verdict} for candidate in candidates],
        "verdict_codes": {candidate.node: candidate.code for candidate in candidates},
    }
