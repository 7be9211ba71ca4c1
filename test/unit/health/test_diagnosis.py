"""Each fault is one root cause with one next step, and a second fault stays a root cause of its own."""

from dataclasses import replace

import pytest

from sundog.config.load import parse
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import Verdict
from sundog.core.ledger.ledger import Failure, GroupEntry, Ledger, Member
from sundog.health.assessment import assess_health
from sundog.health.evidence import ClusterView, Evidence, FenceTest, NodeReport
from sundog.health.evidence_codec import read_report, write_report
from sundog.health.problem import Problem, overall_health
from sundog.resource import parameters

SOURCE = """
cluster: shop
nodes:
  n1: {addresses: [192.0.2.1], site: east}
  n2: {addresses: [192.0.2.2], site: east}
  n3: {addresses: [192.0.2.3], site: west, votes: 0}
links: {lan: {type: lan, network: 192.0.2.0/24}}
quorum: {holders: {w1: {type: witness, address: 192.0.2.9, site: east}}}
groups:
  db:
    nodes: [n1, n2, n3]
    resources:
      ip: {type: floating-ip, address: 192.0.2.100/24}
      app: {type: exec, start: /opt/db, stop: /opt/stop}
  web: {nodes: [n1, n2, n3], after: [db], resources: {app: {type: exec, start: /opt/web, stop: /opt/stop}}}
"""
CLUSTER = parse(SOURCE, name="cluster.yaml", types=parameters(), files={})
EAST = ("n1", "n2", "w1")
TAKEOVER = {"action": "site-takeover", "site": "west"}
FORCE = {"action": "force-quorum"}


def entry(state="online", code=codes.FIRST_START, owner="n1", failed=(), **fields):
    failures = tuple(Failure("n2", 1, "", stored_finding=Cause(codes.RESOURCE_FAILED, resource=one)) for one in failed)
    return GroupEntry(state, owner, 1, failures=failures).with_causes(Cause(code, owner, **fields))


def build(silent=(), db=None, web=None, reports=None, **view):
    groups = {"db": db or entry(), "web": web or entry()}
    members = dict.fromkeys(CLUSTER.nodes, Member("boot", 1, "hostid"))
    ledger = Ledger(version=5, groups=groups, members=members, voters=dict.fromkeys(EAST, "store"))
    up = [node for node in CLUSTER.nodes if node not in silent]
    verdicts = dict.fromkeys(groups, Verdict("serving", codes.NO_CAUSE, 1))
    report = NodeReport(unreached=("w1",) if "w1" in silent else (), verdicts=verdicts)
    reports = {node: report._replace(**(reports or {}).get(node, {})) for node in up}
    has_quorum = len(set(EAST) - set(silent)) >= 2
    return Evidence(CLUSTER, ledger, up[0] if has_quorum else None, has_quorum, ClusterView(silent, **view), reports)


def list_roots(evidence):
    """Return the next step of each root cause."""
    problems = assess_health(evidence)
    roots = [one for one in problems if one.caused_by is None]
    assert all(one.caused_by in {root.id for root in roots} and not one.next_step for one in problems if one.caused_by)
    return {f"{one.code} {one.name}": one.next_step for one in roots}


@pytest.mark.parametrize(
    ("silent", "owner", "roots", "health"),
    [
        (EAST, "n1", {"site-unreachable east": TAKEOVER}, "critical"),
        (EAST, "n3", {"site-unreachable east": TAKEOVER}, "critical"),
        (("n3",), "n1", {"site-unreachable west": None}, "degraded"),
        (("n3",), "n3", {"site-unreachable west": {**TAKEOVER, "site": "east"}}, "critical"),
        (("n3", "w1"), "n1", {"site-unreachable west": None, "vote-lost w1": None}, "degraded"),
        (("n2", "w1"), "n1", {"no-quorum shop": FORCE}, "critical"),
        (("n2", "w1", "n3"), "n1", {"no-quorum shop": FORCE, "site-unreachable west": None}, "critical"),
        (("n1",), "n1", {"node-down n1": None}, "critical"),
    ],
)
def test_silent_hosts(silent, owner, roots, health):
    evidence = build(silent, entry(owner=owner), entry(owner=owner))
    assert list_roots(evidence) == roots
    assert overall_health(assess_health(evidence)) == health


def test_nothing_drastic_is_advised_just_after_a_start_or_in_a_new_cluster():
    assert list_roots(build(EAST)._replace(has_listened=False)) == {"no-quorum shop": None}
    assert not any(list_roots(build(EAST)._replace(ledger=Ledger())).values())


def test_no_takeover_is_advised_for_groups_that_fail_over_by_themselves():
    automatic = replace(CLUSTER, groups={name: replace(one, node_sites={}) for name, one in CLUSTER.groups.items()})
    assert list_roots(build(("n3",), entry(owner="n3"))._replace(cluster=automatic)) == {"site-unreachable west": None}


def test_an_unreadable_copy_is_not_hidden_by_the_lost_site():
    report = {"problems": (Problem("replica-unknown", "db", "n3", "", "", "db"),)}
    assert "replica-unknown db" in list_roots(build(EAST, reports={"n3": report}))
    report["last_rounds"] = {"db": "2026-01-05T23:46:40Z"}
    assert list_roots(build(EAST, reports={"n3": report})) == {"site-unreachable east": TAKEOVER}


def test_a_dead_owner_does_not_hide_its_broken_fence_device():
    reports = {"n2": {"fence_tests": (FenceTest("n1", "ipmi", "no answer"),)}}
    assert list_roots(build(("n1",), entry(code=codes.WAITS_FOR_FENCE), reports=reports)) == {
        "node-down n1": {"action": "fence-confirm", "node": "n1"},
        "fence-device-failed ipmi": {"action": "fence-test", "node": "n1"},
    }


def test_a_missing_standby_follows_only_from_the_loss_of_that_standby():
    assert list(list_roots(build(("n2",), no_standby={"db": ""}))) == ["node-down n2"]
    assert "no-standby db" in list_roots(build(("n3",), no_standby={"db": ""}))


@pytest.mark.parametrize(("resource", "others"), [("ip", set()), ("app", {"group-unhealthy db"})])
def test_a_dead_network_explains_only_its_addresses(resource, others):
    reports = {"n1": {"silent_links": (("n2", "lan"), ("n3", "lan")), "unreached": ("w1",)}, "n2": {"reached": ("w1",)}}
    db = entry(code=codes.UNHEALTHY, resource=resource)
    evidence = build(db=db, reports=reports, lost_networks=(("n1", "192.0.2.0/24"),))
    assert list_roots(evidence).keys() == {"network-lost 192.0.2.0/24", *others}


def test_a_failed_resource_explains_its_fail_count_and_the_monitors_of_dependents():
    db = entry(code=codes.UNHEALTHY, resource="app", failed=["app"])
    web = entry(code=codes.UNHEALTHY, resource="app", monitor="page")
    assert list_roots(build(db=db, web=web, no_standby={"db": ""})) == {
        "group-unhealthy db": {"action": "restart", "group": "db", "resource": "app"}
    }
    assert "group-unhealthy web" in list_roots(build(db=db, web=entry(code=codes.UNHEALTHY, resource="app")))
    assert "failure-recorded db" in list_roots(build(db=entry(code=codes.UNHEALTHY, resource="app", failed=["ip"])))


def test_a_group_waits_for_the_group_that_it_requires():
    failed = entry("offline", codes.NO_NODE, failed=["app"])
    waiting = entry("offline", codes.NO_NODE)
    assert list_roots(build(db=failed, web=waiting)) == {"group-down db": {"action": "clear", "group": "db"}}
    assert "group-down web" in list_roots(build(db=failed, web=failed))


@pytest.mark.parametrize(("node", "count"), [("n1", 1), ("n2", 2)])
def test_alertd_is_down_with_the_monitord_of_its_own_node(node, count):
    problems = Problem("monitord-down", "monitord", "n1", "", ""), Problem("alertd-down", "alertd", node, "", "")
    assert len(list_roots(build(reports={"n1": {"problems": problems}}))) == count


@pytest.mark.parametrize(
    ("is_routed", "server", "count"),
    [(True, "192.0.2.25", 1), (True, "198.51.100.25", 2), (True, "mail.example.com", 2), (False, "192.0.2.25", 2)],
)
def test_only_a_mail_server_at_the_silent_site_fails_with_it(is_routed, server, count):
    source = SOURCE + f"alerts: {{ops: {{type: mail, to: [ops@example.com], server: {server}}}}}"
    if is_routed:
        source = source.replace("192.0.2.100/24", "{east: 192.0.2.100/24, west: 198.51.100.100/24}")
        source = source.replace("192.0.2.3", "198.51.100.3").replace("192.0.2.0/24", "[192.0.2.0/24, 198.51.100.0/24]")
    cluster = parse(source, name="cluster.yaml", types=parameters(), files={})
    evidence = build(EAST, reports={"n3": {"problems": (Problem("alert-channel-failed", "ops", "n3", "", ""),)}})
    assert len(list_roots(evidence._replace(cluster=cluster))) == count


@pytest.mark.parametrize(
    ("node", "network", "is_root"),
    [("n2", "2001:db8::/64", False), ("n2", "198.51.100.0/24", True), ("n1", "2001:db8::/64", True)],
)
def test_a_node_that_loses_its_ipv4_and_ipv6_networks_has_one_fault(node, network, is_root):
    roots = list_roots(build(lost_networks=(("n2", "192.0.2.0/24"), (node, network))))
    assert (f"network-lost {network}" in roots) == is_root and "network-lost 192.0.2.0/24" in roots


@pytest.mark.parametrize("code", [codes.NO_NODE, codes.RETRIED])
def test_a_group_that_awaits_a_device_gets_no_advice_to_clear_it(code):
    lack = "pool tank lacks a half of a mirror (c0t1d0s0)"
    state = "offline" if code == codes.NO_NODE else "starting"
    evidence = build(db=entry(state, code, failed=["app"]), reports={"n2": {"awaited_devices": {"db": lack}}})
    (root,) = (one for one in assess_health(evidence) if one.group == "db" and not one.caused_by)
    assert root.next_step is None and "group clear" not in root.remedy
    assert lack in root.remedy and "sundog group online db --accept-loss" in root.remedy
    assert read_report(write_report(evidence.reports["n2"])).awaited_devices == {"db": lack}
