"""Scripts wait for the cluster, and a scheduled job learns whether its group serves on its host."""

import json

import pytest

from sundog.cli.parts._waiting import find_missing_node
from sundog.control.rights import Rights, filter_status
from virtual import threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")


def answers(site, *nodes):
    return [site.run(node, "sundog group serves-here tcp").status for node in nodes or NODES]


@scenario
def test_waits_outlast_a_missing_coordinator_and_end_when_the_next_step_can_succeed(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    for wait in ("group wait tcp", "node wait n1", "health --wait 5m"):
        site.lab.kill("n2")
        site.until("n2 is down", lambda: site.status("n1")["nodes"]["n2"]["state"] != "up")
        site.lab.boot("n2")
        assert not site.status("n2")
        site.sh("n2", f"sundog {wait}")
    site.lab.kill("n2")
    site.until("n2 is down", lambda: site.status("n3")["nodes"]["n2"]["state"] != "up")
    assert site.run("n3", "sundog node wait n2 --timeout 20s").status == 4
    assert site.run("n3", "sundog health --wait 20s").status == 1
    site.lab.boot("n2")
    site.sh("n3", "sundog node wait n2")
    restricted = filter_status(Rights(groups=frozenset({"tcp"})), site.status("n3"))
    assert restricted["reports"]["n2"]["age_s"] is not None and not find_missing_node(restricted, "n2")
    site.sh("n3", "sundog group move tcp --node n2 --no-wait")
    assert json.loads(site.sh("n3", "sundog group wait tcp --node n2 --json"))["owner"] == "n2"
    assert answers(site) == [1, 0, 1]


@scenario
def test_waits_end_at_their_timeout_and_at_once_for_an_unknown_name(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    clock = site.cluster.scheduler
    began = clock.now
    for wait in ("group wait typo", "group wait tcp --node typo", "node wait typo"):
        assert site.run("n2", f"sundog {wait}").status == 1
    assert clock.now - began < 5
    assert site.run("n2", "sundog group wait tcp --node n2 --timeout 1s").status == 4
    site.sh("n2", "sundog group offline tcp")
    began = clock.now
    assert json.loads(site.run("n2", "sundog group wait tcp --timeout 20s --json").out)["code"] == "timeout"
    assert 20 <= clock.now - began < 23
    site.disable("n3")
    assert site.run("n3", "sundog node wait n1 --timeout 5s").status == 4
    assert site.run("n3", "sundog health --wait 5s").status == 3
    assert answers(site) == [1, 1, 3]


@scenario
def test_quiet_job_says_nothing_unless_the_owner_skips_it(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    site.sh("n1", "sundog group wait tcp")
    runs = [site.run(node, "sundog group serves-here -q tcp") for node in NODES]
    assert [(one.status, one.out, one.err) for one in runs] == [(0, "", ""), (1, "", ""), (1, "", "")]
    assert site.run("n2", "sundog group serves-here -q typo").err
    site.sh("n1", "sundog resource suspend tcp.server --for 1h --reason test")
    site["n1"].smf.end_processes("tcp", "server")
    site.until("the group does not serve", lambda: not site.status("n1")["groups"]["tcp"]["serving"])
    skipped = site.run("n1", "sundog group serves-here -q tcp")
    assert skipped.status == 1 and skipped.out


@scenario
def test_two_nodes_never_say_yes_while_the_owner_is_cut_off(tmp_path):
    site = VirtualSite(tmp_path, NODES).boot()
    site.sh("n1", "sundog group wait tcp")
    site.cluster.isolate("n1")
    seen = []
    while not site["n1"].resets:
        seen.append(site.status("n1") and answers(site))
        threads.sleep(0.2)
    assert [0, 1, 1] in seen and all(one.count(0) <= 1 for one in seen if one)
    site.sh("n2", "sundog group wait tcp --node n2")
    assert answers(site, "n2", "n3") == [0, 1]
