"""A quorum device reveals whether a writer was the leader between two reads."""

from dataclasses import replace

from sundog.config.model import Timing
from sundog.core.messages.frames import Block
from sundog.core.vote.paxos import PaxosWriter
from sundog.core.vote.quorum_devices import DeviceViews
from sundog.core.vote.voters import ANY_STORE


def test_past_leadership_is_detected_after_the_writer_stepped_down_or_restarted() -> None:
    disks = DeviceViews(("disk1",), "n1", Timing())
    writer = PaxosWriter("n2", {"n2": ANY_STORE}, Block("n2"), 1_000_000, 2.0)
    disks.record_read(10.0, "disk1", "life", (writer.next_block(False),))
    disks.record_read(11.0, "disk1", "life", (writer.next_block(False),))
    assert disks.led_at(11.0, "disk1") == 10.0  # its counter advanced, but it was not the leader
    writer.next_block(True)
    disks.record_read(15.0, "disk1", "life", (writer.next_block(False),))
    assert disks.led_at(15.0, "disk1") == 15.0  # it was the leader at some time in between
    again = PaxosWriter("n2", {"n2": ANY_STORE}, Block("n2"), 2_000_000, 2.0)
    disks.record_read(19.0, "disk1", "life", (again.next_block(False),))
    assert disks.led_at(19.0, "disk1") == 19.0  # its previous run may have been the leader until this one began


def test_disk_heartbeat_of_a_non_leader_does_not_advance_the_leader_counter() -> None:
    writer = PaxosWriter("n2", {"n2": ANY_STORE}, Block("n2"), 1_000_000, 2.0)
    led = writer.next_block(True)
    assert (led.led, writer.next_block(False).led) == (led.counter, led.counter)
    assert replace(led, led=0) != led
