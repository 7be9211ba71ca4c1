"""A hypervisor's "off" counts only if it is about the guest that last ran."""

import pytest

from sundog.core.ledger.fence_records import FenceRecord
from sundog.daemon.fence_devices.guest_location import UnprovenOff, check_stop, follow_guest
from sundog.fence.parts.device import OFF, GuestSighting


def is_off_believed(before, after):
    """Judge the last reading of the device `after`, given that of `before` while the node ran."""
    assert after.status(20) == OFF
    record = follow_guest(FenceRecord(), before.sightings[-1], set(), is_heard=True)
    has_seen = set(after.params.hosts) <= set(before.params.hosts)
    try:
        check_stop("n1", record, after.sightings[-1], set(), has_seen)
    except UnprovenOff:
        return False
    return True


def running_on(host):
    return GuestSighting({host}, {host}, set(), set())


def stopped_on(host):
    return GuestSighting({host}, set(), {host}, set())


def test_a_dropped_hypervisor_is_forgotten_only_while_the_node_is_heard():
    record = follow_guest(FenceRecord(running_on=("a",)), running_on("b"), set(), is_heard=False)
    with pytest.raises(UnprovenOff):
        check_stop("n1", record, stopped_on("b"), set())
    check_stop("n1", follow_guest(record, running_on("b"), set(), is_heard=True), stopped_on("b"), set())


def test_each_level_that_has_seen_the_guest_can_prove_its_stop():
    record = follow_guest(FenceRecord(running_on=("vcenter",)), running_on("esx1"), {"vcenter"}, is_heard=True)
    check_stop("n1", record, stopped_on("vcenter"), {"esx1"})
    check_stop("n1", record, stopped_on("esx1"), {"vcenter"})
    with pytest.raises(UnprovenOff):
        check_stop("n1", record, stopped_on("esx2"), {"vcenter", "esx1"})


def test_a_change_keeps_the_findings_of_other_nodes():
    stored = FenceRecord("uuid", ("a",), distrusted=("tag",))
    changed = stored.with_change(FenceRecord(running_on=("a",)), FenceRecord(running_on=("b",)))
    assert changed == FenceRecord("uuid", ("b",), distrusted=("tag",))


def test_many_old_definitions_take_no_room_and_still_prove_nothing():
    old = {f"kvm{number}" for number in range(50)}
    hosts = {"home", *old}
    found = follow_guest(FenceRecord(), GuestSighting(hosts, {"home"}, old, set()), set(), is_heard=True)
    record = FenceRecord().with_change(FenceRecord(), found)
    assert len(record.stale_on) == 1
    check_stop("n1", record, GuestSighting(hosts, set(), hosts, set()), set(), has_seen=True)
    with pytest.raises(UnprovenOff):
        check_stop("n1", record, GuestSighting(hosts, set(), old, set()), set(), has_seen=True)
    assert follow_guest(record, running_on("home"), {"kvm7"}, is_heard=True).stale_on == ("kvm7",)
