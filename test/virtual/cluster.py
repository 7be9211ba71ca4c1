"""A cluster of real coordinators in virtual time. docs/developer/virtual-time.md shows how to use it."""

import itertools
import sys
from contextlib import ExitStack
from unittest.mock import patch

from sundog import resource, runtime
from sundog.config.load import parse
from sundog.core.ledger.ledger import NEW_ENTRY
from virtual.alerts import Mailbox
from virtual.devices import QuorumDevice
from virtual.host_calls import redirect_host_calls
from virtual.invariants import Invariants
from virtual.machine import Machine
from virtual.operators import Operator
from virtual.process import Host, run_in_virtual_time, until

KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n"
_SHOWN_LINES = 150


class VirtualCluster:
    """The machines of the configuration `source`, which gets a `key_file` if it names none. They are off at first."""

    has_monitord = True
    restarts_coordinators = True  # as SMF does when one exits
    allows_crashes = False  # otherwise an unexpected exception in a coordinator fails the test
    until = staticmethod(until)

    def __init__(self, tmp_path, source, types=None):
        self.tmp_path = tmp_path
        self.types = types or resource.parameters()
        self.network = runtime.current().host.network
        self.scheduler = self.network.scheduler
        self.trace = []
        self.devices = {}
        self.mailbox = Mailbox()
        self.operator = Operator(self)
        self.fenced_nodes = set()
        self.machines = []
        runtime.current().clusters.append(self)
        key = tmp_path / "key"
        tmp_path.mkdir(exist_ok=True)
        key.write_text(KEY)
        key.chmod(0o600)
        self.source = source if "key_file:" in source else f"key_file: {key}\n{source}"
        self.config = parse(self.source, name="cluster.yaml", types=self.types, files={})
        self.invariants = Invariants(self)
        for name in [self.config.name] if self.config.single else self.config.nodes:
            self.add_machine(name, self.source)
        for address in self.config.arbiter.targets if self.config.arbiter else ():
            self.network.hosts[address] = Host(address, self.network)

    def add_machine(self, name, source):
        self.machines.append(Machine(self, name, source, f"{len(self.machines) + 1:08x}"))
        return self.machines[-1]

    def __getitem__(self, name):
        return next(one for one in self.machines if one.name == name)

    def device(self, name):
        if name not in self.devices:
            self.devices[name] = QuorumDevice(name)
        return self.devices[name]

    def boot(self):
        for machine in self.machines:
            machine.boot()

    def note(self, who, text):
        self.trace.append(f"{self.scheduler.now:11.6f} {who}: {text}")

    # ---- the network

    def partition(self, *sides, link=None):
        """Cut the paths between these lists of nodes, quorum devices and ping targets: on one link, or on all."""
        subnets = self.config.subnets[link] if link else [None]
        for side, other in itertools.permutations(sides, 2):
            for sender, receiver, subnet in itertools.product(side, other, subnets):
                self.network.cut(sender, receiver, subnet)

    def isolate(self, name, link=None):
        """Cut a node off from the other nodes."""
        self.partition([name], [one.name for one in self.machines if one.name != name], link=link)

    def heal(self):
        self.network.heal()

    # ---- observations

    def entry(self, machine, group="web"):
        """Return the group's entry in that machine's ledger, which is empty if there is none yet."""
        return self[machine].run.node.ledger.groups.get(group, NEW_ENTRY)

    def owner(self, group="web"):
        return ",".join(one.name for one in self.machines if one.runs(group))

    def is_online(self, group="web", node=None):
        """Return whether the group runs, on `node` if that is given, and every running coordinator knows it."""
        owner = self.owner(group)
        entries = [self.entry(one.name, group) for one in self.machines if one.is_running]
        is_known = all((entry.state, entry.owner) == ("online", owner) for entry in entries)
        return bool(owner) and node in (None, owner) and is_known


def run_cluster(
    tmp_path, source, scene, *, types=None, seed=None, within_s=3600.0, boots=True, kind=VirtualCluster, patches=None
):
    """Build a cluster, boot it, and return the result of `await scene(cluster)`.

    `patches` maps the dotted names of the product's constants or functions to their values during the run.
    """

    async def play():
        cluster = kind(tmp_path, source, types)
        if boots:
            cluster.boot()
        return await scene(cluster)

    with ExitStack() as stack:
        for name, value in (patches or {}).items():
            stack.enter_context(patch(name, value))
        return run_clusters(play(), within_s, seed)


def run_clusters(scene, within_s=3600.0, seed=None):
    """Run a coroutine that builds its own clusters. Print the end of their traces after a failure."""
    clusters = []

    async def play():
        runtime.current().clusters = clusters
        return await scene

    with redirect_host_calls():
        try:
            return run_in_virtual_time(play(), within_s, seed)
        except BaseException:
            sys.stderr.writelines(f"{line}\n" for cluster in clusters for line in cluster.trace[-_SHOWN_LINES:])
            raise
        finally:
            for machine in (machine for cluster in clusters for machine in cluster.machines):
                machine.close_files()
