"""How far Sundog trusts an operator's probe, and what it does about a server that was started by hand."""

from functools import partial

import pytest

from lab.site import RESTARTS_WITHIN_S
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual import threads
from virtual.site import NET, VirtualSite, scenario

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
WITHIN_S = 90


def server(probe, more=""):
    return f"{{type: exec, start: /opt/serve, probe: '{probe}'{more}}}"


def boot_with_probes(folder, group, resources, probe):
    """Boot a site whose group is online on n1. `probe(machine, resource)` stands for every probe command."""
    more = f"  {group}: {{nodes: [n1, n2], resources: {{{resources}}}}}"
    site = VirtualSite(folder, NODES, more=more, timeout_s=RESTARTS_WITHIN_S)

    def check(machine, name):
        return ProbeResult(GOOD) if probe(machine, name) else ProbeResult(BAD, "the probe has failed")

    for machine in site.cluster.machines:
        machine.smf.run_probe = lambda one, machine=machine: probe(machine, one.name)
        for one in site.cluster.config.groups[group].resources:
            if one.type == "exec":
                machine.check_results[f"{group}.{one.name}"] = partial(check, machine, one.name)
    site.boot()
    site.group = group
    bring_to_n1(site)
    return site


def bring_to_n1(site):
    site.until("the group is online", lambda: site.owner("n1"), WITHIN_S)
    site.bring("n1", "n1", WITHIN_S)
    site.until_fit("n2", "n1", WITHIN_S)


def group_status(site, node="n1"):
    return site.status(node).get("groups", {}).get(site.group, {})


def strays(site, node="n1"):
    return [one["node"] for one in group_status(site, node).get("strays", ())]


def codes(site, node):
    return [entry["code"] for entry in site.control(node).log(1000, False) if entry.get("group") == site.group]


def await_trust(site):
    """Wait until the owner has learned that the probe fails on the standby, and so trusts the probe."""

    def is_proven():
        file = site.lab.path("n1", "/var/sundog/probe-trust")
        facts = (file.read_text() if file.exists() else "").partition(f'"{site.group}.app/')[2]
        return "local" in facts.partition("]")[0]

    site.until("the probe is trusted", is_proven, WITHIN_S)


@scenario
def test_a_server_that_was_started_by_hand_during_a_suspension_does_not_run_twice(tmp_path):
    started_by_hand = set()

    def is_serving(machine, name="app"):
        return machine.name in started_by_hand or machine.resource("resumed", name).is_active

    def nodes_running_server():
        return [node for node in NODES if is_serving(site[node])]

    site = boot_with_probes(tmp_path, "resumed", f"app: {server('/opt/ask')}", is_serving)
    await_trust(site)
    site.sh("n1", "sundog group suspend resumed --for 1h --reason upgrade")
    started_by_hand.add("n1")
    site["n1"].smf.end_processes("resumed", "app")
    threads.sleep(0.2)  # the time that the next command needs to start
    site.sh("n1", "sundog group resume resumed")
    site.until("Sundog has found the stray", lambda: strays(site) == ["n1"] or "n2" in nodes_running_server(), WITHIN_S)
    assert nodes_running_server() == ["n1"]

    site.sh("n1", "sundog group offline resumed --anyway --no-wait")
    site.until(
        "SMF has stopped",
        lambda: group_status(site).get("state") == "stopping" and not group_status(site).get("doing"),
        WITHIN_S,
    )
    site.sh("n1", "sundog group online resumed --no-wait")
    assert "active outside the cluster on n1" in " ".join(site.sh("n1", "sundog status").split())
    assert (group_status(site)["state"], nodes_running_server()) == ("stopping", ["n1"])
    started_by_hand.clear()
    owner = site.until("the group is online again", lambda: site.owner("n1"), WITHIN_S)
    site.until("the server runs only on the owner", lambda: nodes_running_server() == [owner], WITHIN_S)


@scenario
def test_switchover_is_aborted_if_the_probe_does_not_confirm_the_stop(tmp_path):
    stuck = set()

    def is_up(machine, name):
        return machine.name in stuck or machine.resource("stubborn", name).is_active

    app = server("/usr/bin/test -e /var/run/up", ", stop: /opt/halt, stop_timeout: 10s")
    site = boot_with_probes(tmp_path, "stubborn", f"app: {app}", is_up)
    await_trust(site)
    site.sh("n1", "sundog group offline stubborn")  # the probe shows that it can confirm a stop
    site.sh("n1", "sundog group online stubborn")
    bring_to_n1(site)
    stuck.add("n1")
    site.sh("n1", "sundog group move stubborn --no-wait")
    site.until(
        "the stop is aborted", lambda: "still runs after its stop" in group_status(site).get("why", ""), WITHIN_S
    )
    assert site.owner("n1") == "n1" and not is_up(site["n2"], "app")


@scenario
def test_a_probe_of_a_file_that_is_left_behind_blocks_nothing(tmp_path):
    def has_ever_started(machine, name):
        return bool(machine.resource("marker", name).runs)

    site = boot_with_probes(tmp_path, "marker", f"app: {server('/usr/bin/test -f /var/run/app.pid')}", has_ever_started)
    await_trust(site)
    starts = site.method_runs("n1", "app").count("start")
    site["n1"].smf.end_processes("marker", "app")
    site.until(
        "the server is restarted in place", lambda: site.method_runs("n1", "app").count("start") > starts, WITHIN_S
    )
    for node in ("n2", "n1"):
        site.until_fit(node, "n1", WITHIN_S)
        site.bring(node, "n1", WITHIN_S)
    for node in ("n1", "n2"):
        site.until(
            "the probe is reported as untrusted",
            lambda node=node: group_status(site, node).get("untrusted_probes") == ["app"],
            WITHIN_S,
        )
        assert "PROBE-UNTRUSTED" in codes(site, node) and not {"STRAY-ACTIVE", "GROUP-KEPT"} & {*codes(site, node)}


@scenario
def test_probes_that_succeed_on_every_node_block_nothing(tmp_path):
    def succeeds(machine, name):
        return name == "yes-man" or any(one.resource("vague", "ip").is_active for one in machine.cluster.machines)

    resources = (
        f"yes-man: {server('/usr/bin/test ! -e /var/run/broken')}, "
        f"ip: {{type: floating-ip, address: 10.{NET}.0.101/24}}, "
        f"afar: {server('/opt/ask-address', ', needs: [ip]')}"
    )
    site = boot_with_probes(tmp_path, "vague", resources, succeeds)
    site.until(
        "both probes are reported as untrusted",
        lambda: group_status(site, "n2").get("untrusted_probes") == ["yes-man", "afar"],
        WITHIN_S,
    )
    assert "PROBE-UNTRUSTED" in codes(site, "n2")
    site.bring("n2", "n1", WITHIN_S)
    site.bring("n1", "n1", WITHIN_S)
    assert not {"STRAY-ACTIVE", "GROUP-KEPT"} & {*codes(site, "n1"), *codes(site, "n2")}


@scenario
def test_probe_can_be_disabled_on_standbys(tmp_path):
    asked = set()

    def record_call(machine, name):
        asked.add(machine.name)
        return True

    app = server("/opt/ask", ", watch: {standby: off}")
    site = boot_with_probes(tmp_path, "unasked", f"app: {app}", record_call)
    site.until("the owner runs the probe", lambda: "n1" in asked, WITHIN_S)
    site.sh("n2", "sundog resume")
    assert "n2" not in asked
