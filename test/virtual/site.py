"""A virtual cluster with the blocking calls of a lab's `Site`, so that a scenario reads the same in both."""

import asyncio
import functools
import shlex

from lab.reusable_site import PATIENCE_S, ReusableSite
from lab.site import layout
from sundog import runtime
from sundog.control.client import Control
from sundog.core.ledger import formats
from sunlab.lab import LabError
from virtual import threads
from virtual.cluster import VirtualCluster, run_clusters
from virtual.hardware import VirtualHardware, call_at_once, connect_hardware

NET = 1


def scenario(test):
    """Run a test in a virtual thread, in which it may block."""

    @functools.wraps(test)
    def run_test(**fixtures):
        async def play():
            with connect_hardware():
                await asyncio.get_running_loop().run_in_executor(None, functools.partial(test, **fixtures))

        run_clusters(play())

    return run_test


class VirtualSite(ReusableSite):
    """The cluster that `lab.site.layout` describes with these options. Its hosts are off until `boot`."""

    def __init__(self, folder, nodes, **options):
        layout(folder, "virtual", NET, nodes, **options)
        source = (folder / "cluster.yaml").read_text().replace("key_file: /etc/sundog/key\n", "")
        self.cluster = VirtualCluster(folder, source)
        self.lab = VirtualHardware(self.cluster)
        self.cluster.hardware = self.lab
        self.folder = folder
        self.nodes = nodes
        self.group = "tcp"

    def __getitem__(self, node):
        return self.cluster[node]

    def boot(self):
        """Boot all hosts, and return the site when it has settled."""
        for node in self.nodes:
            self.lab.boot(node)
        self.settle()
        return self

    def settle(self):
        """Wait until all voters vote and the group is online on n1."""
        self.until("all nodes have a lease", lambda: all(self.status(one).get("lease_s") for one in self.nodes))
        self.until("all voters vote", lambda: self.all_vote("n1"))
        self.until(
            "the format is the newest", lambda: all(self.quorum(one)["format"] == formats.NEWEST for one in self.nodes)
        )
        self.home()
        self.remember()

    # ---- time

    def until(self, what, claim, within_s=30.0):
        deadline = self.cluster.scheduler.now + within_s
        while not (result := claim()):
            assert self.cluster.scheduler.now < deadline, what
            threads.sleep(self.asks_each_s)
        return result

    def remember(self):
        self.inits = self.lab.init_pids()
        self._known_entries = {machine.name: len(machine.entries) for machine in self.cluster.machines}

    # ---- commands

    def run(self, node, line):
        """Run one `sundog` command, and return its status and output."""
        program, *words = shlex.split(line)
        assert program == "sundog", "a virtual host has no other program"
        return runtime.current().run_loop(asyncio.wait_for(self[node].sundog(*words), PATIENCE_S))

    def sh(self, node, line, check=True):
        ran = self.run(node, line)
        assert ran.status == 0 or not check, ran
        return ran.out

    def control(self, node):
        if not self[node].is_on or self[node].is_paused:
            raise LabError(f"{node} is off or frozen")
        return Control(self[node].control, 20)

    def start(self, *nodes):
        for node in nodes or self.nodes:
            call_at_once(self[node].enable)

    def disable(self, *nodes, within_s=40.0):
        """Disable the coordinators at once, and wait until they have ended."""
        for node in nodes:
            self[node].disable()
        self.until("the coordinators have ended", lambda: not any(self[node].is_running for node in nodes), within_s)

    def led_by_others(self):
        if self.status("n1")["leader"] == "n1":
            self.disable("n1")
            self.until("another node leads", lambda: self.status("n2")["leader"] not in (None, "n1"))
            self.start("n1")
            self.settle()

    def set_key(self, node, text):
        """Give the node a key file of its own."""
        file = self.lab.path(node, "/etc/sundog/key")
        file.touch(0o600)
        file.write_text(text)

    # ---- observations

    def said(self, code, *nodes):
        entries = (entry for node in nodes or self.nodes for entry in self[node].entries[self._known_entries[node] :])
        return [entry["text"] for entry in entries if entry["code"] == code]

    def pid(self, node):
        return self[node].coordinator

    def has_address(self, node):
        return self[node].resource(self.group, "ip").is_active

    def nodes_with_address(self):
        return [node for node in self.nodes if self.has_address(node)]

    def method_runs(self, node, resource="server"):
        """Return "start" or "stop" for each time that the resource was started or stopped on the node."""
        return [method for method, _ in self[node].resource(self.group, resource).runs]

    def configuration(self, node):
        return self.lab.path(node, "/etc/sundog/cluster.yaml").read_text()
