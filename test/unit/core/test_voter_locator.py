"""The locations that a node uses if its configuration and the ledgers disagree."""

from dataclasses import replace

from sundog.config.model import Cluster, DiskHolder, PingArbiter, WitnessHolder, ZooKeeperHolder
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.voter_locations import build_locations
from sundog.core.vote.voter_changes import with_locations
from sundog.core.vote.voter_locator import VoterLocator
from sundog.net.codec import pack, unpack

OLD = DiskHolder("d1", "/dev/a")
MOVED = DiskHolder("d1", "/dev/b")
CLUSTER = Cluster("shop", "key", {}, {}, {}, holders={"d1": OLD})


def ledger_with(*devices, arbiter=None):
    voters = {device.name: "store" for device in devices}
    return Ledger(5, 2, "newer", voters=voters, format=formats.OLDEST, locations=build_locations(devices, arbiter))


def locate(ledger):
    locator = VoterLocator(CLUSTER, ledger)
    locator.update(CLUSTER, ledger)
    return locator


def test_two_locations_are_tried_in_turn_until_the_right_store_answers():
    ledger = ledger_with(MOVED)
    locator = locate(ledger)
    used = []
    for step, store_id in enumerate(["other", "other", "", "", "store", "store"]):
        if locator.record_answer(100.0 * step, "d1", store_id):
            locator.update(CLUSTER, ledger)
        used.append(locator.devices["d1"])
    assert used == [OLD, MOVED, MOVED, OLD, OLD, OLD]


def test_renamed_device_is_used_only_under_its_new_name():
    assert locate(ledger_with(replace(OLD, name="d2"))).devices.keys() == {"d2"}


def test_only_a_leader_with_the_active_configuration_changes_a_location():
    ledger = ledger_with(MOVED)
    used = build_locations([OLD], None)
    assert with_locations(ledger, used, "older") is ledger
    assert with_locations(ledger, used, "newer").locations == used


def test_every_kind_of_location_is_encoded():
    ledger = ledger_with(
        DiskHolder("d1", "", {"n1": "/dev/a"}),
        WitnessHolder("w1", "10.9.0.9"),
        ZooKeeperHolder("zk", ("10.0.0.5:2181",), password_file="/etc/sundog/zk"),
        arbiter=PingArbiter(("10.0.0.254",)),
    )
    assert unpack(Ledger, pack(ledger)) == ledger
