"""The record of verified monitors survives a restart and reaches other nodes, but does not survive a change of the
monitor.
"""

import asyncio

from sundog import runtime
from sundog.config.load import validate
from sundog.daemon.monitors.first_good_result_records import VerifiedMonitors
from sundog.daemon.tasks import TaskSet
from sundog.monitord.check_fingerprints import monitor_key, read_verified
from sundog.resource import parameters
from unit.two_nodes import TWO
from virtual.process import run_in_virtual_time

PAGE = "page: {type: http, url: 'http://10.0.0.9/'}"


def cluster(monitors=PAGE):
    text = TWO + (
        "groups: {web: {nodes: [n1, n2], resources: {server: {type: exec, start: /opt/web}}, "
        f"monitors: {{{monitors}}}}}}}"
    )
    found = validate(text, name="c.yaml", types=parameters(), fetch=lambda name: "")
    assert found.cluster is not None, found.problems
    return found.cluster


def key(monitors=PAGE):
    return monitor_key("web", cluster(monitors).groups["web"].monitors[0])


class Node:
    """A coordinator's record, and its connections to the nodes that are `running`."""

    def __init__(self, name, folder, running, monitors=PAGE):
        self.name = name
        self.running = running
        self.path = str(folder / name)
        self.requests = 0
        self.tasks = TaskSet(asyncio.get_running_loop(), name)
        self.record = VerifiedMonitors(self.path, self, self.tasks.start_task, lambda: None)
        self.record.configure(cluster(monitors))
        running[name] = self

    def others(self):
        return [name for name in ("n1", "n2") if name != self.name]

    def up(self):
        return [name for name in self.others() if name in self.running]

    async def ask_all(self, request, nodes):
        self.requests += len(nodes)
        return {name: {"ok": True, "keys": self.running[name].record.exchange(request["keys"])} for name in nodes}

    def stop(self):
        self.tasks.cancel()
        del self.running[self.name]


async def until(claim):
    deadline = runtime.current().monotonic() + 60
    while not claim():
        assert runtime.current().monotonic() < deadline
        await asyncio.sleep(0.01)


def test_key_ignores_the_name_timing_and_defaults_of_the_monitor():
    assert key() == key("front: {type: http, url: 'http://10.0.0.9/', every: 1m, tries: 5, certificate: any}")
    assert key() != key("page: {type: http, url: 'http://10.0.0.9/shop'}")
    assert key() != key("page: {type: http, url: 'http://10.0.0.9/', name: shop}")


def test_node_that_was_down_learns_the_key_and_keeps_it_through_a_restart(tmp_path):
    async def run():
        running = {}
        n1 = Node("n1", tmp_path, running)
        n1.record.record_good(key())
        await until(lambda: read_verified(n1.path))
        n1.stop()
        n1 = Node("n1", tmp_path, running)
        n2 = Node("n2", tmp_path, running)
        await until(lambda: read_verified(n2.path))
        n1.stop()
        n2.stop()
        assert Node("n2", tmp_path, running).record.keys == {key()}

    run_in_virtual_time(run())


def test_a_node_that_gets_the_configuration_later_is_sent_the_key_again(tmp_path):
    async def run():
        running = {}
        n2 = Node("n2", tmp_path, running, "port: {type: tcp, port: 80}")
        n1 = Node("n1", tmp_path, running)
        n1.record.record_good(key())
        await until(lambda: n1.requests and n2.requests)
        assert not n2.record.keys
        n2.record.configure(cluster())
        await until(lambda: n2.record.keys)

    run_in_virtual_time(run())


def test_a_changed_monitor_is_not_verified_by_a_late_result_of_the_old_one(tmp_path):
    async def run():
        n1 = Node("n1", tmp_path, {})
        n1.record.record_good(key())
        n1.record.configure(cluster("page: {type: http, url: 'http://10.0.0.9/shpo'}"))
        n1.record.record_good(key())
        assert n1.record.exchange([key()]) == [] and not n1.record.keys

    run_in_virtual_time(run())


def test_datalink_monitor_is_verified_only_on_its_own_host(tmp_path):
    async def run():
        link = "link: {type: nic, link: net1}"
        running = {}
        n1 = Node("n1", tmp_path, running, link)
        n2 = Node("n2", tmp_path, running, link)
        n1.record.record_good(key(link))
        await until(lambda: read_verified(n1.path))
        assert not n1.requests and n2.record.exchange([key(link)]) == [] and not n2.record.keys

    run_in_virtual_time(run())
