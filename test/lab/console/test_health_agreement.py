"""With real processes and disks, every node, the console's API and /metrics report the same health.

Three nodes, a witness and a quorum disk vote. Every test begins and ends with a healthy cluster and the group on n2.
test/unit/scenarios/test_health_agreement.py has the other kinds of failure.
"""

import json
import os
import signal
from contextlib import suppress

import pytest

from lab.exhaustion import command_line, processes
from lab.health_observer import observing
from lab.site import RESTARTS_WITHIN_S, Site, layout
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
SERVER = """import socket
with socket.create_server(("127.0.0.1", 8080)) as listener:
    while True:
        with listener.accept()[0] as line:
            try:
                line.recv(4096)
                line.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
            except OSError:
                pass
"""
RESOURCE = "exec, start: /usr/bin/python3 /opt/server.py &, probe: /usr/bin/true, watch: {every: 2s, standby: off}"
#: A check that takes most of its `within` causes a warning for a day, and the cluster would not become ok again.
MORE = """    monitors:
      page: {type: http, url: "http://127.0.0.1:8080/", every: 1s, within: 1m, start_wait: 1m, tries: 1}
monitors:
  fan: {type: command, run: /usr/bin/true, every: 3s, within: 1m, start_wait: 1s, tries: 1}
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
        disks={DISK: {"size": "8M"}},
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


def serving(site):
    """Return the set of values that the nodes report for the group's `serving`."""
    return {site.status(node)["groups"]["tcp"]["serving"] for node in NODES}


def signal_monitord(site, number):
    """Signal monitord on n2, including its parent, which would otherwise replace a hung child."""
    for pid in processes(site.lab, "n2"):
        if "sundog.monitord.main" in command_line(pid):
            with suppress(ProcessLookupError):
                os.kill(pid, number)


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
