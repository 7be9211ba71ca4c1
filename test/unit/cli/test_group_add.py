"""`sundog group add` applies only what the operator has seen, and never sends anything that stops the zone."""

import io
import json

import pytest

from sundog import polling
from sundog.cli.local import config_file
from sundog.cli.parts import config_change, dialogue
from sundog.core.group.readiness import Finding
from unit.cli.test_commands import coordinator, sundog  # noqa: F401  (fixtures)
from unit.console.builder.inventories import BASE
from unit.console.builder.test_running_zone import SHARED, running
from unit.console.builder.test_several_zones import site

SOURCE = f"# our shop\n{BASE}"
READY = {"checked": True, "errors": [], "warnings": []}
DOWN = {"checked": False, "errors": [], "warnings": ["not checked: it is not up"]}
NO_LINK = Finding("link-down", "ip", "error", "no link")._asdict()
UNFIT = {**READY, "lacks": {"web": ["no link"]}, "unfit": ["web"], "findings": {"web": [NO_LINK]}}
NO_EDIT = {"node": "n2", "digest": "", "lines": [], "warnings": [], "changed": False}
EDIT = {**NO_EDIT, "digest": "d1", "lines": ["+set hostid=1"], "changed": True}
NOT_ADOPTABLE = {**READY, "findings": {"web": [Finding("active-here", "data", "error", "imported")._asdict()]}}


@pytest.fixture
def cluster(coordinator, monkeypatch, tmp_path):  # noqa: F811
    monkeypatch.setattr(config_file, "DIRECTORY", str(tmp_path))
    coordinator.becomes(owner="n2")
    hosts = dict.fromkeys(("n1", "n2", "n3"), READY)
    coordinator.answers.update(
        export={"source": SOURCE, "files": {}, "version": 3},
        inventory=running(),
        **{"zone-edit": NO_EDIT},
        diff={"diff": {"refusal": None, "hosts": hosts, "groups": [{"group": "web", "to": "n2"}]}},
        preflight={"preflight": [{"group": "web", "node": "n1", "state": "ready", "problems": []}]},
    )
    return coordinator


@pytest.fixture
def add(sundog):  # noqa: F811
    return lambda *options, name="web": sundog("group", "add", name, "--zone", "web1", *options)


def changes(cluster):
    return [request for request in cluster.asked if request["op"] in ("apply", "rollback", "request")]


def test_the_group_is_applied_once_with_the_comments_and_without_a_stop(cluster, add):
    code, out, _ = add("--yes", "--json")
    (sent,) = changes(cluster)
    assert (code, json.loads(out)["changed"], json.loads(out)["version"]) == (0, True, 4)
    assert sent["source"].startswith(SOURCE) and sent["files"] == {"zones/web1.cfg": SHARED}
    assert (sent["base_version"], sent["stop"], sent.get("rollback")) == (3, False, None)

    cluster.answers["export"].update(source=sent["source"], files=sent["files"])
    code, out, _ = add("--yes", "--json")
    assert (code, json.loads(out)["changed"]) == (0, False)
    assert json.loads(add("--yes", "--json", name="other")[1])["findings"][0]["code"] == "in-group"
    assert changes(cluster) == [sent]


@pytest.mark.parametrize("options, status", [(["--dry-run", "--yes"], 0), ([], 1)])
def test_a_dry_run_and_an_unconfirmed_script_only_show_the_group(cluster, add, options, status):
    code, out, _ = add(*options)
    assert (code, changes(cluster)) == (status, [])
    assert "pool: shopweb" in out and "10.0.0.50/24" in out and "ready" in out


@pytest.mark.parametrize("name, options", [("", []), ("a b", []), ("db", []), ("web", ["--standby", "n9"])])
def test_a_wrong_or_taken_name_is_refused(cluster, add, name, options):
    cluster.answers["export"]["source"] += "groups: {db: {nodes: [n1], resources: {d: {type: zpool, pool: shopdb}}}}\n"
    code, out, _ = add("--yes", "--json", *options, name=name)
    assert (code, changes(cluster)) == (1, [])
    assert [one["field"] for one in json.loads(out)["findings"] if one["severity"] == "error"] in (["name"], ["nodes"])


@pytest.mark.parametrize(
    "checks, status",
    [
        ({"n3": DOWN}, 0),
        ({"n1": UNFIT, "n3": DOWN}, 1),
        ({"n2": DOWN}, 1),
        ({"n2": UNFIT}, 1),
        ({"n2": NOT_ADOPTABLE}, 1),
    ],
)
def test_the_owner_and_one_standby_must_be_ready(cluster, add, checks, status):
    cluster.answers["diff"]["diff"]["hosts"].update(checks)
    assert (add("--yes")[0], len(changes(cluster))) == (status, 1 - status)


@pytest.mark.parametrize("meanwhile, answer", [("", False), ("# another change\n", True)])
def test_a_no_or_a_change_during_the_question_applies_nothing(cluster, add, monkeypatch, meanwhile, answer):
    def confirm(question, **options):
        cluster.answers["export"]["source"] += meanwhile
        return answer

    monkeypatch.setattr(config_change, "is_interactive", lambda session: True)
    monkeypatch.setattr(dialogue, "confirm", confirm)
    assert (add()[0], changes(cluster)) == (1, [])


@pytest.mark.parametrize(
    "options, status, resolved",
    [
        (["--zone", "web1", "--yes"], 0, [("n2", "d1", False)]),
        (["--zone", "web1", "--yes", "--from", "n2", "--discard"], 0, [("n2", "d1", True)]),
        (["--zone", "web1", "--yes", "--dry-run"], 0, []),
        (["--zone", "web1"], 1, []),
        (["--pool", "shopweb", "--yes"], 0, []),
        (["--pool", "shopweb", "--yes", "--discard"], 2, []),
        (["--zone", "other", "--yes", "--discard"], 1, []),
    ],
)
def test_only_a_named_zones_confirmed_edit_is_resolved(cluster, add, sundog, options, status, resolved):  # noqa: F811
    add("--yes")
    (sent,) = changes(cluster)
    cluster.answers["export"].update(source=sent["source"], files=sent["files"])
    cluster.answers["zone-edit"] = EDIT
    assert sundog("group", "add", "web", *options)[0] == status
    requests = [request for request in cluster.asked if request["op"] == "zone-edit" and not request.get("dry_run")]
    assert [(request["node"], request["digest"], request["discard"]) for request in requests] == resolved


def test_a_change_that_comes_first_is_not_overwritten(cluster, add):
    cluster.answers["apply"] = {"ok": False, "error": "old", "remedy": "--base 4", "fields": {"active_version": 4}}
    code, _, err = add("--yes")
    assert (code, "--base" in err, len(changes(cluster))) == (1, False, 1)


def test_unapplied_edits_are_not_overwritten(cluster, add, tmp_path):
    (tmp_path / "cluster.yaml").write_text(SOURCE + "# an edit\n")
    cluster.quorum = {"config_digest": "active"}
    assert (add("--yes")[0], changes(cluster)) == (2, [])


def test_a_failed_verification_keeps_the_group(cluster, add):
    cluster.answers["preflight"]["preflight"][0].update(state="unfit", problems=["cannot fence"])
    code, out, _ = add("--yes", "--json")
    assert (code, json.loads(out)["changed"], len(changes(cluster))) == (1, True, 1)


def test_a_refused_inventory_changes_nothing(cluster, add):
    cluster.answers["inventory"] = {"ok": False, "code": "denied", "error": "ann may not list the inventory"}
    assert (add("--yes")[0], changes(cluster)) == (1, [])


def test_a_refusal_shows_its_commands(cluster, add):
    cluster.answers["inventory"] = running(path="/export/web1")
    code, _, err = add()
    assert code == 1
    assert "    zoneadm -z web1 move /POOL/web1 &&" in err.splitlines()


def test_a_zone_that_boots_with_its_host_is_added_with_a_warning(cluster, add):
    cluster.answers["inventory"] = running(SHARED.replace("autoboot=false", "autoboot=true"))
    code, out, _ = add("--yes", "--json")
    assert (code, changes(cluster)[0]["files"]) == (0, {"zones/web1.cfg": SHARED})
    assert "autoboot-off" in [finding.get("code") for finding in json.loads(out)["findings"]]


@pytest.mark.parametrize("leader, status", [("n1", 0), (None, 1)])
def test_a_cluster_that_is_starting_gets_time_to_elect_a_leader(cluster, add, monkeypatch, leader, status):
    def attempts(timeout_s, interval_s):
        yield
        cluster.status["leader"] = leader
        yield

    cluster.status["leader"] = None
    monkeypatch.setattr(polling, "attempts", attempts)
    assert add("--dry-run")[0] == status


def test_the_last_lines_say_what_comes_next(cluster, add):
    assert "can be added" in add("--dry-run")[1].splitlines()[-1]
    assert "sundog zone add web1" in add("--yes")[1].splitlines()[-2]


@pytest.mark.parametrize("options", [["--pool", "shopweb"], ["--zone", "web1", "--zone", "wiki", "--zone", "web1"]])
def test_several_zones_are_added_at_once_and_a_later_one_joins_them(cluster, sundog, options):  # noqa: F811
    def add_to_web(*options):
        code, out, _ = sundog("group", "add", "web", "--yes", "--json", *options)
        if changes(cluster):
            cluster.answers["export"].update({key: changes(cluster)[-1][key] for key in ("source", "files")})
        return code, *(json.loads(out)[key] for key in ("zones", "extended", "changed"))

    cluster.answers["inventory"] = site("web1", "wiki", halted=["old"])
    assert add_to_web(*options) == (0, ["web1", "wiki"], False, True)
    cluster.answers["inventory"] = site("web1", "wiki", "mail", halted=["old"])
    cluster.answers["diff"]["diff"]["interrupts"] = False
    assert add_to_web("--pool", "shopweb", "--standby", "n1", "--dry-run") == (0, ["mail"], True, False)
    cluster.answers["diff"]["diff"]["groups"][0]["action"] = "restart"
    assert add_to_web("--pool", "shopweb") == (1, ["mail"], True, False)
    cluster.answers["diff"]["diff"]["groups"][0]["action"] = "extend"
    assert add_to_web("--pool", "shopweb") == (0, ["mail"], True, True)
    assert add_to_web("--pool", "shopweb") == (0, ["mail", "web1", "wiki"], False, False)
    assert [(sent["stop"], "old" in sent["source"].replace("holders", "")) for sent in changes(cluster)] == [
        (False, False)
    ] * 2


@pytest.mark.parametrize(
    "options, status", [([], 2), (["--pool", "shopdb"], 1), (["--zone", "web1", "--zone", "x"], 1)]
)
def test_nothing_is_added_unless_all_zones_are_found(cluster, sundog, options, status):  # noqa: F811
    assert (sundog("group", "add", "web", "--yes", *options)[0], changes(cluster)) == (status, [])


@pytest.fixture
def risks(cluster):
    """The nodes are guests, and the pool has a mirror."""
    inventory = cluster.answers["inventory"]
    inventory["traits"] = dict.fromkeys(inventory["nodes"], ["guest"])
    for found in inventory["nodes"].values():
        for pool in found["pools"]:
            pool["can_split"] = True


def test_yes_accepts_no_risk_and_names_the_lines(cluster, risks, add):
    code, _, err = add("--yes")
    assert code == 0 and "'unfenced_vms: accept'" in err and "'lost_half: accept'" in err
    assert "accept" not in changes(cluster)[0]["source"]


def test_options_settle_the_risks(cluster, risks, add):
    code, _, err = add("--yes", "--unfenced-vms", "accept", "--lost-half", "wait")
    source = changes(cluster)[0]["source"]
    assert code == 0 and "risk:" not in err and "\nunfenced_vms: accept" in source and "lost_half: wait" in source


def test_each_risk_is_asked_until_it_has_an_answer(cluster, risks, add, monkeypatch):
    monkeypatch.setattr(config_change, "is_interactive", lambda session: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("\ny\naccept\nlater\ny\n"))
    assert add()[0] == 0
    source = changes(cluster)[0]["source"]
    assert "lost_half: accept" in source and "unfenced_vms" not in source


def test_a_refusal_is_not_buried_in_risks(cluster, risks, add):
    assert "risk:" in add("--dry-run")[2]
    assert "risk:" not in add("--standby", "n1", "--standby", "n9")[2]
