"""The Prometheus exporter at /metrics. Data that a cluster does not report in a scrape is omitted, never repeated."""

import asyncio
import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from typing import Any

from prometheus_client.exposition import generate_latest
from prometheus_client.metrics_core import GaugeMetricFamily
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.console.cluster_feed import UNKNOWN, ClusterFeed
from sundog.console.coordinator_connections import EndpointUnreachable
from sundog.console.request_context import HttpRefusal, get_console
from sundog.control.operation_table import UNSUPPORTED
from sundog.json_types import Answer
from sundog.messages import msg

#: Prometheus's default scrape timeout is 10 s.
SCRAPE_TIMEOUT_S = 8.0
_PROBLEM_LABELS = "code severity kind subject node planned"
#: For each metric name after `sundog_`: its labels after `cluster`, and its help text.
METRICS = {
    "cluster_reachable": ("", "1 if a coordinator of the cluster responds"),
    "cluster_info": ("manager mode", "Always 1, with the cluster manager (sundog or pacemaker) and the mode as labels"),
    "cluster_health": ("state", "1 for the current health, else 0: ok, degraded, critical, stopped or unknown"),
    "cluster_problems": ("severity", "Number of problems with this severity: critical, warning or unknown"),
    "problem": (_PROBLEM_LABELS, "1 for each current problem"),
    "problem_age_seconds": (_PROBLEM_LABELS, "Time since the problem began"),
    "cluster_has_leader": ("", "1 if the cluster has a leader"),
    "cluster_config_version": ("", "Version of the active configuration"),
    "cluster_maintenance": ("", "Number of active suspensions, drains and timeout multipliers"),
    "scrape_success": ("part", "1 if the cluster reported this part of the metrics in time"),
    "node_up": ("node", "1 if the node is up and a member of the cluster"),
    "node_leader": ("node", "1 if the node is the leader"),
    "node_groups": ("node", "Number of groups online on the node"),
    "report_age_seconds": ("node", "Age of the node's health report; +Inf if none was received"),
    "daemon_age_seconds": (
        "node daemon",
        "Time since the last keepalive of failfast, monitord or alertd; +Inf if never",
    ),
    "group_online": ("group", "1 if the group is online, its owner is up, and the cluster has quorum"),
    "group_serving": ("group", "1 if the group is known to provide its service, 0 if it does not or this is unknown"),
    "group_service_state": (
        "group state",
        "Always 1, with the state as a label: serving, unverified, interrupted, failed, stopped or unknown",
    ),
    "group_ill": ("group", "1 if the group is online but unhealthy"),
    "group_wanted": ("group", "1 if the group's desired state is online"),
    "group_state": ("group state node", "Always 1, with the group's current state and node as labels"),
    "group_failures": ("group", "Number of recorded failures that have not been cleared"),
    "group_failovers": ("group window", "Number of failovers within the window"),
    "group_away_seconds": ("group window cause", "Downtime within the window, planned or unplanned"),
    "group_away_is_lower_bound": ("group window", "1 if evidence is missing for an outage within the window"),
    "group_availability_ratio": (
        "group window",
        "Share of the window without downtime; an upper bound if the downtime is a lower bound",
    ),
    "application_serving": ("group application", "Like group_serving, for each application of a group with several"),
    "application_service_state": ("group application state", "Like group_service_state, for each such application"),
    "application_away_seconds": (
        "group application window cause",
        "Like group_away_seconds, for each such application",
    ),
    "application_availability_ratio": (
        "group application window",
        "Like group_availability_ratio, for each such application",
    ),
    "replica_state": (
        "group node state",
        "1 for the copy's current state, else 0: source, in-step, following, behind, copying, no-copy, failing "
        "or unknown",
    ),
    "replica_in_step": ("group node", "1 if the group can fail over to this standby without an operator's consent"),
    "replica_lag_seconds": ("group node", "Age of the standby's newest data; +Inf if unknown"),
    "replica_lag_bytes": ("group node", "Amount of data that the standby lacks, if known"),
    "replica_last_round_timestamp_seconds": ("group node", "Time of the last round that the standby has reported"),
    "replica_max_loss_seconds": ("group", "The most that an automatic failover may lose"),
    "replica_standby_max_loss_seconds": ("group node", "The most that this standby may lack while it is in step"),
    "replica_paused": ("group", "1 if an operator has paused replication"),
    "replica_full_copy_sent_bytes": ("group node", "Amount sent so far, during a full copy"),
    "replica_full_copy_size_bytes": ("group node", "Estimated size of the full copy in progress"),
    "replica_kept_datasets": ("group node", "Number of datasets that are kept until an operator discards them"),
    "replica_kept_bytes": ("group node", "Size of the kept datasets"),
    "drill_running": ("group node", "1 while a drill of the group runs on this node"),
    "drill_passed": ("group node", "1 if the last drill has passed, 0 if it has failed"),
    "drill_end_timestamp_seconds": ("group node", "Time at which the last drill ended"),
    "drill_duration_seconds": ("group node", "Duration of the last drill"),
    "drill_skipped_steps": ("group node", "Number of steps that the last drill did not try"),
    "link_up": ("link from to", "1 if the heartbeat link works between the two nodes"),
    "votes": ("", "Total number of votes"),
    "votes_needed": ("", "Number of votes needed for quorum"),
    "vote_answering": ("holder kind", "1 if the voter (a node or quorum device) responds to the leader"),
    "monitor_state": (
        "group monitor node state",
        "1 for the current state, else 0: good, bad, unknown, waiting or off",
    ),
    "monitor_age_seconds": ("group monitor node", "Age of the monitor's last check result"),
    "monitor_good": ("group monitor node", "1 if the monitor's health state is good, 0 if it is bad"),
    "monitor_duration_seconds": ("group monitor node", "Duration of the monitor's last check"),
    "monitor_limit_seconds": ("group monitor node", "Timeout of one check of the monitor"),
    "alert_waiting": ("alert", "Number of undelivered alerts, on all nodes"),
    "alert_held": ("alert", "Number of undelivered alerts that wait only for a rate limit, or for a group to serve"),
    "alert_failing": ("alert", "1 if delivery of the last alert failed"),
}

HEALTH_STATES = ("ok", "degraded", "critical", "stopped", UNKNOWN)
SEVERITIES = ("critical", "warning", UNKNOWN)
MONITOR_STATES = ("good", "bad", UNKNOWN, "waiting", "off")
REPLICA_STATES = ("source", "in-step", "following", "behind", "copying", "no-copy", "failing", UNKNOWN)

Samples = Iterator[tuple[Any, ...]]  # name, value, labels


def routes() -> list[Route]:
    return [Route("/metrics", get_metrics)]


async def get_metrics(request: Request) -> Response:
    console = get_console(request)
    session = request.state.session
    names = (
        list(console.feeds)
        if session is None
        else [name for name, rights in (await console.rights(session)).items() if rights and rights.read]
    )
    if not names:
        raise HttpRefusal(
            403, msg("metrics require the right to read a whole cluster"), msg("or use a token with access 'metrics'")
        )
    parts = await asyncio.gather(*(_fetch_parts(console.feeds[name]) for name in names))
    scrape: Any = ScrapeCollector(dict(zip(names, parts)))
    return Response(await asyncio.to_thread(generate_latest, scrape), media_type="text/plain; version=0.0.4")


async def _fetch_parts(feed: ClusterFeed) -> Answer | None:
    """Return the cluster's current replies by operation, or None if it returns no status.

    A reply that has failed is None. An operation that the cluster does not offer has not failed, and is left out.
    """

    async def ask(op: str) -> Answer:
        try:
            return await asyncio.wait_for(feed.ask({"op": op}, SCRAPE_TIMEOUT_S), SCRAPE_TIMEOUT_S)
        except (TimeoutError, EndpointUnreachable):
            return {}

    if feed.error is not None:
        return None
    known = feed.status or {}
    has_alertd = any("alertd" in report["daemons"] for report in known.get("reports", {}).values())
    has_alerts = has_alertd or "manager" in known
    operations = ["status", *(name for name in _PARTS if name != "alerts" or has_alerts)]
    offered = [op for op in operations if op not in known.get("unsupported", ())]
    replies = dict(zip(offered, await asyncio.gather(*map(ask, offered))))
    parts = {op: reply.get(op) for op, reply in replies.items() if reply.get("code") != UNSUPPORTED}
    parts["availability"] = replies.get("outages", {}).get("percent_at_most")
    return None if parts.get("status") is None else parts


class ScrapeCollector:
    """A Prometheus collector for one scrape.

    It holds each cluster's replies by operation, or None if it is unreachable.
    """

    def __init__(self, clusters: Mapping[str, Answer | None]) -> None:
        self._clusters = clusters

    def collect(self) -> list[GaugeMetricFamily]:
        families = {
            name: GaugeMetricFamily(f"sundog_{name}", text, labels=["cluster", *labels.split()])
            for name, (labels, text) in METRICS.items()
        }
        for cluster, parts in self._clusters.items():
            for name, value, *labels in _cluster_samples(parts):
                if value is not None:
                    families[name].add_metric([cluster, *(label or "" for label in labels)], value)
        return list(families.values())


def _cluster_samples(parts: Answer | None) -> Samples:
    yield "cluster_reachable", parts is not None
    if parts is None:
        return
    status = parts["status"]
    yield "cluster_info", 1, status.get("manager", {}).get("name", "sundog"), status.get("mode", "cluster")
    yield from _health_samples(status)
    yield from _status_samples(status)
    yield from _age_samples(status)
    for group in status["groups"].values():
        if "replica" in group:
            yield from _replica_samples(group["replica"])
            yield from _drill_samples(group["replica"]["group"], group.get("drills", {}))
    yield from _monitor_state_samples(status, parts.get("monitors") or [])
    yield from _availability_samples(parts.get("availability") or {}, status)
    for name, samples in _PARTS.items():
        if name in parts:
            yield "scrape_success", parts[name] is not None, name
        if parts.get(name) is not None:
            yield from samples(parts[name], status)
    if parts.get("alerts", []) == [] and "reports" in status and "alerts" not in status.get("unsupported", ()):
        # Without an alert channel, export zeros, so that a sum over the channels is 0 instead of missing.
        yield from _alert_samples([{"alert": "", "waiting": 0, "trouble": ""}], status)


def _health_samples(status: Answer) -> Samples:
    """Yield the health and problems that the coordinator reports."""
    health = status["health"] if status.get("health") in HEALTH_STATES else UNKNOWN
    for state in HEALTH_STATES:
        yield "cluster_health", state == health, state
    if "problems" not in status:
        return
    for severity in SEVERITIES:
        yield "cluster_problems", sum(problem["severity"] == severity for problem in status["problems"]), severity
    for problem in status["problems"]:
        subject = problem["subject"]
        planned = "true" if problem["planned"] else "false"
        labels = problem["code"], problem["severity"], subject["kind"], subject["name"], problem["node"], planned
        yield "problem", 1, *labels
        yield "problem_age_seconds", problem["since_s"], *labels


def _status_samples(status: Answer) -> Samples:
    if "manager" in status:
        status = _without_unknown(status)
        if not status["nodes"]:
            return
    yield "cluster_has_leader", bool(status["leader"])
    yield "cluster_config_version", status["config_version"]
    yield "cluster_maintenance", len(status.get("maintenance", ()))
    online = _online_groups(status)
    unhealthy = _unhealthy_groups(status)
    owners = Counter(node for name in online for node in _active_nodes(status["groups"][name]))
    for name, node in status["nodes"].items():
        yield "node_up", node["state"] == "up", name
        yield "node_leader", name == status["leader"], name
        if status["leader"] or "manager" not in status:
            yield "node_groups", owners[name], name
    for name, group in status["groups"].items():
        is_in_doubt = "manager" in status and group["serving"] is None
        if not (is_in_doubt and name in online):
            yield "group_online", name in online, name
        yield "group_ill", name in unhealthy, name
        if "serving" in group and not is_in_doubt:
            yield "group_serving", bool(group["serving"]), name
        if "service" in group:
            yield "group_service_state", 1, name, group["service"]["state"]
        yield "group_wanted", group["wanted"] == "online", name
        for node in _active_nodes(group):
            yield "group_state", 1, name, group["state"], node
        yield "group_failures", sum(failure["count"] for failure in group["failures"]), name
        for application, service in group.get("applications", {}).items():
            yield from _application_samples(service, name, application)


def _application_samples(service: Answer, *names: str) -> Samples:
    yield "application_serving", service["state"] == "serving", *names
    yield "application_service_state", 1, *names, service["state"]
    figures = service["availability"]
    if figures and (figures["percent"] is not None or figures["unmeasured"]):
        yield "application_availability_ratio", figures["percent_at_most"] / 100, *names, "30d"
        for cause in ("planned", "unplanned"):
            yield "application_away_seconds", round(figures[f"{cause}_s"], 1), *names, "30d", cause


def _without_unknown(status: Answer) -> Answer:
    """Return the status of another cluster manager without the nodes and groups whose state its agent cannot tell.

    While the cluster has no leader, the agent only repeats the last state of each group.
    """
    nodes = {name: node for name, node in status["nodes"].items() if node["state"] != UNKNOWN}
    return {**status, "nodes": nodes, "groups": status["groups"] if status["leader"] else {}}


def _active_nodes(group: Answer) -> list[str | None]:
    """Return the nodes of a clone, or else the owner, which is None for a group without one."""
    return list(group.get("active_on") or [group["owner"]])


def _problem_subjects(status: Answer, code: str) -> set[str]:
    return {problem["subject"]["name"] for problem in status.get("problems", ()) if problem["code"] == code}


def _online_groups(status: Answer) -> set[str]:
    """Return the groups that are really online.

    The ledger keeps a group online while its owner is dead, and without quorum the ledger may be out of date.
    """
    if _problem_subjects(status, "no-quorum"):
        return set()
    recorded = {name for name, group in status["groups"].items() if group["state"] == "online"}
    return recorded - _problem_subjects(status, "group-owner-down")


def _unhealthy_groups(status: Answer) -> set[str]:
    if "manager" in status:
        return {name for name, group in status["groups"].items() if group["ill"]}
    return _problem_subjects(status, "group-unhealthy")


def _age_samples(status: Answer) -> Samples:
    def age_s(evidence: Answer) -> float:
        return math.inf if evidence["age_s"] is None else float(evidence["age_s"])

    for node, report in status.get("reports", {}).items():
        yield "report_age_seconds", age_s(report), node
        for daemon, keepalive in report["daemons"].items():
            yield "daemon_age_seconds", age_s(keepalive), node, daemon


def _replica_samples(replica: Answer) -> Samples:
    group = replica["group"]
    yield "replica_max_loss_seconds", replica["max_loss_s"], group
    yield "replica_paused", replica["paused"], group
    for node, copy in replica["copies"].items():
        current = copy["condition"] if copy["condition"] in REPLICA_STATES else UNKNOWN
        for state in REPLICA_STATES:
            yield "replica_state", state == current, group, node, state
        if copy["age_s"] is not None:
            yield "replica_kept_datasets", len(copy["kept"]), group, node
            yield "replica_kept_bytes", sum(kept["used_bytes"] or 0 for kept in copy["kept"]), group, node
        if copy["role"] == "source":
            continue
        yield "replica_in_step", copy["in_step"], group, node
        yield "replica_lag_seconds", math.inf if copy["lag_s"] is None else copy["lag_s"], group, node
        yield "replica_standby_max_loss_seconds", copy.get("max_loss_s", replica["max_loss_s"]), group, node
        yield "replica_lag_bytes", copy["lag_bytes"], group, node
        if "last_round" in copy:
            last_round = datetime.fromisoformat(copy["last_round"])
            yield "replica_last_round_timestamp_seconds", last_round.timestamp(), group, node
        if copy["full_copy"]:
            yield "replica_full_copy_sent_bytes", copy["full_copy"]["sent_bytes"], group, node
            yield "replica_full_copy_size_bytes", copy["full_copy"]["total_bytes"], group, node


def _drill_samples(group: str, drills: Answer) -> Samples:
    for node, drill in drills.items():
        yield "drill_running", drill["running"], group, node
        last = drill["last"]
        if last is not None:
            yield "drill_passed", last["outcome"] == "passed", group, node
            yield "drill_end_timestamp_seconds", last["ended"], group, node
            yield "drill_duration_seconds", last["seconds"], group, node
            yield "drill_skipped_steps", last["skipped"], group, node


def _monitor_state_samples(status: Answer, rows: list[Answer]) -> Samples:
    """Yield a series for every configured monitor, even one without a result.

    The series of a group's monitors have no node label, so that they continue across moves.
    """
    states = {("", monitor, node): UNKNOWN for monitor in status.get("monitors", ()) for node in status["nodes"]}
    for name, group in status["groups"].items():
        states.update({(name, monitor, ""): UNKNOWN for monitor in group.get("monitors", ())})
    for row in rows:
        node = "" if row["group"] else row["node"] or status["node"]
        states[row["group"], row["monitor"], node] = row["state"] if row["state"] in MONITOR_STATES else UNKNOWN
    for labels, current in states.items():
        for state in MONITOR_STATES:
            yield "monitor_state", state == current, *labels, state


def _link_samples(reply: Answer, status: Answer) -> Samples:
    for link in reply["links"]:
        yield "link_up", {"up": 1, "unknown": None}.get(link["state"], 0), link["link"], link["from"], link["to"]


def _quorum_samples(reply: Answer, status: Answer) -> Samples:
    voters = {name: voter for name, voter in reply["holders"].items() if voter["votes"] or voter.get("set_aside")}
    yield "votes", sum(voter["votes"] for voter in voters.values())
    yield "votes_needed", max(reply["majority"], default=None)
    for name, voter in voters.items() if reply["leader"] else ():
        yield "vote_answering", voter["answers"], name, voter["kind"]


def _monitor_samples(rows: list[Answer], status: Answer) -> Samples:
    for monitor in (row for row in rows if row["node"]):
        labels = monitor["group"], monitor["monitor"], monitor["node"]
        state = "bad" if "unavailable" in monitor else monitor["state"]
        yield "monitor_good", {"good": 1, "bad": 0}.get(state), *labels
        yield "monitor_age_seconds", monitor.get("age_s"), *labels
        yield "monitor_duration_seconds", monitor.get("took_s"), *labels
        yield "monitor_limit_seconds", monitor.get("within_s"), *labels


def _outage_samples(windows: Answer, status: Answer) -> Samples:
    """Yield failovers and downtime, with zeros for a group that had no incident in the window."""
    if "manager" in status and not _without_unknown(status)["groups"]:
        return
    no_outage = {"failovers": 0, "planned_s": 0, "unplanned_s": 0}
    for window, groups in windows.items():
        for name, totals in {**dict.fromkeys(status["groups"], no_outage), **groups}.items():
            yield "group_failovers", totals["failovers"], name, window
            yield "group_away_is_lower_bound", int(totals.get("at_least", False)), name, window
            for cause in ("planned", "unplanned"):
                yield "group_away_seconds", round(totals[f"{cause}_s"], 1), name, window, cause


def _availability_samples(percents: Answer, status: Answer) -> Samples:
    groups = _without_unknown(status)["groups"] if "manager" in status else status["groups"]
    for name in sorted(percents.keys() & groups.keys()):
        yield "group_availability_ratio", percents[name] / 100, name, "30d"


def _alert_samples(rows: list[Answer], status: Answer) -> Samples:
    for row in rows:
        yield "alert_waiting", row["waiting"], row["alert"]
        yield "alert_held", row.get("held", 0), row["alert"]
        yield "alert_failing", bool(row["trouble"]), row["alert"]


#: For each operation, the function that turns its reply into samples.
_PARTS: dict[str, Callable[[Any, Answer], Samples]] = {
    "links": _link_samples,
    "quorum": _quorum_samples,
    "monitors": _monitor_samples,
    "outages": _outage_samples,
    "alerts": _alert_samples,
}
