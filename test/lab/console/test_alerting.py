"""Alerts arrive once and are resolved, although a real disk is full and the clocks are set back.

test/unit/scenarios/test_alert_senders.py has the senders that hang.
"""

import json
from contextlib import contextmanager

import pytest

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
"""
KEEP = 'printf "%s\\n" "$(cat)" >> $1\n'


class Alerting(Site):
    asks_each_s = 1.0

    def path(self, node, inside):
        return f"/proc/{self.lab.pid(node)}/root{inside}"

    def received(self, node):
        """Return the alerts that a node has sent since the test began."""
        with open(self.path(node, "/tmp/alerts")) as file:
            return [json.loads(line) for line in file if line.endswith("\n")]

    def forget(self, name):
        for node in NODES:
            open(self.path(node, f"/tmp/{name}"), "w").close()

    def about(self, topic):
        """Return the alerts about the problem with this code, or about incidents if `topic` is ""."""
        return [
            one
            for node in NODES
            for one in self.received(node)
            if one["kinds"] and one["incident"].get("problem", {}).get("code", "") == topic
        ]

    def until_opened(self, topic):
        return self.until(f"{topic or 'the incident'} is sent", lambda: self.about(topic), WITHIN_S)[0]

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


def test_alerts_arrive_while_the_leaders_disk_is_full_and_the_clocks_are_set_back(observer, site):
    leader = site.until("a node leads", lambda: site.status("n1").get("leader"), WITHIN_S)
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
