"""Builds the Grafana dashboard that `sundog-console --dashboard` prints."""

from typing import Any

Panel = dict[str, Any]

_SOURCE = {"type": "prometheus", "uid": "${source}"}
_GRID_WIDTH = 24
_COUNTS_PER_ROW = 6
_COUNT_HEIGHT = 4
_PLOT_HEIGHT = 8


def _query(metric: str, by: str = "", only: str = "") -> str:
    """Return the PromQL query for a metric. `max` counts a cluster once even if several consoles export it."""
    labels = ", ".join(["cluster", *by.split()])
    filters = ", ".join(['cluster=~"$cluster"', *only.split()])
    return f"max by ({labels}) (sundog_{metric}{{{filters}}})"


def _count_in_state(metric: str, by: str, state: str) -> str:
    only = f'state="{state}"'
    return f"sum({_query(metric, by, only)})"


_MONITOR_LABELS = "group monitor node"
_DAY = 'window="1d"'
#: The query of each counter panel by title. Every count is 0 in a healthy cluster.
_COUNTS = {
    "Clusters critical": _count_in_state("cluster_health", "", "critical"),
    "Clusters degraded": _count_in_state("cluster_health", "", "degraded"),
    "Clusters stopped": _count_in_state("cluster_health", "", "stopped"),
    "Clusters unreachable": f"sum(1 - {_query('cluster_reachable')})",
    "Clusters without a leader": f"sum(1 - {_query('cluster_has_leader')})",
    "Nodes down": f"sum(1 - {_query('node_up', 'node')})",
    "Groups down": f"sum({_query('group_wanted', 'group')} > bool {_query('group_online', 'group')})",
    "Groups unhealthy": f"sum({_query('group_ill', 'group')})",
    "Heartbeat paths down": f"sum(1 - {_query('link_up', 'link from to')})",
    "Monitors failing": _count_in_state("monitor_state", _MONITOR_LABELS, "bad"),
    "Monitors unknown": _count_in_state("monitor_state", _MONITOR_LABELS, "unknown"),
    "Alerts waiting": f"sum({_query('alert_waiting', 'alert')} - {_query('alert_held', 'alert')})",
}
#: The query, legend labels and unit of each plot by title.
_PLOTS = {
    "Problems by severity": (_query("cluster_problems", "severity"), "severity", "none"),
    "Groups by node": (_query("node_groups", "node"), "node", "none"),
    "Votes above quorum": (
        f"sum by (cluster) ({_query('vote_answering', 'holder')}) - {_query('votes_needed')}",
        "",
        "none",
    ),
    "Age of the health reports": (_query("report_age_seconds", "node"), "node", "s"),
    "Failovers in the last day": (f"topk(10, {_query('group_failovers', 'group', _DAY)})", "group", "none"),
    "Downtime in the last day": (f"topk(10, {_query('group_away_seconds', 'group cause', _DAY)})", "group cause", "s"),
    "Slowest monitors": (f"topk(10, {_query('monitor_duration_seconds', _MONITOR_LABELS)})", _MONITOR_LABELS, "s"),
    "Monitors closest to their timeout": (
        f"topk(10, {_query('monitor_duration_seconds', _MONITOR_LABELS)} / "
        f"{_query('monitor_limit_seconds', _MONITOR_LABELS)})",
        _MONITOR_LABELS,
        "percentunit",
    ),
    "Replication lag": (_query("replica_lag_seconds", "group node"), "group node", "s"),
    "Data not yet replicated": (_query("replica_lag_bytes", "group node"), "group node", "bytes"),
}


def build_dashboard() -> dict[str, Any]:
    counts_height = _COUNT_HEIGHT * len(_COUNTS) // _COUNTS_PER_ROW
    panels = [*_count_panels(), _problem_table(counts_height), *_plot_panels(counts_height + _PLOT_HEIGHT)]
    return {
        "uid": "sundog",
        "title": "Sundog",
        "tags": ["sundog"],
        "schemaVersion": 36,
        "refresh": "30s",
        "time": {"from": "now-6h", "to": "now"},
        "templating": {
            "list": [
                {"name": "source", "label": "Source", "type": "datasource", "query": "prometheus"},
                {
                    "name": "cluster",
                    "label": "Cluster",
                    "type": "query",
                    "datasource": _SOURCE,
                    "refresh": 2,
                    "multi": True,
                    "includeAll": True,
                    "current": {"text": "All", "value": "$__all"},
                    "query": "label_values(sundog_cluster_reachable, cluster)",
                },
            ]
        },
        "panels": [{"id": number, "datasource": _SOURCE, **panel} for number, panel in enumerate(panels, 1)],
    }


def _count_panels() -> list[Panel]:
    alarming = {"mode": "absolute", "steps": [{"color": "green", "value": None}, {"color": "red", "value": 1}]}
    # Grafana gives "No data" the colour of the first step, so every panel would be green while the console is down.
    unknown = {"type": "special", "options": {"match": "null+nan", "result": {"text": "No data", "color": "#808080"}}}
    width = _GRID_WIDTH // _COUNTS_PER_ROW
    panels = []
    for index, (title, query) in enumerate(_COUNTS.items()):
        row, column = divmod(index, _COUNTS_PER_ROW)
        panels.append(
            {
                "type": "stat",
                "title": title,
                "gridPos": {"x": width * column, "y": _COUNT_HEIGHT * row, "w": width, "h": _COUNT_HEIGHT},
                "targets": [{"refId": "A", "expr": query, "instant": True}],
                "fieldConfig": {"defaults": {"thresholds": alarming, "mappings": [unknown]}, "overrides": []},
            }
        )
    return panels


def _problem_table(top: int) -> Panel:
    query = _query("problem_age_seconds", "severity code subject node planned")
    columns = {"excludeByName": {"Time": True}, "renameByName": {"Value": "age"}}
    return {
        "type": "table",
        "title": "Problems",
        "gridPos": {"x": 0, "y": top, "w": _GRID_WIDTH, "h": _PLOT_HEIGHT},
        "targets": [{"refId": "A", "expr": query, "instant": True, "format": "table"}],
        "transformations": [{"id": "organize", "options": columns}],
        "fieldConfig": {
            "defaults": {},
            "overrides": [
                {"matcher": {"id": "byName", "options": "age"}, "properties": [{"id": "unit", "value": "s"}]}
            ],
        },
    }


def _plot_panels(top: int) -> list[Panel]:
    width = _GRID_WIDTH // 2
    panels = []
    for index, (title, (query, legend, unit)) in enumerate(_PLOTS.items()):
        row, column = divmod(index, 2)
        legend_format = " ".join("{{" + label + "}}" for label in ("cluster", *legend.split()))
        panels.append(
            {
                "type": "timeseries",
                "title": title,
                "gridPos": {"x": width * column, "y": top + _PLOT_HEIGHT * row, "w": width, "h": _PLOT_HEIGHT},
                "targets": [{"refId": "A", "expr": query, "legendFormat": legend_format}],
                "fieldConfig": {
                    "defaults": {"unit": unit, "custom": {"lineInterpolation": "stepAfter", "axisSoftMin": 0}},
                    "overrides": [],
                },
            }
        )
    return panels
