"""What the coordinator asks of a virtual host. A test sets the attributes, or replaces a method."""

from sundog.daemon.groups.host_operations import HostOperations
from virtual import threads
from virtual.service_manager import VirtualServiceManager


class InMemoryHost(HostOperations, VirtualServiceManager):
    def __init__(self, machine, hostid):
        super().__init__(machine)
        self.manager = self
        self._hostid = hostid
        self.problems = {}  # by group: why its preflight fails
        self.network = {}  # by group: which datalink it lacks
        self.pools_answer = threads.Event()  # preflights hang while it is clear
        self.pools_answer.set()

    def hostid(self):
        return self._hostid

    def find_unready_groups(self, cluster, node, active, known=None):
        self.pools_answer.wait(30)
        return dict(self.problems)

    def find_groups_without_network(self, cluster, node, active):
        return dict(self.network)

    def cancel_checks(self):
        self.pools_answer.set()

    def stop_directly(self, group, name):
        self.machine.resource(group.name, name).stop({})

    def shut_down(self, is_reboot):
        self.machine.shut_down(is_reboot)
