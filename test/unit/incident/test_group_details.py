"""An incident has each group's error output, the writes that it may have lost, and the times that it ran twice."""

import json

import pytest

from sundog.alertd.messages import incident_message
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.ledger import replicas
from sundog.daemon.failure_output import MAX_EXCERPT_LENGTH
from sundog.incident import queries, render
from sundog.incident.correlate import build_incidents
from sundog.incident.double_runs import find_double_runs
from sundog.incident.history_files import read_history
from sundog.language.translation import translate
from sundog.messages import msg
from sundog.platforms.service_manager import FailedRun, UnitLog
from sundog.support import bundle
from unit.incident.history_cluster import Cluster
from unit.incident.test_checkpoint_cuts import find_differences
from unit.scenarios.test_apply_rollback import CHANGED, SERVER, Operator
from unit.scenarios.test_tie_breakers import QUORUM
from unit.untranslated import also_in_japanese
from virtual import threads
from virtual.site import VirtualSite, scenario


def list_incidents(site, node):
    return json.loads(site.sh(node, f"sundog incident list --json --directory {site.folder / node}/var"))["incidents"]


def build_alerts(folder):
    return [incident_message("shop", one, 0) for one in build_incidents(read_history(str(folder)), 0)]


def read_with_ids(folder, incident):
    """The JSON of a command has only the English."""
    found = build_incidents(read_history(str(folder)), 0)
    return next(row for row in map(render.as_json, found) if row["id"] == incident["id"])


def assert_translated(incident):
    for text in (incident["headline"], incident["cause"], *incident["data_risks"], *incident["todo"]):
        assert not any(clause.isascii() for clause in translate(text, "ja").split("; ")), text


@also_in_japanese
@pytest.mark.parametrize(
    "basis, bounds", [(replicas.ON_IN_STEP, [40]), (replicas.ON_CONSENT, [None]), (replicas.ON_FINAL, [])]
)
def test_a_start_on_a_replica_states_the_writes_that_may_be_lost(tmp_path, checks_japanese, basis, bounds):
    cluster = Cluster(tmp_path)
    replica = replicas.ReplicaRecord("tank/db", 40, "n2", basis=basis)
    cluster.start("db", "n2", Cause(codes.NODE_SILENT, "n1"), members=cluster.without("n1"), replica=replica)
    (incident,) = cluster.incidents()
    (alert,) = build_alerts(cluster["n3"].folder)
    cluster.close()
    assert incident["groups"][0]["lost_writes"] == [{"node": "n2", "max_s": bound} for bound in bounds]
    assert ("may have lost writes" in alert.subject) == ("had not reached n2" in alert.text) == bool(bounds)
    if checks_japanese:
        assert_translated(incident)


@pytest.mark.slow
@scenario
def test_the_output_of_a_failure_is_on_every_node_but_in_no_alert_journal_or_anonymous_bundle(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    output = f"{'noise ' * 100}\n" * 100 + "password=hunter2\nunknown directive\n"
    site["n2"].smf.read_log = lambda unit: UnitLog("log", [FailedRun("start", "now", "status 1", output)])
    resource = site["n2"].run.daemon.cluster.groups["tcp"].resources[-1].name
    site["n2"].resource("tcp", resource).start_error = "it exited"
    site.sh("n1", "sundog group move tcp --node n2", check=False)
    site.until("n3 has the output", lambda: "unknown directive" in str(list_incidents(site, "n3")))
    site.lab.kill("n2")
    (log,) = list_incidents(site, "n3")[0]["groups"][0]["output"]
    assert (log["node"], log["resource"], log["lines"][-1]) == ("n2", resource, "unknown directive")
    assert sum(map(len, log["lines"])) <= MAX_EXCERPT_LENGTH
    history = (tmp_path / "n3/var/history").read_text()
    assert "hunter2" not in history
    assert "directive" not in str(build_alerts(tmp_path / "n3/var")) + (tmp_path / "n2/var/journal").read_text()
    assert "directive" not in bundle._without_application_output(history)


@also_in_japanese
@pytest.mark.slow
@pytest.mark.parametrize("main_site", ["stays off", "boots", "never stopped"])
@scenario
def test_a_double_run_after_a_forced_quorum_is_a_critical_incident(tmp_path, checks_japanese, main_site):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    site.cluster.invariants.waived.update(f"I{number}" for number in range(1, 12))  # the operator breaks them
    site.cluster.isolate("n3")
    for node in () if main_site == "never stopped" else ("n1", "n2"):
        site.lab.kill(node)
    threads.sleep(20)
    site.sh("n3", "sundog quorum force --yes")
    site.until("n3 has the group", lambda: site.owner("n3") == "n3", 60)
    threads.sleep(20)
    if main_site == "stays off":
        site.cluster.heal()
    for node in () if main_site == "never stopped" else ("n1", "n2"):
        site.lab.boot(node)
    threads.sleep(40)
    site.cluster.heal()
    site.until("n1 has rejoined", lambda: site.owner("n1") == "n3", 120)
    threads.sleep(10)
    incidents = list_incidents(site, "n3")
    twice = [one for one in incidents if one["double_run"]]
    assert len(twice) == (main_site != "stays off")
    assert list(find_differences((tmp_path / "n3/var/history").read_bytes().splitlines(), cuts=50)) == []
    (failover,) = [one for one in incidents if one["groups"]]
    assert failover["cause"].startswith("n1 is down" if main_site == "never stopped" else "n3 lost quorum")
    assert failover["groups"][0]["double_runs"] == [one["double_run"] for one in twice]
    for incident in twice:
        assert incident["double_run"]["nodes"] == ["n1", "n3"] and 10 < incident["lasted_s"] < 70
        (alert,) = [one for one in build_alerts(tmp_path / "n1/var") if one.incident == incident["id"]]
        assert (alert.level, alert.resolved, alert.groups) == ("critical", False, ["tcp"])
        if checks_japanese:
            assert_translated(read_with_ids(tmp_path / "n3/var", incident))


@also_in_japanese
@pytest.mark.slow
@pytest.mark.parametrize("policy", ["stop-both", "yield"])
@scenario
def test_a_double_run_under_a_ping_tie_breaker_is_one_incident(tmp_path, checks_japanese, policy):
    site = VirtualSite(tmp_path, ("n1", "n2"), quorum=f"{QUORUM}\non_double_owner: {policy}").boot()
    site.cluster.invariants.waived.add("I1")
    site.lab.cut("n1", None, "n2")
    site.until("both run the group", lambda: (site.owner("n1"), site.owner("n2")) == ("n1", "n2"), 60)
    threads.sleep(20)
    site.lab.heal()
    site.until("n2 has rejoined", lambda: site.status("n2").get("leader") == "n1", 90)
    threads.sleep(10)
    (incident,) = [one for one in list_incidents(site, "n2") if one["double_run"]]
    assert (incident["severity"], incident["double_run"]["nodes"]) == ("error", ["n1", "n2"])
    assert 19 < incident["lasted_s"] < 30
    if checks_japanese:
        assert_translated(read_with_ids(tmp_path / "n2/var", incident))


@pytest.mark.parametrize("earlier", [["JOINED"], ["NODE-DOWN", "JOINED"]])
def test_a_double_run_without_a_recorded_separation_is_dated_by_its_first_report(earlier):
    history = [
        {"code": code, "time": f"2026-01-05T1{hour}:00:00.000Z", "node": "n1", "group": "web"}
        for hour, code in enumerate([*earlier, "GROUP-ONLINE", "DOUBLE-OWNER", "DOUBLE-OWNER"])
    ]
    ((run, _, _),) = find_double_runs(history)
    assert (run.since, run.until) == (history[-2]["time"], history[-1]["time"])


@pytest.mark.slow
@pytest.mark.parametrize("pause_s", [65, 5])
@scenario
def test_a_double_run_leaves_the_downtime_of_an_earlier_outage_alone(tmp_path, pause_s):
    """Within a minute, that outage loses its lower bound, which is a known problem."""
    site = VirtualSite(tmp_path, ("n1", "n2"), quorum=QUORUM).boot()
    site.cluster.invariants.waived.add("I1")
    site.cluster["n1"].resource("tcp", "server").start_s = 3
    site.sh("n1", "sundog group restart tcp")
    threads.sleep(pause_s)
    folder = str(site.folder / "n1/var")
    (outage,) = queries.timeline(folder, "tcp", 9)["outages"]
    site.lab.cut("n1", None, "n2")
    site.until("both run the group", lambda: (site.owner("n1"), site.owner("n2")) == ("n1", "n2"), 60)
    site.lab.heal()
    site.until("the double run is recorded", lambda: any(one["double_run"] for one in list_incidents(site, "n1")))
    withdrawn = {"away_s": 0.0, "min_s": 0.0, "at_least": True} if pause_s < 60 else {}
    assert outage["min_s"] > 2 and queries.timeline(folder, "tcp", 9)["outages"][0] == {**outage, **withdrawn}


@pytest.mark.slow
@scenario
def test_the_output_of_a_failed_partial_restart_is_in_the_result_of_apply_and_in_the_incident(tmp_path):
    def fail_if_changed(machine, is_changed):
        machine.resource("tcp", "server").start_error = "it exited" if is_changed else ""
        runs = [FailedRun("start", "now", "status 1", "no licence\n")] if is_changed else []
        machine.smf.read_log = lambda unit: UnitLog("log", runs if unit.resource == "server" else [])

    ann = Operator(tmp_path)
    ann.on_start(fail_if_changed)
    ann.edits((SERVER, CHANGED))
    result = json.loads(ann.types(f"sundog apply {ann.file} --yes --rollback --json", 1).out)
    threads.sleep(5)
    (incident,) = list_incidents(ann.site, "n3")
    assert result["output"]["tcp"] == incident["groups"][0]["output"] and "  | no licence" in incident["text"]


@pytest.mark.slow
@pytest.mark.translation
@scenario
def test_the_cause_of_a_failed_start_is_translated(tmp_path):
    site = VirtualSite(tmp_path, ("n1", "n2", "n3")).boot()
    resource = site["n2"].run.daemon.cluster.groups["tcp"].resources[-1].name
    error = msg("{title} has failed to start", title="nginx")
    site["n2"].resource("tcp", resource).start_error = error
    site.sh("n1", "sundog group move tcp --node n2", check=False)
    site.until("n3 has the cause", lambda: error in str(list_incidents(site, "n3")))
    incidents = queries.incidents(str(tmp_path / "n3/var"), 9)["incidents"]
    (cause,) = (one["cause"] for one in incidents if error in one["cause"])
    japanese = translate(cause, "ja")
    assert translate(error, "ja") in japanese and error not in japanese
