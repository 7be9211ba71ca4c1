"""A resource that gets another name, group or start command does not run twice."""

import pytest

from sundog.config.diff import diff
from sundog.daemon.config_changes._renames import list_renames
from unit.config.test_replicas import config, read
from unit.scenarios.test_moves_by_hand import NODES, SHOP, Shop
from unit.scenarios.test_release import FILES, Operator, pools_are_found  # noqa: F401
from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

GIVER = "  giver:\n    nodes: [n1]\n    resources:\n      other: {type: exec, start: /opt/other}\n"
TAKER = "  taker:\n    nodes: [n3]\n    resources:\n      third: {type: exec, start: /opt/third}\n"
APP = "      app: {type: exec, start: /opt/app}\n"


def apply(site, text):
    (site.folder / "new.yaml").write_text(text)
    return site.run("n3", f"sundog apply --yes --no-check {site.folder}/new.yaml --json").json()


@pytest.mark.parametrize(
    ("before", "name", "command"), [(TAKER, "app", "/opt/app -v"), ("", "web", "/opt/app")], ids=["running", "new"]
)
@scenario
def test_server_starts_in_its_next_group_only_after_its_stop(tmp_path, before, name, command):
    site = VirtualSite(tmp_path, NODES, more=GIVER + APP + before, timeout_s=6).boot()
    site.led_by_others()
    old = site["n1"].resource("giver", "app")
    new = site["n3"].resource("taker", name)
    site.until("the server runs", lambda: old.has_started)
    old.stop_s = 8
    overlaps = []
    site.cluster.invariants.check_resource_start = lambda *_: overlaps.append(old.is_active)
    rest = site.configuration("n3").partition(GIVER)[0]
    assert apply(site, f"{rest}{GIVER}{TAKER}      {name}: {{type: exec, start: {command}}}\n")["ok"]
    site.until("the server runs in its next group", lambda: new.has_started)
    assert not any(overlaps)


@scenario
def test_unrelated_server_of_the_same_name_stops_no_group(tmp_path):
    site = VirtualSite(tmp_path, NODES, more=GIVER + APP + TAKER, timeout_s=6).boot()
    site.led_by_others()
    site.until("the server runs", lambda: site["n1"].resource("giver", "app").has_started)
    stops = []
    site["n1"].resource("giver", "other").during_stop = lambda: stops.append("other")
    rest = site.configuration("n3").partition(GIVER)[0]
    assert apply(site, rest + GIVER + TAKER + APP.replace("/opt/app", "/opt/mail"))["ok"]
    site.until("the new server runs", lambda: site["n3"].resource("taker", "app").has_started)
    assert stops == []


@pytest.mark.parametrize(
    ("before", "after", "is_rename"),
    [
        ("db: {type: postgresql, data: /a}", "db: {type: postgresql, data: /b}", False),
        ("db: {type: postgresql, data: /a}", "pg: {type: postgresql, data: /a/, port: 5433}", True),
        ("web: {type: nginx, config: /a.conf}", "web: {type: nginx, config: /b.conf}", False),
        ("db: {type: oracle, home: /u01, sid: a}", "db: {type: oracle, home: /u01, sid: b}", False),
        ("db: {type: oracle, home: /u01, sid: a}", "ora: {type: oracle, home: /u01, sid: a, timeout: 1h}", True),
    ],
)
def test_server_is_recognised_by_its_data(before, after, is_rename):
    head = config().partition("  shop:")[0]
    old, _ = read(f"{head}{GIVER}      {before}\n{TAKER.replace('n3', 'n2')}")
    new, _ = read(f"{head}{GIVER}{TAKER.replace('n3', 'n2')}      {after}\n")
    assert bool(list_renames(old, new, diff(old, new))) is is_rename


@scenario
def test_rollback_with_a_release_gives_no_running_server_to_another_group(tmp_path):
    ann = Operator(tmp_path)
    assert apply(ann.site, ann.text + GIVER + APP)["ok"]
    assert apply(ann.site, ann.text + GIVER + FILES + APP)["ok"]
    ann.sees_online("n2")
    assert "files.app would start as giver.app" in ann.types("rollback --yes")["error"]
    assert ann.stopped() == []


@pytest.mark.parametrize("hold", ["stray", "suspension"])
@scenario
def test_resource_that_is_kept_off_keeps_its_name(tmp_path, hold):
    site = Shop(tmp_path)
    if hold == "stray":
        site.move("n2", "app")
        site.await_report()
    else:
        site.sh("n3", "sundog group offline shop")
        site.sh("n3", "sundog group suspend shop --for 1h --reason work")
    text = site.configuration("n3")
    assert "as store.app" in apply(site, text.replace("  shop:\n", "  store:\n")).get("error", "")
    if hold == "suspension":
        site.sh("n3", "sundog resource suspend shop.app --for 1h --reason work")
    assert "as shop.web" in apply(site, text.replace("      app:", "      web:")).get("error", "")
    assert site.count_starts("app") == [1, 0, 0]


@pytest.mark.parametrize("node", ["n1", "n2"], ids=["owner", "standby"])
@scenario
def test_stray_stays_reported_when_its_start_command_changes(tmp_path, node):
    site = Shop(tmp_path, SHOP.replace("recovery: {final: stop-group}", "critical: false"))
    site.sh("n1", "sundog group suspend shop --for 1h --reason work")
    site.move(node, "app")
    threads.sleep(1)
    site.sh("n1", "sundog group resume shop")
    site.await_report()
    if node != "n1":
        site.sh("n1", "sundog group offline shop")
    source = site.configuration("n3").replace("start: /opt/app", "start: /opt/app -v")
    site["n3"].coordinator.loop.create_task(site["n3"].ask(op="apply", source=source, stop=True))
    threads.sleep(12)
    assert site["n1"].run.daemon.rollout.version == 2
    assert site.count_starts("app") == [1, 0, 0] and site.entry().strays
    site.by_hand.clear()
    site.until("the report has ended", lambda: not site.entry().strays)
