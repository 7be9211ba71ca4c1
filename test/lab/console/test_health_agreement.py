"""For each kind of failure, every node, the console's API and /metrics report the same health.

Three nodes, a witness and a quorum disk vote. Every test begins and ends with a healthy cluster and the group on n2.
"""

import json
import os
import signal
from contextlib import suppress

import pytest

from lab.exhaustion import command_line, processes
from lab.health_observer import observing
from lab.site import COORDINATOR, RESTARTS_WITHIN_S, Site, layout
from lab.witness_site import WitnessProcess
from sunlab.lab import Lab
from unit.console.reply_validation import type_errors

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600), pytest.mark.xdist_group("verdicts")]

NET = 217
NODES = ("n1", "n2", "n3")
DISK = "c0t5d0s6"
WITHIN_S = 120
WITNESS = f"10.{NET}.0.9"
QUORUM = f"""quorum:
  holders:
    w1: {{type: witness, address: {WITNESS}}}
    disk1: {{type: disk, device: /dev/rdsk/{DISK}}}
"""
#: The server returns 403 while its page is missing, as nginx does for an empty directory.
SERVER = """import os, socket
with socket.create_server(("127.0.0.1", 8080)) as listener:
    while True:
        with listener.accept()[0] as line:
            try:
                line.recv(4096)
                status = b"403 Forbidden" if os.path.exists("/tmp/no-page") else b"200 OK"
                line.sendall(b"HTTP/1.0 " + status + b"\\r\\n\\r\\n")
            except OSError:
                pass
"""
RESOURCE = (
    "exec, start: /usr/bin/python3 /opt/server.py &, probe: /usr/bin/test ! -e /tmp/broken, "
    "watch: {every: 2s, standby: off}"
)
#: Restarts and failovers are off, so that a failure persists while all nodes are queried. A check that takes most of
#: its `within` causes a warning for a day, and the cluster would not become ok again.
MORE = """    recovery: {restarts: 0, moves: 0}
    monitors:
      page: {type: http, url: "http://127.0.0.1:8080/", every: 1s, within: 1m, start_wait: 1m, tries: 1}
monitors:
  fan: {type: command, run: /usr/bin/test ! -e /tmp/hot, every: 3s, within: 1m, start_wait: 1s, tries: 1}
alerts:
  log: {type: syslog}
fence: {n1: [{type: manual}], n2: [{type: manual}], n3: [{type: manual}]}
"""


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    folder = tmp_path_factory.mktemp("verdicts")
    file = layout(
        folder,
        "ver",
        NET,
        NODES,
        QUORUM,
        disks={DISK: {"size": "8M", "faults": True}},
        server=RESOURCE,
        files={"/opt/server.py": SERVER},
        more=MORE,
        timeout_s=RESTARTS_WITHIN_S,
    )
    clients = {"third": {"addresses": {"public": f"{WITNESS}/24"}}}
    file.write_text(json.dumps({**json.loads(file.read_text()), "clients": clients}))
    configuration = folder / "cluster.yaml"
    configuration.write_text(configuration.read_text().replace("nodes: [n1, n2, n3]", "nodes: [n2, n3, n1]"))
    with Lab.up(file) as lab:
        site = Site(lab, NODES)
        site.witness = WitnessProcess(lab, folder, WITNESS)
        try:
            site.witness.start()
            for node in NODES:
                lab.wait_booted(node, WITHIN_S)
            site.sh("n1", f"sundog quorum init-disk /dev/rdsk/{DISK}")
            site.sh("n1", "/usr/bin/mount -t tmpfs -o size=16m,mode=700 swap /var/sundog")
            site.start()
            with observing(site, folder) as observer:
                yield observer
        finally:
            site.witness.stop()


@pytest.fixture
def observer(running):
    site = running.site
    running.until("ok", commands=False)
    if site.owner("n2") != "n2":
        site.bring("n2", "n2", WITHIN_S)
    site.until("the page has been good", lambda: monitor_state(site) == "good", WITHIN_S)
    return running


@pytest.fixture
def site(observer):
    return observer.site


def monitor_state(site):
    return site.status("n2")["groups"]["tcp"]["monitors"]["page"]["state"]


def serving(site, nodes=NODES):
    """Return the set of values that the nodes report for the group's `serving`."""
    return {site.status(node)["groups"]["tcp"]["serving"] for node in nodes}


def signal_monitord(site, number):
    """Signal monitord on n2, including its parent, which would otherwise replace a hung child."""
    for pid in processes(site.lab, "n2"):
        if "sundog.monitord.main" in command_line(pid):
            with suppress(ProcessLookupError):
                os.kill(pid, number)


def run(site, node, line):
    """Run a command that waits for the cluster."""
    site.lab.exec(node, ["/bin/sh", "-c", line], timeout=WITHIN_S)


def wait_until_healthy(observer):
    observer.until("ok", commands=False)


def test_healthy_cluster_is_ok_and_its_replies_match_their_types(observer, site):
    assert observer.until("ok").problems == set()
    assert serving(site) == {True}
    observer.until_metric("alert_failing", [0], alert="log")
    observer.until_metric("group_failovers", [0, 0], group="tcp")
    observer.until_metric("vote_answering", [1] * 5)
    assert len(observer.metric("report_age_seconds")) == 3
    for operation in ("status", "quorum", "links", "monitors", "resources", "alerts", "log", "outages", "secrets"):
        answer = observer.client.ask(operation, "site").json
        assert answer["ok"] and type_errors(operation, answer) == []


def test_a_dead_witness_and_a_dead_quorum_disk_are_lost_votes_and_no_node_is_blamed(observer, site):
    site.witness.stop()
    observer.until("degraded", has=[("vote-lost", "w1")], lacks=["node-down", "vote-unreachable", "link-lost"])
    observer.until_metric("vote_answering", [0], holder="w1")
    site.witness.start()
    wait_until_healthy(observer)
    for node in NODES:
        site.lab.disk(node, DISK, "fail")
    observer.until("degraded", has=[("vote-lost", "disk1")], lacks=["node-down", ("vote-lost", "w1")])
    observer.until_metric("vote_answering", [0], holder="disk1")
    for node in NODES:
        site.lab.disk(node, DISK, "ok")
    wait_until_healthy(observer)


def test_a_node_that_comes_back_with_an_old_vote_file_has_lost_its_vote(observer, site):
    site.sh("n3", "cp /var/sundog/ledger /tmp/old-ledger")
    run(site, "n3", "sundog node drain n1 --reason newer && sundog node resume n1")
    run(
        site,
        "n3",
        f"svcadm disable -s {COORDINATOR}; cat /tmp/old-ledger > /var/sundog/ledger; svcadm enable {COORDINATOR}",
    )
    site.until(
        "n3 finds its vote file old",
        lambda: site.status("n3").get("lease_s") and site.control("n3").quorum()["this_node"]["distrust"],
        WITHIN_S,
    )
    observer.until("degraded", has=[("vote-lost", "n3", "n3")], lacks=["node-down", "report-missing"])
    run(site, "n3", f"svcadm disable -s {COORDINATOR}; rm /var/sundog/ledger; svcadm enable {COORDINATOR}")
    wait_until_healthy(observer)


def test_a_resource_that_fails_on_n2_is_critical_on_every_node(observer, site):
    site.sh("n2", "touch /tmp/broken")
    observer.until("critical", has=[("group-unhealthy", "tcp", "n2")])
    assert serving(site) == {False}
    observer.until_metric("group_ill", [1])
    site.sh("n2", "rm /tmp/broken")
    wait_until_healthy(observer)


def test_a_host_monitor_that_fails_on_n2_is_shown_on_every_node(observer, site):
    site.sh("n2", "touch /tmp/hot")
    observer.until("degraded", has=[("host-monitor-failed", "fan", "n2")])
    observer.until_metric("monitor_state", [1], monitor="fan", node="n2", state="bad")
    site.sh("n2", "rm /tmp/hot")
    wait_until_healthy(observer)


def test_verified_http_monitor_that_gets_403_is_critical(observer, site):
    site.sh("n2", "touch /tmp/no-page")
    observer.until("critical", has=[("group-unhealthy", "tcp", "n2")])
    observer.until_metric("monitor_state", [1], monitor="page", state="bad")
    assert any("403" in one["message"] for one in site.status("n1")["problems"])
    site.sh("n2", "rm /tmp/no-page")
    wait_until_healthy(observer)


def test_the_results_of_a_hung_monitord_are_unknown_and_not_good(observer, site):
    signal_monitord(site, signal.SIGSTOP)
    observer.until("degraded", has=[("monitord-hung", "monitord", "n2")])
    assert serving(site) == {None}
    observer.until_metric("group_serving", [0])
    observer.until_metric("monitor_state", [1], monitor="page", state="unknown")
    observer.until_metric("monitor_good", [], monitor="page")
    signal_monitord(site, signal.SIGCONT)
    wait_until_healthy(observer)


def test_a_full_var_sundog_is_shown_on_every_node(observer, site):
    # Keep filling the disk, because the coordinator may release its reserved space.
    fill = "while [ ! -e /tmp/enough ]; do cat /dev/zero >> /var/sundog/filler 2> /dev/null; sleep 1; done"
    with site.lab.popen("n1", ["/bin/sh", "-c", f"{fill}; rm /var/sundog/filler /tmp/enough"]):
        try:
            observer.until("degraded", has=[("state-disk-full", "n1", "n1")], lacks=["node-down"])
        finally:
            site.sh("n1", "touch /tmp/enough")
    wait_until_healthy(observer)


def test_the_reason_of_a_drain_makes_no_group_unhealthy(observer, site):
    run(site, "n1", "sundog node drain n2 --reason 'x; stays: y'")
    observer.until(
        "degraded",
        has=[("maintenance", "node n2", "n2")],
        lacks=["group-unhealthy", "group-in-transition", "group-on-drained-node", "check-unknown"],
    )
    observer.until_metric("group_ill", [0])
    observer.until_metric("problem", [1], code="maintenance", planned="true")
    for node in NODES:
        group = site.status(node)["groups"]["tcp"]
        assert (group["cause"]["code"], group["ill"]) == ("drained", "") and "x; stays: y" in group["why"]
    run(site, "n1", "sundog node resume n2")
    wait_until_healthy(observer)


def test_a_stopped_cluster_is_stopped_and_not_healthy(observer, site):
    run(site, "n1", "sundog cluster stop --yes")
    observer.until("stopped", has=["cluster-stopped"])
    observer.until_metric("group_online", [0])
    run(site, "n1", "sundog cluster start")
    wait_until_healthy(observer)


@pytest.mark.spoils_lab
def test_a_group_whose_dead_owner_waits_for_fencing_is_not_online(observer, site):
    site.lab.kill("n2")
    observer.until("critical", has=[("group-owner-down", "tcp", "n2"), ("node-down", "n2")], lacks=["no-quorum"])
    assert serving(site, ("n1", "n3")) == {None}
    observer.until_metric("group_online", [0])
    for node in ("n1", "n3"):
        asked = site.lab.exec(node, ["sundog", "group", "online", "tcp", "--timeout", "3s"], check=False)
        assert asked.returncode != 0 and "is online" not in asked.stdout, asked
    run(site, "n1", "sundog fence confirm n2 --yes")
    observer.until("degraded", has=[("node-down", "n2")], lacks=["group-owner-down"], commands=False)
    observer.until_metric("group_online", [1])
