"""Tests the alert rules and the dashboard with the real promtool, on series from the console's own exporter."""

import json
import subprocess
from collections import defaultdict

import pytest
import yaml
from prometheus_client.exposition import generate_latest

from sundog.console import main
from sundog.console.grafana_dashboard import build_dashboard
from sundog.console.metrics import ScrapeCollector
from unit.console.scrapes import make_replies, problem, samples

pytestmark = pytest.mark.full

RULES = {
    rule["alert"]: rule for group in yaml.safe_load(main.ALERT_RULES.read_text())["groups"] for rule in group["rules"]
}
OWNER_DOWN = problem("group-owner-down", "web", "n1")
VOTE_LOST = problem("vote-lost", "witness")
FAILING = [problem(code, "web") for code in ("group-unhealthy", "group-recovering", "group-down")]
DRAINED = problem("maintenance", "node n1", "n1", planned=True)
UNKNOWN = make_replies()
UNKNOWN["status"]["health"] = "unknown"

#: For each scenario: the clusters' replies at a given minute, the minutes to evaluate, and the alerts that fire then.
SCENARIOS = {
    "healthy": (lambda minute: {"shop": make_replies()}, (3, 20), []),
    "never scraped": (lambda minute: {}, (3,), ["SundogMetricsAbsent"]),
    "the only console ends": (
        lambda minute: {"shop": make_replies()} if minute < 5 else {},
        (8, 20),
        ["SundogMetricsAbsent"],
    ),
    "one of two consoles ends": (
        lambda minute: {"annex": make_replies(), **({"shop": make_replies()} if minute < 5 else {})},
        (8, 20),
        ["SundogClusterMetricsAbsent"],
    ),
    "unreachable": (lambda minute: {"shop": None}, (2, 20), ["SundogClusterUnreachable"]),
    "unknown health": (lambda minute: {"shop": UNKNOWN}, (16,), ["SundogHealthUnknown"]),
    "a part is missing": (lambda minute: {"shop": make_replies(links=None)}, (11,), ["SundogScrapeIncomplete"]),
    "owner down": (
        lambda minute: {"shop": make_replies(OWNER_DOWN, age_s=60 * minute)},
        (1, 3, 4, 20),
        ["SundogCriticalProblem"],
    ),
    "a quick failover": (lambda minute: {"shop": make_replies(*[OWNER_DOWN] * (minute == 3))}, (3, 4), []),
    "endless failovers": (
        lambda minute: {"shop": make_replies(FAILING[minute % 3], age_s=30)},
        (4, 5),
        ["SundogClusterUnstable"],
    ),
    "vote lost": (lambda minute: {"shop": make_replies(VOTE_LOST)}, (6,), ["SundogProblem"]),
    "unknown check result": (
        lambda minute: {"shop": make_replies(problem("check-unknown", "web.page"), page="unknown")},
        (6,),
        ["SundogProblem"],
    ),
    "stopped": (
        lambda minute: {"shop": make_replies(problem("cluster-stopped", "shop", planned=True))},
        (61,),
        ["SundogClusterStopped"],
    ),
    "drained": (lambda minute: {"shop": make_replies(DRAINED, age_s=60 * minute)}, (20,), []),
    "drained and forgotten": (
        lambda minute: {"shop": make_replies(DRAINED, age_s=90000)},
        (1,),
        ["SundogLongMaintenance"],
    ),
    "replica far behind": (
        lambda minute: {"shop": make_replies(copies={"in_step": False, "lag_s": 4000})},
        (6,),
        ["SundogReplicaFarBehind"],
    ),
    "daily replica": (lambda minute: {"shop": make_replies(copies={"lag_s": 4000, "max_loss_s": 90000})}, (6,), []),
    "undelivered": (lambda minute: {"shop": make_replies(waiting=2, held=1)}, (11,), ["SundogAlertsWaiting"]),
    "rate limited": (lambda minute: {"shop": make_replies(waiting=2, held=2)}, (11,), []),
}


def promtool(*words, text=None):
    done = subprocess.run(["promtool", *map(str, words)], input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def input_series(clusters_at, minutes):
    """Return the series as two consoles export them. A series missing from a scrape is stale, as in Prometheus."""
    found = defaultdict(lambda: ["stale"] * (minutes + 1))
    for minute in range(minutes + 1):
        for sample in samples(**clusters_at(minute)):
            labels = ",".join(f'{name}="{value}"' for name, value in sample.labels.items())
            found[sample.name, labels][minute] = str(float(sample.value))
    return [
        {"series": f'{name}{{{labels},instance="{instance}"}}', "values": " ".join(values)}
        for (name, labels), values in found.items()
        for instance in ("n1", "n2")
    ]


def run_tests(folder, tests, rule_files):
    (folder / "tests.yml").write_text(json.dumps({"rule_files": rule_files, "tests": tests}))
    assert "SUCCESS" in promtool("test", "rules", folder / "tests.yml")


def test_the_command_prints_rules_that_promtool_accepts(tmp_path, capsys):
    assert main.main(["--alert-rules"]) == 0
    (tmp_path / "rules.yml").write_text(capsys.readouterr().out)
    assert f"SUCCESS: {len(RULES)} rules found" in promtool("check", "rules", tmp_path / "rules.yml")


def test_promtool_accepts_the_metrics():
    promtool("check", "metrics", text=generate_latest(ScrapeCollector({"shop": make_replies(VOTE_LOST)})).decode())


def test_each_situation_fires_its_alert_once_and_no_other(tmp_path):
    assert {alert for _, _, alerts in SCENARIOS.values() for alert in alerts} == set(RULES)
    tests = [
        {
            "name": name,
            "interval": "1m",
            "input_series": input_series(clusters_at, max(minutes)),
            "promql_expr_test": [
                {
                    "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                    "eval_time": f"{minute}m",
                    "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts],
                }
                for minute in minutes
            ],
        }
        for name, (clusters_at, minutes, alerts) in SCENARIOS.items()
    ]
    run_tests(tmp_path, tests, [str(main.ALERT_RULES)])


def test_an_alert_names_the_problem(tmp_path):
    labels = {
        "severity": "critical",
        "cluster": "shop",
        "code": "group-owner-down",
        "kind": "group",
        "subject": "web",
        "node": "n1",
    }
    annotations = {**RULES["SundogCriticalProblem"]["annotations"], "summary": "Cluster shop: group-owner-down (web)"}
    run_tests(
        tmp_path,
        [
            {
                "interval": "1m",
                "input_series": input_series(SCENARIOS["owner down"][0], 2),
                "alert_rule_test": [
                    {
                        "alertname": "SundogCriticalProblem",
                        "eval_time": "2m",
                        "exp_alerts": [{"exp_labels": labels, "exp_annotations": annotations}],
                    }
                ],
            }
        ],
        [str(main.ALERT_RULES)],
    )


@pytest.mark.parametrize(
    ("parts", "counts"),
    [
        (make_replies(), {}),
        (make_replies(FAILING[0], page="bad"), {"Clusters critical": 1, "Groups unhealthy": 1, "Monitors failing": 1}),
        (
            make_replies(VOTE_LOST, page="unknown", waiting=3),
            {"Clusters degraded": 1, "Monitors unknown": 1, "Alerts waiting": 3},
        ),
    ],
)
def test_every_panel_has_data_and_counts_a_cluster_once(tmp_path, parts, counts):
    # n3 is down in every status here, so the state of its host monitor is unknown, as is that of n2.
    counts = {**counts, "Nodes down": 1, "Monitors unknown": counts.get("Monitors unknown", 0) + 2}
    checks = []
    for panel in build_dashboard()["panels"]:
        query = panel["targets"][0]["expr"].replace("$cluster", "shop")
        if panel["type"] == "stat":
            checks.append((query, counts.get(panel["title"], 0)))
        elif panel["type"] == "timeseries" or parts["status"]["problems"]:
            checks.append((f"group({query})", 1))
    run_tests(
        tmp_path,
        [
            {
                "interval": "1m",
                "input_series": input_series(lambda minute: {"shop": parts}, 1),
                "promql_expr_test": [
                    {"expr": query, "eval_time": "1m", "exp_samples": [{"labels": "{}", "value": value}]}
                    for query, value in checks
                ],
            }
        ],
        [],
    )
