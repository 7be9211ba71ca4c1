"""Findings about guests and fence devices outlast the coordinators that made them."""

import json

import pytest

from sundog.fence.libvirt import LibvirtDevice
from sundog.fence.parts.device import NoAnswer
from sundog.fence.parts.virsh import LibvirtDomain, Virsh
from unit.scenarios.test_fence_device_checks import UUIDS, nodes_with_failed_devices
from unit.scenarios.test_fencing import NODES, group_status, wait_for_failover
from virtual import host_calls, threads
from virtual.site import VirtualSite, scenario

pytestmark = pytest.mark.slow

RUNNING = LibvirtDomain(UUIDS["n1"], "running", "booted", False)
DESTROYED = RUNNING._replace(state="shut off", reason="destroyed")
MIGRATED = DESTROYED._replace(reason="migrated")


@pytest.fixture
def hosts(monkeypatch):
    """Return n1's guest on each hypervisor. A hypervisor without an entry is silent."""
    domains = {"kvm1": RUNNING, "kvm2": DESTROYED}

    def read_domain(virsh, uuid, timeout_s):
        if virsh.host not in domains:
            raise NoAnswer(f"{virsh.host} does not answer", "")
        return domains[virsh.host]

    monkeypatch.setattr(Virsh, "read_domain", read_domain)
    monkeypatch.setattr(Virsh, "execute", lambda virsh, *_: domains.update({virsh.host: DESTROYED}))
    monkeypatch.setattr(LibvirtDevice, "ready", lambda device: None)
    monkeypatch.setattr(host_calls, "PowerSwitch", lambda level, machine: LibvirtDevice(level, machine.name))
    return domains


def boot(folder, uuid=UUIDS["n1"]):
    login = {"user": "fence", "key_file": "/etc/sundog/kvm-key", "known_hosts": "/etc/sundog/kvm-hosts"}
    level = {"type": "libvirt", "hosts": ["kvm1", "kvm2"], "uuid": UUIDS["n1"], "after": "stay-off", **login}
    fence = {"n1": [level], "n2": [{"type": "manual"}], "n3": [{"type": "manual"}]}
    site = VirtualSite(folder, NODES, more=f"fence: {json.dumps(fence)}")
    site["n1"].uuid = uuid
    site.boot()
    for node in ("n2", "n3"):
        site.control(node).fence_test("n1")
    threads.sleep(3)
    return site


def lose_owner_and_restart_the_others(site):
    site.lab.freeze("n1")
    for node in ("n2", "n3"):
        site.lab.kill(node)
    for node in ("n2", "n3"):
        site.lab.boot(node)


def assert_fencing_waits(site, reason):
    site.until(reason, lambda: reason in "".join(site.said("FENCE-FAILED")), 60)
    assert group_status(site, "tcp")["owner"] == "n1" and not site.said("FENCED")


@scenario
def test_an_old_definition_proves_nothing_to_a_new_leader(tmp_path, hosts):
    site = boot(tmp_path)
    hosts["kvm1"] = MIGRATED
    lose_owner_and_restart_the_others(site)
    assert_fencing_waits(site, "may have been off while n1 ran")
    hosts["kvm2"] = RUNNING
    wait_for_failover(site)


@scenario
def test_a_new_leader_knows_the_uuid_of_a_silent_node(tmp_path, hosts):
    site = boot(tmp_path, UUIDS["n2"])
    lose_owner_and_restart_the_others(site)
    assert_fencing_waits(site, "may control the wrong guest")


@scenario
def test_a_new_leader_distrusts_the_same_device(tmp_path, hosts):
    hosts["kvm1"] = DESTROYED
    site = boot(tmp_path)
    lose_owner_and_restart_the_others(site)
    assert_fencing_waits(site, "also did so while n1 was sending heartbeats")


@pytest.mark.parametrize("at_first", [RUNNING, DESTROYED], ids=["migration", "distrust"])
@scenario
def test_doubt_ends_without_an_operator_once_the_guest_runs_there(tmp_path, hosts, at_first):
    hosts["kvm1"] = at_first
    site = boot(tmp_path)
    threads.sleep(25)  # until the first tests are over
    hosts.update(kvm1=MIGRATED, kvm2=RUNNING)
    threads.sleep(65)
    assert not nodes_with_failed_devices(site)
    hosts["kvm2"] = DESTROYED
    site.lab.kill("n1")
    wait_for_failover(site)


@scenario
def test_a_device_that_has_fenced_no_longer_counts_as_failed_on_any_node(tmp_path, hosts):
    del hosts["kvm2"]
    site = boot(tmp_path)
    threads.sleep(25)  # until the first tests are over
    assert nodes_with_failed_devices(site) == {"n1"}
    hosts["kvm2"] = None
    site.lab.freeze("n1")
    wait_for_failover(site)
    site.until("the problem has ended", lambda: not nodes_with_failed_devices(site))
