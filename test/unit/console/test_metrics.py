"""The Prometheus metrics, especially for clusters that report little. The lab tests cover a complete cluster."""

import asyncio
import json
import math
import re
import time
from pathlib import Path
from types import SimpleNamespace

from sundog.console import main
from sundog.console.grafana_dashboard import build_dashboard
from sundog.console.metrics import METRICS
from sundog.console.settings import ApiToken
from sundog.daemon.operations import history
from sundog.incident.downtime_statistics import read_outages, sum_totals
from sundog.incident.downtime_totals import add_outages
from sundog.incident.outage_record import Outage
from sundog.incident.timestamps import format_timestamp
from unit.console.console_server import serve
from unit.console.scrapes import make_replies, problem, values
from unit.control.fake_daemon import coordinator
from unit.coordinator import group
from unit.replica_statuses import WITH_KEPT_DATA


def test_unreachable_cluster_and_missing_part_are_reported_and_names_are_escaped(tmp_path):
    async def refuse(call, **words):
        return {"ok": False, "error": "unknown op", "remedy": ""}

    with coordinator(tmp_path) as shop:
        shop.control._handlers.update(dict.fromkeys(("links", "quorum", "monitors", "outages"), refuse))
        shop.becomes(groups={'a"b': group(state="offline", owner=None)})
        with serve(
            {"shop": [shop.path], "mute": [tmp_path / "none"]},
            tmp_path,
            tokens=(ApiToken("prometheus", "p" * 32, "metrics"),),
        ) as console:
            lines = console.stranger("p" * 32).get("/metrics").text.splitlines()
    assert [line for line in lines if "mute" in line] == ['sundog_cluster_reachable{cluster="mute"} 0.0']
    assert {
        r'sundog_group_online{cluster="shop",group="a\"b"} 0.0',
        'sundog_node_up{cluster="shop",node="n2"} 1.0',
        'sundog_scrape_success{cluster="shop",part="links"} 0.0',
    } <= set(lines)


def test_the_health_and_the_problems_are_the_coordinators():
    parts = make_replies(
        problem("group-owner-down", "web", "n1"), problem("maintenance", "node n2", "n2", True), age_s=7
    )
    assert values(parts, "cluster_health") == {
        ("ok",): 0,
        ("degraded",): 0,
        ("critical",): 1,
        ("stopped",): 0,
        ("unknown",): 0,
    }
    assert values(parts, "cluster_problems") == {("critical",): 1, ("warning",): 1, ("unknown",): 0}
    assert values(parts, "problem_age_seconds") == {
        ("group-owner-down", "critical", "group", "web", "n1", "false"): 7,
        ("maintenance", "warning", "maintenance", "node n2", "n2", "true"): 7,
    }
    assert values(parts, "report_age_seconds") == {("n1",): 2, ("n3",): math.inf}
    assert values(parts, "daemon_age_seconds") == {("n1", "monitord"): 3}


def test_group_is_not_online_with_a_dead_owner_or_without_quorum_and_is_unhealthy_on_any_node():
    def web(*problems):
        parts = make_replies(*problems)
        return [
            values(parts, name)[label,]
            for name, label in (("group_online", "web"), ("node_groups", "n1"), ("group_ill", "web"))
        ]

    assert web() == [1, 1, 0]
    assert web(problem("group-owner-down", "web", "n1")) == web(problem("no-quorum", "shop")) == [0, 0, 0]
    assert web(problem("group-unhealthy", "web", "n1")) == [1, 1, 1]


def test_the_state_of_a_monitor_never_vanishes():
    def present(parts):
        states = values(parts, "monitor_state")
        assert states.keys() == values(make_replies(), "monitor_state").keys()
        return {labels[:3]: labels[3] for labels, value in states.items() if value}

    assert present(make_replies()) == {
        ("web", "page", ""): "good",
        ("", "disk", "n1"): "good",
        ("", "disk", "n2"): "unknown",
        ("", "disk", "n3"): "unknown",
    }
    assert present(make_replies(page="unknown"))["web", "page", ""] == "unknown"
    assert set(present(make_replies(monitors=None)).values()) == {"unknown"}


def test_a_group_without_an_incident_has_zeros():
    assert values(make_replies(), "group_failovers") == {("web", "1d"): 0, ("web", "30d"): 0}
    assert list(values(make_replies(), "group_away_seconds").values()) == [0] * 4
    parts = make_replies()
    parts["availability"] = dict.fromkeys([*parts["status"]["groups"], "removed"], 99.5)
    assert list(values(parts, "group_availability_ratio").values()) == [0.995]


def test_downtime_and_failovers_are_summed_for_each_window():
    def outage(age_s, is_planned, failovers):
        return Outage("web", "", format_timestamp(1e9 - age_s), 2.0, False, is_planned, failovers)

    sums = sum_totals(add_outages({}, [outage(9e4, False, 2), outage(9, True, 0), outage(9, False, 0)], 1e9), 1e9)
    assert sums == {
        "1d": {"web": {"failovers": 0, "planned_s": 2.0, "unplanned_s": 2.0}},
        "30d": {"web": {"failovers": 2, "planned_s": 2.0, "unplanned_s": 4.0}},
    }


def test_node_that_was_down_gets_the_downtime_from_another_node(tmp_path):
    def chronicle(name, *entries):
        (tmp_path / name).mkdir()
        (tmp_path / name / "chronicle").write_text(
            "".join(
                json.dumps(
                    {
                        "time": format_timestamp(now + at),
                        "code": code,
                        "group": "web",
                        "node": "n2",
                        "was": "n1",
                        "text": "web: silent",
                        "late": name == "n1",
                    }
                )
                + "\n"
                for at, code in entries
            )
        )

    async def child(function, folder):
        return read_outages(folder)

    async def ask_all(request, nodes, within_s):
        return {node: read_outages(str(tmp_path / node)) for node in nodes}

    now = int(time.time())
    chronicle("n1", (0, "GROUP-ONLINE"))
    chronicle("n2", (-20, "TAKEOVER"), (-13, "GROUP-ONLINE"))
    call = SimpleNamespace(
        daemon=SimpleNamespace(
            journal=SimpleNamespace(path=str(tmp_path / "n1/journal")),
            child_runner=SimpleNamespace(call=child),
            peers=SimpleNamespace(up=lambda: ["n2"], ask_all=ask_all),
        )
    )
    assert [asyncio.run(history.sum_outages(call, here))["outages"]["1d"]["web"] for here in (True, False)] == [
        {"failovers": 1, "planned_s": 0, "unplanned_s": 0, "at_least": True},
        {"failovers": 1, "planned_s": 0, "unplanned_s": 7},
    ]


def test_dashboard_and_manual_name_the_existing_metrics():
    manual = (Path(__file__).parents[3] / "docs/reference/console.md").read_text(encoding="utf-8")
    assert set(re.findall(r"sundog_(\w+)", json.dumps(build_dashboard()) + main.ALERT_RULES.read_text())) <= set(
        METRICS
    )
    assert set(re.findall(r"sundog_(\w+)", manual)) == set(METRICS)


def test_a_replica_exports_its_lag_and_an_unknown_lag_is_not_zero():
    behind = make_replies(copies={"in_step": False, "lag_s": 12.5, "copy": WITH_KEPT_DATA})
    assert values(behind, "replica_lag_seconds") == {("web", "n2"): 12.5}
    assert values(behind, "replica_lag_bytes") == {("web", "n2"): 4096}
    assert values(behind, "replica_standby_max_loss_seconds") == {("web", "n2"): 5}
    assert values(behind, "replica_in_step") == {("web", "n2"): 0}
    assert values(behind, "replica_kept_bytes") == {("web", "n1"): 0, ("web", "n2"): 3 << 20}
    outdated = make_replies(copies={"in_step": False, "report_age_s": 100})
    assert values(outdated, "replica_lag_seconds") == {("web", "n2"): math.inf}
    assert values(outdated, "replica_lag_bytes") == {}
    assert {labels[2] for labels, value in values(outdated, "replica_state").items() if value} == {"unknown"}
