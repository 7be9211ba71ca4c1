"""/metrics for Prometheus. What a cluster does not tell at this scrape is left out, never repeated from before."""

import asyncio
import math
from collections import Counter
from typing import Any, Callable, Iterator, Mapping, Optional

from prometheus_client.exposition import generate_latest
from prometheus_client.metrics_core import GaugeMetricFamily
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.console import earlier
from sundog.console.endpoints import Unreachable, within
from sundog.console.feed import UNKNOWN, Feed
from sundog.console.state import Refusal, console_of
from sundog.json_types import Answer

#: Prometheus gives a scrape 10 s unless it is told otherwise.
WITHIN_S = 8.0
_PROBLEM = "code severity kind subject node planned"
#: Name after `sundog_` -> labels after `cluster`, and what it is.
METRICS = {
    "cluster_reachable": ("", "1 if a coordinator of the cluster answers"),
    "cluster_health": ("state", "1 for the present health, else 0: ok, degraded, critical, stopped or unknown"),
    "cluster_problems": ("severity", "How many problems have this severity: critical, warning or unknown"),
    "problem": (_PROBLEM, "1 for each present problem"),
    "problem_age_seconds": (_PROBLEM, "How long the problem has lasted"),
    "cluster_has_leader": ("", "1 if the cluster has a leader"),
    "cluster_config_version": ("", "The version of the configuration in force"),
    "cluster_maintenance": ("", "How many suspensions, drains and stretched time-outs are in force"),
    "scrape_success": ("part", "1 if the cluster told this part in time"),
    "node_up": ("node", "1 if the host is up and in the cluster"),
    "node_leader": ("node", "1 if the host leads"),
    "node_groups": ("node", "How many groups are online on the host"),
    "report_age_seconds": ("node", "The age of the node's health report; +Inf if none has come"),
    "daemon_age_seconds": ("node daemon", "The time since failfast, monitord or alertd was last heard; +Inf if never"),
    "group_online": ("group", "1 if the group is online, its owner is up, and the cluster has quorum"),
    "group_serving": ("group", "1 if the group is known to serve, 0 if it does not or that is unknown"),
    "group_ill": ("group", "1 if the group is online, and not all of it serves"),
    "group_wanted": ("group", "1 if the group is meant to be online"),
    "group_state": ("group state node", "1, with the group's present state and host"),
    "group_failures": ("group", "Failures that are remembered and not cleared"),
    "group_failovers": ("group window", "Unplanned changes of host within the window"),
    "group_away_seconds": ("group window cause", "Time away within the window, planned or unplanned"),
    "link_up": ("link from to", "1 if heartbeats get through between the two hosts"),
    "votes": ("", "How many votes there are"),
    "votes_needed": ("", "How many votes are a majority"),
    "vote_answering": ("holder kind", "1 if the vote holder answers the leader"),
    "monitor_state": (
        "group monitor node state",
        "1 for the present state, else 0: good, bad, unknown, waiting or off",
    ),
    "monitor_age_seconds": ("group monitor node", "The age of the monitor's last result"),
    "monitor_good": ("group monitor node", "1 if the monitor's verdict is good, 0 if it is bad"),
    "monitor_duration_seconds": ("group monitor node", "How long the monitor's last answer took"),
    "monitor_limit_seconds": ("group monitor node", "How long it may take"),
    "alert_waiting": ("alert", "How many messages are not delivered yet, on all nodes"),
    "alert_held": ("alert", "How many of those wait only for a rate limit"),
    "alert_failing": ("alert", "1 if the receiver did not take the last message"),
}

HEALTH_STATES = ("ok", "degraded", "critical", "stopped", UNKNOWN)
SEVERITIES = ("critical", "warning", UNKNOWN)
MONITOR_STATES = ("good", "bad", UNKNOWN, "waiting", "off")

Samples = Iterator[tuple[Any, ...]]  # name, value, labels


def routes() -> list[Route]:
    return [Route("/metrics", metrics)]


async def metrics(request: Request) -> Response:
    console = console_of(request)
    session = request.state.session
    names = (
        list(console.feeds)
        if session is None
        else [name for name, rights in (await console.rights(session.user)).items() if rights and rights.read]
    )
    if not names:
        raise Refusal(403, "metrics take solaris.sundog.read", "or a token with access 'metrics'")
    told = await asyncio.gather(*(_parts(console.feeds[name]) for name in names))
    scrape: Any = Scrape(dict(zip(names, told)))
    return Response(await asyncio.to_thread(generate_latest, scrape), media_type="text/plain; version=0.0.4")


async def _parts(feed: Feed) -> Optional[Answer]:
    """The cluster's present answers by operation; None if it gives no status."""

    async def part(op: str) -> Any:
        try:
            return (await within(feed.ask({"op": op}, WITHIN_S), WITHIN_S)).get(op)
        except (Unreachable, asyncio.TimeoutError):
            return None

    if feed.error is not None:
        return None
    has_alerts = any("alertd" in one["daemons"] for one in (feed.status or {}).get("reports", {}).values())
    operations = ["status", *(name for name in _PARTS if name != "alerts" or has_alerts)]
    parts = dict(zip(operations, await asyncio.gather(*map(part, operations))))
    return None if parts["status"] is None else parts


class Scrape:
    """Cluster -> its parts by operation; None: it is unreachable."""

    def __init__(self, clusters: Mapping[str, Optional[Answer]]) -> None:
        self._clusters = clusters

    def collect(self) -> list[GaugeMetricFamily]:
        families = {
            name: GaugeMetricFamily(f"sundog_{name}", text, labels=["cluster", *labels.split()])
            for name, (labels, text) in METRICS.items()
        }
        for cluster, parts in self._clusters.items():
            for name, value, *labels in _cluster(parts):
                if value is not None:
                    families[name].add_metric([cluster, *(one or "" for one in labels)], value)
        return list(families.values())


def _cluster(parts: Optional[Answer]) -> Samples:
    yield "cluster_reachable", parts is not None
    if parts is None:
        return
    status = parts["status"]
    yield from _health(status)
    yield from _status(status)
    yield from _ages(status)
    yield from _monitor_states(status, parts.get("monitors") or [])
    for name, samples in _PARTS.items():
        if name in parts:
            yield "scrape_success", parts[name] is not None, name
        if parts.get(name) is not None:
            yield from samples(parts[name], status)
    if "alerts" not in parts and "reports" in status:
        # Without any alert channel nothing waits. A sum over the channels is then 0, not missing.
        yield from _alerts([{"alert": "", "waiting": 0, "trouble": ""}], status)


def _health(status: Answer) -> Samples:
    """The coordinator's verdict. One of an earlier version has none, and then nothing is known of problems."""
    health = status["health"] if status.get("health") in HEALTH_STATES else UNKNOWN
    for state in HEALTH_STATES:
        yield "cluster_health", state == health, state
    if "problems" not in status:
        return
    for severity in SEVERITIES:
        yield "cluster_problems", sum(one["severity"] == severity for one in status["problems"]), severity
    for one in status["problems"]:
        subject = one["subject"]
        planned = "true" if one["planned"] else "false"
        labels = one["code"], one["severity"], subject["kind"], subject["name"], one["node"], planned
        yield "problem", 1, *labels
        yield "problem_age_seconds", one["since_s"], *labels


def _status(status: Answer) -> Samples:
    yield "cluster_has_leader", bool(status["leader"])
    yield "cluster_config_version", status["config_version"]
    yield "cluster_maintenance", len(status.get("maintenance", ()))
    online = _online_groups(status)
    unhealthy = _unhealthy_groups(status)
    owners = Counter(status["groups"][name]["owner"] for name in online)
    for name, node in status["nodes"].items():
        yield "node_up", node["state"] == "up", name
        yield "node_leader", name == status["leader"], name
        yield "node_groups", owners[name], name
    for name, group in status["groups"].items():
        yield "group_online", name in online, name
        yield "group_ill", name in unhealthy, name
        if "serving" in group:
            yield "group_serving", bool(group["serving"]), name
        yield "group_wanted", group["wanted"] == "online", name
        yield "group_state", 1, name, group["state"], group["owner"]
        yield "group_failures", sum(one["count"] for one in group["failures"]), name


def _subjects(status: Answer, code: str) -> set[str]:
    return {one["subject"]["name"] for one in status.get("problems", ()) if one["code"] == code}


def _online_groups(status: Answer) -> set[str]:
    """The ledger keeps a group online with a dead owner, and without quorum the ledger may be out of date."""
    if _subjects(status, "no-quorum"):
        return set()
    recorded = {name for name, group in status["groups"].items() if group["state"] == "online"}
    return recorded - _subjects(status, "group-owner-down")


def _unhealthy_groups(status: Answer) -> set[str]:
    if "problems" in status:
        return _subjects(status, "group-unhealthy")
    return {name for name, group in status["groups"].items() if earlier.is_unhealthy(group)}


def _ages(status: Answer) -> Samples:
    def age_s(evidence: Answer) -> float:
        return math.inf if evidence["age_s"] is None else float(evidence["age_s"])

    for node, report in status.get("reports", {}).items():
        yield "report_age_seconds", age_s(report), node
        for daemon, heard in report["daemons"].items():
            yield "daemon_age_seconds", age_s(heard), node, daemon


def _monitor_states(status: Answer, rows: list[Answer]) -> Samples:
    """Every configured monitor has its series, also without a row. Those of a group have no node, to outlast moves."""
    states = {("", monitor, node): UNKNOWN for monitor in status.get("monitors", ()) for node in status["nodes"]}
    for name, group in status["groups"].items():
        states.update({(name, monitor, ""): UNKNOWN for monitor in group.get("monitors", ())})
    for row in rows:
        node = "" if row["group"] else row["node"] or status["node"]
        states[row["group"], row["monitor"], node] = row["state"] if row["state"] in MONITOR_STATES else UNKNOWN
    for labels, present in states.items():
        for state in MONITOR_STATES:
            yield "monitor_state", state == present, *labels, state


def _links(told: Answer, status: Answer) -> Samples:
    for one in told["links"]:
        yield "link_up", {"up": 1, "unknown": None}.get(one["state"], 0), one["link"], one["from"], one["to"]


def _quorum(told: Answer, status: Answer) -> Samples:
    voters = {name: one for name, one in told["holders"].items() if one["votes"]}
    yield "votes", len(voters)
    yield "votes_needed", max(told["majority"], default=None)
    for name, one in voters.items() if told["leader"] else ():
        yield "vote_answering", one["answers"], name, one["kind"]


def _monitors(rows: list[Answer], status: Answer) -> Samples:
    for one in (row for row in rows if row["node"]):
        labels = one["group"], one["monitor"], one["node"]
        yield "monitor_good", {"good": 1, "bad": 0}.get(one["state"]), *labels
        yield "monitor_age_seconds", one.get("age_s"), *labels
        yield "monitor_duration_seconds", one.get("took_s"), *labels
        yield "monitor_limit_seconds", one.get("within_s"), *labels


def _outages(windows: Answer, status: Answer) -> Samples:
    """A group without an incident in the window has zeros."""
    no_outage = {"failovers": 0, "planned_s": 0, "unplanned_s": 0}
    for window, groups in windows.items():
        for name, one in {**dict.fromkeys(status["groups"], no_outage), **groups}.items():
            yield "group_failovers", one["failovers"], name, window
            for cause in ("planned", "unplanned"):
                yield "group_away_seconds", round(one[f"{cause}_s"], 1), name, window, cause


def _alerts(rows: list[Answer], status: Answer) -> Samples:
    for one in rows:
        yield "alert_waiting", one["waiting"], one["alert"]
        yield "alert_held", one.get("held", 0), one["alert"]
        yield "alert_failing", bool(one["trouble"]), one["alert"]


#: Operation -> the samples of its answer.
_PARTS: dict[str, Callable[[Any, Answer], Samples]] = {
    "links": _links,
    "quorum": _quorum,
    "monitors": _monitors,
    "outages": _outages,
    "alerts": _alerts,
}
