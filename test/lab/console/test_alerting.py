"""Alerts arrive once and are resolved, even if the node that should send them cannot. Two nodes and a witness vote."""

import json
import os
import signal
from contextlib import contextmanager, suppress

import pytest

from lab.exhaustion import command_line, processes
from lab.health_observer import observing
from lab.site import RESTARTS_WITHIN_S, Site, layout
from lab.witness_site import NODES, WitnessProcess
from sunlab.lab import Lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900), pytest.mark.xdist_group("alerting")]

NET = 223
WITHIN_S = 240
RESOURCE = "exec, start: /usr/bin/sleep 100000 &, probe: /usr/bin/test ! -e /tmp/broken, watch: {every: 3s}"
#: Restarts and failovers are off, so that a failure persists.
MORE = """    recovery: {restarts: 0, moves: 0}
alerts:
  ops: {type: command, run: /usr/bin/sh /opt/keep /tmp/alerts}
  alive: {type: command, run: /usr/bin/sh /opt/keep /tmp/pings, ping: 5s}
"""
KEEP = 'printf "%s\\n" "$(cat)" >> $1\n'


class Alerting(Site):
    asks_each_s = 1.0

    def path(self, node, inside):
        return f"/proc/{self.lab.pid(node)}/root{inside}"

    def received(self, node, name="alerts"):
        """Return the alerts that a node has sent since the test began."""
        with open(self.path(node, f"/tmp/{name}")) as file:
            return [json.loads(line) for line in file if line.endswith("\n")]

    def forget(self, name):
        for node in NODES:
            open(self.path(node, f"/tmp/{name}"), "w").close()

    def about(self, topic, nodes=NODES):
        """Return the alerts about the problem with this code, or about incidents if `topic` is ""."""
        return [
            one
            for node in nodes
            for one in self.received(node)
            if one["kinds"] and one["incident"].get("problem", {}).get("code", "") == topic
        ]

    def until_opened(self, topic, nodes=NODES):
        return self.until(f"{topic or 'the incident'} is sent", lambda: self.about(topic, nodes), WITHIN_S)[0]

    def until_resolved(self, opened):
        """Wait until the alert is resolved and all queues are empty.

        Check that it was opened once and resolved once.
        """

        def messages():
            return [one for node in NODES for one in self.received(node) if one["key"] == opened["key"]]

        def is_idle():
            return not any(one["waiting"] for one in self.control("n1").ask(op="alerts")["alerts"])

        self.until(f"{opened['key']} is resolved", lambda: any(one["resolved"] for one in messages()), WITHIN_S)
        self.until("nothing waits", is_idle, WITHIN_S)
        assert sorted(one["resolved"] for one in messages()) == [False, True], "\n".join(map(self.told, NODES))

    def leader_and_follower(self):
        leader = self.until("a node leads", lambda: self.status("n1").get("leader"), WITHIN_S)
        return leader, next(node for node in NODES if node != leader)

    @contextmanager
    def alertd_stopped(self, *nodes):
        pids = [pid for node in nodes for pid in processes(self.lab, node) if "sundog.alertd.main" in command_line(pid)]
        assert len(pids) >= len(nodes)
        try:
            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            yield
        finally:
            for pid in pids:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGCONT)

    def set_broken(self, is_broken):
        for node in NODES:
            self.sh(node, "touch /tmp/broken" if is_broken else "rm -f /tmp/broken")

    def told(self, node):
        return super().told(node) + self.sh(node, "cut -c-150 /tmp/alerts; tail $(svcs -L sundog/monitor)", check=False)


@contextmanager
def start_site(folder, name, net):
    """Each node has a small file system on /var/sundog until it reboots."""
    witness = f"10.{net}.0.9"
    file = layout(
        folder,
        name,
        net,
        NODES,
        f"quorum: {{holders: {{w1: {{type: witness, address: {witness}}}}}}}",
        server=RESOURCE,
        files={"/opt/keep": KEEP},
        more=MORE,
        timeout_s=RESTARTS_WITHIN_S,
    )
    clients = {"third": {"addresses": {"public": f"{witness}/24"}}}
    file.write_text(json.dumps({**json.loads(file.read_text()), "clients": clients}))
    with Lab.up(file) as lab:
        site = Alerting(lab, NODES)
        site.witness = WitnessProcess(lab, folder, witness)
        try:
            site.witness.start()
            for node in NODES:
                lab.wait_booted(node, WITHIN_S)
                lab.set_clock(node, 0)
                site.sh(node, "/usr/bin/mount -t tmpfs -o size=16m,mode=700 swap /var/sundog")
            site.start()
            yield site
        finally:
            site.witness.stop()


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    folder = tmp_path_factory.mktemp("alerting")
    with start_site(folder, "alr", NET) as site, observing(site, folder) as observer:
        yield observer


@pytest.fixture
def observer(running):
    site = running.site
    site.set_broken(False)
    running.until("ok", commands=False)
    site.until(
        "the server has been good",
        lambda: (
            site.status(site.owner("n1") or "n1")["groups"]["tcp"]["watch"].get("server", {}).get("state") == "good"
        ),
        WITHIN_S,
    )
    site.until(
        "each alertd works",
        lambda: site.control("n1").ask(op="alerts")["senders"] == dict.fromkeys(NODES, "ok"),
        WITHIN_S,
    )
    site.forget("alerts")
    return running


@pytest.fixture
def site(observer):
    return observer.site


def test_witness_failure_and_recovery_are_alerted_by_default(observer, site):
    site.witness.stop()
    try:
        opened = site.until_opened("vote-lost")
        observer.until("degraded", has=[("vote-lost", "w1")], commands=False)
    finally:
        site.witness.start()
    assert opened["subject"].startswith("WARNING: [site] witness w1 has no vote")
    site.until_resolved(opened)


def test_the_other_node_sends_and_pings_while_the_leaders_alertd_hangs(observer, site):
    leader, follower = site.leader_and_follower()
    with site.alertd_stopped(leader):
        site.set_broken(True)
        site.forget("pings")
        observer.until("critical", has=["group-unhealthy", ("alertd-down", "alertd", leader)])
        tested = site.lab.exec(leader, ["sundog", "alert", "test", "ops"])
        assert f"alertd does not work on {leader}" in tested.stderr
        down = site.until_opened("", [follower])
        silent = site.until_opened("alertd-down", [follower])
        assert down["subject"].startswith("CRITICAL: [site] ") and "down" in down["kinds"]
        assert site.received(follower, "pings")
    site.set_broken(False)
    site.until_resolved(down)
    site.until_resolved(silent)


def test_the_pings_stop_and_a_test_fails_while_every_alertd_hangs(observer, site):
    with site.alertd_stopped(*NODES):
        tested = site.lab.exec("n1", ["sundog", "alert", "test", "ops"], check=False)
        assert tested.returncode == 1 and "no real alert would" in tested.stdout
        site.forget("pings")
        observer.until("degraded", has=[("alertd-down", "alertd", node) for node in NODES], commands=False)
        assert not any(site.received(node, "pings") for node in NODES)
    site.until("the pings go on", lambda: any(site.received(node, "pings") for node in NODES), WITHIN_S)


def test_alerts_arrive_while_the_leaders_disk_is_full_and_the_clocks_are_set_back(observer, site):
    leader, _ = site.leader_and_follower()
    site.sh(leader, "cat /dev/zero > /var/sundog/filler || :")
    try:
        full = site.until_opened("state-disk-full")
        site.set_broken(True)
        observer.until("critical", has=["group-unhealthy", ("state-disk-full", leader)])
        for node in NODES:
            site.lab.set_clock(node, -3 * 3600)
        down = site.until_opened("")
        observer.until("critical", has=["group-unhealthy"], commands=False)
        site.set_broken(False)
        site.until_resolved(down)
    finally:
        site.sh(leader, "rm /var/sundog/filler")
    site.until_resolved(full)
