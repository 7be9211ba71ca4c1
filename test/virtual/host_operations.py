"""What the coordinator asks of a virtual host. A test sets the attributes, or replaces a method."""

from sundog.core.group.readiness import ERROR, Finding
from sundog.daemon.groups.host_operations import HostOperations
from virtual import threads
from virtual.service_manager import VirtualServiceManager


class InMemoryHost(HostOperations, VirtualServiceManager):
    def __init__(self, machine, hostid):
        super().__init__(machine)
        self.manager = self
        self._hostid = hostid
        self.problems = {}  # by group: why its preflight fails, as a text or a list of findings
        self.network = {}  # by group: which datalink it lacks
        self.pools_answer = threads.Event()  # preflights hang while it is clear
        self.pools_answer.set()

    def hostid(self):
        return self._hostid

    def check_readiness(self, cluster, node, checks, reads_disks=True):
        if reads_disks:
            self.pools_answer.wait(30)
        planted = self.problems if reads_disks else self.network
        found = {one.group.name: planted.get(one.group.name, []) for one in checks if "preflight" in one.hooks}
        return {
            name: [Finding("prerequisite-missing", "", ERROR, each)] if isinstance(each, str) else list(each)
            for name, each in found.items()
        }

    def cancel_checks(self):
        self.pools_answer.set()

    def stop_directly(self, group, name):
        self.machine.resource(group.name, name).stop({})

    def shut_down(self, is_reboot):
        self.machine.shut_down(is_reboot)
