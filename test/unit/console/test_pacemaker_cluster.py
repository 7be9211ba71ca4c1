"""The API, the metrics and the commands for a Pacemaker cluster. The console reaches it through another console."""

import json
import os
import re
import subprocess
import sys

import pytest
from prometheus_client.parser import text_string_to_metric_families

from sundog.console import main, tls
from sundog.console.coordinator_connections import RemoteEndpoint
from sundog.console.grafana_dashboard import build_dashboard
from sundog.console.openapi import api_operations, build_description
from sundog.console.settings import ApiToken
from sundog.pacemaker.offers import OFFERED
from unit.console.console_server import serve
from unit.console.pacemaker_site import legacy_cluster, pacemaker_down, without_quorum
from unit.console.test_prometheus import run_tests

pytestmark = pytest.mark.full

RELAY_TOKEN = ApiToken("office", "r" * 32, "console")
METRICS_TOKEN = ApiToken("prometheus", "p" * 32, "metrics")
SUNDOG_NOTIONS = re.compile(r"lease|ledger|vote|SMF|svcs|version unknown")


@pytest.fixture(scope="module")
def agent():
    with legacy_cluster() as running:
        yield running


@pytest.fixture(scope="module")
def office(agent, tmp_path_factory):
    folder = tmp_path_factory.mktemp("consoles")
    with serve({"legacy": [agent.control.path]}, folder, tokens=(RELAY_TOKEN,)) as local:
        endpoint = RemoteEndpoint(local.url, "legacy", RELAY_TOKEN.secret, tls.client_context(str(local.certificate)))
        with serve({"legacy": [endpoint]}, folder, tokens=(METRICS_TOKEN,)) as central:
            yield central


def scrape(office):
    text = office.stranger(METRICS_TOKEN.secret).get("/metrics").text
    return [sample for family in text_string_to_metric_families(text) for sample in family.samples]


def values(samples, name):
    def key(labels):
        return " ".join(value for label, value in sorted(labels.items()) if label != "cluster")

    return {key(sample.labels): sample.value for sample in samples if sample.name == f"sundog_{name}"}


def as_series(samples):
    def selector(sample):
        return sample.name + "{" + ",".join(f'{name}="{value}"' for name, value in sample.labels.items()) + "}"

    return [{"series": selector(sample), "values": f"{sample.value}x70"} for sample in samples]


def check_firing(folder, samples, alerts):
    check = {
        "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": "70m",
        "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts],
    }
    test = {"interval": "1m", "input_series": as_series(samples), "promql_expr_test": [check]}
    run_tests(folder, [test], [str(main.ALERT_RULES)])


def run(agent, module, *words):
    environment = {**os.environ, "SUNDOG_CONTROL": agent.control.path, "LC_ALL": "C"}
    program = f"import sys; from sundog.{module} import main; sys.exit(main())"
    command = [sys.executable, "-c", program, *words]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def sundog(agent, *words):
    return run(agent, "cli.main", "--control", agent.control.path, *words)


def test_the_status_lists_every_operation_that_is_not_offered(agent):
    assert api_operations().keys() - agent.status()["unsupported"].keys() <= set(OFFERED)


@pytest.mark.parametrize(
    "op, fields",
    [
        ("quorum", {}),
        ("request", {"request": "restart", "group": "web"}),
        ("request", {"request": "move", "group": "db"}),
        ("maintain", {"request": "suspend", "reason": "x", "fail_over": True}),
    ],
)
def test_the_api_refuses_what_is_not_offered(office, op, fields):
    reply = office.browser().ask(op, "legacy", **fields)
    assert (reply.status, reply.json["code"]) == (501, "unsupported") and reply.json["error"]
    assert "501" in build_description()["paths"][f"/api/v1/clusters/{{cluster}}/{op}"]["post"]["responses"]


def test_a_healthy_cluster_has_true_series_and_raises_no_alarm(office, tmp_path):
    samples = scrape(office)
    assert values(samples, "cluster_info") == {"pacemaker cluster": 1}
    assert values(samples, "node_groups") == {"n1": 2, "n2": 1}
    assert values(samples, "group_state").keys() == {"web n1 online", "db n1 online", "db n2 online"}
    assert values(samples, "scrape_success") == {"alerts": 1, "outages": 1}
    assert values(samples, "group_away_seconds")
    assert not [sample.name for sample in samples if re.search("vote|link|monitor|replica", sample.name)]
    check_firing(tmp_path, samples, [])
    queries = [panel["targets"][0]["expr"] for panel in build_dashboard()["panels"] if panel["type"] == "stat"]
    checks = [
        {"expr": f"({query.replace('$cluster', 'legacy')}) > 0", "eval_time": "1m", "exp_samples": []}
        for query in queries
    ]
    run_tests(tmp_path, [{"interval": "1m", "input_series": as_series(samples), "promql_expr_test": checks}], [])


@pytest.mark.parametrize("trouble, nodes_up", [(pacemaker_down, {}), (without_quorum, {"n1": 1, "n2": 1})])
def test_what_is_unknown_has_no_series_and_raises_an_alarm(agent, office, tmp_path, trouble, nodes_up):
    with trouble(agent):
        samples = scrape(office)
    assert values(samples, "cluster_health")["critical"] == 1
    assert values(samples, "node_up") == nodes_up
    assert not [sample.name for sample in samples if "group" in sample.name]
    aged = [sample._replace(value=600) if sample.name.endswith("problem_age_seconds") else sample for sample in samples]
    check_firing(tmp_path, aged, ["SundogCriticalProblem"])


def test_status_and_health_use_the_words_of_pacemaker(agent):
    text = sundog(agent, "status").stdout
    assert re.match(r"cluster legacy, managed by Pacemaker [0-9.]+; DC n1; this is n1\n", text)
    assert re.search(r"(?m)^db +online .* n1,n2\(promoted\) ", text) and re.search(r"(?m)^n1\* +up .* web db$", text)
    assert not SUNDOG_NOTIONS.search(text)
    health = sundog(agent, "health")
    assert health.returncode == 0 and "2 of 2 groups serving, 2 of 2 nodes up" in health.stdout


def test_no_command_shows_a_remembered_state_as_current(agent):
    with pacemaker_down(agent):
        status = sundog(agent, "status")
        groups = sundog(agent, "group", "list")
        health = sundog(agent, "health")
    assert "online" not in status.stdout + groups.stdout and " up " not in status.stdout
    assert re.search(r"(?m)^web +unknown ", groups.stdout)
    assert health.returncode == 2 and "Pacemaker is not running" in health.stdout


def test_a_clp_command_says_that_it_is_not_offered(agent):
    done = run(agent, "clusterpro.commands.clpstat")
    assert done.returncode != 0 and re.fullmatch(r"clpstat: .*another cluster manager.*\n", done.stderr)


@pytest.mark.parametrize("words", ["timeouts show", "cluster stop --yes", "quorum status"])
def test_a_command_that_is_not_offered_prints_only_the_reason(agent, words):
    done = sundog(agent, *words.split(), "--json")
    assert (done.returncode, json.loads(done.stdout)["code"]) == (1, "unsupported")
