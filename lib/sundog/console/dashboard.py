"""The dashboard for Grafana, as `sundog-console --dashboard` prints it. Pure."""
from typing import Any, Dict

_SOURCE = {"type": "prometheus", "uid": "${source}"}


def _of(metric: str, by: str = "", only: str = "") -> str:
    """Several consoles may show one cluster: `max` counts it once."""
    labels, filters = ", ".join(["cluster", *by.split()]), ", ".join(['cluster=~"$cluster"', *only.split()])
    return f"max by ({labels}) (sundog_{metric}{{{filters}}})"


_MONITOR, _DAY = "group monitor node", 'window="1d"'
#: Title -> a count that is 0 while all is well.
_COUNTS = {
    "Clusters unreachable": f"sum(1 - {_of('cluster_reachable')})",
    "Clusters without a leader": f"sum(1 - {_of('cluster_has_leader')})",
    "Hosts down": f"sum(1 - {_of('node_up', 'node')})",
    "Groups away": f"sum({_of('group_wanted', 'group')} > bool {_of('group_online', 'group')})",
    "Link paths down": f"sum(1 - {_of('link_up', 'link from to')})",
    "Monitors failing": f"sum(1 - {_of('monitor_good', _MONITOR)})",
}
#: Title -> query, labels of the legend, unit.
_PLOTS = {
    "Groups by host": (_of("node_groups", "node"), "node", "none"),
    "Votes to spare": (f"sum by (cluster) ({_of('vote_answering', 'holder')}) - {_of('votes_needed')}", "", "none"),
    "Failovers within a day": (f"topk(10, {_of('group_failovers', 'group', _DAY)})", "group", "none"),
    "Time away within a day": (f"topk(10, {_of('group_away_seconds', 'group cause', _DAY)})", "group cause", "s"),
    "Slowest monitors": (f"topk(10, {_of('monitor_duration_seconds', _MONITOR)})", _MONITOR, "s"),
    "Monitors nearest to their limit": (f"topk(10, {_of('monitor_duration_seconds', _MONITOR)} / "
                                        f"{_of('monitor_limit_seconds', _MONITOR)})", _MONITOR, "percentunit"),
}


def dashboard() -> Dict[str, Any]:
    alarming = {"mode": "absolute", "steps": [{"color": "green", "value": None}, {"color": "red", "value": 1}]}
    # Grafana gives "No data" the colour of the first step: all would be green while the console is down.
    unknown = {"type": "special", "options": {"match": "null+nan", "result": {"text": "No data", "color": "#808080"}}}
    panels = [{"type": "stat", "title": title, "gridPos": {"x": 4 * index, "y": 0, "w": 4, "h": 4},
               "targets": [{"refId": "A", "expr": query, "instant": True}],
               "fieldConfig": {"defaults": {"thresholds": alarming, "mappings": [unknown]}, "overrides": []}}
              for index, (title, query) in enumerate(_COUNTS.items())]
    panels += [{"type": "timeseries", "title": title,
                "gridPos": {"x": 12 * (index % 2), "y": 4 + 8 * (index // 2), "w": 12, "h": 8},
                "targets": [{"refId": "A", "expr": query,
                             "legendFormat": " ".join("{{" + one + "}}" for one in ("cluster", *legend.split()))}],
                "fieldConfig": {"defaults": {"unit": unit, "custom": {"lineInterpolation": "stepAfter",
                                                                      "axisSoftMin": 0}}, "overrides": []}}
               for index, (title, (query, legend, unit)) in enumerate(_PLOTS.items())]
    return {
        "uid": "sundog", "title": "Sundog", "tags": ["sundog"], "schemaVersion": 36, "refresh": "30s",
        "time": {"from": "now-6h", "to": "now"},
        "templating": {"list": [
            {"name": "source", "label": "Source", "type": "datasource", "query": "prometheus"},
            {"name": "cluster", "label": "Cluster", "type": "query", "datasource": _SOURCE, "refresh": 2, "multi": True,
             "includeAll": True, "current": {"text": "All", "value": "$__all"},
             "query": "label_values(sundog_cluster_reachable, cluster)"}]},
        "panels": [{"id": number, "datasource": _SOURCE, **panel} for number, panel in enumerate(panels, 1)]}
